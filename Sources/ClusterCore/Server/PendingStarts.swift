import NIOConcurrencyHelpers

/// Counts the starts of nodes that are under way, so that a cluster's end can wait for them. A start cannot finish once its event loops are shut down.
final class PendingStarts: Sendable {
    private struct State {
        var count = 0
        var isClosed = false
        var waiters: [CheckedContinuation<Void, Never>] = []
    }
    private let state = NIOLockedValueBox(State())

    /// Each call that does not throw needs one call of `end`.
    func begin() throws(NodeError) {
        let isClosed = state.withLockedValue { state in
            if !state.isClosed { state.count += 1 }
            return state.isClosed
        }
        if isClosed { throw .stopped("the cluster has ended") }
    }

    func end() {
        let waiters = state.withLockedValue { state in
            state.count -= 1
            return state.count == 0 ? exchange(&state.waiters, with: []) : []
        }
        for waiter in waiters { waiter.resume() }
    }

    /// Refuses further starts, and waits for those under way.
    /// - Parameter unblock: called if there is a start to wait for.
    func close(unblock: () -> Void) async {
        await withCheckedContinuation { continuation in
            let mustWait = state.withLockedValue { state in
                state.isClosed = true
                if state.count > 0 { state.waiters.append(continuation) }
                return state.count > 0
            }
            if mustWait { unblock() } else { continuation.resume() }
        }
    }
}
