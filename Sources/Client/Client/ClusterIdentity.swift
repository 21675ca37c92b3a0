import Base

/// The member that answers at an endpoint, and its cluster.
public struct EndpointIdentity: Hashable, Sendable {
    /// Where it answered.
    public var endpoint: Endpoint
    /// The ID of its cluster.
    public var clusterID: ClusterID
    /// Its own ID.
    public var memberID: MemberID
    /// Its leader. `.none`: it has none, or does not report it to this user.
    public var leader: MemberID
    /// The members that it knows. nil: it does not list them, as a learner does not.
    public var members: [Member]?

    /// nil: neither answer names a member.
    package init?(_ endpoint: Endpoint, status: MemberStatus?, list: MemberList?) {
        guard let header = status?.header ?? list?.header, header.memberID != .none else { return nil }
        self.endpoint = endpoint
        (clusterID, memberID, leader) = (header.clusterID, header.memberID, status?.leader ?? .none)
        members = list?.header.clusterID == clusterID ? list?.members : nil
    }

    /// Whether both belong to one cluster.
    ///
    /// `--force-new-cluster` keeps the cluster's ID. Such a member has its own leader, and does not list the others.
    /// Two etcds with the default peer URL have the same IDs. They differ in the client URLs that they advertise.
    public func isOfSameCluster(as other: EndpointIdentity) -> Bool {
        guard clusterID == other.clusterID else { return false }
        if memberID == other.memberID, let own = clientURLs, let theirs = other.clientURLs, !own.isEmpty,
            !theirs.isEmpty, Set(own).isDisjoint(with: theirs)
        {
            return false
        }
        guard leader != other.leader, leader != .none, other.leader != .none else { return true }
        func lists(_ a: EndpointIdentity, _ b: EndpointIdentity) -> Bool {
            a.members?.contains { $0.id == b.memberID } ?? true
        }
        return lists(self, other) && lists(other, self)
    }

    /// One group for each cluster, in the order of `identities`.
    package static func clusters(among identities: [EndpointIdentity]) -> [[EndpointIdentity]] {
        var groups: [[EndpointIdentity]] = []
        for identity in identities {
            if let place = groups.firstIndex(where: { $0.allSatisfy(identity.isOfSameCluster) }) {
                groups[place].append(identity)
            } else {
                groups.append([identity])
            }
        }
        return groups
    }

    /// Whether the endpoint is an address that its member advertises. Any other may be a load balancer.
    package var isAdvertised: Bool {
        clientURLs?.contains { (try? Endpoint($0))?.address == endpoint.address } ?? true
    }

    private var clientURLs: [String]? { members?.first { $0.id == memberID }?.clientURLs }
}

/// The servers that further connections to one endpoint reach.
package struct BalancedMembers: Sendable {
    package var others: [EndpointIdentity]
    /// Each listed member has responded, and yet some connections have reached no member.
    package var hasStranger: Bool

    package init(_ others: [EndpointIdentity], hasStranger: Bool = false) {
        (self.others, self.hasStranger) = (others, hasStranger)
    }
}

/// The endpoints of a client lead to more than one cluster.
public struct ClusterMismatch: Error, Hashable, Sendable, CustomStringConvertible {
    /// The answers, grouped by cluster.
    public var clusters: [[EndpointIdentity]]

    package init(_ clusters: [[EndpointIdentity]]) { self.clusters = clusters }

    /// Names each cluster with its ID, its members and its endpoints.
    public var description: String {
        let parts = clusters.compactMap { group -> String? in
            guard let first = group.first else { return nil }
            let names = group.lazy.compactMap(\.members).first?.map(\.name).filter { !$0.isEmpty }.sorted() ?? []
            let places = Set(group.map(\.endpoint.text)).sorted().joined(separator: ", ")
            let members = names.isEmpty ? "" : " (\(names.joined(separator: ", ")))"
            return "\(String(first.clusterID.rawValue, radix: 16))\(members) at \(places)"
        }
        return "the endpoints lead to \(clusters.count) clusters: \(parts.joined(separator: "; "))"
    }
}

/// The one cluster behind the endpoints of a client.
public struct ClusterIdentity: Hashable, Sendable {
    /// The cluster's ID.
    public var id: ClusterID
    /// The endpoints that answered for it, in the client's order.
    public var endpoints: [Endpoint]
    /// The endpoints that did not answer in time. They may belong to any cluster.
    public var unanswered: [Endpoint]
}

