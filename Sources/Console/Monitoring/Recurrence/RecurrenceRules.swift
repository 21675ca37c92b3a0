import Base
import QuarterdeckModel

/// The rules for trouble that comes and goes. One stall shows in many signs, so only the clearest is reported.
struct RecurrenceRules {
    private typealias Sign = TroubleHistory.Sign
    private typealias Occurrence = Occurrences.Occurrence

    /// The observer's probes are a second apart, so they exclude the process only after so much stalled time.
    private static let diskRule = DiskRule(conclusiveStall: .milliseconds(1_500))

    let trouble: TroubleHistory
    let history: ClusterHistory
    let now: Moment

    private var cluster: ClusterState { history.cluster }

    /// - Parameter current: the alerts about this moment.
    func alerts(beside current: [Alert]) -> [Alert] {
        let isSlow: Bool = current.contains(where: \.rule.isAboutSpeed)
        var found: [Alert] = stalls([.defragmentation])
        // A process that is stopped during an fsync has a long fsync too. The other members' disks may still stall.
        if found.isEmpty {
            let stopped: [Alert] = stalls([.process])
            let disks: [Alert] = stalls([.fsync, .backendCommit])
            found = stopped + disks.filter { disk in !stopped.contains { $0.subject == disk.subject } }
        }
        if found.isEmpty { found = problems(isSlow: isSlow) }
        if found.isEmpty, !isSlow { found = stalls(Sign.allCases) }
        if found.isEmpty, cluster.kind == .attached { found = failovers }
        if found.isEmpty, !isSlow { found = cluster.members.compactMap(earlierStalls) }
        return found.filter { !current.contains(where: $0.isSame) }
    }

    private func alert(_ rule: Alert.Rule, of subject: String?, since: Moment, _ text: String, _ fix: String) -> Alert {
        var alert = Alert(rule, .warning, subject: subject, since: since, reason: text, remedy: fix)
        alert.isRecurring = true
        return alert
    }

    /// `4 times in 80 s`.
    private func frequency(of series: [Occurrence]) -> String {
        "\(series.count) times in \(Format.age(now.since(series[0].from)))"
    }

    // MARK: Problems

    private func problems(isSlow: Bool) -> [Alert] {
        let looping: [MemberID] = cluster.checks?.failures.filter { $0.topic == .restarts }.flatMap(\.members) ?? []
        let all: [(kind: Problem.Kind, problem: Problem)] = trouble.problems.map { ($0.key, $0.value) }
        for (kind, problem) in all.sorted(by: {
            ($1.problem.severity, "\($0.kind)") < ($0.problem.severity, "\($1.kind)")
        }) {
            let series: [Occurrence] = trouble.occurrences[.problem(kind)]?.recurring(at: now) ?? []
            let isSlowness: Bool = kind == TroubleHistory.slowness
            if case .down(let id) = kind, looping.contains(id) { continue }
            guard let first = series.first, !isSlowness || !isSlow else { continue }
            let rule: Alert.Rule = isSlowness ? problem.kind.rule ?? .slowCalls : .recurring
            let (text, remedy) = describe(problem, frequency(of: series))
            return [alert(rule, of: problem.subject, since: first.from, text, remedy)]
        }
        return []
    }

    /// Leaders that crash in turn look like a rolling restart to the other rules.
    private var failovers: [Alert] {
        var list = Occurrences()
        for moment in history.failovers {
            list.add(Occurrence(from: moment, until: moment, stalled: TroubleHistory.timeout))
            list.close()
        }
        let series: [Occurrence] = list.recurring(at: now)
        // More of them have an alert of their own.
        guard let first = series.first, history.failovers.count < Thresholds.leaderChanges.count else { return [] }
        let text: String = "The leader failed \(frequency(of: series))."
        return [alert(.recurring, of: nil, since: first.from, text, "")]
    }

    private func describe(_ problem: Problem, _ times: String) -> (text: String, remedy: String) {
        let name: String = problem.subject ?? "A member"
        switch problem.kind {
        case .unanswered: return ("No endpoint answered, \(times).", "")
        case .noQuorum, .noLeader: return ("The cluster lost its leader \(times).", "")
        case .down: return ("\(name) stopped answering \(times).", "")
        case .cutOff: return ("\(name) was isolated from the others \(times).", problem.remedy)
        case .noSpace: return ("The quota was used up \(times) (NOSPACE).", "Compact more often, or raise the quota.")
        default:
            let end: String.Index? = problem.cause.firstRange(of: ". ")?.lowerBound
            let fact: String = end.map { problem.cause[..<$0] + "." } ?? problem.cause
            return ("\(times): \(fact)", problem.remedy)
        }
    }

    // MARK: Stalls

    /// The alerts of the first sign that recurs.
    private func stalls(_ signs: [Sign]) -> [Alert] {
        for sign in signs {
            let found: [(member: MemberState, series: [Occurrence])] =
                cluster.members.map { ($0, series(sign, of: $0.id)) }.filter { !$0.series.isEmpty }
            if sign == .disconnection, let broken = brokenMember(losing: found.map(\.series)) { return [broken] }
            if !found.isEmpty {
                return found.map { member, series in
                    let others: [String] = found.map(\.member.name).filter { $0 != member.name }
                    return alert(sign, of: member, series, others: others)
                }
            }
            let ofLeaders: [Occurrence] = series(sign, of: .none)
            if !ofLeaders.isEmpty { return [alert(sign, of: nil, ofLeaders, others: [])] }
        }
        return []
    }

