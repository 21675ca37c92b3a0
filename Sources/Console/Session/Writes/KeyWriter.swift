import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckTransfer
import Synchronization

/// Writes change sets. No other code of the console writes the user's keys.
final class KeyWriter: SessionPart {
    let context: SessionContext
    private let reader: KeyReader
    /// The writes that may continue with their next transaction.
    private let runningWrites = Mutex<Set<RequestID>>([])

    init(_ context: SessionContext, reader: KeyReader) { (self.context, self.reader) = (context, reader) }

    func perform(_ command: WriteCommand) {
        switch command {
        case .readText(let id, let choice): read(id) { $1.keyText = try await $0.text(of: choice) }
        case .plan(let id, let intent): read(id) { $1.changeSet = try await $0.plan(intent) }
        case .write(let id, let set):
            runningWrites.withLock { _ = $0.insert(id) }
            let shown = mailbox.shownHistory
            commands.run(id) { [self] (result: inout CommandResult) in
                var written = WrittenKeys()
                result.outcome = await outcome(id, set, in: shown, noting: &written)
                result.written = written
                runningWrites.withLock { _ = $0.remove(id) }
            }
        case .stop(let id):
            // A write is not cancelled: the result of its present transaction would be unknown.
            runningWrites.withLock { _ = $0.remove(id) }
            commands.cancel(.read(id))
        }
    }

    private func read(_ id: RequestID, _ work: @escaping @Sendable (Planner, inout CommandResult) async throws -> Void)
    {
        commands.run(id, in: .read(id)) { [self] (result: inout CommandResult) in
            if let mismatch = monitor.mismatch { throw CommandFailure(description: "\(mismatch)") }
            try await work(Planner(client: client, keys: reader), &result)
        }
    }

    private func outcome(
        _ id: RequestID, _ set: ChangeSet, in shown: Int, noting written: inout WrittenKeys
    ) async -> CommandOutcome {
        do {
            return try await write(id, set, in: shown, noting: &written)
        } catch let error as EtcdError where error.isService(.leaseNotFound) {
            return .conflict
        } catch let error as EtcdError where error.isService(.noSpace) && set.edits.allSatisfy({ $0.value == nil }) {
            // etcd before 3.4.20 and 3.5.7 refuses even a transaction that only deletes.
            return set.grant == nil ? .noSpaceForGuard : CommandOutcome(error)
        } catch {
            // The limit is the server's setting --max-request-bytes, so show its answer together with the size.
            let largest = set.edits.compactMap(\.value?.count).max() ?? 0
            return CommandOutcome(error, Self.isAboutSize(error) ? " (the value has \(largest) bytes)" : "")
        }
    }

    private func write(
        _ id: RequestID, _ set: ChangeSet, in shown: Int, noting written: inout WrittenKeys
    ) async throws -> CommandResult.Outcome {
        var set = set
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
        for (index, step) in set.steps.enumerated() {
            if index > 0 {
                guard runningWrites.withLock({ $0.contains(id) }) else { return .failed("you stopped it") }
                try await history.require(shown)
                mailbox.post(.progress(id, keyCount: written.count))
            }
            let result =
                set.isUnguarded ? try await unguarded(id, step.transaction) : try await txn(id, step.transaction)
            guard result.succeeded else { return .conflict }
            revision = result.header.revision
            history.saw(result.header, in: shown)
            if let directory = set.directory, directory.isDeleted, case .delete(let deletion)? = result.outcomes.first {
                await note(deletion, of: directory, set.edits[step.edits], at: result.header.revision, in: &written)
            } else {
                written.add(set.edits[step.edits], at: result.header.revision)
            }
        }
        return .done(revision: revision, detail: nil)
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
            return written.addUnlisted(Int(deletion.deleted))
        }
        let deleted = Set(before.kvs.map(\.path))
        written.add(edits.filter { deleted.contains($0.key) }, at: revision)
    }

    private func txn(_ id: RequestID, _ transaction: Transaction) async throws -> TransactionResult {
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
        let since = monitor.revision(at: Clock.now()).revision ?? 0
        return TransactionTrace(client: client, transaction: transaction, since: since)
    }

    /// etcd refuses large requests itself, and its gRPC library refuses even larger ones before that.
    private static func isAboutSize(_ error: any Error) -> Bool {
        guard case EtcdError.service(let service) = error else { return false }
        return service.message == ServiceError.requestTooLarge.message
            || service.code == .resourceExhausted && service.message.contains("larger than max")
    }
}
