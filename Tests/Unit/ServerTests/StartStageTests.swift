import Base
import Client
import Foundation
import NIOPosix
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import QuarterdeckWire
import Replica
import Testing

@testable import Server

/// Calls to a member that has not caught up since its start. A ready member is the oracle.
@Suite(.needs, .serialized) struct StartStageTests {
    private static let oldState = [MetadataField("quarterdeck-old-state", "true")]
    /// The console learns with this whether a member that refuses Status has a leader.
    private static let ofLeader = oldState + [MetadataField("hasleader", "true")]

    private func request(_ method: MethodID) -> [UInt8] {
        switch method {
        case .range, .rangeStream: return rangeRequest("key", serializable: true)
        case .put: return putRequest("key", "changed")
        case .deleteRange: return rangeRequest("key")
        case .watch:
            var request = PBWatchRequest()
            request.createRequest.key = Data("key".utf8)
            return request.encoded()
        case .memberAdd:
            var request = PBMemberAddRequest()
            request.peerUrls = ["http://127.0.0.1:1"]
            request.isLearner = true
            return request.encoded()
        default: return []
        }
    }

    private func start(_ method: MethodID, on client: TestClient, _ metadata: [MetadataField] = []) -> TestClient.Call {
        let call = client.start(method, metadata: metadata, timeout: .seconds(60))
        call.send(request(method))
        if method.kind != .bidirectional { call.halfClose() }
        return call
    }

    private func outcome(of call: TestClient.Call, _ method: MethodID) async -> String {
        guard let first = await call.next() else { return await call.end().status.message }
        call.cancel()
        return method == .watch && Fields(first).number(4) == 1 ? Fields(first).text(6) : "served"
    }

    /// The calls before it on this connection have then arrived, too.
    private func expectHeld(_ method: MethodID, on client: TestClient, _ metadata: [MetadataField] = []) async {
        let result = await client.call(method, request(method), metadata: metadata, timeout: .milliseconds(200))
        #expect(result.status.code == .deadlineExceeded && result.messages.isEmpty, "\(method): \(result.status)")
    }

    private func expectNoLoginCheck(_ method: MethodID, on client: TestClient) async {
        let result = await outcome(of: start(method, on: client, Self.oldState), method)
        #expect(result.contains("cannot check a login yet"), "\(method)")
    }

    private func enableAuth(_ bed: FaultTestBed, at id: MemberID) async throws -> EtcdClient {
        let port = try #require(bed.cluster.nodes.first { $0.id == id }).clientURL.port
        var configuration = ClientConfiguration(endpoints: [try Endpoint("127.0.0.1:\(port)")])
        configuration.requestTimeout = .seconds(60)
        let client = try EtcdClient(configuration: configuration)
        try await client.addUser("root", password: "pw")
        try await client.grantRole("root", to: "root")
        try await client.enableAuth()
        return client
    }

    private func isolate(_ ids: [MemberID], in bed: FaultTestBed) {
        var plan = FaultPlan()
        for id in ids {
            for other in bed.ids where other != id {
                plan[from: id.rawValue, to: other.rawValue].isCut = true
                plan[from: other.rawValue, to: id.rawValue].isCut = true
            }
        }
        bed.cluster.obey(plan)
    }

    /// Starts a new member that gets no entry until the plan is reset.
    private func addIsolatedMember(to bed: FaultTestBed) async throws -> MemberID {
        try await bed.wait("all names") {
            bed.ids.allSatisfy { bed.status($0)?.membership.members.allSatisfy { !$0.name.isEmpty } == true }
        }
        let ports = try TestPorts.free(2)
        // Its ID depends on the second in which it is added.
        let now = SystemClock().wall().milliseconds / 1_000
        let url = "http://127.0.0.1:\(ports[1])"
        isolate((now...now + 60).map { Identifiers.member(peerURLs: [url], token: String($0)) }, in: bed)
        return try await bed.cluster.addNode(port: (client: ports[0], peer: ports[1])).id
    }

    private func stage(of id: MemberID, in bed: FaultTestBed) async throws -> StartStage {
        let driver = try #require(bed.cluster.node(id)).driver
        return try await driver.loop.submit { driver.startProgress.stage }.get()
    }

