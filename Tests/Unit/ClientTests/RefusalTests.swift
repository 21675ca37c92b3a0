import Base
import Client
import NIOConcurrencyHelpers
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckWire
import Testing

@testable import QuarterdeckTestServers

/// Refusals that are not the last word: tokens that are gone, users that changed, learners.
@Suite(.needs, .serialized) struct RefusalTests {
    /// A server that gives out `token.1`, `token.2` and so on.
    private func issuer(_ script: @escaping (ScriptedServer) -> Void) async throws -> ScriptedServer {
        let server = ScriptedServer()
        let issued = NIOLockedValueBox(0)
        server.unary[.authenticate] = { connection, stream, _, _ in
            var answer = PBAuthenticateResponse()
            answer.token = issued.withLockedValue { count in
                count += 1
                return "token.\(count)"
            }
            connection.respond(stream, answer)
        }
        script(server)
        try await server.start()
        return server
    }

    private func root(_ endpoints: Endpoint...) throws -> EtcdClient {
        var configuration = quick(endpoints[0])
        configuration.endpoints = endpoints
        configuration.user = "root"
        configuration.password = "pw"
        return try EtcdClient(configuration: configuration)
    }

    private static func isToken(_ head: RequestHead?, _ number: Int) -> Bool { head?.token == Array("token.\(number)".utf8) }

    /// Before 3.4.22 and 3.5.6 a watch with a token that is gone is told that it lacks the permission.
    private static func denied() -> PBWatchResponse {
        var answer = watchCreated(50)
        answer.canceled = true
        answer.cancelReason = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"
        return answer
    }

    @Test func aWatchLogsInAgainBeforeItBelievesThatItIsDenied() async throws {
        let server = try await issuer { server in
            server.serveRange(as: "x")
            server.onWatch = { connection, stream, request, _ in
                guard Self.isToken(connection.heads[stream], 2), request.key == .init(Array("mine".utf8)) else { return connection.send(stream, Self.denied()) }
                connection.send(stream, watchCreated(9))
                connection.send(stream, watchEvents([putEvent("mine", 10)], at: 10))
            }
        }
        let client = try root(server.endpoint)
        // The token is there, and then the member forgets it.
        _ = try await client.get("who")
        try await within {
            var allowed = client.watch(WatchQuery(.single(Key("mine")))).makeAsyncIterator()
            let batch = try await allowed.next()
            #expect(batch?.events.first?.kv.modRevision == Revision(10))
            var refused = client.watch(WatchQuery(.single(Key("other")))).makeAsyncIterator()
            #expect(await failure { try await refused.next() } as? EtcdError == .service(.permissionDenied))
        }
        #expect(server.log.withLockedValue { $0 } == [.authenticate, .range, .watch, .authenticate, .watch, .watch, .authenticate, .watch])
        await client.close()
        try await server.stop()
    }

    @Test func aFreshTokensRefusalIsBelievedAtOnce() async throws {
        let server = try await issuer { $0.onWatch = { connection, stream, _, _ in connection.send(stream, Self.denied()) } }
        let client = try root(server.endpoint)
        try await within {
            var watch = client.watch(prefix: "x").makeAsyncIterator()
            #expect(await failure { try await watch.next() } as? EtcdError == .service(.permissionDenied))
        }
        #expect(server.log.withLockedValue { $0 } == [.authenticate, .watch])
        await client.close()
        try await server.stop()
    }

    @Test func maintenanceCallsRenewTheirToken() async throws {
        // As 3.4 and 3.5 say it.
        let raw = ServiceError(.unknown, "auth: invalid auth token")
        let server = try await issuer { server in
            server.unary[.hashKV] = { connection, stream, head, _ in
                if Self.isToken(head, 2) { connection.respond(stream, PBHashKVResponse()) } else { connection.finish(stream, raw) }
            }
            server.unary[.defragment] = { connection, stream, head, _ in
                if Self.isToken(head, 3) { connection.respond(stream, PBDefragmentResponse()) } else { connection.finish(stream, raw) }
            }
            server.unary[.snapshot] = { connection, stream, head, _ in
                guard Self.isToken(head, 4) else { return connection.finish(stream, raw) }
                var piece = PBSnapshotResponse()
                piece.blob = .init([1, 2, 3])
                connection.send(stream, piece)
                connection.finish(stream, ServiceError(.ok, ""))
            }
            server.unary[.hash] = { connection, stream, _, _ in connection.finish(stream, ServiceError(.unknown, "auth: permission denied")) }
        }
        let client = try root(server.endpoint)
        _ = try await client.hashKV(of: server.endpoint)
        try await client.defragment(server.endpoint)
        var bytes: [UInt8] = []
        for try await piece in client.snapshot(of: server.endpoint) { bytes += piece.bytes }
        #expect(bytes == [1, 2, 3])
        #expect(server.log.withLockedValue { $0.count { $0 == .authenticate } } == 4)
        // In the API's words, and with its code.
        #expect(await failure { try await client.hash(of: server.endpoint) } as? EtcdError == .service(.permissionDenied))
        await client.close()
        try await server.stop()
    }

