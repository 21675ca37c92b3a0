import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit

/// A rare moment of Raft that the screen guides the user to. The guide only suggests keys, and changes nothing.
struct Experiment: Hashable, Sendable {
    enum Goal: CaseIterable {
        case splitVote, shortLog, lostWrite

        var title: String {
            switch self {
            case .splitVote: "Split vote"
            case .shortLog: "Short log"
            case .lostWrite: "Vanishing write"
            }
        }
    }

    var goal: Goal
    /// Earlier events do not reach the goal.
    var since: Moment
    var isDone = false
    /// The node that the guide has selected for the user.
    var selected: MemberID?
}

/// The next act of an experiment. It follows from the picture alone, so the guide recovers from any other key.
struct Advice {
    /// From the longest to the shortest. Backticks mark keys.
    var texts: [String]
    /// The node that the key must act on.
    var node: MemberID?

    init(_ text: String, on node: ClusterPicture.Node? = nil) {
        texts = [text]
        self.node = node?.id
    }
}

extension ElectionsScreen {
    private typealias Node = ClusterPicture.Node

    var advice: Advice? {
        guard let experiment = state.experiment else { return nil }
        var advice = experiment.isDone ? Advice(closing) : next(for: experiment.goal)
        if let node = advice.node, node != selectedMember?.id {
            advice.texts = ["\(panel == .nodes ? "" : "`Esc`, then ")`↑↓` select \(name(of: node))."]
        }
        let titled = "\(experiment.goal.title)\(experiment.isDone ? " ✓" : ":") \(advice.texts[0])"
        advice.texts = (experiment.isDone ? [] : [titled + "  `e` next experiment"]) + [titled] + advice.texts
        return advice
    }

    private var closing: String {
        if picture.leader == nil { return isHeld ? "`S` lets the election continue." : "The election continues." }
        let speed = timeMode == .slow ? "`S` normal speed  " : ""
        let next = state.experiment?.goal == Experiment.Goal.allCases.last ? "`e` ends" : "`e` next"
        return "`p` plays it again  \(speed)\(faults.isEmpty ? "" : "`H` heals  ")\(next)"
    }

    mutating func nextExperiment() {
        let goals = Experiment.Goal.allCases.drop { goal in state.experiment.map { $0.goal != goal } ?? false }
        begin(goals.dropFirst(state.experiment == nil ? 0 : 1).first)
    }

    /// - Parameter goal: nil ends the guide.
    mutating func begin(_ goal: Experiment.Goal?) {
        state.experiment = goal.map { Experiment(goal: $0, since: elections.clock) }
        follow()
        panel = .nodes
    }

    /// Tells the session, whose canary must not start during a guide.
    mutating func announceGuide(_ isOn: Bool) {
        guard isOn != state.isGuideAnnounced else { return }
        state.isGuideAnnounced = isOn
        ask(.setGuide(isOn: isOn))
    }

    mutating func leave() { announceGuide(false) }

    /// Notices the goal, and selects the node that the next key needs.
    mutating func settleExperiment() {
        guard let experiment = state.experiment, !experiment.isDone, moment == nil else { return }
        let reachedAt: Moment? =
            switch experiment.goal {
            case .splitVote: state.ballots.last { $0.outcome == .split }?.at
            case .shortLog: elections.frames.shortLogs.last?.at
            case .lostWrite: elections.frames.losses.last { $0.leader != nil }?.at
            }
        state.experiment?.isDone = reachedAt ?? .distantPast > experiment.since
        let node = next(for: experiment.goal).node
        if let node, node != experiment.selected { console.members.select(node) }
        state.experiment?.selected = node
    }

    private func next(for goal: Experiment.Goal) -> Advice {
        let voters = picture.nodes.filter(\.isVoter)
        let allowed: MemberCondition = goal == .lostWrite ? .cutOff : .down
        let away = voters.filter { [.down, .cutOff, .paused].contains($0.state) }
        guard away.count <= 1, away.allSatisfy({ $0.state == allowed }) else { return Self.heal }
        let present = voters.filter(\.takesPart)
        return switch goal {
        case .splitVote: towardsSplitVote(present, down: away.first)
        case .shortLog: towardsShortLog(present, down: away.first)
        case .lostWrite: towardsLostWrite(present, cutOff: away.first)
        }
    }

    private static var heal: Advice { Advice("`H` heals the cluster first.") }

    /// A step that needs running nodes.
    private func running(_ advice: Advice) -> Advice { isHeld ? Advice("`F` lets the time run again.") : advice }

