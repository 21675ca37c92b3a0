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
        do {
            let found = try await read(RangeQuery(range, limit: 1, isSerializable: true), client)
            (key, keyCount) = (found?.kvs.first, found?.count)
        } catch let error as EtcdError where error.isService(.futureRev) {
            // The watch starts in the future, or the member lags. The first put gives a sample.
        }
    }

    /// - Parameter events: all events of the range after the last call, up to `revision`.
    package mutating func advance(by events: [WatchEvent], to revision: Revision) {
        for event in events {
            if event.kind == .put {
                key = event.kv
                if event.kv.version == 1 { keyCount? += 1 }
            } else {
                if key?.key == event.kv.key { key = nil }
                keyCount? -= 1
            }
        }
        self.revision = max(self.revision, revision)
    }

    /// - Returns: the header of a response that contradicts the sample. nil: none does.
    package func contradiction(in client: EtcdClient) async throws -> ResponseHeader? {
        do {
            return try await compare(with: client, isSerializable: true)
        } catch let error as EtcdError where error.isService(.futureRev) {
            // The member lags, or the cluster went back.
            let header = try await client.range(RangeQuery(.single(range.start), countOnly: true)).header
            return header.revision < revision ? header : try await compare(with: client, isSerializable: false)
        }
    }

    private func compare(with client: EtcdClient, isSerializable: Bool) async throws -> ResponseHeader? {
        if let key, let found = try await read(RangeQuery(.single(key.path), isSerializable: isSerializable), client),
            found.kvs.first?.modRevision != key.modRevision || found.kvs.first?.value != key.value
        {
            return found.header
        }
        let count = RangeQuery(range, isSerializable: isSerializable, countOnly: true)
        guard let keyCount, let found = try await read(count, client) else { return nil }
        return found.count == keyCount ? nil : found.header
    }

    /// nil: the member does not show that revision to this user, which proves nothing.
    private func read(_ query: RangeQuery, _ client: EtcdClient) async throws -> RangeResult? {
        guard revision > 0 else { return nil }
        var query = query
        query.revision = revision
        do {
            return try await client.range(query)
        } catch let error as EtcdError where Self.refusals.contains(where: error.isService) {
            return nil
        }
    }

    private static let refusals: [ServiceError] = [.compacted, .permissionDenied, .corrupt]
}
