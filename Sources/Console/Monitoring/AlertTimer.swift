import QuarterdeckModel

/// Turns trouble into alerts when it has lasted long enough. A value without clock or I/O.
///
/// Each problem has a timer, and so has each `Symptom`. A symptom fires unless one of its problems has an alert
/// already, so a steady cause is one alert under its own name.
package struct AlertTimer: Sendable {
    private struct SymptomTimer {
        var since: Moment
        var seenAt: Moment
        /// nil: it has not fired.
        var alert: Alert?
    }

    private static let onset = TimeSpan.seconds(15)

    private var cluster: ClusterState?
    private var faults: [Fault] = []
    private var isSlowed: Bool = false
    /// The last known problems, each with the time since which it has existed without a break.
    private var problems: [Problem] = []
    private var problemAlerts: [Alert] = []
    private var symptoms: [Symptom: SymptomTimer] = [:]

    package init() {}

    package mutating func receive(_ event: DataEvent, at now: Moment) {
        switch event {
        case .cluster(let state):
            cluster = state
            _ = alerts(at: now)
        case .faults(let active): faults = active.map(\.fault)
        case .time(let time): isSlowed = time.mode != .normal
        default: break
        }
    }

    /// The most urgent first. nil: there is no state yet, or the cluster runs in slow motion.
    /// - Parameter isOnce: the caller checks only once, so it does not wait for a problem to last. It also reports
    ///   a cluster that does not respond by itself, and gets nil.
    package mutating func alerts(at now: Moment, isOnce: Bool = false) -> [Alert]? {
        guard let cluster, !isSlowed else {
            problems = []
            symptoms = [:]
            return nil
        }
        var found: [Problem] = cluster.problems(at: now, faults: faults)
        if found.isEmpty, !cluster.isSeen, cluster.kind == .attached, cluster.file == nil {
            let remedy: String = Inquiry(cluster: cluster, members: []).text
            found = [Problem(.unanswered, .critical, cause: "No member has answered yet.", remedy: remedy)]
        }
        let lasting: [Alert] = advance(with: found, at: now)
        guard isOnce else { return lasting }
        return cluster.isSeen ? Self.alerts(of: problems, at: now, isOnce: true) : nil
    }

    /// - Parameter found: the problems of this moment, the worst first.
    /// - Returns: the active alerts.
    mutating func advance(with found: [Problem], at now: Moment) -> [Alert] {
        let current: [Problem] = found.filter { $0.severity > .note }.map { continued($0, at: now) }
        // Silence does not show that any other problem has ended.
        let isSilent: Bool = current.contains { $0.kind == .unanswered }
        if !isSilent {
            problems = current
            problemAlerts = Self.alerts(of: current, at: now, isOnce: false)
        }
        var active: [Alert] = problemAlerts
        var waiting: [Problem] = current.filter { !Self.isDue($0, at: now) }
        for symptom in Symptom.all {
            // A problem that stands for days, with its alert, must not hide new trouble.
            let isNew: Bool = symptom.rule == .unhealthy && symptoms[symptom]?.alert == nil
            let causes: [Problem] = (isNew ? waiting : current).filter(symptom.includes)
            if !isSilent || !causes.isEmpty { advance(symptom, causes: causes, at: now) }
            guard let alert = symptoms[symptom]?.alert else { continue }
            waiting.removeAll(where: symptom.includes)
            if !active.contains(where: alert.isSame) { active.append(alert) }
        }
        return active.filter { $0.severity == .critical } + active.filter { $0.severity != .critical }
    }

    private mutating func advance(_ symptom: Symptom, causes: [Problem], at now: Moment) {
        var timer: SymptomTimer = symptoms[symptom] ?? SymptomTimer(since: now, seenAt: now)
        guard let worst = causes.first else {
            if !(.zero..<symptom.toleratedBreak).contains(now.since(timer.seenAt)) { symptoms[symptom] = nil }
            return
        }
        timer.since = min(timer.since, now)
        timer.seenAt = now
        let hasOwnAlert: Bool = causes.contains { Self.isDue($0, at: now) }
        if timer.alert != nil || now.since(timer.since) >= symptom.delay && !hasOwnAlert {
            timer.alert = Self.alert(symptom.rule, for: worst, subject: nil, since: timer.since)
        }
        symptoms[symptom] = timer
    }

    /// An alert keeps its subject, so that it does not end and begin when its list of members changes.
    private func continued(_ problem: Problem, at now: Moment) -> Problem {
        let known: Problem? = problems.first { old in
            old.kind == problem.kind || old.kind.rule == .databaseNearQuota && old.kind.rule == problem.kind.rule
        }
        var result: Problem = problem
        result.since = min(known?.since ?? now, problem.since ?? now, now)
        // The first seconds of trouble often show another cause. That must not make two alerts of it.
        for (symptom, timer) in symptoms where known == nil && now.since(timer.since) <= Self.onset {
            guard symptom.includes(problem), symptom.delay == problem.kind.alertDelay else { continue }
            result.since = min(result.since ?? now, timer.since)
        }
        if let known, Self.isDue(known, at: now) { result.subject = known.subject }
        return result
    }

    private static func isDue(_ problem: Problem, at now: Moment, isOnce: Bool = false) -> Bool {
        let once: TimeSpan = problem.kind == .noLeader ? OneTimeCheck.flicker : .zero
        let delay: TimeSpan = isOnce ? once : problem.alertDelay
        return problem.severity > .note && problem.kind.rule != nil && now.since(problem.since ?? now) >= delay
    }

    static func alerts(of problems: [Problem], at now: Moment, isOnce: Bool) -> [Alert] {
        problems.compactMap { problem in
            guard let rule = problem.kind.rule, isDue(problem, at: now, isOnce: isOnce) else { return nil }
            return alert(rule, for: problem, subject: problem.subject, since: problem.since ?? now)
        }
    }

    private static func alert(_ rule: Alert.Rule, for problem: Problem, subject: String?, since: Moment) -> Alert {
        Alert(
            rule, problem.severity == .critical ? .critical : .warning, subject: subject, since: since,
            reason: problem.cause, remedy: problem.remedy)
    }
}
