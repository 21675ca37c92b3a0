import Algorithms
import QuarterdeckModel
import QuarterdeckWidgets

/// A histogram without its empty ends: a second's worth takes a tenth of the room.
package struct CompactHistogram: Hashable, Sendable {
    package var bounds: [Int]
    package var first: Int
    package var counts: [UInt32]
    package var sum: Int64
    /// nil: not known exactly.
    package var maximum: Int?

    init(_ full: LatencyHistogram, maximum: Int? = nil) {
        bounds = full.boundsMicroseconds
        sum = full.sumMicroseconds
        self.maximum = maximum
        let from = full.counts.firstIndex { $0 > 0 } ?? 0
        let to = full.counts.lastIndex { $0 > 0 } ?? -1
        first = from
        counts = from <= to ? full.counts[from...to].map { UInt32(clamping: $0) } : []
    }

    package mutating func add(_ other: CompactHistogram) {
        guard other.bounds == bounds, !other.counts.isEmpty else { return }
        if counts.isEmpty { (first, counts) = (other.first, []) }
        let from = min(first, other.first), to = max(first + counts.count, other.first + other.counts.count)
        var merged = [UInt32](repeating: 0, count: to - from)
        for (index, count) in counts.enumerated() { merged[first - from + index] = count }
        for (index, count) in other.counts.enumerated() { merged[other.first - from + index] &+= count }
        (first, counts) = (from, merged)
        sum += other.sum
        if let theirs = other.maximum { maximum = max(theirs, maximum ?? 0) }
    }

    package func add(to full: inout LatencyHistogram) {
        guard full.boundsMicroseconds == bounds else { return }
        for (index, count) in counts.enumerated() { full.counts[first + index] += Int(count) }
        full.sumMicroseconds += sum
    }

    package var total: Int { counts.reduce(0) { $0 + Int($1) } }

    package func quantile(_ share: Double) -> Int? {
        var full = LatencyHistogram(boundsMicroseconds: bounds)
        add(to: &full)
        return full.quantile(share)
    }
}

/// A figure over time: every second of the last eight minutes, and every five seconds of the last hour. Seconds without data have none.
package struct LatencySeries: Hashable, Sendable {
    package struct Slot: Hashable, Sendable {
        /// Seconds since 1970 of its start.
        package var second: Int64
        package var histogram: CompactHistogram
    }

    package static let fineSeconds: Int64 = 480
    package static let coarseStep: Int64 = 5
    static let coarseSeconds: Int64 = 3_600

    package private(set) var fine: [Slot] = []
    package private(set) var coarse: [Slot] = []

    package mutating func add(_ histogram: CompactHistogram, at moment: Moment) {
        let second = moment.milliseconds / 1_000
        LatencySeries.add(histogram, second, to: &fine, keep: LatencySeries.fineSeconds)
        LatencySeries.add(histogram, second - second % LatencySeries.coarseStep, to: &coarse, keep: LatencySeries.coarseSeconds)
    }

    private static func add(_ histogram: CompactHistogram, _ second: Int64, to slots: inout [Slot], keep: Int64) {
        if let last = slots.last, last.second >= second {
            // Nodes report several times a second. If the clock was set back, the newest slot gets the figures.
            if last.histogram.bounds == histogram.bounds { slots[slots.count - 1].histogram.add(histogram) }
            return
        }
        slots.append(Slot(second: second, histogram: histogram))
        if let first = slots.first, second - first.second > keep + keep / 4 { slots.removeAll { $0.second < second - keep } }
    }

    /// Slots that begin in [from, to), from the finer list where it reaches that far.
    package func slots(_ from: Int64, _ to: Int64, isFine: Bool) -> ArraySlice<Slot> {
        let list = isFine ? fine : coarse
        func place(_ second: Int64) -> Int { list.partitioningIndex { $0.second >= second } }
        let start = place(from)
        return list[start..<max(start, place(to))]
    }
}
