import Base
import Foundation
import Log
import QuarterdeckTestNeeds
import Replica
import Store
import Testing

@testable import Server

/// A start that fails leaves the data as they were.
@Suite(.needs) struct FailedStartTests {
    @Test(arguments: [0, 100, 200] as [UInt64]) func damagedFilesAreRefusedUnchangedOrStartWhole(first: UInt64)
        async throws
    {
        var refused = 0
        for seed in first..<first + 100 {
            try await withDirectory { root in
                var member = try DamagedMember(in: root, seed: seed)
                try member.interrupt()
                for _ in 0..<seed % 3 { try member.damage() }
                if try !starts(member, "seed \(seed): \(member.story)") {
                    #expect(seed % 3 != 0, "seed \(seed) has no damage")
                    refused += 1
                }
            }
        }
        #expect(refused > 30)
    }

    private func starts(_ member: DamagedMember, _ story: Comment) throws -> Bool {
        let before = try DamagedMember.contents(of: member.root)
        let isSound = (try? member.files.inspect().isSound) ?? false
        #expect(try changes(since: before, in: member.root) == [], story)
        do {
            let opened = try member.open()
            defer { opened.log.close() }
            #expect(opened.state.store.snapshot().keyCount == Int(opened.state.applied.index.rawValue), story)
            let hadKeys = before.contains {
                $0.key.hasSuffix(".lmdb") && $0.value?.range(of: Data("key 1".utf8)) != nil
            }
            #expect(!(opened.isNew && hadKeys), story)
            // With the store and the whole log gone, the member is new. Its next start removes stray files.
            if opened.isNew { return true }
            let left = try DamagedMember.contents(of: member.root).keys.filter {
                $0.hasSuffix(".lmdb") || $0.hasSuffix(".tmp")
            }
            #expect(left.count == 1, story)
            #expect(!FileManager.default.fileExists(atPath: member.root + "/" + left[0] + ".defrag"), story)
            return true
        } catch let fault as MemberFiles.Fault {
            #expect(try changes(since: before, in: member.root) == [], story)
            #expect(!isSound, "check finds nothing, but: \(fault). \(story)")
            #expect(!"\(fault)".contains("clear"), "\(fault)")
            return false
        }
    }

    private func changes(since before: [String: Data?], in root: String) throws -> [String] {
        let after = try DamagedMember.contents(of: root)
        return Set(before.keys).union(after.keys).filter { before[$0] != after[$0] }.sorted()
    }

    @Test func aFlippedBitInTheNameOfTheAppliedIndexIsDamage() async throws {
        try await withDirectory { root in
            let member = try DamagedMember(in: root, seed: 1)
            let store = URL(fileURLWithPath: root + "/data/member/store/0000000000000001.lmdb")
            try Data(DamagedMember.flipping("consistent_index", in: [UInt8](Data(contentsOf: store)))).write(to: store)
            let before = try DamagedMember.contents(of: root)
            let fault = #expect(throws: MemberFiles.Fault.self) { try member.open() }
            #expect(fault?.description.contains("does not match its checksum. Keep this data directory") == true)
            let found = try member.files.inspect()
            #expect(found.problems.map(\.place) == ["store 1"] && found.remarks == [])
            #expect(throws: SnapshotError.self) { try DataDirectoryRewrite.run(root + "/data") }
            #expect(try changes(since: before, in: root) == [])
        }
    }
}