    private func httpStatus(_ path: String, at id: MemberID, in bed: FaultTestBed) async throws -> Int? {
        let port = try #require(bed.cluster.nodes.first { $0.id == id }).clientURL.port
        let request = "GET \(path) HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
        let response = try await RawConnection.exchange(port, group: MultiThreadedEventLoopGroup.singleton, request)
        return Int(response.split(separator: " ")[1])
    }

    @Test(arguments: ["joins", "was stopped", "was killed"])
    func noMethodSkipsALoginThatTheMemberHasMissed(history: String) async throws {
        try await FaultTestBed.run { bed in
            let leader = try await bed.leader()
            try await bed.write("key", at: leader)
            let late = history == "joins" ? try await addIsolatedMember(to: bed) : bed.followers(of: leader)[0]
            if history == "was stopped" { await bed.cluster.stop(late) } else { await bed.cluster.kill(late) }
            await (try await enableAuth(bed, at: leader)).close()
            if history != "joins" { isolate([late], in: bed) }
            // Its peers' greetings pass the cut, and report the login.
            try await bed.cluster.start(late)

            let client = try await bed.client(late)
            let progress: [MethodID] = [.status, .memberList, .observeMember]
            var calls = MethodID.allCases.map { ($0, start($0, on: client)) }
            for method in MethodID.allCases where !progress.contains(method) {
                calls.append((method, start(method, on: client, Self.oldState)))
            }
            for method in progress { await expectNoLoginCheck(method, on: client) }
            #expect(await outcome(of: start(.memberList, on: client, Self.ofLeader), .memberList).contains("no leader"))
            bed.cluster.obey(FaultPlan())
            let oracle = try await bed.client(leader)
            var served: Set<MethodID> = []
            for (method, call) in calls {
                let result = await outcome(of: call, method)
                #expect(await result == outcome(of: start(method, on: oracle), method), "\(method)")
                if result == "served" { served.insert(method) }
            }
            // An empty transaction needs no right, as in etcd.
            #expect(served.isSubset(of: [.txn, .authStatus, .healthCheck, .healthList, .healthWatch]))
        }
    }

