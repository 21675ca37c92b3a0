import Base
import Client
import QuarterdeckValues
import Synchronization

/// Polls a cluster rarely: one Status call to each member, and the metrics of a member or two while their states are in doubt. This needs no quorum and no log
/// entry, so that many clusters can be polled all day.
package final class ClusterProbe: Sendable {
    /// The reason why no member answers, in one line.
    package struct Silence: Error, Hashable { package var reason: String }

    private static let limit = TimeSpan.seconds(2)
    /// The pause between two readings of the metrics. Heartbeats arrive ten times a second.
    private static let pauseMilliseconds = 1_000
    /// A quota changes only when a member restarts.
    private static let quotaMilliseconds: Int64 = 10 * 60_000

    private let client: EtcdClient
    private let members: MemberProbe
    private let metrics: MetricsProbe
    private let metricsEndpoints: [Endpoint]
    private let survey: Mutex<ClusterSurvey>
    private let quotasDue = Mutex(Moment(milliseconds: 0))

    /// - Parameter password: of the file's user. nil: without a login.
    /// - Throws: `CommandFailure` or `EtcdError` when the certificates cannot be used. Connects to nothing yet.
    package init(_ file: ClusterFile, name: String, password: String?) throws {
        let connection = try file.connection(password: password)
        let configuration = try connection.configurationForMembers()
        client = try EtcdClient(configuration: configuration)
        members = MemberProbe(client, limit: ClusterProbe.limit)
        metricsEndpoints = connection.metricsEndpoints
        metrics = MetricsProbe(configuration, endpoints: metricsEndpoints)
        survey = Mutex(ClusterSurvey(name: name, given: configuration.endpoints, at: Clock.now()))
    }

    package func close() async { await client.close() }

    /// Polls all members in parallel, so that it takes as long as the slowest member, and a few seconds at most.
    package func look() async -> Result<ClusterSight, Silence> {
        var replies = await members.ask(client.configuration.endpoints)
        guard let witness = replies.first(where: { (try? $0.answer.get()) != nil }) else {
            let silences = replies.compactMap { reply in if case .failure(let silence) = reply.answer { (endpoint: reply.endpoint, silence: silence) } else { nil } }
            if let refusal = silences.first(where: { $0.silence.cause == .login }) {
                var sight = ClusterSight(at: Clock.now())
                sight.refusal = refusal.silence.reason
                return .success(sight)
            }
            return .failure(Silence(reason: silences.map { "\($0.endpoint.text): \($0.silence.reason)" }.sorted().first ?? "no endpoint"))
        }
        let options = CallOptions(timeout: ClusterProbe.limit, endpoint: witness.endpoint)
        let list = try? await client.members(isLinearizable: false, options: options)
        if let list { survey.withLock { $0.learn(list.members) } }
        // For members that did not answer at the given endpoints, try every address that they advertise.
        replies += await members.ask(survey.withLock { [replies] in $0.addresses(besides: replies) })
        survey.withLock { [replies] in $0.receive(replies, at: Clock.now()) }
        await readMetrics()
        await readQuotas()
        let now = Clock.now()
        let cluster = survey.withLock { $0.cluster }
        var sight = cluster.members.isEmpty ? ClusterSight(at: now) : ClusterSight(cluster, at: now)
        sight.refusal = sight.refusal ?? refusal(replies)
        return .success(sight)
    }

    /// Reads them twice, since only data that arrive between the two readings prove that a member works.
    private func readMetrics() async {
        let witnesses = survey.withLock { $0.witnesses(at: Clock.now()) }
        guard !witnesses.isEmpty else { return }
        for round in 0..<2 {
            if round > 0 { try? await Task.sleep(for: .milliseconds(ClusterProbe.pauseMilliseconds)) }
            await readPages(at: witnesses.map(\.endpoint))
        }
    }

    /// Before 3.6 only the metrics have the quota. Without it, a database that is nearly full would count as well.
    private func readQuotas() async {
        guard quotasDue.withLock({ $0 <= Clock.now() }) else { return }
        quotasDue.withLock { $0 = Clock.now().advanced(byMilliseconds: ClusterProbe.quotaMilliseconds) }
        await readPages(at: survey.withLock { survey in survey.cluster.members.filter(\.isUp).compactMap { survey.places[$0.id] } })
    }

    private func readPages(at endpoints: [Endpoint]) async {
        await withTaskGroup(of: MetricsReading?.self) { group in
            for endpoint in metricsEndpoints + endpoints {
                group.addTask { [metrics] in (try? await metrics.fetch(endpoint)).map { MetricsReading($0) } }
            }
            for await case let page? in group { if let member = page.member { survey.withLock { $0.receive(page: page, of: member, at: Clock.now()) } } }
        }
    }

    /// The reason why the members answer but do not report their state to this user.
    private func refusal(_ replies: [ClusterSurvey.Reply]) -> String? {
        replies.lazy.compactMap { reply in if case .refusal(_, let reason, _)? = try? reply.answer.get() { reason } else { nil } }.first
    }
}

extension ClusterSight {
    /// - Parameter now: the time of the members' answers.
    package init(_ cluster: ClusterState, at now: Moment) {
        let verdict = cluster.verdict(at: now), facts = verdict.quorum.facts
        self.init(at: now, answering: verdict.members.count { $0.works && $0.isReached }, members: cluster.members.count)
        leader =
            switch verdict.leadership {
            case .member(let id): .member(verdict[id]?.name ?? Format.hex(id))
            case .unnamed: .unnamed
            case .none: .nobody
            case .unknown: .unknown
            }
        let isOpen = facts.working < facts.needed && facts.working + facts.unreachable >= facts.needed
        quorum = facts.holds ? .holds : isOpen ? .unknown : .missing
        let reported = cluster.members.filter { $0.isUp && $0.errors != nil }
        if !reported.isEmpty { alarms = Set(cluster.alarms.map(\.kind)).sorted() }
        let largest = reported.max { ($0.limitedBytes ?? 0) < ($1.limitedBytes ?? 0) }
        (databaseBytes, quotaBytes, version) = (largest?.limitedBytes, largest?.quotaBytes, reported.first?.version)
        let problems = cluster.problems(verdict, at: now).filter { $0.severity > .note }
        self.problems = problems.map { "\($0.cause) \($0.remedy)" }
        worst = problems.first
        isUrgent = problems.first?.severity == .critical
        refusal = cluster.members.lazy.compactMap(\.refusal).first
    }
}
