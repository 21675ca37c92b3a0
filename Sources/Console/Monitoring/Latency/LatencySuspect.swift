import Base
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
    package var before: TimeSpan?
    package var now: TimeSpan?
    /// The load has these instead: calls or writes a second.
    package var rateBefore: Int?
    package var rateNow: Int?
    /// Why it has no value, or why its value proves nothing.
    package var gap: String?
    /// Its share of the time that the calls take longer. Above 0 only if its own value has grown.
    package var percent = 0
    /// The part of each measurement that is the console's own round trip.
    var link = TimeSpan.zero

    /// A smaller growth is noise.
    static let leastGrowth = TimeSpan.microseconds(500)

    /// Whether both of its values are known.
    var isCompared: Bool { gap == nil && (before != nil && now != nil || rateBefore != nil && rateNow != nil) }

    package var hasGrown: Bool {
        guard gap == nil else { return false }
        guard let rateBefore, let rateNow else { return Self.hasGrown(before, now) }
        return rateNow - rateBefore >= max(2, rateBefore / 2)
    }

    /// By half, and by more than noise.
    static func hasGrown(_ before: TimeSpan?, _ now: TimeSpan?) -> Bool {
        guard let before, let now else { return false }
        return now - before >= max(leastGrowth, (before / 2).truncated(to: .microseconds(1)))
    }

    /// Its time in one slot of its series.
    package func time(in slot: LatencySeries.Slot) -> TimeSpan? {
        kind == .network ? slot.floor : slot.histogram.mean.map { max(.zero, $0 - link) }
    }
}

extension LatencySeries.Slot {
    /// A slow link delays every call, and a busy member only some. So the quickest calls measure the link.
    var floor: TimeSpan? { histogram.estimate(0.1) }
}
