import Base
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import QuarterdeckWire
import Replica
import Testing

@testable import Server

/// A member's answers never go back in time.
@Suite(.needs, .serialized) struct RestartTests {
    /// The store has nothing of the put when all members die. Only the old leader starts again.
    private func afterRestartWithoutQuorum(_ body: (FaultTestBed, MemberID) async throws -> Void) async throws {
        try await FaultTestBed.run(options: { $0.backendCommitInterval = .seconds(3_600) }) { bed in
            let leader = try await bed.leader()
            try await bed.write("key", "shown", at: leader)
            #expect(try await bed.local("key", at: leader) == "shown")
            for id in [leader] + bed.followers(of: leader) { await bed.cluster.kill(id) }
            try await bed.cluster.start(leader)
            try await body(bed, leader)
        }
    }

    @Test func aReadWaitsUntilTheMemberHasWhatItHasShown() async throws {
        try await afterRestartWithoutQuorum { bed, id in
            let client = try await bed.client(id)
            let read = rangeRequest("key", serializable: true)
            for (method, request) in [(MethodID.range, read), (.status, [])] {
                #expect(await client.call(method, request, timeout: .milliseconds(300)).messages.isEmpty)
            }
            async let waiting = client.call(.range, read, timeout: .seconds(60))
            try await bed.cluster.start(bed.followers(of: id)[0])
            let answer = try PBRangeResponse(decoding: try #require(await waiting.messages.first))
            #expect(answer.kvs.map { String(decoding: $0.value, as: UTF8.self) } == ["shown"])
        }
    }

    @Test func theConsoleGetsItsProgressAndNobodyItsKeys() async throws {
        try await afterRestartWithoutQuorum { bed, id in
            let client = try await bed.client(id)
            let old = [MetadataField("quarterdeck-old-state", "true")]
            for method in [MethodID.status, .memberList] {
                #expect(await client.call(method, metadata: old, timeout: .seconds(30)).status.code == .ok)
            }
            let read = rangeRequest("key", serializable: true)
            for method in [MethodID.range, .rangeStream, .txn, .leaseLeases, .hash, .hashKV, .defragment] {
                let request = [.range, .rangeStream].contains(method) ? read : []
                let result = await client.call(method, request, metadata: old, timeout: .seconds(30))
                #expect(result.messages.isEmpty && result.status.message == "etcdserver: no leader", "\(method)")
            }
            for metadata in [old, []] {
                let snapshot = await client.call(.snapshot, metadata: metadata, timeout: .seconds(30))
                #expect(snapshot.messages.isEmpty && snapshot.status.message.contains("quarterdeck snapshot rescue"))
            }
        }
    }

    @Test func aWriteWhoseClientHasLeftIsNotProposedLater() async throws {
        try await afterRestartWithoutQuorum { bed, id in
            #expect(try await bed.put("abandoned", at: id, timeout: .milliseconds(100)).code != .ok)
            for follower in bed.followers(of: id) { try await bed.cluster.start(follower) }
            try await bed.write("later", at: id)
            #expect(try await bed.local("abandoned", at: id) == nil)
        }
    }
}
