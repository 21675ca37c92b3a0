import Base

/// The pause between failed snapshots to one peer. Each attempt may send the whole store and fill the peer's disk.
struct SnapshotBackoff: Sendable {
    private static let maxPause = TimeSpan.seconds(60)

    /// The leader does not probe the peer before this time, so no snapshot starts.
    private(set) var retryAt = Instant.zero
    /// The first retry is immediate: the usual cause is a broken connection.
    private var nextPause = TimeSpan.zero

    mutating func noteFailure(at now: Instant, firstPause: TimeSpan) {
        retryAt = now + nextPause
        nextPause = min(max(firstPause, nextPause * 2), Self.maxPause)
    }

    /// Allows one attempt. If that fails too, the pause continues to grow.
    mutating func endPause() { retryAt = .zero }
}
