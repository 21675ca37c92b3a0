import Base
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckProject
import QuarterdeckServe
import QuarterdeckSystem
import Replica
import Server

/// The nodes that the console itself started. Their data reach the console through the client library, as for any cluster. This protocol adds the abilities of
/// an owner: faults, and immediate reports about processes. `FaultBoard` calls it for faults and knows which of them are active.
///
/// All members may be called from any task at the same time. Operations on a node return when they have taken effect (killed: its ports are closed; restarted:
/// it listens). They throw `NodeHostError` with one line for the person.
package protocol NodeHost: AnyObject, Sendable {
    /// The nodes in a fixed order, dead or alive. Only `PlaygroundGrowth` changes them. Available before `start` has finished, so that the first frame
    /// can list them.
    var nodes: [HostedNode] { get }

    /// The directory of the data, for showing. `shutDown` removes it if it is temporary.
    var dataDirectory: String { get }
    var isTemporary: Bool { get }
    /// nil: the data belong to another process.
    var directory: PlaygroundDirectory? { get }
    /// The engine of the nodes, unless they run in this process: `processes`, `etcd 3.5.16`.
    var engine: String? { get }
    var electionTimeout: Duration { get }

    /// - Parameter handler: receives all later news. Called from the nodes' own threads, so it must return at once. Set once, before `start`.
    func observe(_ handler: @escaping @Sendable (NodeEvent) -> Void)

    /// Starts all nodes. Returns when they listen, without waiting for a leader.
    func start() async throws

    /// The current state of each node's process, in the order of `nodes`. Never waits for a slow or dead node. The nodes themselves report their consensus
    /// state (`ObserverFeed`), or are polled like any cluster.
    func statuses() -> [NodeStatus]

    /// Kills the node: nothing is flushed, connections drop, and data without fsync are lost.
    func kill(_ id: MemberID) async throws
    /// Stops the node cleanly, after a transfer of its leadership. Its state is then `.dead(reason: "stopped")`.
    func stop(_ id: MemberID) async throws
    /// Starts a dead node on its data directory, or stops a live one cleanly and starts it again. The latest plan applies to it.
    func restart(_ id: MemberID) async throws
    /// Pauses the node: no ticks, messages or answers, while its connections stay open.
    func pause(_ id: MemberID) async throws
    func resume(_ id: MemberID) async throws
    /// Cuts the log of a dead node in the middle of its last record, as a power failure would.
    func tearLog(_ id: MemberID) async throws
    /// Applies this plan to all links, disks and clocks, in place of the one before. It also applies to nodes that start later. A running node without any
    /// working link becomes `.isolated`, and `.running` again when it has one.
    func obey(_ plan: FaultPlan) async throws
    /// The faults that this engine does not support. Never changes.
    var faultSupport: FaultSupport { get }
    /// Counts the calls of the programs that use these nodes, and carries out their faults.
    var clients: ClientMonitor? { get }
    /// The certificates and the login that clients need.
    var credentials: PlaygroundCredentials { get }
    /// nil: clients need no login.
    var logins: LoginGate? { get }
    /// Replaces the data of all nodes by those of a snapshot. No node may run.
    /// - Parameter bump: as in `RevisionBump`. 0 keeps the revision and the history.
    func restore(from snapshot: String, bump: UInt64) async throws
    /// False: the restore tool of this old etcd takes only a `bump` of 0.
    var canBumpRevision: Bool { get }

    /// nil: these nodes do not have slow motion.
    var time: ClusterTime? { get }
    /// How far slow motion has set the nodes' clocks behind.
    var timeLag: TimeSpan { get }
    /// - Parameter handler: gets the time now and after each change, if the nodes have slow motion. Set once.
    func observeTime(_ handler: @escaping @Sendable (ClusterTime) -> Void)
    /// Returns at once, with a line for the person. A step ends later, with a report.
    @discardableResult
    func changeTime(_ command: TimeCommand) throws -> String
    /// Returns when the handler of `observeTime` has the reports of all earlier changes.
    func flushTimeReports() async

    /// Stops all nodes cleanly, and removes the data directory if it is temporary. Takes about 200 ms at most. Never throws.
    func shutDown() async

    /// Removes temporary data without waiting for nodes. It may follow `shutDown`, or replace it just before the
    /// process ends by a signal.
    func abandon()
}

extension NodeHost {
    package var directory: PlaygroundDirectory? { nil }
    package var engine: String? { nil }
    package var electionTimeout: Duration { .seconds(1) }
    /// The longest wait for a leader before a fault.
    var leaderTimeout: Duration { max(electionTimeout, .seconds(1)) * 10 }
    /// A cluster that cannot serve a call for this long is broken, and not only slow.
    var recoveryTimeout: Duration { leaderTimeout * 3 }
    package var clients: ClientMonitor? { nil }
    package var credentials: PlaygroundCredentials { PlaygroundCredentials() }
    package var logins: LoginGate? { nil }
    package func restore(from snapshot: String, bump: UInt64) async throws {
        throw NodeHostError("these nodes cannot be restored")
    }
    package var canBumpRevision: Bool { true }
    package var time: ClusterTime? { nil }
    package var timeLag: TimeSpan { .zero }
    package func flushTimeReports() async {}
    package func observeTime(_ handler: @escaping @Sendable (ClusterTime) -> Void) {}
    package func changeTime(_ command: TimeCommand) throws -> String { throw NodeHostError.noSlowMotion }

