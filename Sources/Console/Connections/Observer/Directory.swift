import Base
import Client
import QuarterdeckModel
import QuarterdeckTunnels

/// A member, as far as the observer knows it.
package struct KnownMember: Hashable, Sendable {
    package var id: MemberID
    /// Empty: it has not started. Without a list, its address, or empty.
    package var name: String
    var isLearner = false
    /// nil: the members are not listed.
    var peerURLs: [String]?
    var clientURLs: [String]?
    /// The endpoints at which it is probed.
    var endpoints: [Endpoint]

    var hasStarted: Bool { clientURLs != [] }
    package func advertises(_ endpoint: Endpoint) -> Bool { endpoints.contains { $0.address == endpoint.address } }

    /// Whether this is the member's own address, and not a tunnel, a forwarded port or a load balancer.
    func owns(_ endpoint: Endpoint) -> Bool {
        guard case .tcp(_, let port) = endpoint.address else { return false }
        return endpoints.contains { own in
            guard case .tcp(_, port) = own.address else { return false }
            // Another name for the same machine counts, too, unless only one of the two is this machine.
            return own.isLoopback == endpoint.isLoopback
        }
    }

    /// Whether a refused connection proves that the member does not run. An address that only the member advertises
    /// may belong to another network, such as a container's 127.0.0.1.
    func isRefusalProof(at endpoint: Endpoint, isGiven: Bool, hasAnswered: Bool) -> Bool {
        owns(endpoint) && (isGiven || hasAnswered)
    }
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

/// The members, the endpoints at which they are probed, and the status of each endpoint.
struct Directory: Sendable {
    let given: [Endpoint]
    /// In the order in which they are shown.
    private(set) var members: [KnownMember] = []
    /// The given endpoints, and those of the members that no given one leads to.
    private(set) var endpoints: [Endpoint]
    /// The endpoint at which each member has responded last.
    private(set) var lastEndpoints: [MemberID: Endpoint] = [:]
    /// The other members behind each given endpoint, and the time of that test.
    private(set) var balancers: [Endpoint: (found: BalancedMembers, at: Moment?)] = [:]
    /// The endpoints of members that a node's settings name, and the cluster does not.
    private(set) var unlisted: [Endpoint] = []
    private var latest: [Endpoint: EndpointStatus] = [:]

    init(given: [Endpoint]) {
        self.given = given.distinct
        endpoints = self.given
    }

    /// Whether the members come from a list, and not from the calls that need no login.
    var isListed: Bool { members.first?.clientURLs != nil }
    var statuses: [EndpointStatus] { endpoints.compactMap { latest[$0] } }
    subscript(endpoint: Endpoint) -> EndpointStatus? { latest[endpoint] }

    /// A load balancer reaches a random member. Its status counts only if no member responds at its own address.
    var conclusive: [EndpointStatus] {
        let direct = statuses.filter(isDirect)
        return direct.contains { $0.member != nil } ? direct : statuses
    }

    /// The endpoints at which a listed voter has named itself.
    var verified: [Endpoint] {
        endpoints.filter { endpoint in
            guard let probed = latest[endpoint], !probed.isForeign, let id = probed.namedMember else { return false }
            return members.contains { $0.id == id && !$0.isLearner }
        }
    }

    /// nil: it responds nowhere.
    func endpointStatus(of member: MemberID) -> EndpointStatus? { conclusive.first { $0.member == member } }

    /// Its last endpoint, or else its first address.
    func endpoint(of member: MemberID) -> Endpoint? {
        members.first { $0.id == member }.flatMap { lastEndpoints[member] ?? $0.endpoints.first }
    }

    /// Why the member responds nowhere. nil: it does, or one of its endpoints has not been tried yet.
    /// `isProof`: its own address refuses connections, so it does not run.
    func absence(of member: KnownMember) -> (silence: Silence, isProof: Bool)? {
        guard endpointStatus(of: member.id) == nil else { return nil }
        let tried = endpoints.filter { member.advertises($0) || lastEndpoints[member.id] == $0 }.map { latest[$0] }
        guard tried.allSatisfy({ $0 != nil }), member.endpoints.isEmpty || !tried.isEmpty else { return nil }
        let statuses = tried.compactMap(\.self)
        let proof = statuses.first { probed in
            probed.silence?.cause == .notListening
                && member.isRefusalProof(
                    at: probed.endpoint, isGiven: given.contains(probed.endpoint),
                    hasAnswered: lastEndpoints[member.id] == probed.endpoint)
        }
        guard let probed = proof ?? statuses.first(where: { $0.endpoint == lastEndpoints[member.id] }) ?? statuses.first
        else {
            return (Silence(.unknown, "no address of it is known"), false)
        }
        return (probed.silence ?? Silence(.stranger, "another member answers at \(probed.endpoint.text)"), proof != nil)
    }

    private func isDirect(_ probed: EndpointStatus) -> Bool {
        balancers[probed.endpoint]?.found.others.isEmpty != false && !probed.isProxy
    }

    // MARK: Changes

    mutating func setMembers(_ new: [KnownMember]) {
        // Members that have not started have no name yet, and come last.
        members = new.sorted { ($0.name.isEmpty ? 1 : 0, $0.name, $0.id) < ($1.name.isEmpty ? 1 : 0, $1.name, $1.id) }
        lastEndpoints = lastEndpoints.filter { id, _ in new.contains { $0.id == id } }
        update()
    }

    mutating func setUnlisted(_ endpoints: [Endpoint]) {
        unlisted = endpoints
        update()
    }

    mutating func setOthers(_ others: BalancedMembers, behind endpoint: Endpoint, at now: Moment?) {
        balancers[endpoint] = (others, now)
        update()
    }

    mutating func setStatus(
        _ status: Outcome<MemberStatus>, at endpoint: Endpoint, isForeign: Bool, sentAt: Moment? = nil
    ) {
        guard endpoints.contains(endpoint) else { return }
        var probed = latest[endpoint] ?? EndpointStatus(endpoint: endpoint, response: status)
        (probed.response, probed.isForeign, probed.sentAt) = (status, isForeign, sentAt)
        latest[endpoint] = probed
        update()
    }

    /// Does nothing at an endpoint without a status.
    mutating func change(_ endpoints: [Endpoint], _ change: (inout EndpointStatus) -> Void) {
        for endpoint in endpoints where latest[endpoint] != nil { change(&latest[endpoint]!) }
        update()
    }

    private mutating func update() {
        for probed in statuses {
            let owner = members.first { $0.advertises(probed.endpoint) || lastEndpoints[$0.id] == probed.endpoint }
            latest[probed.endpoint]?.expected = owner?.id
        }
        let (direct, conclusive) = (statuses.filter(isDirect), conclusive)
        // The given endpoints may be tunnels to members whose own addresses lead nowhere from here.
        let isSearching = given.allSatisfy { latest[$0] != nil }
        var wanted = given
        for member in members {
            if let probed = conclusive.first(where: { $0.member == member.id }) {
                lastEndpoints[member.id] = probed.endpoint
            } else if let last = lastEndpoints[member.id], latest[last] != nil,
                !conclusive.contains(where: { $0.endpoint == last })
            {
                // It has responded through a balancer before that was known to be one.
                lastEndpoints[member.id] = nil
            }
            if let probed = direct.first(where: { $0.member == member.id }) {
                wanted.append(probed.endpoint)
            } else if isSearching {
                wanted += [lastEndpoints[member.id]].compactMap(\.self) + member.endpoints
            }
        }
        endpoints = (wanted + unlisted).distinct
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
