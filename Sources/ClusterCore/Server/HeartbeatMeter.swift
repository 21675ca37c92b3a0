import Base

/// Notices that a leader has sent nothing to its followers for two heartbeat intervals, which etcd counts as a failed heartbeat. The cause is on the leader's own
/// machine: its process was stopped, or had no processor.
struct HeartbeatMeter {
    /// nil: this member does not lead, or has not sent anything since its peers changed.
    private var lastSent: Instant?

    /// Call it for each batch of messages to peers.
    /// - Returns: the time since the batch before, if that is too long.
    mutating func sent(at now: Instant, isLeader: Bool, interval: TimeSpan) -> TimeSpan? {
        defer { lastSent = isLeader ? now : nil }
        guard isLeader, let lastSent, now - lastSent > interval * 2 else { return nil }
        return now - lastSent
    }

    /// A leader without peers sends nothing, and is not late.
    mutating func peersChanged() { lastSent = nil }
}
