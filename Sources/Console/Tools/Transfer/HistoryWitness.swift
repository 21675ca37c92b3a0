import Base
import Client

/// A sample of a watched range at one revision. Every store with the same history has the same sample there.
///
/// A wiped or restored cluster keeps its ID, and may have passed the old revision before a watch reconnects. A server
/// then resumes the watch without an error.
package struct HistoryWitness: Sendable {
    package let range: KeyRange
    package private(set) var revision: Revision
    /// The last key that was put, or else the first of the range. nil: it was deleted, or the range was empty.
    package private(set) var key: KeyValue?
    /// nil: the range could not be read.
    private var keyCount: Int64?

    /// - Parameter revision: the one before the first event of the watch.
    package init(of range: KeyRange, at revision: Revision, with client: EtcdClient) async throws {
        (self.range, self.revision) = (range, revision)
        guard let found = try await read(RangeQuery(range, limit: 1), client) else { return }
        (key, keyCount) = (found.kvs.first, found.count)
    }

    /// - Parameter events: all events of the range after the last call, up to `revision`.
    package mutating func advance(by events: [WatchEvent], to revision: Revision) {
        for event in events {
            if event.kind == .put {
                key = event.kv
                if event.kv.createRevision == event.kv.modRevision { keyCount? += 1 }
            } else {
                if key?.key == event.kv.key { key = nil }
                keyCount? -= 1
            }
        }
        self.revision = max(self.revision, revision)
    }

    /// - Returns: the header of a response that contradicts the sample. nil: none does.
    package func contradiction(in client: EtcdClient) async throws -> ResponseHeader? {
        if let key, let found = try await read(RangeQuery(.single(key.path)), client),
            found.kvs.first?.modRevision != key.modRevision || found.kvs.first?.value != key.value
        {
            return found.header
        }
        guard let keyCount, let found = try await read(RangeQuery(range, countOnly: true), client) else { return nil }
        return found.count == keyCount ? nil : found.header
    }

    /// nil: the member does not show that revision to this user, which proves nothing.
    private func read(_ query: RangeQuery, _ client: EtcdClient) async throws -> RangeResult? {
        guard revision > 0 else { return nil }
        var query = query
        (query.revision, query.isSerializable) = (revision, true)
        do {
            return try await client.range(query)
        } catch let error as EtcdError where Self.refusals.contains(where: error.isService) {
            return nil
        }
    }

    private static let refusals: [ServiceError] = [.compacted, .futureRev, .permissionDenied, .corrupt]
}
