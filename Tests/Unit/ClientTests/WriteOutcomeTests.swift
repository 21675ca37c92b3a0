import Base
import Client
import NIOConcurrencyHelpers
import QuarterdeckTestNeeds
import QuarterdeckWire
import Testing

@testable import QuarterdeckTestServers

/// Results of calls when a server refuses or gives no answer.
@Suite(.needs, .serialized) struct WriteOutcomeTests {
    private func run(_ script: (ScriptedServer) -> Void, _ body: @Sendable @escaping (EtcdClient) async throws -> Void) async throws {
        let server = ScriptedServer()
        script(server)
        try await server.start()
        var configuration = quick(server.endpoint)
        configuration.requestTimeout = .milliseconds(300)
        let client = try EtcdClient(configuration: configuration)
        try await within(.seconds(30)) { try await body(client) }
        await client.close()
        try await server.stop()
    }

    @Test func aWriteIsDoneRefusedOrUnknown() async throws {
        try await run({ server in
            server.unary[.put] = { connection, stream, _, bytes in
                switch try! PBPutRequest(decoding: bytes).lease {
                case 1: connection.finish(stream, .leaseNotFound)
                case 2: break
                case 3: connection.finish(stream, .timeout)
                default: connection.respond(stream, PBPutResponse())
                }
            }
        }) { client in
            func outcome(_ lease: Int64) async throws -> WriteOutcome<PutResult> { try await WriteOutcome { try await client.put("a", "b", lease: LeaseID(lease)) } }
            guard case .done = try await outcome(0) else { throw Unexpected() }
            guard case .refused(.service(.leaseNotFound)) = try await outcome(1) else { throw Unexpected() }
            guard case .unknown(.deadlineExceeded) = try await outcome(2) else { throw Unexpected() }
            // The server gave up waiting for the others.
            guard case .unknown(.service(.timeout)) = try await outcome(3) else { throw Unexpected() }
        }
    }

    private struct Unexpected: Error {}

    @Test func pagesGoOnAfterAnOutage() async throws {
        let asked = NIOLockedValueBox(0)
        try await run({ server in
            server.unary[.range] = { connection, stream, _, bytes in
                let number = asked.withLockedValue { asked in
                    asked += 1
                    return asked
                }
                // Silent for two calls after the first page.
                if number == 2 || number == 3 { return }
                let start = [UInt8](try! PBRangeRequest(decoding: bytes).key)
                var entry = PBKeyValue(), answer = PBRangeResponse()
                entry.key = .init(number == 1 ? Array("a1".utf8) : Array("a2".utf8))
                answer.kvs = [entry]
                answer.more = number == 1
                #expect(start == (number == 1 ? Array("a".utf8) : Array("a1".utf8) + [0]))
                connection.respond(stream, answer)
            }
        }) { client in
            var keys: [String] = []
            for try await page in client.pages(RangeQuery(.prefix("a")), pageSize: 1) { keys += page.kvs.map(\.keyText) }
            #expect(keys == ["a1", "a2"])
        }
    }
}
