import QuarterdeckModel

// The states and events that an observer has published, live or in a recording, and the lanes that show them.
extension ElectionHistory {
    /// A new state of the cluster: members, and for clusters that are polled their roles too.
    mutating func add(_ cluster: ClusterState, at now: Moment) {
        clock = max(clock, now)
        let hadNames = !evidence.names.names.isEmpty
        let verdict = cluster.verdict(at: now)
        evidence.setMembers(cluster.members)
        keepFrames(of: cluster.members.map(\.id))
        hasPolledLeader = !cluster.knowsProcesses && verdict.leader != nil
        var old = exchange(&lanes, with: [])
        for (member, found) in zip(cluster.members, verdict.members) {
            evidence.add(member.presence, of: member.id, isWitnessed: cluster.knowsProcesses, at: now)
            var lane =
                old.firstIndex { $0.member == member.id }.map { old.remove(at: $0) }
                ?? NodeLane(member: member.id, name: member.name)
            lane.name = member.name
            if lane.take(member.presence, found.standing, at: now), found.standing == .leader, let term = member.term {
                begin(term, at: now)
            }
            lanes.append(lane)
        }
        if let leader = cluster.leader, let term = leader.term { evidence.addLeader(leader.id, term: term) }
        // Logs may arrive before the list of members.
        if !hadNames, !cluster.members.isEmpty { assemble(from: .epoch) }
        refreshPending()
    }

    /// The events that are visible from outside: the only source for a cluster that is polled.
    mutating func add(_ events: [ClusterEvent], of cluster: ClusterState) {
        for event in events where event.isAboutLeadership { seen.append(event, limit: 128) }
        for event in events {
            switch event.kind {
            case .memberDown(let member, let reason, _, _):
                add(.down(since: event.at, reason: reason), of: member, cluster, at: event.at)
            case .memberUp(let member, _): add(.answers, of: member, cluster, at: event.at)
            case .memberUnreachable(let member, let reason, _):
                add(.unknown(since: event.at, reason: reason), of: member, cluster, at: event.at)
            case .leaderLost: evidence.addVacancy(at: event.at)
            case .transferRequested: evidence.addRequest(at: event.at)
            case .elected(let leader, let previous, let fromTerm, let term, _, _):
                begin(term, at: event.at)
                guard cluster.isPushed || previous != nil, let winner = event.election?.leader ?? id(of: leader) else {
                    continue
                }
                if let fromTerm, let node = id(of: previous) { evidence.addLeader(node, term: fromTerm) }
                evidence.addLeader(winner, term: term) { $0.seen = event.at.earlier(by: event.tolerance)...event.at }
                keep(event)
                assemble(term)
                continue
            default: continue
            }
            assemble(from: event.at, to: event.at)
        }
    }

    private func id(of name: String?) -> MemberID? {
        lanes.first { $0.name == name }?.member ?? evidence.names.names.filter { $0.value == name }.keys.min()
    }

    private mutating func add(_ presence: Presence, of name: String, _ cluster: ClusterState, at now: Moment) {
        guard let node = id(of: name) else { return }
        evidence.add(presence, of: node, isWitnessed: cluster.knowsProcesses, at: now)
        // A node that was back within a frame has been away, too.
        if let place = lane(of: node), presence.state != .unknown { lanes[place].take(presence, at: now) }
    }

    /// The list of faults is sooner and more exact than the state of the cluster.
    mutating func showInLanes(_ active: [ActiveFault], at now: Moment) {
        var absences: [MemberID: NodeLane.Change] = [:]
        for fault in active {
            let state: MemberCondition
            var nodes = fault.fault.nodes
            switch fault.fault.effect {
            case .down: state = .down
            case .paused: state = .paused
            case .cut(.around): state = .cutOff
            case .cut(.between(let groups)):
                state = .cutOff
                // The nodes that cannot reach a majority. Nodes in no group keep all their links.
                let free = lanes.count - nodes.count
                nodes = groups.filter { $0.count + free < lanes.count / 2 + 1 }.flatMap { $0 }
            case .cut(.oneWay), .degraded, .disk, .clock, .client, .data: continue
            }
            for node in nodes where absences[node]?.state != .down {
                absences[node] = NodeLane.Change(at: fault.since, state: state)
            }
        }
        for place in lanes.indices { lanes[place].setFault(absences[lanes[place].member], at: now) }
    }
}

extension ClusterEvent {
    fileprivate var isAboutLeadership: Bool {
        switch kind {
        case .leaderLost, .campaign, .memberDown, .memberUnreachable, .paused, .isolated: true
        case .transferRequested, .faultOn: true
        default: false
        }
    }
}

extension ClusterState {
    /// Whether a member that is down has certainly ended. Of an attached etcd, only the client port may be closed.
    fileprivate var knowsProcesses: Bool { kind == .playground || isPushed }
}
