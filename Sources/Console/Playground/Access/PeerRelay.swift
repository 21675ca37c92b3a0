import Base
import NIOCore
import NIOPosix
import QuarterdeckProcesses

/// Has the peer ports of our own nodes in a playground with TLS, a login or private data. Peers prove nothing, so it
/// passes on only the connections of this user. A port is open only while its node runs: with the fast failover, the
/// other nodes do not wait for an election timeout after a refused connection.
final class PeerRelay: @unchecked Sendable {
    // @unchecked: `listeners` is confined to `loop`.
    let inner: InnerAddresses
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let loop: any EventLoop
    private var listeners: [MemberID: any Channel] = [:]

    init(inner: InnerAddresses) {
        self.inner = inner
        loop = group.next()
    }

    /// - Throws: `NodeHostError` with one line.
    func open(_ node: HostedNode) async throws {
        guard let target = inner[node.id]?.address else { return }
        try? await closeSoon(node.id).get()
        do {
            let listener = try await LinkConnection.listen(on: node.peerPort, sharesPort: true, group) { channel in
                guard channel.isFromThisUser else { throw ChannelError.operationUnsupported }
                // The handlers of its channels keep the connection.
                let connection = LinkConnection(channel, to: target) { _ in }
                try channel.pipeline.syncOperations.addHandler(LinkHandler(connection, .asking))
                connection.connect()
            }
            try await loop.submit { self.listeners[node.id] = listener }.get()
        } catch {
            throw NodeHostError("\(node.peerEndpoint): \(error)")
        }
    }

    /// Connections end when the node closes them.
    @discardableResult
    func closeSoon(_ node: MemberID) -> EventLoopFuture<Void> {
        loop.flatSubmit { [self] in listeners.removeValue(forKey: node)?.close() ?? loop.makeSucceededVoidFuture() }
    }

    /// Closes all ports and connections.
    func stop() async { try? await group.shutdownGracefully() }
}
