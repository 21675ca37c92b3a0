import Base
import Client
import Foundation
import QuarterdeckTestSupport

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckPlayground
@testable import QuarterdeckSession
@testable import QuarterdeckSystem
@testable import QuarterdeckTestProgram

/// The cluster of a generated run, and its successors at the same addresses.
final class GeneratedCluster {
    enum Kind: CaseIterable {
        /// The console's own nodes.
        case playground
        /// The console is attached to the playground of another process.
        case guest
        /// The console is attached to real etcd, and does not know that a playground runs it.
        case etcd
    }

    static let user = "ann"
    /// For root too. `ConsoleBench` uses it.
    private static let password = "secret"

    let kind: Kind
    let usesAuth: Bool
    let scratch: Scratch
    /// A plain client, as root, of the nodes without a fault.
    private(set) var client: EtcdClient
    private(set) var nodeCount = 3
    private(set) var runsEtcd: Bool
    /// Lets the console handle its events while the cluster changes.
    var pump: () -> Void = {}
    private let basePort: Int
    private var control: FaultClient?
    private var process: ChildProcess?
    private var directoryNumber = 0

    init(_ kind: Kind, usesAuth: Bool) throws {
        (self.kind, self.usesAuth, runsEtcd) = (kind, usesAuth, kind == .etcd)
        (scratch, basePort) = (try Scratch(), try TestPorts.base(5))
        client = try EtcdClient(endpoints: ["127.0.0.1:\(basePort)"])
    }

    func endpoint(_ node: Int) -> String { "127.0.0.1:\(basePort + 10 * (node - 1))" }
    /// No server listens there.
    var unusedPeerURL: String { "http://127.0.0.1:\(basePort + 49)" }

    // MARK: Consoles

    /// Starts the cluster and its first console.
    func start() async throws -> ConsoleBench {
        guard kind == .playground else {
            try await launch()
            return try await attach()
        }
        var options = PlaygroundOptions(basePort: basePort)
        options.executable = quarterdeck
        let start = PlaygroundStart()
        let bench = ConsoleBench(try OpenedCluster(playground: options, start: start))
        control = try await start.ready().access.control.map(FaultClient.init)
        try await connect()
        return bench
    }

    func attach() async throws -> ConsoleBench {
        let endpoints = (1...3).map(endpoint)
        guard kind != .etcd, nodeCount == 3, !runsEtcd, let control else {
            return try ConsoleBench(endpoints, user: usesAuth ? Self.user : nil, mode: .readWrite)
        }
        var connection = ConnectionOptions(endpoints: endpoints)
        if usesAuth { (connection.user, connection.password) = (Self.user, Self.password) }
        let host = try await GuestNodeHost(control)
        return ConsoleBench(
            try OpenedCluster(guestOf: host, name: "c", mode: .readWrite, connection, alerts: AlertSettings(), logs: [])
        )
    }

    // MARK: Processes

    /// Starts another cluster at the addresses of the one that has ended.
    func launchSuccessor(nodeCount: Int, runsEtcd: Bool, snapshot: String?) async throws {
        (self.nodeCount, self.runsEtcd, directoryNumber) = (nodeCount, runsEtcd, directoryNumber + 1)
        try await launch(snapshot.map { ["--from", $0] } ?? [])
    }

    /// Starts the nodes on their present data.
    func launch(_ more: [String] = []) async throws {
        let directory = scratch.file("data-\(directoryNumber)")
        var command = [quarterdeck, "playground", "--base-port", "\(basePort)", "--data-dir", directory]
        command += ["--nodes", "\(nodeCount)", "--engine", runsEtcd ? "etcd" : "embedded"] + more
        if usesAuth {
            try Paths.makePrivateDirectory(directory + "/credentials")
            try Self.password.write(toFile: directory + "/credentials/password", atomically: true, encoding: .utf8)
            command.append("--auth")
        }
        let process = try ChildProcess(command, environment: EtcdTools.environment, in: scratch)
        self.process = process
        try await wait("the playground") { process.output.contains("\n") || process.status != nil }
        guard process.status == nil else { throw Late(description: "\(command): \(process.errors)") }
        let variables = try JSON(String(process.output.prefix { $0 != "\n" }))["environment"]
        let port = variables["QUARTERDECK_FAULT_URL"].text?.split(separator: ":").last.flatMap { Int($0) }
        control = FaultClient(.init(port: port ?? 0, token: variables["QUARTERDECK_FAULT_TOKEN"].text ?? ""))
        try await connect()
        guard usesAuth, try await !client.users().contains(Self.user) else { return }
        try await client.addRole(Self.user)
        try await client.grantPermission(Permission(.readWrite, .prefix(Key("/u/"))), to: Self.user)
        try await client.addUser(Self.user, password: Self.password)
        for role in [Self.user, "app"] { try await client.grantRole(role, to: Self.user) }
    }

    func end(by signal: Int32 = SIGKILL) async throws {
        await client.close()
        process?.signal(signal)
        try await wait("the end of the playground") { process == nil || process?.status != nil }
    }

    // MARK: Faults

    func fault(_ phrase: String) async throws {
        let (done, control) = (Latch(), control)
        async let result: String? = {
            defer { done.open() }
            return try await control?.perform(phrase: phrase)
        }()
        try await wait(phrase) { done.isOpen }
        _ = try await result
    }

    /// Makes a new client, and waits until each of its nodes serves under a leader among them.
    func connect(without absent: Int? = nil) async throws {
        await client.close()
        let endpoints = try (1...nodeCount).filter { $0 != absent }.map { try Endpoint(endpoint($0)) }
        var configuration = ClientConfiguration(endpoints: endpoints)
        // A busy machine causes elections of its own.
        configuration.requestTimeout = .seconds(60)
        if usesAuth { (configuration.user, configuration.password) = ("root", Self.password) }
        client = try EtcdClient(configuration: configuration)
        for endpoint in endpoints {
            let options = CallOptions(timeout: .seconds(1), endpoint: endpoint)
            try await wait("a read at \(endpoint.text)") {
                (try? await client.range(RangeQuery(.single(Key("x"))), options: options)) != nil
            }
        }
    }

    func wait(_ what: @autoclosure () -> String, seconds: Double = 90, _ holds: () async throws -> Bool) async throws {
        try await eventually(what(), seconds: seconds, every: .milliseconds(40)) {
            pump()
            return try await holds()
        }
    }
}
