import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import Synchronization

/// Writes change sets. No other code of the console writes the user's keys.
final class KeyWriter: SessionPart {
    let context: SessionContext
    private let reader: KeyReader
    private let isTemporary: Bool
    private let runningWrites = Mutex<[RequestID: RunningWrite]>([:])

    init(_ context: SessionContext, reader: KeyReader, cluster: ClusterState) {
        (self.context, self.reader) = (context, reader)
        isTemporary = cluster.isTemporary
    }

    func perform(_ command: WriteCommand) {
        switch command {
        case .readText(let id, let choice): read(id) { $1.keyText = try await $0.text(of: choice) }
        case .plan(let id, let intent): read(id) { $1.changeSet = try await $0.plan(intent) }
        case .write(let id, let set):
            let store: UnfinishedStore? = isTemporary ? nil : UnfinishedStore(cluster: context.monitor.cluster)
            let running = RunningWrite(set, store: store)
            runningWrites.withLock { $0[id] = running }
            let shown = mailbox.shownHistory
            commands.run(id) { [self] (result: inout CommandResult) in
                await carryOut(set, as: running, in: shown, filling: &result)
                running.end(result)
            } then: { [self] in
                runningWrites.withLock { $0[id] = nil }
                running.ended.open()
            }
        case .stop(let id):
            // A write is not cancelled: the result of its present transaction would be unknown.
            runningWrites.withLock { $0[id] }?.stop()
            commands.cancel(.read(id))
        }
    }

    /// The console leaves the cluster. Returns when each confirmed write has posted its result.
    func finishWrites() async {
        guard !isTemporary else { return }
        let running = runningWrites.withLock { Array($0.values) }
        for write in running { write.leaveUnattended() }
        for write in running { await write.ended.wait() }
    }

    private func read(
        _ id: RequestID, _ work: @escaping @Sendable (WritePlanner, inout CommandResult) async throws -> Void
    ) {
        commands.run(id, in: .read(id)) { [self] (result: inout CommandResult) in
            if let mismatch = monitor.mismatch { throw CommandFailure(description: "\(mismatch)") }
            try await work(WritePlanner(client: client, keys: reader), &result)
        }
    }

    /// The server has refused a write that the user saw as one transaction.
    private struct NeedsDividing: Error {
        let divided: ChangeSet
        let cause: EtcdError
    }

    private func carryOut(
        _ set: ChangeSet, as running: RunningWrite, in shown: Int, filling result: inout CommandResult
    ) async {
        var written = WrittenKeys()
        do {
            result.outcome = try await write(result.request, set, as: running, in: shown, noting: &written)
        } catch let error as NeedsDividing {
            result.outcome = CommandOutcome(error.cause)
            result.changeSet = error.divided
        } catch let error as EtcdError where error.isService(.leaseNotFound) {
            result.outcome = .conflict
        } catch let error as EtcdError where error.isService(.noSpace) && set.onlyDeletes {
            // etcd before 3.4.20 and 3.5.7 refuses even a transaction that only deletes.
            result.outcome = set.grant == nil ? .noSpaceForGuard : CommandOutcome(error)
        } catch let error as EtcdError where error.isAboutSize {
            // The limit is the server's setting --max-request-bytes, so show its answer together with the size.
            let largest = set.edits.compactMap(\.value?.count).max() ?? 0
            result.outcome = CommandOutcome(error, " (the value has \(largest) bytes)")
        } catch {
            result.outcome = CommandOutcome(error)
        }
        result.written = written
    }

