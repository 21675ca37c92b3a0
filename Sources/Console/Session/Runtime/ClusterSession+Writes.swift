import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel

/// Writes of the person. Each has the state that the person saw as its guard, and returns the replaced keys, so that it can be undone.
extension ClusterSession {
    private func comparison(_ key: Key, _ expecting: Expectation) -> [Comparison] {
        switch expecting {
        case .modRevision(let revision): [Comparison(.single(key), .equal, .modRevision(revision))]
        case .absent: [Comparison(.single(key), .equal, .version(0))]
        case .none: []
        }
    }

    /// The current key, which a failed guard has returned.
    func current(_ result: TransactionResult) -> KeyValue? {
        for case .range(let range) in result.outcomes { return range.kvs.first }
        return nil
    }

    func put(_ id: RequestID, _ key: Key, _ value: [UInt8], _ lease: LeaseID, _ expecting: Expectation) async {
        let start = Clock.monotonicNanoseconds()
        let command = PutCommand(key.bytes, value, lease: lease, wantsPrevious: true)
        do {
            let result = try await txn(id, Transaction(if: comparison(key, expecting), then: [.put(command)], else: [.range(RangeQuery(.single(key)))]))
            guard result.succeeded else { return finish(id, .conflict(current: current(result)), since: start) }
            var removed: [KeyValue] = []
            for case .put(let put) in result.outcomes { removed += put.previous.map { [$0] } ?? [] }
            finish(id, .done(revision: result.header.revision, detail: nil), since: start, removed: removed)
        } catch {
            // The limit is a setting of the server (--max-request-bytes), so show its answer together with the size.
            let size = Self.isAboutSize(error) ? " (the value has \(value.count) bytes)" : ""
            finish(id, Self.outcome(of: error, size), since: start)
        }
    }

    /// etcd refuses large requests itself, and its gRPC library refuses even larger ones before that.
    private static func isAboutSize(_ error: any Error) -> Bool {
        guard case EtcdError.service(let service) = error else { return false }
        return service.message == ServiceError.requestTooLarge.message || service.code == .resourceExhausted && service.message.contains("larger than max")
    }

    /// etcd before 3.4.20 and 3.5.7 refuses every transaction when its space is used up, even one that only deletes keys.
    private func endDeletion(_ id: RequestID, _ error: any Error, since start: Int64) {
        let isForSpace = (error as? EtcdError)?.isService(.noSpace) == true
        finish(id, isForSpace ? .noSpaceForGuard : Self.outcome(of: error), since: start)
    }

    func delete(_ id: RequestID, _ key: Key, _ expecting: Expectation) async {
        let start = Clock.monotonicNanoseconds()
        do {
            let result = try await txn(id, Transaction(if: comparison(key, expecting), then: [.delete(DeleteCommand(.single(key), wantsPrevious: true))],
                                                          else: [.range(RangeQuery(.single(key)))]))
            guard result.succeeded else { return finish(id, .conflict(current: current(result)), since: start) }
            var removed: [KeyValue] = []
            for case .delete(let delete) in result.outcomes { removed += delete.previous }
            finish(id, .done(revision: result.header.revision, detail: nil), since: start, removed: removed, removedCount: Int64(removed.count))
        } catch {
            endDeletion(id, error, since: start)
        }
    }

    /// Works without transactions: each key is read, compared with the state that the person saw, and deleted. A write in between is deleted, too, and
    /// reported.
    func deleteUnguarded(_ id: RequestID, _ keys: [KeySummary]) async {
        let start = Clock.monotonicNanoseconds()
        var removed: [KeyValue] = []
        var revision: Revision?
        var changedBefore = 0, changedBetween = 0
        do {
            for seen in keys {
                let found = try await client.range(RangeQuery(.single(seen.key)))
                let current = found.kvs.first
                if let current, seen.modRevision > 0, current.modRevision != seen.modRevision {
                    if keys.count == 1 { return finish(id, .conflict(current: current), since: start) }
                    changedBefore += 1
                    continue
                }
                let result = try await delete(id, DeleteCommand(.single(seen.key), wantsPrevious: true), seenAt: found.header.revision, count: found.count)
                revision = result.header.revision
                changedBetween += result.previous.count { $0.modRevision != current?.modRevision }
                removed += result.previous
            }
            var facts: [String] = []
            if changedBefore > 0 { facts.append("\(changedBefore) had changed and stayed") }
            if changedBetween > 0 { facts.append("\(changedBetween) were written at that moment and deleted, too") }
            finish(id, .done(revision: revision, detail: facts.isEmpty ? nil : facts.joined(separator: ", ")), since: start, removed: removed, removedCount: Int64(removed.count))
        } catch {
            let done = removed.isEmpty ? "" : " (\(removed.count) were deleted before)"
            finish(id, Self.outcome(of: error, done), since: start, removed: removed, removedCount: Int64(removed.count))
        }
    }

