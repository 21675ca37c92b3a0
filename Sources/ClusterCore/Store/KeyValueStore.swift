import Base

/// The member's multi-version key-value store: the newest index, the changes not yet durable, and what the next backend batch
/// must hold. One thread at a time uses it; other threads read through snapshots.
///
/// Apply functions are pure functions of the replicated state: on every member the same requests in the same order give
/// the same answers, events and stored bytes.
public final class KeyValueStore {
    /// Current store revision; 1 when empty.
    public internal(set) var revision = Revision(1)
    /// Reads below fail with `.compacted`; -1: never compacted.
    public internal(set) var compactRevision = Revision(-1)
    /// The first backend failure met while applying. When it is set the member must stop: the operation it broke is partly
    /// done or wrongly refused, so this state is no longer the cluster's.
    public internal(set) var fault: BackendError?

    var index = KeyIndex()
    var overlay = Overlay()
    var events: [StoreEvent] = []
    var epoch = SnapshotEpoch()
    var compaction = CompactionState()
    /// The overlay's sequence number up to which changes were handed out for the backend.
    var takenThrough = 0
    public internal(set) var pendingBytes = 0
    /// Whoever puts a store in the place of another takes them along.
    public var counters = StoreCounters()

    /// An empty store.
    public init() {}

    /// A value that any thread may read from while the store goes on. O(1); the first change of a tree node behind it
    /// copies that node.
    public func snapshot() -> StoreSnapshot {
        StoreSnapshot(revision: revision, compactRevision: compactRevision, index: index, overlay: overlay, epoch: epoch)
    }

    /// The events since the last call, in order; of several revisions when several were applied.
    public func takeEvents() -> [StoreEvent] {
        var taken: [StoreEvent] = []
        swap(&taken, &events)
        return taken
    }

    /// Lends the same events, and keeps the memory of a short list for the next write.
    package func withTakenEvents(_ body: ([StoreEvent]) -> Void) {
        body(events)
        events.removeAll(keepingCapacity: events.capacity <= 16)
    }

    /// Number of keys alive.
    public var keyCount: Int { index.liveCount }

    /// Every live key that names a lease, in key order: to rebuild the lease table behind `load`.
    public func forEachLeasedKey(_ body: (Key, LeaseID) -> Void) {
        index.forEach(in: .everything) { key, entry in
            if entry.pointee.isLive && entry.pointee.lease != 0 { body(Key([UInt8](key)), LeaseID(entry.pointee.lease)) }
            return true
        }
    }
}
