import Base
import Client
import QuarterdeckModel
import QuarterdeckTransfer

/// Finds the effect of a change set's transaction that got no answer.
///
/// The condition of each key names the revision before the write, so only the first change after it can be ours.
struct TransactionTrace: Sendable {
    let client: EtcdClient
    let transaction: Transaction
    /// A revision that the cluster had before the transaction was sent.
    let since: Revision

    /// The state of one key, seen from its operation.
    private enum Sign: Equatable {
        /// With the revision of the write. It is zero for a deletion.
        case done(Revision)
        case unchanged
        /// Others changed the key first, so the condition cannot have held.
        case refused
    }

    /// For a key that other clients write all the time.
    private static let versionLimit = 64

    func look() async throws -> Inquiry.Finding<TransactionResult> {
        guard !transaction.comparisons.isEmpty else { return .hidden("other clients write the same keys") }
        var seen: [Key: Revision] = [:]
        for condition in transaction.comparisons {
            guard case .modRevision(let revision) = condition.target else { continue }
            if case .single(let key) = condition.range {
                seen[key] = revision
            } else if case .delete(let deletion)? = transaction.success.first, deletion.range == condition.range {
                return try await look(at: deletion.range, readAt: revision - 1)
            }
        }
        let present = try await KeyLookup(client).existing(seen.keys.sorted())
        var signs: [Sign] = []
        for operation in transaction.success {
            switch operation {
            case .put(let put):
                signs.append(try await sign(of: put, seen[Key(put.key)] ?? .zero, present.first { $0.key == put.key }))
            case .delete(let deletion):
                let key = deletion.range.start
                signs.append(sign(ofDeleting: seen[key] ?? .zero, present.first { $0.path == key }))
            case .range, .transaction: break
            }
        }
        var result = TransactionResult()
        if signs.contains(.refused) { return .done(result) }
        if signs.contains(.unchanged) { return .unchanged }
        result.succeeded = true
        for case .done(let revision) in signs { result.header.revision = max(result.header.revision, revision) }
        return .done(result)
    }

    /// The deletion of a range is done when none of its keys is left.
    private func look(at range: KeyRange, readAt revision: Revision) async throws -> Inquiry.Finding<TransactionResult>
    {
        var left = RangeQuery(range, limit: 1, keysOnly: true)
        left.maxCreateRevision = revision
        guard try await client.range(left).kvs.isEmpty else { return .unchanged }
        var deletion = DeleteResult()
        deletion.deleted = try await client.range(RangeQuery(range, revision: revision, countOnly: true)).count
        var result = TransactionResult()
        (result.succeeded, result.outcomes) = (true, [.delete(deletion)])
        return .done(result)
    }

    /// - Parameter seen: the revision that the condition requires. Zero: the key must not exist.
    private func sign(of put: PutCommand, _ seen: Revision, _ present: KeyValue?) async throws -> Sign {
        if present?.modRevision ?? .zero == seen { return .unchanged }
        guard var version = present else {
            throw UnansweredWrite(isOpen: true, reason: "no answer came, and the key was deleted since")
        }
        let floor = max(seen, since)
        for _ in 0..<Self.versionLimit {
            guard version.modRevision > floor else { return .refused }
            let query = RangeQuery(.single(version.path), revision: version.modRevision - 1)
            let isOurs = version.value == put.value && version.lease == put.lease
            do {
                guard let older = try await client.range(query).kvs.first, older.modRevision > floor else {
                    return isOurs ? .done(version.modRevision) : .refused
                }
                version = older
            } catch let error as EtcdError where error.isService(.compacted) {
                if isOurs { return .done(version.modRevision) }
                break
            }
        }
        throw UnansweredWrite(isOpen: true, reason: "no answer came, and other clients have written the key since")
    }

    private func sign(ofDeleting seen: Revision, _ present: KeyValue?) -> Sign {
        // The key was deleted, or created again.
        guard let present, present.createRevision <= max(seen, since) else { return .done(.zero) }
        return present.modRevision == seen ? .unchanged : .refused
    }
}
