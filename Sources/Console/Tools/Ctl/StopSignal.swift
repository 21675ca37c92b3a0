import Dispatch
import QuarterdeckPlatform
import Synchronization

/// ^C and SIGTERM, for commands that have to give something back before they end.
final class StopSignal: @unchecked Sendable {
    // @unchecked: the sources are made at the start, and only kept.
    private struct State {
        var hasCome = false
        var waiting: [Int: CheckedContinuation<Void, Never>] = [:]
        var nextNumber = 0
    }
    private let state = Mutex(State())
    private var sources: [any DispatchSourceSignal] = []

    /// - Parameter isWanted: false: signals end the process, as usual.
    init(isWanted: Bool) {
        guard isWanted else { return }
        for number in [SIGINT, SIGTERM] {
            signal(number, SIG_IGN)
            let source = DispatchSource.makeSignalSource(signal: number, queue: .global())
            source.setEventHandler { [weak self] in self?.come() }
            source.activate()
            sources.append(source)
        }
    }

    var hasCome: Bool { state.withLock { $0.hasCome } }

    private func come() {
        let waiting = state.withLock { state in
            state.hasCome = true
            defer { state.waiting = [:] }
            return state.waiting.values
        }
        for continuation in waiting { continuation.resume() }
    }

    /// Returns with the first of them, or when the task is cancelled.
    func wait() async {
        let number = state.withLock { state in
            state.nextNumber += 1
            return state.nextNumber
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let isOver = state.withLock { state in
                    if state.hasCome || Task.isCancelled { return true }
                    state.waiting[number] = continuation
                    return false
                }
                if isOver { continuation.resume() }
            }
        } onCancel: {
            state.withLock { $0.waiting.removeValue(forKey: number) }?.resume()
        }
    }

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
