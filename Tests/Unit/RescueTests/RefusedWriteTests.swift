import Base
import QuarterdeckAuth
import Replica
import Store
import Testing

@testable import QuarterdeckRescue

/// The log also has the writes that the member has refused. A guess must not apply them.
@Suite struct RefusedWriteTests {
    private let victim = Array("victim".utf8)

    private func setAlarm(_ isOn: Bool, in work: inout Workload) {
        work.add(.alarm) {
            $0.writeField(1, UInt64(isOn ? 1 : 2))
            $0.writeField(2, UInt64(1))
            $0.writeField(3, UInt64(1))
        }
    }

    /// The page of one numbered put is lost.
    private func rescuedValue(_ work: Workload, losing number: Int) throws -> [UInt8]? {
        let member = try StoppedMember(.etcd, work.commands, logStart: 10, unapplied: 0)
        try member.wipePages(with: Workload.value(number))
        let result = try member.rescue()
        #expect(!result.report.notice.isComplete)
        return result.keys[victim]?.value
    }

    @Test func aPutUnderAnAlarmChangesNothing() throws {
        var work = Workload(seed: 1, count: 0)
        work.addPuts(0..<20)
        work.add(.put, PutRequest(key: victim, value: [1]).encode)
        work.addPuts(20..<30)
        setAlarm(true, in: &work)
        work.add(.put, PutRequest(key: victim, value: [2]).encode)
        setAlarm(false, in: &work)
        #expect(try rescuedValue(work, losing: 0) == [1])
    }

    /// Under an alarm, root deletes a key, and then a user without any role asks to delete the victim. etcd 3.5 does
    /// that, and 3.6 refuses it. The database is that of 3.6, before it has written its storage version.
    private func memberAfterADeletionUnderAnAlarm(rootDeletes key: String) throws -> StoppedMember {
        var work = Workload(seed: 1, count: 0)
        for name in [UserName.root, "stranger"] {
            work.add(.userAdd) { $0.write(UserAddition(name: name, hasNoPassword: true).encoded()) }
        }
        work.add(.userGrantRole) { $0.write(NameFields(UserName.root.bytes, UserName.root.bytes).encoded()) }
        work.add(.authEnable) { _ in }
        work.add(.put, PutRequest(key: victim, value: [1]).encode)
        work.addPuts(0..<20)
        setAlarm(true, in: &work)
        work.add(.deleteRange, DeleteRangeRequest(key: Array(key.utf8)).encode)
        work.add(.deleteRange, DeleteRangeRequest(key: victim).encode)
        setAlarm(false, in: &work)
        var commands = work.commands
        for place in commands.indices {
            let user = place == commands.count - 2 ? "stranger" : UserName.root
            commands[place].origin = .user(Caller(user: user, revision: 100))
        }
        return try StoppedMember(.etcd, commands, unapplied: 0)
    }

    @Test func aDatabaseWithoutADeletionShowsThatItWasRefused() throws {
        let result = try memberAfterADeletionUnderAnAlarm(rootDeletes: "key 1").rescue()
        #expect(result.report.notice.problems == [])
        #expect(result.keys[victim] != nil)
    }

    @Test func aDatabaseThatHasLostAWriteDoesNotShowThat() throws {
        let member = try memberAfterADeletionUnderAnAlarm(rootDeletes: "key 1")
        let shorter = try memberAfterADeletionUnderAnAlarm(rootDeletes: "no key")
        try member.write(shorter.read(shorter.database), to: member.database)
        let result = try member.rescue()
        #expect(!result.report.notice.isComplete && result.doubtful.contains(victim))
    }

    /// The read of a future revision fails the transaction. The revisions alone do not show which deletion has run.
    @Test func aDeletionWithoutATombstoneDeletesNothing() throws {
        var work = Workload(seed: 1, count: 0)
        work.add(.put, PutRequest(key: victim, value: [1]).encode)
        work.addPuts(0..<20)
        work.add(.compaction, CompactionRequest(revision: Revision(15)).encode)
        let read = RangeRequest(key: victim, revision: Revision(999))
        work.add(.txn, TxnRequest(success: [.deleteRange(DeleteRangeRequest(key: victim)), .range(read)]).encode)
        work.add(.deleteRange, DeleteRangeRequest(key: Array("key 1".utf8)).encode)
        work.addPuts(20..<30)
        let member = try StoppedMember(.etcd, work.commands, logStart: 10, unapplied: 0)
        try member.wipeBranchPages()
        let result = try member.rescue()
        #expect(!result.report.notice.isComplete && result.keys[victim] != nil && result.keys.count == 30)
    }

    /// The survey lists only the first puts of an entry. The record of a later one is not that of an equal put.
    @Test func aPutThatDidNotRunIsNotAnAnchor() throws {
        var work = Workload(seed: 1, count: 0)
        let puts = (1...6).map { RequestOp.put(PutRequest(key: [$0], value: [1])) }
        work.addPuts(0..<20)
        work.add(.txn, TxnRequest(success: Array(puts[..<5])).encode)
        work.add(.txn, TxnRequest(failure: Array(puts[4...])).encode)
        work.addPuts(20..<30)
        // No replay starts before this entry.
        setAlarm(false, in: &work)
        let result = try StoppedMember(.etcd, work.commands, logStart: 10, unapplied: 0).rescue()
        #expect(result.report.notice.problems == [] && result.keys.count == 35)
    }

    @Test func aPutWithAnEndedLeaseDeletesNothing() throws {
        var work = Workload(seed: 1, count: 0)
        work.add(.put, PutRequest(key: victim, value: [1]).encode)
        work.add(.leaseGrant) {
            $0.writeField(1, Int64(600))
            $0.writeField(2, Int64(7))
        }
        work.add(.put, PutRequest(key: [1], value: [1], lease: LeaseID(7)).encode)
        work.add(.leaseRevoke) { $0.writeField(1, Int64(7)) }
        work.addPuts(0..<20)
        work.add(.put, PutRequest(key: victim, value: [2], lease: LeaseID(7)).encode)
        work.addPuts(20..<40)
        // No replay starts before this entry.
        setAlarm(false, in: &work)
        work.addPuts(40..<50)
        #expect(try rescuedValue(work, losing: 20) == [1])
    }
}
