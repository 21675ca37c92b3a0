import Base
import Client
import QuarterdeckBackup
import QuarterdeckConnections
import QuarterdeckSystem
import QuarterdeckValues
import Synchronization

/// The figures of a cluster for Prometheus: each member's own page where it can be read, else what the API tells of it, and what neither has.
package final class ClusterCollector: Sendable {
    private struct Memory {
        var round: Round?
        var members: [Member] = []
        /// Of members that none of the given endpoints leads to.
        var found: [Endpoint] = []
        /// Whose an endpoint was: it still is while it does not answer.
        var owners: [Endpoint: MemberID] = [:]
        var cluster: UInt64?
        /// The last line that was logged about an endpoint.
        var remarks: [Endpoint: String] = [:]
        var survey: ClusterSurvey
    }

    /// Of one call. All members are asked at the same time.
    private static let limit = TimeSpan.seconds(2)
    /// Between two readings of the metrics: data that arrive in this time are new.
    private static let pauseMilliseconds = 1_000

    private let client: EtcdClient
    private let members: MemberProbe
    private let probe: MetricsProbe
    private let given: [Endpoint]
    /// Pages at places of their own.
    private let pages: [Endpoint]
    private let slow: SlowFigures
    private let remark: @Sendable (String) -> Void
    private let memory: Mutex<Memory>

    /// - Parameters:
    ///   - prefixes: of keys that are counted.
    ///   - interval: between two looks at what costs the cluster more: leases, keys, certificates.
    ///   - remark: hears why figures are missing, when the reason changes. One line.
    /// - Throws: `EtcdError` or `CommandFailure` for certificates that cannot be used.
    package init(_ connection: ConnectionOptions, prefixes: [[UInt8]] = [], interval: Duration = .seconds(60), remark: @escaping @Sendable (String) -> Void) throws {
        var configuration = try connection.configurationForMembers()
        configuration.maximumAnswerBytes = SlowFigures.answerLimitBytes
        client = try EtcdClient(configuration: configuration)
        members = MemberProbe(client, limit: ClusterCollector.limit)
        given = configuration.endpoints
        memory = Mutex(Memory(survey: ClusterSurvey(name: "", given: given, at: Clock.now())))
        pages = connection.metricsEndpoints
        probe = MetricsProbe(configuration, endpoints: connection.metricsEndpoints)
        slow = SlowFigures(client, prefixes: prefixes, interval: interval, remark: remark)
        self.remark = remark
    }

    package func end() async {
        slow.end()
        await client.close()
    }

    /// Prometheus' text, after this time at the latest. Who asks while somebody else is served gets the same figures.
    package func page(within limit: Duration) async -> String {
        let start = ContinuousClock.now
        let round = memory.withLock { memory in
            if let round = memory.round, round.text == nil { return round }
            let round = Round(given + memory.found)
            memory.round = round
            Task.detached {
                await self.look(round)
                round.end(self.text(round.answers, took: ContinuousClock.now - start))
            }
            return round
        }
        await round.wait(limit)
        return round.text ?? text(round.answers, took: ContinuousClock.now - start)
    }

    /// Returns when everything has been read once, also what is slow.
    package func lookAtEverything() async {
        _ = await page(within: .seconds(60))
        await slow.ended()
    }

    // MARK: Asking

    private func look(_ round: Round) async {
        let known = round.expected
        async let list = try? client.members(isLinearizable: false, options: CallOptions(timeout: ClusterCollector.limit))
        await ask(known, round)
        if let list = await list {
            memory.withLock { memory in
                memory.members = list.members
                memory.survey.learn(list.members)
                memory.cluster = list.header.clusterID.rawValue
                // Endpoints that have never answered belong to the member that advertises them.
                for member in list.members {
                    for endpoint in member.clientURLs.compactMap({ try? Endpoint($0) }) {
                        for same in [endpoint] + known where same.address == endpoint.address && memory.owners[same] == nil { memory.owners[same] = member.id }
                    }
                }
            }
            // Members at none of the given endpoints: every address that they advertise. The next round asks all at once.
            await ask(memory.withLock { memory in memory.survey.addresses(besides: round.answers.map(\.reply)) }, round)
            let answers = round.answers
            memory.withLock { memory in
                let named = Set(answers.filter { given.contains($0.endpoint) }.compactMap(\.member))
                memory.found = list.members.filter { !named.contains($0.id) }.compactMap { member in
                    // A member that is away is asked where it was.
                    answers.first { $0.member == member.id }?.endpoint ?? memory.found.first { memory.owners[$0] == member.id }
                }
            }
        }
        memory.withLock { memory in memory.survey.receive(round.answers.map(\.reply), at: Clock.now()) }
        await readAgain(round)
        let members = memory.withLock { memory in
            round.answers.compactMap { answer in answer.member.map { (name: ClusterCollector.name(of: $0, memory.members), endpoint: answer.endpoint) } }
        }
        slow.look(at: members)
    }

    /// While a member is in doubt, data that the others receive now prove that it works. Two readings show what arrives between them.
    private func readAgain(_ round: Round) async {
        let witnesses = memory.withLock { $0.survey.witnesses(at: Clock.now()) }
        guard !witnesses.isEmpty else { return }
        await read(witnesses)
        try? await Task.sleep(for: .milliseconds(ClusterCollector.pauseMilliseconds))
        await read(witnesses)
    }

    private func read(_ witnesses: [(member: UInt64, endpoint: Endpoint)]) async {
        for witness in witnesses {
            for place in places(of: witness.endpoint) {
                guard let page = try? await probe.fetch(place) else { continue }
                let reading = MetricsReading(page)
                guard reading.member == witness.member else { continue }
                memory.withLock { $0.survey.receive(page: reading, of: witness.member, at: Clock.now()) }
                break
            }
        }
    }

    private func ask(_ endpoints: [Endpoint], _ round: Round) async {
        await withTaskGroup(of: Void.self) { group in
            for endpoint in endpoints {
                group.addTask {
                    let answer = await self.ask(endpoint)
                    if let member = answer.member { self.memory.withLock { $0.owners[endpoint] = member } }
                    round.receive(answer)
                }
            }
        }
    }

    private func ask(_ endpoint: Endpoint) async -> EndpointAnswer {
        var answer = EndpointAnswer(endpoint: endpoint)
        do throws(MemberSilence) { answer.answer = try await members.ask(endpoint) } catch { answer.silence = error }
        guard let member = answer.member else { return answer }
        var problem: String?
        for place in places(of: endpoint) {
            do throws(MetricsProbe.Failure) {
                let page = try await probe.fetch(place)
                // Behind one address there may be several members.
                let reading = MetricsReading(page)
                if let owner = reading.member, owner != member.rawValue {
                    problem = problem ?? "\(place) has the page of another member"
                } else {
                    memory.withLock { $0.survey.receive(page: reading, of: member.rawValue, at: Clock.now()) }
                    answer.page = MetricsPage(page, reserved: ["member", "endpoint"])
                    break
                }
            } catch { problem = "\(place): \(error)" }
        }
        note(endpoint, answer.page == nil ? "its own metrics cannot be read, and fewer come from the API (\(problem ?? "no page"))" : "")
        return answer
    }

    /// Where the metrics of the member behind this endpoint may be: at the named address of the same place in the list, at the endpoint itself, or at one of the
    /// other named addresses.
    private func places(of endpoint: Endpoint) -> [Endpoint] {
        guard let index = given.firstIndex(of: endpoint), pages.indices.contains(index) else { return [endpoint] + pages }
        return [pages[index], endpoint] + pages[..<index] + pages[(index + 1)...]
    }

    private func note(_ endpoint: Endpoint, _ text: String) {
        let isNews = memory.withLock { memory in memory.remarks.updateValue(text, forKey: endpoint) ?? "" != text }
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
        guard case .tcp(let host, let port) = endpoint.address else { return endpoint.text }
        return (host.contains(":") ? "[\(host)]" : host) + ":\(port)"
    }

    static func name(of member: MemberID, _ members: [Member]) -> String {
        let name = members.first { $0.id == member }?.name ?? ""
        return name.isEmpty ? String(member.rawValue, radix: 16) : name
    }

    // MARK: Telling

    private func text(_ answers: [EndpointAnswer], took: Duration) -> String {
        let (members, owners, cluster) = memory.withLock { ($0.members, $0.owners, $0.cluster) }
        var page = Exposition()
        var told: Set<MemberID> = [], alarms: Set<String> = []
        var listsAlarms = false
        // Those that answer first: a member that is reached by one of two ways is up.
        for answer in answers.sorted(by: { ($0.member == nil ? 1 : 0, $0.endpoint.text) < ($1.member == nil ? 1 : 0, $1.endpoint.text) }) {
            let owner = answer.member ?? owners[answer.endpoint]
            if let owner, !told.insert(owner).inserted { continue }
            let place = ClusterCollector.place(answer.endpoint), name = owner.map { ClusterCollector.name(of: $0, members) } ?? place
            let labels: [Exposition.Label] = [("member", name), ("endpoint", place)]
            page.add("quarterdeck_member_up", .gauge, "Whether the member answers this exporter.", labels, answer.member == nil ? 0 : 1)
            guard let member = answer.member else {
                page.add("quarterdeck_member_unreachable", .gauge, "Why it does not. Only for members that do not answer.", labels + [("reason", answer.reason)], 1)
                note(answer.endpoint, "no answer: \(answer.reason)")
                continue
            }
            page.add(
                "quarterdeck_member_metrics_page", .gauge, "Whether the member's own metrics are passed on. Otherwise there are fewer, from the API.", labels,
                answer.page == nil ? 0 : 1)
            if let own = answer.page { page.add(own, labels: labels) } else if let status = answer.status { MemberFigures.add(status, member: member, labels, to: &page) }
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
        let backup = cluster.flatMap { BackupBoard.read($0) }
        addVerdict(of: answers, backup, to: &page)
        slow.add(to: &page)
        if let at = backup?.newest {
            page.add("quarterdeck_backup_last_success_timestamp_seconds", .gauge, "Up to when the cluster is backed up.", Double(at.milliseconds) / 1_000)
        }
        page.add("quarterdeck_exporter_build_info", .gauge, "The version of this exporter.", [("version", Version.text)], 1)
        page.add("quarterdeck_exporter_scrape_duration_seconds", .gauge, "How long these figures took.", took / .seconds(1))
        return page.text
    }

    /// What all sources together say about the cluster. Labels have no text that changes with time: each would be a new series.
    private func addVerdict(of answers: [EndpointAnswer], _ backup: BackupState?, to page: inout Exposition) {
        var survey = memory.withLock { $0.survey }
        let now = Clock.now()
        survey.receive(answers.map(\.reply), at: now)
        let cluster = survey.cluster, verdict = cluster.verdict(at: now), quorum = verdict.quorum.facts
        var upkeep = AlertSample(at: now, spanMilliseconds: 1, members: [])
        (upkeep.certificates, upkeep.backup) = (slow.certificateDates, backup)
        let problems = (cluster.members.isEmpty ? [] : cluster.problems(verdict, at: now)) + AlertRules.alerts(in: [upkeep]).map { Problem($0) }
        for problem in problems where problem.severity > .note {
            guard let rule = problem.kind.rule else { continue }
            let labels: [Exposition.Label] = [("problem", rule.rawValue), ("severity", "\(problem.severity)"), ("subject", problem.subject ?? "")]
            page.add("quarterdeck_problem", .gauge, "A problem of the cluster now. The same list as in the console and in attach --alerts.", labels, 1)
        }
        guard !cluster.members.isEmpty else { return }
        for member in verdict.members {
            page.add("quarterdeck_member_state", .gauge, "The member's state, judged from all sources.", [("member", member.name), ("state", "\(member.state)")], 1)
        }
        page.add("quarterdeck_voters", .gauge, "Voting members.", Double(quorum.voters))
        page.add("quarterdeck_voters_working", .gauge, "Voting members that work together.", Double(quorum.working))
        page.add("quarterdeck_voters_needed", .gauge, "Voting members that have to work together for writes to succeed.", Double(quorum.needed))
    }
}
