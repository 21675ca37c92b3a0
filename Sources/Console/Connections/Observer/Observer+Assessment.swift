import Client
import QuarterdeckModel
import QuarterdeckMonitoring

// The observer's history of metrics, and the probes that decide whether the cluster is slow.
extension Observer {
    private static let intervalMilliseconds: Int64 = 1_000
    /// A CPU limit has a round period. Probes at a round interval would always meet the same part of it.
    private static let timingMilliseconds: Int64 = 870
    /// After a pause of this process, the state is out of date for this long.
    private static let resumeMilliseconds: Int64 = 3_000

    mutating func assessIfDue() {
        if assessedAt.map({ !(0..<Self.intervalMilliseconds / 2).contains(now.since($0).milliseconds) }) ?? true {
            assess()
        }
    }

    mutating func assess() {
        assessedAt = now
        history.receive(.cluster(knowledge.cluster), at: now)
        trouble.follow(history, at: now)
        if isUserAtWork { trouble.excuse(since: now, at: now) }
        if options.polling.isContinuous { recordProblems() }
        assessment = isSlowed ? Assessment() : Assessment(history, options.thresholds, trouble: trouble, at: now)
        knowledge.cluster.metricAlerts = assessment.alerts
        for member in knowledge.cluster.members {
            let recent = history.fsyncs(of: member.id, at: now)
            knowledge.change(member.id) {
                $0.fsyncMicroseconds = recent?.quantile(0.99)
                $0.isFsyncBound = recent?.isRough == true ? true : nil
            }
        }
    }

    private var isUserAtWork: Bool { isSlowed || evidence.excusedUntil.contains { $1 > now && isMember($0) } }

    mutating func recordProblems() {
        let isStale: Bool =
            resumedAt.map { (0..<Self.resumeMilliseconds).contains(now.since($0).milliseconds) } ?? false
        guard knowledge.cluster.kind == .attached, !isUserAtWork, !isStale else { return }
        trouble.take(cluster.problems(at: now), isConfirmed: !options.polling.isContinuous, at: now)
    }

    /// A timeout counts as a wait. A quick failure shows neither a stall nor its end.
    mutating func recordStall(in response: ProbeResponse, to probe: Probe) {
        guard let sentAt = schedule.sentAt(probe), sentAt <= now else { return }
        if let resumedAt, sentAt < resumedAt, resumedAt <= now { return }
        let took: TimeSpan = now.since(sentAt)
        func record(_ sign: TroubleHistory.Sign, at endpoint: Endpoint, _ measured: TimeSpan?) {
            guard measured != nil || took >= .milliseconds(Self.intervalMilliseconds / 2),
                let member = directory.members.first(where: { directory.lastEndpoints[$0.id] == endpoint })
            else { return }
            trouble.take(sign, of: member.id, took: measured ?? took, history, at: now)
        }
        switch (probe, response) {
        case (.status(let endpoint), .status(let outcome)):
            record(.status, at: endpoint, outcome.silence == nil ? took : nil)
        case (.read(let endpoint), .read(let outcome)):
            record(.connection, at: endpoint, outcome.failure == nil ? took : nil)
        case (.commit(let endpoint), .commit(let outcome)), (.timedCommit(let endpoint), .commit(let outcome)):
            record(.commit, at: endpoint, outcome.failure == nil ? took : nil)
        case (.timing(let endpoint, let withRead), .timing(let local, let read)):
            record(.process, at: endpoint, local.map { .milliseconds(Int64($0 / 1_000)) })
            guard withRead, let local else { return }
            record(.confirmation, at: endpoint, read.map { .milliseconds(Int64(max(0, $0 - local) / 1_000)) })
        default: break
        }
    }

    /// A read waits for a stalled disk. The probe without one continues, and shows that the process runs.
    private mutating func sendProcessProbes() {
        for member in directory.members {
            guard let endpoint = directory.lastEndpoints[member.id], let probed = directory[endpoint],
                probed.status != nil || probed.silence?.mayPass == true, !member.isLearner
            else { continue }
            schedule.send(.timing(endpoint, withRead: false), every: Self.timingMilliseconds)
            guard let status = probed.status, status.leader != .none else { continue }
            schedule.send(.timing(endpoint, withRead: true), every: Self.intervalMilliseconds)
        }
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
        case (.page, _): return pageDurationMilliseconds = now.since(sentAt).milliseconds
        default: return
        }
        // A member that the user defragments or restarts may be slow.
        guard let member = directory[timed.endpoint]?.member, evidence.excusedUntil[member] == nil else { return }
        history.record(timed.what, of: member, took: now.since(sentAt), at: now)
    }

    /// A healthy cluster gets none of these: each commit costs every member an fsync.
    mutating func sendSpeedProbes() {
        guard options.polling.isContinuous || rounds.wantsVerdict, options.audience != .nobody else { return }
        if assessment.wantsProbes || assessment.expectsStalls { sendProcessProbes() }
        guard assessment.wantsProbes || assessment.wantsPages else { return }
        let statuses = directory.conclusive
        // Pages are the costly probes, and must not keep a busy machine busy. A known problem needs fewer.
        let least = (assessment.isOpen ? 1 : 2) * Self.intervalMilliseconds
        let interval = (10 * pageDurationMilliseconds / 1_000 * 1_000).clamped(
            to: least...Polling.pageMilliseconds.normal)
        for endpoint in pages.endpoints(for: statuses) { schedule.send(.page(endpoint), every: interval) }
        for probed in statuses where assessment.wantsProbes {
            guard let status = probed.status, !status.isLearner, status.leader != .none else { continue }
            var probes: [Probe] = [.status(probed.endpoint)]
            if status.isLeader { probes.append(.timedCommit(probed.endpoint)) }
            for probe in probes { schedule.send(probe, every: Self.intervalMilliseconds) }
        }
    }
}
