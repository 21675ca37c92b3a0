import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

extension ClusterReader {
    /// The series of a scope in `latency`.
    package func latencyKeys(_ scope: LatencyScope) -> [LatencyKey] {
        latency.keys(scope, members: cluster.members.map(\.id), at: Second(now))
    }

    /// A member's own figure over the last seconds. nil: it has reported none.
    package func latencySum(_ figure: LatencySource, of member: MemberID, seconds: Int64) -> LatencyHistogram? {
        latency.sum(
            latency.keys(figure, nodes: [member]), Second(now).earlier(by: .seconds(seconds))..<Second(now).next)?
            .histogram
    }
}

extension Style {
    package static func latency(_ microseconds: Int) -> Style {
        guard microseconds >= Thresholds.highLatency.microseconds else { return .ink(.text) }
        return Style(foreground: .gradient(.latency, min(100, 40 + microseconds / 2_000)))
    }
}

/// The rows of a chart by latency, from the quickest up. They cover a histogram's records.
package struct LatencyBands {
    /// The upper bound of each row in microseconds. The last row also has all longer times.
    package let edges: [Int]

    /// - Parameter least: the highest row reaches these microseconds, even if no record does.
    package init(_ histogram: LatencyHistogram, rows: Int, reaching least: Int = 0) {
        let bounds = histogram.boundsMicroseconds
        // A row is a doubling, or one of a server's buckets.
        let all = stride(from: 0, to: bounds.count, by: histogram.isRough ? 1 : 4).map { bounds[$0] }
        guard rows > 0, !all.isEmpty else {
            edges = []
            return
        }
        func place(_ share: Double) -> Int {
            let time = histogram.quantile(share) ?? 0
            return all.firstIndex { $0 >= time } ?? all.count - 1
        }
        let (low, high) = (place(0.01), max(place(1), all.firstIndex { $0 >= least } ?? 0))
        let step = (high - low + rows) / rows
        let spare = (rows - 1) * step - (high - low)
        let top = max(min(all.count - 1, (rows - 1) * step), min(all.count - 1, high + max(0, spare + 1) / 2))
        edges = stride(from: top, through: 0, by: -step).prefix(rows).reversed().map { all[$0] }
    }

    /// The records in each row.
    package func counts(_ histogram: LatencyHistogram) -> [Int] {
        var counts = edges.map { _ in 0 }
        for bucket in histogram.buckets where !counts.isEmpty {
            counts[edges.firstIndex { $0 >= bucket.upper?.microseconds ?? .max } ?? edges.count - 1] += bucket.count
        }
        return counts
    }

    /// `0.5 ms`, `16 ms`, `4.1 s`: at most seven cells.
    package static func label(_ microseconds: Int) -> String {
        func tenths(_ value: Int) -> String { "\(value / 10)" + (value % 10 == 0 ? "" : ".\(value % 10)") }
        return switch microseconds {
        case ..<300: Format.milliseconds(microseconds) + " ms"
        case ..<10_000: tenths((microseconds + 49) / 100) + " ms"
        case ..<950_000: "\((microseconds + 500) / 1_000) ms"
        case ..<10_000_000: tenths((microseconds + 50_000) / 100_000) + " s"
        default: "\(min(9_999, microseconds / 1_000_000)) s"
        }
    }
}