    func rename(_ id: RequestID, _ from: Key, _ to: Key, _ value: [UInt8], _ lease: LeaseID, _ modRevision: Revision) async {
        let start = Clock.monotonicNanoseconds()
        guard from != to else { return finish(id, .failed("the new name is the old one"), since: start) }
        do {
            let result = try await txn(id, Transaction(
                if: comparison(from, .modRevision(modRevision)) + comparison(to, .absent),
                then: [.delete(DeleteCommand(.single(from), wantsPrevious: true)), .put(PutCommand(to.bytes, value, lease: lease))],
                else: [.range(RangeQuery(.single(from)))]))
            guard result.succeeded else { return finish(id, .conflict(current: current(result)), since: start) }
            var removed: [KeyValue] = []
            for case .delete(let delete) in result.outcomes { removed += delete.previous }
            finish(id, .done(revision: result.header.revision, detail: nil), since: start, removed: removed)
        } catch {
            finish(id, Self.outcome(of: error), since: start)
        }
    }

    /// Each key has its own guard. Keys that have changed stay, and the others are deleted.
    func deleteKeys(_ id: RequestID, _ keys: [KeySummary]) async {
        let start = Clock.monotonicNanoseconds()
        var removed: [KeyValue] = []
        var revision: Revision?
        var refused = 0
        do {
            // Nested transactions: one request for up to 50 keys, each with its own condition, and all at one revision. (etcd allows
            // 128 operations in a transaction.)
            for chunk in stride(from: 0, to: keys.count, by: 50).map({ keys[$0..<min($0 + 50, keys.count)] }) {
                let each = chunk.map { summary in
                    Transaction.Operation.transaction(Transaction(
                        if: comparison(summary.key, summary.modRevision > 0 ? .modRevision(summary.modRevision) : .none),
                        then: [.delete(DeleteCommand(.single(summary.key), wantsPrevious: true))]))
                }
                let result = try await txn(id, Transaction(then: each))
                revision = result.header.revision
                for case .transaction(let nested) in result.outcomes {
                    if !nested.succeeded { refused += 1 }
                    for case .delete(let delete) in nested.outcomes { removed += delete.previous }
                }
            }
            finish(id, .done(revision: revision, detail: refused == 0 ? nil : "\(refused) had changed and stayed"), since: start, removed: removed,
                   removedCount: Int64(removed.count))
        } catch {
            if removed.isEmpty { return endDeletion(id, error, since: start) }
            finish(id, Self.outcome(of: error, " (\(removed.count) were deleted before)"), since: start, removed: removed, removedCount: Int64(removed.count))
        }
    }

    func deletePrefix(_ id: RequestID, _ prefix: Key, _ undoLimit: Int) async {
        let start = Clock.monotonicNanoseconds()
        do {
            let found = try await client.range(RangeQuery(.prefix(prefix), countOnly: true))
            let command = DeleteCommand(.prefix(prefix), wantsPrevious: found.count <= Int64(undoLimit))
            let result = try await delete(id, command, seenAt: found.header.revision, count: found.count)
            finish(id, .done(revision: result.header.revision, detail: nil), since: start, removed: result.previous,
                   removedCount: result.deleted)
        } catch {
            finish(id, Self.outcome(of: error), since: start)
        }
    }

    func restore(_ id: RequestID, _ keys: [KeyValue]) async {
        let start = Clock.monotonicNanoseconds()
        var revision: Revision?
        var written = WrittenKeys()
        var restored = 0, existing = 0, withoutLease = 0
        do {
            for key in keys {
                func attempt(_ lease: LeaseID) async throws -> TransactionResult {
                    try await txn(id, Transaction(if: comparison(key.path, .absent),
                                                     then: [.put(PutCommand(key.key, key.value, lease: lease))]))
                }
                let result: TransactionResult
                do {
                    result = try await attempt(key.summary.lease)
                } catch let error as EtcdError where key.summary.lease != 0 && error.isService(.leaseNotFound) {
                    result = try await attempt(0)
                    withoutLease += 1
                }
                revision = result.header.revision
                if result.succeeded { restored += 1 } else { existing += 1 }
                if result.succeeded { written.add(.init(key.path, before: nil, revision: revision)) }
            }
            guard existing == 0 || restored > 0 else { return finish(id, .conflict(current: nil), since: start) }
            var facts: [String] = []
            if existing > 0 { facts.append("\(existing) exist again and stayed as they are") }
            if withoutLease > 0 { facts.append("\(withoutLease) without their lease, which is gone") }
            let detail = facts.isEmpty ? nil : facts.joined(separator: ", ")
            finish(id, .done(revision: revision, detail: detail), since: start, written: written)
        } catch {
            let before = restored > 0 ? " (\(restored) of \(keys.count) are back)" : ""
            finish(id, Self.outcome(of: error, before), since: start, written: written)
        }
    }
}
