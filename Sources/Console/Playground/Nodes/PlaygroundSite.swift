import Base
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import Server
import Synchronization

/// The ports and files of a playground, whatever its engine.
struct PlaygroundSite: Sendable {
    let roster: NodeRoster
    var dataDirectory: String
    let isTemporary: Bool
    let credentials: PlaygroundCredentials
    let claims: PortClaims
    var network = PlaygroundNetwork.loopback
    /// nil: the nodes listen on their client ports themselves.
    var proxy: ClientProxy?
    /// Only with TLS, a login or private data.
    var sockets: SocketFolder?
    /// Only for our own nodes, with TLS, a login or private data.
    var relay: PeerRelay?
    var logins: LoginGate?
    let reservations = PortReservations()
    var keeper: PlaygroundDirectory?
    /// A restore accepts a database without a checksum.
    var skipsHashCheck = false
    var electionTimeout = Duration.seconds(1)

    /// Where real etcd listens for peers, behind the `LinkProxy`.
    var linkAddresses: InnerAddresses?
    /// nil: the nodes have the customary ports.
    var basePort: Int?
    /// They show other playgrounds whether the data behind the client ports are temporary, or private.
    var marks: [PortClaims] = []

    var nodes: [HostedNode] { roster.nodes }
    var discardsData: Bool { isTemporary && keeper?.isWanted != true }

    func directory(of node: HostedNode) -> String { dataDirectory + "/" + node.name }

    /// The address at which the node itself listens for clients.
    func clientAddress(of node: HostedNode) -> InnerAddress {
        proxy?.inner[node.id] ?? InnerAddress(port: node.clientPort)
    }

    /// The flags that belong to `clientAddress`.
    var clientTLSArguments: [String] { proxy?.innerTLS?.arguments ?? [] }

    /// The address at which one of our own nodes listens for peers.
    func peerAddress(of node: HostedNode) -> InnerAddress { relay?.inner[node.id] ?? InnerAddress(port: node.peerPort) }

    /// The flags with which etcd, `serve` and a restore know a node and its peers.
    func membershipArguments(of node: HostedNode, in folder: String? = nil) -> [String] {
        [
            "--name", node.name, "--data-dir", folder ?? directory(of: node),
            "--initial-advertise-peer-urls", "http://\(node.peerEndpoint)",
            "--initial-cluster", roster.peers(of: node, among: nodes).map { "\($0.name)=\($0.url)" }.joined(separator: ","),
            "--initial-cluster-token", PlaygroundLauncher.token,
        ]
    }

    func clusterState(of node: HostedNode) -> String { node.hasJoined ? "existing" : "new" }

    func advertisedURL(of node: HostedNode) -> String { credentials.url(of: node, in: network) }

    /// Puts the playground's own listeners in front of the nodes, as far as engine and guards need them.
    /// - Throws: `NodeHostError` with one line.
    mutating func addProxies(for options: PlaygroundOptions, tap: (any CallTap)?) throws {
        let isGuarded = options.usesTLS || options.usesAuth || options.isPrivate
        guard isGuarded || options.engine != .embedded || tap != nil else { return }
        if isGuarded {
            sockets = try SocketFolder(dataDirectory: dataDirectory, isTemporary: isTemporary)
            for node in nodes { try reservations.reserve(node.clientPort, of: network.listen) }
        }
        // The `LinkProxy` of real etcd has the peer ports all the time.
        if isGuarded, options.engine != .etcd {
            for node in nodes { try reservations.reserve(node.peerPort, of: .loopback) }
            relay = PeerRelay(inner: InnerAddresses())
        }
        var innerTLS: InnerTLS?
        if let sockets, options.certificates?.namesClients == true {
            innerTLS = try InnerTLS(in: sockets.path, isForAll: options.engine != .etcd)
        }
        let proxy = try ClientProxy(
            at: network.listen, inner: InnerAddresses(), isReserved: isGuarded,
            tls: credentials.proxyTLS(options.proxySettings(), project: options.certificates),
            innerTLS: innerTLS, tap: tap, admitsOnlyOwner: options.admitsOnlyOwner,
            webAccess: options.engine == .etcd ? options.webAccess() : nil)
        self.proxy = proxy
        logins = options.usesAuth ? LoginGate(proxy) : nil
        if options.engine == .etcd { linkAddresses = InnerAddresses() }
        try connect(nodes)
    }

    /// Opens the ports in front of a node that listens.
    /// - Throws: `NodeHostError` with one line.
    func openPorts(of node: HostedNode) async throws {
        try await relay?.open(node)
        try await proxy?.open(node)
        logins?.openWhenSafe(node.id)
    }

