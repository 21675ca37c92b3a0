import Base
import Foundation
import QuarterdeckGRPC
import QuarterdeckTestSupport
import QuarterdeckWire
import Replica
import Testing

@testable import Server

/// Calls that arrive while the member does not answer.
@Suite(.serialized) struct AdmissionTests {
    private func holdQuorumRequests(_ bed: TestBed) async throws {
        try await bed.member.setScript { event, _ in
            switch event {
            case .request(_, .propose, _, _), .request(_, .read, _, _): true
            default: false
            }
        }
    }

    private func proposals(_ bed: TestBed) -> [(token: RequestToken, bytes: Int)] {
        bed.member.events.compactMap { event in
            if case .request(let token, .propose(_, let body, _), _, _) = event { (token, body.count) } else { nil }
        }
    }

    private func hasOpenCalls(_ count: Int, _ bed: TestBed) async throws -> Bool {
        let loop = bed.listener.loops[0]
        return try await eventually { try await loop.eventLoop.submit { loop.calls.count == count }.get() }
    }

    @Test func writesWaitForRoomInTheLogAndASmallOneGoesFirst() async throws {
        var options = ReplicaOptions()
        options.raft.maxUncommittedBytes = 10_000
        try await TestBed.run(options: options) { bed in
            try await holdQuorumRequests(bed)
            let (large, small) = (putRequest("k", String(repeating: "v", count: 15_000)), putRequest("k", "v"))
            let heavy = try await bed.client()
            var calls = heavy.startTogether(.put, Array(repeating: large, count: 10))
            try #require(try await hasOpenCalls(10, bed))
            calls += try await bed.client().startTogether(.put, [small])
            try #require(try await hasOpenCalls(11, bed))
            #expect(await heavy.call(.range, rangeRequest("k", serializable: true)).status.code == .ok)
            try #require(proposals(bed).count == 1)

            try await bed.member.setScript { _, _ in false }
            let first = proposals(bed)[0].token
            bed.member.loop.execute { bed.member.answer(first, .encoded([])) }
            for call in calls { #expect(await call.end().status.code == .ok) }
            #expect(proposals(bed).map(\.bytes).firstIndex(of: small.count) == 1)
        }
    }

    @Test func aWaitingTransactionCountsAsItsBytes() async throws {
        try await TestBed.run { bed in
            try await holdQuorumRequests(bed)
            var txn = PBTxnRequest()
            txn.success = Array(repeating: .with { $0.requestRange.key = Data(count: 50) }, count: 100)
            let client = try await bed.client()
            _ = client.startTogether(.txn, Array(repeating: txn.encoded(), count: 50))
            try #require(try await hasOpenCalls(50, bed))
            let budget = bed.listener.loops[0].budget
            #expect(budget.used(.requests) == 50 * (txn.encoded().count + ClientLoop.bytesPerCall))
            await client.close()
            #expect(await eventually { budget.used(.requests) == 0 })
        }
    }

    @Test func aFullPoolRefusesOnlyAHeavyConnectionAndLogsThat() async throws {
        let log = WrittenLog()
        try await TestBed.run(logger: log.logger) { bed in
            try await holdQuorumRequests(bed)
            let heavy = try await bed.client()
            _ = heavy.startTogether(.range, Array(repeating: rangeRequest("k"), count: 200))
            try #require(try await hasOpenCalls(200, bed))
            let budget = bed.listener.loops[0].budget
            budget.add(budget.poolBytes, to: .requests)
            #expect(await heavy.call(.status).status.message == "etcdserver: too many requests")
            #expect(await (try await bed.client()).call(.status).status.code == .ok)
            #expect(log.lines.contains { $0.contains("refused") && $0.contains("--memory-budget-bytes") })
            budget.add(-budget.poolBytes, to: .requests)
            #expect(await heavy.call(.status).status.code == .ok)
        }
    }
}