    @Test func aCertificateAsksAgainWhenTheUsersChanged() async throws {
        let refusals = [ServiceError.authOldRevision, ServiceError(.unknown, "auth: revision in header is old")]
        let calls = NIOLockedValueBox(0)
        let server = try await issuer { server in
            server.unary[.put] = { connection, stream, _, _ in
                let number = calls.withLockedValue { count in
                    count += 1
                    return count
                }
                if number <= 2 { connection.finish(stream, refusals[number - 1]) } else { connection.respond(stream, PBPutResponse()) }
            }
            server.unary[.deleteRange] = { connection, stream, _, _ in connection.finish(stream, .authOldRevision) }
        }
        // No user: a certificate says who asks.
        let client = try EtcdClient(configuration: quick(server.endpoint))
        try await client.put("a", "b")
        #expect(calls.withLockedValue { $0 } == 3)
        #expect(await failure { try await client.delete("a") } as? EtcdError == .service(.authOldRevision), "not for ever")
        await client.close()
        try await server.stop()
    }

    /// How releases say it: up to 3.5, and since 3.6.
    static let learners = [ServiceError.notSupportedForLearner, ServiceError(.failedPrecondition, ServiceError.notSupportedForLearner.message)]

    @Test(arguments: learners) func anotherMemberIsAskedInsteadOfALearner(_ refusal: ServiceError) async throws {
        let learner = ScriptedServer(), voter = ScriptedServer()
        for method in [MethodID.range, .put, .snapshot, .observe] { learner.unary[method] = { connection, stream, _, _ in connection.finish(stream, refusal) } }
        learner.onWatch = { connection, stream, _, _ in connection.finish(stream, refusal) }
        learner.onKeepAlive = { connection, stream, _ in connection.finish(stream, refusal) }
        voter.serveRange(as: "voter")
        voter.unary[.put] = { connection, stream, _, _ in connection.respond(stream, PBPutResponse()) }
        voter.onWatch = { connection, stream, _, _ in
            connection.send(stream, watchCreated(9))
            connection.send(stream, watchEvents([putEvent("k", 10)], at: 10))
        }
        voter.onKeepAlive = { connection, stream, request in
            var answer = PBLeaseKeepAliveResponse()
            answer.id = request.id
            answer.ttl = 60
            connection.send(stream, answer)
        }
        voter.unary[.snapshot] = { connection, stream, _, _ in connection.finish(stream, ServiceError(.ok, "")) }
        try await learner.start()
        try await voter.start()
        // Each use by a client of its own, which knows of no learner yet.
        let uses: [@Sendable (EtcdClient) async throws -> Void] = [
            { client in try await client.put("a", "b") },
            { client in
                let value = try await client.get("who")?.valueText
                #expect(value == "voter")
            },
            { client in
                let batch: WatchBatch? = try await client.watch(prefix: "").first { _ in true }
                #expect(batch?.events.count == 1)
            },
            { client in
                let renewal = try await client.keepLeaseAliveOnce(LeaseID(7))
                #expect(renewal.ttlSeconds == 60)
            },
            { client in
                let renewal = try await client.renewLease(LeaseID(7)).first { _ in true }
                #expect(renewal?.ttlSeconds == 60)
            },
            { client in for try await _ in client.snapshot() {} },
        ]
        for use in uses {
            var configuration = quick(learner.endpoint, voter.endpoint)
            // So that the learner is asked for certain, sooner or later.
            configuration.balancing = .roundRobin
            let client = try EtcdClient(configuration: configuration)
            try await within {
                for endpoint in [learner.endpoint, voter.endpoint] { _ = await failure { try await client.status(of: endpoint) } }
                for _ in 0..<3 { try await use(client) }
            }
            await client.close()
        }
        #expect(learner.log.withLockedValue { Set($0) }.isSuperset(of: [.put, .range, .watch, .leaseKeepAlive, .snapshot]))
        try await learner.stop()
        try await voter.stop()
    }

    @Test(arguments: learners) func aLearnerAloneIsTheAnswer(_ refusal: ServiceError) async throws {
        let learner = ScriptedServer()
        learner.unary[.range] = { connection, stream, _, _ in connection.finish(stream, refusal) }
        learner.onWatch = { connection, stream, _, _ in connection.finish(stream, refusal) }
        learner.onKeepAlive = { connection, stream, _ in connection.finish(stream, refusal) }
        try await learner.start()
        let client = try EtcdClient(configuration: quick(learner.endpoint))
        try await within {
            #expect(await failure { try await client.get("who") } as? EtcdError == .service(refusal))
            var watch = client.watch(prefix: "").makeAsyncIterator()
            #expect(await failure { try await watch.next() } as? EtcdError == .service(refusal))
            var renewals = client.renewLease(LeaseID(7)).makeAsyncIterator()
            #expect(await failure { try await renewals.next() } as? EtcdError == .service(refusal))
        }
        await client.close()
        try await learner.stop()
    }

    @Test func aLearnerIsAskedWhenNobodyElseAnswers() async throws {
        let learner = ScriptedServer()
        learner.unary[.put] = { connection, stream, _, _ in connection.finish(stream, .notSupportedForLearner) }
        learner.serveRange(as: "learner")
        try await learner.start()
        let client = try EtcdClient(configuration: quick(learner.endpoint, try deadEndpoint()))
        #expect(await failure { try await client.put("a", "b", options: CallOptions(timeout: .milliseconds(200))) } != nil)
        // It serves what it has, without asking the others.
        #expect(try await client.range(RangeQuery(.single(Key("who")), isSerializable: true)).kvs.first?.valueText == "learner")
        await client.close()
        try await learner.stop()
    }
}