extension EtcdClient {
    /// Asks every endpoint which cluster it belongs to. Call it before work that must not reach the wrong one, such as
    /// a backup. It needs no leader.
    ///
    /// The client itself is not bound to a cluster, so it continues to work after a restore has replaced the whole.
    /// - Parameter timeout: for each call. All endpoints are asked at the same time.
    /// - Throws: `ClusterMismatch` if they lead to several clusters, and an `EtcdError` if none of them answers.
    @discardableResult
    public func checkOneCluster(timeout: TimeSpan = .seconds(2)) async throws -> ClusterIdentity {
        let endpoints = configuration.endpoints
        let results = await endpoints.concurrentMap { endpoint -> Result<[EndpointIdentity], any Error> in
            do {
                let identity = try await self.identity(at: endpoint, timeout: timeout)
                let balanced = await self.others(behind: identity, timeout: timeout)
                return .success([identity] + balanced.others)
            } catch {
                return .failure(error)
            }
        }
        try Task.checkCancellation()
        let clusters = EndpointIdentity.clusters(among: results.flatMap { (try? $0.get()) ?? [] })
        guard let answers = clusters.first, let id = answers.first?.clusterID else {
            _ = try results.first?.get()
            throw EtcdError.configuration("no endpoint")
        }
        guard clusters.count == 1 else { throw ClusterMismatch(clusters) }
        let answered = Set(answers.map(\.endpoint))
        return ClusterIdentity(
            id: id, endpoints: endpoints.filter(answered.contains),
            unanswered: endpoints.filter { !answered.contains($0) })
    }

    private func identity(at endpoint: Endpoint, timeout: TimeSpan) async throws -> EndpointIdentity {
        let options = CallOptions(timeout: timeout, endpoint: endpoint)
        // A learner refuses the list, and some releases refuse Status to users without the root role.
        async let listing = try? members(isLinearizable: false, options: options)
        var status: MemberStatus?
        var failure: any Error = EtcdError.malformedResponse("\(endpoint) does not name its member")
        do { status = try await self.status(options: options) } catch { failure = error }
        let list = await listing
        guard let identity = EndpointIdentity(endpoint, status: status, list: list) else { throw failure }
        return identity
    }

    /// A load balancer chooses a member for each connection. One wave of new connections shows whether the endpoint is
    /// one. All six miss one of five members in 1 of 200 tries.
    private static let (samplesInWave, maxWaves) = (4, 6)

    /// The other members that new connections to the same endpoint reach.
    package func others(behind known: EndpointIdentity, timeout: TimeSpan) async -> BalancedMembers {
        guard !known.isAdvertised else { return BalancedMembers([]) }
        let presentToken: String? = await withCheckedContinuation { continuation in
            core.loop.execute { [core] in
                continuation.resume(returning: core.presentToken.map { String(decoding: $0.value, as: UTF8.self) })
            }
        }
        @Sendable func sample(token: String?) async -> EndpointIdentity? {
            var settings = configuration
            // A login would cost each member a password hash.
            (settings.endpoints, settings.user, settings.password, settings.token) = ([known.endpoint], nil, nil, token)
            guard let client = try? EtcdClient(configuration: settings) else { return nil }
            do {
                let identity = try await client.identity(at: known.endpoint, timeout: timeout)
                await client.close()
                return identity
            } catch {
                await client.close()
                // Newer releases name their member only to a user. Another cluster could reject our token, so it comes
                // second.
                guard token != presentToken, (error as? EtcdError)?.isService(.userEmpty) == true else { return nil }
                return await sample(token: presentToken)
            }
        }
        var found = [known]
        var hasFailed = false
        // If no sample arrives, the link may only be too slow for them.
        var hasReached = false
        for _ in 0..<EtcdClient.maxWaves {
            let wave = await Array(0..<EtcdClient.samplesInWave).concurrentMap { [configuration] _ in
                await sample(token: configuration.token)
            }
            for case let identity? in wave
            where !found.contains(where: { $0.memberID == identity.memberID && $0.clusterID == identity.clusterID }) {
                found.append(identity)
            }
            hasFailed = hasFailed || wave.contains(nil)
            hasReached = hasReached || wave.contains { $0 != nil }
            // A member that does not answer would cost the whole timeout in each wave.
            if found.count == 1 || wave.count(where: { $0 == nil }) > 1 { break }
        }
        let hasStranger: Bool = hasFailed && hasReached && found.count == known.members?.count
        return BalancedMembers(Array(found.dropFirst()), hasStranger: hasStranger)
    }
}

extension Array where Element: Sendable {
    /// Runs `transform` for all elements at the same time. The results keep their order.
    package func concurrentMap<T: Sendable>(_ transform: @escaping @Sendable (Element) async -> T) async -> [T] {
        await withTaskGroup(of: Placed<T>.self) { group in
            for (place, element) in enumerated() {
                group.addTask {
                    let value = await transform(element)
                    return Placed(place: place, value: value)
                }
            }
            var results: [Placed<T>] = []
            for await result in group { results.append(result) }
            return results.sorted { $0.place < $1.place }.map(\.value)
        }
    }
}

private struct Placed<Value: Sendable>: Sendable {
    var place: Int
    var value: Value
}
