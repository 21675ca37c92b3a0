/// A bucket of a histogram with four buckets for each doubling, so that an upper bound is at most a quarter too high.
public struct LatencyBucket: Hashable, Codable, Sendable {
    @Coded public var index = 0
    @Coded public var count = 0

    /// The last bucket ends at 18 minutes, and also has all longer times.
    static let all = 116

    static func index(ofMicroseconds time: Int64) -> Int {
        guard time >= 4 else { return Int(max(0, time)) }
        let power = 63 - time.leadingZeroBitCount
        return min(all - 1, (power - 1) * 4 + Int(time >> Int64(power - 2) & 3))
    }

    public var upperMicroseconds: Int64 {
        let index = min(index, Self.all - 1)
        return index < 4 ? Int64(index) : Int64(index % 4 + 5) << Int64(index / 4 - 1) - 1
    }
}

/// The latencies of the current half minute and of the one before.
struct RecentLatencies {
    private static let windowMicroseconds: Int64 = 30_000_000

    private var counts = [Int](repeating: 0, count: 2 * LatencyBucket.all)
    private var window: Int64 = 0

    mutating func add(_ microseconds: Int64, at now: Int64) {
        advance(to: now)
        counts[Int(window & 1) * LatencyBucket.all + LatencyBucket.index(ofMicroseconds: microseconds)] += 1
    }

    mutating func buckets(at now: Int64) -> [LatencyBucket] {
        advance(to: now)
        return (0..<LatencyBucket.all).compactMap { index in
            let count = counts[index] + counts[LatencyBucket.all + index]
            return count > 0 ? LatencyBucket(index: index, count: count) : nil
        }
    }

    private mutating func advance(to now: Int64) {
        let current = now / Self.windowMicroseconds
        guard current != window else { return }
        for half in 0..<2 where half == current & 1 || current != window + 1 {
            for index in 0..<LatencyBucket.all { counts[half * LatencyBucket.all + index] = 0 }
        }
        window = current
    }
}
