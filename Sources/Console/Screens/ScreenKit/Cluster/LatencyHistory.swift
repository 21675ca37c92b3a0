import QuarterdeckModel
import QuarterdeckWidgets

package enum LatencySource: String, CaseIterable, Hashable, Sendable {
    case put = "Put latency", get = "Get latency", walFsync = "WAL fsync", backendCommit = "Backend commit", peerRoundTrip = "Peer round trip"

    package var title: String { rawValue }

    /// The second map, if there is room for one.
    package var companion: LatencySource {
        switch self {
        case .put: .get
        case .get: .put
        case .walFsync, .peerRoundTrip: .backendCommit
        case .backendCommit: .walFsync
        }
    }

    /// Measured by the workload; the others are the nodes' own figures.
    package var isWorkload: Bool { self == .put || self == .get }
}

package struct LatencyKey: Hashable, Sendable {
    package enum What: Hashable, Sendable {
        case put, get
        /// Pushed by our own nodes.
        case stage(StageLatency.Stage)
        /// Round trips from a leader to its peers, from our own nodes: the last one of each in a sample.
        case peers
        case scraped(LatencySource)
    }

    package var what: What
    /// 0: the workload.
    package var node: MemberID = 0

    package init(what: What, node: MemberID = 0) {
        self.what = what
        self.node = node
    }
}

/// Numbers a second, of what `/metrics` counts for all nodes together and of what the workload does.
package struct LatencyRates: Hashable, Sendable {
    package var puts: Int?
    package var gets: Int?
    package var failed: Int?
    package var retried: Int?
    package var proposals: Int?
    package var pending: Int?
    package var failedProposals: Int?
    package var slowApplies: Int?
    package var leaderChanges: Int?
}

