import Base

/// How much history the console lets etcd replay for a watch.
///
/// etcd serves a watch from the past in passes of 1,000 revisions. Each pass copies all later revisions of all keys,
/// and holds a lock that every write needs (etcd issue 22264). No request gives the size of a revision. So the size of
/// a pass is an estimate from the average, and the number of passes is limited as if each copied the whole store.
package struct ReplayBudget: Hashable, Sendable {
    package static let passRevisions: Int64 = 1_000
    /// A pass of this size holds the lock for about 30 ms.
    private static let passLimitBytes: Int64 = 12 << 20
    /// A small store may be copied several times, up to this sum.
    private static let totalLimitBytes: Int64 = 128 << 20
    /// etcd's memory for an event, besides its key and value.
    private static let eventBytes: Int64 = 400
    /// Without the store's size, a revision counts as this much.
    private static let assumedRevisionBytes: Int64 = 64 << 10

    /// nil: not known.
    private let storeBytes: Int64?
    private let keptRevisions: Int64

    /// - Parameter storeBytes: the used part of the database. nil or 0: not known.
    package init(storeBytes: Int64?, keptRevisions: Int64) {
        self.storeBytes = storeBytes.flatMap { $0 > 0 ? min($0, 1 << 50) : nil }
        self.keptRevisions = keptRevisions.clamped(to: 1...1 << 50)
    }

    package init(_ cluster: ClusterState) {
        self.init(storeBytes: cluster.storeBytes, keptRevisions: cluster.keptRevisions(upTo: cluster.revision ?? 0))
    }

    /// The number of revisions that are replayed without a question.
    package var freeRevisions: Int64 {
        let passes = max(1, Self.totalLimitBytes / (storeBytes ?? Self.totalLimitBytes))
        return (Self.passLimitBytes / revisionBytes).clamped(to: 1...passes * Self.passRevisions)
    }

    /// Compacted revisions cost nothing.
    package func isFree(_ revisions: Int64) -> Bool { min(revisions, keptRevisions) <= freeRevisions }

    /// An interrupted watch also gets one pass, so that an ordinary failover loses no event.
    package func allowsCatchingUp(_ revisions: Int64) -> Bool { revisions <= Self.passRevisions || isFree(revisions) }

    /// - Returns: the number of passes, and the size of the first one if it is known.
    package func cost(of revisions: Int64) -> (passes: Int64, bytes: Int64?) {
        let count = revisions.clamped(to: 1...keptRevisions)
        let passes = (count + Self.passRevisions - 1) / Self.passRevisions
        return (passes, storeBytes.map { $0 / keptRevisions * count })
    }

    private var revisionBytes: Int64 {
        storeBytes.map { $0 / keptRevisions + Self.eventBytes } ?? Self.assumedRevisionBytes
    }
}

extension ClusterState {
    /// The used part of the largest database. nil: no member has reported it.
    package var storeBytes: Int64? { members.compactMap { $0.dbSizeInUseBytes ?? $0.dbSizeBytes }.max() }

    /// All revisions count as kept while no compaction is known.
    package func keptRevisions(upTo newest: Revision) -> Int64 { newest.since(max(0, compactRevision ?? 0)) }
}
