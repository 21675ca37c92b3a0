import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel

/// Counts the changes of keys by prefix. A value without clock or I/O.
struct WriteTally {
    /// Prefixes and keys in one sample.
    private static let rows = 12
    private static let nameBytes = 200

    private var prefixes: [ArraySlice<UInt8>: WriteCount] = [:]
    private var keys: [ArraySlice<UInt8>: WriteCount] = [:]
    private(set) var events = 0
    private(set) var bytes = 0

    /// Two levels: `/registry/pods/`. For a key without a slash, its part before the first digit or separator.
    static func prefix(of key: [UInt8]) -> ArraySlice<UInt8> {
        let name = key.prefix(nameBytes), slashes = name.indices.dropFirst().lazy.filter { name[$0] == UInt8(ascii: "/") }
        if let last = Array(slashes.prefix(2)).last { return name[...last] }
        return name.prefix { !"0123456789:.".utf8.contains($0) }
    }

    /// - Parameter valueBytes: nil: a deletion.
    mutating func add(key: [UInt8], valueBytes: Int?, isNew: Bool) {
        var count = WriteCount(name: "")
        if let valueBytes {
            let size = Int64(key.count + valueBytes)
            (count.puts, count.created, count.bytes, count.replacedBytes) = (1, isNew ? 1 : 0, size, isNew ? 0 : size)
        } else {
            count.deletes = 1
        }
        prefixes[WriteTally.prefix(of: key), default: WriteCount(name: "")].add(count)
        keys[key.prefix(WriteTally.nameBytes), default: WriteCount(name: "")].add(count)
        (events, bytes) = (events + 1, bytes + key.count + (valueBytes ?? 0))
    }

    /// - Parameters:
    ///   - read: the revisions that were counted.
    ///   - revisions: all that the sample stands for.
    func sample(read: Int64, of revisions: Int64) -> WriteSample {
        func rows(_ counts: [ArraySlice<UInt8>: WriteCount], suffix: String) -> [WriteCount] {
            counts.map { name, count in
                var row = count.mapped { Int64((Double($0) * Double(revisions) / Double(max(1, read))).rounded()) }
                row.name = KeyNotation.write(name) + suffix
                return row
            }
        }
        var sample = WriteSample()
        (sample.revisions, sample.isEstimate) = (revisions, read < revisions)
        // A key that was seen once is not written often, whatever the scale.
        (sample.prefixes, sample.keys) = (rows(prefixes, suffix: "*"), rows(keys.filter { $0.value.writes > 1 }, suffix: ""))
        sample.trim(to: WriteTally.rows)
        return sample
    }
}

/// Reads the newest revisions every ten seconds, by a watch that begins in the past and ends at once. It reads a sample where there are many, so that neither the
/// cluster nor the recorder pays more for a busy cluster. Values arrive, and only their sizes are kept.
struct WriteSampler: Sendable {
    /// The most that one round reads.
    private static let revisionLimit: Int64 = 500
    private static let eventLimit: Int64 = 1_000
    private static let byteLimit: Int64 = 2 << 20
    /// etcd serves a watch of the past every 100 ms.
    private static let patience = Duration.seconds(2)
    private static let rangeLimit = 16

    let client: EtcdClient
    let scope: KeyScope
    let post: @Sendable (WriteSample) -> Void
    var period = Duration.seconds(10)
    /// More revisions than this in one round may come from `--bump-revision`, and not from writes.
    var jumpRevisions: Int64 = 100_000

    func run() async {
        var last: (revision: Revision, at: Int64)?, wanted: Int64 = 20
        while !Task.isCancelled {
            var sample = WriteSample()
            do {
                let (access, revision) = try await position(), now = Clock.monotonicNanoseconds(), before = last
                last = (revision, now)
                if let before {
                    // A restored cluster has lower revisions.
                    sample = try await read(access, revisions: max(0, revision.since(before.revision)), upTo: revision, wanted: &wanted)
                    sample.spanMilliseconds = (now - before.at) / 1_000_000
                }
                if let prefix = access.prefix { sample.failure = "only --prefix \(Format.text(prefix)) is watched" }
                if !access.isUnrestricted { sample.failure = "this user may read only \(Format.list(access.keys.intervals.prefix(3).map(\.text)))" }
            } catch {
                sample.failure = "they cannot be read (\(errorText(error)))"
            }
            if !Task.isCancelled, sample != WriteSample() { post(sample) }
            try? await Clock.sleep(for: period, tolerance: period / 10)
        }
    }

