import QuarterdeckModel

// Processes that should be members of this cluster, and are not.
extension Inspection {
    private static let defaultPeerURL = "http://localhost:2380"

    /// The members whose logs show now that a peer has another cluster ID.
    private var mismatchWitnesses: [MemberVerdict] { verdict.members.filter { $0.peerError?.cause == .clusterID } }

    /// The list of members shows only that it has not joined. It may run.
    func notJoined(_ member: MemberVerdict) -> Problem {
        // A learner that was added in this console is waited for, and costs nothing.
        let isExcused = cluster.checks?.list.contains { $0.members == [member.id] } == true && !member.isVoter
        let counts = member.isVoter ? " It counts as a voter already." : ""
        let urls = Format.list(cluster.members.first { $0.id == member.id }?.peerURLs ?? [])
        let stranger = mismatchWitnesses.isEmpty ? "" : " It runs with another cluster ID."
        let problem = Problem(
            .notStarted(member.id), isExcused ? .note : .warning, subject: member.name,
            cause:
                "\(member.name) was added and has not joined\(urls.isEmpty ? "" : " (\(urls))").\(counts)\(stranger)",
            remedy: advice.joining([member]))
        return quoting([member], in: problem)
    }

    var strays: [Problem] { [forcedCluster, foreignPeer ?? restoredAlone, formerMembers].compactMap(\.self) }

    private var forcedCluster: Problem? {
        guard let name = cluster.survey?.members.first(where: { $0.forcesNewCluster == true })?.name else { return nil }
        return Problem(
            .check(.restarts, cluster.members.filter { $0.name == name }.map(\.id)), .warning, subject: name,
            cause: "\(name) has --force-new-cluster in its settings. Each start removes all other members.",
            remedy:
                "Take that flag out before you add a member. Then attach again, so that the console reads them anew.")
    }

    /// Requests from another cluster that no probe has found.
    private var foreignPeer: Problem? {
        guard let witness = mismatchWitnesses.first, cluster.split == nil, cluster.members.allSatisfy(\.hasStarted)
        else { return nil }
        let name = witness.name
        let fact = "\(name) logs \"cluster ID mismatch\""
        guard cluster.members.count == 1 else {
            return Problem(
                .check(.clusters, [witness.id]), .warning, subject: name,
                cause: "A member of another cluster has \(name) as its peer (\(fact)).",
                remedy: "Find that process by the log of \(name), and stop it. If it should be a member, "
                    + "add it again with an empty data directory.")
        }
        return Problem(
            .check(.clusters, [witness.id]), .critical, subject: name,
            cause: "\(name) is a cluster of its own, and another cluster has it as a member (\(fact)). "
                + "Clients get the data of different clusters.",
            remedy: "Attach to the other nodes too. If they have the right data, stop \(name), and replace it there.")
    }

    /// `snapshot restore` without the member flags makes a cluster of one, with etcd's default peer URL.
    private var restoredAlone: Problem? {
        guard cluster.split == nil, cluster.members.count == 1, let member = cluster.members.first,
            member.peerURLs == [Self.defaultPeerURL],
            let own = cluster.survey?.members.first(where: { $0.hasNode && $0.name == member.name })?.peerURLs.first,
            !own.hostPart.isLoopback
        else { return nil }
        return Problem(
            .check(.endpoints, [member.id]), .warning, subject: member.name,
            cause: "\(member.name) is a cluster of one, and its peer URL is not that of its settings. "
                + "A restore without the member flags makes each node a cluster of its own.",
            remedy: "If the cluster had other members, attach to all their nodes. Otherwise set the peer URL: "
                + "etcdctl member update \(Format.hex(member.id)) --peer-urls \(own)")
    }

    private var formerMembers: Problem? {
        let former = cluster.formerMembers
        guard let first = former.first else { return nil }
        let fact = former.count == 1 ? "does not answer, and is not a member" : "do not answer, and are not members"
        let problem = Problem(
            .check(.endpoints, []), .warning, subject: names(former.map(\.name)), since: first.presence.since,
            cause: "\(names(former.map(\.name))) \(fact): the cluster has only \(names(cluster.members.map(\.name))).",
            remedy: "If \(first.name) should be one, add it (A in Members), and start it with an empty data directory. "
                + "Otherwise remove etcd's settings from its node.")
        return quoting([MemberVerdict(first, at: now)], in: problem)
    }
}

extension ClusterState {
    /// Members that do not respond, and that the cluster does not list. The user has named their nodes, so they are not
    /// only old entries in the settings of another.
    package var formerMembers: [ExpectedMember] {
        guard let survey, !survey.nodes.isEmpty, !members.isEmpty, members.allSatisfy({ $0.peerURLs != nil }) else {
            return []
        }
        return survey.members.filter { expected in
            expected.hasNode && expected.presence.since != nil
                && !members.contains { expected.isSame(name: $0.name, peerURLs: $0.peerURLs) }
        }
    }
}
