import Base
import Client

/// A sample of a watched range at one revision. Every store with the same history has the same sample there.
///
/// A wiped or restored cluster keeps its ID, and may have passed the old revision before a watch reconnects. A server
/// then resumes the watch without an error.
package struct HistoryWitness: Sendable {
    /// One key is not enough: a heartbeat may write the same value at the same revision in both histories.
    package static let keyLimit = 8
    /// Larger values are not compared, so that a check downloads at most 64 KiB.
    package static let valueLimitBytes = 8 << 10

    /// One version of a key.
    private struct Sample {
        /// Its value is empty unless `hasValue` is set.
        private(set) var version: KeyValue
        let hasValue: Bool

        init(_ version: KeyValue, hasValue: Bool) {
            self.version = version
            self.hasValue = hasValue
            if !hasValue { self.version.value = [] }
        }

        /// Ignores the lease, which etcd 3.7 omits from a response without values.
        func matches(_ stored: KeyValue) -> Bool {
            stored.modRevision == version.modRevision && stored.createRevision == version.createRevision
                && stored.version == version.version && (!hasValue || stored.value == version.value)
        }
    }

    package let range: KeyRange
    package private(set) var revision: Revision
    /// The last keys that were put and still exist, the newest last. Before any put, the first key of the range.
    private var keys: [Sample] = []
    /// nil: the range could not be read.
    private var keyCount: Int64?
    private let comparesAllValues: Bool

    package var newestChange: Revision { keys.last?.version.modRevision ?? 0 }

    /// - Parameter revision: the one before the first event of the watch.
    /// - Parameter comparesAllValues: for a caller that downloads all values anyway. Otherwise a value is read only if
    ///   an event has shown that it is small.
    package init(
        of range: KeyRange, at revision: Revision, with client: EtcdClient, comparesAllValues: Bool = false
    ) async throws {
        self.range = range
        self.revision = revision
        self.comparesAllValues = comparesAllValues
        do {
            let query = RangeQuery(range, limit: 1, isSerializable: true, keysOnly: !comparesAllValues)
            let found = try await read(query, client)
            keys = (found?.kvs ?? []).map { Sample($0, hasValue: comparesAllValues) }
            keyCount = found?.count
        } catch let error as EtcdError where error.isService(.futureRev) {
            // The watch starts in the future, or the member lags. The first put gives a sample.
        }
    }

    /// - Parameter events: all events of the range after the last call, up to `revision`.
    package mutating func advance(by events: [WatchEvent], to revision: Revision) {
        for event in events {
            keys.removeAll { $0.version.key == event.kv.key }
            if event.kind == .put {
                if keys.count == Self.keyLimit { keys.removeFirst() }
                let isSmall = event.kv.value.count <= Self.valueLimitBytes
                keys.append(Sample(event.kv, hasValue: isSmall || comparesAllValues))
                if event.kv.version == 1 { keyCount? += 1 }
            } else {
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
        for key in keys.reversed() {
            let query = RangeQuery(.single(key.version.path), isSerializable: isSerializable, keysOnly: !key.hasValue)
            guard let found = try await read(query, client) else { break }
            guard let stored = found.kvs.first, key.matches(stored) else { return found.header }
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
