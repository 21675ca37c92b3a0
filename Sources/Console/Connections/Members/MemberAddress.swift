import Client

/// The meaning of a refused connection: either the member does not run, or this machine cannot reach it.
package struct MemberAddress: Hashable, Sendable {
    /// The endpoint that the console calls.
    package var endpoint: Endpoint
    /// The addresses that the member advertises.
    package var advertised: [Endpoint]
    /// Whether the person gave this endpoint.
    package var isGiven: Bool
    /// Whether the member has answered there in this session.
    package var hasAnswered: Bool

    package init(endpoint: Endpoint, advertised: [Endpoint], isGiven: Bool = false, hasAnswered: Bool = false) {
        self.endpoint = endpoint
        self.advertised = advertised
        self.isGiven = isGiven
        self.hasAnswered = hasAnswered
    }

    /// Whether this is the member's own address, and not a tunnel, a forwarded port or a load balancer.
    var isOwn: Bool {
        guard case .tcp(let host, let port) = endpoint.address else { return false }
        return advertised.contains { own in
            guard case .tcp(let ownHost, port) = own.address else { return false }
            // Another name for the same machine counts, too, unless only one of the two is this machine.
            return MemberAddress.isLoopback(host) == MemberAddress.isLoopback(ownHost)
        }
    }

    /// Whether a refused connection proves that the member does not run. An address that only the member advertises may belong to another network, such as a
    /// container's 127.0.0.1.
    package var isRefusalProof: Bool { isOwn && (isGiven || hasAnswered) }

    static func isLoopback(_ host: String) -> Bool { host == "localhost" || host == "::1" || host.hasPrefix("127.") }
}
