import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The moment of the picture, its open entry, the replay of an election, and the keys of slow motion.
extension ElectionsScreen {
    var picture: ClusterPicture { state.scene.picture }
    var pictureText: PictureText { PictureText(picture, state.scene.ballots, in: elections) }
    var isHeld: Bool { timeMode == .held || timeMode == .stepping }

    // MARK: The moment

    /// The time that the picture shows. nil: the present.
    var moment: Moment? {
        if let played = console.electionReplay { return played.moment }
        guard let election = shown else { return nil }
        // The picture belongs to the election that the lanes show.
        guard let step = state.step else { return election.number == elections.newest?.number ? nil : election.end }
        let steps = self.steps(of: election)
        guard steps.indices.contains(step) else { return nil }
        // A step of several nodes is complete with the last one, unless the next step comes first.
        let limit: Moment = step + 1 < steps.count ? steps[step + 1].at.justBefore : .distantFuture
        return max(steps[step].at, min(steps[step].lastAt ?? .distantPast, limit))
    }

    var isAnimated: Bool { console.electionReplay != nil }

    /// The last step stays selected.
    mutating func animate() {
        guard var played = console.electionReplay, let election = shown else { return }
        console.electionReplay = played.advance() && election.number == played.election ? played : nil
        state.step = steps(of: election).lastIndex { $0.at <= played.moment }
    }

    /// Plays the election from the selected step, or from its start.
    mutating func switchPlay() {
        guard !isAnimated, let election = shown else { return console.electionReplay = nil }
        if state.step.map({ $0 + 1 >= self.steps(of: election).count }) ?? true { state.step = 0 }
        moved(in: .steps)
        console.electionReplay = ElectionReplay(election, from: state.step ?? 0, in: elections)
        let showsNodes: Bool = isSmall && elections.hasFrames(at: election.lostAt)
        panel = showsNodes ? .nodes : layout.tabs.contains(.timeline) && panel != .steps ? .timeline : .steps
    }

    mutating func settlePicture() {
        let moment = moment
        let recent = elections.elections.last.flatMap { last -> Election? in
            let age: TimeSpan = elections.time.nodeTime(from: last.end, to: elections.present)
            return last.cause != .firstLeader && age < PictureText.newsTime ? last : nil
        }
        let election = state.selection == nil ? elections.pending ?? recent : shown
        state.scene = ElectionScene(of: election, at: moment, in: world)
        state.scene.waitingPrograms = state.effects.waitingPrograms(at: picture.at)
        state.traffic = moment != nil || timeMode != .normal ? orderedTraffic : []
        state.messages.show(state.traffic.enumerated().map { $1.flight ?? .max - UInt64($0) }, at: now)
        if panel != .messages { state.messages.cursor.select(0) }
        state.messages.cursor.isUnmarked = panel != .messages && (moment != nil || !isHeld)
        settleSpeed()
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
        switch verb {
        case .play: return switchPlay()
        case .holdTime: changeTime(!isHeld ? .hold : state.runsSlowly ? .slow : .normal)
        case .stepTime: changeTime(.step)
        case .dropMessage: if let flight = selectedMessage?.flight { changeTime(.drop(flight)) }
        case .fireTimer: if let member = selectedMember { changeTime(.fireTimer(member.id)) }
        case .writeEntry: if let member = selectedMember { send(WriteThrough(node: member.id, name: member.name)) }
        default: break
        }
        follow()
        if panel != .messages { panel = .nodes }
    }
}

/// One write that only this node gets. It may well stay without an answer.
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
