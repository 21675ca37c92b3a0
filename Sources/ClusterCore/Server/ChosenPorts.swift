import NIOConcurrencyHelpers

/// The free ports that an embedded cluster has chosen. Each stays bound, so that the system does not give it to another
/// socket before its node starts, or while that node is down. The node can bind it too, because it has no listener.
struct ChosenPorts: Sendable {
    static let any = NodeURL(host: "127.0.0.1", port: 0)

    private let claims = NIOLockedValueBox<[ClaimedPort]>([])

    /// Chooses a port in place of 0. If that fails, it stays 0, and the node's own attempt reports the error.
    func url(port: Int) -> NodeURL {
        guard port == 0, let claim = try? ClaimedPort(Self.any, sharesPort: false) else {
            return NodeURL(host: Self.any.host, port: port)
        }
        claims.withLockedValue { $0.append(claim) }
        return claim.url
    }

    func release() { claims.withLockedValue { $0 = [] } }
}
