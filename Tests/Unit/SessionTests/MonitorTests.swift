import Base
import Client
import Foundation
import QuarterdeckTestNeeds
import QuarterdeckTestSession
import QuarterdeckTestSupport
import QuarterdeckWire
import Testing
@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckSession
@testable import QuarterdeckTestServers

/// What the console knows of clusters of others, through its own monitor. Without a screen.
private final class Watched {
    let client: EtcdClient
    let monitor: ClusterMonitor
    private let mailbox: Mailbox
    private let task: Task<Void, Never>
    private(set) var cluster = ClusterState(name: "c", kind: .attached)
    private(set) var events: [ClusterEvent.Kind] = []
    private(set) var metrics: [MetricsSample] = []

    init(_ configuration: ClientConfiguration, metrics endpoints: [Endpoint] = []) throws {
        let client = try EtcdClient(configuration: configuration), mailbox = Mailbox()
        var settings = Observer.Options(.console)
        settings.metricsEndpoints = endpoints
        let initial = ClusterState(name: "c", kind: .attached)
        let monitor = ClusterMonitor(client: client, cluster: initial, host: nil, mailbox: mailbox, options: settings)
        (self.client, self.monitor, self.mailbox) = (client, monitor, mailbox)
        task = Task.detached { await monitor.run() }
    }

    private func read() {
        for event in mailbox.take() {
            switch event {
            case .cluster(let state): cluster = state
            case .events(let fresh): events += fresh.map(\.kind)
            case .metrics(let samples): metrics += samples
            default: break
            }
        }
    }

    func wait(_ what: String, seconds: Double = defaultWaitSeconds, _ condition: () -> Bool) async throws {
        var state: String { "\(PlainConsole.summary(cluster)); \(events); \(cluster.metricsFailure ?? "")" }
        try await mailbox.wait("\(what); \(state)", seconds: seconds) {
            read()
            return condition()
        }
    }

    func end() async {
        task.cancel()
        monitor.refresh()
        await client.close()
    }
}

