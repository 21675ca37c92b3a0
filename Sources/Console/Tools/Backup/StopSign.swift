import QuarterdeckPlatform
import Synchronization

/// Tells blocking work that nobody wants it any more.
package final class StopSign: Sendable {
    private struct State {
        var isSet = false
        var last = 0
        var handlers: [Int: @Sendable () -> Void] = [:]
    }
    private let state = Mutex(State())

    package init() {}

    package func set() {
        let handlers = state.withLock { state in
            state.isSet = true
            defer { state.handlers = [:] }
            return state.handlers.values.map(\.self)
        }
        for handler in handlers { handler() }
    }

    package var isSet: Bool { state.withLock(\.isSet) }

    package func check() throws(CancellationError) { if isSet { throw CancellationError() } }

    /// Runs `body`; when the sign is set meanwhile, or already is, `stop` is called, from any thread.
    package func whileRunning<R>(stop: @escaping @Sendable () -> Void, _ body: () throws -> R) rethrows -> R {
        let number = state.withLock { state -> Int? in
            guard !state.isSet else { return nil }
            state.last += 1
            state.handlers[state.last] = stop
            return state.last
        }
        guard let number else {
            stop()
            return try body()
        }
        defer { state.withLock { _ = $0.handlers.removeValue(forKey: number) } }
        return try body()
    }
}

/// Work that blocks for long gets a thread of its own: those of Swift's tasks are few.
package enum BlockingWork {
    package static func run<T: Sendable>(_ body: @escaping @Sendable (StopSign) throws -> T) async throws -> T {
        let sign = StopSign()
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                startThread(name: "backup", stackBytes: 1 << 20) { continuation.resume(with: Result { try body(sign) }) }
            }
        } onCancel: {
            sign.set()
        }
    }
}
