/// A time in which calls took much longer than before. It is found in the mean of each second: a mean is exact in
/// any buckets, and the means of the parts add up.
package struct Slowdown: Hashable, Sendable {
    /// Fewer slow seconds are noise.
    private static let leastSlow = 3
    /// So many normal seconds in a row end it.
    private static let endingCount = 2
    /// The usual level is the median of these normal seconds.
    private static let usualCounts = 3...30

    /// From its first slow second until after its last one.
    package var seconds: Range<Int64>
    /// The normal seconds that it is compared with.
    package var before: Range<Int64>
    /// Normal seconds have followed.
    package var isOver = false

    /// Twice as long, and by enough that a person would care.
    static func isSlow(_ microseconds: Int, usual: Int) -> Bool { microseconds >= max(2 * usual, usual + 2_000) }

    /// - Parameter slots: oldest first.
    static func all(in slots: [LatencySeries.Slot]) -> [Slowdown] {
        var found: [Slowdown] = []
        var normal: [(second: Int64, mean: Int)] = []
        var open: (slowdown: Slowdown, slow: Int, normal: Int)?
        for slot in slots {
            guard let mean = slot.histogram.mean else { continue }
            if normal.count >= usualCounts.lowerBound, let usual = normal.map(\.mean).median, isSlow(mean, usual: usual)
            {
                let before = normal[0].second..<normal[normal.count - 1].second + 1
                var slowdown = open?.slowdown ?? Slowdown(seconds: slot.second..<slot.second, before: before)
                slowdown.seconds = slowdown.seconds.lowerBound..<slot.second + 1
                open = (slowdown, (open?.slow ?? 0) + 1, 0)
                continue
            }
            open?.normal += 1
            if let ended = open, ended.normal >= endingCount {
                var slowdown = ended.slowdown
                slowdown.isOver = true
                if ended.slow >= leastSlow { found.append(slowdown) }
                open = nil
            }
            if open == nil { normal = normal.suffix(usualCounts.upperBound - 1) + [(slot.second, mean)] }
        }
        return found + (open.map { $0.slow >= leastSlow ? [$0.slowdown] : [] } ?? [])
    }
}

extension [Int] {
    /// The lower one of two in the middle.
    var median: Int? { isEmpty ? nil : sorted()[(count - 1) / 2] }
}
