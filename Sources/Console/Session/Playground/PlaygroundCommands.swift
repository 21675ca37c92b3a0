import Client
import QuarterdeckModel
import QuarterdeckPlayground

/// Starts the nodes of this console and the services beside them: companions, the sample shop, and scenarios.
struct PlaygroundCommands: SessionPart {
    let context: SessionContext
    let scenarios: ScenarioController?
    /// nil: this console has not started the nodes.
    private let host: (any NodeHost)?
    private let board: FaultBoard?
    /// nil: only the nodes start.
    private let services: (start: PlaygroundStart, shop: SampleShop)?

    init(
        _ context: SessionContext, host: (any NodeHost)?, board: FaultBoard?, start: PlaygroundStart?,
        scenarios: ScenarioController?
    ) {
        (self.context, self.host, self.board, self.scenarios) = (context, host, board, scenarios)
        services = start.map { ($0, $0.shop ?? SampleShop(context.mailbox)) }
    }

    var gate: StartGate? { services?.start.gate }

    func start(in session: ClusterSession) {
        guard let host, let board else { return }
        tasks.add {
            do {
                if let services {
                    try await services.start.run(host, board, client, monitor.observer, in: tasks)
                } else {
                    try await host.start()
                }
                scenarios?.begin(in: session)
            } catch {
                mailbox.post(.notice(services == nil ? "nodes did not start: \(error)" : "\(error)", isBad: true))
            }
        }
    }

    func end() async {
        await services?.shop.end()
        await services?.start.end()
    }

    func abandon() { services?.start.abandon() }

    func setShop(_ id: RequestID, isOpen: Bool) {
        services?.shop.request(isOpen: isOpen)
        commands.run(id) {
            guard let services, let host else {
                return .failed("the shop runs only on nodes that this console started")
            }
            // The users and the keys of `--from` come first. If one node has not started, the others serve.
            _ = try? await services.start.ready()
            try await services.shop.followRequest(host.access, client, board?.data)
            return .succeeded()
        }
    }

    /// Gives the shop the speed of the nodes' clocks.
    func follow(_ time: ClusterTime) {
        guard let host else { return }
        let slowdown: Int64 =
            switch time.mode {
            case .normal, .stepping: 1
            case .slow: time.slowdown
            case .held: 0
            }
        services?.shop.follow(ClientClock.Pace(lag: host.timeLag, slowdown: slowdown))
    }

    func runScenario(_ id: RequestID, _ name: String, in session: ClusterSession) {
        commands.runNow(id) {
            guard let scenarios else { return .failed("scenarios and faults need nodes that this console started") }
            try scenarios.run(name, in: session)
            return .succeeded()
        }
    }

    func stopScenario(_ id: RequestID) {
        commands.run(id) { await scenarios?.stop() == true ? .succeeded("stopped") : .failed("no scenario runs") }
    }
}
