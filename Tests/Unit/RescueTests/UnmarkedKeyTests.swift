import Base
import Foundation
import Replica
import Store
import Testing

@testable import QuarterdeckRescue

/// A key can be wrong although all its records are well-formed.
@Suite struct UnmarkedKeyTests {
    private let victim = Array("/victims/one".utf8)

    /// The log begins after both records.
    @Test(arguments: [false, true], [false, true])
    func aDamagedNameIsFoundWithoutTheLog(deletes: Bool, hitsCreation: Bool) throws {
        var work = Workload(seed: 1, count: 0)
        work.add(.put, PutRequest(key: victim, value: [1]).encode)
        if deletes {
            work.add(.deleteRange, DeleteRangeRequest(key: victim).encode)
        } else {
            work.add(.put, PutRequest(key: victim, value: [2]).encode)
        }
        work.addPuts(0..<40)
        let member = try StoppedMember(.etcd, work.commands, logStart: 20, unapplied: 5)
        #expect(try member.rescue().report.notice.isComplete)

        try member.edit(member.database) { bytes in
            let name = try #require(Data(bytes).range(of: Data(victim), options: hitsCreation ? [] : .backwards))
            bytes[name.lowerBound] ^= 1
        }
        let result = try member.rescue()
        #expect(result.report.notice.problems.first?.hasPrefix("Revision 3 changes a key that did not exist") == true)
        #expect(result.doubtful == [victim, Array(".victims/one".utf8)])
    }

    /// A server that has lost a key records its next update as a creation, with a wrong version.
    @Test func aSecondCreationAcrossALossIsDoubtful() throws {
        func value(_ number: Int) -> [UInt8] { Array("value \(number) ".utf8) + repeatElement(0x2e, count: 1_200) }
        let other = Array("/victims/two".utf8)
        var work = Workload(seed: 1, count: 0)
        for number in 0..<30 {
            let key = [0: victim, 25: other][number] ?? Array("key \(number)".utf8)
            work.add(.put, PutRequest(key: key, value: value(number)).encode)
        }
        let member = try StoppedMember(.etcd, work.commands, unapplied: 0)
        try FileManager.default.removeItem(atPath: member.segment)
        try member.wipePages(with: value(10))
        #expect(try member.rescue().doubtful.contains(other) == false)

        try member.edit(member.database) { $0.replace(victim, with: other) }
        let result = try member.rescue()
        #expect(result.keys[other]?.value == value(25) && result.doubtful.contains(other))
    }

    /// No replay can start before the compaction, so only the audit reads this entry.
    @Test func aCompactedTransactionIsComparedWithTheLog() throws {
        var work = Workload(seed: 1, count: 0)
        work.addPuts(0..<20)
        let put = PutRequest(key: victim, value: Array("of a transaction".utf8))
        work.add(.txn, TxnRequest(success: [.put(put), .deleteRange(.init(key: Array("key 15".utf8)))]).encode)
        work.addPuts(20..<30)
        work.add(.compaction, CompactionRequest(revision: Revision(28)).encode)
        let member = try StoppedMember(.etcd, work.commands, logStart: 10, unapplied: 0)
        #expect(try member.rescue().report.notice.isComplete)

        try member.damage("of a transaction", in: member.database)
        let result = try member.rescue()
        #expect(!result.report.notice.isComplete && result.doubtful == [victim])
    }

    /// A server has continued on a tree that had lost a write. The audit cannot judge the keys before the log.
    @Test func aForkFromAContradictedStartMakesOlderKeysDoubtful() throws {
        var work = Workload(seed: 1, count: 0)
        work.addPuts(0..<20)
        work.add(.put, PutRequest(key: victim, value: Array("before the start".utf8)).encode)
        work.addPuts(20..<30)
        work.add(.compaction, CompactionRequest(revision: Revision(28)).encode)
        work.addPuts(30..<40)
        work.add(.put, PutRequest(key: Array("/after the start".utf8), value: [1]).encode)
        work.addPuts(40..<45)
        let member = try StoppedMember(.etcd, work.commands, logStart: 10, unapplied: 0)
        let old = Array("key 2".utf8)

        try member.damage("/after the start", in: member.database)
        let forked = try member.rescue()
        #expect(
            forked.report.notice.problems.contains { $0.contains("two versions") } && !forked.doubtful.contains(old))
        try member.damage("before the start", in: member.database)
        let result = try member.rescue()
        #expect(result.doubtful.contains(old) && result.report.notice.lost.first?.from == .first)
    }

    /// The deletion depends on a key that is lost, so the replay takes the other branch.
    @Test(arguments: engines) func aRangeThatAGuessHasNotDeletedIsDoubtful(_ engine: MemberDirectory.Engine) throws {
        var work = Workload(seed: 1, count: 0)
        work.addPuts(0..<30)
        work.add(.put, PutRequest(key: victim, value: [1]).encode)
        work.addPuts(30..<60)
        let exists = Compare(key: Array("key 0".utf8), target: .version, operand: .version(1))
        let deletion = DeleteRangeRequest(key: Array("/victims/".utf8), rangeEnd: Array("/victims0".utf8))
        work.add(.txn, TxnRequest(compare: [exists], success: [.deleteRange(deletion)]).encode)
        let member = try StoppedMember(engine, work.commands, logStart: 40, unapplied: 1)
        #expect(try member.rescue().keys[victim] == nil)

        try member.wipePages(with: Workload.value(0))
        let result = try member.rescue()
        #expect(result.keys[victim] != nil && result.doubtful.contains(victim))
        #expect(!result.doubtful.contains(Array("key 35".utf8)))
    }
}
