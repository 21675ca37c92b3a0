import Base
import QuarterdeckModel

/// A part of the calls' path, with its value before and now.
package struct LatencySuspect: Hashable, Sendable {
    package enum Kind: String, CaseIterable, Sendable {
        case network, disk
        /// The store's work: for writes, and for reads.
        case apply, read
        /// The delay with which a member's process answers a probe.
        case process
        /// The waits of our nodes' threads for a core, and for each other.
        case core = "cpu wait"
        /// The round trip between this console and the cluster. Only the console's own calls wait for it.
        case link = "my link"
        /// Listed only for calls that have waited for an election.
        case election = "no leader"
        /// It is not a time, and so has no share.
        case load
    }

    package var kind: Kind
    /// Its time in one call of now. nil: it is not measured.
    package var time: TimeSpan?
    /// Whether this kind of call waits for it.
    package var isOnPath = false
    /// The members that it was measured on: `n1 → n2, n3`. Empty if it cannot be measured.
    package var owner = ""
    /// The part in a sentence: `the disk of n1`.
    package var phrase = ""
    /// The series of its metric.
    var keys: [LatencyKey] = []
    package var before: TimeSpan?
    package var now: TimeSpan?
    /// The load has these instead: calls or writes a second.
    package var rateBefore: Int?
    package var rateNow: Int?
    /// Why it has no value, or why its value proves nothing.
    package var gap: String?
    /// Its share of the time that the calls take longer. Above 0 only if its own value has grown.
    package var percent = 0
    /// A share that is too small to be named.
    var minorPercent = 0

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
}

extension LatencySeries.Slot {
    /// A slow link delays every call, and a busy member only some. So the quickest calls measure the link.
    var floor: TimeSpan? { histogram.estimate(0.1) }
}
