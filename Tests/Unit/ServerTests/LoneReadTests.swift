import Base
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import QuarterdeckWire
import Raft
import Replica
import Testing

@testable import Server

/// A cluster of one serves repeated reads without its replica loop.
@Suite(.needs, .serialized) struct LoneReadTests {
    private func value(_ client: TestClient) async -> String? {
        await client.call(.range, rangeRequest("key")).messages.first.flatMap { Fields($0).message(2)?.text(5) }
    }

    @Test func aReadSeesEachAcknowledgedWriteOfAnotherClient() async throws {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            let reader = try await bed.newClient(id)
            for number in 0..<200 {
                try await bed.write("key", "\(number)", at: id)
                for _ in 0...number % 3 { #expect(await value(reader) == "\(number)") }
            }
        }
    }

    @Test func aReadNeedsAQuorumOnceAVoterIsAdded() async throws {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            let client = try await bed.client(id)
            try await bed.write("key", at: id)
            for _ in 0..<3 { #expect(await value(client) == "v") }
            let ports = try TestPorts.free(2)
            let second = try await bed.cluster.addNode(port: (client: ports[0], peer: ports[1]))
            try await bed.wait("a second voter") { bed.status(id)?.raft.configuration.voters.count == 2 }
            await bed.cluster.kill(second.id)
            #expect(await client.call(.range, rangeRequest("key"), timeout: .milliseconds(300)).status.code != .ok)
        }
    }

    @Test func aReadNeedsAUserOnceAuthenticationIsEnabled() async throws {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            let client = try await bed.client(id)
            try await bed.write("key", at: id)
            var root = ByteWriter()
            root.writeField(1, Array("root".utf8))
            _ = await client.call(.roleAdd, root.bytes)
            root.writeField(2, Array("root".utf8))
            _ = await client.call(.userAdd, root.bytes)
            _ = await client.call(.userGrantRole, root.bytes)
            for _ in 0..<3 { #expect(await value(client) == "v") }
            #expect(await client.call(.authEnable).status.code == .ok)
            for _ in 0..<3 {
                #expect(await client.call(.range, rangeRequest("key")).status.message == ServiceError.userEmpty.message)
            }
        }
    }
}
