import QuarterdeckModel

/// The result of all evidence about a cluster at one moment. Every page, alert, exporter and command reads this.
package struct ClusterVerdict: Hashable, Sendable {
    /// Reports of a polled member count for this long.
    package static let statusLife = TimeSpan.seconds(10)

    package let leadership: Leadership
    /// In the order of the cluster's members.
    package let members: [MemberVerdict]
    package let quorum: Quorum
    /// The members of the survey, while the cluster has listed none.
    package let expected: [MemberVerdict]
    /// A quorum is missing here, but its members were probed only from the nodes of the others. They may work.
    package let isOneSided: Bool

    fileprivate init(_ cluster: ClusterState, faults: [Fault], at now: Moment) {
        let rules = MemberRules(cluster, faults: faults, at: now)
        leadership = rules.leadership
        members = rules.verdicts
        quorum = Self.quorum(of: members, rules, faults: faults)
        expected = members.isEmpty ? cluster.survey?.members.map { MemberVerdict($0, at: now) } ?? [] : []
        isOneSided = rules.mayBeQuorum(members.count { $0.isVoter && $0.isSeenOnlyFromPeers })
    }

    private static func quorum(of verdicts: [MemberVerdict], _ rules: MemberRules, faults: [Fault]) -> Quorum {
        let cluster = rules.cluster
        let isOwned = cluster.kind == .playground
        var quorum = Quorum(leader: rules.leadership.member)
        if !isOwned, rules.leadership != .unknown { quorum.isLed = rules.leadership.exists }
        for (member, verdict) in zip(cluster.members, verdicts) where verdict.isVoter {
            quorum.voters.insert(member.id)
            if verdict.works { quorum.working.insert(member.id) }
            if verdict.isUnseen || verdict.standing == .starting && !isOwned && member.hasStarted {
                quorum.unknown.insert(member.id)
            }
            // Without a leader, members that are not connected cannot elect one.
            for contact in rules.decidingContacts(member) where !rules.leadership.exists {
                if contact.peer.isConnected == false {
                    quorum.cuts.insert(.init(from: member.id, to: contact.reporter.id))
                }
            }
        }
        quorum.apply(faults)
        guard let checks = cluster.checks else { return quorum }
        var proof = QuorumProof(checks.current(at: rules.now), voters: quorum.voters, isOwned: isOwned)
        // The checks may be older than the state of a member that has ended since.
        proof.failing.formIntersection(quorum.working)
        if !isOwned { proof.failing.formUnion(verdicts.filter { $0.isVoter && $0.standing == .cutOff }.map(\.id)) }
        proof.isBlocked = proof.isBlocked || !cluster.alarms.isEmpty
        quorum.proof = proof
        return quorum
    }

    package subscript(id: MemberID) -> MemberVerdict? { members.first { $0.id == id } }
    /// It reads a stored value. Swift 6.3's optimizer crashes on some callers of an inlined match on `leadership`.
    package var leader: MemberID? { quorum.leader }

    /// The running members by the sides of a partition, the largest side first. Empty: there is no partition.
    ///
    /// The links of an attached cluster are not all known. Its members without the leader count as one side.
    package func sides(in cluster: ClusterState) -> [[MemberID]] {
        let running = members.filter { $0.works || $0.standing == .cutOff }
        let apart = running.filter { $0.state == .cutOff }.map(\.id)
        let sides =
            cluster.kind == .attached
            ? [running.map(\.id).filter { !apart.contains($0) }, apart].filter { !$0.isEmpty }
            : quorum.sides(of: running.map(\.id))
        return sides.count > 1 ? sides : []
    }

    /// Whether two running members of an attached cluster have a link. nil: no check and no role shows it.
    package func isLinked(_ a: MemberID, _ b: MemberID) -> Bool? {
        guard let first = self[a], let second = self[b] else { return nil }
        if quorum.isCut(a, b) || quorum.proof?.brokenLinks.contains([a, b]) == true { return false }
        if let other = a == leader ? second : b == leader ? first : nil {
            if [.follower, .learner, .unreachable].contains(other.standing) { return true }
            if other.standing == .cutOff { return other.state == .blocked }
        }
        // The check covers the links between voters that respond.
        let areChecked: Bool = [first, second].allSatisfy { member in
            member.isVoter && member.isReached && quorum.proof?.unlinked.contains(member.id) == false
        }
        return areChecked ? true : nil
    }
}

extension ClusterState {
    /// - Parameter faults: those that this console has switched on. They count before the nodes feel them.
    package func verdict(at now: Moment, faults: [Fault] = []) -> ClusterVerdict {
        ClusterVerdict(self, faults: faults, at: now)
    }
}
