import QuarterdeckModel

/// Turns a problem into an alert when it has lasted long enough. A value without clock or I/O.
package struct AlertTimer: Sendable {
    private var cluster: ClusterState?
    private var faults: [Fault] = []
    private var isSlowed = false
    /// The time since which each problem has existed without a break.
    private var starts: [Problem.Kind: Moment] = [:]

    package init() {}

    package mutating func receive(_ event: DataEvent, at now: Moment) {
        switch event {
        case .cluster(let state):
            cluster = state
            _ = problems(at: now)
        case .faults(let active): faults = active.map(\.fault)
        case .time(let time): isSlowed = time.mode != .normal
        default: break
        }
    }

    /// The most urgent first. nil: not known, because the cluster does not respond or runs in slow motion.
    /// - Parameter isOnce: the caller checks only once, so it does not wait for a problem to last.
    package mutating func alerts(at now: Moment, isOnce: Bool = false) -> [Alert]? {
        problems(at: now).map { Self.alerts(of: $0, at: now, isOnce: isOnce) }
    }

    static func alerts(of problems: [Problem], at now: Moment, isOnce: Bool) -> [Alert] {
        problems.compactMap { problem in
            let since = problem.since ?? now
            let once = problem.kind == .noLeader ? OneTimeCheck.flickerMilliseconds : 0
            guard problem.severity > .note, let rule = problem.kind.rule,
                now - since >= (isOnce ? once : problem.kind.alertDelayMilliseconds)
            else { return nil }
            return Alert(
                rule, problem.severity == .critical ? .critical : .warning, subject: problem.subject, since: since,
                reason: problem.cause, remedy: problem.remedy)
        }
    }

    private mutating func problems(at now: Moment) -> [Problem]? {
        let known = exchange(&starts, with: [:])
        guard let cluster, cluster.isSeen, !isSlowed else { return nil }
        return cluster.problems(at: now, faults: faults).map { problem in
            var problem = problem
            problem.since = min(known[problem.kind] ?? now, problem.since ?? now, now)
            starts[problem.kind] = problem.since
            return problem
        }
    }
}
