import Base
import Foundation
import NIOPosix
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import QuarterdeckWire
import Replica
import Testing

@testable import Server

/// Whole nodes beside one heavy client. `Tests/Campaigns/neighbours` generates such clients for the release build.
@Suite(.needs, .serialized) struct HeavyClientTests {
    private func watchRequest() -> [UInt8] {
        var request = PBWatchRequest()
        request.createRequest.key = Data("key".utf8)
        request.createRequest.rangeEnd = Data("kez".utf8)
        return request.encoded()
    }

    private func metric(_ series: String, _ bed: FaultTestBed) async throws -> Int {
        let page = try await get("/metrics", bed)
        let line = try #require(page.split(separator: "\n").first { $0.hasPrefix(series + " ") })
        return try #require(Int(line.dropFirst(series.count + 1)))
    }

    private func get(_ path: String, _ bed: FaultTestBed) async throws -> String {
        let request = "GET \(path) HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n"
        let port = bed.cluster.nodes[0].clientURL.port
        return try await RawConnection.exchange(port, group: MultiThreadedEventLoopGroup.singleton, request)
    }

    @Test func aTransactionWithTooLargeAnAnswerStandsOnEveryMemberAndAfterARestart() async throws {
        try await FaultTestBed.run(options: { $0.backendCommitInterval = .seconds(3_600) }) { bed in
            let leader = try await bed.leader()
            let value = String(repeating: "v", count: 1 << 20)
            for number in 0..<20 { try await bed.write("key \(number)", value, at: leader) }
            // The answer has 2.5 GiB.
            var put = PBRequestOp()
            put.requestPut = try PBPutRequest(decoding: putRequest("mark", "set"))
            var read = PBRequestOp()
            read.requestRange = try PBRangeRequest(decoding: rangeRequest("key", end: "kez"))
            var txn = PBTxnRequest()
            txn.success = [put] + Array(repeating: read, count: 127)
            let answer = await (try await bed.client(leader)).call(.txn, txn.encoded(), timeout: .seconds(60))
            #expect(answer.status.code == .unknown && answer.status.message.hasPrefix(ServiceError.appliedPrefix))
            for id in bed.ids { await bed.cluster.kill(id) }
            try await bed.cluster.start()
            for id in bed.ids { try await bed.wait("the put") { try await bed.local("mark", at: id) == "set" } }
        }
    }

    @Test func streamsThatDoNotReadHoldLittleAndLaterGetEveryEvent() async throws {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            let port = bed.cluster.nodes[0].clientURL.port
            let idle = try await TestClient.connect(port, group: MultiThreadedEventLoopGroup.singleton)
            let streams = (0..<100).map { _ in idle.start(.watch) }
            for stream in streams {
                stream.send(watchRequest())
                _ = await stream.next()
            }
            try await idle.setReading(false)
            let value = String(repeating: "v", count: 10_000)
            for number in 0..<200 { try await bed.write("key \(number)", value, at: id) }
            // A copy for each stream would have 200 MB.
            #expect(try await metric("quarterdeck_memory_budget_used_bytes", bed) < 64 << 20)
            for stream in streams.dropFirst(3) { stream.cancel() }
            try await idle.setReading(true)
            for stream in streams.prefix(3) {
                var revisions: [Int64] = []
                while revisions.count < 200, let message = await stream.next() {
                    revisions += try PBWatchResponse(decoding: message).events.map(\.kv.modRevision)
                }
                #expect(revisions == Array(2...201))
            }
            await idle.close()
            try await bed.wait("the memory back") {
                try await metric(#"quarterdeck_memory_part_used_bytes{use="watch_events"}"#, bed) < 1 << 20
            }
        }
    }

    @Test func aStuckDiskStopsNeitherLivezNorTheLogOfIt() async throws {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            for _ in 0..<10 { try await bed.write("quick", at: id) }
            var plan = FaultPlan()
            plan[disk: id.rawValue].isStuck = true
            bed.cluster.obey(plan)
            async let put = bed.put("slow", at: id)
            try await bed.wait("the warning") { bed.log.all.contains { $0.contains("has not finished a write") } }
            #expect(try await get("/livez", bed).hasPrefix("HTTP/1.1 200"))
            bed.cluster.obey(FaultPlan())
            #expect(try await put.code == .ok)
        }
    }

    @Test func theSizeGrowsWithEachWrite() async throws {
        try await FaultTestBed.run(1, options: { $0.backendCommitInterval = .seconds(3_600) }) { bed in
            let id = try await bed.leader()
            for _ in 0..<20 { try await bed.write("key", String(repeating: "v", count: 50_000), at: id) }
            let answer = await (try await bed.client(id)).call(.status)
            #expect(try PBStatusResponse(decoding: try #require(answer.messages.first)).dbSize >= 1_000_000)
        }
    }
}
