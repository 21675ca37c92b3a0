import Base
import QuarterdeckModel

import enum QuarterdeckModel.CallKind

// Finds stalls in the growth of a member's metrics. They also cover the time in which no probe was sent.
extension TroubleHistory {
    package mutating func take(_ sample: MetricsSample, _ history: ClusterHistory) {
        if sample.activity?[.isRestarted] == 1 { return excuse(since: sample.start, at: sample.at) }
        take(.fsync, sample.walFsync, above: thresholds.disk, sample, history)
        take(.backendCommit, sample.backendCommit, above: thresholds.commit, sample, history)
        let calls: [String: LatencyHistogram] = sample.calls ?? sample.storeWork ?? [:]
        var writes: LatencyHistogram?
        for kind in [CallKind.put, .txn, .del, .lease] {
            if let times = calls[kind.rawValue], writes?.add(times) == nil { writes = times }
        }
        take(.writes, writes, above: thresholds.call * 2, sample, history)
        // A large list takes long in a healthy cluster too.
        take(.reads, calls[CallKind.get.rawValue], above: thresholds.call * 8, sample, history)
        takeCounters(of: sample, hasAlarm: !history.cluster.alarms.isEmpty)
    }

    private mutating func take(
        _ sign: Sign, _ times: LatencyHistogram?, above level: TimeSpan, _ sample: MetricsSample,
        _ history: ClusterHistory
    ) {
        guard let times, times.total > 0 else { return }
        let key: Key = .stall(sign, sample.node)
        let tail = HistogramTail(times, above: level)
        // Calls wait side by side, so their times add up only as far as their share of all calls shows.
        let share: Double = Double(tail.count) / Double(times.total)
        let shared: TimeSpan = max(tail.longest, .milliseconds(Int64(share * Double(sample.interval.milliseconds))))
        let stalled: TimeSpan = sign == .writes || sign == .reads ? min(shared, tail.sum) : tail.sum
        // Many short waits count if they fill a part of the sample.
        let least: TimeSpan = max(Thresholds.Recurrence.long, (sample.interval / 20).truncated(to: .milliseconds(1)))
        guard tail.longest >= thresholds.stall || stalled >= least else {
            if 2 * tail.count < times.total { add(nil, to: key) }
            return
        }
        let earliest: Moment = sample.start.earlier(by: tail.longest)
        let isResponsive: Bool = CauseEvidence(history, at: sample.at).wasResponsive(sample.node, since: earliest)
        let stall = Occurrence(
            from: sample.at.earlier(by: min(stalled, sample.interval)), until: sample.at,
            stalled: stalled, longest: tail.longest, wasResponsive: isResponsive)
        let wasOpen: Bool = occurrences[key]?.isOpen == true
        add(stall, to: key)
        // A burst may continue in the next sample, unless it began before this one and quick records have followed.
        let hasBreak: Bool = 4 * (times.total - tail.count) >= times.total
        if hasBreak, wasOpen || tail.count <= 2 { add(nil, to: key) }
    }

    private mutating func takeCounters(of sample: MetricsSample, hasAlarm: Bool) {
        let activity: MemberActivity = sample.activity ?? MemberActivity()
        let long: TimeSpan = Thresholds.Recurrence.long
        func hasGrown(_ name: String) -> Bool { sample.series?.growth.keys.contains { $0.hasPrefix(name) } == true }
        // Single calls fail in any cluster, when their clients cancel them or their tokens expire.
        let failed: Int = max(sample.proposalsFailed, sample.failedCalls ?? 0)
        let refused: Int = activity[.refusedWrites]
        let served: Int = activity[.servedWrites]
        let isFailing: Bool = failed >= 3 && 100 * failed >= served || refused >= 10 && 5 * refused >= served
        // A leader that has lost its office over late heartbeats was stalled for an election timeout.
        // Single ones harm no client: etcd counts a heartbeat that is 100 ms late, once for each follower.
        let lateness: TimeSpan = sample.leaderChanges > 0 ? long : sample.lateHeartbeats ?? 0 >= 10 ? long / 2 : .zero
        let stalls: [(sign: Sign, stalled: TimeSpan)] = [
            (.defragmentation, .milliseconds(Int64(activity[.defragmentationMilliseconds]))),
            (.disconnection, hasGrown("etcd_network_disconnected_peers_total") ? long : .zero),
            (.readIndex, hasGrown("etcd_server_slow_read_indexes_total") ? long : .zero),
            (.heartbeats, sample.lateHeartbeats == nil ? .zero : lateness),
            (.failures, isFailing && !hasAlarm ? long : .zero),
        ]
        for (sign, stalled) in stalls {
            let key: Key = .stall(sign, sample.node)
            let stall = Occurrence(from: sample.at, until: sample.at, stalled: stalled)
            let isStall: Bool = stalled >= min(long, thresholds.stall)
            add(isStall ? stall : nil, to: key)
            if isStall, sample.leaderChanges > 0, sign == .heartbeats || sign == .readIndex {
                // The next stall will be another member's. All samples of one election overlap.
                let ofLeader: Key = .stall(.readIndex, .none)
                let start: Moment = min(sample.at, sample.start.later(by: .seconds(2)))
                add(Occurrence(from: start, until: sample.at, stalled: long), to: ofLeader)
                add(nil, to: ofLeader)
            }
            // One event may span a few samples. Counts that continue beside served writes are further events.
            let isLong: Bool = occurrences[key]?.all.last.map { $0.until.since($0.from) >= .seconds(4) } ?? false
            if sign == .defragmentation || isLong && served > failed + refused { add(nil, to: key) }
        }
    }
}
