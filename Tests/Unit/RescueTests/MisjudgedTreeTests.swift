import Base
import Foundation
import Replica
import Store
import Testing

@testable import QuarterdeckRescue

/// The log has lost its beginning, so the result depends on how far the newest tree is trusted.
@Suite struct MisjudgedTreeTests {
    private func expectLastPuts(of member: StoppedMember, from first: Int, through last: Int) throws {
        let result = try member.rescue()
        for number in first...last {
            #expect(result.keys[Array("key \(number)".utf8)]?.revision == Int64(number + 2))
        }
        #expect(!result.report.notice.problems.contains { $0.contains("end of the log") })
    }

    @Test func aHoleAtTheCompactionDoesNotDiscardTheLaterRecords() throws {
        var work = Workload(seed: 1, count: 0)
        work.addPuts(0..<60)
        work.add(.compaction, CompactionRequest(revision: 50).encode)
        work.addPuts(60..<80)
        // A replay without this key makes no revision for its deletion.
        work.add(.deleteRange, DeleteRangeRequest(key: Array("key 5".utf8)).encode)
        work.addPuts(81..<120)
        let member = try StoppedMember(.etcd, work.commands, logStart: 20, unapplied: 0)
        try member.wipePages(with: Workload.value(5))
        // The page at the compaction becomes a loose one. A page begins with its number.
        try member.edit(member.database) { bytes in
            let start = try #require(Data(bytes).range(of: Data(Workload.value(48)))).lowerBound / 4_096 * 4_096
            var moved = ByteWriter()
            bytes.removeLast(bytes.count % 4_096)
            moved.write(UInt64(bytes.count / 4_096))
            bytes += moved.bytes + bytes[start + 8..<start + 4_096]
            bytes.replaceSubrange(start..<start + 4_096, with: repeatElement(0, count: 4_096))
        }
        try expectLastPuts(of: member, from: 114, through: 119)
    }

    /// A server has run on a tree without its last pages, and has made it look whole.
    @Test func aTreeThatEndsBeforeItsAppliedEntriesIsNotSound() throws {
        func member(puts: Int) throws -> StoppedMember {
            var work = Workload(seed: 1, count: 0)
            work.addPuts(0..<puts)
            for _ in puts..<160 { work.add(.deleteRange, DeleteRangeRequest(key: [1]).encode) }
            work.add(.userAdd) { $0.writeField(1, Array("user".utf8)) }
            work.addPuts(160..<165)
            return try StoppedMember(.etcd, work.commands, logStart: 20, unapplied: 5)
        }
        let (whole, short) = (try member(puts: 160), try member(puts: 100))
        let pages = try short.read(short.database)
        try whole.edit(whole.database) { $0.replaceSubrange(..<pages.count, with: pages) }
        try expectLastPuts(of: whole, from: 159, through: 164)
    }
}
