import Base
import QuarterdeckAuth
import Raft
import Store

// Applies a stopped member's log with the code of a running one, but without consensus, clients or a clock.
extension Replica {
    /// A replica for `replay` only.
    /// - Parameter backend: has the state to start from. Its members and its position in the log do not matter.
    package convenience init(replayingOn backend: any Backend) throws {
        try backend.commit(ReplicaState.bootstrap([]))
        let reader = try backend.makeReader()
        let state = try ReplicaState.load(from: reader)
        var options = ReplicaOptions()
        // The log has the alarms that the member raised.
        options.quotaBytes = -1
        let restart = RaftRestart(
            hardState: HardState(), configuration: state.configuration, start: .zero, entries: [], applied: .zero)
        self.init(
            id: MemberID(.max), cluster: ClusterID(0), options: options, state: state, restart: restart,
            backend: backend, reader: reader, incarnation: 0, generator: SeededGenerator(seed: 0), now: .zero)
    }

    package var replayedStore: KeyValueStore { store }
    package var replayedAuth: AuthStore { auth }
    package var replayedLeases: LeaseTable { leases }

    /// Applies one entry. Entries about the members, logins and the clocks of leases have no effect.
    /// - Returns: the reason if a write was refused.
    /// - Throws: the entry cannot be decoded, or the backend cannot be read.
    package func replay(_ logged: Entry) throws(DecodingFault) -> ServiceError? {
        guard logged.kind == .command else { return nil }
        guard let header = logged.commandHeader else { throw .malformed("a command of an unknown kind") }
        var entry = logged
        entry.index = applied.index.next
        var effects = ReplicaEffects()
        var refusal: ServiceError?
        if let command = KeyCommand(entry, by: self), let keyspace {
            let write = try command.decode()
            var hash = stateHash
            let result = keyspace.readingBackend { $0.apply(write, rules, stateHash: &hash, into: &effects.watch) }
            if case .refused(let error) = result.outcome { refusal = error }
            backlog.entries.append(entry)
            finish(command, result, hash, at: .zero, into: &effects)
        } else if ![.memberAttributes, .stateCheck, .leaseCheckpoint, .downgrade, .authenticate].contains(header.kind) {
            applyOther(entry, at: .zero, into: &effects)
        }
        for case .cannotApply(_, let reason) in effects.notes { throw .malformed(reason) }
        return refusal
    }

    /// Commits the changes since the last call, with the deletions of the compactions that the store has pruned.
    package func commitReplayed() throws(BackendError) {
        repeat {
            var batch = exchange(&disk.smallChanges, with: BackendBatch())
            let token = store.takeBatch(into: &batch)
            try backend.commit(batch)
            store.batchCommitted(token)
        } while store.hasPendingChanges
    }
}
