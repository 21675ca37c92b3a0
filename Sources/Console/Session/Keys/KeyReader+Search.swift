import Algorithms
import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckValues

/// Searches run off the console's thread, also when the index has all names: ranking many keys takes seconds.
extension KeyReader {
    private struct Scan {
        /// Each report is a copy of the matches.
        static let reportInterval = Duration.milliseconds(100)

        let matcher: KeyMatcher
        var matches: KeyMatches
        let countsAll: Bool
        var count: Int64 = 0
        var reportedAt = Clock.uptime

        var hasEnough: Bool { matcher.isAscending && matches.isCut && !countsAll }

        mutating func test(_ key: KeySummary, value: [UInt8] = []) throws {
            try Task.checkCancellation()
            count += 1
            if let rank = matcher.rank(key, value: value) { matches.update(key, rank: rank) }
        }
    }

    /// Other tasks get the thread after so many names.
    private static let sliceCount = 1_000

    func search(_ id: RequestID, _ request: SearchRequest, isOld: Bool = false) async {
        do {
            let matcher = try KeyMatcher(request.pattern, below: request.prefix)
            let scan = try await within { access in
                let matches = matcher.emptyMatches(limit: request.limit)
                var scan = Scan(matcher: matcher, matches: matches, countsAll: request.countsAll)
                for part in access.keys.intervals.compactMap({ matcher.bounds?.intersection($0) }) {
                    var rest: KeyBounds? = part
                    for gap in request.skipsGaps ? [] : request.index?.missing(in: part) ?? [part] {
                        try await self.scanIndex(
                            KeyBounds(start: rest?.start ?? [], end: gap.start), id, request, &scan)
                        try await self.scanCluster(gap, id, request, isOld: isOld, &scan)
                        rest = gap.end.map { KeyBounds(start: $0, end: part.end) }
                    }
                    if let rest { try await self.scanIndex(rest, id, request, &scan) }
                }
                return scan
            }
            mailbox.post(.search(id, .found(scan.matches, scanned: scan.count, isFinished: true)))
        } catch is CancellationError {
            return
        } catch {
            mailbox.post(.search(id, .failed(errorText(error))))
        }
    }

    private func scanIndex(_ bounds: KeyBounds, _ id: RequestID, _ request: SearchRequest, _ scan: inout Scan)
        async throws
    {
        guard let keys = request.index?.keys else { return }
        for slice in keys.positions(in: bounds).chunks(ofCount: Self.sliceCount) where !scan.hasEnough {
            for position in slice { try scan.test(keys[position]) }
            report(&scan, id)
            await Task.yield()
        }
    }

    private func scanCluster(
        _ bounds: KeyBounds, _ id: RequestID, _ request: SearchRequest, isOld: Bool, _ scan: inout Scan
    ) async throws {
        let hasValues = request.pattern.isInValues
        let query = RangeQuery(bounds.range, revision: request.revision, isSerializable: isOld, keysOnly: !hasValues)
        var pages = SourcePages(source, query, pageSize: hasValues ? 10 : 2_000)
        while !scan.hasEnough, let page = try await pages.nextSized() {
            for kv in page {
                try scan.test(KeySummary(kv, valueSize: hasValues ? kv.value.count : nil), value: kv.value)
            }
            report(&scan, id)
        }
    }

    private func report(_ scan: inout Scan, _ id: RequestID) {
        guard Clock.uptime - scan.reportedAt >= Scan.reportInterval else { return }
        scan.reportedAt = Clock.uptime
        mailbox.post(.search(id, .found(scan.matches, scanned: scan.count, isFinished: false)))
    }
}
