import QuarterdeckModel

/// A part of the calls' path, with its value before and now.
package struct LatencySuspect: Hashable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case network, disk
        /// The store's work: for writes, and for reads.
        case apply, read
        /// The wait until a member's process takes up a call.
        case process
        /// The round trip between this console and the cluster. Only the console's own calls wait for it.
        case link = "my link"
        /// It is not a time, and so has no share.
        case load
    }

    package var kind: Kind
    /// The members that it was measured on: `n1 → n2, n3`. Empty if it cannot be measured.
    package var owner = ""
    /// The part in a sentence: `the disk of n1`.
    package var phrase = ""
    /// The series of its metric.
    package var keys: [LatencyKey] = []
    /// Microseconds, or for the load a number a second.
    package var before: Int?
    package var now: Int?
    /// Why it has no value, or why its value proves nothing.
    package var gap: String?
    /// Its share of the time that the calls take longer. Above 0 only if its own value has grown.
    package var percent = 0
    /// The part of each measurement that is the console's own round trip.
    var linkMicroseconds = 0

    package var hasGrown: Bool { gap == nil && Self.hasGrown(before, now, by: kind == .load ? 2 : 500) }

    /// By half, and by more than noise.
    static func hasGrown(_ before: Int?, _ now: Int?, by least: Int = 500) -> Bool {
        guard let before, let now else { return false }
        return now - before >= max(least, before / 2)
    }

    /// Its value in one slot of its series.
    package func value(of slot: LatencySeries.Slot) -> Int? {
        if kind == .load { return slot.histogram.total / Int(slot.span) }
        return kind == .network ? slot.floor : slot.histogram.mean.map { max(0, $0 - linkMicroseconds) }
    }
}

extension LatencySeries.Slot {
    /// A slow link delays every call, and a busy member only some. So the quickest calls measure the link.
    var floor: Int? { histogram.estimate(0.1) }
}
