import Base
import Foundation
import NIOConcurrencyHelpers
import NIOCore
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import QuarterdeckWire
import Testing

@testable import Client
@testable import QuarterdeckTestServers

/// Two members. The one that is asked first goes bad, in a way that each test defines.
private final class TwoMembers: Sendable {
    let servers = [ScriptedServer(), ScriptedServer()]
    private let first = NIOLockedValueBox<Int?>(nil)
    var bad: ScriptedServer { servers[first.withLockedValue { $0 ?? 0 }] }
    var good: ScriptedServer { servers[first.withLockedValue { 1 - ($0 ?? 0) }] }

    /// Whether the member of this connection is the bad one.
    func isBad(_ connection: ScriptedServer.Connection) -> Bool {
        let number = servers.firstIndex { $0 === connection.server }
        return first.withLockedValue { first in
            if first == nil { first = number }
            return first == number
        }
    }

    static func run(
        _ script: (ScriptedServer, TwoMembers) -> Void, change: (inout ClientConfiguration) -> Void = { _ in },
        _ body: @Sendable @escaping (EtcdClient, TwoMembers) async throws -> Void
    ) async throws {
        let members = TwoMembers()
        for server in members.servers {
            script(server, members)
            try await server.start()
        }
        var configuration = quick(members.servers[0].endpoint, members.servers[1].endpoint)
        change(&configuration)
        let client = try EtcdClient(configuration: configuration)
        try await within(.seconds(30)) { try await body(client, members) }
        await client.close()
        for server in members.servers { try await server.stop() }
    }
}

private func renewal(_ id: Int64, ttl: Int64) -> PBLeaseKeepAliveResponse {
    var answer = PBLeaseKeepAliveResponse()
    (answer.id, answer.ttl) = (id, ttl)
    return answer
}

/// A client knows several members, and one of them is cut off, stands still or is gone.
@Suite(.needs, .serialized) struct LostMemberTests {
    // MARK: Who asks for a leader

    @Test func callsAskForALeaderUnlessAMemberAloneCanAnswer() async throws {
        let asked = NIOLockedValueBox<[Bool]>([])
        let server = ScriptedServer()
        func note<Answer: ProtobufMessage>(_ method: MethodID, _ answer: Answer) {
            server.unary[method] = { connection, stream, head, _ in
                asked.withLockedValue { $0.append(head.requiresLeader) }
                connection.respond(stream, answer)
            }
        }
        note(.range, PBRangeResponse())
        note(.txn, PBTxnResponse())
        note(.put, PBPutResponse())
        note(.leaseGrant, PBLeaseGrantResponse())
        note(.status, PBStatusResponse())
        note(.memberList, PBMemberListResponse())
        note(.hashKV, PBHashKVResponse())
        note(.alarm, PBAlarmResponse())
        server.onWatch = { connection, stream, _, _ in
            asked.withLockedValue { $0.append(connection.heads[stream]!.requiresLeader) }
            connection.send(stream, watchCreated(1))
        }
        server.onKeepAlive = { connection, stream, request in
            asked.withLockedValue { $0.append(connection.heads[stream]!.requiresLeader) }
            connection.send(stream, renewal(request.id, ttl: 60))
        }
        try await server.start()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        func expect(_ expected: Bool, _ call: () async throws -> Void, _ location: SourceLocation = #_sourceLocation) async throws {
            asked.withLockedValue { $0.removeAll() }
            try await call()
            #expect(asked.withLockedValue { $0 } == [expected], sourceLocation: location)
        }
        let key = KeyRange.single(Key("a")), old = Transaction.Operation.range(RangeQuery(.single(Key("a")), isSerializable: true))
        try await expect(true) { _ = try await client.get("a") }
        try await expect(true) { try await client.put("a", "b") }
        try await expect(true) { _ = try await client.grantLease(ttlSeconds: 60) }
        try await expect(true) { try await client.txn(Transaction(then: [old], else: [.range(RangeQuery(key))])) }
        try await expect(true) { try await client.txn(Transaction(then: [.transaction(Transaction(then: [.put(PutCommand([1], [2]))]))])) }
        try await expect(true) { _ = try await client.watch(prefix: "a").started() }
        try await expect(true) { _ = try await client.keepLeaseAliveOnce(LeaseID(7)) }
        try await expect(false) { _ = try await client.range(RangeQuery(key, isSerializable: true)) }
        try await expect(false) { try await client.txn(Transaction(then: [old, .transaction(Transaction(then: [old]))], else: [old])) }
        try await expect(false) { _ = try await client.status() }
        try await expect(false) { _ = try await client.members() }
        try await expect(false) { _ = try await client.hashKV() }
        try await expect(false) { _ = try await client.alarms() }
        // A question about one member, as it is, unless the caller wants it otherwise.
        let endpoint = server.endpoint
        try await expect(false) { _ = try await client.get("a", options: CallOptions(endpoint: endpoint)) }
        try await expect(true) { _ = try await client.status(options: CallOptions(endpoint: endpoint, requiresLeader: true)) }
        await client.close()
        try await server.stop()
    }