    private struct NoKeys: Error, CustomStringConvertible { let description = "this user may read no key" }

    /// The keys that may be read, and the newest revision.
    private func position() async throws -> (KeyAccess, Revision) {
        // The permissions may have changed.
        let access = scope.mayBeLimited ? try await scope.learn(insteadOf: scope.access) : scope.access
        guard let first = access.keys.intervals.first else { throw NoKeys() }
        let answer = try await client.range(RangeQuery(.single(Key(first.start.isEmpty ? [0] : first.start)), isSerializable: true, countOnly: true))
        return (access, answer.header.revision)
    }

    /// - Parameter wanted: the number of revisions to read. It is set for the next round, by the size of these.
    func read(
        _ access: KeyAccess, revisions: Int64, upTo end: Revision, wanted: inout Int64
    ) async throws -> WriteSample {
        if revisions > jumpRevisions, let first = access.keys.intervals.first {
            // The revisions that a restore has skipped are compacted, so this read throws.
            let key = Key(first.start.isEmpty ? [0] : first.start)
            let query = RangeQuery(.single(key), revision: end - revisions + 1, isSerializable: true, countOnly: true)
            _ = try await client.range(query)
        }
        var count = min(revisions, wanted), tally = WriteTally()
        guard count > 0 else { return WriteSample() }
        do {
            try await add(access, end - count + 1...end, to: &tally)
        } catch EtcdError.compacted(let revision) where revision < end {
            (count, tally) = (min(count, end.since(revision)), WriteTally())
            try await add(access, end - count + 1...end, to: &tally)
        }
        let byEvents = count * WriteSampler.eventLimit / Int64(max(1, tally.events)), byBytes = count * WriteSampler.byteLimit / Int64(max(1, tally.bytes))
        wanted = min(byEvents, byBytes).clamped(to: 1...WriteSampler.revisionLimit)
        return tally.sample(read: count, of: revisions)
    }

    private func add(_ access: KeyAccess, _ revisions: ClosedRange<Revision>, to tally: inout WriteTally) async throws {
        for event in try await events(access, revisions) {
            tally.add(key: event.kv.key, valueBytes: event.kind == .put ? event.kv.value.count : nil, isNew: event.isCreation)
        }
    }

    func events(_ access: KeyAccess, _ revisions: ClosedRange<Revision>) async throws -> [WatchEvent] {
        let streams = access.keys.intervals.prefix(WriteSampler.rangeLimit).map { client.watch(WatchQuery($0.range, startRevision: revisions.lowerBound)) }
        // The last revision may have changed no key of a range, so only the time ends its watch.
        async let _ = {
            guard (try? await Clock.sleep(for: WriteSampler.patience)) != nil else { return }
            for stream in streams { stream.cancel() }
        }()
        defer { for stream in streams { stream.cancel() } }
        let events = try await withThrowingTaskGroup(of: [WatchEvent].self) { group in
            for stream in streams { group.addTask { try await WriteSampler.events(of: stream, upTo: revisions.upperBound) } }
            return try await group.reduce(into: []) { $0 += $1 }
        }
        // Every revision changes a key.
        if access.isAll, events.last?.kv.modRevision != revisions.upperBound { throw TooSlow() }
        return events
    }

    private struct TooSlow: Error, CustomStringConvertible { let description = "the watch did not deliver them in time" }

    private static func events(of stream: WatchStream, upTo end: Revision) async throws -> [WatchEvent] {
        var events: [WatchEvent] = []
        for try await batch in stream {
            events += batch.events.prefix { $0.kv.modRevision <= end }
            if batch.events.last?.kv.modRevision ?? 0 >= end { break }
        }
        return events
    }
}
