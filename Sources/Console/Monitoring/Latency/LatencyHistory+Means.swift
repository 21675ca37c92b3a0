import QuarterdeckModel

extension LatencyHistory {
    private struct Total {
        var second: Int64
        var microseconds: Int64
        var count: Int
    }

    /// The mean of each second that has records, oldest first. It costs a fraction of `slots`, which adds histograms.
    func means(_ keys: [LatencyKey], _ range: Range<Int64>) -> [Slowdown.Level] {
        var totals: [Total] = []
        for key in keys {
            guard let slots = series[key]?.slots(range), !slots.isEmpty else { continue }
            var merged: [Total] = []
            merged.reserveCapacity(max(totals.count, slots.count))
            var next = 0
            for slot in slots {
                while next < totals.count, totals[next].second < slot.second {
                    merged.append(totals[next])
                    next += 1
                }
                var total = Total(
                    second: slot.second, microseconds: slot.histogram.sumMicroseconds, count: slot.histogram.total)
                if next < totals.count, totals[next].second == slot.second {
                    let sum = total.microseconds + totals[next].microseconds
                    total.microseconds = min(sum, Bounds.spanMicroseconds.upperBound)
                    total.count += totals[next].count
                    next += 1
                }
                merged.append(total)
            }
            totals = merged + totals[next...]
        }
        return totals.compactMap { $0.count > 0 ? ($0.second, Int($0.microseconds / Int64($0.count))) : nil }
    }
}
