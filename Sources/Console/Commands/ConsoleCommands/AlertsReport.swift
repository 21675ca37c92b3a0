import ArgumentParser
import CQuarterdeckProcesses
import QuarterdeckCommandKit
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckPlatform
import QuarterdeckSession
import QuarterdeckSystem

/// What happens when an alert begins and ends.
struct AlertHookFlags: ParsableArguments {
    @Option(
        name: .customLong("alert-command"),
        help: ArgumentHelp(
            """
            Run this command when an alert fires or resolves. QUARTERDECK_ALERT_STATE, _REASON and other variables \
            describe the alert.
            """,
            valueName: "command"))
    var command: String?
    @Flag(name: .customLong("alert-bell"), help: "Ring the terminal bell on alerts.")
    var ringsBell = false

    func over(_ settings: AlertSettings) -> AlertSettings { AlertSettings(command: command ?? settings.command, ringsBell: ringsBell || settings.ringsBell) }
}

/// `attach --alerts`.
struct AlertFlags: ParsableArguments {
    @Flag(
        name: .customLong("alerts"),
        help:
            """
            Check the cluster's health, print its alerts, and exit. Exit status: 0 (none), 1 (warnings), 2 (critical) \
            or 3 (not known).
            """
    )
    var isReport = false
    @Option(
        name: .customLong("for"),
        help: ArgumentHelp(
            "With --alerts: how long to check, such as 5m. (default: 10s, or up to 20s if a check is undecided)",
            valueName: "time"))
    var span: GoDuration?
    @Flag(help: "With --alerts: one JSON document.")
    var json = false

    func validate() throws {
        if !isReport, json || span != nil { throw ValidationError("--json and --for need --alerts") }
        if let span, !(1_000_000_000...3_600_000_000_000).contains(span.nanoseconds) { throw ValidationError("--for: give 1s to 1h") }
    }
}

/// Looks at a cluster for a while, says what is wrong, and goes: for cron and CI.
struct AlertsReport {
    let opened: OpenedCluster
    let signals: SignalInbox
    let flags: AlertFlags
    /// Of a request. Without `--for`, the first answer gets at least this time.
    let timeoutNanoseconds: Int64

    /// For a cluster that does not answer, or cannot be asked.
    static let unknownStatus: Int32 = 3
    private static let standardNanoseconds: Int64 = 10_000_000_000

    private struct Document: Encodable {
        struct Line: Encodable {
            var rule: String
            var severity: String
            var subject: String?
            var since: String
            var reason: String
            var remedy: String
        }
        var cluster: String
        /// `ok`, `warning`, `critical` or `unknown`.
        var status: String
        /// The headline of the console.
        var summary: String
        var alerts: [Line]
        /// Facts that are good to know, and no reason for an alert.
        var notes: [String]
        /// Why something could not be looked at.
        var unknown: [String]
        var claims: [Health.ClaimLine]
        /// The voters of which each may fail alone.
        var mayFail: [String]
    }

    func run() throws {
        let session = opened.runner
        session.start()
        var timer = AlertTimer()
        var totals: [MemberID: StallTotals] = [:]
        let (cluster, signal) = watch(&timer, totals: &totals)
        let (health, silent) = (cluster.health(at: Clock.now()), session.silentEndpoints)
        // The result is printed first, so that it does not depend on a connection that hangs.
        defer {
            let stopped = Completion.after { await session.stop() }
            if !stopped.wait(atMost: Completion.stopLimit, signals: signals) { session.abandon() }
        }
        if let signal { throw ExitCode(signal == .terminate ? 143 : 130) }
        let stalls: [String] = cluster.members.compactMap { totals[$0.id]?.summary(of: $0.name) }
        try tell(timer.alerts(at: health.at, isOnce: true) ?? [], cluster, health, silent: silent, stalls: stalls)
    }

