import Base
import Client
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckSystem
import Synchronization

/// The figures of a cluster for Prometheus: each member's own page where it can be read, else what the API tells of it, and what neither has.
package final class ClusterCollector: Sendable {
    /// Of one call. All members are asked at the same time.
    private static let limit = TimeSpan.seconds(2)
    /// A scrape makes further rounds for this long while a claim is open.
    private static let scrapeMilliseconds: Int64 = 4_000

    private let client: EtcdClient
    private let observer: LiveObserver
    private let slow: SlowFigures
    private let remark: @Sendable (String) -> Void
    private let tasks = TaskTree.started()
    /// The last line that was logged about an endpoint.
    private let remarks = Mutex<[Endpoint: String]>([:])

    /// - Parameters:
    ///   - prefixes: of keys that are counted.
    ///   - interval: between two looks at what costs the cluster more: leases and keys.
    ///   - remark: hears why figures are missing, when the reason changes. One line.
    /// - Throws: `EtcdError` or `CommandFailure` for certificates that cannot be used.
    package init(_ connection: ConnectionOptions, prefixes: [[UInt8]] = [], interval: Duration = .seconds(60), remark: @escaping @Sendable (String) -> Void) throws {
        var configuration = try connection.configurationForMembers()
        configuration.maximumAnswerBytes = SlowFigures.answerLimitBytes
        client = try EtcdClient(configuration: configuration)
        let polling = Observer.Polling.onDemand(hashesLargeStores: true)
        let options = try Observer.Options(polling, connection)
        let cluster = ClusterState(name: "", kind: .attached)
        observer = LiveObserver(client, cluster: cluster, options: options, timeout: ClusterCollector.limit, in: tasks)
        slow = SlowFigures(client, prefixes: prefixes, interval: interval, remark: remark)
        self.remark = remark
    }

    package func end() async {
        await observer.stop()
        await client.close()
    }

    /// Prometheus' text, after this time at the latest. Who asks while somebody else is served gets the same figures.
    package func page(within limit: Duration) async -> String {
        let start = ContinuousClock.now
        let goal = Observer.Goal.verdict(withinMilliseconds: ClusterCollector.scrapeMilliseconds)
        let look = await observer.inspect(goal, returningAfter: limit)
        slow.look(in: tasks)
        return text(look, took: ContinuousClock.now - start)
    }

    /// The page of a check that looks only once: after every claim is decided, and with the figures that are slow.
    /// - Throws: `CancellationError`, since the page would be incomplete.
    package func onlyPage() async throws -> String {
        let start = ContinuousClock.now
        let look = await observer.inspect(.verdict())
        try Task.checkCancellation()
        slow.look(in: tasks)
        try await slow.ended()
        return text(look, took: ContinuousClock.now - start)
    }

    private func note(_ endpoint: Endpoint, _ text: String) {
        let isNews = remarks.withLock { $0.updateValue(text, forKey: endpoint) ?? "" != text }
        if isNews { remark("\(endpoint): " + (text.isEmpty ? "its own metrics are read" : text)) }
    }

    static func reason(_ error: any Error) -> String {
        switch error {
        case EtcdError.transport(_, let reason, _): reason
        case EtcdError.deadlineExceeded(let last):
            last.map { "no answer within \(limit.nanoseconds / 1_000_000_000) s: \($0)" } ?? "no answer within \(limit.nanoseconds / 1_000_000_000) s"
        default: "\(error)"
        }
    }

    /// The same for an endpoint that a person wrote and for one that the member tells.
    static func place(_ endpoint: Endpoint) -> String {
        if case .tcp = endpoint.address { endpoint.authority } else { endpoint.text }
    }

    static func name(of member: MemberID, _ members: [KnownMember]) -> String {
        let name = members.first { $0.id == member }?.name ?? ""
        return name.isEmpty ? Format.hex(member) : name
    }

    // MARK: Telling

    private func text(_ look: Observer.InspectionResult, took: Duration) -> String {
        let (answers, members, now) = (look.endpoints, look.members, look.at)
        var page = Exposition()
        var told: Set<MemberID> = [], alarms: Set<String> = []
        var listsAlarms = false
        // Those that answer first: a member that is reached by one of two ways is up.
        for answer in answers.sorted(by: { ($0.member == nil ? 1 : 0, $0.endpoint.text) < ($1.member == nil ? 1 : 0, $1.endpoint.text) }) {
            let owner = answer.member ?? answer.expected
            let reason = answer.refusal ?? answer.silence?.reason ?? "no answer"
            let own = answer.page?.value.map { MetricsPage($0.text, reserved: ["member", "endpoint"]) }
            if let owner, !told.insert(owner).inserted { continue }
            let place = ClusterCollector.place(answer.endpoint), name = owner.map { ClusterCollector.name(of: $0, members) } ?? place
            let labels: [Exposition.Label] = [("member", name), ("endpoint", place)]
            page.add("quarterdeck_member_up", .gauge, "Whether the member answers this exporter.", labels, answer.member == nil ? 0 : 1)
            guard answer.member != nil, let member = owner else {
                page.add("quarterdeck_member_unreachable", .gauge, "Why it does not. Only for members that do not answer.", labels + [("reason", reason)], 1)
                note(answer.endpoint, "no answer: \(reason)")
                continue
            }
            if let outcome = answer.page {
                let effect = "its own metrics cannot be read, and fewer come from the API"
                note(answer.endpoint, outcome.failure.map { "\(effect) (\($0))" } ?? "")
            }
            page.add(
                "quarterdeck_member_metrics_page", .gauge, "Whether the member's own metrics are passed on. Otherwise there are fewer, from the API.", labels,
                own == nil ? 0 : 1)
            if let own { page.add(own, labels: labels) } else if let status = answer.status { MemberFigures.add(status, member: member, labels, to: &page) }
            if let status = answer.status {
                listsAlarms = true
                for alarm in status.alarms { alarms.insert("\(ClusterCollector.name(of: alarm.member, members)) \(alarm.kind.lowercased())") }
            }
        }
        if listsAlarms {
            for member in members {
                let name = ClusterCollector.name(of: member.id, members)
                for alarm in MemberFigures.alarmNames {
                    page.add(
                        "quarterdeck_alarm", .gauge, "Whether the member has raised the alarm.", [("member", name), ("alarm", alarm)], alarms.contains("\(name) \(alarm)") ? 1 : 0)
                }
            }
        }
        let backup = look.cluster.backup
        addVerdict(of: look.cluster, at: now, to: &page)
        slow.add(to: &page)
        if let at = backup?.newest {
            page.add("quarterdeck_backup_last_success_timestamp_seconds", .gauge, "Up to when the cluster is backed up.", Double(at.milliseconds) / 1_000)
        }
        page.add("quarterdeck_exporter_build_info", .gauge, "The version of this exporter.", [("version", Version.text)], 1)
        page.add("quarterdeck_exporter_scrape_duration_seconds", .gauge, "How long these figures took.", took / .seconds(1))
        return page.text
    }

    /// What all sources together say about the cluster. Labels have no text that changes with time: each would be a new series.
    private func addVerdict(of cluster: ClusterState, at now: Moment, to page: inout Exposition) {
        let verdict = cluster.verdict(at: now), quorum = verdict.quorum.facts
        let health = Health(cluster, verdict, at: now)
        var series: Set<String> = []
        for problem in health.problems where problem.severity > .note {
            guard let rule = problem.kind.rule else { continue }
            // Several checks share a rule.
            guard series.insert("\(rule) \(problem.severity) \(problem.subject ?? "")").inserted else { continue }
            let labels: [Exposition.Label] = [("problem", rule.rawValue), ("severity", "\(problem.severity)"), ("subject", problem.subject ?? "")]
            page.add("quarterdeck_problem", .gauge, "A problem of the cluster now. The same list as in the console and in attach --alerts.", labels, 1)
        }
        for claim in health.claims {
            let labels: [Exposition.Label] = [("claim", claim.kind.rawValue), ("state", claim.state.rawValue)]
            page.add("quarterdeck_claim", .gauge, "Whether a claim holds, fails or was not checked.", labels, 1)
        }
        for certificate in cluster.checks?.certificates ?? [] {
            page.add(
                "quarterdeck_certificate_expiry_timestamp_seconds", .gauge, "When the certificate ends.",
                [("certificate", certificate.subject)], Double(certificate.notAfter.milliseconds) / 1_000)
        }
        guard !cluster.members.isEmpty else { return }
        for voter in verdict.members where voter.isVoter {
            page.add(
                "quarterdeck_member_may_fail", .gauge, "Whether writes are proven to continue without this voter.",
                [("member", voter.name)], health.mayFail.contains(voter.name) ? 1 : 0)
        }
        for member in verdict.members {
            page.add("quarterdeck_member_state", .gauge, "The member's state, judged from all sources.", [("member", member.name), ("state", "\(member.standing)")], 1)
        }
        page.add("quarterdeck_voters", .gauge, "Voting members.", Double(quorum.voters))
        page.add("quarterdeck_voters_working", .gauge, "Voting members that work together.", Double(quorum.working))
        page.add("quarterdeck_voters_needed", .gauge, "Voting members that have to work together for writes to succeed.", Double(quorum.needed))
    }
}
