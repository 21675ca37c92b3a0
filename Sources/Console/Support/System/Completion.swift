import CQuarterdeckProcesses
import QuarterdeckPlatform
import Synchronization

/// Something that happens once, and that a poll can wait for.
package final class Completion: Sendable {
    /// The time for closing connections at the end of a command. With it, SIGTERM ends a command within 5 s.
    package static let stopLimit = Duration.seconds(3)

    private let state = Mutex(false)
    package let descriptor: Int32
    private let writingEnd: Int32

    package init() {
        var ends: [Int32] = [-1, -1]
        precondition(pipe(&ends) == 0, "no pipe: errno \(errno)")
        (descriptor, writingEnd) = (ends[0], ends[1])
    }

    deinit {
        close(descriptor)
        close(writingEnd)
    }

    package var isComplete: Bool { state.withLock { $0 } }

    /// Blocks until it has happened, the time is over, or a signal asks this process to end.
    /// - Returns: whether it has happened.
    @discardableResult
    package func wait(atMost limit: Duration, signals: SignalInbox) -> Bool {
        let deadline = ContinuousClock.now + limit
        while !isComplete, case let left = deadline - .now, left > .zero {
            _ = qd_wait([descriptor, signals.descriptor], 2, Int64(left / .nanoseconds(1)))
            if signals.take().contains(where: \.asksToEnd) { break }
        }
        return isComplete
    }

    package func complete() {
        state.withLock { $0 = true }
        var byte: UInt8 = 1
        _ = write(writingEnd, &byte, 1)
    }
}
