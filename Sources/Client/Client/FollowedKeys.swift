import Base
import Logging

/// The keys of a range at one revision, and how they came to differ from those before.
public struct FollowedKeys: Sendable {
    /// All keys of the range.
    public fileprivate(set) var entries: [Key: KeyValue] = [:]
    /// The changes since the element before, in the order of the revisions. At first every key is a put. Applied one after the other, the changes of all
    /// elements give `entries`. `previous` is what the key was before.
    public fileprivate(set) var changes: [WatchEvent] = []
    /// The keys are as they were then.
    public fileprivate(set) var revision = Revision.zero
    /// False: no member reports changes at present, so `entries` may be out of date.
    public fileprivate(set) var isConnected = true

    /// One key; nil when it does not exist.
    public subscript(_ key: String) -> KeyValue? { entries[Key(key)] }
    /// All keys in their order.
    public var kvs: [KeyValue] { entries.sorted { $0.key < $1.key }.map(\.value) }
}

/// The keys of a range: as they are, and then after each change. See `EtcdClient.follow`.
public struct FollowedRange: AsyncSequence, Sendable {
    /// All keys after a change.
    public typealias Element = FollowedKeys
    let client: EtcdClient
    let range: KeyRange
    let options: CallOptions
    var waitsForCluster = false

    /// Begins with the keys as they are now.
    public func makeAsyncIterator() -> Iterator { Iterator(followed: self) }

    /// Reads the keys, then their changes.
    public struct Iterator: AsyncIteratorProtocol, Sendable {
        private let followed: FollowedRange
        private var keys: FollowedKeys?
        private var watch: WatchStream.Iterator?
        private var failures = 0

        fileprivate init(followed: FollowedRange) { self.followed = followed }

        /// Waits for the next change. Throws when the cluster refuses to show the keys. Without `waitsForCluster` it
        /// also throws when the first read gets no answer.
        public mutating func next() async throws -> FollowedKeys? {
            while true {
                if var changes = watch {
                    do {
                        guard let batch = try await changes.next() else { return nil }
                        watch = changes
                        if batch.isMemberBehind, await mayBeRestored(before: batch.nextRevision) { watch = nil }
                        if take(batch) { return keys }
                    } catch EtcdError.compacted {
                        watch = nil
                    }
                } else if try await read() {
                    return keys
                }
            }
        }

        /// A member that lags catches up, but a restored cluster uses its revisions again. A linearizable read shows
        /// which it is. If the read fails, all keys are read again.
        private func mayBeRestored(before next: Revision) async -> Bool {
            let query = RangeQuery(followed.range, countOnly: true)
            guard let now = try? await followed.client.range(query, options: followed.options) else { return true }
            return WatchCursor.after(now.header.revision) < next
        }

        /// False when nothing is new.
        private mutating func take(_ batch: WatchBatch) -> Bool {
            if let isConnected = batch.isConnected { return setConnected(isConnected) }
            guard let last = batch.events.last, var now = keys else { return false }
            // The only owner of the entries changes them in place.
            keys = nil
            now.changes = []
            for var event in batch.events {
                let key = Key(event.kv.key)
                event.previous = now.entries[key]
                now.entries[key] = event.kind == .put ? event.kv : nil
                now.changes.append(event)
            }
            now.revision = last.kv.modRevision
            keys = now
            return true
        }

        private mutating func setConnected(_ isConnected: Bool) -> Bool {
            guard keys?.isConnected == !isConnected else { return false }
            keys?.isConnected = isConnected
            keys?.changes = []
            return true
        }

        /// Reads all keys, at first and after changes were compacted away before they came. False when there is nothing new yet.
        private mutating func read() async throws -> Bool {
            var found = FollowedKeys()
            do {
                for try await page in followed.client.pages(RangeQuery(followed.range), options: followed.options) {
                    if found.revision == .zero { found.revision = page.header.revision }
                    for kv in page.kvs { found.entries[Key(kv.key)] = kv }
                }
            } catch let error as EtcdError {
                // A compaction came between two pages.
                if error.isService(.compacted) { return false }
                guard keys != nil || followed.waitsForCluster, error.isAccident else { throw error }
                followed.client.configuration.logger.warning("keys not read", metadata: ["reason": "\(error)"])
                if setConnected(false) { return true }
                failures += 1
                try await followed.client.pause(after: failures)
                return false
            }
            failures = 0
            found.changes = found.differences(from: keys?.entries ?? [:])
            keys = found
            var query = WatchQuery(followed.range, startRevision: found.revision.next)
            (query.reportsConnection, query.reportsMemberBehind) = (true, true)
            watch = followed.client.watch(query, options: followed.options).makeAsyncIterator()
            return true
        }
    }
}

extension FollowedKeys {
    /// Deletions first: their revisions are lost.
    fileprivate func differences(from old: [Key: KeyValue]) -> [WatchEvent] {
        let deletions = old.filter { entries[$0.key] == nil }.sorted { $0.key < $1.key }
            .map { WatchEvent(kind: .delete, kv: KeyValue(key: $0.key.bytes, modRevision: revision), previous: $0.value) }
        // A restored cluster uses its revisions again, for other values.
        let puts = entries.filter { old[$0.key] != $0.value }
            .sorted { ($0.value.modRevision, $0.key) < ($1.value.modRevision, $1.key) }
            .map { WatchEvent(kind: .put, kv: $0.value, previous: old[$0.key]) }
        return deletions + puts
    }
}

extension EtcdClient {
    /// The keys of a range: as they are, then as they are after each change. For settings, lists of services and caches:
    ///
    ///     for try await settings in client.follow(prefix: "config/") { apply(settings["config/colour"]?.valueText) }
    ///
    /// Recovers by itself: after broken connections, and when changes were compacted away before they came. `changes` then has the difference.
    /// It also reads the keys again after a restore, if the cluster is still below the revision that it had reached.
    public func follow(_ range: KeyRange, options: CallOptions = CallOptions()) -> FollowedRange { FollowedRange(client: self, range: range, options: options) }

    /// The keys that begin with `prefix`: as they are, then as they are after each change.
    public func follow(prefix: String, options: CallOptions = CallOptions()) -> FollowedRange { follow(.prefix(Key(prefix)), options: options) }

    /// The same, with a choice for a program that starts before its cluster.
    /// - Parameter waitsForCluster: repeat the first read until a member answers, and log each failure. false: the
    ///   sequence throws after the time limit of one call.
    public func follow(_ range: KeyRange, waitsForCluster: Bool, options: CallOptions = .init()) -> FollowedRange {
        FollowedRange(client: self, range: range, options: options, waitsForCluster: waitsForCluster)
    }

    /// The same for the keys that begin with `prefix`.
    public func follow(prefix: String, waitsForCluster: Bool, options: CallOptions = .init()) -> FollowedRange {
        follow(.prefix(Key(prefix)), waitsForCluster: waitsForCluster, options: options)
    }
}