    private func write(
        _ id: RequestID, _ confirmed: ChangeSet, as running: RunningWrite, in shown: Int,
        noting written: inout WrittenKeys
    ) async throws -> CommandResult.Outcome {
        var set = confirmed
        try await history.require(shown)
        set.nameNewLease(LeaseCommands.newLeaseID())
        if let grant = set.grant {
            do {
                try await grantLease(id, grant.seconds, grant.id)
            } catch let error as EtcdError where error.isService(.leaseExist) {
                // An earlier attempt or the lease's owner has granted it again.
            }
        }
        var revision: Revision?
        var steps = set.steps[...]
        while let step = steps.popFirst() {
            if revision != nil {
                if running.isStopped { return .failed("you stopped it") }
                try await history.require(shown)
                mailbox.post(.progress(id, keyCount: written.count))
            }
            let keyCount = set.canUndo ? set.edits[step.edits].keyCount : set.keyCount - written.count
            running.willSend(keyCount: keyCount, after: written)
            let result: TransactionResult
            do {
                result = try await send(id, step.transaction, of: set)
            } catch let error as EtcdError where TransactionLimit.isExceeded(error) {
                guard let rest = set.divided(at: step) else { throw error }
                if confirmed.transactionCount == 1 { throw NeedsDividing(divided: rest, cause: error) }
                set = rest
                steps = rest.steps[...]
                continue
            }
            guard result.succeeded else { return .conflict }
            revision = result.header.revision
            history.saw(result.header, in: shown)
            await note(result, of: step, in: set, &written)
        }
        return .done(revision: revision, detail: nil)
    }

    private func note(
        _ result: TransactionResult, of step: ChangeSet.Step, in set: ChangeSet, _ written: inout WrittenKeys
    ) async {
        let revision = result.header.revision
        if set.isForced, set.canUndo {
            written.add(set.edits(of: step, replacing: result.replaced), at: revision)
        } else if let directory = set.directory, directory.isDeleted,
            case .delete(let deletion)? = result.outcomes.first
        {
            await note(deletion, of: directory, set.edits[step.edits], at: revision, in: &written)
        } else {
            written.add(set.edits[step.edits], at: revision)
        }
    }

    /// The condition of a range does not notice keys that others have deleted. Undo must not bring those back.
    private func note(
        _ deletion: DeleteResult, of directory: ChangeSet.Directory, _ edits: ArraySlice<KeyEdit>,
        at revision: Revision, in written: inout WrittenKeys
    ) async {
        if deletion.deleted == edits.count, directory.unlistedCount == 0 { return written.add(edits, at: revision) }
        let query = RangeQuery(.prefix(directory.prefix), revision: revision - 1, keysOnly: true)
        guard deletion.deleted > 0 else { return }
        guard !edits.isEmpty, revision > 1, let before = try? await client.range(query) else {
            return written.addUnlisted(Int(deletion.deleted), at: revision)
        }
        let deleted = Set(before.kvs.map(\.path))
        written.add(edits.filter { deleted.contains($0.key) }, at: revision)
    }

    private func send(_ id: RequestID, _ transaction: Transaction, of set: ChangeSet) async throws -> TransactionResult
    {
        if set.isUnguarded { return try await unguarded(id, transaction) }
        let trace = trace(of: transaction)
        return try await commands.write(id, { try await client.txn(transaction) }, found: { try await trace.look() })
    }

    /// Checks the one condition with a read, and then deletes. A write between the two calls is deleted, too.
    private func unguarded(_ id: RequestID, _ transaction: Transaction) async throws -> TransactionResult {
        guard case .delete(let command)? = transaction.success.first else { preconditionFailure("not a deletion") }
        var result = TransactionResult()
        for condition in transaction.comparisons {
            guard case .modRevision(let revision) = condition.target else { continue }
            var query = RangeQuery(condition.range, limit: 1, keysOnly: true)
            query.minModRevision = revision
            // A range must have no key from that revision on. A single key must still exist, with that revision.
            let found = try await client.range(query).kvs.first?.modRevision
            guard found == (condition.relation == .less ? nil : revision) else { return result }
        }
        let trace = trace(of: transaction)
        return try await commands.write(id) {
            let deletion = try await client.delete(command)
            (result.succeeded, result.header, result.outcomes) = (true, deletion.header, [.delete(deletion)])
            return result
        } found: {
            try await trace.look()
        }
    }

    private func trace(of transaction: Transaction) -> TransactionTrace {
        let since = monitor.revision(at: Clock.now()) ?? 0
        return TransactionTrace(client: client, transaction: transaction, since: since)
    }
}

extension TransactionResult {
    /// The versions that its operations were asked to return.
    fileprivate var replaced: [KeyValue] {
        outcomes.flatMap { outcome -> [KeyValue] in
            if case .delete(let deletion) = outcome { return deletion.previous }
            if case .put(let put) = outcome, let previous = put.previous { return [previous] }
            return []
        }
    }
}
