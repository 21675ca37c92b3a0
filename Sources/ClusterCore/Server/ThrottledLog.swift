import Logging
import NIOCore

/// Logs each warning at most once in an interval, for conditions that last. Confined to its owner's thread.
struct ThrottledLog {
    static let interval = TimeAmount.seconds(10)
    private var silentUntil: [String: NIODeadline] = [:]

    /// - Parameter message: one of a fixed set of texts. Values belong in `metadata`.
    mutating func warn(_ message: String, to logger: Logger, metadata: @autoclosure () -> Logger.Metadata? = nil) {
        let now = NIODeadline.now()
        guard now >= silentUntil[message, default: now] else { return }
        silentUntil[message] = now + Self.interval
        logger.warning("\(message)", metadata: metadata())
    }
}
