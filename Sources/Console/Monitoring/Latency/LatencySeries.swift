import Base
import Algorithms
import QuarterdeckModel

/// A metric over time: every second of the last eight minutes, and every five seconds of the last hour. Seconds without
/// data have no slot.
package struct LatencySeries: Hashable, Sendable {
    package struct Slot: Hashable, Sendable {
        package var second: Second
        package var histogram: LatencyHistogram
        /// nil: not known exactly.
        package var maximum: TimeSpan?
        package var failed = 0
        package var bytes = 0
        /// The whole seconds in which its records were collected, up to and including its own.
        package var span = TimeSpan.seconds(1)

        package var firstSecond: Second { second.next.earlier(by: span) }

        /// Drops the other histogram if its bounds differ.
        package mutating func add(_ other: Slot) {
            if histogram.total == 0 { histogram = other.histogram } else { histogram.add(other.histogram) }
            if let theirs = other.maximum { maximum = max(theirs, maximum ?? .zero) }
            failed = min(failed + other.failed, Bounds.count.upperBound)
            bytes = min(bytes + other.bytes, Bounds.bytes.upperBound)
            span = max(span, other.span)
        }

        /// An estimate for our own buckets, and an upper bound for a server's.
        package func percentile(_ share: Double) -> TimeSpan? {
            (histogram.isRough ? histogram.upperBound(share) : histogram.estimate(share)).map { min($0, maximum ?? $0) }
        }
    }

    package static let fineSpan = TimeSpan.minutes(8)
    package static let coarseStep = TimeSpan.seconds(5)
    package static let coarseSpan = TimeSpan.minutes(60)

    package private(set) var fine: [Slot] = []
    package private(set) var coarse: [Slot] = []

    package mutating func add(_ slot: Slot) {
        Self.add(slot, to: &fine, keep: Self.fineSpan)
        var wide = slot
        wide.second = slot.second.aligned(to: Self.coarseStep)
        Self.add(wide, to: &coarse, keep: Self.coarseSpan)
    }

    mutating func forget(before second: Second) {
        fine.removeAll { $0.second < second }
        coarse.removeAll { $0.second < second }
    }

    private static func add(_ slot: Slot, to slots: inout [Slot], keep: TimeSpan) {
        let place = slots.partitioningIndex { $0.second >= slot.second }
        if place < slots.count, slots[place].second == slot.second { return slots[place].add(slot) }
        slots.insert(slot, at: place)
        // After the clock was set back, the slots of the future go, too.
        if slots[slots.count - 1].second.since(slots[0].second) > keep + keep / 4 {
            slots.removeAll { $0.second.since(slot.second).magnitude > keep / (place == 0 ? 2 : 1) }
        }
    }

    /// The slots that begin in a range of seconds. Those before the first fine one are coarse.
    package func slots(_ range: Range<Second>) -> [Slot] {
        let parts = parts(range)
        return Array(parts.coarse) + parts.fine
    }

    /// Whether one of those slots has a record.
    package func hasRecords(in range: Range<Second>) -> Bool {
        let parts = parts(range)
        return parts.fine.contains { $0.histogram.total > 0 } || parts.coarse.contains { $0.histogram.total > 0 }
    }

    private func parts(_ range: Range<Second>) -> (coarse: ArraySlice<Slot>, fine: ArraySlice<Slot>) {
        func part(_ list: [Slot], _ from: Second, _ to: Second) -> ArraySlice<Slot> {
            let start = list.partitioningIndex { $0.second >= from }
            return list[start..<max(start, list.partitioningIndex { $0.second >= to })]
        }
        guard let first = fine.first?.second, let oldest = coarse.first?.second else { return ([], []) }
        guard first.since(oldest) >= Self.coarseStep else {
            return ([], part(fine, range.lowerBound, range.upperBound))
        }
        let border = first.aligned(to: Self.coarseStep).later(by: Self.coarseStep)
        let older = part(coarse, range.lowerBound, min(border, range.upperBound))
        return (older, part(fine, max(border, range.lowerBound), range.upperBound))
    }
}