    /// From the first answer on, for the time that was asked for. A cluster that gives none gets that time, too.
    /// Without `--for` it looks longer while a claim is open.
    private func watch(
        _ timer: inout AlertTimer, totals: inout [MemberID: StallTotals]
    ) -> (ClusterState, ProcessSignal?) {
        let span = flags.span?.nanoseconds ?? AlertsReport.standardNanoseconds
        let limit = flags.span?.nanoseconds ?? OneTimeCheck.limit.nanoseconds
        var cluster = opened.cluster
        var start = Clock.monotonicNanoseconds()
        var hasAnswered = false
        var check = OneTimeCheck()
        while true {
            let isDecided = check.isDecided(cluster, at: Clock.now()) || !hasAnswered
            let least: Int64 = hasAnswered || flags.span != nil ? 0 : timeoutNanoseconds
            let left = start + max(least, isDecided ? span : limit) - Clock.monotonicNanoseconds()
            guard left > 0 else { return (cluster, nil) }
            _ = qd_wait([opened.mailbox.descriptor, signals.descriptor], 2, min(left, 250_000_000))
            if let signal = signals.take().first(where: \.asksToEnd) { return (cluster, signal) }
            let events: [DataEvent] = opened.mailbox.take()
            for case .metrics(let samples) in events {
                for sample in samples { totals[sample.node] = sample.totals }
            }
            for case .cluster(let state) in events {
                cluster = state
                timer.receive(.cluster(state), at: Clock.now())
            }
            if !hasAnswered, cluster.isSeen {
                hasAnswered = true
                start = Clock.monotonicNanoseconds()
            }
        }
    }

    private func tell(
        _ alerts: [Alert], _ cluster: ClusterState, _ health: Health, silent: [String], stalls: [String]
    ) throws {
        var unknown: [String] = []
        switch cluster.connection {
        case .connected: if let failure = cluster.metricsFailure { unknown.append("disks, quota and proposals: /metrics cannot be read: \(failure)") }
        case .connecting: unknown.append("the cluster: no answer yet")
        case .lost(_, let reason): unknown.append("the cluster: \(ConnectionState.silence(reason))")
        case .refused(_, let reason): unknown.append("the cluster: it does not accept the login: \(reason)")
        }
        // Without a login, a cluster can be found broken, and cannot be found healthy.
        let isKnown = cluster.connection == .connected || cluster.isSeen && alerts.first?.severity == .critical
        var notes = health.problems.filter { isKnown && $0.severity == .note }.map { "\($0.cause) \($0.remedy)" }
        if case .lost = cluster.connection { notes += cluster.lastWords(at: health.at) }
        notes += stalls
        let undecided = isKnown && alerts.isEmpty ? OneTimeCheck.unknowns(in: health, silentEndpoints: silent) : []
        let isUndecided = !undecided.isEmpty
        unknown += undecided
        let status = !isKnown || isUndecided ? "unknown" : alerts.first?.severity.rawValue ?? "ok"
        if flags.json {
            let lines = alerts.map {
                Document.Line(rule: $0.rule.rawValue, severity: $0.severity.rawValue, subject: $0.subject, since: Format.iso($0.since), reason: $0.reason, remedy: $0.remedy)
            }
            let document = Document(
                cluster: cluster.name, status: status, summary: health.sentence, alerts: lines, notes: notes, unknown: unknown,
                claims: health.claimLines, mayFail: health.mayFail)
            try Say.json(document)
        } else {
            if let writes = health.writes, status != "ok" { Say.complain(writes) }
            for alert in alerts {
                Say.out("\(alert.severity.rawValue.padded(8))  \(alert.rule.rawValue)  \(alert.reason) \(alert.remedy)")
            }
            for note in notes { Say.complain("note: \(note)") }
            for reason in unknown { Say.complain("not known: \(reason)") }
            for (label, isOpen) in [("not checked", false), ("left open", true)] where isKnown {
                for clause in Gap.clauses(health.gaps.filter { $0.isOpen == isOpen }) {
                    Say.complain("\(label): \(clause)")
                }
            }
        }
        if !isKnown || isUndecided { throw ExitCode(AlertsReport.unknownStatus) }
        switch alerts.first?.severity {
        case .critical?: throw ExitCode(2)
        case .warning?: throw ExitCode(1)
        case nil: return
        }
    }
}
