import QuarterdeckConnections
import QuarterdeckSystem
import Synchronization

/// Collects items and passes them on once a frame, so that ten thousand a second become thirty messages for the
/// console's thread. After a pause, the first item is passed on at once.
final class FrameBatcher<Item: Sendable>: Sendable {
    private struct State {
        var items: [Item] = []
        var weightBytes = 0
        var lastFlush: Int64 = 0
        var isScheduled = false
    }

    private static var frameNanoseconds: Int64 { 33_000_000 }
    /// Heavier items do not wait for their frame.
    private static var limitBytes: Int { 2 << 20 }
    private let state = Mutex(State())
    /// Held during `pass`, so that the timer's batch cannot overtake a later one, or fall behind it.
    private let order = Mutex(())
    private let tasks: TaskTree
    private let pass: @Sendable ([Item]) -> Void

    /// - Parameter pass: must return at once, and must not call the batcher.
    init(in tasks: TaskTree, _ pass: @escaping @Sendable ([Item]) -> Void) {
        self.tasks = tasks
        self.pass = pass
    }

    func add(_ items: [Item], weightBytes: Int = 0) {
        let now = Clock.monotonicNanoseconds()
        let wait = state.withLock { state -> Int64? in
            state.items += items
            state.weightBytes += weightBytes
            if state.weightBytes > Self.limitBytes { return 0 }
            guard !state.isScheduled else { return nil }
            state.isScheduled = true
            return max(0, state.lastFlush + Self.frameNanoseconds - now)
        }
        guard let wait else { return }
        if wait == 0 { return flush() }
        tasks.add {
            if (try? await Clock.sleep(for: .nanoseconds(wait))) != nil { self.flush() }
        }
    }

    func flush() {
        order.withLock { _ in
            let items = state.withLock { exchange(&$0, with: State(lastFlush: Clock.monotonicNanoseconds())).items }
            if !items.isEmpty { pass(items) }
        }
    }
}
