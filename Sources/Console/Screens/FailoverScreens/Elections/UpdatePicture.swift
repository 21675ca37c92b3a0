import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The moment of the picture, its open entry, the replay of an election, and the keys of slow motion.
extension ElectionsScreen {
    var picture: ClusterPicture { state.picture }
    var pictureText: PictureText { PictureText(state.picture, state.ballots, in: elections) }
    var isHeld: Bool { timeMode == .held || timeMode == .stepping }

    // MARK: The moment

    /// The time that the picture shows. nil: the present.
    var moment: Moment? {
        guard let step = state.step, let election = shown else { return nil }
        let steps = self.steps(of: election)
        guard steps.indices.contains(step) else { return nil }
        guard let ticks = state.playedTicks else { return StepPlayer.end(of: step, in: steps) }
        return StepPlayer(step: step, ticks: ticks).moment(in: steps)
    }

    var isAnimated: Bool { state.playedTicks != nil }

    mutating func animate() {
        guard let ticks = state.playedTicks else { return }
        let steps = shown.map { self.steps(of: $0) } ?? []
        // The last step stays selected, so it needs no time of its own.
        guard let step = state.step, step + 1 < steps.count,
            let next = StepPlayer(step: step, ticks: ticks).next(in: steps)
        else { return state.playedTicks = nil }
        if next.step != step { state.step = next.step }
        state.playedTicks = next.ticks
    }

    /// Plays the election from the selected step, or from its start.
    mutating func switchPlay() {
        guard state.playedTicks == nil, let election = shown else { return state.playedTicks = nil }
        if state.step.map({ $0 + 1 >= self.steps(of: election).count }) ?? true { state.step = 0 }
        moved(in: .steps)
        state.playedTicks = 0
        state.isReplaying = elections.hasFrames(at: election.lostAt)
        panel = isSmall && state.isReplaying ? .nodes : .steps
    }

    mutating func settlePicture() {
        let moment = moment
        state.picture = elections.picture(at: moment ?? elections.present)
        if moment == nil { state.picture.complete(from: cluster, samples: samples) }
        let text = pictureText
        let recent = elections.elections.last.flatMap { $0.cause != .firstLeader && text.isNews($0.end) ? $0 : nil }
        let election = state.selection == nil ? elections.pending ?? recent : shown
        state.ballots = election.map { elections.ballots(of: $0, in: picture) } ?? []
        settleFocus()
        state.traffic = state.layoutKind == .closeUp && (moment != nil || timeMode != .normal) ? orderedTraffic : []
        state.messages.show(state.traffic.enumerated().map { $1.flight ?? .max - UInt64($0) }, at: now)
        if panel != .messages { state.messages.cursor.select(0) }
        state.messages.cursor.isUnmarked = panel != .messages && (moment != nil || !isHeld)
        settleSpeed()
        settleExperiment()
        announceGuide(state.experiment != nil)
    }

    /// In slow motion the timeline shows more time, so that a failover still fits.
    private mutating func settleSpeed() {
        guard !isHeld, state.runsSlowly != (timeMode == .slow) else { return }
        state.runsSlowly.toggle()
        state.liveZoomNow = state.runsSlowly ? ElectionsState.slowZoom : ElectionsState.liveZoom
        if state.right == nil { state.zoom = state.liveZoomNow }
    }

    // MARK: The open entry

    var selectedNode: ClusterPicture.Node? { selectedMember.flatMap { picture[$0.id] } }

    /// Opens an entry of the selected node: the nearest to `index`, or else its first uncommitted or its last one.
    mutating func openEntry(near index: UInt64? = nil) {
        guard let node = selectedNode, let frame = node.frame, let first = frame.runs.first?.first else {
            if index == nil { say("this node does not report the entries of its log", .dim) }
            return
        }
        state.entry = node.entry(at: max(1, first, min(index ?? frame.commit + 1, frame.lastIndex))) ?? state.entry
    }

    // MARK: Slow motion

    mutating func performInPicture(_ verb: ElectionsVerb) {
        // Back at normal speed, the steps of the slowed election are the news.
        let showsSteps = verb == .slowMotion && timeMode == .slow && state.experiment == nil && shown?.isSlowed == true
        switch verb {
        case .play: return switchPlay()
        case .experiment: return nextExperiment()
        case .slowMotion: switchSlowMotion()
        case .holdTime: changeTime(!isHeld ? .hold : state.runsSlowly ? .slow : .normal)
        case .stepTime: changeTime(.step)
        case .dropMessage: if let flight = selectedMessage?.flight { changeTime(.drop(flight)) }
        case .fireTimer: if let member = selectedMember { changeTime(.fireTimer(member.id)) }
        case .killNode: if let member = selectedMember { strike("kill", .kill(member.id), member) }
        case .writeEntry: if let member = selectedMember { write(through: member) }
        default: break
        }
        follow()
        if showsSteps {
            (panel, state.passed) = (.steps, nil)
        } else if panel != .messages {
            panel = .nodes
        }
    }

    private mutating func write(through member: MemberState) {
        send(WriteThrough(node: member.id, name: member.name))
    }
}

/// One write that only this node gets. Its failure is what an experiment expects.
private struct WriteThrough: Request {
    var node: MemberID
    var name: String

    var verb: String { "write through \(name)" }
    func command(_ id: RequestID) -> Command { .cluster(.writeThrough(id, node)) }
    func done(_ answer: Answer, in model: inout Model) { model.say("the write through \(name) was acknowledged") }

    func unknown(_ message: String, in model: inout Model) {
        model.say("the write through \(name) was not acknowledged: it may still be committed, or disappear", .warn)
    }
}
