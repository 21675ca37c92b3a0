import Base
import Raft

// After each start, a member's state may be older than the cluster's. It may be empty, it may lack entries that the
// member has shown before, and it may lack a change of the accounts. One read round proves that it is current.
extension Replica {
    struct Readiness {
        enum Phase: Equatable {
            case withoutLeader
            /// The member has asked the leader for the commit index.
            case asking(ReadID)
            case applying(through: LogIndex)
        }

        var phase = Phase.withoutLeader
        /// The last entry of the log at the start that may take a right from a caller. Zero if there is none.
        var lastAccountChange = LogIndex.zero
    }

    /// Whether the member has applied all that the cluster had committed when this process started. That includes its
    /// own admission, and all that it had shown before. Once true, it stays true.
    ///
    /// Until then its owner must hold back the requests of clients.
    public var isReady: Bool {
        guard case .applying(let index) = readiness.phase else { return false }
        return applied.index >= index
    }

    /// The member has not applied its own admission yet. It knows the cluster only from its contacts.
    package var isJoining: Bool { !contacts.isEmpty }

    /// The log has changes of the accounts that the member may have enforced before its restart, but has not applied
    /// again. The commit index is not durable, so only a leader knows whether they count.
    package var hasUnappliedAccountChange: Bool { applied.index < readiness.lastAccountChange }

    /// Call it once, with the log that the member starts with.
    func beginReadiness(log: [Entry]) {
        var isAuthEnabled: Bool = auth.isEnabled
        for entry in log where entry.index > applied.index && AccountChange.isOfAccounts(entry) {
            let kind: Command.Kind? = entry.commandHeader?.kind
            if kind == .authEnable { isAuthEnabled = true }
            if isAuthEnabled, kind != .authenticate { readiness.lastAccountChange = entry.index }
        }
        if hasPlantedReadiness { readiness.phase = .applying(through: .zero) }
    }

    func askForReadiness(at now: Instant, wall: WallTime) {
        guard readiness.phase == .withoutLeader, raft.leader != .none else { return }
        let read = ReadID(reads.nextID)
        reads.nextID += 1
        readiness.phase = .asking(read)
        raft.handle(.read(read), at: now, wall: wall, into: &raftEffects)
    }

    /// Always false, unless a fault is planted.
    private var hasPlantedReadiness: Bool {
        if isJoining { return planted(.joinerIsReadyAtOnce) }
        if applied.index < raft.lastIndex { return planted(.servesOldStateAfterRestart) }
        return applied.index > .zero && planted(.readyWithOwnLog)
    }
}
