import Base
import Client
import QuarterdeckTransfer

/// Finds the effect of a transaction that got no answer.
///
/// The revisions of a key show it: the condition of a write names the revision before it, so only the first change after that one can be ours. Reads transactions as
/// this console writes them: conditions and writes of single keys, or a list of such transactions without a condition of its own.
struct TransactionTrace: Sendable {
    let client: EtcdClient
    let transaction: Transaction
    /// A revision that the cluster had before the transaction was sent.
    let since: Revision

    private typealias Keys = [Key: KeyValue]

    /// The state of one key, seen from one operation.
    private enum Sign {
        /// With the version that was written; nil: the key was deleted.
        case done(KeyValue?)
        case unchanged
        /// Others changed the key first, so the condition cannot have held.
        case refused
    }

    /// For a key that other clients write all the time.
    private static let versionLimit = 64
    /// The reads that are under way at the same time.
    private static let keysInRead = 100

    func look() async throws -> Inquiry.Finding<TransactionResult> {
        let nested = transaction.success.compactMap { if case .transaction(let part) = $0 { part } else { nil } }
        let parts = nested.isEmpty ? [transaction] : nested
        let keys = try await read(parts)
        var results: [TransactionResult] = []
        for part in parts {
            // All parts have the same revision. If this one has not been carried out yet, neither have the others.
            guard let result = try await result(of: part, keys) else { return .unchanged }
            results.append(result)
        }
        guard !nested.isEmpty else { return .done(results[0]) }
        var whole = TransactionResult()
        whole.succeeded = true
        whole.header.revision = results.map(\.header.revision).max() ?? .zero
        whole.outcomes = results.map { .transaction($0) }
        return .done(whole)
    }

    /// Reads the current keys of the transaction.
    private func read(_ parts: [Transaction]) async throws -> Keys {
        var names: Set<Key> = []
        for part in parts {
            for operation in part.success + part.failure {
                switch operation {
                case .put(let put): names.insert(Key(put.key))
                case .delete(let delete): names.insert(delete.range.start)
                case .range(let query): names.insert(query.range.start)
                case .transaction: break
                }
            }
        }
        let list = names.sorted()
        var found: Keys = [:]
        for first in stride(from: 0, to: list.count, by: Self.keysInRead) {
            let some = list[first..<min(first + Self.keysInRead, list.count)]
            for kv in try await KeyLookup(client).existing(some) { found[Key(kv.key)] = kv }
        }
        return found
    }

    // MARK: One transaction

    /// nil: it has not been carried out so far.
    private func result(of part: Transaction, _ keys: Keys) async throws -> TransactionResult? {
        var result = TransactionResult()
        result.succeeded = true
        for operation in part.success {
            let sign: Sign
            switch operation {
            case .put(let put): sign = try await self.sign(of: put, expected(Key(put.key), part), keys[Key(put.key)])
            case .delete(let delete): sign = self.sign(of: delete, expected(delete.range.start, part), keys[delete.range.start])
            case .range, .transaction: continue
            }
            switch sign {
            case .done(let written): result.header.revision = max(result.header.revision, written?.modRevision ?? .zero)
            case .unchanged: return nil
            case .refused: result.succeeded = false
            }
        }
        if result.succeeded {
            for operation in part.success { result.outcomes.append(try await outcome(of: operation, part, result.header.revision)) }
        } else {
            for case .range(let query) in part.failure {
                var range = RangeResult()
                range.kvs = keys[query.range.start].map { [$0] } ?? []
                result.outcomes.append(.range(range))
            }
        }
        return result
    }

    /// The revision that a condition requires for the key. Zero: the key must not exist. nil: there is no such condition.
    private func expected(_ key: Key, _ part: Transaction) -> Revision? {
        for comparison in part.comparisons where comparison.range == .single(key) && comparison.relation == .equal {
            switch comparison.target {
            case .modRevision(let revision): return revision
            case .version(0): return .zero
            default: continue
            }
        }
        return nil
    }

    private func sign(of put: PutCommand, _ expected: Revision?, _ now: KeyValue?) async throws -> Sign {
        if now?.modRevision ?? .zero == expected { return .unchanged }
        guard let now else {
            if expected == nil { return .unchanged }
            throw UnansweredWrite(isOpen: true, reason: "no answer came, and the key was deleted since")
        }
        let floor = max(expected ?? .zero, since)
        func isOurs(_ kv: KeyValue) -> Bool { (put.ignoresValue || kv.value == put.value) && (put.ignoresLease || kv.lease == put.lease) }
        var version = now
        for _ in 0..<Self.versionLimit {
            guard version.modRevision > floor else { break }
            if expected == nil, isOurs(version) { return .done(version) }
            let older = try await self.version(of: version.key, at: Revision(version.modRevision.rawValue - 1))
            guard let older, older.modRevision > floor else { return isOurs(version) ? .done(version) : expected == nil ? .unchanged : .refused }
            version = older
        }
        return expected == nil ? .unchanged : .refused
    }

    private func sign(of delete: DeleteCommand, _ expected: Revision?, _ now: KeyValue?) -> Sign {
        // The key was deleted, or created again.
        guard let now, now.createRevision <= max(expected ?? .zero, since) else { return .done(nil) }
        return expected == nil || now.modRevision == expected ? .unchanged : .refused
    }

    /// nil: the version did not exist, or is compacted.
    private func version(of key: [UInt8], at revision: Revision) async throws -> KeyValue? {
        do { return try await client.range(RangeQuery(.single(Key(key)), revision: revision)).kvs.first } catch let error as EtcdError where error.isService(.compacted) {
            return nil
        }
    }

    // MARK: The lost answer

    /// The answer of a successful operation: the key as it was before.
    /// - Parameter revision: of the writes. Zero: there were only deletions, whose revision is not known.
    private func outcome(of operation: Transaction.Operation, _ part: Transaction, _ revision: Revision) async throws -> Transaction.Outcome {
        func previous(_ key: Key) async throws -> KeyValue? {
            let expected = expected(key, part)
            if expected == .zero { return nil }
            let point = expected ?? (revision == .zero ? since : Revision(revision.rawValue - 1))
            return point == .zero ? nil : try await version(of: key.bytes, at: point)
        }
        switch operation {
        case .put(let put):
            var result = PutResult()
            if put.wantsPrevious { result.previous = try await previous(Key(put.key)) }
            return .put(result)
        case .delete(let delete):
            var result = DeleteResult()
            if let before = try await previous(delete.range.start) {
                result.deleted = 1
                if delete.wantsPrevious { result.previous = [before] }
            }
            return .delete(result)
        case .range, .transaction: return .range(RangeResult())
        }
    }
}
