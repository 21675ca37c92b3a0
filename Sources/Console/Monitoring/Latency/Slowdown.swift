import Base
import QuarterdeckModel

/// A time in which calls took much longer than before. It is found in the mean of each second: a mean is exact in
/// any buckets, and the means of the parts add up.
package struct Slowdown: Hashable, Sendable {
    /// Fewer slow seconds are noise.
    private static let leastSlow = 3
    /// So many normal seconds in a row end it.
    private static let endingCount = 2
    /// The baseline is the median of these normal seconds.
    private static let baselineCounts = 3...30

    /// From its first slow second until after its last one.
    package var seconds: Range<Second>
    /// The normal seconds that it is compared with.
    package var before: Range<Second>
    /// Normal seconds have followed.
    package var isOver = false

    /// Twice as long, and by enough that a person would care.
    static func isSlow(_ mean: TimeSpan, usual: TimeSpan) -> Bool { mean >= max(usual * 2, usual + .milliseconds(2)) }

    /// Whether it is slow against the median of these seconds. Counting is much cheaper than sorting them.
    private static func isSlow(_ mean: TimeSpan, amongUsual levels: [Level]) -> Bool {
        var (index, quicker) = (0, 0)
        let needed = (levels.count + 1) / 2
        while quicker < needed, levels.count - index >= needed - quicker {
            if isSlow(mean, usual: levels[index].mean) { quicker += 1 }
            index += 1
        }
        return quicker >= needed
    }

    typealias Level = (second: Second, mean: TimeSpan)

    /// A slowdown that has not ended yet.
    private struct Open {
        /// A fall and a new rise by this factor are two slowdowns, even if the calls were never as quick as usual.
        private static let stepFactor: Int64 = 3

        /// So is a level that has lasted this long, and a rise to two and a half times its peak.
        private static let plateau: TimeSpan = .seconds(15)

        var slowdown: Slowdown
        var slowCount = 0
        var normalInARow = 0
        private var recent: [Level] = []
        private var peak = TimeSpan.zero
        /// The lowest level after a fall from the peak.
        private var lull: TimeSpan?

        init(since: Second, before: Range<Second>) { slowdown = Slowdown(seconds: since..<since, before: before) }

        /// - Returns: the part before a new rise, which this second has confirmed.
        mutating func add(_ level: Level) -> Slowdown? {
            // The calls of the first second may have hung for several.
            slowCount += recent.isEmpty ? slowdown.seconds.lowerBound.distance(to: level.second) + 1 : 1
            normalInARow = 0
            slowdown.seconds = slowdown.seconds.lowerBound..<level.second.next
            recent = recent.suffix(Slowdown.leastSlow - 1) + [level]
            let means = recent.map(\.mean)
            guard means.count == Slowdown.leastSlow, let low = means.min(), let high = means.max() else { return nil }
            let isStep = slowdown.seconds.length >= Self.plateau && peak > .zero && low * 2 >= peak * 5
            if isStep || lull.map({ low >= $0 * Self.stepFactor }) == true {
                let start = slowdown.seconds.lowerBound
                let since = Slowdown.start(of: recent[0], notBefore: start.next)
                slowdown.seconds = since..<level.second.next
                (peak, self.lull) = (low, nil)
                return Slowdown(seconds: start..<since, before: slowdown.before, isOver: true)
            }
            peak = max(peak, low)
            if high * Self.stepFactor <= peak { lull = min(high, lull ?? high) }
            return nil
        }
    }

    /// Calls count in the second in which they end. This is the one in which they began.
    private static func start(of level: Level, notBefore limit: Second) -> Second {
        min(level.second, max(limit, level.second.earlier(by: level.mean)))
    }

    /// - Parameter levels: oldest first.
    static func all(in levels: [Level]) -> [Slowdown] {
        var found: [Slowdown] = []
        var normal: [Level] = []
        var open: Open?
        for level in levels {
            if normal.count >= baselineCounts.lowerBound, isSlow(level.mean, amongUsual: normal) {
                if open == nil {
                    let end = normal[normal.count - 1].second.next
                    // The time to compare with has no earlier slowdown in it.
                    let clean = normal.filter { $0.second >= found.last?.seconds.upperBound ?? .distantPast }
                    let earlier = clean.count < baselineCounts.lowerBound ? found.last?.before : nil
                    let before = earlier ?? (clean.first ?? normal[0]).second..<end
                    open = Open(since: start(of: level, notBefore: end), before: before)
                }
                if let ended = open?.add(level) { found.append(ended) }
                continue
            }
            open?.normalInARow += 1
            if let ended = open, ended.normalInARow >= endingCount {
                var slowdown = ended.slowdown
                slowdown.isOver = true
                if ended.slowCount >= leastSlow { found.append(slowdown) }
                open = nil
            }
            guard open == nil else { continue }
            if normal.count == baselineCounts.upperBound { normal.removeFirst() }
            normal.append(level)
        }
        return found + (open.map { $0.slowCount >= leastSlow ? [$0.slowdown] : [] } ?? [])
    }
}

extension Array where Element: Comparable {
    /// The lower one of two in the middle.
    var median: Element? { isEmpty ? nil : sorted()[(count - 1) / 2] }
}
