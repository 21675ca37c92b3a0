import Base
import Client
import QuarterdeckModel

/// Decides which cluster the endpoints mean, and checks that all of them lead to its members.
struct IdentityChecks: Sendable {
    private let given: [Endpoint]
    /// The members of that cluster that have answered in the last round.
    private(set) var home: [EndpointIdentity] = []
    /// The answers of other clusters that count against it.
    private(set) var strangers: [EndpointIdentity] = []
    /// The member that has answered last at each given endpoint.
    private var owners: [Endpoint: MemberID] = [:]

    init(given: [Endpoint]) { self.given = given }

    /// The leader's list, which is the newest.
    var members: [Member]? {
        let listing = home.filter { $0.members?.isEmpty == false }
        return (listing.first { $0.leader == $0.memberID } ?? listing.first { $0.leader != .none } ?? listing.first)?
            .members
    }

    func isAtHome(_ identity: EndpointIdentity) -> Bool { home.allSatisfy(identity.isOfSameCluster) }

    var mismatch: ClusterMismatch? {
        strangers.isEmpty ? nil : ClusterMismatch([home] + EndpointIdentity.clusters(among: strangers))
    }

    /// Keeps the cluster of the last round while one of its members answers. Otherwise takes the one with most members.
    /// - Parameter answers: those of the given endpoints.
    mutating func choose(among answers: [EndpointIdentity]) {
        func rank(_ group: [EndpointIdentity]) -> (Int, Int, Int, UInt64) {
            let isKnown = !home.isEmpty && group.allSatisfy { $0.clusterID == home[0].clusterID }
            let listed = group.compactMap(\.members?.count).max() ?? 0
            return (isKnown ? 1 : 0, Set(group.map(\.memberID)).count, listed, group[0].clusterID.rawValue)
        }
        let clusters = EndpointIdentity.clusters(among: answers)
        strangers = []
        guard let best = clusters.max(by: { rank($0) < rank($1) }) else { return }
        strangers = clusters.filter { $0 != best }.flatMap(\.self)
        home = best
        for identity in best { owners[identity.endpoint] = identity.memberID }
    }

    /// Takes the answers at addresses that only the members advertise.
    ///
    /// These may mean another machine here, as a container's 127.0.0.1 does. So another cluster at one of them counts
    /// only if a member has answered at its own advertised address.
    mutating func add(advertised answers: [EndpointIdentity]) {
        let foreign = answers.filter { !isAtHome($0) }
        home += answers.filter(isAtHome)
        if home.contains(where: { $0.members != nil && $0.isAdvertised }) { strangers += foreign }
    }

    func check(_ sightings: [Sighting], _ visits: [Visit], checksStrays: Bool, into checks: inout RoundChecks) {
        let present = sightings.filter { $0.visit?.member != nil }
        let displaced = sightings.filter { sighting in
            sighting.visit == nil && strangers.contains { sighting.member.advertises($0.endpoint) }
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
        for sighting in sightings where sighting.visit?.member == nil {
            checks.add(.endpoints, .unchecked, [sighting.id], sighting.absence)
        }
        if checksStrays { checkStrays(sightings, visits, into: &checks) }
    }

    /// A given endpoint that is silent may be a forwarded port of a member. If there are more of those than members
    /// without an endpoint, the cluster lacks a member that the user expects.
    private func checkStrays(_ sightings: [Sighting], _ visits: [Visit], into checks: inout RoundChecks) {
        let ids = Set(sightings.ids)
        let strays = visits.filter { visit in
            guard given.contains(visit.endpoint), visit.silence != nil else { return false }
            guard !strangers.contains(where: { $0.endpoint == visit.endpoint }) else { return false }
            if let owner = owners[visit.endpoint], ids.contains(owner) || checks.excused.contains(owner) {
                return false
            }
            return !sightings.contains { $0.member.advertises(visit.endpoint) }
        }
        guard let reason = strays.first?.silence?.reason else { return }
        let uncovered = sightings.count { sighting in
            !given.contains { owners[$0] == sighting.id || sighting.member.advertises($0) }
        }
        let places = Format.list(strays.map(\.endpoint.text))
        let silence = "\(places) \(strays.count == 1 ? "does" : "do") not answer"
        guard strays.count > uncovered else { return checks.add(.endpoints, .unchecked, [], silence) }
        let text = "\(silence) (\(reason)), and the cluster has only \(sightings.names)"
        checks.suspect(.endpoints, [], text, milliseconds: 1_000)
    }
}

extension Member {
    var clientEndpoints: [Endpoint] { clientURLs.compactMap { try? Endpoint($0) } }

    package func advertises(_ endpoint: Endpoint) -> Bool {
        clientEndpoints.contains { $0.address == endpoint.address }
    }
}
