import Base
import QuarterdeckModel

/// The records of a histogram that are known to exceed a level. Its times are whole milliseconds.
struct HistogramTail {
    private(set) var count: Int = 0
    /// An estimate of their sum.
    private(set) var sum = TimeSpan.zero
    /// A lower bound.
    private(set) var longest = TimeSpan.zero

    init(_ histogram: LatencyHistogram?, above level: TimeSpan) {
        guard let histogram else { return }
        var microseconds: Double = 0
        for bucket in histogram.buckets where bucket.lower >= level {
            count += bucket.count
            let ends: TimeSpan = bucket.lower + (bucket.upper ?? bucket.lower)
            microseconds += Double(bucket.count) * Double(ends.microseconds) / 2
            longest = bucket.lower.truncated(to: .milliseconds(1))
        }
        sum = .milliseconds(Int64(min(microseconds, Double(histogram.sum.microseconds)) / 1_000))
    }

    /// `2 s` or `500 ms`, rounded down.
    static func text(atLeast time: TimeSpan) -> String {
        let step: TimeSpan = .milliseconds(time >= .seconds(1) ? 1_000 : time >= .milliseconds(100) ? 50 : 10)
        return Format.period(time.truncated(to: step))
    }
}

extension StallTotals {
    var uptime: TimeSpan? { uptimeMilliseconds.map(TimeSpan.milliseconds) }

    /// One sentence. nil: the member has never stalled.
    package func summary(of member: String) -> String? {
        let level: TimeSpan = DiskRule.stall
        let tails: [(noun: String, tail: HistogramTail)] = [
            ("fsync", HistogramTail(fsyncs, above: level)),
            ("backend commit", HistogramTail(commits, above: level)),
        ].filter { $0.tail.count > 0 }
        guard let longest = tails.map(\.tail.longest).max() else { return nil }
        let counts: String = Format.list(tails.map { Format.plural(Int64($0.tail.count), $0.noun) })
        let age: String = uptime.map { " \(Format.age($0)) ago" } ?? ""
        let worst: String = longest >= .seconds(1) ? ", the longest over \(HistogramTail.text(atLeast: longest))" : ""
        return "\(member) has had \(counts) of over \(Format.period(level)) since its start\(age)\(worst)."
    }
}
