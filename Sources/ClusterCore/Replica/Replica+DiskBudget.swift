import Base
import Log
import Raft
import Store

/// The size to which a quiet member's files return: the store and the log each take at most twice the data in use, and
/// their slack.
package struct DiskBudget: Sendable {
    /// A member is quiet if it has applied at most `quietBytes` of entries in one such interval.
    package var interval = TimeSpan.seconds(30)
    /// Renewals of Kubernetes' leases and similar background writes must not count as load.
    package var quietBytes = 8 << 20
    /// A defragmentation that frees less is not worth its work.
    package var storeSlackBytes = 64 << 20
    /// Two segments.
    package var logSlackBytes = 128 << 20

    package init() {}

    package func storeLimit(for size: BackendSize) -> Int { 2 * Int(size.usedBytes) + storeSlackBytes }

    /// A follower that needs more than this is served sooner by a snapshot.
    package func logLimit(for size: BackendSize) -> Int { 2 * Int(size.usedBytes) + logSlackBytes }
}

// The member tells its owner when files can shrink or go.
extension Replica {
    struct Upkeep {
        var nextReview: Instant
        /// `DiskState.appliedLogBytes` at the last review.
        var reviewedLogBytes = 0
        /// A defragmentation that has failed is not repeated at each review.
        var nextDefragmentation = Instant.zero
        /// Defragmentations since the last one that brought the store within its limit.
        var defragmentationAttempts = 0
        /// With this write the log follows the latest snapshot. Until then a start needs the older store.
        var snapshotTicket: PersistTicket?
    }

    private static let reviewsBetweenFailedDefragmentations: Int64 = 10
    /// Each attempt may fill the disk. With the default interval, the pause doubles from 5 to 40 minutes.
    private static let maxDefragmentationDoublings = 3

    /// The log has dropped the entries up to `index` to free space. Followers that need them get a snapshot.
    package func logWasCut(through index: LogIndex) {
        if !isHalted { raft.forgetStored(through: index) }
    }

    /// Reviews need no deadline of their own: the member has a turn in each election timeout.
    func keepDiskBudget(at now: Instant, into effects: inout ReplicaEffects) {
        if let ticket = upkeep.snapshotTicket, raft.isWritten(ticket) {
            upkeep.snapshotTicket = nil
            effects.removesOlderStores = true
            effects.logChores.append(.storeHolds(disk.written))
        }
        guard now >= upkeep.nextReview else { return }
        let budget: DiskBudget = options.diskBudget
        upkeep.nextReview = now + budget.interval
        let applied = disk.appliedLogBytes - exchange(&upkeep.reviewedLogBytes, with: disk.appliedLogBytes)
        guard applied <= budget.quietBytes else { return }
        effects.logChores.append(.shrink(toBytes: budget.logLimit(for: disk.size)))
        if disk.size.allocatedBytes > budget.storeLimit(for: disk.size), now >= upkeep.nextDefragmentation {
            let doublings = min(upkeep.defragmentationAttempts, Replica.maxDefragmentationDoublings)
            let reviews = Replica.reviewsBetweenFailedDefragmentations << doublings
            upkeep.nextDefragmentation = now + budget.interval * reviews
            upkeep.defragmentationAttempts += 1
            effects.defragments = true
        }
    }
}
