import Synchronization

/// Keeps commands in their order until `release`.
final class PostponedWork: Sendable {
    /// nil: work is not held back.
    private let queue: Mutex<[@Sendable () -> Void]?> = Mutex([])

    /// - Returns: false if work is not held back, and `work` is left to the caller.
    func postpone(_ work: @escaping @Sendable () -> Void) -> Bool { queue.withLock { $0?.append(work) != nil } }

    func release() {
        while let work = takeNext() { work() }
    }

    private func takeNext() -> (@Sendable () -> Void)? {
        queue.withLock { queue in
            if queue?.isEmpty == true { queue = nil }
            return queue?.removeFirst()
        }
    }
}
