import Base
import Raft
import Synchronization

/// A range of one segment that has consecutive entries of one term.
///
/// The range may also have other records, and entries that were overwritten. The last record for an index counts.
struct EntrySpan {
    var first: LogIndex
    var last: LogIndex
    var term: Term
    var segment: UInt64 = 0
    /// The seed of the segment's header checksums.
    var seed: UInt32 = 0
    var offset: Int
    var end: Int

    var bytes: Int { end - offset }
}

/// A sparse index of the entries' records, ascending by index and without gaps. It takes about 1 MB for 1 GiB of log.
struct EntrySpans {
    /// A span is at most this large, or one record. At each end, a read may take this much that it does not need.
    static let maxSpanBytes = 64 << 10

    private(set) var spans: [EntrySpan] = []

    /// Adds entries that were written after all others. They overwrite the entries from their first index on.
    mutating func add(_ span: EntrySpan) {
        while let newest = spans.last, newest.first >= span.first { spans.removeLast() }
        guard let newest = spans.last else { return spans.append(span) }
        let joins = newest.segment == span.segment && newest.term == span.term
        if joins, span.end - newest.offset <= Self.maxSpanBytes {
            spans[spans.count - 1].last = span.last
            spans[spans.count - 1].end = span.end
        } else {
            spans[spans.count - 1].last = span.first.previous
            spans.append(span)
        }
    }

    mutating func removeAll() { spans.removeAll(keepingCapacity: true) }

    mutating func removeSegments(before number: UInt64) {
        spans.removeFirst(spans.firstIndex { $0.segment >= number } ?? spans.count)
    }

    func storedLog(after start: LogPosition, through index: LogIndex) -> StoredLog {
        var stored = StoredLog(start: start)
        for span in spans where span.last > start.index {
            guard stored.last.index < index else { break }
            stored.extend(to: LogPosition(index: min(span.last, index), term: span.term), bytes: span.bytes)
        }
        return stored
    }

    /// The span that has the entry. A binary search.
    func span(of index: LogIndex) -> EntrySpan? {
        var low = 0
        var high = spans.count
        while low < high {
            let middle = (low + high) / 2
            if spans[middle].last >= index { high = middle } else { low = middle + 1 }
        }
        return low < spans.count && spans[low].first <= index ? spans[low] : nil
    }
}

/// The spans of the durable entries. The log's writer changes them, and its readers look them up.
///
/// The lock is never held across a call to the disk.
final class EntryLocations: Sendable {
    let spans: Mutex<EntrySpans>

    init(_ spans: EntrySpans) { self.spans = Mutex(spans) }
}
