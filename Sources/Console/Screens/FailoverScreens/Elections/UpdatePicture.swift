import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The moment of the picture, its open entry, the replay of an election, and the keys of slow motion.
extension ElectionsScreen {
    var picture: ClusterPicture { state.picture }
    var timeMode: ClusterTime.Mode { elections.time.now.mode }
    var isHeld: Bool { timeMode == .held || timeMode == .stepping }

    // MARK: The moment

    /// The ticks of `Model.animationMilliseconds` that a replay spends on a step.
    private static func restTicks(on step: Election.Step) -> Int { step.lastAt == nil ? 18 : 36 }

    /// The console's clock has whole milliseconds, so this is the end of the current one.
    var present: Moment { elections.clock.later(by: .microseconds(999)) }

    /// The time that the picture shows. nil: the present.
    var moment: Moment? {
        guard let step = state.step, let election = shown else { return nil }
        let steps = self.steps(of: election)
        guard steps.indices.contains(step) else { return nil }
        let (first, last) = (steps[step].at, Self.moment(of: step, in: steps))
        guard let ticks = state.playedTicks else { return last }
        // A request for votes travels, and then the responses do.
        let rest = Self.restTicks(on: steps[step])
        guard ticks > rest, step + 1 < steps.count else {
            return first.later(by: last.since(first) * Int64(min(ticks, rest)) / Int64(rest))
        }
        let gap = max(.zero, steps[step + 1].at.justBefore.since(last))
        return last.later(by: gap * Int64(min(ticks - rest, ticksToCross(gap))) / Int64(ticksToCross(gap)))
    }

    /// A step of several nodes shows the last of them, unless the next step comes first.
    private static func moment(of step: Int, in steps: [Election.Step]) -> Moment {
        let limit = step + 1 < steps.count ? steps[step + 1].at.justBefore : .distantFuture
        return max(steps[step].at, min(steps[step].lastAt ?? .distantPast, limit))
    }

    /// Steps are microseconds or seconds apart. A long gap gets the time to show the timers running.
    private func ticksToCross(_ gap: TimeSpan) -> Int { gap >= .milliseconds(100) ? 50 : 10 }

    var isAnimated: Bool { state.playedTicks != nil }

    mutating func animate() {
        guard let ticks = state.playedTicks else { return }
        let steps = shown.map { self.steps(of: $0) } ?? []
        guard let step = state.step, step + 1 < steps.count else { return state.playedTicks = nil }
        let gap = max(.zero, steps[step + 1].at.justBefore.since(Self.moment(of: step, in: steps)))
        let isOver = ticks >= Self.restTicks(on: steps[step]) + ticksToCross(gap)
        if isOver { state.step = step + 1 }
        state.playedTicks = isOver ? 0 : ticks + 1
    }

    /// Plays the election from the selected step, or from its start.
    mutating func switchPlay() {
        guard state.playedTicks == nil, let election = shown else { return state.playedTicks = nil }
        if state.step.map({ $0 + 1 >= self.steps(of: election).count }) ?? true { state.step = 0 }
        moved(in: .steps)
        state.playedTicks = 0
        state.isReplaying = elections.picture(at: election.lostAt).hasFrames
        panel = isSmall && state.isReplaying ? .nodes : .steps
    }

    mutating func settlePicture() {
        let moment = moment
        state.picture = elections.picture(at: moment ?? present)
        if moment == nil { state.picture.complete(from: cluster, samples: samples) }
        let recent = elections.elections.last.flatMap { $0.cause != .firstLeader && isNews($0.end) ? $0 : nil }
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
        case .slowMotion: change(timeMode == .slow ? .normal : .slow)
        case .holdTime: change(!isHeld ? .hold : state.runsSlowly ? .slow : .normal)
        case .stepTime: change(.step)
        case .dropMessage: if let flight = selectedMessage?.flight { change(.drop(flight)) }
        case .fireTimer: if let member = selectedMember { change(.fireTimer(member.id)) }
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

    private mutating func change(_ command: TimeCommand) {
        let act =
            switch command {
            case .normal: "normal speed"
            case .slow: "slow motion"
            case .hold: "hold"
            case .step: "step"
            case .drop: "drop the message"
            case .fireTimer(let node): "fire the timer of \(name(of: node))"
            }
        send(Errand(act, receipt: act) { .time($0, command) })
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
