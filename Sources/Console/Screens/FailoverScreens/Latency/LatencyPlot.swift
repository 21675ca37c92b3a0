import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The heat map's data. It is computed with the diagnosis, so that a frame does not read the history.
struct LatencyPlot: Hashable, Sendable {
    struct Column: Hashable, Sendable {
        /// The share of its calls in each row, from the lowest up.
        var shares: [Double] = []
        /// The longest time that each row is known to have.
        var longest: [Int] = []
        var hasFailures = false
    }

    var scale = LogScale(covering: [])
    var columns: [Column] = []

    var isEmpty: Bool { columns.allSatisfy { $0.shares.isEmpty && !$0.hasFailures } }

    init() {}

    init(_ slots: [LatencySeries.Slot?], rows: Int) {
        let buckets: [[(times: ClosedRange<Int>, count: Int)]] = slots.map { $0.map(Self.buckets) ?? [] }
        scale = LogScale(covering: buckets.joined().flatMap { [$0.times.lowerBound, $0.times.upperBound] })
        for (slot, buckets) in zip(slots, buckets) {
            var column = Column(hasFailures: slot?.failed ?? 0 > 0)
            if rows > 0, !buckets.isEmpty {
                column.shares = Array(repeating: 0, count: rows)
                column.longest = Array(repeating: 0, count: rows)
            }
            let total = Double(buckets.reduce(0) { $0 + $1.count })
            for (times, count) in buckets where rows > 0 {
                let levels = scale.level(of: times.lowerBound, in: rows)...scale.level(of: times.upperBound, in: rows)
                for level in levels {
                    column.shares[level] += Double(count) / total / Double(levels.count)
                    column.longest[level] = max(column.longest[level], times.lowerBound)
                }
            }
            columns.append(column)
        }
    }

    /// One of our buckets counts at its middle. A server's is wide, and its calls are spread over it.
    private static func buckets(of slot: LatencySeries.Slot) -> [(times: ClosedRange<Int>, count: Int)] {
        let (histogram, isRough) = (slot.histogram, slot.histogram.isRough)
        // The mean is exact in any buckets.
        if isRough ? histogram.total == 1 : histogram.buckets.count == 1, let time = histogram.mean?.chartValue {
            return [(time...time, histogram.total)]
        }
        return histogram.buckets.map { bucket in
            let (lower, upper) = (bucket.lower.chartValue, (bucket.upper ?? bucket.lower).chartValue)
            // A server's first bucket begins at 0, and most of its calls are near the mean.
            let start = lower > 0 ? lower : min(upper / 2, (histogram.mean?.chartValue ?? 0) / 2)
            let middle = (lower + upper) / 2
            return (isRough ? start...upper : middle...middle, bucket.count)
        }
    }
}

extension TimeSpan {
    /// The charts' scales are in microseconds.
    var chartValue: Int { Int(microseconds) }
}
