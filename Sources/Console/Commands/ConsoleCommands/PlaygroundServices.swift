import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckLaunch
import QuarterdeckMemberLogs
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckProcfile
import QuarterdeckSession
import Synchronization

/// The services of a Procfile beside a playground. They start once it is ready, and end with it.
final class PlaygroundServices: PlaygroundCompanion {
    /// Gets a line of a service or a change of its state, on any thread.
    typealias Echo = @Sendable (_ service: String, _ text: String, _ isFailure: Bool) -> Void

    /// The console waits five seconds for everything.
    private static let patience = Duration.seconds(2)

    private let services: [ServiceGroup.Service]
    /// Ours and that of `.env`.
    private let environment: [String: String]
    private let socket: String
    private let funnel: LogFunnel
    private let echo: Echo
    private let running = Mutex<(group: ServiceGroup, server: ControlServer?)?>(nil)

    /// - Parameter extra: further variables.
    /// - Throws: `CommandFailure` for a file that cannot be used.
    init(procfile: String, extra: [String: String], logs funnel: LogFunnel, echo: @escaping Echo) throws {
        services = try ProcfileInput.services(
            of: ProcfileInput.read(procfile), basePort: ProcfileInput.standardBasePort, only: [])
        environment = ProcessInfo.processInfo.environment.merging(extra) { $1 }
        // A mistake in this file is reported before the console opens.
        _ = try EnvironmentFile.merged([".env"], isOptional: true, under: environment)
        socket = ControlSocket.path(for: procfile)
        self.funnel = funnel
        self.echo = echo
    }

    func begin(on playground: RunningPlayground) async throws {
        let own = playground.access.environment(over: environment)
        let merged = try EnvironmentFile.merged([".env"], isOptional: true, under: own)
        let settings = ServiceGroup.Settings(environment: merged, patience: Self.patience)
        let group = ServiceGroup(services, settings) { [services, funnel, echo] index, news in
            let name = services[index].name
            func tell(_ level: LogLine.Level, _ text: String) {
                funnel.add(LogLine(at: Clock.now(), node: 0, level: level, part: "service", text: text, source: name))
                echo(name, text, level == .error)
            }
            switch news {
            case .starting: tell(.info, "starting on port \(services[index].port ?? 0)")
            case .line(let text):
                var reader = SourceLineReader(name: name)
                if let line = reader.line(text, names: [:], now: Clock.now()) { funnel.add(line) }
                echo(name, text, false)
            case .ended(let end, let isAsked): tell(isAsked || end.status == 0 ? .info : .error, "ended: \(end.text)")
            case .notStarted(let reason): tell(.error, "not started: \(reason)")
            case .killed: tell(.warning, "does not end: killed")
            }
        }
        running.withLock { $0 = (group, nil) }
        await group.start(Array(services.indices))
        // `quarterdeck run restart NAME` reaches them as well. Without it, they run all the same.
        let server = try? ControlServer(group, at: socket)
        running.withLock { $0?.server = server }
    }

    func end() async {
        guard let (group, server) = running.withLock({ $0 }) else { return }
        server?.end()
        await group.end(by: SIGTERM)
    }

    func abandon() {
        guard let (group, server) = running.withLock({ $0 }) else { return }
        server?.end()
        group.abandon()
    }
}
