import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckProcfile
import QuarterdeckSession
import QuarterdeckSystem
import Server
import Synchronization

/// A playground's nodes, and the services of a Procfile that use them: they start once the nodes listen, and end with them.
final class HostWithServices: NodeHost {
    private let host: any NodeHost
    private let group: ServiceGroup
    private let socket: String
    private let server = Mutex<ControlServer?>(nil)

    /// The console waits five seconds for everything.
    private static let patience = Duration.seconds(2)

    /// - Throws: `CommandFailure` for a file that cannot be used. The host has started nothing then.
    init(_ host: any NodeHost, procfile: String, logs funnel: LogFunnel) throws {
        self.host = host
        socket = ControlSocket.path(for: procfile)
        do {
            let services = try RunCommand.services(of: RunCommand.read(procfile), basePort: RunCommand.standardBasePort, only: [])
            // What this shell says of another cluster is not for them.
            var environment = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("ETCDCTL_") }
            let endpoints = host.nodes.map(\.clientEndpoint).joined(separator: ",")
            environment["ETCDCTL_ENDPOINTS"] = endpoints
            environment = try EnvironmentFile.merged([".env"], isOptional: true, under: environment)
            group = ServiceGroup(services, ServiceGroup.Settings(environment: environment, patience: HostWithServices.patience)) { index, news in
                let name = services[index].name
                func tell(_ level: LogLine.Level, _ text: String) {
                    funnel.add(LogLine(at: Clock.now(), node: 0, level: level, part: "service", text: text, source: name))
                }
                switch news {
                case .starting: tell(.info, "starting on port \(services[index].port ?? 0)")
                case .line(let text):
                    var reader = SourceLineReader(name: name)
                    if let line = reader.line(text, names: [:], now: Clock.now()) { funnel.add(line) }
                case .ended(let end, let isAsked): tell(isAsked || end.status == 0 ? .info : .error, "ended: \(end.text)")
                case .notStarted(let reason): tell(.error, "not started: \(reason)")
                case .killed: tell(.warning, "does not end: killed")
                }
            }
        } catch {
            host.abandon()
            throw error
        }
    }

    func start() async throws {
        var failure: (any Error)?
        // Where one node does not start, the others serve.
        do { try await host.start() } catch { failure = error }
        await group.start(Array(group.services.indices))
        // `quarterdeck run restart NAME` reaches them as well. Without it, they run all the same.
        if let new = try? ControlServer(group, at: socket) { server.withLock { $0 = new } }
        if let failure { throw failure }
    }

    func shutDown() async {
        server.withLock { $0 }?.end()
        await group.end(by: SIGTERM)
        await host.shutDown()
    }

    func abandon() {
        server.withLock { $0 }?.end()
        group.abandon()
        host.abandon()
    }

    // MARK: The nodes alone

    var nodes: [HostedNode] { host.nodes }
    var dataDirectory: String { host.dataDirectory }
    var isTemporary: Bool { host.isTemporary }
    var engine: String? { host.engine }
    var faultSupport: FaultSupport { host.faultSupport }
    var clients: ClientMonitor? { host.clients }
    func observe(_ handler: @escaping @Sendable (NodeEvent) -> Void) { host.observe(handler) }
    func statuses() -> [NodeStatus] { host.statuses() }
    func kill(_ id: MemberID) async throws { try await host.kill(id) }
    func stop(_ id: MemberID) async throws { try await host.stop(id) }
    func restart(_ id: MemberID) async throws { try await host.restart(id) }
    func pause(_ id: MemberID) async throws { try await host.pause(id) }
    func resume(_ id: MemberID) async throws { try await host.resume(id) }
    func tearLog(_ id: MemberID) async throws { try await host.tearLog(id) }
    func obey(_ plan: FaultPlan) async throws { try await host.obey(plan) }
}
