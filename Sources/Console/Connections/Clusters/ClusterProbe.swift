import Base
import Client
import QuarterdeckModel
import QuarterdeckMonitoring

/// Polls a named cluster. It writes nothing and reads metrics rarely, so many clusters can be polled all day.
package final class ClusterProbe: Sendable {
    /// The reason why no member answers, in one line.
    package struct Silence: Error, Hashable { package var reason: String }

    private let client: EtcdClient
    private let observer: LiveObserver

    /// - Parameter password: of the file's user. nil: without a login.
    /// - Throws: `CommandFailure` or `EtcdError` when the certificates cannot be used. Connects to nothing yet.
    package init(_ file: ClusterFile, name: String, password: String?) throws {
        let connection = try file.connection(password: password)
        let configuration = try connection.configurationForMembers()
        client = try EtcdClient(configuration: configuration)
        let polling = Observer.Polling.onDemand(pageMilliseconds: 30_000)
        let options = try Observer.Options(polling, connection)
        observer = LiveObserver(client, cluster: ClusterState(name: name, kind: .attached), options: options)
    }

    /// Whether a probe was refused that might succeed with another login.
    package var lacksRights: Bool { observer.read(\.lacksRights) }

    package func close() async {
        await observer.stop()
        await client.close()
    }

    /// - Parameters:
    ///   - milliseconds: the time for deciding all claims.
    ///   - canLogIn: returns an incomplete result as soon as `lacksRights` is true.
    package func look(within milliseconds: Int64, canLogIn: Bool = false) async -> Result<ClusterSight, Silence> {
        let result = await observer.inspect(.verdict(withinMilliseconds: milliseconds), returnsWithoutRights: canLogIn)
        guard result.hasResponse else {
            let reasons = result.endpoints.filter { client.configuration.endpoints.contains($0.endpoint) }.map {
                "\($0.endpoint.text): \($0.silence?.reason ?? "no answer")"
            }
            return .failure(Silence(reason: reasons.min() ?? "no endpoint"))
        }
        if result.cluster.members.isEmpty, result.endpoints.contains(where: { $0.status?.isLearner == true }) {
            return .failure(Silence(reason: ConnectionState.silence(ConnectionState.onlyLearner)))
        }
        var sight = result.members.isEmpty ? ClusterSight(at: result.at) : ClusterSight(result.cluster, at: result.at)
        if case .refused(_, let reason) = result.cluster.connection { sight.refusal = reason }
        sight.silentEndpoints = observer.read(\.silentEndpoints)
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
        let problems = health?.problems.filter { $0.severity > .note && $0.kind != .loginRefused } ?? []
        self.problems = problems.map { "\($0.cause) \($0.remedy)" }
        worst = health?.status == .unknown ? nil : problems.first
        isUrgent = problems.first?.severity == .critical
        refusal = cluster.isBehindProxy ? nil : cluster.members.lazy.compactMap(\.refusal).first
    }
}
