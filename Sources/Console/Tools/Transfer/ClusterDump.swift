import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem

/// Takes keys out of a cluster, all as they were at one revision.
package struct ClusterDump: Sendable {
    /// Disjoint and ascending.
    package var ranges: [KeyBounds]
    package var filter: KeyFilter?
    /// As the keys were then; `.zero`: now.
    package var revision = Revision.zero

    package struct Report: Hashable, Sendable {
        package var keys = 0
        /// Of keys and values.
        package var bytes = 0
        package var cluster: UInt64 = 0
        package var revision: Int64 = 0
        /// How often the beginning was thrown away, since its revision was compacted.
        package var restarts = 0
        package var leased = 0
    }

    package struct Progress: Sendable {
        package var keys: Int
        package var total: Int
        package var bytes: Int
    }

    package init(ranges: [KeyBounds]) { self.ranges = ranges }

    /// How often the dump starts again after a compaction of its revision, if its sink allows that. Then it fails.
    private static let restartLimit = 2

    /// What all keys begin with, up to a slash: a tree of files leaves it out. Where everything is asked for, the cluster tells.
    package func folder(_ client: EtcdClient) async throws -> [UInt8] {
        let folder = KeySelection.folder(ranges)
        guard folder.isEmpty, ranges.count == 1, ranges[0].start.isEmpty, ranges[0].end == nil else { return folder }
        // The two requests do not share a revision, which a compaction could take away.
        for outside in [KeyRange.bounded(start: Key([0]), end: Key("/")), .from(Key("0"))] {
            let found = try await client.range(RangeQuery(outside, revision: revision, countOnly: true))
            if found.count > 0 { return [] }
        }
        return Array("/".utf8)
    }

    /// - Throws: `CommandFailure`, `EtcdError`, `CancellationError`. The sink is abandoned then.
    package func run(_ client: EtcdClient, into sink: any DumpSink, progress: (Progress) -> Void) async throws -> Report {
        do {
            var report = Report()
            while !(try await read(client, into: sink, &report, progress)) {
                try sink.startOver()
                report = Report(restarts: report.restarts + 1)
            }
            return report
        } catch {
            sink.abandon()
            throw error
        }
    }

    /// - Returns: false to begin again.
    private func read(_ client: EtcdClient, into sink: any DumpSink, _ report: inout Report, _ progress: (Progress) -> Void) async throws -> Bool {
        var pages = KeyPages(client, filter?.narrowed(ranges) ?? ranges, revision: revision)
        /// Includes the keys that the filter leaves out.
        var readCount = 0
        var leases = LeaseTerms(client)
        var hasBegun = false
        func begin() throws {
            if hasBegun { return }
            hasBegun = true
            (report.cluster, report.revision) = (pages.cluster, pages.revision.rawValue)
            var head = DumpHead(cluster: report.cluster, revision: report.revision, ranges: ranges)
            if filter != nil { (head.ranges, head.version) = ([], .filtered) }
            try sink.begin(head)
        }
        while true {
            try Task.checkCancellation()
            let page: [KeyValue]
            do {
                guard let next = try await pages.next() else { break }
                page = next
            } catch let error as EtcdError where error.isService(.compacted) {
                guard revision == .zero, pages.revision != .zero else {
                    throw CommandFailure(description: "revision \(pages.revision.rawValue) was compacted: the cluster has forgotten it")
                }
                if sink.canStartOver, report.restarts < ClusterDump.restartLimit { return false }
                throw CommandFailure(
                    description: "the cluster compacted revision \(pages.revision.rawValue) while its keys were read. "
                        + (sink.canStartOver
                            ? "Nothing was written: try again, or name fewer keys"
                            : "The output is incomplete: try again, or write to a file with --output"))
            }
            try begin()
            let chosen = page.passing(filter)
            let terms = try await leases.seconds(of: chosen)
            for pair in chosen {
                var record = TransferRecord(pair.key, pair.value)
                record.lease = pair.lease
                (record.createRevision, record.modRevision, record.version) = (pair.createRevision.rawValue, pair.modRevision.rawValue, pair.version)
                if pair.lease != .none {
                    record.leaseSeconds = terms[pair.lease]
                    report.leased += 1
                }
                try sink.add(record)
                report.bytes += pair.key.count + pair.value.count
            }
            report.keys += chosen.count
            readCount += page.count
            progress(Progress(keys: readCount, total: max(readCount, Int(pages.counted)), bytes: report.bytes))
        }
        try begin()
        // What the cluster counted at the same revision.
        guard Int64(readCount) == pages.counted else {
            throw CommandFailure(
                description: "the cluster has \(pages.counted) keys there and sent \(readCount): the dump is not whole")
        }
        try Task.checkCancellation()
        try sink.finish(DumpEnd(keys: report.keys))
        return true
    }
}

/// What leases last. Asked for once each, as long as there are not too many to remember.
package struct LeaseTerms {
    private let client: EtcdClient
    private var known: [LeaseID: Int64] = [:]
    private static let memoryLimit = 100_000
    private static let callsAtOnce = 128

    package init(_ client: EtcdClient) { self.client = client }

    /// Leases that have ended since are missing.
    package mutating func seconds(of page: [KeyValue]) async throws -> [LeaseID: Int64] {
        let wanted = Set(page.lazy.map(\.lease).filter { $0 != .none })
        if wanted.isEmpty { return [:] }
        var found = known.filter { wanted.contains($0.key) }
        let missing = wanted.subtracting(found.keys).sorted()
        let terms = try await missing.concurrentMap(width: Self.callsAtOnce) { [client] lease -> Int64 in
            // A user who may read keys may lack the permission for leases. The lease's time then stays unknown.
            do { return try await client.lease(lease).grantedSeconds } catch EtcdError.service(_) { return 0 }
        }
        for (lease, seconds) in zip(missing, terms) where seconds > 0 { found[lease] = seconds }
        if known.count + found.count > LeaseTerms.memoryLimit { known = [:] }
        known.merge(found) { $1 }
        return found
    }
}
