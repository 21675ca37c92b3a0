import Base
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import QuarterdeckWire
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
            var request = PBMemberAddRequest()
            request.peerUrls = ["http://127.0.0.1:\(try TestPorts.free()[0])"]
            #expect(await client.call(.memberAdd, request.encoded()).status.code == .ok)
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