    func closePorts(of node: MemberID) async {
        try? await relay?.closeSoon(node).get()
        try? await proxy?.closeSoon(node).get()
    }

    func closePortsSoon(of node: MemberID) {
        relay?.closeSoon(node)
        proxy?.closeSoon(node)
    }

    func stopProxies() async {
        await logins?.stop()
        await relay?.stop()
        await proxy?.stop()
    }

    /// Gives these nodes their addresses behind the proxies, and forgets those of all others.
    func connect(_ nodes: [HostedNode]) throws {
        let tables = [(relay?.inner ?? linkAddresses, SocketFolder.Purpose.peer), (proxy?.inner, .client)]
        for case (let table?, let purpose) in tables {
            for id in table.nodes where !nodes.contains(where: { $0.id == id }) { table[id] = nil }
            for node in nodes where table[node.id] == nil {
                let hasTLS: Bool = purpose == .client && proxy?.innerTLS?.isForAll == true
                table[node.id] =
                    try sockets?.address(of: node, for: purpose, hasTLS: hasTLS)
                    ?? claimInnerPort(of: node, beside: nodes)
            }
        }
    }

    private func claimInnerPort(of node: HostedNode, beside nodes: [HostedNode]) throws -> InnerAddress {
        let own = Set(nodes.flatMap { [$0.clientPort, $0.peerPort] })
        let above = node.peerPort + 1..<min(65_536, node.peerPort + 1_000)
        guard let port = above.first(where: { !own.contains($0) && claims.claimFree([$0]) }) else {
            throw NodeHostError("no free port found above \(node.peerPort): give another --base-port")
        }
        return InnerAddress(port: port)
    }

    /// The ports of a new node: those that its number had before, or the first free ones from its usual port on.
    func claimPorts(for number: Int) throws -> PlaygroundLayout.Node {
        if let ports = roster.ports(of: "n\(number)") {
            return PlaygroundLayout.Node(number: number, port: ports.client, peerPort: ports.peer)
        }
        let usual = basePort.map { $0 + 10 * (number - 1) } ?? PlaygroundLauncher.customaryPorts[number - 1]
        guard let port = stride(from: usual, to: 65_535, by: 2).first(where: { claims.claimFree([$0, $0 + 1]) }) else {
            throw NodeHostError("no free port found above \(usual)")
        }
        if sockets != nil { try reservations.reserve(port, of: network.listen) }
        if relay != nil { try reservations.reserve(port + 1, of: .loopback) }
        roster.keep((port, port + 1), for: "n\(number)")
        return PlaygroundLayout.Node(number: number, port: port)
    }

    /// Gives each node the data of the snapshot, once it is restored for all of them. Data that count must be in
    /// `ReplacedData` by now.
    /// - Parameter program: the words before `snapshot restore`.
    func restore(from snapshot: String, with program: [String], flags: [String]) async throws {
        let folders = nodes.map(directory)
        func removeNew() {
            for folder in folders { try? FileManager.default.removeItem(atPath: folder + ".new") }
        }
        removeNew()
        defer { removeNew() }
        try await withThrowingDiscardingTaskGroup { group in
            for (node, folder) in zip(nodes, folders) {
                let place = membershipArguments(of: node, in: folder + ".new")
                let command = program + ["snapshot", "restore", snapshot] + place + flags
                group.addTask { try await Self.run(command + (skipsHashCheck ? ["--skip-hash-check"] : [])) }
            }
        }
        for folder in folders {
            try? FileManager.default.removeItem(atPath: folder)
            guard rename(folder + ".new", folder) == 0 else {
                throw NodeHostError("the snapshot was not restored: \(FileFailure(path: folder, number: errno))")
            }
        }
    }

    private static func run(_ command: [String]) async throws {
        let last = Mutex<String?>(nil)
        let environment = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("ETCD") }
        let take: @Sendable (String) -> Void = { text in
            if !text.trimmedOfBlanks.isEmpty { last.withLock { $0 = String(text.trimmingPrefix("quarterdeck: ")) } }
        }
        let process = try await ChildProcess.start(
            command, environment: environment, takesInput: false, line: take, ended: { _, _ in })
        let end = await withTaskCancellationHandler(operation: process.ended) { process.signal(SIGKILL) }
        let reason = last.withLock { $0 } ?? end.text
        guard end.status == 0 else { throw NodeHostError("the snapshot was not restored: \(reason)") }
    }

    /// Gives the ports back, and removes temporary data.
    func vacate() {
        reservations.release()
        claims.release()
        for mark in marks { mark.release() }
        keeper?.release()
        if discardsData { try? FileManager.default.removeItem(atPath: dataDirectory) }
    }
}
