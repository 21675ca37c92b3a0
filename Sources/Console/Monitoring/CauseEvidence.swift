import Base
import QuarterdeckModel

/// Collects the evidence about the members' processes and storage from the recent probes and metrics.
struct CauseEvidence {
    static let diskRemedy: String = "Give etcd a fast disk of its own."
    static let diskOrProcessor: String = "The cause may be its disk or its processor."

    private static let recentSpan = TimeSpan.seconds(8)
    private static let leastProbes: Int = 3
    /// Far below any stall.
    private static let quickWait = TimeSpan.milliseconds(100)

    private let history: ClusterHistory
    private let now: Second

    init(_ history: ClusterHistory, at now: Moment) {
        self.history = history
        self.now = Second(now)
    }

    private var recent: Range<Second> { now.earlier(by: Self.recentSpan)..<now.next }

    /// The longest wait for the member's process in each second with a probe, without the round trip from here.
    private func waits(of member: MemberID, _ seconds: Range<Second>) -> [TimeSpan] {
        func slots(_ id: MemberID) -> [LatencySeries.Slot] {
            history.latency.slots([LatencyKey(.localCall, node: id)], seconds)
        }
        let distance = history.cluster.members.flatMap { slots($0.id) }.compactMap(\.histogram.mean).min() ?? .zero
        return slots(member).compactMap(\.maximum).map { $0 - distance }
    }

    /// Whether the member's process has responded quickly in every second.
    func wasResponsive(_ member: MemberID, since start: Moment) -> Bool {
        let seconds: Range<Second> = min(Second(start), now.previous)..<now
        let waits: [TimeSpan] = waits(of: member, seconds)
        return waits.count == seconds.count && waits.allSatisfy { $0 < Self.quickWait }
    }

    func process(of member: MemberID) -> ProcessEvidence {
        let waits: [TimeSpan] = waits(of: member, recent)
        return ProcessEvidence(isProbed: waits.count >= Self.leastProbes, waits: waits)
    }

    /// Whether the member's disk or store takes long enough to explain a delay. etcd's heartbeats wait for an fsync,
    /// and its linearizable reads for the store.
    func hasSlowStorage(_ member: MemberID, delay: TimeSpan) -> Bool {
        let latency: LatencyHistory = history.latency
        let keys: [LatencyKey] =
            latency.keys(.walFsync, nodes: [member]) + latency.keys(.backendCommit, nodes: [member])
            + [LatencyKey(.stage(.apply), node: member), LatencyKey(.reading, node: member)]
        // One stall may explain the oldest sample of a level.
        let sampled: Range<Second> = now.earlier(by: SpeedRules.maxAge).previous..<recent.upperBound
        let stall: TimeSpan = (delay / 2).truncated(to: .microseconds(1))
        return keys.contains { key in
            let stalls = HistogramTail(latency.sum([key], sampled)?.histogram, above: stall)
            let times: LatencyHistogram? = latency.sum([key], recent)?.histogram
            // Many short operations in a row delay a read as a long one does.
            let isBusy: Bool = times?.sum ?? .zero >= Self.recentSpan / 2
            return isBusy || (times?.mean ?? .zero) * 3 >= delay || stalls.count > 0
        }
    }
}
