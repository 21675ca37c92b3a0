import Algorithms
import QuarterdeckModel

/// A metric over time: every second of the last eight minutes, and every five seconds of the last hour. Seconds without
/// data have no slot.
package struct LatencySeries: Hashable, Sendable {
    package struct Slot: Hashable, Sendable {
        /// Seconds since 1970 of its start.
        package var second: Int64
        package var histogram: LatencyHistogram
        /// nil: not known exactly.
        package var maximum: Int?
        package var failed = 0
        package var bytes = 0
        /// The seconds in which its records were collected, up to and including its own.
        package var span: Int64 = 1

        /// Drops the other histogram if its bounds differ.
        package mutating func add(_ other: Slot) {
            if histogram.total == 0 { histogram = other.histogram } else { histogram.add(other.histogram) }
            if let theirs = other.maximum { maximum = max(theirs, maximum ?? 0) }
            failed = min(failed + other.failed, Bounds.count.upperBound)
            bytes = min(bytes + other.bytes, Bounds.bytes.upperBound)
            span = max(span, other.span)
        }

        /// An estimate for our own buckets, and an upper bound for a server's.
        package func percentile(_ share: Double) -> Int? {
            (histogram.isRough ? histogram.quantile(share) : histogram.estimate(share)).map { min($0, maximum ?? $0) }
        }
    }

    package static let fineSeconds: Int64 = 480
    package static let coarseStep: Int64 = 5
    package static let coarseSeconds: Int64 = 3_600

    package private(set) var fine: [Slot] = []
    package private(set) var coarse: [Slot] = []

    package mutating func add(_ slot: Slot) {
        Self.add(slot, to: &fine, keep: Self.fineSeconds)
        var wide = slot
        wide.second -= slot.second % Self.coarseStep
        Self.add(wide, to: &coarse, keep: Self.coarseSeconds)
    }

    mutating func forget(before second: Int64) {
        fine.removeAll { $0.second < second }
        coarse.removeAll { $0.second < second }
    }

    private static func add(_ slot: Slot, to slots: inout [Slot], keep: Int64) {
        let place = slots.partitioningIndex { $0.second >= slot.second }
        if place < slots.count, slots[place].second == slot.second { return slots[place].add(slot) }
        slots.insert(slot, at: place)
        // After the clock was set back, the slots of the future go, too.
        if slots[slots.count - 1].second - slots[0].second > keep + keep / 4 {
            slots.removeAll { abs($0.second - slot.second) > keep / (place == 0 ? 2 : 1) }
        }
    }

    /// The slots that begin in a range of seconds. Those before the first fine one are coarse.
    package func slots(_ range: Range<Int64>) -> [Slot] {
        let parts = parts(range)
        return Array(parts.coarse) + parts.fine
    }

    /// Whether one of those slots has a record.
    package func hasRecords(in range: Range<Int64>) -> Bool {
        let parts = parts(range)
        return parts.fine.contains { $0.histogram.total > 0 } || parts.coarse.contains { $0.histogram.total > 0 }
    }

    private func parts(_ range: Range<Int64>) -> (coarse: ArraySlice<Slot>, fine: ArraySlice<Slot>) {
        func part(_ list: [Slot], _ from: Int64, _ to: Int64) -> ArraySlice<Slot> {
            let start = list.partitioningIndex { $0.second >= from }
            return list[start..<max(start, list.partitioningIndex { $0.second >= to })]
        }
        guard let first = fine.first?.second, let oldest = coarse.first?.second else { return ([], []) }
        guard first - oldest >= Self.coarseStep else { return ([], part(fine, range.lowerBound, range.upperBound)) }
        let border = first - first % Self.coarseStep + Self.coarseStep
        let older = part(coarse, range.lowerBound, min(border, range.upperBound))
        return (older, part(fine, max(border, range.lowerBound), range.upperBound))
    }
}
