import QuarterdeckModel

/// Every counter and gauge of a `/metrics` page, whatever its name. A histogram counts with its sum and its count.
struct SeriesReading: Sendable {
    /// A page of etcd has about 200 series that are not 0.
    private static let limit = 2_000
    private static let longestLineBytes = 300
    private static let typeMark = Array("# TYPE ".utf8)
    private static let sumMark = Array("_sum".utf8)
    private static let countMark = Array("_count".utf8)
    private static let bucketMark = Array("_bucket".utf8)

    private enum Family { case counter, gauge, distribution }

    private var counters: [String: Double] = [:]
    private var gauges: [String: Double] = [:]
    private var omittedCount = 0
    /// The type of the lines that follow.
    private var family = Family.gauge

    mutating func read(_ line: UnsafeBufferPointer<UInt8>) {
        guard line.count > 2, line.count <= Self.longestLineBytes else { return }
        if line[0] == UInt8(ascii: "#") { return readComment(line) }
        let blank = UInt8(ascii: " ")
        // Most lines are buckets, or counts of calls that are 0.
        guard line[line.count - 1] != UInt8(ascii: "0") || line[line.count - 2] != blank else { return }
        let name = line.before(" ").before("{")
        if family == .distribution, !name.hasSuffix(Self.sumMark), !name.hasSuffix(Self.countMark) { return }
        guard !name.hasSuffix(Self.bucketMark), let end = line.lastIndex(of: blank), end > 0,
            let value = Double(String(decoding: line[(end + 1)...], as: UTF8.self)), value > 0, value.isFinite
        else { return }
        guard counters.count + gauges.count < Self.limit else { return omittedCount += 1 }
        let series = String(decoding: line[..<end], as: UTF8.self)
        if family == .gauge {
            gauges[series] = min(value, SeriesSample.largestValue)
        } else {
            counters[series] = min(value, SeriesSample.largestValue)
        }
    }

    private mutating func readComment(_ line: UnsafeBufferPointer<UInt8>) {
        guard line.hasPrefix(Self.typeMark), let blank = line.lastIndex(of: UInt8(ascii: " ")) else { return }
        family =
            switch String(decoding: line[(blank + 1)...], as: UTF8.self) {
            case "counter": .counter
            case "histogram", "summary": .distribution
            default: .gauge
            }
    }

    /// - Parameter before: nil: the process has started since the last reading.
    func since(_ before: SeriesReading?) -> SeriesSample {
        var sample = SeriesSample(levels: gauges)
        for (series, value) in counters {
            let growth = value - (before?.counters[series] ?? 0)
            if growth > 0 { sample.growth[series] = growth }
        }
        sample.omittedCount = omittedCount
        return sample
    }
}
