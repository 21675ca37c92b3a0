import QuarterdeckModel
import QuarterdeckMonitoring

/// What prevents faults and the acts on nodes.
extension ClusterReader {
    package var attachedObstacle: Obstacle? {
        cluster.kind == .attached ? Obstacle("faults act only on nodes that this console started", .lasting) : nil
    }

    package var foreignNodesObstacle: Obstacle? {
        guard cluster.kind == .attached else { return nil }
        return Obstacle("only nodes that this console started can be stopped or isolated", .lasting)
    }

    package var emptyClusterObstacle: Obstacle? { cluster.members.isEmpty ? "no node yet" : nil }

    package func obstacle(to kind: FaultKind) -> Obstacle? { faultSupport.reason(kind).map { Obstacle($0, .lasting) } }

    package func obstacle(to faults: [Fault]) -> Obstacle? { faults.lazy.compactMap { obstacle(toAdding: $0) }.first }

    private func obstacle(toAdding fault: Fault) -> Obstacle? {
        if let obstacle = readOnlyObstacle ?? attachedObstacle ?? obstacle(to: fault.kind) { return obstacle }
        switch fault.effect {
        case .down(let node, _), .paused(let node):
            guard let member = cluster.members.first(where: { $0.id == node }) else { return "no such node" }
            return obstacle(ifDown: member)
        case .cut, .degraded, .disk, .clock, .client, .data: return obstacle(withoutPeers: fault.kind)
        }
    }

    fileprivate func obstacle(withoutPeers kind: FaultKind) -> Obstacle? {
        kind == .isolate && cluster.members.count == 1 ? "a single node has no peers to lose" : nil
    }

    package func obstacle(ifDown member: MemberState) -> Obstacle? {
        standing(of: member) == .down ? Obstacle("\(member.name) is down: R restarts it", keys: ["R"]) : nil
    }
}

extension ConsoleUser {
    package func obstacle(to kind: FaultKind, on member: MemberState?) -> Obstacle? {
        obstacle(toRestarting: member) ?? member.flatMap(obstacle(ifDown:)) ?? obstacle(to: kind)
            ?? obstacle(withoutPeers: kind)
    }

    package func obstacle(toRestarting member: MemberState?) -> Obstacle? {
        foreignNodesObstacle ?? obstacle(toChoosing: member)
    }

    package func obstacle(toMakingLeader member: MemberState?) -> Obstacle? {
        guard let member, obstacle(toChoosing: member) == nil else { return obstacle(toChoosing: member) }
        if standing(of: member) == .down { return "\(member.name) is down" }
        if member.role == .leader { return "\(member.name) leads already" }
        if member.role == .learner { return "\(member.name) is a learner and cannot lead" }
        guard let leader = world.leader else {
            if case .none = verdict.leadership { return "no leader now: leadership cannot be transferred" }
            return "cannot transfer leadership: the leader is not known"
        }
        return leader.isSilent
            ? "\(leader.name) leads and cannot be reached from here: only it can transfer leadership" : nil
    }

    private func obstacle(toChoosing member: MemberState?) -> Obstacle? {
        guard let member else { return "no node yet" }
        return member.id == chosenMember?.id ? console.members.obstacle(at: now) : nil
    }

    package var workloadObstacle: Obstacle? { isSwitchingWorkload ? "the workload is being switched" : nil }

    package var healObstacle: Obstacle? {
        if let obstacle = readOnlyObstacle ?? attachedObstacle { return obstacle }
        return needsHealing || elections.time.now.mode != .normal ? nil : "nothing to heal: no active fault"
    }
}
