import Base
import NIOConcurrencyHelpers
import Replica

/// Lets the client loops of a cluster of one serve reads without waking the member.
///
/// No other member can commit an entry, and this one changes its state only in a turn. So its last grant is current
/// until the next turn begins. Dropping it then also keeps writes from copying the index that it shares.
struct StandingGrant: Sendable {
    private let grant = NIOLockedValueBox<ReadGrant?>(nil)

    /// For any thread.
    var current: ReadGrant? { grant.withLockedValue { $0 } }

    func withdraw() { _ = grant.withLockedValue { $0.take() } }

    /// Call it at the end of a turn.
    /// - Parameter appliedBefore: the applied index at the start of that turn.
    func offer(_ granted: ReadGrant, of replica: Replica, appliedBefore: LogIndex) {
        let progress = replica.progress
        // An entry that is not applied yet may add a voter.
        guard progress.isLeader, progress.last == appliedBefore, !granted.auth.isEnabled, replica.isAtRest,
            replica.knownMembers.count == 1
        else { return }
        var offered = granted
        offered.tokens = []
        grant.withLockedValue { $0 = offered }
    }
}
