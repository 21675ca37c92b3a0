import Base
import Client
import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckValues

/// Compares the keys at two points. Both lists ascend, so that one pass finds all differences, whatever the size.
extension KeyReader {
    /// For each page, the server counts the rest of the range. Reading a million keys in small pages would take minutes.
    private static let comparedKeys: Int64 = 10_000, comparedBytes = 4 << 20
    /// Rewritten keys with at most so many others between them are read as one range.
    private static let runGap: Int = 16

    /// The keys of one side, with access to the next one.
    private struct Side {
        var pages: SourcePages
        var page: ArraySlice<KeyValue> = []

        init(_ source: any KeySource, _ range: KeyRange, at revision: Revision, keysOnly: Bool) {
            let query: RangeQuery = RangeQuery(range, revision: revision, keysOnly: keysOnly)
            pages = SourcePages(source, query, pageSize: keysOnly ? comparedKeys : 32)
        }

        mutating func first() async throws -> KeyValue? {
            if page.isEmpty, let next = try await pages.next() {
                page = next[...]
                pages.size = Int64(comparedBytes / max(1, next.sizeBytes / next.count)).clamped(to: 10...comparedKeys)
            }
            return page.first
        }

        /// Takes the lowest key of the two sides, from each side that has it.
        mutating func next(beside other: inout Side) async throws -> (old: KeyValue?, new: KeyValue?)? {
            let old: KeyValue? = try await first()
            let new: KeyValue? = try await other.first()
            guard old != nil || new != nil else { return nil }
            let order = old.map { old in new.map { compareBytes(old.key, $0.key) } ?? -1 } ?? 1
            return (order <= 0 ? page.popFirst() : nil, order >= 0 ? other.page.popFirst() : nil)
        }
    }

    func compare(_ id: RequestID, _ prefix: Key, _ from: KeyPoint, _ to: KeyPoint, _ limit: Int, _ filterText: String) async {
        let filter = Filter(filterText, for: .differences)
        let empty: DifferenceNews = DifferenceNews(found: [], counts: DifferenceCounts(), scanned: 0, isFinished: false)
        let post: @Sendable (DifferenceNews) -> Void = { [mailbox] news in mailbox.post(.differences(id, news)) }
        let prepare: @Sendable (String) -> Void = { text in post(DifferenceNews(found: [], counts: DifferenceCounts(), scanned: 0, isFinished: false, preparation: text)) }
        do {
            var opened: DifferenceNews = empty
            opened.snapshot = try await places.prepare(from, progress: prepare)
            if opened.snapshot != nil { post(opened) }
            try await within { access in
                // In one history, only a key with another revision can have another value.
                let keysOnly = if case (.revision, .revision) = (from, to) { !filter.needsValues } else { false }
                let (old, oldRevision) = try await self.places.source(of: from, own: self.source)
                let (new, newRevision) = try await self.places.source(of: to, own: self.source)
                // A mistyped name must not look like a directory from which all keys were deleted.
                if case .directory(let other, _) = from,
                    try await old.range(RangeQuery(.prefix(prefix), limit: 1, keysOnly: true)).kvs.isEmpty
                {
                    throw CommandFailure(description: "there is no key below \(Format.text(other))")
                }
                var news: DifferenceNews = empty
                (news.oldRevision, news.newRevision) = (oldRevision, newRevision)
                var found: [KeyDifference] = []
                var runs: [KeyBounds] = []

                func report() async throws {
                    try Task.checkCancellation()
                    let same: Set<Key> = try await Self.equalKeys(in: runs, old, new, at: news)
                    news.found = []
                    for difference in found where !same.contains(difference.key) {
                        if news.counts.sum < limit { news.found.append(difference) }
                        news.counts.count(difference.kind)
                    }
                    (found, runs) = ([], [])
                    post(news)
                }

                for part in access.parts(from: prefix, to: prefix.prefixEnd) {
                    var left: Side = Side(old, part.range, at: news.oldRevision, keysOnly: keysOnly)
                    var right: Side = Side(new, part.range, at: news.newRevision, keysOnly: keysOnly)
                    var gap: Int = Self.runGap
                    _ = try await left.first()
                    _ = try await right.first()
                    (news.oldRevision, news.newRevision) = (left.pages.revision, right.pages.revision)
                    while let (was, now) = try await left.next(beside: &right) {
                        news.scanned += 1
                        gap += 1
                        if keysOnly ? was?.modRevision != now?.modRevision : was?.value != now?.value {
                            let sides: [KeySummary?] = [was, now].map { side in
                                side.map { KeySummary($0, valueSize: keysOnly ? nil : $0.value.count) }
                            }
                            var difference: KeyDifference = KeyDifference(old: sides[0], new: sides[1])
                            difference.isFilteredOut = !filter.passes(
                                FilterRow(difference, isCopy: from.isDirectory, other: was?.value, present: now?.value))
                            found.append(difference)
                            if keysOnly, let key = was?.key, now != nil {
                                let start: [UInt8] = gap > Self.runGap ? key : runs.popLast()?.start ?? key
                                runs.append(KeyBounds(start: start, end: key + [0]))
                                gap = 0
                            }
                        }
                        if news.scanned % 4_096 == 0 { try await report() }
                    }
                }
                news.isFinished = true
                try await report()
            }
        } catch is CancellationError {
            return
        } catch {
            let failure = errorText(error)
            post(DifferenceNews(found: [], counts: DifferenceCounts(), scanned: 0, isFinished: true, failure: failure))
        }
    }

    /// The keys of these ranges that have the same value on both sides.
    private static func equalKeys(
        in ranges: [KeyBounds], _ old: any KeySource, _ new: any KeySource, at news: DifferenceNews
    ) async throws -> Set<Key> {
        let parts: [[Key]] = try await ranges.concurrentMap(width: 8) { bounds in
            var left: Side = Side(old, bounds.range, at: news.oldRevision, keysOnly: false)
            var right: Side = Side(new, bounds.range, at: news.newRevision, keysOnly: false)
            var keys: [Key] = []
            while let (was, now) = try await left.next(beside: &right) {
                if let was, was.value == now?.value { keys.append(was.path) }
            }
            return keys
        }
        return Set(parts.joined())
    }

    /// Reports the oldest revision that can be read.
    func survey() async {
        // Report only what is known. The next `survey` tries again.
        guard let key = access.keys.intervals.first?.range.start, let kept = try? await keptRevisions(reading: key)
        else { return }
        mailbox.post(.past(.kept(from: kept.lowerBound)))
    }

    func keptRevisions(reading key: Key) async throws -> ClosedRange<Revision> {
        let newest = try await source.range(RangeQuery(.single(key), countOnly: true)).header.revision
        let oldest = await source.oldestRevision(reading: key, verifies: true)
        return min(oldest, newest)...newest
    }
}
