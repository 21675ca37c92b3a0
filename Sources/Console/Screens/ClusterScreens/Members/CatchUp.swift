import QuarterdeckModel
import QuarterdeckMonitoring

/// The progress of a learner in the last seconds.
struct CatchUp: Hashable, Sendable {
    static let readyPercent = Promotion.readyPercent
    private static let windowLength: TimeSpan = .seconds(10)

    private struct Sample: Hashable {
        var at: Moment
        var applied: UInt64
        var newest: UInt64
    }

    private var samples: [Sample] = []

    mutating func observe(applied: UInt64, newest: UInt64, at now: Moment) {
        if let last = samples.last, last.applied == applied, last.newest == newest { return }
        samples.append(Sample(at: now, applied: applied, newest: newest))
        samples.removeAll { now.since($0.at) > CatchUp.windowLength }
    }

    /// The time until it has the whole log, if both continue as in the last seconds. nil: not known, or never.
    var millisecondsLeft: Int64? {
        guard let first = samples.first, let last = samples.last, last.at > first.at, last.newest > last.applied else { return nil }
        let before = Int64(clamping: first.newest) - Int64(clamping: first.applied), behind = Int64(clamping: last.newest) - Int64(clamping: last.applied)
        guard before > behind else { return nil }
        return Int64(min(Double(behind) * Double(last.at.since(first.at).milliseconds) / Double(before - behind), 1e12))
    }
}