    /// The healthy members count the connections of one that fails at each start. The alert is about that one.
    private func brokenMember(losing all: [[Occurrence]]) -> Alert? {
        let away: [MemberState] = cluster.members.filter { !$0.isUp && $0.hasStarted }
        guard away.count == 1, let series = all.max(by: { $0.count < $1.count }) else { return nil }
        let text: String = "\(away[0].name) does not serve, and its peers lost a connection \(frequency(of: series))."
        return alert(.recurring, of: away[0].name, since: series[0].from, text, "")
    }

    private func series(_ sign: Sign, of member: MemberID) -> [Occurrence] {
        guard var list = trouble.occurrences[.stall(sign, member)] else { return [] }
        // A short delay of all members at once is likely one of this machine, or of its link.
        if [.process, .status, .connection].contains(sign), cluster.members.count > 1 {
            list.remove { stall in
                stall.longest < TroubleHistory.timeout
                    && cluster.members.allSatisfy { !$0.isUp || has(sign, of: $0.id, during: stall) }
            }
        }
        return list.recurring(at: now)
    }

    private func has(_ sign: Sign, of member: MemberID, during stall: Occurrence) -> Bool {
        trouble.occurrences[.stall(sign, member)]?.all.contains(where: stall.overlaps) == true
    }

    private func alert(_ sign: Sign, of member: MemberState?, _ series: [Occurrence], others: [String]) -> Alert {
        let longest: TimeSpan = series.map(\.longest).max() ?? .zero
        let probed: [Occurrence] = series.filter { stall in
            stall.wasResponsive && !has(.process, of: member?.id ?? .none, during: stall)
        }
        let stalled: TimeSpan = probed.reduce(.zero) { $0.adding($1.stalled) }
        let isDisk: Bool = Self.diskRule.verdict(on: .stall(stalled), .responsive) == .disk
        var (rule, fact, remedy) = Self.describe(sign, of: member?.name ?? "the leader", isDisk: isDisk)
        // The exporter shows only the rule, which must not point at the disk of a process that was seen to wait.
        let lastWait: Moment? = trouble.occurrences[.stall(.process, member?.id ?? .none)]?.all.last?.until
        if let lastWait, lastWait >= series[0].from, !isDisk, sign == .fsync || sign == .backendCommit {
            rule = .slowMember
        }
        var text: String = "\(fact) \(frequency(of: series))"
        if longest >= .milliseconds(100) { text += ", for over \(HistogramTail.text(atLeast: longest))" }
        if !others.isEmpty { text += ", as on \(Format.list(others))" }
        if member == nil { text = text.prefix(1).uppercased() + text.dropFirst() }
        var result: Alert = alert(rule, of: member?.name, since: series[0].from, text + ".", remedy)
        // As in etcd's rule, several fsyncs of over a second in a minute are critical.
        let last: Moment = series[series.count - 1].from
        let severe: Int = series.count { $0.longest > DiskRule.criticalStall && last.since($0.until) < .minutes(1) }
        if sign == .fsync, severe >= 3 { result.severity = .critical }
        return result
    }

    private static func describe(_ sign: Sign, of name: String, isDisk: Bool) -> (Alert.Rule, String, String) {
        switch sign {
        case .defragmentation: (.slowMember, "\(name) was blocked by a defragmentation", "Defragment less often.")
        case .process, .status: (.slowMember, "\(name) stalled", "")
        case .fsync where isDisk: (.slowFsync, "\(name)'s disk stalled", CauseEvidence.diskRemedy)
        case .fsync: (.slowFsync, "\(name)'s fsyncs stalled", CauseEvidence.diskOrProcessor)
        case .backendCommit: (.slowCommit, "\(name)'s commits stalled", "")
        case .disconnection: (.recurring, "\(name) lost a connection to a peer", "")
        case .writes, .commit: (.slowCalls, "Writes through \(name) stalled", "")
        case .reads, .confirmation, .connection, .readIndex: (.slowCalls, "Reads through \(name) stalled", "")
        case .heartbeats: (.slowMember, "\(name) sent its heartbeats late", CauseEvidence.diskOrProcessor)
        case .failures: (.recurring, "Calls to \(name) failed in bursts,", "Its log and the clients' errors show why.")
        }
    }

    /// Stalls that were frequent over a member's whole life count until three of their periods were observed.
    private func earlierStalls(of member: MemberState) -> Alert? {
        guard let (at, totals) = trouble.totals[member.id], let uptime = totals.uptime else { return nil }
        func fsyncs(above level: TimeSpan) -> Int64 {
            let least: TimeSpan = max(level, trouble.thresholds.disk)
            return Int64(HistogramTail(totals.fsyncs, above: least).count)
        }
        let all: Int64 = fsyncs(above: DiskRule.stall)
        // One hiccup may delay two fsyncs in a row.
        let count: Int64 = all > 2 ? all : fsyncs(above: DiskRule.criticalStall)
        guard count >= 2 else { return nil }
        let period: TimeSpan = (uptime / count).truncated(to: .milliseconds(1))
        guard period <= Thresholds.Recurrence.gap,
            (.zero..<Thresholds.Recurrence.kept(period: period)).contains(now.since(at)),
            let text = totals.summary(of: member.name)
        else { return nil }
        return alert(.slowFsync, of: member.name, since: at, text, CauseEvidence.diskOrProcessor)
    }
}