    private func towardsSplitVote(_ present: [Node], down: Node?) -> Advice {
        if picture.leader != nil {
            if down != nil { return Self.heal }
            return Advice(isHeld ? "`K` kills the leader." : "`F` holds the nodes' time, so that you can act first.")
        }
        guard isHeld else {
            let isQuiet = present.allSatisfy { $0.state == .follower }
            return Advice(isQuiet ? "`F` holds the time before a timer runs out." : "Watch each node vote for itself.")
        }
        if !present.contains(where: { $0.state == .candidate }),
            let node = present.first(where: { $0.state == .follower })
        {
            return Advice("`T` fires the timer of \(node.name). All must run out at once.", on: node)
        }
        return Advice("`S` lets the requests cross, slowly. `A` delivers one.")
    }

    private func towardsShortLog(_ present: [Node], down: Node?) -> Advice {
        let newest = present.compactMap(\.commit).max() ?? 0
        // Followers may not know yet that the last entry of a dead leader is committed.
        let needed = picture.leader == nil ? present.compactMap(\.lastIndex).max() ?? 0 : newest
        let behind = present.filter { $0.lastIndex ?? 0 < needed }.min { $0.lastIndex ?? 0 < $1.lastIndex ?? 0 }
        guard let leader = picture.leader else {
            guard let behind else { return running(Advice("Wait for a leader.")) }
            guard isHeld else { return Advice("Watch the answers that \(behind.name) gets.") }
            if behind.state == .follower {
                return Advice("`T` fires the timer of \(behind.name), whose log is short.", on: behind)
            }
            // A node that has just had a heartbeat refuses before it compares the logs.
            let others = present.filter { $0.id != behind.id }
            if let other = others.first, others.allSatisfy({ $0.state == .follower }) {
                return Advice("`T` fires the timer of \(other.name), so that it misses the leader, too.", on: other)
            }
            return Advice("`S` lets them ask each other, slowly. `A` delivers one message.")
        }
        if let down {
            // A node of an earlier term is refused for its term, before the logs are compared.
            guard down.term == leader.term else {
                return running(Advice("`R` starts \(down.name) again, which has missed an election."))
            }
            guard down.lastIndex ?? 0 < newest else {
                return running(Advice("`E` writes an entry, which \(down.name) misses.", on: leader))
            }
            return Advice(
                isHeld ? "`R` starts \(down.name) again." : "`F` holds the time, so \(down.name) cannot catch up.")
        }
        guard present.allSatisfy({ $0.term == leader.term }) else {
            return running(Advice("Wait until all nodes follow \(leader.name)."))
        }
        if isHeld, let behind { return Advice("`K` kills the leader before \(behind.name) has caught up.") }
        guard present.count == picture.nodes.count(where: \.isVoter),
            let victim = present.last(where: { $0.id != leader.id })
        else { return Advice("Wait until all nodes have reported.") }
        return running(Advice("`O` kills the follower \(victim.name).", on: victim))
    }

    private func towardsLostWrite(_ present: [Node], cutOff: Node?) -> Advice {
        guard let old = cutOff else {
            guard let leader = picture.leader else { return running(Advice("Wait for a leader.")) }
            if let old = present.first(where: { $0.term ?? .zero < leader.term ?? .zero || $0.isStale(under: leader) })
            {
                return running(Advice("Watch the log of \(old.name)."))
            }
            return Advice(isHeld ? "`X` isolates the leader." : "`F` holds the nodes' time, so that you can act first.")
        }
        guard let indexes = picture.stranded(on: old) else {
            guard old.frame?.role == .leader else { return Self.heal }
            return Advice("`E` writes through \(old.name), which thinks that it leads.", on: old)
        }
        let isAwaited = old.frame?.entries.contains { $0.isAwaited && indexes.contains($0.index) } ?? false
        if picture.leader == nil || isAwaited {
            if timeMode == .slow { return Advice("`S` returns to normal speed, which shortens the wait.") }
            // Until then the node would hand the write to the new leader.
            let wait = picture.leader == nil ? "the others elect a leader" : "\(old.name) gives the write up"
            return running(Advice("Wait until \(wait)."))
        }
        if timeMode == .normal { return Advice("`S` slows the time, so that you can see the next step.") }
        return Advice("`H` heals the network. Watch the log of \(old.name).")
    }
}

extension ClusterPicture.Node {
    /// Its log ends with an uncommitted entry that the leader does not have.
    fileprivate func isStale(under leader: ClusterPicture.Node) -> Bool {
        guard let frame, frame.commit < frame.lastIndex, let last = entry(at: frame.lastIndex) else { return false }
        return last.term < leader.term ?? .zero && !leader.has(last)
    }
}
