import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The nodes that `K P X L R` take, by one rule for all views.
extension ConsoleUser {
    /// nil: the user has not selected a node. Members is a list of them, so its selection always counts.
    package var chosenMember: MemberState? { hasChosenMember || screen == .members ? selectedMember : nil }

    private var hasChosenMember: Bool {
        guard let followed = console.followedMember else { return console.hasChosenMember || console.member != 0 }
        let hasMoved: Bool = console.members.selected != followed && cluster.members.contains { $0.id == followed }
        return console.hasChosenMember || hasMoved
    }

    /// Keeps the selection on the leader until the user moves it. The views that draw the nodes call it in `settle`.
    package mutating func followLeader() {
        console.hasChosenMember = hasChosenMember
        guard !console.hasChosenMember else { return }
        if let leader = world.leader { _ = console.members.select(leader.id) }
        console.followedMember = console.members.selected
    }

    /// A move in Members is not a choice for the faults.
    package mutating func ignoreMove() { console.followedMember = console.members.selected }

    /// - Returns: false if there is no such member.
    package mutating func choose(_ member: MemberID) -> Bool {
        guard console.members.select(member) else { return false }
        console.hasChosenMember = true
        return true
    }

    /// - Returns: false if the user had not selected a node.
    package mutating func dropChoice() -> Bool {
        guard [.overview, .elections, .chaos].contains(screen), hasChosenMember else { return false }
        (console.hasChosenMember, console.followedMember) = (false, console.members.selected)
        return true
    }

    /// The user's choice. Without one, a fault takes the leader or ends itself, `L` takes the best follower, and `R`
    /// the nodes that are down.
    package func targets(of verb: Verb) -> [MemberState] {
        if verb.takesNode, let chosenMember { return [chosenMember] }
        let members: [MemberState] = cluster.members
        switch verb.nodeAct {
        case .restart: return members.filter { condition(of: $0) == .down }
        case .lead: return world.leader == nil ? [] : [bestFollower].compactMap(\.self)
        case .pause: return [members.first(where: \.isPaused) ?? world.leader].compactMap(\.self)
        case .isolate: return [members.first(where: \.isCutOff) ?? world.leader].compactMap(\.self)
        default: return [world.leader].compactMap(\.self)
        }
    }

    /// The follower with the longest log. The first of equal ones, so that the footer does not flicker.
    private var bestFollower: MemberState? {
        let followers: [MemberState] = cluster.members.filter {
            $0.role == .follower && $0.isUp && [.follower, .noLeader].contains(condition(of: $0))
        }
        func lag(_ member: MemberState) -> UInt64 { world.lag(of: member) ?? 0 }
        return followers.first { lag($0) < Thresholds.highLagEntries } ?? followers.min { lag($0) < lag($1) }
    }

    package func obstacle(toActOnNodes verb: Verb) -> Obstacle? {
        let act: Verb = verb.nodeAct
        let kind: FaultKind? = act == .kill ? .kill : act == .pause ? .pause : act == .isolate ? .isolate : nil
        if act != .lead, let lasting = foreignNodesObstacle ?? kind.flatMap(obstacle(to:)) { return lasting }
        guard let member = targets(of: verb).first else { return emptyClusterObstacle ?? obstacle(withoutTarget: act) }
        if let kind { return obstacle(to: kind, on: member) }
        return act == .lead ? obstacle(toMakingLeader: member) : obstacle(toRestarting: member)
    }

    private func obstacle(withoutTarget act: Verb) -> Obstacle {
        if act == .restart { return "no node is down: select one to restart it" }
        guard act == .lead else { return "there is no leader now: select a node" }
        return world.leader == nil ? "no leader now: leadership cannot be transferred" : "no follower could take over"
    }

    /// Whether the key ends a fault of its target. The footer then has it in any window.
    package func endsFault(_ verb: Verb) -> Bool {
        targets(of: verb).contains { member in
            verb == .pause && member.isPaused || verb == .isolate && member.isCutOff
                || verb == .restart && condition(of: member) == .down
        }
    }

    /// The key's hint with its target: `kill n2`. nil: it has no target.
    package func nodeHint(of verb: Verb) -> String? {
        let members: [MemberState] = targets(of: verb)
        guard let first = members.first else { return nil }
        let who: String = members.count > 1 ? "\(members.count) nodes" : Format.fittedMiddle(first.name, 12)
        return switch verb {
        case .kill: "kill \(who)"
        case .pause: (first.isPaused ? "resume " : "pause ") + who
        case .isolate: (first.isCutOff ? "rejoin " : "isolate ") + who
        case .restart: "restart \(who)"
        default: "lead \(who)"
        }
    }
}
