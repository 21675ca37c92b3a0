import Base
import Client
import QuarterdeckModel

/// Chooses the cluster that the endpoints lead to, and checks that all of them lead to its members.
struct IdentityChecks: Sendable {
    /// nil: no member has named its cluster yet.
    private(set) var clusterID: ClusterID?
    /// False: `clusterID` is only that of the first response.
    private(set) var isChosen = false
    /// The members of that cluster that have responded in the last round.
    private var home: [EndpointIdentity] = []
    /// The responses of other clusters, and those of them that count against it.
    private var outsiders: [EndpointIdentity] = []
    private var strangers: [EndpointIdentity] = []
    /// The member that has responded last at each given endpoint.
    private var owners: [Endpoint: MemberID] = [:]

    /// The leader's list, which is the newest.
    var members: [Member]? {
        let listing = home.filter { $0.members?.isEmpty == false }
        return (listing.first { $0.leader == $0.memberID } ?? listing.first { $0.leader != .none } ?? listing.first)?
            .members
    }

    func isForeign(_ header: ResponseHeader, at endpoint: Endpoint) -> Bool {
        isForeign(header.clusterID, header.memberID, at: endpoint)
    }

    func isForeign(_ identity: EndpointIdentity) -> Bool {
        isForeign(identity.clusterID, identity.memberID, at: identity.endpoint)
    }

    /// `--force-new-cluster` keeps the cluster's ID, so the member counts, too. Two default etcds share both IDs.
    private func isForeign(_ cluster: ClusterID, _ member: MemberID, at endpoint: Endpoint) -> Bool {
        guard cluster == clusterID ?? cluster else { return true }
        return outsiders.contains { $0.clusterID == cluster && $0.memberID == member }
            && !home.contains { $0.memberID == member && $0.endpoint == endpoint }
    }

    var mismatch: ClusterMismatch? {
        strangers.isEmpty ? nil : ClusterMismatch([home] + EndpointIdentity.clusters(among: strangers))
    }

    /// The endpoints that lead only to other clusters. nil: there is no `mismatch`.
    var strangeEndpoints: [Endpoint]? {
        strangers.isEmpty ? nil : strangers.map(\.endpoint).filter { !home.map(\.endpoint).contains($0) }
    }

    mutating func assume(_ first: EndpointIdentity) { clusterID = first.clusterID }

    /// Keeps the cluster of the last round while one of its members responds. Otherwise takes the largest.
    ///
    /// Addresses that only the members advertise may mean another machine here, as a container's 127.0.0.1 does. So
    /// another cluster at one of them counts only if a member has responded at its own advertised address.
    /// - Parameter isFinal: false while another cluster may be waiting for the login.
    mutating func choose(given: [EndpointIdentity], advertised: [EndpointIdentity], isFinal: Bool) {
        let (given, advertised) = (given.map(keepingLeader), advertised.map(keepingLeader))
        func rank(_ group: [EndpointIdentity]) -> (Int, Int, Int, Int, UInt64) {
            let isKnown = isChosen && group[0].clusterID == clusterID
            // Two clusters may have one ID.
            let isHome: Bool = isKnown && group.contains { home.contains(where: $0.isSameServer) }
            let listed = group.compactMap(\.members?.count).max() ?? 0
            return (
                isKnown ? 1 : 0, isHome ? 1 : 0, Set(group.map(\.memberID)).count, listed, group[0].clusterID.rawValue
            )
        }
        // If no given endpoint responds now, the members that were found earlier still know their cluster.
        let clusters = EndpointIdentity.clusters(among: given.isEmpty ? advertised.filter { !isForeign($0) } : given)
        guard let best = clusters.max(by: { rank($0) < rank($1) }) else { return (home, strangers) = ([], []) }
        (clusterID, isChosen) = (best[0].clusterID, isChosen || isFinal)
        for identity in best { owners[identity.endpoint] = identity.memberID }
        let others = clusters.filter { $0 != best }.flatMap(\.self)
        let foreign = advertised.filter { !best.allSatisfy($0.isOfSameCluster) }
        home = best + advertised.filter { !foreign.contains($0) && !best.contains($0) }
        outsiders = others + foreign
        strangers = !given.isEmpty && home.contains { $0.members != nil && $0.isAdvertised } ? outsiders : others
    }

