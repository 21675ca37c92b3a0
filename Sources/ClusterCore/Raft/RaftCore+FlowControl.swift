import Base

// Limits on the entries that a member holds and sends.
extension RaftCore {
    /// A probe may be rejected or ignored, and is repeated each heartbeat interval. So it carries little.
    static let maxProbeBytes = 64 << 10

    /// The cost of the entries in memory. Constant time.
    public var logBytes: Int { log.bytes }

    /// The cost of the entries that peers have not acknowledged yet, summed over the peers. 0 unless this member leads.
    public var inflightBytes: Int { lead.peers.reduce(0) { $0 + $1.inflight.bytes } }

    /// The most that may be on the way to one peer. One entry always fits.
    var inflightLimitBytes: Int {
        max(1, min(options.maxInflightBytes, options.maxTotalInflightBytes / max(1, lead.peers.count)))
    }

    /// 0 if the next entry is too large for a probe, or is not in memory.
    func probeBytes(forPeerAt i: Int) -> Int {
        let next = lead.peers[i].next
        guard next >= log.firstIndex, next <= log.last.index, log.cost(at: next) <= Self.maxProbeBytes else { return 0 }
        return min(options.maxAppendBytes, Self.maxProbeBytes)
    }

    /// Whether this follower has no room for an append.
    ///
    /// It must not answer such an append. After a rejection the leader would send its whole window again. Without an
    /// answer the window stays full, and the leader tests the log with one empty append each heartbeat interval. The
    /// first test that finds room is rejected, and replication continues. Leaders of earlier versions do the same.
    ///
    /// Durable entries that are not committed do not count. They may need a later entry to commit them (Raft §5.4.2),
    /// so refusing that entry would block the cluster. The leader's `maxUncommittedBytes` limits them.
    mutating func ignoresAppend(endingAt end: LogPosition) -> Bool {
        let waiting = max(backlogBytes + unappliedBytes, log.appendedBytes - writtenBytes)
        isFull = waiting > (isFull ? options.maxFollowerBacklogBytes / 2 : options.maxFollowerBacklogBytes)
        return isFull && end.index > commit && !log.holds(end)
    }
}