    // MARK: Calls

    @Test func aWriteThatAMemberWithoutLeaderRefusesIsDoneElsewhere() async throws {
        try await TwoMembers.run({ server, members in
            server.unary[.put] = { connection, stream, _, _ in
                if members.isBad(connection) { connection.finish(stream, .noLeader) } else { connection.respond(stream, PBPutResponse()) }
            }
        }) { client, members in
            for _ in 0..<5 { try await client.put("a", "b") }
            #expect(members.bad.log.withLockedValue { $0 } == [.put], "asked once")
            #expect(members.good.log.withLockedValue { $0.count } == 5)
        }
    }

    /// An election: for a while, no member has a leader.
    @Test func aWriteWaitsForTheNewLeader() async throws {
        let refusals = NIOLockedValueBox(8)
        try await TwoMembers.run({ server, members in
            server.unary[.put] = { connection, stream, _, _ in
                let isOver = refusals.withLockedValue { left in
                    left -= 1
                    return left < 0
                }
                if isOver { connection.respond(stream, PBPutResponse()) } else { connection.finish(stream, .noLeader) }
            }
        }) { client, _ in try await client.put("a", "b") }
    }

    @Test func aMemberThatLetsACallTimeOutIsLeft() async throws {
        try await TwoMembers.run({ server, members in
            server.unary[.put] = { connection, stream, _, _ in if !members.isBad(connection) { connection.respond(stream, PBPutResponse()) } }
        }) { client, members in
            let error = await failure { try await client.put("a", "b", options: CallOptions(timeout: .milliseconds(400))) }
            let hasTimedOut = if case .deadlineExceeded? = error as? EtcdError { true } else { false }
            #expect(hasTimedOut, "\(String(describing: error))")
            for _ in 0..<3 { try await client.put("a", "b") }
            #expect(members.bad.log.withLockedValue { $0 } == [.put], "a write of unknown outcome is not repeated")
            #expect(members.good.log.withLockedValue { $0.count } == 3)
        }
    }

    /// Answers reads, but not at a bad member. `check` answers what the client asks when an answer is overdue.
    private static func serveReads(_ check: @escaping (ScriptedServer.Connection, StreamID) -> Void) -> (ScriptedServer, TwoMembers) -> Void {
        { server, members in
            server.unary[.range] = { connection, stream, _, bytes in
                let isCheck = try! PBRangeRequest(decoding: bytes).serializable
                if !members.isBad(connection) { connection.respond(stream, PBRangeResponse()) } else if isCheck { check(connection, stream) }
            }
        }
    }

    @Test func aReadLeavesAMemberThatStandsStill() async throws {
        try await TwoMembers.run(LostMemberTests.serveReads { _, _ in }) { client, members in
            _ = try await client.get("a")
            _ = try await client.get("a")
            #expect(members.good.log.withLockedValue { $0.count } == 2)
        }
    }

    @Test func aReadLeavesAMemberThatIsCutOffMeanwhile() async throws {
        try await TwoMembers.run(LostMemberTests.serveReads { $0.finish($1, .noLeader) }) { client, members in
            _ = try await client.get("a")
            #expect(members.good.log.withLockedValue { $0.count } == 1)
        }
    }

