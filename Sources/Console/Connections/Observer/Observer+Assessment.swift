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
    mutating func recordDuration(of answer: Answer, to question: Question) {
        guard let askedAt = schedule.askedAt(question) else { return }
        let probe: (what: LatencyKey.What, endpoint: Endpoint)
        switch (question, answer) {
        case (.status(let endpoint), .status(.answered)), (.patientStatus(let endpoint), .status(.answered)):
            probe = (.status, endpoint)
        case (.commit(let endpoint), .commit(.answered)), (.timedCommit(let endpoint), .commit(.answered)):
            probe = (.ownWrite, endpoint)
        case (.commit(let endpoint), .commit(.unanswered(let silence))),
            (.timedCommit(let endpoint), .commit(.unanswered(let silence))):
            guard silence.cause == .unknown else { return }
            probe = (.ownWrite, endpoint)
        case (.page, _): return pageDurationMilliseconds = now - askedAt
        default: return
        }
        // A member that the user defragments or restarts may be slow.
        guard let member = directory[probe.endpoint]?.member, evidence.excusedUntil[member] == nil else { return }
        history.record(probe.what, of: member, microseconds: Int(now - askedAt) * 1_000, at: now)
    }

    /// A healthy cluster gets none of these: each commit costs every member an fsync.
    mutating func askProbes() {
        guard assessment.wantsProbes, options.pace.isLasting || rounds.wantsVerdict else { return }
        let visits = directory.telling
        // Pages are the costly probes, and must not keep a busy machine busy. A known problem needs fewer.
        let least = (assessment.isOpen ? 1 : 2) * Self.intervalMilliseconds
        let interval = (10 * pageDurationMilliseconds / 1_000 * 1_000).clamped(to: least...Pace.pageMilliseconds.quiet)
        for endpoint in pages.endpoints(for: visits) { schedule.ask(.page(endpoint), every: interval) }
        for visit in visits {
            guard let status = visit.status, !status.isLearner, status.leader != .none else { continue }
            var probes: [Question] = [.status(visit.endpoint), .timing(visit.endpoint, withRead: true)]
            if status.leader == status.header.memberID { probes.append(.timedCommit(visit.endpoint)) }
            for probe in probes { schedule.ask(probe, every: Self.intervalMilliseconds) }
        }
    }
}
