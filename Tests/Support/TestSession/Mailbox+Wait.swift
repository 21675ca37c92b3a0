import Foundation
import QuarterdeckSession
import QuarterdeckTestSupport

extension Mailbox {
    /// Checks the condition now, after each post, and when a timer is due. The condition takes the posts.
    /// - Parameters:
    ///   - seconds: ends a test that hangs.
    ///   - nextTimer: the time until the console's next deadline.
    package func wait(
        _ what: @autoclosure () -> String, seconds: Double = 90, nextTimer: () -> Duration? = { nil },
        until condition: () -> Bool
    ) async throws {
        let end = ContinuousClock.now + .seconds(seconds)
        while true {
            let remaining = end - .now
            if condition() { return }
            guard remaining > .zero else { throw Late(description: "not within \(seconds) s: \(what())") }
            let timeout = max(.milliseconds(1), min(remaining, nextTimer() ?? remaining))
            await withCheckedContinuation { (continuation: CheckedContinuation<Void, Never>) in
                DispatchQueue.global().async {
                    var readable = pollfd(fd: self.descriptor, events: Int16(POLLIN), revents: 0)
                    poll(&readable, 1, Int32(timeout / .milliseconds(1)))
                    continuation.resume()
                }
            }
        }
    }
}
