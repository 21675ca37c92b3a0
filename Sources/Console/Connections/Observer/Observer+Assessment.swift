import Client
import QuarterdeckModel
import QuarterdeckMonitoring

// The observer's history of metrics, and the probes that decide whether the cluster is slow.
extension Observer {
    private static let intervalMilliseconds: Int64 = 1_000

    mutating func assessIfDue() {
        if assessedAt.map({ !(0..<Self.intervalMilliseconds / 2).contains(now - $0) }) ?? true { assess() }
    }

    mutating func assess() {
        assessedAt = now
        history.receive(.cluster(tracker.state), at: now)
        assessment = isSlowed ? Assessment() : Assessment(history, options.thresholds, at: now)
        tracker.setMetricAlerts(assessment.alerts)
        for member in tracker.state.members { tracker.setFsyncs(history.fsyncs(of: member.id, at: now), of: member.id) }
    }

    /// Times the probes that have succeeded, and the commits that have waited for their whole timeout.
    mutating func recordDuration(of response: ProbeResponse, to probe: Probe) {
        guard let sentAt = schedule.sentAt(probe) else { return }
        let timed: (what: LatencyKey.What, endpoint: Endpoint)
        switch (probe, response) {
        case (.status(let endpoint), .status(.success)), (.statusRetry(let endpoint), .status(.success)):
            timed = (.status, endpoint)
        case (.commit(let endpoint), .commit(.success)), (.timedCommit(let endpoint), .commit(.success)):
            timed = (.ownWrite, endpoint)
        case (.commit(let endpoint), .commit(.noResponse(let silence))),
            (.timedCommit(let endpoint), .commit(.noResponse(let silence))):
            guard silence.cause == .unknown else { return }
            timed = (.ownWrite, endpoint)
        case (.page, _): return pageDurationMilliseconds = now - sentAt
        default: return
        }
        // A member that the user defragments or restarts may be slow.
        guard let member = directory[timed.endpoint]?.member, evidence.excusedUntil[member] == nil else { return }
        history.record(timed.what, of: member, microseconds: Int(now - sentAt) * 1_000, at: now)
    }

    /// A healthy cluster gets none of these: each commit costs every member an fsync.
    mutating func sendSpeedProbes() {
        guard assessment.wantsProbes, options.polling.isContinuous || rounds.wantsVerdict else { return }
        let statuses = directory.conclusive
        // Pages are the costly probes, and must not keep a busy machine busy. A known problem needs fewer.
        let least = (assessment.isOpen ? 1 : 2) * Self.intervalMilliseconds
        let interval = (10 * pageDurationMilliseconds / 1_000 * 1_000).clamped(
            to: least...Polling.pageMilliseconds.normal)
        for endpoint in pages.endpoints(for: statuses) { schedule.send(.page(endpoint), every: interval) }
        for probed in statuses {
            guard let status = probed.status, !status.isLearner, status.leader != .none else { continue }
            var probes: [Probe] = [.status(probed.endpoint), .timing(probed.endpoint, withRead: true)]
            if status.leader == status.header.memberID { probes.append(.timedCommit(probed.endpoint)) }
            for probe in probes { schedule.send(probe, every: Self.intervalMilliseconds) }
        }
    }
}
