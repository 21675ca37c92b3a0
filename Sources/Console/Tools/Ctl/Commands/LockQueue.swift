import Base
import Client

/// The queue of a lock or an election, kept by the client as etcdctl keeps it: a key for each lease, and the oldest key has its turn.
///
/// A wait in the server's Lock service would end with the member that was asked. This one continues at another member, and keeps its place.
struct LockQueue: Sendable {
    let key: [UInt8]
    private let prefix: KeyRange
    private let lease: LeaseID
    private let client: EtcdClient

    init(_ name: [UInt8], lease: LeaseID, client: EtcdClient) {
        let folder = name + [UInt8(ascii: "/")]
        key = folder + String(lease.rawValue, radix: 16).utf8
        prefix = .prefix(Key(folder))
        (self.lease, self.client) = (lease, client)
    }

    /// Joins the queue, and waits without a time limit until all older keys are gone.
    /// - Returns: a revision at which the key had its turn.
    /// - Throws: `EtcdError.leaseExpired` if the key is gone, too.
    func waitForTurn(value: [UInt8] = []) async throws -> Revision {
        // The comparison makes it safe to send the transaction again.
        let join = Transaction(if: [Comparison(.single(Key(key)), .equal, .createRevision(.zero))], then: [.put(PutCommand(key, value, lease: lease))])
        _ = try await client.persistently { try await client.txn(join) }
        let created = try await ownKey().created
        var hasWaited = false
        while case let older = try await newestKey(before: created), let key = older.kvs.first?.key {
            try await waitForDeletion(of: key, after: older.header.revision)
            hasWaited = true
        }
        let seen = try await ownKey().seen
        return hasWaited ? seen : created
    }

    private func ownKey() async throws -> (created: Revision, seen: Revision) {
        let result = try await client.persistently { try await client.range(RangeQuery(.single(Key(key)))) }
        guard let own = result.kvs.first else { throw EtcdError.leaseExpired(lease) }
        return (own.createRevision, result.header.revision)
    }

    private func newestKey(before created: Revision) async throws -> RangeResult {
        var query = RangeQuery(prefix, limit: 1)
        (query.order, query.target, query.maxCreateRevision) = (.descending, .createRevision, Revision(created.rawValue - 1))
        return try await client.persistently { try await client.range(query) }
    }

    /// Also returns if the history since `revision` was compacted. The caller reads the queue again in either case.
    private func waitForDeletion(of key: [UInt8], after revision: Revision) async throws {
        do {
            for try await batch in client.watch(WatchQuery(.single(Key(key)), startRevision: Revision(revision.rawValue + 1))) {
                if batch.events.contains(where: { $0.kind == .delete }) { return }
            }
        } catch EtcdError.compacted {}
        try Task.checkCancellation()
    }
}
