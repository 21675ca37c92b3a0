import Base

/// Predicts whether another write follows the last commit at once.
struct WriteStreak: Sendable {
    /// The first write after the last pause.
    private var start: Instant?
    /// The time since which all entries are committed. nil while some are not.
    private var idleSince: Instant?

    /// - Parameters:
    ///   - pause: a gap this long between a commit and the next write ends a streak.
    ///   - length: a streak must be this long before it predicts a write.
    /// - Returns: the time until which the next write is expected, or nil.
    mutating func update(isIdle: Bool, at now: Instant, pause: TimeSpan, length: TimeSpan) -> Instant? {
        if let idleSince, now >= idleSince + pause { start = nil }
        guard isIdle else {
            (start, idleSince) = (start ?? now, nil)
            return nil
        }
        let since = idleSince ?? now
        idleSince = since
        guard let start, since >= start + length else { return nil }
        return since + pause
    }
}

// A commit notice is an append without entries. If a client writes again at once, the next append carries the commit index, and the notice only takes
// processor time from that write. So the leader holds notices back during a streak of writes. The last write of a streak reaches followers' watchers
// one pause late, which happens at most once in a heartbeat interval.
extension RaftCore {
    /// With the default heartbeat interval, 2 ms.
    private var pauseOfWrites: TimeSpan { options.heartbeatInterval / 50 }

    /// Call once in each flush.
    /// - Returns: the time until which notices are held back, or nil.
    mutating func holdCommitNotices(_ now: Instant) -> Instant? {
        lead.streak.update(isIdle: commit == log.last.index, at: now, pause: pauseOfWrites, length: options.heartbeatInterval)
    }

    /// The peer has passed on a client's write or read, which it cannot answer without the commit index.
    mutating func noteWaitingClient(at peer: MemberID) {
        if let i = lead.indexOfPeer(peer) { lead.peers[i].hasClientsUntil = lastDriven + options.electionTimeout }
    }
}
