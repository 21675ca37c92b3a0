import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

extension ClusterReader {
    /// The worst first.
    package var problems: [Problem] {
        guard hasClusterData || cluster.connection != .connected else { return [] }
        let present = cluster.problems(verdict, at: now).map(detailed)
        guard case .connected = cluster.connection, cluster.metricAlerts == nil else { return present }
        // Recordings of earlier versions have these among their alerts only.
        let slow = alerts.filter { $0.rule.needsMetrics || $0.rule == .certificateExpires && cluster.checks == nil }
        return (present + slow.map(Problem.init)).sortedBySeverity
    }

    /// Adds facts that only this console has: the time to catch up, and the fault that it switched on.
    private func detailed(_ problem: Problem) -> Problem {
        guard case .behind(let id) = problem.kind, let member = cluster.members.first(where: { $0.id == id }), let behind = cluster.lag(of: member) else { return problem }
        var problem = problem
        var facts: [String] = []
        if let rate = rates.perSecond.last ?? nil, rate > 0 {
            facts.append("about \(Format.span(milliseconds: Int64(min(Double(behind) * 1_000 / Double(rate), 1e15)))) at this rate")
        }
        if let fault = faults(on: id).last { facts.append("fault #\(fault.id) is on: \(faultLine(fault.fault))") }
        if !facts.isEmpty { problem.cause = problem.cause.dropLast() + " (\(facts.joined(separator: "; ")))." }
        return problem
    }

    package func lag(of member: MemberState) -> UInt64? { cluster.lag(of: member) }

    /// The problem that Enter in the Overview leads to: it stops the clients, or concerns the selected member of an attached cluster. A playground's
    /// own faults are healed there.
    package func problemToRepair(at member: MemberState?) -> Problem? {
        problems.first { problem in
            switch problem.kind {
            case .corrupt, .noSpace, .check(.revisions, _), .check(.hashes, _): true
            case .noQuorum, .noLeader: cluster.kind == .attached
            case .unanswered: !verdict.expected.isEmpty || !problem.quotes.isEmpty
            case .check(.clusters, _): true
            case .down(let id), .cutOff(let id): cluster.kind == .attached && id == member?.id
            default: false
            }
        }
    }
}

extension Problem {
    package var slot: Slot {
        switch severity {
        case .critical: .bad
        case .warning: .warn
        case .note: if case .caughtUp = kind { .ok } else { .warn }
        }
    }

    package var isUrgent: Bool { severity == .critical }

    /// Enter on the Members screen leads to a repair, or to more facts.
    var hasWayOut: Bool {
        switch kind {
        case .unanswered, .otherAlarm, .unseen, .unreachable, .badRelease, .clocks, .neverCompacted, .alert: false
        case .check(let topic, _): topic == .revisions || topic == .hashes
        default: true
        }
    }
}

extension MemberState {
    /// etcd's buckets double, so the real value may be half of a bound.
    package var hasSlowFsync: Bool {
        let least = (fsyncMicroseconds ?? 0) / (isFsyncBound == true ? 2 : 1)
        return least > Thresholds.goodFsync.microseconds
    }

    /// The bytes that defragmentation would free.
    package var holesBytes: Int64? {
        guard let size = dbSizeBytes, let used = dbSizeInUseBytes else { return nil }
        return max(0, size - used)
    }
}
