import Base

/// Watchers that were behind at a compaction, and may still read the history from before it.
struct CompactionGrace {
    /// The compact revision of the oldest history that the hub's owner keeps for them.
    var floor: Revision
    var watchers: [Watcher]
    var until: Instant
}

// A watcher can be behind without a fault of its own: after a large revision, a burst, or while the hub had no room.
// etcd has sent those events before it applies a later compaction. So the compaction cancels such a watcher only after
// a grace period.
extension WatchHub {
    /// The compaction's deletions wait for so long, and with them a physical compaction and a defragmentation.
    private static let gracePeriod = TimeSpan.seconds(2)

    /// Watchers can be served from this revision on.
    var readableRevision: Revision { grace?.floor ?? compactRevision }

    /// As `compacted`, but it spares the watchers of streams that read.
    /// - Returns: whether the caller must keep the history from before this compaction, until `reviewGrace` ends.
    package func compactedWithGrace(_ revision: Revision, at now: Instant, into outputs: inout [WatchOutput]) -> Bool {
        // A watcher at the compact revision itself needs the previous values.
        let owed = behindCount == 0 ? [] : streamsInOrder.flatMap { $0.behind.filter { $0.next <= revision } }
        let spared = owed.filter { !$0.stream.isRecalled }
        guard !spared.isEmpty else {
            compacted(revision, into: &outputs)
            return false
        }
        grace = CompactionGrace(floor: readableRevision, watchers: spared, until: now + WatchHub.gracePeriod)
        compactRevision = revision
        cancelCompacted(owed.filter { $0.stream.isRecalled && $0.next < revision }, into: &outputs)
        return true
    }

    /// Ends the grace period when its watchers have passed the compaction, or its time is over.
    /// - Returns: whether it continues.
    package func reviewGrace(at now: Instant, into outputs: inout [WatchOutput]) -> Bool {
        guard var current = grace.take() else { return false }
        while let last = current.watchers.last, !needsGrace(last) { current.watchers.removeLast() }
        // The hub's own work on a large revision does not count.
        if let large, large.next.main <= compactRevision { current.until = now + WatchHub.gracePeriod }
        guard current.watchers.isEmpty || now >= current.until else {
            grace = current
            return true
        }
        compacted(compactRevision, into: &outputs)
        return false
    }

    private func needsGrace(_ watcher: Watcher) -> Bool {
        watcher.isBehind && !watcher.isRemoved && watcher.next <= compactRevision
            && streams[watcher.stream.id] === watcher.stream
    }
}

/// The store's history, with snapshots from before the latest compactions.
package struct GraceHistory: WatchHistorySource {
    /// The store as it was just before it was compacted to `through`.
    package struct Kept {
        let snapshot: StoreSnapshot
        let through: Revision

        package init(_ snapshot: StoreSnapshot, through: Revision) {
            self.snapshot = snapshot
            self.through = through
        }
    }

    private let kept: [Kept]
    private let current: StoreSnapshot
    private let reader: any BackendReader

    /// - Parameter kept: oldest first.
    package init(kept: [Kept], current: StoreSnapshot, reader: any BackendReader) {
        self.kept = kept
        self.current = current
        self.reader = reader
    }

    private func history(of revision: Revision) -> StoreHistory {
        StoreHistory(kept.first { revision <= $0.through }?.snapshot ?? current, reader: reader)
    }

    package func events(
        in ranges: [KeyRange], from: Revision, through: Revision, limits: WatchHistoryLimits
    ) throws(ServiceError) -> WatchHistorySlice {
        try history(of: from).events(in: ranges, from: from, through: through, limits: limits)
    }

    package func events(in range: KeyRange, from start: ChangeID, bytes: Int) throws(ServiceError) -> WatchRevisionPart
    {
        try history(of: start.main).events(in: range, from: start, bytes: bytes)
    }

    package func previous(of key: Key, before: Revision) throws(ServiceError) -> [UInt8]? {
        try history(of: before).previous(of: key, before: before)
    }
}