    /// A large range, for example.
    @Test func aReadThatTakesLongStaysWithAMemberThatWorks() async throws {
        let reads = NIOLockedValueBox<[StreamID]>([])
        try await TwoMembers.run({ server, members in
            server.unary[.range] = { connection, stream, _, bytes in
                guard try! PBRangeRequest(decoding: bytes).serializable else { return reads.withLockedValue { $0.append(stream) } }
                connection.respond(stream, PBRangeResponse())
                // The second check comes a second later.
                guard connection.server.log.withLockedValue({ $0.count }) == 3 else { return }
                for stream in reads.withLockedValue({ $0 }) { connection.respond(stream, PBRangeResponse()) }
            }
        }) { client, _ in _ = try await client.get("a") }
        #expect(reads.withLockedValue { $0.count } == 1)
    }

    /// The other endpoint accepts connections and says nothing.
    @Test func aMemberThatWasSlowOnceIsAskedWhenNoOtherCanBe() async throws {
        let slow = ScriptedServer(), mute = ScriptedServer()
        let isFirst = NIOLockedValueBox(true)
        slow.unary[.put] = { connection, stream, _, _ in
            let answers = isFirst.withLockedValue { isFirst in
                defer { isFirst = false }
                return !isFirst
            }
            if answers { connection.respond(stream, PBPutResponse()) }
        }
        mute.isMute = true
        try await slow.start()
        try await mute.start()
        var configuration = quick(slow.endpoint, mute.endpoint)
        configuration.dialTimeout = .seconds(60)
        let client = try EtcdClient(configuration: configuration)
        let error = await failure { try await client.put("a", "b", options: CallOptions(timeout: .milliseconds(400))) }
        #expect(error != nil)
        try await client.put("a", "b")
        // Once is enough.
        let began = ContinuousClock.now
        try await client.put("a", "b")
        #expect(ContinuousClock.now - began < .milliseconds(900))
        await client.close()
        try await slow.stop()
        try await mute.stop()
    }

    /// No call ends the connection of a host that is gone, and a watch is open on it.
    @Test func aWatchLeavesAServerThatIsGoneWhenACallNoticesIt() async throws {
        let starts = NIOLockedValueBox<[Int64]>([])
        try await TwoMembers.run(
            { server, members in
                server.onWatch = { connection, stream, request, _ in
                    starts.withLockedValue { $0.append(request.startRevision) }
                    let isBad = members.isBad(connection)
                    connection.send(stream, watchCreated(isBad ? 10 : 12))
                    connection.send(stream, watchEvents([putEvent("a", isBad ? 11 : 12)], at: 12))
                }
                server.unary[.put] = { connection, _, _, _ in connection.isDeaf = true }
            }, change: { $0.keepAliveTimeout = .milliseconds(200) }
        ) { client, members in
            var iterator = client.watch(prefix: "a").makeAsyncIterator()
            let first = try await iterator.next()
            #expect(first?.events.map(\.kv.modRevision) == [Revision(11)])
            _ = await failure { try await client.put("a", "b", options: CallOptions(timeout: .milliseconds(300))) }
            let second = try await iterator.next()
            #expect(second?.events.map(\.kv.modRevision) == [Revision(12)])
        }
        #expect(starts.withLockedValue { $0 } == [0, 12])
    }

