import Base
import QuarterdeckModel

/// The watch that keeps the index current. It begins at the revision of the first page, so no change is missed.
struct IndexWatch: Hashable, Sendable {
    enum Phase: Hashable, Sendable {
        case off
        case awaitingPage
        case on(after: Revision)
    }

    /// etcd sends the value with each change, so a busy cluster can send more than the link carries.
    struct Narrowing: Hashable, Sendable {
        var since: Moment
        /// The cluster's revisions a second at that time.
        var rate: Int
        /// The watched keys. nil: they have yet to be chosen.
        var ranges: KeyRangeSet?
        /// The watch has fallen behind on these too. While they are open, only the selected key is watched.
        var tooBusy: KeyRangeSet?
        var isOnlySelection = false
        /// When the ranges follow the cursor.
        var due: Moment?
        var size: SizeSample?

        /// Whether the store has grown so slowly that any link carries the changes. It decides once in each calm time.
        mutating func hasLittleGrowth(in cluster: ClusterState) -> Bool {
            guard let bytes = cluster.storeBytes, let time = cluster.members.compactMap(\.sampledAt).max() else {
                return false
            }
            let elapsed = size.map { time.since($0.at).milliseconds }
            guard elapsed ?? .max >= widenMilliseconds.calm else { return false }
            guard let former = exchange(&size, with: SizeSample(bytes: bytes, at: time)), let elapsed else {
                return false
            }
            // After a compaction, the size says nothing about the writes.
            return (0...elapsed * calmBytesPerMillisecond).contains(bytes - former.bytes)
        }
    }

    struct SizeSample: Hashable, Sendable {
        var bytes: Int64
        var at: Moment
    }

    /// Each range takes a stream.
    static let rangeLimit = (all: 64, narrowed: 8)
    /// A narrowed watch widens after the cluster has been calm for the first time, or else after the second.
    static let widenMilliseconds: (calm: Int64, anyway: Int64) = (10_000, 600_000)
    /// 16 kB a second.
    private static let calmBytesPerMillisecond: Int64 = 16
    static let restMilliseconds: Int64 = 300
    /// Behind other views, the watch ends when it has cost more than this, and more than reading the names again.
    static let unseenLimitBytes = 1 << 20

    var phase = Phase.off
    var narrowing: Narrowing?
    /// The newest revision that a change had.
    var revision = Revision.zero
    var unseenBytes = 0

    func ranges(in access: KeyAccess) -> [KeyBounds] {
        let wanted = narrowing.map { $0.ranges?.intervals ?? [] } ?? [.everything]
        return wanted.flatMap { access.keys.intervals.compactMap($0.intersection) }
    }
}
