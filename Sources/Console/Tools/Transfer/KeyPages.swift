import Base
import Client
import QuarterdeckModel
import QuarterdeckPlatform

/// Keys of a cluster in ascending order, page by page, all as they were at one revision.
///
/// The size of a page goes by what the last one weighed: pages are large, since etcd counts the whole rest of a range for each, but
/// large values come one by one. A page that is heavier than the client takes is asked for again in half, so memory is bounded whatever is in the cluster.
package struct KeyPages {
    private let client: EtcdClient
    private let keysOnly: Bool
    /// What is left, the next one last.
    private var left: [KeyBounds]
    private var limit: Int64 = 256
    /// Of all keys; `.zero` until the first page has come.
    package private(set) var revision: Revision
    package private(set) var cluster: UInt64 = 0
    /// Keys in the ranges that were begun, as the cluster counts them.
    package private(set) var counted: Int64 = 0
    private var isAtBeginning = true

    /// What the client is to be made with, as `maximumAnswerBytes`.
    package static let answerLimitBytes = 32 << 20
    private static let pageBytes = 8 << 20
    private static let limits: ClosedRange<Int64> = 1...10_000
    /// So many of etcd's largest values take 96 MiB.
    private static let singleKeyLimit = 64
    private static let timeout = TimeSpan.seconds(30)

    /// - Parameters:
    ///   - ranges: disjoint and ascending.
    ///   - revision: `.zero`: now.
    package init(_ client: EtcdClient, _ ranges: [KeyBounds], revision: Revision = .zero, keysOnly: Bool = false) {
        self.client = client
        self.revision = revision
        self.keysOnly = keysOnly
        left = ranges.reversed()
    }

    /// nil: that was all. Throws `ServiceError.compacted` when the revision is gone.
    package mutating func next() async throws -> [KeyValue]? {
        while let range = left.last {
            if range.isOneKey, isAtBeginning, revision != .zero, cluster != 0 {
                let found = try await nextSingleKeys()
                if found.isEmpty { continue }
                return found
            }
            let query = RangeQuery(range.range, limit: limit, revision: revision, keysOnly: keysOnly)
            let page: RangeResult
            // A cluster that nobody has reached yet is not waited for so long.
            let options = CallOptions(timeout: cluster == 0 ? nil : client.configuration.timeout(usually: Self.timeout))
            do { page = try await client.range(query, options: options) } catch let error as EtcdError where limit > 1 && error.exceedsMessageLimit {
                limit = max(1, limit / 4)
                continue
            }
            if revision == .zero { revision = page.header.revision }
            cluster = page.header.clusterID.rawValue
            if isAtBeginning { counted += page.count }
            isAtBeginning = false
            if page.more, let last = page.kvs.last {
                left[left.count - 1].start = last.key + [0]
            } else {
                left.removeLast()
                isAtBeginning = true
            }
            if page.kvs.isEmpty { continue }
            let bytes = page.kvs.reduce(0) { $0 + $1.key.count + $1.value.count + 32 }
            limit = min(Int64(KeyPages.pageBytes / max(1, bytes / page.kvs.count)), limit * 4).clamped(to: KeyPages.limits)
            return page.kvs
        }
        return nil
    }

    /// Marked keys are a range each. They share a round trip.
    private mutating func nextSingleKeys() async throws -> [KeyValue] {
        let keys = left.suffix(min(Int(limit), Self.singleKeyLimit)).reversed().prefix(while: \.isOneKey)
        let found = try await KeyLookup(client, at: revision, keysOnly: keysOnly).existing(keys.map { Key($0.start) })
        left.removeLast(keys.count)
        counted += Int64(found.count)
        return found
    }
}