    func name(of id: MemberID) -> String { nodes.first { $0.id == id }?.name ?? Format.hex(id) }

    package var access: PlaygroundAccess {
        let site = (self as? any NodeOwner)?.site
        return PlaygroundAccess(
            endpoints: nodes.map { credentials.url(of: $0, isBare: true) }, credentials: credentials,
            advertisedEndpoints: site.map { nodes.map($0.network.advertisedEndpoint) })
    }
}

package struct HostedNode: Hashable, Codable, Sendable {
    /// Member ID.
    package var id: MemberID
    package var name: String
    /// The address for clients: `127.0.0.1:2379`.
    package var clientEndpoint: String
    package var peerEndpoint: String

    package var peerURL: String { "http://" + peerEndpoint }
    /// The ID of a founder derives from its peer URL. A node that joins gets one from the cluster.
    var asFounder: HostedNode {
        var founder = self
        founder.id = Identifiers.member(peerURLs: [peerURL], token: PlaygroundLauncher.token)
        return founder
    }
    var hasJoined: Bool { asFounder.id != id }

    package var clientPort: Int { HostedNode.port(clientEndpoint) }
    package var peerPort: Int { HostedNode.port(peerEndpoint) }
    private static func port(_ endpoint: String) -> Int { endpoint.split(separator: ":").last.flatMap { Int($0) } ?? 0 }
}

package struct NodeHostError: Error, CustomStringConvertible, Sendable {
    /// One line for the person.
    package var description: String
    package init(_ description: String) { self.description = description }

    package static let noSlowMotion = NodeHostError(
        "slow motion needs the nodes inside this console: start quarterdeck playground with its default engine")
}

/// The options of `quarterdeck playground`.
package struct PlaygroundOptions: Sendable {
    /// The kind of the nodes.
    package enum Engine: String, CaseIterable, Codable, Hashable, Sendable {
        /// Inside the console's process.
        case embedded
        /// `quarterdeck serve` processes.
        case process
        /// Processes of the real etcd found in PATH.
        case etcd
    }

    package var engine = Engine.embedded
    /// From 1 to 7. Only a compose file gives an even number.
    package var nodeCount = 3
    /// nil: a temporary directory, removed at exit.
    package var dataDirectory: String?
    /// The same directory, opened. nil: the launcher opens it.
    package var directory: PlaygroundDirectory?
    /// nil: the ports of etcd's local clusters (clients 2379, 22379, 32379, ...; peers one higher), or the next free ones. Otherwise clients use N, N+10, N+20,
    /// ... and peers one higher.
    package var basePort: Int?
    /// The client ports that a compose file has for the first nodes. nil: the node gets its usual port.
    package var publishedPorts: [Int?] = []
    /// All client ports of a compose file. The project's scripts expect their cluster there.
    package var projectPorts: [Int] = []
    /// The user's programs start beside the nodes, so no other server may have the ports that they expect.
    package var startsPrograms = false
    package var network = PlaygroundNetwork.loopback
    package var heartbeatMilliseconds = 100
    package var electionMilliseconds = 1000
    /// nil: the nodes' own default.
    package var snapshotCount: Int?
    /// Log entries kept behind a snapshot for slow followers.
    package var catchUpEntries: Int?
    package var quotaBytes: Int64?
    package var maxRequestBytes: Int?
    /// The user's flags for all nodes.
    package internal(set) var etcdFlags = SharedFlags()
    /// The snapshot of `--from` may be a database without a checksum.
    package var skipsHashCheck = false
    /// Clients need TLS and a certificate.
    package var usesTLS = false
    /// TLS is on only because of etcd's settings, and those admit clients without a certificate.
    package var admitsWithoutCertificate = false
    /// The project's own certificates, which the client ports have beside the playground's.
    var certificates: ProjectCertificates?
    /// Clients must log in.
    package var usesAuth = false
    /// The user's own password for root. nil: a random one.
    package internal(set) var rootPassword: String?
    /// Our own nodes have etcd's timing and errors.
    package var failsLikeEtcd = true
    /// The data are from a protected source, so other users must not reach them without a login or a certificate.
    package var isPrivate = false
    /// Scenarios may have `run` steps.
    package var mayRunCommands = false
    /// The program that runs nodes as processes, and restores snapshots.
    package var executable = OwnExecutable.path

    /// Whether the playground itself demands a login or a certificate.
    package var checksClients: Bool { usesAuth || usesTLS && !admitsWithoutCertificate }
    /// Whether the client ports close the connections of other users.
    package var admitsOnlyOwner: Bool { isPrivate && !checksClients && network.listen == .loopback }

    /// The data directory has the password as text, so a slower hash would protect nothing.
    static let bcryptCost = 4

    package init(engine: Engine = .embedded, nodeCount: Int = 3, dataDirectory: String? = nil, basePort: Int? = nil) {
        self.engine = engine
        self.nodeCount = nodeCount
        self.dataDirectory = dataDirectory
        self.basePort = basePort
    }
}