    @Test func aJoinerShowsItsProgressAndNeverItsEmptyStore() async throws {
        try await FaultTestBed.run { bed in
            try await bed.write("key", at: try await bed.leader())
            let joiner = try await addIsolatedMember(to: bed)
            let client = try await bed.client(joiner)
            for method in [MethodID.status, .observeMember] {
                #expect(await outcome(of: start(method, on: client, Self.oldState), method) == "served")
            }
            let list = await client.call(.memberList, metadata: Self.oldState, timeout: .seconds(60))
            #expect(Fields(try #require(list.messages.first)).bytes[2]?.count == 4)
            let reads = [[], Self.oldState].map { start(.range, on: client, $0) }
            let watch = start(.watch, on: client)
            for method in [MethodID.status, .memberList, .healthCheck] { await expectHeld(method, on: client) }
            #expect(await client.call(.snapshot, metadata: Self.oldState, timeout: .milliseconds(200)).messages.isEmpty)
            let failing = ["/health", "/health?serializable=true", "/readyz", "/readyz/serializable_read"]
            for path in failing { #expect(try await httpStatus(path, at: joiner, in: bed) == 503, "\(path)") }
            for path in ["/livez", "/metrics", "/version", "/debug/vars"] {
                #expect(try await httpStatus(path, at: joiner, in: bed) == 200, "\(path)")
            }

            bed.cluster.obey(FaultPlan())
            for read in reads { #expect(Fields(try #require(await read.next())).message(2)?.text(5) == "v") }
            #expect(Fields(try #require(await watch.next())).message(1)?.number(3) == 2, "it begins after the key")
            for path in failing { #expect(try await httpStatus(path, at: joiner, in: bed) == 200, "\(path)") }
        }
    }

    @Test func anOldStateIsNotServedWhileOnlyTheLogHasTheLogin() async throws {
        try await FaultTestBed.run(options: { $0.backendCommitInterval = .seconds(3_600) }) { bed in
            let leader = try await bed.leader()
            await (try await enableAuth(bed, at: leader)).close()
            for id in bed.ids { await bed.cluster.kill(id) }
            try await bed.cluster.start(leader)
            try await bed.wait("three election timeouts") { bed.status(leader)?.isLeaderless == true }
            #expect(bed.status(leader)?.isAuthEnabled == false)
            let client = try await bed.client(leader)
            #expect(await outcome(of: start(.range, on: client, Self.oldState), .range) == "etcdserver: no leader")
            await expectNoLoginCheck(.status, on: client)
            #expect(await outcome(of: start(.snapshot, on: client, Self.oldState), .snapshot).contains("rescue"))
            let needsLeader = [MetadataField("hasleader", "true")]
            #expect(await outcome(of: start(.watch, on: client, needsLeader), .watch) == "etcdserver: no leader")
        }
    }

    @Test func aStreamOnAnOldStateEndsWhenTheMemberLearnsOfALogin() async throws {
        let method = MethodID.observeMember
        try await FaultTestBed.run { bed in
            let leader = try await bed.leader()
            let late = bed.followers(of: leader)[0]
            try await bed.write("key", at: late)
            await bed.cluster.stop(late)
            isolate([late], in: bed)
            try await bed.cluster.start(late)
            let stream = start(method, on: try await bed.client(late), Self.oldState)
            #expect(await stream.next() != nil)
            let root = try await enableAuth(bed, at: leader)
            var configuration = root.configuration
            await root.close()
            configuration.user = "root"
            configuration.password = "pw"
            let writer = try EtcdClient(configuration: configuration)
            try await writer.put("key", "secret")
            await writer.close()

            bed.cluster.obey(FaultPlan())
            let rest = await stream.end()
            #expect(rest.status.code == .unavailable && rest.status.message.contains("users or roles have changed"))
            #expect(!rest.messages.contains { String(decoding: $0, as: UTF8.self).contains("secret") })
        }
    }

    /// Members of 1.0.0 do not report their accounts.
    @Test func aMemberThatHearsALeaderNeedsAReport() async throws {
        try await FaultTestBed.run { bed in
            let leader = try await bed.leader()
            let late = bed.followers(of: leader)[0]
            try await bed.write("key", at: late)
            await bed.cluster.stop(late)
            var plan = FaultPlan()
            for id in bed.ids where id != late {
                plan[from: late.rawValue, to: id.rawValue].isCut = true
                let peers = try #require(bed.cluster.node(id)).driver.outlets.peers
                try await peers.loop.submit { peers.ownRights = { nil } }.get()
            }
            bed.cluster.obey(plan)
            try await bed.cluster.start(late)
            try await bed.wait("the leader's heartbeat") { bed.status(late)?.raft.leader == leader }
            let client = try await bed.client(late)
            await expectNoLoginCheck(.status, on: client)
            #expect(await outcome(of: start(.memberList, on: client, Self.ofLeader), .memberList).contains("a login"))
        }
    }

    /// No peer dials a removed member, so the reports must come on its own connections.
    @Test func aMemberThatWasRemovedInItsAbsenceSkipsNoLogin() async throws {
        try await FaultTestBed.run { bed in
            let leader = try await bed.leader()
            let removed = bed.followers(of: leader)[0]
            try await bed.wait("all names") { bed.status(leader)!.membership.members.allSatisfy { !$0.name.isEmpty } }
            try await bed.write("key", at: removed)
            await bed.cluster.stop(removed)
            try await bed.cluster.node(leader)?.changeMembership(.remove(removed))
            await (try await enableAuth(bed, at: leader)).close()
            for id in bed.ids where id != removed {
                try await bed.wait("the login") { bed.status(id)?.isAuthEnabled == true }
                let peers = try #require(bed.cluster.node(id)).driver.outlets.peers
                try await bed.wait("the end of the link") {
                    try await peers.loop.submit { peers.address(of: removed) == nil }.get()
                }
            }
            isolate([removed], in: bed)
            try await bed.cluster.start(removed)
            await expectNoLoginCheck(.status, on: try await bed.client(removed))
        }
    }

    @Test func aHeldCallEndsWithItsMember() async throws {
        try await FaultTestBed.run { bed in
            _ = try await bed.leader()
            let joiner = try await addIsolatedMember(to: bed)
            try await bed.wait("its peers' reports") { try await stage(of: joiner, in: bed) == .behind }
            let client = try await bed.client(joiner)
            let calls = [MethodID.put, .watch].map { start($0, on: client) }
            await expectHeld(.range, on: client)
            await bed.cluster.stop(joiner)
            for call in calls { #expect(await call.end().status.message == ServiceError.stopped.message) }
        }
    }
}
