import Base
import Client
import QuarterdeckModel

/// Polls a named cluster. It writes nothing and reads metrics rarely, so many clusters can be polled all day.
package final class ClusterProbe: Sendable {
    /// The reason why no member answers, in one line.
    package struct Silence: Error, Hashable { package var reason: String }

    private let client: EtcdClient
    private let collector: EvidenceCollector

    /// - Parameter password: of the file's user. nil: without a login.
    /// - Throws: `CommandFailure` or `EtcdError` when the certificates cannot be used. Connects to nothing yet.
    package init(_ file: ClusterFile, name: String, password: String?) throws {
        let connection = try file.connection(password: password)
        let configuration = try connection.configurationForMembers()
        client = try EtcdClient(configuration: configuration)
        var options = EvidenceCollector.Options()
        (options.metricsEndpoints, options.pageMilliseconds) = (connection.metricsEndpoints, 30_000)
        let access = ClientAccess(client, metricsEndpoints: connection.metricsEndpoints)
        collector = EvidenceCollector(access, name: name, given: configuration.endpoints, options: options)
    }

    package func close() async { await client.close() }

    /// - Parameter milliseconds: the time for deciding all claims.
    package func look(within milliseconds: Int64) async -> Result<ClusterSight, Silence> {
        let look = await collector.settle(within: milliseconds)
        let login = look.visits.compactMap(\.silence).first { $0.cause == .login }
        guard look.isAnswered || login != nil else {
            let reasons = look.visits.filter { client.configuration.endpoints.contains($0.endpoint) }.map {
                "\($0.endpoint.text): \($0.silence?.reason ?? "no answer")"
            }
            return .failure(Silence(reason: reasons.min() ?? "no endpoint"))
        }
        if look.cluster.members.isEmpty, look.visits.contains(where: { $0.status?.isLearner == true }) {
            return .failure(Silence(reason: ConnectionState.silence(ConnectionState.onlyLearner)))
        }
        let isKnown = look.isAnswered && !look.cluster.members.isEmpty
        var sight = isKnown ? ClusterSight(look.cluster, at: look.at) : ClusterSight(at: look.at)
        sight.refusal = sight.refusal ?? look.visits.lazy.compactMap(\.refusal).first ?? (isKnown ? nil : login?.reason)
        return .success(sight)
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
        health = Health(cluster, verdict, at: now)
        let problems = health?.problems.filter { $0.severity > .note } ?? []
        self.problems = problems.map { "\($0.cause) \($0.remedy)" }
        worst = problems.first
        isUrgent = problems.first?.severity == .critical
        refusal = cluster.members.lazy.compactMap(\.refusal).first
    }
}
