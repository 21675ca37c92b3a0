import Base
import QuarterdeckModel

/// The recent occurrences of one sign of trouble. Only a good observation separates two of them, because the exporter
/// does not see the time between its scrapes.
struct Occurrences: Sendable {
    struct Occurrence: Sendable {
        var from: Moment
        var until: Moment
        var stalled: TimeSpan
        /// A lower bound of the longest wait. 0: not measured.
        var longest = TimeSpan.zero
        /// The member's process was probed all the time, and responded quickly.
        var wasResponsive: Bool = false

        func overlaps(_ other: Occurrence) -> Bool { from <= other.until && other.from <= until }
    }

    /// One break of this length may be a part of an occurrence.
    private static let flicker = TimeSpan.seconds(2)
    private static let memory = TimeSpan.minutes(15)
    /// Enough for the whole memory at a period of 5 s.
    private static let limit: Int = 200

    private(set) var all: [Occurrence] = []
    /// The last observation was bad.
    private(set) var isOpen: Bool = false
    private var hasFlickered: Bool = false

    mutating func add(_ next: Occurrence) {
        defer { isOpen = true }
        let gap: TimeSpan = all.last.map { next.from.since($0.until) } ?? .forever
        guard isOpen || gap < .zero || gap < Self.flicker && !hasFlickered, var last = all.popLast() else {
            hasFlickered = false
            all = all.suffix(Self.limit - 1) + [next]
            return
        }
        hasFlickered = hasFlickered || !isOpen
        last.until = max(last.until, next.until)
        last.stalled = min(last.stalled + next.stalled, Self.memory)
        last.longest = max(last.longest, next.longest)
        last.wasResponsive = last.wasResponsive && next.wasResponsive
        all.append(last)
    }

    /// Takes a good observation.
    mutating func close() { isOpen = false }

    mutating func remove(where isUnwanted: (Occurrence) -> Bool) {
        if all.last.map(isUnwanted) == true { isOpen = false }
        all.removeAll(where: isUnwanted)
    }

    /// Also drops those in the future, after the clock was set back.
    mutating func forgetOld(at now: Moment) { remove { !(.zero..<Self.memory).contains(now.since($0.until)) } }

    /// The occurrences that make this a recurring problem now. Empty: it is not one.
    func recurring(at now: Moment) -> [Occurrence] {
        let long: [Occurrence] = longSeries(at: now)
        guard let start = [long.first?.from, frequentSeries(at: now).first?.from].compactMap(\.self).min() else {
            return []
        }
        return all.filter { $0.from >= start }
    }

    private func longSeries(at now: Moment) -> [Occurrence] {
        var series: [Occurrence] = []
        var keptUntil = Moment.epoch
        for next in all where next.stalled >= Thresholds.Recurrence.long {
            if let last = series.last,
                next.from.since(last.until) <= Thresholds.Recurrence.gap || next.from <= keptUntil
            {
                let kept: TimeSpan = Thresholds.Recurrence.kept(period: next.from.since(last.until))
                keptUntil = max(keptUntil, next.until.later(by: kept))
            } else {
                series = []
            }
            series.append(next)
        }
        return now < keptUntil ? series : []
    }

    private func frequentSeries(at now: Moment) -> [Occurrence] {
        let (count, window) = Thresholds.Recurrence.frequent
        let end: Int? = all.indices.dropFirst(count - 1).last {
            all[$0].from.since(all[$0 + 1 - count].until) <= window
        }
        guard let end, now.since(all[end].until) < window else { return [] }
        return all.filter { all[end].from.since($0.until) <= window }
    }
}
