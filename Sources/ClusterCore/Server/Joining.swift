import Base
import Log
import NIOCore
import Replica

// Which member of which cluster a node is: from its data directory, or from its flags, or from the cluster that it joins.

/// Who a node is to be, and what it starts from when its data directory is empty.
struct NodeRole: Sendable {
    var identity: LogIdentity
    /// Whom a new member takes for the founders.
    var founders: [Member] = []
    /// The members of a cluster that exists, this one included: it joins them.
    var contacts: [Member]?
}

extension NodeConfiguration {
    /// - Parameter known: whose log the data directory holds, if it holds one: a member with data believes them, and what the flags say of its first
    ///   start is not even looked at. (etcd)
    func role(known: LogIdentity?, dialer: PeerDialer, on group: any EventLoopGroup) async throws -> NodeRole {
        if let known { return NodeRole(identity: known) }
        let (members, own) = try initialMembers()
        let others = initialCluster.filter { $0.name != name }.map(\.url)
        if isExistingCluster { return try await join(members, others, dialer, on: group) }
        let cluster = Identifiers.cluster(members: members.map(\.id))
        // A founder that lost its data must not found again: the others count on what it has promised. (docs/internals/incidents.md, row 41)
        if !others.isEmpty,
           let remote = try? await RemoteCluster.fetch(from: others, by: dialer, within: dialer.timeout, on: group),
           remote.id == cluster,
           let known = remote.members.first(where: { $0.id == own }), !known.clientURLs.isEmpty {
            throw NodeError.configuration("member \(own) has already been bootstrapped: restore its data directory, or remove it from the cluster and add it anew")
        }
        return NodeRole(identity: LogIdentity(cluster: cluster, member: own), founders: members)
    }

    /// etcd's checks and words: as many members as `--initial-cluster` names, with the same peer URLs.
    private func join(_ local: [Member], _ others: [NodeURL], _ dialer: PeerDialer, on group: any EventLoopGroup) async throws -> NodeRole {
        let remote: RemoteCluster
        do {
            remote = try await RemoteCluster.fetch(from: others, by: dialer, on: group)
        } catch {
            throw NodeError.configuration("cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs (\(error))")
        }
        func mismatch(_ reason: String) -> NodeError {
            let members = remote.members.map { "{ID:\($0.id) Name:\($0.name) PeerURLs:[\($0.peerURLs.joined(separator: " "))]}" }.joined(separator: " ")
            return .configuration("error validating peerURLs {ClusterID:\(remote.id) Members:[\(members)]}: \(reason)")
        }
        guard local.count == remote.members.count else { throw mismatch("member count is unequal") }
        for member in remote.members where !local.contains(where: { $0.peerURLs.sorted() == member.peerURLs.sorted() }) {
            throw mismatch("PeerURLs: no match found for existing member (\(member.id), [\(member.peerURLs.joined(separator: " "))])")
        }
        let own = initialAdvertisePeerURLs.map(\.description).sorted()
        guard let me = remote.members.first(where: { $0.peerURLs.sorted() == own }) else { throw mismatch("no member has \(own.joined(separator: ","))") }
        guard me.clientURLs.isEmpty else {
            throw NodeError.configuration("member \(me.id) has already been bootstrapped: restore its data directory, or remove it from the cluster and add it anew")
        }
        return NodeRole(identity: LogIdentity(cluster: remote.id, member: me.id), contacts: remote.members)
    }

    /// What a person should know who has moved a member and told only the member: the others go on dialling the address that the cluster has.
    func difference(from state: ReplicaState, of own: MemberID) -> String? {
        guard let me = state.membership.member(own) else { return nil }
        let claimed = initialAdvertisePeerURLs.map(\.description).sorted()
        guard claimed != me.peerURLs.sorted(), state.membership.members.count > 1 else { return nil }
        return "--initial-advertise-peer-urls \(claimed.joined(separator: ",")) is ignored since the member has data: the others know it by "
            + "\(me.peerURLs.joined(separator: ",")). To move it: etcdctl member update \(own) --peer-urls=\(claimed.joined(separator: ","))"
    }
}
