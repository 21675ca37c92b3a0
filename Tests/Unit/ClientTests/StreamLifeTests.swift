import Base
import Client
import QuarterdeckTestSupport
import QuarterdeckWire
import Testing

@testable import QuarterdeckTestServers

/// Whoever has a stream needs nothing else: it keeps its client, and when it is over or gone, so is the client.
@Suite(.serialized) struct StreamLifeTests {
    /// Answers every kind of stream once and leaves it open.
    private func server() async throws -> ScriptedServer {
        let server = ScriptedServer()
        server.onWatch = { connection, stream, _, _ in
            connection.send(stream, watchCreated(1))
            connection.send(stream, watchEvents([putEvent("a", 2)], at: 2))
        }
        server.onKeepAlive = { connection, stream, request in
            var answer = PBLeaseKeepAliveResponse()
            (answer.id, answer.ttl) = (request.id, 60)
            connection.send(stream, answer)
        }
        server.unary[.observe] = { connection, stream, _, _ in
            var answer = PBLeaderResponse()
            answer.kv.key = .init(Array("e/1".utf8))
            connection.send(stream, answer)
        }
        server.unary[.snapshot] = { connection, stream, _, _ in connection.send(stream, PBSnapshotResponse()) }
        server.unary[.observeMember] = { connection, stream, _, _ in connection.send(stream, PBObserveResponse()) }
        try await server.start()
        return server
    }

    private func isLeft(_ server: ScriptedServer) async throws -> Bool { try await server.loop.submit { server.connections.isEmpty }.get() }

    /// - Parameter make: a stream of a client that nobody else holds.
    private func check<Stream: AsyncSequence & Sendable>(_ make: @escaping @Sendable (Endpoint) throws -> Stream) async throws where Stream.Element: Sendable {
        let server = try await server()
        try await within {
            do {
                let stream = try make(server.endpoint)
                let first = try await stream.first { _ in true }
                #expect(first != nil)
                #expect(try await !isLeft(server))
                withExtendedLifetime(stream) {}
            }
            try await eventually("the client of a stream that is gone closes") { try await isLeft(server) }
        }
        try await server.stop()
    }

    @Test func aStreamKeepsItsClient() async throws {
        try await check { try EtcdClient(configuration: quick($0)).watch(prefix: "") }
        try await check { try EtcdClient(configuration: quick($0)).renewLease(LeaseID(7)) }
        try await check { try EtcdClient(configuration: quick($0)).observe(election: Array("e".utf8)) }
        try await check { try EtcdClient(configuration: quick($0)).snapshot() }
        try await check { try EtcdClient(configuration: quick($0)).observe($0) }
    }

    @Test func aClosedClientLeavesNoConnection() async throws {
        let server = try await server()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        let watch = client.watch(prefix: "")
        _ = try await watch.started()
        await client.close()
        try await eventually("its connection ends, and no other is made") { try await isLeft(server) }
        #expect(try await server.loop.submit { server.accepted }.get() == 1)
        try await server.stop()
    }

    @Test func aStreamThatIsOverKeepsNothing() async throws {
        let server = try await server()
        try await within {
            let stream = try EtcdClient(configuration: quick(server.endpoint)).watch(prefix: "")
            _ = try await stream.started()
            stream.cancel()
            try await eventually("the client closes") { try await isLeft(server) }
            withExtendedLifetime(stream) {}
        }
        try await server.stop()
    }
}
