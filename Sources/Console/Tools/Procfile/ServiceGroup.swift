import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import Synchronization

/// Services that run side by side, each a shell's command with all that it starts. None outlives this process.
package final class ServiceGroup: Sendable {
    package struct Service: Hashable, Sendable {
        package var name: String
        package var command: String
        /// Its variable PORT; nil: not set.
        package var port: Int?

        package init(name: String, command: String, port: Int? = nil) {
            self.name = name
            self.command = command
            self.port = port
        }
    }

    package enum News: Sendable {
        case starting
        /// What it printed.
        case line(String)
        /// - isAsked: somebody told it to.
        case ended(Subprocess.End, isAsked: Bool)
        case notStarted(reason: String)
        /// It did not end in time.
        case killed
    }

    /// As others are told.
    package struct Condition: Hashable, Codable, Sendable {
        package var name: String
        package var isRunning: Bool
        package var process: Int32?
        package var port: Int?
        /// Seconds since 1970, when it was started last.
        package var startedAt: Double?
        /// How it ended the last time: `exit 1`, `signal 9`.
        package var end: String?
    }

    package struct Settings: Sendable {
        package var environment: [String: String]
        /// What keeps a service's processes together and ends them with us; see `qd_keep_tree`. The service's name comes before the command.
        package var keeper: @Sendable (String) -> [String]
        /// From the signal to SIGKILL.
        package var patience: Duration

        package init(environment: [String: String], patience: Duration = .seconds(10), keeper: @escaping @Sendable (String) -> [String] = ServiceGroup.ownKeeper) {
            self.environment = environment
            self.patience = patience
            self.keeper = keeper
        }
    }

    /// This very program.
    package static let ownKeeper: @Sendable (String) -> [String] = { OwnExecutable.keeper(named: $0) }

    private struct Life {
        var process: ChildProcess?
        var isStarting = false
        var isAsked = false
        var hasFailed = false
        var startedAt: Date?
        var end: String?
        /// Those who wait for its end.
        var waiting: [CheckedContinuation<Void, Never>] = []
    }

    private struct State {
        var lives: [Life]
        var isOver = false
        /// Restarts and the like: nothing is at rest meanwhile.
        var orders = 0
    }

    package let services: [Service]
    private let settings: Settings
    private let tell: @Sendable (Int, News) -> Void
    private let atRest: @Sendable () -> Void
    private let state: Mutex<State>

    /// - Parameters:
    ///   - tell: news of a service, by its place; from several threads, those of one service in order.
    ///   - atRest: no service runs any more, and none is about to.
    package init(_ services: [Service], _ settings: Settings, tell: @escaping @Sendable (Int, News) -> Void, atRest: @escaping @Sendable () -> Void = {}) {
        self.services = services
        self.settings = settings
        self.tell = tell
        self.atRest = atRest
        state = Mutex(State(lives: services.map { _ in Life() }))
    }

    package var conditions: [Condition] {
        state.withLock { state in
            zip(services, state.lives).map { service, life in
                Condition(
                    name: service.name, isRunning: life.process != nil || life.isStarting, process: life.process?.pid, port: service.port,
                    startedAt: life.startedAt?.timeIntervalSince1970, end: life.end)
            }
        }
    }

    /// Those whose last life ended badly, and not by an order.
    package var failed: [String] { state.withLock { state in zip(services, state.lives).filter(\.1.hasFailed).map(\.0.name) } }

    // MARK: Orders. Each waits until it is obeyed; two at the same time are the caller's to prevent.

    /// Runs already: nothing happens.
    package func start(_ chosen: [Int]) async {
        await order { await self.each(chosen) { await self.start($0) } }
    }

    /// SIGINT, as goreman does, and SIGKILL when that does not help.
    package func stop(_ chosen: [Int]) async {
        await order { await self.stopInTurn(chosen, by: SIGINT) }
    }

    package func restart(_ chosen: [Int]) async {
        await order {
            await self.each(chosen) {
                await self.stop($0, by: SIGINT)
                await self.start($0)
            }
        }
    }

    /// All get this signal. Nothing starts any more.
    package func end(by signal: Int32) async {
        state.withLock { $0.isOver = true }
        await stopInTurn(Array(services.indices), by: signal)
    }

    /// Kills everything without waiting.
    package func abandon() {
        let processes = state.withLock { state in
            state.isOver = true
            for index in state.lives.indices { state.lives[index].isAsked = true }
            return state.lives.compactMap(\.process)
        }
        for process in processes { process.killTree() }
    }

    private func order(_ body: () async -> Void) async {
        state.withLock { $0.orders += 1 }
        await body()
        state.withLock { $0.orders -= 1 }
        lookForRest()
    }

    private func each(_ chosen: [Int], _ body: @escaping @Sendable (Int) async -> Void) async {
        await withTaskGroup(of: Void.self) { group in for index in chosen { group.addTask { await body(index) } } }
    }

    /// How long the next one waits for one that takes its time.
    private static let turn = Duration.milliseconds(500)

    /// One after the other, as goreman does: a member of a cluster can hand over to those behind it, and all at once would wait for each other.
    private func stopInTurn(_ chosen: [Int], by signal: Int32) async {
        await withTaskGroup(of: Void.self) { group in
            for index in chosen {
                let stopped = Latch()
                group.addTask {
                    await self.stop(index, by: signal)
                    stopped.open()
                }
                await stopped.wait(within: ServiceGroup.turn)
            }
        }
    }

    // MARK: One service

    private func start(_ index: Int) async {
        let mayStart = state.withLock { state in
            guard !state.isOver, state.lives[index].process == nil, !state.lives[index].isStarting else { return false }
            state.lives[index].isStarting = true
            state.lives[index].isAsked = false
            state.lives[index].hasFailed = false
            state.lives[index].startedAt = Date()
            state.lives[index].end = nil
            return true
        }
        guard mayStart else { return }
        tell(index, .starting)
        var environment = settings.environment
        if let port = services[index].port { environment["PORT"] = "\(port)" }
        do {
            // Nothing is ever sent. But watchers such as those of esbuild and tailwindcss end as soon as their standard input does.
            let process = try await ChildProcess.start(
                settings.keeper(services[index].name) + ["/bin/sh", "-c", services[index].command], environment: environment, takesInput: true
            ) { [tell] in
                tell(index, .line($0))
            } ended: { [self] in
                ended(index, $1)
            }
            let isOver = state.withLock { state in
                state.lives[index].isStarting = false
                // Otherwise its end has been told, or is about to be.
                if process.end == nil { state.lives[index].process = process }
                if state.isOver { state.lives[index].isAsked = true }
                return state.isOver
            }
            if isOver { process.killTree() }
        } catch {
            state.withLock { state in
                state.lives[index].isStarting = false
                state.lives[index].hasFailed = true
                state.lives[index].end = "\(error)"
            }
            tell(index, .notStarted(reason: "\(error)"))
        }
        lookForRest()
    }

    private func ended(_ index: Int, _ end: Subprocess.End) {
        let isAsked = state.withLock { state in
            state.lives[index].end = end.text
            state.lives[index].hasFailed = end.status != 0 && !state.lives[index].isAsked
            return state.lives[index].isAsked
        }
        tell(index, .ended(end, isAsked: isAsked))
        // Only now: whoever waits may start it again, and then has news of its own.
        let waiting = state.withLock { state in
            state.lives[index].process = nil
            return exchange(&state.lives[index].waiting, with: [])
        }
        for continuation in waiting { continuation.resume() }
        lookForRest()
    }

    private func stop(_ index: Int, by signal: Int32) async {
        let process = state.withLock { state in
            if state.lives[index].process != nil { state.lives[index].isAsked = true }
            return state.lives[index].process
        }
        guard let process else { return }
        process.signal(signal)
        // The end of this scope cancels it.
        async let _ = forceEnd(process, index, after: settings.patience)
        await withCheckedContinuation { continuation in
            let hasEnded = state.withLock { state in
                guard state.lives[index].process === process else { return true }
                state.lives[index].waiting.append(continuation)
                return false
            }
            if hasEnded { continuation.resume() }
        }
    }

    private func forceEnd(_ process: ChildProcess, _ index: Int, after patience: Duration) async {
        guard (try? await Task.sleep(for: patience)) != nil else { return }
        tell(index, .killed)
        process.killTree()
    }

    private func lookForRest() {
        let isAtRest = state.withLock { state in state.orders == 0 && state.lives.allSatisfy { $0.process == nil && !$0.isStarting } }
        if isAtRest { atRest() }
    }
}
