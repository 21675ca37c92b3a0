import Base
import Foundation
import PosixDisk
import QuarterdeckGRPC
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import QuarterdeckWire
import Replica
import Store
import Testing

@testable import Server

/// Real members and their real files.
@Suite(.needs, .serialized) struct DiskBudgetTests {
    private static let slackBytes = 256 << 10

    private func quickReviews(_ options: inout ReplicaOptions) {
        var budget = DiskBudget()
        budget.interval = .milliseconds(200)
        budget.quietBytes = 4 << 10
        budget.storeSlackBytes = Self.slackBytes
        options.diskBudget = budget
    }

    /// The files of a member's stores, with those that have lost their name and are still open.
    private func storeFiles(of id: MemberID, _ bed: FaultTestBed) throws -> [(name: String, bytes: Int)] {
        let files = FileManager.default
        let store = StoreDirectory.directory(in: try #require(bed.cluster.nodes.first { $0.id == id }).dataDirectory)
        let named = try files.contentsOfDirectory(atPath: store).filter { !$0.hasSuffix("-lock") }.map { name in
            (name: name, bytes: (try? files.attributesOfItem(atPath: store + "/" + name))?[.size] as? Int ?? 0)
        }
        let open = try files.contentsOfDirectory(atPath: "/proc/self/fd").compactMap {
            try? files.destinationOfSymbolicLink(atPath: "/proc/self/fd/" + $0)
        }
        let nameless = open.filter { $0.hasPrefix(store) && $0.hasSuffix(" (deleted)") && !$0.contains("-lock") }
        return named + nameless.map { (name: $0, bytes: 0) }
    }

    private func call(_ method: MethodID, _ request: [UInt8] = [], at id: MemberID, _ bed: FaultTestBed) async throws {
        try await bed.wait("\(method) at \(id)") {
            let code = await (try await bed.client(id)).call(method, request, timeout: .seconds(10)).status.code
            // A repeated compaction is out of range.
            return code == .ok || code == .outOfRange
        }
    }

    private func compact(at id: MemberID, _ bed: FaultTestBed) async throws {
        var request = PBCompactionRequest()
        request.revision = bed.revision(id)
        try await call(.compact, request.encoded(), at: id, bed)
    }

    @Test(arguments: 1...3 as ClosedRange<UInt64>) func afterAnyHistoryAQuietMemberHasOneSmallStore(seed: UInt64)
        async throws
    {
        try await FaultTestBed.run(snapshotCount: 10, options: quickReviews) { bed in
            var generator = SeededGenerator(seed: seed)
            for round in 0..<3 {
                let leader = try await bed.leader()
                let absent = try #require(bed.followers(of: leader).randomElement(using: &generator))
                // A read makes the client loops open the store that is about to be replaced.
                _ = try await bed.local("key 0", at: absent)
                await bed.cluster.kill(absent)
                let value = String(repeating: "v", count: [100, 3_000, 60_000].randomElement(using: &generator)!)
                for _ in 0..<40 { try await bed.write("key \(generator.next() % 3)", value, at: leader) }
                if generator.next() % 3 == 0 { try await call(.defragment, at: leader, bed) }
                try await bed.wait("a compacted log") { bed.status(leader)?.raft.first ?? .zero > LogIndex(10) }
                try await bed.cluster.start(absent)
                try await bed.write("round", "\(round)", at: leader)
                try await bed.wait("the follower") { try await bed.local("round", at: absent) == "\(round)" }
            }
            try await compact(at: try await bed.leader(), bed)
            #expect(bed.log.all.contains("snapshot installed"))
            for id in bed.ids {
                var files: [(name: String, bytes: Int)] = []
                try await bed.wait("one small store at \(id), not \(files)") {
                    files = try storeFiles(of: id, bed)
                    // Four keys of at most 60 KB are left.
                    return files.count == 1 && files[0].bytes <= 2 * (400 << 10) + Self.slackBytes
                }
            }
            for id in bed.ids {
                await bed.cluster.kill(id)
                try await bed.cluster.start(id)
                try await bed.wait("the data after a restart") { try await bed.local("round", at: id) == "2" }
            }
        }
    }

    @Test func aSnapshotThatALaterOneHasOvertakenIsNotInstalled() throws {
        let directory = NSTemporaryDirectory() + "/quarterdeck-\(UUID().uuidString)"
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let stores = StoreDirectory.lmdb(in: directory, disk: PosixDisk(), mapSizeBytes: 1 << 20, syncs: false)
        _ = try stores.open(1)
        let succession = StoreSuccession(stores, current: 1)
        let (early, late, latest) = (try succession.begin(), try succession.begin(), try succession.begin())
        #expect(succession.succeed(by: late.backend))
        try stores.removeStores(before: succession.current)
        #expect(try stores.numbers() == [3, 4])
        #expect(!succession.succeed(by: early.backend) && succession.succeed(by: latest.backend))
    }
}
