import QuarterdeckModel

/// The histograms of a `/metrics` page that time calls.
struct CallReading: Sendable {
    /// Whole calls. etcd has it with `--metrics extensive`.
    static let handling = "grpc_server_handling_seconds_"
    /// Whole calls, by default since etcd 3.7. It lacks RangeStream, so `handling` is preferred.
    private static let requesting = "etcd_server_request_duration_seconds_"
    /// The store's part: of writes since etcd 3.5, of reads since 3.6.
    private static let applying = "etcd_server_apply_duration_seconds_"
    private static let ranging = "etcd_server_range_duration_seconds_"
    /// The names of methods and of applied requests are the same. The type `ReadonlyTxn` is left out, because its
    /// time excludes consensus: etcd 3.7.1 recorded 0.08 ms for calls of 860 ms.
    private static let kinds: [Substring: CallKind] = [
        "Put": .put, "Range": .get, "Txn": .txn, "DeleteRange": .del, "LeaseGrant": .lease, "LeaseRevoke": .lease,
        "RangeStream": .get,
    ]

    typealias Histograms = [CallKind: MetricsReading.Cumulative]

    /// nil: the page has no such series.
    private var calls: Histograms?
    private var requests: Histograms?
    private var storeWork: Histograms?

    private static let methodMarks = kinds.keys.map { Array("{grpc_method=\"\($0)\"".utf8) }

    /// Whether a line of `handling` is about one of the kinds.
    static func isAboutKeys(_ line: UnsafeBufferPointer<UInt8>) -> Bool {
        let labels = line.drop { $0 != UInt8(ascii: "{") }
        return methodMarks.contains { labels.starts(with: $0) }
    }

    /// Ignores other names.
    mutating func read(_ name: Substring, _ series: Substring, _ value: Double) {
        func add(_ kind: CallKind?, to histograms: inout Histograms?) {
            histograms = histograms ?? [:]
            guard let kind else { return }
            if name.hasSuffix("_sum") { histograms?[kind, default: .init()].sum += value }
            guard name.hasSuffix("_bucket") else { return }
            histograms?[kind, default: .init()].add(upTo: MetricsReading.bound(series), value)
        }
        func kind(_ label: String) -> CallKind? { MetricsReading.label(label, series).flatMap { Self.kinds[$0] } }
        if name.hasPrefix(Self.handling) {
            add(kind("grpc_method"), to: &calls)
        } else if name.hasPrefix(Self.requesting) {
            // Failed calls count, as they do in `handling`. A timeout is the slowest call of all.
            add(kind("type"), to: &requests)
        } else if name.hasPrefix(Self.applying) {
            add(kind("op"), to: &storeWork)
        } else if name.hasPrefix(Self.ranging) {
            add(.get, to: &storeWork)
        }
    }

    /// - Parameter before: nil: the process has started since the last reading.
    func add(to sample: inout MetricsSample, since before: CallReading?) {
        func growth(_ now: Histograms, _ old: Histograms?) -> [String: LatencyHistogram] {
            var grown: [String: LatencyHistogram] = [:]
            for (kind, histogram) in now { grown[kind.rawValue] = MetricsReading.difference(histogram, old?[kind]) }
            return grown.filter { $0.value.total > 0 }
        }
        sample.calls = calls.map { growth($0, before?.calls) } ?? requests.map { growth($0, before?.requests) }
        sample.storeWork = storeWork.map { growth($0, before?.storeWork) }
    }
}