    /// Two clusters with one ID differ in their leaders. They do not become one when one of them loses its quorum.
    private func keepingLeader(_ identity: EndpointIdentity) -> EndpointIdentity {
        guard identity.leader == .none, outsiders.contains(where: { $0.clusterID == clusterID }) else {
            return identity
        }
        var kept: EndpointIdentity = identity
        kept.leader = (home + outsiders).first(where: identity.isSameServer)?.leader ?? .none
        return kept
    }

    func check(_ members: [ProbedMember], _ directory: Directory, checksStrays: Bool, into checks: inout RoundChecks) {
        let present = members.filter { $0.endpointStatus?.identity != nil }
        let displaced = members.filter { member in
            member.endpointStatus == nil && strangers.contains { member.known.advertises($0.endpoint) }
        }
        if let mismatch {
            // A member that was just added may be missing from the list of one that lags.
            if Set(mismatch.clusters.joined().map(\.clusterID)).count > 1 {
                checks.add(.clusters, .fails, displaced.ids, mismatch.description)
            } else {
                checks.suspect(.clusters, displaced.ids, mismatch.description, milliseconds: 1_000)
            }
        } else if let id = home.first?.clusterID, !present.isEmpty {
            let text = "\(present.subject("answers", "answer")) for cluster \(Format.hex(id))"
            checks.add(.clusters, .holds, present.ids, text)
        }
        for member in members where member.endpointStatus?.identity == nil {
            checks.add(.endpoints, .unchecked, [member.id], member.absence)
        }
        for endpoint in directory.given where directory.balancers[endpoint]?.found.hasStranger == true {
            guard directory[endpoint]?.identity != nil else { continue }
            let text = "\(endpoint.text) leads some connections to a server that is not a member of this cluster"
            checks.suspect(.connections, [], text, milliseconds: ServiceChecks.graceMilliseconds, key: text)
        }
        if checksStrays, directory.isListed { checkStrays(members, directory, into: &checks) }
    }

    /// A given endpoint that is silent may be a forwarded port of a member. If there are more of those than members
    /// without an endpoint, the cluster lacks a member that the user expects. The same holds for one that refuses this
    /// cluster's login: etcd 3.6 does not name its own cluster then.
    private func checkStrays(_ members: [ProbedMember], _ directory: Directory, into checks: inout RoundChecks) {
        let (ids, given) = (Set(members.ids), directory.given)
        let strays = directory.statuses.filter { probed in
            let isUnnamed = probed.response.refusal?.isAboutUser == true && probed.member == nil
            guard given.contains(probed.endpoint), probed.silence != nil || isUnnamed else { return false }
            guard !strangers.contains(where: { $0.endpoint == probed.endpoint }) else { return false }
            if let owner = owners[probed.endpoint], ids.contains(owner) || checks.excused.contains(owner) {
                return false
            }
            return !members.contains { $0.known.advertises(probed.endpoint) }
        }
        guard let reason = strays.first.flatMap({ $0.silence?.reason ?? $0.refusal }) else { return }
        let uncovered = directory.members.count { member in
            !given.contains { owners[$0] == member.id || member.advertises($0) }
        }
        let places = Format.list(strays.map(\.endpoint.text))
        let silence = "\(places) \(strays.count == 1 ? "does" : "do") not answer"
        guard strays.count > uncovered else { return checks.add(.endpoints, .unchecked, [], silence) }
        let text = "\(silence) (\(reason)), and the cluster has only \(members.names)"
        checks.suspect(.endpoints, [], text, milliseconds: 1_000)
    }
}

extension EndpointIdentity {
    fileprivate func isSameServer(as other: EndpointIdentity) -> Bool {
        (endpoint, clusterID, memberID) == (other.endpoint, other.clusterID, other.memberID)
    }
}
