import Base
import Logging
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckServe
import QuarterdeckSystem
import Server

/// Creates the host of a playground's nodes. This is quick: it claims ports and directories, but does not start anything (`NodeHost.start` does).
package enum PlaygroundLauncher {
    /// Client ports of etcd's local clusters.
    static let customaryPorts = [2379, 22379, 32379, 42379, 52379, 62379, 12379]

    /// Distinguishes playgrounds from other clusters. All engines use the same token and member IDs.
    package static let token = "quarterdeck-playground"

    /// - Parameter tap: sees all calls of clients.
    /// - Throws: `NodeHostError` with one line (port in use, directory not writable, no etcd).
    package static func make(
        _ options: PlaygroundOptions, logs funnel: LogFunnel = LogFunnel(deliver: { _ in }), tap: (any CallTap)? = nil
    ) throws -> any NodeHost {
        // Embedded nodes and proxies have the clients' connections in this process, and etcd inherits the limit.
        DescriptorLimit.raise()
        let etcd = options.engine == .etcd ? try EtcdBinary.find(ProcessInfo.processInfo.environment) : nil
        let claims = PortClaims()
        let keeper = try options.directory ?? PlaygroundDirectory(options.dataDirectory, basePort: options.basePort)
        let places = try keeper.kept.map { try claim($0.nodes, in: keeper, claims) } ?? newNodes(options, claims)
        let nodes = places.map(\.hosted)
        if options.startsPrograms { try ExpectedPorts.requireNoOtherServer(options, kept: keeper.kept?.layout) }
        if let directory = options.dataDirectory { try check(directory, for: nodes) }
        try PlaygroundCredentials.refuseForeignFiles(options)
        try PlaygroundCredentials.refuseOtherPassword(options)
        try keeper.begin(options, nodes: places)
        let directory = try options.dataDirectory ?? TemporaryDirectory.make()
        let isTemporary = options.dataDirectory == nil
        let credentials = try PlaygroundCredentials(options, dataDirectory: directory)
        var site = PlaygroundSite(
            roster: NodeRoster(nodes), dataDirectory: directory, isTemporary: isTemporary, credentials: credentials,
            claims: claims)
        let base = places[0].port - 10 * (places[0].number - 1)
        let isSpaced = places.count > 1 && places.allSatisfy { $0.port == base + 10 * ($0.number - 1) }
        site.basePort = isSpaced ? base : places.count == 1 ? options.basePort : nil
        site.marks = [ExpectedPorts.mark(nodes.map(\.clientPort), areTemporary: isTemporary)]
        if options.admitsOnlyOwner { site.marks.append(PrivatePorts.mark(nodes.map(\.clientPort))) }
        site.network = options.network
        site.electionTimeout = .milliseconds(options.electionMilliseconds)
        (site.keeper, site.skipsHashCheck) = (keeper, options.skipsHashCheck)
        try site.addProxies(for: options, tap: tap)
        let program: any NodeProgram
        switch options.engine {
        case .embedded:
            let cluster = try embedded(options, at: site, logs: funnel)
            return try EmbeddedNodeHost(cluster: cluster, site: site, options: options)
        case .process: program = ServeProgram(options: options, site: site)
        case .etcd: program = try EtcdProgram(etcd!, wrapper: options.executable, options: options, site: site)
        }
        return ProcessNodeHost(program: program, site: site, funnel: funnel)
    }

    private static func embedded(_ options: PlaygroundOptions, at site: PlaygroundSite, logs funnel: LogFunnel)
        throws -> EmbeddedCluster
    {
        let settings = try options.nodeFlags.resolve()
        var logger = Logger(label: "quarterdeck") { [roster = site.roster] _ in FunnelLogHandler(funnel) { roster.names } }
        // The console drops the debug lines of the other engines, too.
        logger.logLevel = max(settings.logLevel, .info)
        let ports = site.nodes.map { (client: $0.clientPort, peer: $0.peerPort) }
        return settings.cluster(ports: ports, dataDirectory: site.dataDirectory, token: token, logger: logger)
    }

    /// A warning if a client with etcd's default endpoint would not reach these nodes. nil: it would, or no other
    /// program has that port or its peer port.
    /// - Parameter published: the ports that a compose file asks for. No other program has moved a node there.
    package static func defaultPortWarning(for nodes: [HostedNode], published: [Int?] = [], port: Int = 2379) -> String? {
        guard let first = nodes.first else { return nil }
        let isAsked: Bool = published.contains(first.clientPort)
        let place: String = isAsked ? "" : ", and the playground is at \(first.clientEndpoint)"
        let risk = "A client that does not use ETCDCTL_ENDPOINTS may reach that program"
        let isOurs = nodes.contains { $0.clientPort == port }
        if !isOurs, !PortClaims().claimFree([port]) {
            return "port \(port) belongs to another program\(place). \(risk)"
        }
        // Many resolvers try ::1 first.
        if LoopbackPort.isTakenOnIPv6(port) {
            return "another program has port \(port) of IPv6, which localhost may mean. \(risk)"
        }
        let hasPeerPort = nodes.contains { [$0.clientPort, $0.peerPort].contains(port + 1) }
        guard !isOurs, !isAsked, !hasPeerPort, !PortClaims().claimFree([port + 1]) else { return nil }
        return "the peer port \(port + 1) belongs to another program\(place)"
    }

    /// - Parameter number: `errno`.
    static func refusal(of port: Int, _ number: Int32) -> NodeHostError {
        switch number {
        case EADDRINUSE: NodeHostError("127.0.0.1:\(port) is already in use: choose another --base-port")
        case EACCES: NodeHostError("127.0.0.1:\(port): permission denied. Choose a --base-port from 1024 on: only root may use lower ones")
        default: NodeHostError("127.0.0.1:\(port): \(String(cString: strerror(number)).lowercased())")
        }
    }

    /// Refuses a directory in which no node can start, before the console opens. If only some cannot, the others run, and the screen shows the reason.
    private static func check(_ directory: String, for nodes: [HostedNode]) throws {
        do { try Paths.makePrivateDirectory(directory) } catch { throw NodeHostError("--data-dir: \(error)") }
        let failures = nodes.compactMap { node -> FileFailure? in
            let own = directory + "/" + node.name
            let place = access(own, F_OK) == 0 ? own : directory
            return access(place, W_OK | X_OK) == 0 ? nil : FileFailure(path: place, number: errno)
        }
        if failures.count == nodes.count, let first = failures.first { throw NodeHostError("--data-dir: \(first)") }
    }

    /// The members know each other by their ports, so a kept cluster cannot move.
    private static func claim(_ nodes: [PlaygroundLayout.Node], in directory: PlaygroundDirectory, _ claims: PortClaims)
        throws -> [PlaygroundLayout.Node]
    {
        let taken = nodes.flatMap { [$0.port, $0.peerPort] }.filter { !claims.claimFree([$0]) }
        guard let first = taken.first else { return nodes }
        if let number = LoopbackPort.refusal(of: first), number != EADDRINUSE {
            throw NodeHostError("127.0.0.1:\(first): \(String(cString: strerror(number)).lowercased())")
        }
        let ports = (taken.count == 1 ? "port " : "ports ") + Format.list(taken.map(String.init))
        throw NodeHostError(
            "the playground in \(Paths.abbreviated(directory.path ?? "")) needs \(ports), which another program uses. "
                + "Its nodes know each other by their ports, so end that program first")
    }

    private static func newNodes(_ options: PlaygroundOptions, _ claims: PortClaims) throws -> [PlaygroundLayout.Node] {
        let published: [PlaygroundLayout.Node] = try claim(published: options.publishedPorts, claims)
        return try (0..<options.nodeCount).map { node in
            if let place = published.first(where: { $0.number == node + 1 }) { return place }
            if let base = options.basePort {
                let client = base + 10 * node
                for port in [client, client + 1] {
                    if let number = LoopbackPort.refusal(of: port) { throw refusal(of: port, number) }
                    claims.claim(port)
                }
                return PlaygroundLayout.Node(number: node + 1, port: client)
            }
            let candidates = stride(from: customaryPorts[node], to: 65_535, by: 2)
            guard let client = candidates.first(where: { claims.claimFree([$0, $0 + 1]) }) else {
                throw NodeHostError("no free port found above \(customaryPorts[node]): give --base-port")
            }
            return PlaygroundLayout.Node(number: node + 1, port: client)
        }
    }

    /// The nodes that have a port in a compose file. Its ports are often adjacent, so a peer port may have to move.
    ///
    /// The project's clients would write to another server on such a port, so that is refused. etcd's default port is
    /// the exception: the playground leaves it, as it does without a compose file. See `ExpectedPorts`.
    private static func claim(published ports: [Int?], _ claims: PortClaims) throws -> [PlaygroundLayout.Node] {
        var claimed: [(number: Int, port: Int)] = []
        for case (let index, let port?) in ports.enumerated() {
            if port < 65_535, claims.claimFree([port]) {
                claimed.append((index + 1, port))
            } else if let number = LoopbackPort.refusal(of: port), number != EADDRINUSE {
                throw refusal(of: port, number)
            } else if port != customaryPorts[0] {
                throw NodeHostError(
                    "the compose file publishes port \(port), which is not free, so the project's clients would not "
                        + "reach the playground. Stop the program that has it, or give --base-port")
            }
        }
        return try claimed.map { number, port in
            // A client with the default endpoint must not reach a peer port.
            guard let peer = (port + 1...65_535).first(where: { $0 != customaryPorts[0] && claims.claimFree([$0]) })
            else { throw NodeHostError("no free port found above \(port): give --base-port") }
            return PlaygroundLayout.Node(number: number, port: port, peerPort: peer)
        }
    }
}
