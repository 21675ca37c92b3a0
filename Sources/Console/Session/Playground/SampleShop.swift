import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckPlayground
import QuarterdeckProcesses
import QuarterdeckShop
import QuarterdeckSystem
import Synchronization

/// Starts and stops the sample shop beside a playground. Each service is a process (`ShopProcess`), because the ledger
/// and the faults know a program by its process.
///
/// The services follow slow motion: each gets the pace of the nodes' clocks on its standard input.
package final class SampleShop: PlaygroundCompanion {
    /// Writes the shop's configuration, and starts no service.
    package struct Configuration: PlaygroundCompanion {
        package init() {}

        package func begin(on playground: RunningPlayground) async throws {
            do { try await SampleShop.seed(playground.client) } catch let error as EtcdError {
                throw CommandFailure(description: "--sample: the shop's configuration was not written: \(error)")
            } catch let error as NodeHostError {
                throw CommandFailure(description: "--sample: \(error)")
            }
        }
    }

    private struct State {
        var processes: [ChildProcess] = []
        var isSwitching = false
        /// The user's last request, which may wait for an earlier one.
        var request = true
        /// The shop is on, also while it restarts.
        var isWanted = false
        /// The last one that the services got.
        var pace: ClientClock.Pace = ClientClock.Pace()
        /// The services are expected to run, so the end of one is reported.
        var isOpen = false
    }

    /// A service gets this long to revoke its leases. Without a quorum it cannot, and the console must end soon.
    private static let stopMilliseconds = 1_000
    /// A fault may keep a service from registering. It then registers later.
    private static let startLimit = Duration.seconds(10)

    private let mailbox: Mailbox
    private let funnel: LogFunnel
    private let state = Mutex(State())

    package init(_ mailbox: Mailbox) {
        self.mailbox = mailbox
        funnel = LogFunnel(mailbox)
    }

    package func begin(on playground: RunningPlayground) async throws {
        try await followRequest(playground.access, playground.client, playground.board.data)
    }

    package func end() async {
        state.withLock { $0.isWanted = false }
        await close()
    }

    func request(isOpen: Bool) { state.withLock { $0.request = isOpen } }

    /// Starts or stops the shop, as the last request says. Returns when the services have registered, or have ended.
    /// - Parameter client: writes the configuration. The services use its login.
    func followRequest(_ access: PlaygroundAccess, _ client: EtcdClient, _ data: DataFaults?) async throws {
        await data?.wrapReturns { [self] work in try await restart(around: work, access, client) }
        try await awaitSwitch()
        defer { state.withLock { $0.isSwitching = false } }
        let isOpen = state.withLock(\.request)
        guard state.withLock(\.isWanted) != isOpen else { return }
        if isOpen { try await Self.seed(client) }
        state.withLock { $0.isWanted = isOpen }
        do { try await adjust(access, client) } catch {
            state.withLock { $0.isWanted = false }
            throw error
        }
        mailbox.post(.isShopOpen(isOpen))
        mailbox.publish(.event(.note(isOpen ? "the sample shop runs" : "the sample shop has stopped", isBad: false)))
    }

    /// Passes the pace of the nodes' clocks on, if it has changed.
    func follow(_ pace: ClientClock.Pace) {
        state.withLock { state in
            guard !pace.continues(state.pace) else { return }
            state.pace = pace
            // `send` only queues the line. The lock keeps the lines in order.
            for process in state.processes { process.send(Array(pace.line.utf8)) }
        }
    }

    /// Call it with the switch.
    private func adjust(_ access: PlaygroundAccess, _ client: EtcdClient) async throws {
        let shouldRun = state.withLock(\.isWanted)
        guard shouldRun != state.withLock(\.isOpen) else { return }
        if shouldRun { try await open(access, client) } else { await close() }
    }

    /// - Returns: the text of its event.
    private func giveUp(after error: any Error) -> String {
        let text = "the sample shop has not started again: \(error)"
        state.withLock { $0.isWanted = false }
        mailbox.post(.isShopOpen(false))
        mailbox.note(text, isBad: true)
        return text
    }

    private func awaitSwitch() async throws {
        while !takeSwitch() { try await Clock.sleep(for: .milliseconds(20)) }
    }

    private func takeSwitch() -> Bool { !state.withLock { exchange(&$0.isSwitching, with: true) } }

    /// Earlier data may lack the configuration and the services' entries, so a running shop begins anew on them.
    private func restart(
        around work: @Sendable () async throws -> String, _ access: PlaygroundAccess, _ client: EtcdClient
    ) async throws -> String {
        try await awaitSwitch()
        defer { state.withLock { $0.isSwitching = false } }
        await close()
        let result = await Result.awaiting(work)
        guard state.withLock(\.isWanted) else { return try result.get() }
        do {
            try await Self.seed(client)
            try await adjust(access, client)
        } catch {
            let text = giveUp(after: error)
            return try result.get() + "; " + text
        }
        return try result.get()
    }

    private static func seed(_ client: EtcdClient) async throws {
        do { try await Shop.seed(client) } catch let error as EtcdError where error.lacksLogin {
            throw NodeHostError(
                "the data have their own users, and the shop has no login that may write below /shop/. "
                    + "Start without --sample, log in as root in the console, and press Z")
        }
    }

    private func open(_ access: PlaygroundAccess, _ client: EtcdClient) async throws {
        var connection = access.connection
        (connection.user, connection.password) = (client.configuration.user, client.configuration.password)
        let runID = String(UInt32.random(in: 0x10_0000...0xff_ffff), radix: 16)
        let deadline = Clock.uptime + Self.startLimit
        state.withLock { $0.isOpen = true }
        do {
            // One after another, so that the mailer is the first row of Clients, also in a small window.
            for service in Shop.Service.allCases where state.withLock(\.isOpen) {
                let isReady = try await start(ShopProcess(service: service, runID: runID, connection: connection))
                await isReady.wait(within: max(.zero, deadline - Clock.uptime))
                try Task.checkCancellation()
            }
        } catch {
            await close()
            throw error
        }
    }

    /// - Returns: opens when the service has registered or ended.
    private func start(_ service: ShopProcess) async throws -> Latch {
        let (name, isReady) = (service.service.rawValue, Latch())
        let process = try await ChildProcess.start(service.command, environment: service.environment, takesInput: true)
        { [funnel] text in
            if text == Shop.readyLine { isReady.open() }
            funnel.add(LogLine(at: Clock.now(), node: 0, level: .info, part: "shop", text: text, source: name))
        } ended: { [self] _, end in
            isReady.open()
            guard state.withLock(\.isOpen) else { return }
            let text = "the shop's \(name) has ended (\(end.text)): stop and start the shop to get it back"
            mailbox.note(text, isBad: true)
        }
        state.withLock { state in
            state.processes.append(process)
            process.send(Array(state.pace.line.utf8))
        }
        return isReady
    }

    private func close() async {
        let processes = state.withLock { state in
            state.isOpen = false
            return exchange(&state.processes, with: [])
        }
        await withTaskGroup { group in
            for process in processes {
                group.addTask {
                    process.signal(SIGTERM)
                    _ = await process.ended(withinMilliseconds: Self.stopMilliseconds)
                    process.signal(SIGKILL)
                    _ = await process.ended()
                }
            }
        }
    }
}
