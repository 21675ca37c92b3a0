import Algorithms
import Base
import QuarterdeckLedger

/// Counts by latency in fixed buckets. Histograms can be added and drawn as a column of a heat map without losing
/// accuracy. The empty buckets at both ends take no memory.
public struct LatencyHistogram: Hashable, Codable, Sendable {
    /// Upper bounds, ascending, in microseconds.
    public var boundsMicroseconds: [Int]
    public var sumMicroseconds: Int64 = 0
    /// The counts from bucket `first` on. Neither end is 0.
    private var filled: [Int] = []
    private var first = 0

    /// Bounds for our own measurements: four for each doubling from 62 µs to 28 s.
    public static let fineBounds: [Int] = CallTimes.bounds

    public init(boundsMicroseconds: [Int] = LatencyHistogram.fineBounds) {
        self.boundsMicroseconds = boundsMicroseconds
    }

    /// One for each bound, and one for the records above the last bound.
    public var counts: [Int] {
        get { (0...boundsMicroseconds.count).map { filled.indices.contains($0 - first) ? filled[$0 - first] : 0 } }
        set {
            let used = newValue.prefix(boundsMicroseconds.count + 1).trimming { $0 == 0 }
            (filled, first) = (Array(used), used.isEmpty ? 0 : used.startIndex)
        }
    }

    /// A histogram whose bounds do not ascend is invalid and becomes empty.
    public var bounded: LatencyHistogram {
        guard !isRough || hasValidBounds else { return LatencyHistogram() }
        var result = self
        // Each sample of a node has several histograms, and few of their buckets are filled.
        if first + filled.count > boundsMicroseconds.count + 1 || !filled.allSatisfy(Bounds.count.contains) {
            result.counts = counts.map { $0.clamped(to: Bounds.count) }
        }
        result.sumMicroseconds = sumMicroseconds.clamped(to: 0...Bounds.spanMicroseconds.upperBound)
        return result
    }

    private var hasValidBounds: Bool {
        guard let least = boundsMicroseconds.first, let most = boundsMicroseconds.last else { return false }
        return least >= 0 && most <= Int(Bounds.spanMicroseconds.upperBound)
            && boundsMicroseconds.adjacentPairs().allSatisfy { $0 < $1 }
    }

    public var total: Int { filled.reduce(0, +) }
    /// Its buckets are a server's, and too wide for more than an upper bound.
    package var isRough: Bool { boundsMicroseconds != Self.fineBounds }
    package var sum: TimeSpan { .microseconds(sumMicroseconds) }
    /// In whole microseconds.
    package var mean: TimeSpan? { total > 0 ? .microseconds(sumMicroseconds / Int64(total)) : nil }

    /// The buckets that have records. The one above the last bound has no upper bound.
    package var buckets: [(lower: TimeSpan, upper: TimeSpan?, count: Int)] {
        let bounds = boundsMicroseconds.lazy.map { TimeSpan.microseconds(Int64($0)) }
        return zip(first..., filled).filter { $1 > 0 && $0 <= bounds.count }.map { index, count in
            (index > 0 ? bounds[index - 1] : .zero, index < bounds.count ? bounds[index] : nil, count)
        }
    }

    public mutating func record(microseconds: Int) {
        add(1, to: boundsMicroseconds.partitioningIndex { microseconds <= $0 })
        sumMicroseconds += Int64(microseconds)
    }

    /// Does nothing if the bounds differ.
    public mutating func add(_ other: LatencyHistogram) {
        guard other.boundsMicroseconds == boundsMicroseconds else { return }
        for (bucket, count) in zip(other.first..., other.filled) { add(count, to: bucket) }
        sumMicroseconds = min(sumMicroseconds + other.sumMicroseconds, Bounds.spanMicroseconds.upperBound)
    }

    /// - Parameter pairs: a bucket, its count, the next bucket, and so on. They may come from anywhere.
    package mutating func add(pairs: [Int]) {
        for index in stride(from: 0, to: pairs.count - 1, by: 2)
        where (0...boundsMicroseconds.count).contains(pairs[index]) {
            add(pairs[index + 1].clamped(to: Bounds.count), to: pairs[index])
        }
    }

    private mutating func add(_ count: Int, to bucket: Int) {
        guard count > 0 else { return }
        if filled.isEmpty { first = bucket }
        if bucket < first {
            filled.insert(contentsOf: repeatElement(0, count: first - bucket), at: 0)
            first = bucket
        }
        while filled.count <= bucket - first { filled.append(0) }
        filled[bucket - first] = min(filled[bucket - first] + count, Bounds.count.upperBound)
    }

    /// The upper bound of the bucket that holds this share of all records; beyond the last bound, that bound. nil when
    /// empty.
    public func quantile(_ share: Double) -> Int? { place(of: share).map { $0.upper } }

    /// The same, as a span.
    package func upperBound(_ share: Double) -> TimeSpan? { quantile(share).map { .microseconds(Int64($0)) } }

    /// The same, interpolated within its bucket.
    package func estimate(_ share: Double) -> TimeSpan? {
        place(of: share).map { .microseconds(Int64($0.lower) + Int64(Double($0.upper - $0.lower) * $0.fraction)) }
    }

    private func place(of share: Double) -> (lower: Int, upper: Int, fraction: Double)? {
        var wanted = max(1, Int((share * Double(total)).rounded(.up)))
        let bounds = boundsMicroseconds
        let end = min(first + filled.count, bounds.count + 1)
        guard first < end else { return nil }
        // Charts call this for each second, so it does not build `buckets`.
        var bucket = first
        while bucket < end - 1, wanted > filled[bucket - first] {
            wanted -= filled[bucket - first]
            bucket += 1
        }
        let count = filled[bucket - first]
        let lower = bucket > 0 ? bounds[bucket - 1] : 0
        let fraction = wanted > count ? 1 : (Double(wanted) - 0.5) / Double(count)
        return (lower, bucket < bounds.count ? bounds[bucket] : lower, fraction)
    }
}