    @Test(arguments: [false, true]) func aWatchLeavesOnlyAStranger(isOnStranger: Bool) async throws {
        let leaves = NIOLockedValueBox(0)
        try await TwoMembers.run { server, members in
            server.onWatch = { connection, stream, _, _ in
                connection.send(stream, watchCreated(10))
                if !members.isBad(connection) { connection.send(stream, watchEvents([putEvent("a", 11)], at: 11)) }
            }
        } _: { client, members in
            let watch = client.watch(prefix: "a")
            _ = try await watch.started()
            let (stranger, home) = isOnStranger ? (members.bad, members.good) : (members.good, members.bad)
            try await home.perform { $0.serveRange(as: "home") }
            client.setLearnedEndpoints([], strangers: [stranger.endpoint]) { leaves.withLockedValue { $0 += 1 } }
            #expect(try await client.get("who")?.valueText == "home")
            #expect(client.learnedConfiguration.endpoints == [home.endpoint])
            if isOnStranger { #expect(try await watch.first { _ in true }?.events.count == 1) }
        }
        #expect(leaves.withLockedValue { $0 } == (isOnStranger ? 1 : 0))
    }

    @Test func aWatchLeavesAMemberThatLosesItsLeaderAndMissesNothing() async throws {
        let starts = NIOLockedValueBox<[Int64]>([])
        try await TwoMembers.run({ server, members in
            server.onWatch = { connection, stream, request, _ in
                starts.withLockedValue { $0.append(request.startRevision) }
                connection.send(stream, watchCreated(members.isBad(connection) ? 10 : 13))
                guard members.isBad(connection) else { return connection.send(stream, watchEvents([putEvent("a", 12), putEvent("a", 13)], at: 13)) }
                connection.send(stream, watchEvents([putEvent("a", 11)], at: 11))
                connection.finish(stream, .noLeader)
            }
        }) { client, _ in
            var iterator = client.watch(prefix: "a").makeAsyncIterator()
            var seen: [Int64] = []
            while seen.last != 13, let batch = try await iterator.next() { seen += batch.events.map(\.kv.modRevision.rawValue) }
            #expect(seen == [11, 12, 13])
        }
        #expect(starts.withLockedValue { $0 } == [0, 12])
    }

    // MARK: Leases

    /// The first member renews once. Without another one the lease would end.
    @Test func aLeaseIsRenewedElsewhereBeforeItEnds() async throws {
        let renewals = NIOLockedValueBox<[ObjectIdentifier: Int]>([:])
        try await TwoMembers.run({ server, members in
            server.onKeepAlive = { connection, stream, request in
                let isBad = members.isBad(connection)
                let count = renewals.withLockedValue { renewals in
                    renewals[ObjectIdentifier(connection.server), default: 0] += 1
                    return renewals[ObjectIdentifier(connection.server)]!
                }
                if !isBad || count == 1 { connection.send(stream, renewal(request.id, ttl: 1)) }
            }
        }) { client, _ in
            var count = 0
            for try await _ in client.renewLease(LeaseID(7)) {
                count += 1
                if count == 6 { break }
            }
            #expect(count == 6)
        }
    }

    /// Every member takes longer than the client's patience, and less than the lease.
    @Test func aSlowClusterKeepsItsLeases() async throws {
        try await TwoMembers.run({ server, _ in
            server.onKeepAlive = { connection, stream, request in
                let bound = NIOLoopBound(connection, eventLoop: connection.server.loop), id = request.id
                connection.server.loop.scheduleTask(in: .milliseconds(450)) { bound.value.send(stream, renewal(id, ttl: 1)) }
            }
        }) { client, _ in
            var count = 0
            for try await _ in client.renewLease(LeaseID(7)) {
                count += 1
                if count == 4 { break }
            }
            #expect(count == 4)
        }
    }

    @Test func aLeaseIsGrantedElsewhereWhenAMemberStandsStill() async throws {
        try await TwoMembers.run(
            { server, members in
                server.unary[.leaseGrant] = { connection, stream, _, _ in
                    var answer = PBLeaseGrantResponse()
                    (answer.id, answer.ttl) = (7, 60)
                    if !members.isBad(connection) { connection.respond(stream, answer) }
                }
                server.unary[.leaseRevoke] = { connection, stream, _, _ in connection.respond(stream, PBLeaseRevokeResponse()) }
            }, change: { $0.requestTimeout = .milliseconds(900) }
        ) { client, _ in
            let lease = try await client.withLease { $0 }
            #expect(lease == LeaseID(7))
        }
    }

    // MARK: Locks

    /// Without the token, a cluster with logins would count a failed call every three seconds.
    @Test func aWaiterChecksItsMemberWithItsToken() async throws {
        let tokens = NIOLockedValueBox<[[UInt8]]>([])
        let script: (ScriptedServer, TwoMembers) -> Void = { server, _ in
            server.unary[.lock] = { _, _, _, _ in }
            server.unary[.range] = { connection, stream, head, _ in
                tokens.withLockedValue { $0.append(head.token) }
                connection.respond(stream, PBRangeResponse())
            }
        }
        try await TwoMembers.run(script, change: { $0.token = "mine" }) { client, _ in
            var options = CallOptions()
            options.endsWithoutLeader = true
            async let waiting: [UInt8]? = try? client.lock([1], lease: LeaseID(7), options: options)
            try await eventually("the check") { !tokens.withLockedValue(\.isEmpty) }
            #expect(tokens.withLockedValue(\.first) == Array("mine".utf8))
        }
    }

    /// Both have the same time limit, and either may see first that it has passed.
    @Test func aLockThatTheServerStopsWaitingForIsTaken() async throws {
        try await TwoMembers.run({ server, _ in
            server.unary[.leaseGrant] = { connection, stream, _, _ in
                var answer = PBLeaseGrantResponse()
                (answer.id, answer.ttl) = (7, 60)
                connection.respond(stream, answer)
            }
            server.unary[.leaseRevoke] = { connection, stream, _, _ in connection.respond(stream, PBLeaseRevokeResponse()) }
            server.unary[.lock] = { connection, stream, _, _ in connection.finish(stream, ServiceError(.deadlineExceeded, "context deadline exceeded")) }
            server.unary[.range] = { connection, stream, _, _ in
                var owner = PBKeyValue(), answer = PBRangeResponse()
                (owner.key, owner.lease) = (Data("job/8".utf8), 8)
                answer.kvs = [owner]
                connection.respond(stream, answer)
            }
        }) { client, _ in
            let result = try await client.withLock("job", waitingAtMost: .seconds(5)) { _ in true }
            #expect(result == nil)
        }
    }

    /// A member that notices late that the client has stopped waiting removes the key of the lease from the queue. The lock must not depend on that key.
    /// - Parameter losesLeader: else the member stands still, apart from renewals.
    @Test(arguments: [true, false]) func anInterruptedWaitForALockBeginsAnewWithAnotherLease(losesLeader: Bool) async throws {
        let leases = NIOLockedValueBox<[Int64]>([]), granted = NIOLockedValueBox<Int64>(0), revoked = NIOLockedValueBox<[Int64]>([])
        // Streams that asked the bad member for a leader. Nil once it has none.
        let asking = NIOLockedValueBox<[StreamID]?>([])
        try await TwoMembers.run({ server, members in
            server.unary[.leaseGrant] = { connection, stream, _, _ in
                var answer = PBLeaseGrantResponse()
                answer.id = granted.withLockedValue { last in
                    last += 1
                    return last
                }
                answer.ttl = 60
                connection.respond(stream, answer)
            }
            server.unary[.leaseRevoke] = { connection, stream, _, bytes in
                revoked.withLockedValue { $0.append(try! PBLeaseRevokeRequest(decoding: bytes).id) }
                connection.respond(stream, PBLeaseRevokeResponse())
            }
            server.unary[.lock] = { connection, stream, _, bytes in
                leases.withLockedValue { $0.append(try! PBLockRequest(decoding: bytes).lease) }
                // The member loses its leader, and the call stays open there.
                if members.isBad(connection) {
                    guard losesLeader else { return }
                    let streams = asking.withLockedValue { asking in
                        defer { asking = nil }
                        return asking ?? []
                    }
                    for stream in streams { connection.finish(stream, .noLeader) }
                    return
                }
                var answer = PBLockResponse()
                answer.key = .init([1])
                connection.respond(stream, answer)
            }
            server.onOpen = { connection, stream, head in
                guard head.requiresLeader, members.isBad(connection) else { return }
                let hasLeader = asking.withLockedValue { asking in
                    asking?.append(stream)
                    return asking != nil
                }
                if !hasLeader { connection.finish(stream, .noLeader) }
            }
            server.onKeepAlive = { connection, stream, request in connection.send(stream, renewal(request.id, ttl: 60)) }
            server.serveRange(as: "held")
            let read = server.unary[.range]!
            server.unary[.range] = { if losesLeader || !members.isBad($0) { read($0, $1, $2, $3) } }
        }) { client, _ in
            let lease = try await client.withLock("jobs", ttlSeconds: 60) { $0.lease }
            #expect(lease == LeaseID(2))
        }
        #expect(leases.withLockedValue { $0 } == [1, 2])
        #expect(revoked.withLockedValue { $0 } == [1, 2])
    }
}
