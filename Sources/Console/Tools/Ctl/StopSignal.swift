import Dispatch
import QuarterdeckPlatform
import QuarterdeckSystem
import Synchronization

/// ^C and SIGTERM, for commands that have to give something back before they end.
final class StopSignal: @unchecked Sendable {
    // @unchecked: the sources are made at the start, and only kept.
    private let received = Latch()
    private var sources: [any DispatchSourceSignal] = []
    /// The first signal, and whether the command waits for the user's own program.
    private let state = Mutex<(number: Int32?, isWaiting: Bool)>((nil, false))

    /// - Parameter isWanted: false: signals end the process, as usual.
    init(isWanted: Bool) {
        guard isWanted else { return }
        for number in [SIGINT, SIGTERM] {
            // Dispatch installs its handler a moment later. Until then a signal ends the process, which holds nothing.
            let isInstalled = DispatchSemaphore(value: 0)
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setRegistrationHandler { isInstalled.signal() }
            source.setEventHandler { [weak self] in self?.receive(number) }
            source.activate()
            isInstalled.wait()
            sources.append(source)
        }
    }

    private func receive(_ number: Int32) {
        state.withLock { $0.number = $0.number ?? number }
        received.open()
        setDeadline()
    }

    /// A cluster that does not respond must not keep the command. Its lease then ends by its TTL.
    private func setDeadline() {
        DispatchQueue.global().asyncAfter(deadline: .now() + Completion.stopLimit / .seconds(1)) { [weak self] in
            guard let number = self?.state.withLock({ $0.isWaiting ? nil : $0.number }) else { return }
            StandardStream.error.say("Error: stopped before the cluster responded")
            _exit(128 + number)
        }
    }

    /// Runs the user's own program, which gets the signal too, and may take any time to end.
    func withoutDeadline<Failure: Error>(_ body: () async throws(Failure) -> Void) async throws(Failure) {
        state.withLock { $0.isWaiting = true }
        defer {
            state.withLock { $0.isWaiting = false }
            if hasCome { setDeadline() }
        }
        try await body()
    }

    var hasCome: Bool { received.isOpen }

    /// Returns with the first of them, or when the task is cancelled.
    func wait() async { await received.wait() }

    /// Runs `body` until it ends or a signal comes, which cancels it.
    /// - Returns: nil: a signal came first.
    func orEnd<Result: Sendable>(of body: @escaping @Sendable () async throws -> Result) async throws -> Result? {
        try await withThrowingTaskGroup(of: Result?.self) { group in
            group.addTask { try await body() }
            group.addTask { [self] in
                await wait()
                return nil
            }
            defer { group.cancelAll() }
            do { return try await group.next()! } catch is CancellationError where hasCome { return nil }
        }
    }
}