@Suite(.needs, .serialized, .enabled(if: RealEtcd.binary != nil)) struct MonitorOnRealEtcdTests {
    /// A port-forward to one member: the others say where they are, which leads nowhere from here.
    @Test func oneReachableMemberIsEnoughToKnowThatAllIsWell() async throws {
        let etcds = try await RealEtcdGroup(3, advertised: [1: "http://e2.invalid:2379", 2: "http://127.0.0.1:9"])
        defer { etcds.stop() }
        let watched = try Watched(try ClientConfiguration(etcds.endpoints[0]))
        try await watched.wait("the leader, by the word of e1") { watched.cluster.leader != nil && watched.cluster.members.count(where: \.isSilent) == 2 }
        #expect(watched.cluster.connection == .connected)
        #expect(watched.cluster.members.map(\.isUp) == [true, false, false])
        #expect(!watched.events.contains { if case .memberDown = $0 { true } else { false } }, "\(watched.events)")
        #expect(!watched.events.contains { if case .leaderLost = $0 { true } else { false } })
        try await watched.client.put("k", "writes go through")
        await watched.end()
    }

    /// All say that they are at one address, as containers do: whoever answers there is one of them, and not the others.
    @Test func anAnswerBelongsToWhoeverGaveIt() async throws {
        let first = try await RealEtcdGroup(1)
        defer { first.stop() }
        let etcds = try await RealEtcdGroup(3, advertised: [0: first.endpoints[0], 1: first.endpoints[0], 2: first.endpoints[0]])
        defer { etcds.stop() }
        let watched = try Watched(try ClientConfiguration(etcds.endpoints[1]))
        try await watched.wait("the two others") { watched.cluster.members.count(where: \.isSilent) == 2 }
        #expect(watched.cluster.members.map(\.isUp) == [false, true, false])
        let presence = watched.cluster.members[0].presence
        guard presence.state == .unknown, let reason = presence.reason else { return }
        #expect(reason == "its address belongs to another cluster")
        await watched.end()
    }

    @Test func theLastOfThreeSaysThatNobodyLeads() async throws {
        let etcds = try await RealEtcdGroup(3)
        defer { etcds.stop() }
        let watched = try Watched(try ClientConfiguration(etcds.endpoints.joined(separator: ",")))
        try await watched.wait("a leader and three members") { watched.cluster.leader != nil && watched.cluster.members.count(where: \.isUp) == 3 }
        // The leader survives: it is the one that must find out that it leads nobody.
        let leader = try #require(watched.cluster.members.firstIndex { $0.id == watched.cluster.leader?.id })
        let others = (0..<3).filter { $0 != leader }
        for index in others { etcds.kill(index) }
        let name = watched.cluster.members[leader].name
        try await watched.wait("that there is no leader") { watched.cluster.leadership == .none(reportedBy: [name]) }
        let survivor = watched.cluster.members[leader]
        #expect(survivor.presence == .answers && survivor.applied != nil && survivor.dbSizeBytes != nil && survivor.version?.hasPrefix("3.") == true)
        try await watched.wait("that the others are down") {
            others.map { watched.cluster.members[$0].presence }
                .allSatisfy { $0.state == .down && $0.reason?.contains("refused") == true }
        }
        try etcds.restart(others[0])
        try await watched.wait("a leader again") { watched.cluster.leader != nil }
        await watched.end()
    }

    /// `/metrics` at the client address, with the client's own certificate.
    @Test(.enabled(if: TestCertificates.canMake)) func metricsAreReadOverTLS() async throws {
        let certificates = try TestCertificates()
        defer { certificates.remove() }
        let etcds = try await RealEtcdGroup(1, tls: certificates)
        defer { etcds.stop() }
        var configuration = try ClientConfiguration(etcds.endpoints[0])
        configuration.tls = .init(caFile: certificates.authority, certificateFile: certificates.certificate, keyFile: certificates.key)
        let watched = try Watched(configuration)
        try await watched.wait("a leader") { watched.cluster.leader != nil }
        for number in 0..<20 { try await watched.client.put("k", "\(number)") }
        try await watched.wait("fsync and the time of the start") { watched.cluster.members[0].fsyncMicroseconds != nil && watched.cluster.members[0].startedAt != nil }
        #expect(watched.metrics.contains { $0.walFsync?.total ?? 0 > 0 })
        await watched.end()

        // Whom the client does not trust it does not ask.
        configuration.tls?.caFile = nil
        let distrustful = MetricsProbe(configuration), endpoint = configuration.endpoints[0]
        #expect(await failure { try await distrustful.fetch(endpoint) } is MetricsProbe.Failure)
    }

    /// As kubeadm sets etcd up: TLS for clients, metrics in clear on a port of their own.
    @Test(.enabled(if: TestCertificates.canMake)) func metricsMayHaveAPortOfTheirOwn() async throws {
        let certificates = try TestCertificates()
        defer { certificates.remove() }
        let free = try deadEndpoint()
        let etcds = try await RealEtcdGroup(1, tls: certificates, more: ["--listen-metrics-urls", "http://\(free.text)"])
        defer { etcds.stop() }
        var configuration = try ClientConfiguration(etcds.endpoints[0])
        configuration.tls = .init(caFile: certificates.authority, certificateFile: certificates.certificate, keyFile: certificates.key)
        let watched = try Watched(configuration, metrics: try ConnectionOptions.metricsEndpoints(free.text))
        try await watched.wait("the time of the start, from there") { watched.cluster.members.first?.startedAt != nil }
        await watched.end()
    }
}

/// Releases of etcd that are not at hand.
@Suite struct MonitorTests {
    /// Without them, the assessment blames the machine for a link that the user has slowed.
    @Test func faultsReachTheObserversHistory() async throws {
        let (client, mailbox) = (try EtcdClient(configuration: quick(try deadEndpoint())), Mailbox())
        let cluster = ClusterState(name: "c", kind: .playground)
        let monitor = ClusterMonitor(client: client, cluster: cluster, host: nil, mailbox: mailbox)
        let fault = Fault.wire(from: nil, to: 2, WireFault(delayMilliseconds: 200))
        mailbox.post(.faults([ActiveFault(id: 1, fault: fault, since: Clock.now(), ends: nil, by: "test")]))
        #expect(monitor.observer.read(\.history.faults) == [fault])
        await monitor.observer.stop()
        await client.close()
    }

