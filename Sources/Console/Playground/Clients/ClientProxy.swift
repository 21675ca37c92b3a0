import Base
import NIOCore
import NIOPosix
import QuarterdeckConnections
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckTLS
import Server

/// Has the client ports of a playground, and passes each connection on to the address at which its node really listens.
/// So the console counts the calls of every program and can disturb them, also on real etcd and across a kill. TLS ends
/// here. A port is open only while its node runs, so that clients of a dead node are refused.
final class ClientProxy: @unchecked Sendable {
    // @unchecked: the variables are confined to `loop`.
    let monitor = ClientMonitor(isPlayground: true)
    let inner: InnerAddresses
    /// nil: a certificate's name is not a login, and the nodes listen without TLS.
    let innerTLS: InnerTLS?
    /// `PortReservations` has its ports.
    private let isReserved: Bool
    private let address: PlaygroundNetwork.ListenAddress
    private let tls: ProxyTLS?
    private let tap: (any CallTap)?
    private let admitsOnlyOwner: Bool
    /// nil: the nodes refuse web pages themselves.
    private let webAccess: HTTPAccess?
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let loop: any EventLoop
    private var listeners: [MemberID: any Channel] = [:]
    private var connections: [ObjectIdentifier: (link: LinkConnection, node: MemberID)] = [:]
    /// The nodes whose clients wait, with the number of the latest `hold`.
    private var holds: [MemberID: Int] = [:]

    init(
        at address: PlaygroundNetwork.ListenAddress, inner: InnerAddresses, isReserved: Bool,
        tls: ProxyTLS?, innerTLS: InnerTLS?, tap: (any CallTap)?, admitsOnlyOwner: Bool, webAccess: HTTPAccess?
    ) {
        self.admitsOnlyOwner = admitsOnlyOwner
        self.webAccess = webAccess
        self.address = address
        self.tls = tls
        self.innerTLS = innerTLS
        self.tap = tap
        self.inner = inner
        self.isReserved = isReserved
        loop = group.next()
    }

    /// - Throws: `NodeHostError` with one line.
    func open(_ node: HostedNode) async throws {
        guard let target = inner[node.id]?.address else { return }
        try? await closeSoon(node.id).get()
        do {
            let listener = try await LinkConnection.listen(
                on: node.clientPort, of: address.rawValue, sharesPort: isReserved, group
            ) { try self.accept($0, node.id, target) }
            try await loop.submit { self.listeners[node.id] = listener }.get()
        } catch {
            throw (error as? IOError).map { PlaygroundLauncher.refusal(of: node.clientPort, $0.errnoCode) }
                ?? NodeHostError("\(node.clientEndpoint): \(error)")
        }
    }

    /// Connections end when the node closes them.
    @discardableResult
    func closeSoon(_ node: MemberID) -> EventLoopFuture<Void> {
        loop.flatSubmit { [self] in listeners.removeValue(forKey: node)?.close() ?? loop.makeSucceededVoidFuture() }
    }

    /// Closes all ports and connections.
    func stop() async { try? await group.shutdownGracefully() }

    /// The requests of other processes to this node wait until `release`, also those on open connections.
    func hold(_ node: MemberID, number: Int) async {
        try? await loop.submit { [self] in
            holds[node] = max(number, holds[node] ?? 0)
            for connection in connections.values where connection.node == node { holdIfForeign(connection.link) }
        }.get()
    }

    /// Does nothing if the node has had a later `hold`.
    func release(_ node: MemberID, number: Int) async {
        try? await loop.submit { [self] in
            guard holds[node] == number else { return }
            holds[node] = nil
            for connection in connections.values where connection.node == node {
                connection.link.change(forth: LinkConditions(), back: LinkConditions())
            }
        }.get()
    }

    private func holdIfForeign(_ connection: LinkConnection) {
        guard !connection.asking.isFromThisProcess else { return }
        connection.change(forth: LinkConditions(cut: .holding), back: LinkConditions())
    }

    private func accept(_ channel: any Channel, _ node: MemberID, _ target: SocketAddress) throws {
        if admitsOnlyOwner, !channel.isFromThisUser { throw ChannelError.operationUnsupported }
        let observed = try monitor.observe(channel, of: node, isProxy: true)
        let connection = LinkConnection(channel, to: target) { [weak self] in self?.connections[$0] = nil }
        connections[ObjectIdentifier(connection)] = (connection, node)
        if holds[node] != nil { holdIfForeign(connection) }
        var head = ByteBuffer()
        connection.inspect = { [unowned self, unowned connection] bytes in
            head.writeImmutableBuffer(bytes)
            let own = "GET \(LedgerReader.proxyPath)".utf8
            if zip(head.readableBytesView, own).allSatisfy(==) { return answer(head, on: connection, observed) }
            connection.inspect = nil
            connect(connection, observed, isHTTP2: head.readableBytesView.starts(with: "PR".utf8))
            connection.forth.put(head)
        }
        let pipeline = channel.pipeline.syncOperations
        if let tls { try pipeline.addHandler(tls.handler()) }
        if let webAccess { try pipeline.addHandler(OriginGate(webAccess, isSecure: tls != nil)) }
        let sniffer = CallSniffer(CallObservers(observed, member: node, tap: tap))
        try pipeline.addHandlers(sniffer, LinkHandler(connection, .asking))
    }

    /// The client's handshake is over, since its first bytes have come.
    private func connect(_ connection: LinkConnection, _ observed: ObservedConnection, isHTTP2: Bool) {
        guard let tls, let innerTLS else { return connection.connect() }
        let name: String = tls.name(of: connection.asking.pipeline.syncOperations.peerCertificate())
        observed.certificate = Array(name.utf8)
        guard !name.isEmpty || innerTLS.isForAll else { return connection.connect() }
        connection.connect { channel in
            let context: TLSContext = try innerTLS.context(for: name, isHTTP2: isHTTP2)
            try channel.pipeline.syncOperations.addHandler(TLSHandler(context))
        }
    }

    /// Answers `quarterdeck clients` once its request is whole. The proxy cannot check a login, so only processes of
    /// the playground's own user get the ledger. A browser would send another host.
    private func answer(_ request: ByteBuffer, on connection: LinkConnection, _ observed: ObservedConnection) {
        let text = String(buffer: request)
        guard text.hasSuffix("\r\n\r\n") else { return request.readableBytes > 64 << 10 ? connection.reset() : () }
        var process = stat()
        guard stat("/proc/\(observed.process)", &process) == 0, process.st_uid == geteuid(),
            text.contains("\r\nHost: 127.0.0.1:")
        else { return connection.reset() }
        let digits = Array(text.utf8.dropFirst(4 + LedgerReader.proxyPath.count).prefix { $0 != 0x20 })
        let query = stride(from: 0, to: digits.count - 1, by: 2).map {
            UInt8(Hexadecimal.number(digits[$0..<$0 + 2]) ?? 0)
        }
        let body = monitor.report(json: query) ?? []
        var answer = ByteBuffer(string: "HTTP/1.1 \(body.isEmpty ? "400 Bad Request" : "200 OK")\r\n")
        answer.writeString(
            "Content-Type: application/json\r\nContent-Length: \(body.count)\r\nConnection: close\r\n\r\n")
        answer.writeBytes(body)
        let channel = connection.asking
        channel.writeAndFlush(answer).whenComplete { _ in channel.close(promise: nil) }
    }
}
