import QuarterdeckSystem
import Synchronization

/// Pauses that can be ended early, all together.
final class SleepGroup: Sendable {
    private let wakeUp = Mutex(Latch())

    func sleep(milliseconds: Int64) async { await wakeUp.withLock { $0 }.wait(within: .milliseconds(milliseconds)) }

    func wakeAll() { wakeUp.withLock { exchange(&$0, with: Latch()) }.open() }
}

/// Pauses that double from a quarter of a second up to half a minute. After a long success, they start again with the
/// shortest one.
struct Backoff {
    private static let firstMilliseconds: Int64 = 250
    private static let longestMilliseconds: Int64 = 30_000
    private var milliseconds: Int64 = 0

    /// The next pause.
    /// - Parameter lasted: the time of success before this failure.
    mutating func next(afterMilliseconds lasted: Int64) -> Int64 {
        milliseconds =
            lasted > Backoff.longestMilliseconds
            ? Backoff.firstMilliseconds
            : min(Backoff.longestMilliseconds, max(Backoff.firstMilliseconds, milliseconds * 2))
        return milliseconds
    }
}