/// Latencies and rates from the workload, the nodes and their `/metrics`. All lists are bounded.
package struct LatencyHistory: Hashable, Sendable {
    package static let rateSeconds: Int64 = 600
    static let slowLimit = 200
    static let faultLimit = 100
    /// The usual limit in alerts for etcd, for the 99th percentile of the log's fsync.
    package static let fsyncLimitMicroseconds = 10_000

    package struct Slow: Hashable, Sendable {
        package var request: SlowRequest
        package var valueBytes: Int
    }

    package struct FaultSpan: Hashable, Sendable {
        package var fault: ActiveFault
        package var until: Moment?
    }

    package private(set) var series: [LatencyKey: LatencySeries] = [:]
    package private(set) var rates: [Int64: LatencyRates] = [:]
    /// Newest last.
    package private(set) var slow: [Slow] = []
    package private(set) var faults: [FaultSpan] = []
    /// When each node's `/metrics` last answered.
    package private(set) var scrapedAt: [MemberID: Moment] = [:]
    /// Seconds with failed operations, and how many.
    private(set) var failures: [Int64: Int] = [:]

    package mutating func heard(_ sample: WorkloadSample) {
        if let histogram = sample.putHistogram, sample.put != nil { add(histogram, LatencyKey(what: .put), sample.at, maximum: sample.put?.maxMicroseconds) }
        if let histogram = sample.readHistogram, sample.read != nil { add(histogram, LatencyKey(what: .get), sample.at, maximum: sample.read?.maxMicroseconds) }
        let second = sample.at.milliseconds / 1_000
        if sample.failed > 0 { failures[second, default: 0] += sample.failed }
        note(second) { rates in
            rates.puts = (rates.puts ?? 0) + (sample.put?.count ?? 0)
            rates.gets = (rates.gets ?? 0) + (sample.read?.count ?? 0)
            rates.failed = (rates.failed ?? 0) + sample.failed
            rates.retried = (rates.retried ?? 0) + sample.retried
        }
        slow += sample.slow.map { Slow(request: $0, valueBytes: sample.settings.valueBytes) }
        if slow.count > LatencyHistory.slowLimit { slow.removeFirst(slow.count - LatencyHistory.slowLimit) }
    }

    package mutating func heard(_ samples: [NodeSample], cluster: ClusterState) {
        for sample in samples {
            let at = Moment(milliseconds: sample.atMicroseconds / 1_000)
            let trips = sample.peers.compactMap(\.roundTripMicroseconds)
            if !trips.isEmpty {
                var histogram = LatencyHistogram()
                for trip in trips { histogram.record(microseconds: trip) }
                add(histogram, LatencyKey(what: .peers, node: sample.node), at)
            }
            for stage in sample.stages where stage.histogram.total > 0 { add(stage.histogram, LatencyKey(what: .stage(stage.stage), node: sample.node), at) }
        }
        forget(except: cluster)
    }

    package mutating func heard(_ samples: [MetricsSample]) {
        for sample in samples {
            scrapedAt[sample.node] = sample.at
            if let histogram = sample.walFsync { add(histogram, LatencyKey(what: .scraped(.walFsync), node: sample.node), sample.at) }
            if let histogram = sample.backendCommit { add(histogram, LatencyKey(what: .scraped(.backendCommit), node: sample.node), sample.at) }
            if let histogram = sample.peerRoundTrip { add(histogram, LatencyKey(what: .scraped(.peerRoundTrip), node: sample.node), sample.at) }
            note(sample.at.milliseconds / 1_000) { rates in
                // Every member commits every proposal, so the highest count is the total.
                let perSecond = sample.proposalsCommitted * 1_000 / max(1, Int(sample.spanMilliseconds))
                rates.proposals = max(rates.proposals ?? 0, perSecond)
                rates.pending = max(rates.pending ?? 0, sample.proposalsPending)
                rates.failedProposals = (rates.failedProposals ?? 0) + sample.proposalsFailed
                rates.slowApplies = (rates.slowApplies ?? 0) + sample.slowApplies
                rates.leaderChanges = max(rates.leaderChanges ?? 0, sample.leaderChanges)
            }
        }
    }

    package mutating func heard(_ active: [ActiveFault], at now: Moment) {
        for index in faults.indices where faults[index].until == nil && !active.contains(where: { $0.id == faults[index].fault.id }) { faults[index].until = now }
        for fault in active {
            if let index = faults.lastIndex(where: { $0.fault.id == fault.id }) { faults[index].fault = fault } else { faults.append(FaultSpan(fault: fault)) }
        }
        if faults.count > LatencyHistory.faultLimit { faults.removeFirst(faults.count - LatencyHistory.faultLimit) }
    }

    private mutating func add(_ histogram: LatencyHistogram, _ key: LatencyKey, _ at: Moment, maximum: Int? = nil) {
        series[key, default: LatencySeries()].add(CompactHistogram(histogram, maximum: maximum), at: at)
    }

    private mutating func note(_ second: Int64, _ change: (inout LatencyRates) -> Void) {
        change(&rates[second, default: LatencyRates()])
        if rates.count > Int(LatencyHistory.rateSeconds) * 5 / 4 { rates = rates.filter { $0.key > second - LatencyHistory.rateSeconds } }
        if failures.count > Int(LatencySeries.coarseSeconds) * 5 / 4 { failures = failures.filter { $0.key > second - LatencySeries.coarseSeconds } }
    }

    /// Members that are gone for good take their series with them.
    private mutating func forget(except cluster: ClusterState) {
        guard !cluster.members.isEmpty, series.count > 2 + 9 * cluster.members.count else { return }
        series = series.filter { entry in entry.key.node == 0 || cluster.members.contains { $0.id == entry.key.node } }
    }

    /// The keys whose sum is shown for a source: pushed figures where there are any lately, else scraped ones.
    package func keys(_ source: LatencySource, nodes: [MemberID], now: Moment) -> [LatencyKey] {
        switch source {
        case .put: return [LatencyKey(what: .put)]
        case .get: return [LatencyKey(what: .get)]
        case .walFsync, .backendCommit, .peerRoundTrip:
            return nodes.map { node in
                let pushed = LatencyKey(what: source == .peerRoundTrip ? .peers : .stage(source == .walFsync ? .logWrite : .backendCommit), node: node)
                if let last = series[pushed]?.coarse.last, now.milliseconds / 1_000 - last.second < LatencySeries.coarseSeconds { return pushed }
                return LatencyKey(what: .scraped(source), node: node)
            }
        }
    }

    /// The sum over a span of time, [from, to) in seconds; nil when there is nothing. Series with other bounds than the first are left out.
    package func sum(_ keys: [LatencyKey], from: Int64, to: Int64, isFine: Bool) -> (histogram: LatencyHistogram, maximum: Int?)? {
        var result: LatencyHistogram?
        var maximum: Int?
        for key in keys {
            for slot in series[key]?.slots(from, to, isFine: isFine) ?? [] {
                if result == nil { result = LatencyHistogram(boundsMicroseconds: slot.histogram.bounds) }
                slot.histogram.add(to: &result!)
                if let most = slot.histogram.maximum { maximum = max(most, maximum ?? 0) }
            }
        }
        guard let result, result.total > 0 else { return nil }
        return (result, maximum)
    }

    package func failed(from: Int64, to: Int64) -> Int {
        guard to - from < 600 else { return failures.reduce(0) { $0 + ($1.key >= from && $1.key < to ? $1.value : 0) } }
        return (from..<max(from, to)).reduce(0) { $0 + (failures[$1] ?? 0) }
    }
}

extension Style {
    package static func latency(_ microseconds: Int) -> Style {
        microseconds < 20_000 ? .ink(.text) : Style(foreground: .gradient(.latency, min(100, 40 + microseconds / 2_000)))
    }
}
