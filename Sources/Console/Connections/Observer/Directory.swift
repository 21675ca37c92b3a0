import Base
import Client
import QuarterdeckModel

/// A member, as far as the observer knows it.
package struct KnownMember: Hashable, Sendable {
    package var id: MemberID
    /// Empty: it has not started. Without a list, its address, or empty.
    package var name: String
    var isLearner = false
    /// nil: the members are not listed.
    var peerURLs: [String]?
    var clientURLs: [String]?
    /// Where it is looked for.
    var endpoints: [Endpoint]

    var hasStarted: Bool { clientURLs != [] }
    package func advertises(_ endpoint: Endpoint) -> Bool { endpoints.contains { $0.address == endpoint.address } }
}

extension KnownMember {
    init(_ member: Member) {
        self.init(
            id: member.id, name: member.name, isLearner: member.isLearner, peerURLs: member.peerURLs,
            clientURLs: member.clientURLs, endpoints: member.clientURLs.compactMap { try? Endpoint($0) })
    }

    /// A node of a playground.
    package init(id: MemberID, name: String, client: Endpoint, peer: String) {
        self.init(
            id: id, name: name, peerURLs: ["http://" + peer], clientURLs: ["http://" + client.text], endpoints: [client]
        )
    }
}

/// The members, the endpoints at which they are looked for, and the last answers there.
struct Directory: Sendable {
    let given: [Endpoint]
    /// In the order in which they are shown.
    private(set) var members: [KnownMember] = []
    /// The given endpoints, and those of the members that no given one leads to.
    private(set) var endpoints: [Endpoint]
    /// Where each member has answered last.
    private(set) var places: [MemberID: Endpoint] = [:]
    /// The other members behind each given endpoint, and the time of that test.
    private(set) var balancers: [Endpoint: (others: [EndpointIdentity], at: Moment?)] = [:]
    private var latest: [Endpoint: Visit] = [:]

    init(given: [Endpoint]) {
        self.given = given.distinct
        endpoints = self.given
    }

    /// Whether the members come from a list, and not from what needs no login.
    var isListed: Bool { members.first?.clientURLs != nil }
    var visits: [Visit] { endpoints.compactMap { latest[$0] } }
    subscript(endpoint: Endpoint) -> Visit? { latest[endpoint] }

    /// A balancer's member is a matter of chance. It counts only if no member answers at its own address.
    var telling: [Visit] {
        let direct = visits.filter(isDirect)
        return direct.contains { $0.member != nil } ? direct : visits
    }

    /// nil: it answers nowhere.
    func visit(of member: MemberID) -> Visit? { telling.first { $0.member == member } }

    /// Its last place, or else its first address.
    func endpoint(of member: MemberID) -> Endpoint? {
        members.first { $0.id == member }.flatMap { places[member] ?? $0.endpoints.first }
    }

    /// Why the member answers nowhere. nil: it does, or one of its endpoints has not been tried yet.
    /// `isProof`: its own address refuses connections, so it does not run.
    func absence(of member: KnownMember) -> (silence: Silence, isProof: Bool)? {
        guard visit(of: member.id) == nil else { return nil }
        let tried = endpoints.filter { member.advertises($0) || places[member.id] == $0 }.map { latest[$0] }
        guard tried.allSatisfy({ $0 != nil }), member.endpoints.isEmpty || !tried.isEmpty else { return nil }
        let visits = tried.compactMap(\.self)
        let proof = visits.first { visit in
            let address = MemberAddress(
                endpoint: visit.endpoint, advertised: member.endpoints, isGiven: given.contains(visit.endpoint),
                hasAnswered: places[member.id] == visit.endpoint)
            return visit.silence?.cause == .notListening && address.isRefusalProof
        }
        guard let visit = proof ?? visits.first(where: { $0.endpoint == places[member.id] }) ?? visits.first else {
            return (Silence(.unknown, "no address of it is known"), false)
        }
        return (visit.silence ?? Silence(.stranger, "another member answers at \(visit.endpoint.text)"), proof != nil)
    }

    private func isDirect(_ visit: Visit) -> Bool {
        balancers[visit.endpoint]?.others.isEmpty != false && !visit.isProxy
    }

    // MARK: Changes

    mutating func setMembers(_ new: [KnownMember]) {
        // Members that have not started have no name yet, and come last.
        members = new.sorted { ($0.name.isEmpty ? 1 : 0, $0.name, $0.id) < ($1.name.isEmpty ? 1 : 0, $1.name, $1.id) }
        places = places.filter { id, _ in new.contains { $0.id == id } }
        update()
    }

    mutating func setOthers(_ others: [EndpointIdentity], behind endpoint: Endpoint, at now: Moment?) {
        balancers[endpoint] = (others, now)
        update()
    }

    mutating func setStatus(
        _ status: Outcome<MemberStatus>, at endpoint: Endpoint, isForeign: Bool, askedAt: Moment? = nil
    ) {
        guard endpoints.contains(endpoint) else { return }
        var visit = latest[endpoint] ?? Visit(endpoint: endpoint, answer: status)
        (visit.answer, visit.isForeign, visit.askedAt) = (status, isForeign, askedAt)
        latest[endpoint] = visit
        update()
    }

    /// Does nothing at an endpoint without a status.
    mutating func change(_ endpoints: [Endpoint], _ change: (inout Visit) -> Void) {
        for endpoint in endpoints where latest[endpoint] != nil { change(&latest[endpoint]!) }
        update()
    }

    private mutating func update() {
        for visit in visits {
            let owner = members.first { $0.advertises(visit.endpoint) || places[$0.id] == visit.endpoint }
            latest[visit.endpoint]?.expected = owner?.id
        }
        let (direct, telling) = (visits.filter(isDirect), telling)
        // The given endpoints may be tunnels to members whose own addresses lead nowhere from here.
        let isSearching = given.allSatisfy { latest[$0] != nil }
        var wanted = given
        for member in members {
            if let visit = telling.first(where: { $0.member == member.id }) {
                places[member.id] = visit.endpoint
            } else if let place = places[member.id], latest[place] != nil,
                !telling.contains(where: { $0.endpoint == place })
            {
                // It has answered through a balancer before that was known to be one.
                places[member.id] = nil
            }
            if let visit = direct.first(where: { $0.member == member.id }) {
                wanted.append(visit.endpoint)
            } else if isSearching {
                wanted += [places[member.id]].compactMap(\.self) + member.endpoints
            }
        }
        endpoints = wanted.distinct
        latest = latest.filter { endpoints.contains($0.key) }
    }
}

extension [Endpoint] {
    /// The first of each address.
    var distinct: [Endpoint] {
        var seen: Set<Endpoint.Address> = []
        return filter { seen.insert($0.address).inserted }
    }
}
