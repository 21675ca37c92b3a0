import QuarterdeckModel

/// The latencies of the last minutes, as a list of histograms.
struct RecentLatency: Sendable {
    private var parts: [(at: Moment, histogram: LatencyHistogram)] = []

    /// Ten minutes with one histogram a second. Older ones are removed.
    private static let limit = 600

    mutating func add(_ histogram: LatencyHistogram, at now: Moment) {
        // Histograms with different bounds (after an upgrade of the server) cannot be added.
        if let last = parts.last, last.histogram.boundsMicroseconds != histogram.boundsMicroseconds { parts = [] }
        parts.append((now, histogram))
        if parts.count > RecentLatency.limit { parts.removeFirst(RecentLatency.limit / 4) }
    }

    /// Adds up everything since `start`, and forgets older histograms. nil: there is none.
    mutating func sum(since start: Moment) -> LatencyHistogram? {
        parts.removeAll { $0.at < start }
        guard var sum = parts.first?.histogram else { return nil }
        for part in parts.dropFirst() { sum.add(part.histogram) }
        return sum.total > 0 ? sum : nil
    }
}
