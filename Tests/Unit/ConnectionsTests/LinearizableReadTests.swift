import Base
import Client
import QuarterdeckConnections
import QuarterdeckWire
import Synchronization
import Testing

@testable import QuarterdeckTestServers

@Suite struct LinearizableReadTests {
    /// etcd 3.4 ignores that a list of members is to be linearizable.
    @Test(arguments: [("3.6.13", 1), ("3.4.23", 5)])
    func aUserWhoMayNotReadIsRefusedOnlyOnce(version: String, refusals: Int) async throws {
        let server = ScriptedServer()
        let counts = Mutex((ranges: 0, lists: 0))
        server.unary[.range] = { connection, stream, _, _ in
            counts.withLock { $0.ranges += 1 }
            connection.finish(stream, .permissionDenied)
        }
        server.unary[.status] = { connection, stream, _, _ in
            var answer = PBStatusResponse()
            answer.version = version
            connection.respond(stream, answer)
        }
        server.unary[.memberList] = { connection, stream, _, _ in
            counts.withLock { $0.lists += 1 }
            connection.respond(stream, PBMemberListResponse())
        }
        try await server.start()
        let client = try EtcdClient(configuration: quick(server.endpoint))
        let reader = LinearizableRead(client)
        for _ in 0..<5 { #expect(try await reader.run(CallOptions(timeout: .seconds(30))) == nil) }
        #expect(counts.withLock { $0 } == (refusals, 5 - refusals))
        await client.close()
        try await server.stop()
    }
}