    /// etcd 3.6 and later tell Status to the root role only; who leads is not said, but a call that wants a leader is turned away without one.
    @Test func whoMayNotAskForFiguresStillSeesWhoLives() async throws {
        let server = ScriptedServer()
        try await server.start()
        let port = server.port
        let hasLeader = Flag()
        try await server.perform { server in
            server.unary[.status] = { connection, stream, _, _ in connection.finish(stream, .permissionDenied) }
            server.unary[.memberList] = { connection, stream, head, _ in
                if head.requiresLeader, !hasLeader.isSet { return connection.finish(stream, .noLeader) }
                var answer = PBMemberListResponse()
                answer.header.memberID = 0xe1
                var member = PBMember()
                member.id = 0xe1
                member.name = "e1"
                member.clientUrls = ["http://127.0.0.1:\(port)"]
                answer.members = [member]
                connection.respond(stream, answer)
            }
        }
        hasLeader.isSet = true
        let watched = try Watched(quick(server.endpoint))
        try await watched.wait("a member that is up and says why it tells nothing") { watched.cluster.members.first?.refusal == "etcdserver: permission denied" }
        #expect(watched.cluster.members[0].presence == .answers && watched.cluster.connection == .connected)
        #expect(watched.cluster.leadership == .unnamed(reportedBy: ["e1"]))
        hasLeader.isSet = false
        try await watched.wait("that it has no leader") { watched.cluster.leadership == .none(reportedBy: ["e1"]) }
        #expect(!watched.events.contains { if case .memberDown = $0 { true } else { false } })
        await watched.end()
        try await server.stop()
    }
}

/// The first seconds at the wrong place, or as the wrong user.
@Suite struct FirstContactTests {
    private static func member(_ id: MemberID, at endpoint: Endpoint) -> PBMember {
        var member = PBMember()
        (member.id, member.name, member.clientUrls) = (id.rawValue, "e\(id)", ["http://\(endpoint.text)"])
        return member
    }

    /// Calls would try for a minute.
    @Test func aPlaceWhereNobodyListensIsReportedAtOnce() async throws {
        let endpoint = try deadEndpoint()
        var configuration = quick(endpoint)
        configuration.requestTimeout = .seconds(60)
        let watched = try Watched(configuration)
        try await watched.wait("a refused connection") { if case .lost(_, "\(endpoint.text): connection refused") = watched.cluster.connection { true } else { false } }
        await watched.end()
    }

    @Test func aWrongPasswordIsNotSilence() async throws {
        let server = ScriptedServer()
        try await server.start()
        try await server.perform { server in
            server.unary[.authenticate] = { connection, stream, _, _ in connection.finish(stream, .authFailed) }
            server.unary[.status] = { connection, stream, _, _ in connection.finish(stream, .userEmpty) }
        }
        var configuration = quick(server.endpoint)
        (configuration.user, configuration.password) = ("root", "wrong")
        let watched = try Watched(configuration)
        try await watched.wait("that the login is refused") { if case .refused(_, ServiceError.authFailed.message) = watched.cluster.connection { true } else { false } }
        #expect(watched.cluster.problems(at: Clock.now()).map(\.kind) == [.loginRefused])
        #expect(!watched.events.contains { if case .note(let text, _) = $0 { text.contains("no endpoint") } else { false } })
        await watched.end()
        try await server.stop()
    }

    /// Any web server refuses the calls of etcd.
    @Test func anotherServerAtAMembersAddressIsNotTheMember() async throws {
        let server = ScriptedServer(), stranger = ScriptedServer()
        try await server.start()
        try await stranger.start()
        let members = [Self.member(1, at: server.endpoint), Self.member(2, at: stranger.endpoint)]
        try await server.perform { server in
            server.unary[.memberList] = { connection, stream, _, _ in
                var answer = PBMemberListResponse()
                (answer.header.memberID, answer.members) = (1, members)
                connection.respond(stream, answer)
            }
            server.unary[.status] = { connection, stream, _, _ in
                var answer = PBStatusResponse()
                (answer.header.memberID, answer.leader, answer.version) = (1, 1, "3.5.16")
                connection.respond(stream, answer)
            }
        }
        let watched = try Watched(quick(server.endpoint))
        try await watched.wait("the second member without an answer") { watched.cluster.members.map(\.isUp) == [true, false] && watched.cluster.members[1].isSilent }
        let presence = watched.cluster.members[1].presence
        guard presence.state == .unknown, let reason = presence.reason else { return }
        #expect(reason.hasPrefix("the server there is not etcd"))
        await watched.end()
        try await server.stop()
        try await stranger.stop()
    }
}

private final class Flag: @unchecked Sendable {
    // Sendable by its lock.
    private let lock = NSLock()
    private var value = false
    var isSet: Bool {
        get { lock.withLock { value } }
        set { lock.withLock { value = newValue } }
    }
}
