import Base
import Foundation
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import QuarterdeckWire
import Replica
import Store
import Testing

@testable import Server

@Suite(.needs, .serialized) struct DefragmentTests {
    private func status(_ bed: FaultTestBed) async throws -> PBStatusResponse {
        let answer = await (try await bed.client(bed.ids[0])).call(.status)
        return try PBStatusResponse(decoding: try #require(answer.messages.first))
    }

    private func call(_ bed: FaultTestBed, _ method: MethodID, _ request: [UInt8] = []) async throws -> CallStatus {
        await (try await bed.client(bed.ids[0])).call(method, request, timeout: .seconds(30)).status
    }

    private func directory(_ bed: FaultTestBed) -> String { bed.cluster.nodes[0].dataDirectory }

    private func storeFiles(_ bed: FaultTestBed) throws -> [String] {
        let store = StoreDirectory.directory(in: directory(bed))
        return try FileManager.default.contentsOfDirectory(atPath: store).filter { !$0.hasSuffix("-lock") }
    }

    /// Not physical: the deletions are written in the background.
    private func compact(_ bed: FaultTestBed) async throws {
        var request = PBCompactionRequest()
        request.revision = try await status(bed).header.revision
        #expect(try await call(bed, .compact, request.encoded()).code == .ok)
    }

    @Test func etcdsRecipeGivesTheSpaceBack() async throws {
        try await FaultTestBed.run(1, options: { $0.quotaBytes = 4 << 20 }) { bed in
            let id = try await bed.leader()
            #expect(try await call(bed, .defragment).code == .ok)
            let value = String(repeating: "v", count: 50_000)
            try await bed.wait("a full store") { try await bed.put("key", value, at: id).code == .resourceExhausted }
            #expect(try await status(bed).dbSize > 4_000_000)
            #expect(try await status(bed).dbSizeQuota == 4 << 20)
            try await compact(bed)
            async let first = call(bed, .defragment)
            async let second = call(bed, .defragment)
            let answers = try await [first, second]
            #expect(answers.map(\.code) == [.ok, .ok])
            #expect(try await status(bed).dbSize < 200_000)
            try await bed.write("after", at: id)
            #expect(bed.cluster.node(id)!.metrics.defragmentation.read().sumSeconds > 0)
            await bed.cluster.kill(id)
            try await bed.cluster.start(id)
            try await bed.wait("the keys after a restart") { try await bed.local("after", at: id) == "v" }
            #expect(try await bed.local("key", at: id) == value)
        }
    }

    @Test func membersServeWhileTheyAreDefragmented() async throws {
        try await FaultTestBed.run { bed in
            let leader = try await bed.leader()
            let padding = String(repeating: "v", count: 20_000)
            try await withThrowingTaskGroup(of: Void.self) { group in
                for id in bed.ids {
                    let client = try await bed.client(id)
                    group.addTask { for _ in 0..<10 { #expect(await client.call(.defragment).status.code == .ok) } }
                }
                for number in 0..<200 {
                    try await bed.write("key \(number)", "\(number)" + padding, at: leader)
                    #expect(try await bed.local("key \(number / 2)", at: leader) == "\(number / 2)" + padding)
                }
                try await group.waitForAll()
            }
            try await bed.waitForAgreement()
            for id in bed.ids { #expect(try await bed.local("key 0", at: id) == "0" + padding) }
        }
    }

    @Test(arguments: [false, true]) func theEndOfTheNodeEndsIt(isKilled: Bool) async throws {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            try await bed.write("key", at: id)
            var plan = FaultPlan()
            plan[disk: id.rawValue].isStuck = true
            bed.cluster.obey(plan)
            async let answer = call(bed, .defragment)
            try await bed.wait("its start") { bed.log.all.contains("defragmenting") }
            if isKilled { await bed.cluster.kill(id) } else { await bed.cluster.stop(id) }
            #expect(try await answer.code != .ok)
            #expect(try storeFiles(bed).count == 1)
            bed.cluster.obey(FaultPlan())
            try await bed.cluster.start(id)
            #expect(try await call(bed, .defragment).code == .ok)
        }
    }

    @Test func theStoreOfAStoppedNodeIsRewritten() async throws {
        try await FaultTestBed.run(1) { bed in
            let id = try await bed.leader()
            for _ in 0..<20 { try await bed.write("key", String(repeating: "v", count: 50_000), at: id) }
            try await bed.wait("the values in the file") { try await status(bed).dbSize > 1_000_000 }
            try await compact(bed)
            try await bed.wait("the deletions") { try await status(bed).dbSizeInUse < 200_000 }
            #expect(throws: SnapshotError.self) { try DataDirectoryRewrite.run(directory(bed)) }
            await bed.cluster.stop(id)
            let sizes = try DataDirectoryRewrite.run(directory(bed))
            #expect(sizes.before > 1_000_000 && sizes.after < 200_000)
            #expect(try DataDirectoryCheck.run(directory(bed)).problems.isEmpty)
        }
    }
}
