import Base
import Foundation
import QuarterdeckAuth
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import Replica
import Server
import Store
import Testing

@testable import QuarterdeckRescue

let engines = [MemberDirectory.Engine.etcd, .quarterdeck]

@Suite struct RescueTests {
    private let workload = Workload(seed: 1, count: 400)

    private func expectComplete(_ member: StoppedMember, sourceLocation: SourceLocation = #_sourceLocation) throws {
        let result = try member.rescue()
        #expect(result.report.notice.problems == [], sourceLocation: sourceLocation)
        #expect(result.report.notice.revision.rawValue == workload.revision, sourceLocation: sourceLocation)
        #expect(result.keys == workload.keys && result.doubtful.isEmpty, sourceLocation: sourceLocation)
    }

    /// The value of the first put from this command on.
    private func text(from step: Int) throws -> String {
        "value \(try #require(workload.commands[step...].firstIndex { $0.kind == .put })) "
    }

    @Test(arguments: engines, [0, 200, 381]) func theLogCompletesTheDatabase(
        _ engine: MemberDirectory.Engine, start: Int
    ) throws {
        let commands = workload.commands
        let member = try StoppedMember(engine, commands, logStart: min(start, commands.count - 20))
        try expectComplete(member)
    }

    @Test(arguments: engines) func entriesThatALaterTermHasReplacedAreNotApplied(_ engine: MemberDirectory.Engine)
        throws
    {
        var other = Workload(seed: 2, count: 0)
        for _ in 0..<30 { other.add(.deleteRange, DeleteRangeRequest(key: [0], rangeEnd: [0]).encode) }
        try expectComplete(try StoppedMember(engine, workload.commands, logStart: 200, replaced: other.commands))
    }

    @Test(arguments: engines) func aWholeLogNeedsNoDatabase(_ engine: MemberDirectory.Engine) throws {
        let member = try StoppedMember(engine, workload.commands)
        try FileManager.default.removeItem(atPath: member.database)
        try expectComplete(member)
    }

    @Test(arguments: engines) func anOlderDatabaseCatchesUp(_ engine: MemberDirectory.Engine) throws {
        let member = try StoppedMember(engine, workload.commands, logStart: 200)
        try member.write(member.commits[9], to: member.database)
        try expectComplete(member)
    }

    @Test(arguments: engines) func bothMetaPagesMayBeLost(_ engine: MemberDirectory.Engine) throws {
        let member = try StoppedMember(engine, workload.commands, logStart: 200)
        try member.edit(member.database) { $0.replaceSubrange(..<8_192, with: repeatElement(0, count: 8_192)) }
        try expectComplete(member)
    }

    @Test(arguments: engines) func damageInAppliedEntriesIsSkipped(_ engine: MemberDirectory.Engine) throws {
        let member = try StoppedMember(engine, workload.commands)
        try member.edit(member.segment) { $0.replaceSubrange(..<4_096, with: repeatElement(0, count: 4_096)) }
        try member.damage(try text(from: 320), in: member.segment)
        try expectComplete(member)
    }

    @Test(arguments: engines) func theLogRepairsARecentValue(_ engine: MemberDirectory.Engine) throws {
        let member = try StoppedMember(engine, workload.commands, logStart: 200)
        try member.damage(try text(from: 360), in: member.database)
        try expectComplete(member)
    }

    @Test func aDatabaseFromTheLeaderIsFound() throws {
        let member = try StoppedMember(.etcd, workload.commands, logStart: 300)
        try member.write(member.commits[13], to: member.database.parentFolder + "/000000000000015e.snap.db")
        try member.write(member.commits[2], to: member.database)
        try member.write([1, 2, 3], to: member.database + ".tmp.1")
        try expectComplete(member)
    }

    @Test func theCopyFromBeforeARepairOfTheLogIsRead() throws {
        let member = try StoppedMember(.etcd, workload.commands, logStart: 200)
        try member.write(member.read(member.segment), to: member.segment + ".broken")
        try member.edit(member.segment) { $0.removeLast($0.count / 2) }
        let result = try member.rescue()
        #expect(result.keys == workload.keys && !result.report.notice.isComplete)
    }

    @Test(arguments: engines) func aMissingOrTornLogIsNeverComplete(_ engine: MemberDirectory.Engine) throws {
        let member = try StoppedMember(engine, workload.commands, logStart: 200)
        try member.edit(member.segment) { bytes in
            let end = try #require(bytes.lastIndex { $0 != 0 })
            bytes.replaceSubrange(end - 300...end, with: repeatElement(0, count: 301))
        }
        for problem in ["end of the log", "log is missing"] {
            let (result, notice) = try { ($0, $0.report.notice) }(member.rescue())
            #expect(notice.problems.count == 1 && notice.problems[0].contains(problem))
            #expect(notice.lost == [RescueNotice.Loss(from: notice.revision.next, to: nil)])
            #expect(result.keys == workload.states[Int(notice.revision.rawValue)])
            try? FileManager.default.removeItem(atPath: member.segment)
        }
    }

    @Test(arguments: engines) func keysAfterALostEntryAreDoubtful(_ engine: MemberDirectory.Engine) throws {
        let member = try StoppedMember(engine, workload.commands, logStart: 200)
        try member.damage(try text(from: 382), in: member.segment)
        let result = try member.rescue()
        #expect(result.report.notice.problems.first?.contains("The log lacks entries") == true)
        #expect(result.doubtful.isSuperset(of: result.keys.keys))
    }

    @Test(arguments: engines) func aLostPageCostsOnlyItsKeys(_ engine: MemberDirectory.Engine) throws {
        let member = try StoppedMember(engine, workload.commands, logStart: 300)
        let oldest = try #require(
            workload.keys.values.filter { $0.value.count < 300 }.min { $0.revision < $1.revision })
        try member.wipePages(with: oldest.value)
        let result = try member.rescue()
        let lost = try #require(result.report.notice.lost.first)
        #expect(lost.from.rawValue <= oldest.revision && lost.to?.rawValue ?? 0 >= oldest.revision)
        let wrong = result.keys.filter { $0.value != workload.keys[$0.key] }.keys
        #expect(result.doubtful.isSuperset(of: wrong) && result.doubtful.count < workload.keys.count / 2)
        let right = result.keys.count { $0.value.value == workload.keys[$0.key]?.value }
        #expect(right > workload.keys.count * 3 / 4)
    }

    @Test(arguments: engines) func theLogFillsAHoleBelowTheCompaction(_ engine: MemberDirectory.Engine) throws {
        let member = try StoppedMember(engine, workload.commands, logStart: 20)
        let old = workload.keys.values.filter { $0.value.count < 300 && (120..<200).contains($0.revision) }
        let lost = try #require(old.min { $0.revision < $1.revision })
        try member.wipePages(with: lost.value)
        let result = try member.rescue()
        let wrong = result.keys.filter { $0.value.value != workload.keys[$0.key]?.value }.keys
        #expect(result.keys.values.contains { $0.value == lost.value } && !result.report.notice.isComplete)
        #expect(result.doubtful.isSuperset(of: wrong))
    }

    @Test(arguments: engines) func aReadOfARevisionThatIsCompactedLaterHasSucceeded(_ engine: MemberDirectory.Engine)
        throws
    {
        var work = Workload(seed: 1, count: 290)
        let old = RangeRequest(key: [1], revision: Revision(work.revision - 60))
        work.add(.txn, TxnRequest(success: [.range(old), .put(PutRequest(key: [1], value: [2]))]).encode)
        work.add(.compaction, CompactionRequest(revision: Revision(work.revision - 30)).encode)
        func value(_ number: UInt8) -> [UInt8] { Array("late \(number) ".utf8) + repeatElement(0x2e, count: 1_500) }
        for number in 0..<30 as Range<UInt8> {
            work.add(.put, PutRequest(key: [2, number], value: value(number)).encode)
        }
        let member = try StoppedMember(engine, work.commands, logStart: 200)
        for _ in ["sound", "without its last leaf"] {
            let result = try member.rescue()
            #expect(result.report.notice.problems == [] && result.keys[[1]]?.revision == work.revision + 1)
            for number in 7...9 as ClosedRange<UInt8> { try member.wipePages(with: value(number)) }
        }
    }

    @Test(arguments: engines) func aHoleBeforeAnAlarmDoesNotCostTheLaterKeys(_ engine: MemberDirectory.Engine) throws {
        var work = workload
        work.add(.alarm) { body in [1, 2, 3].forEach { body.writeField($0, UInt64(1)) } }
        let member = try StoppedMember(engine, work.commands, logStart: 200, unapplied: 0)
        try member.wipePages(with: Array(try text(from: 330).utf8))
        let result = try member.rescue()
        #expect(result.report.notice.revision.rawValue == workload.revision)
        #expect(result.keys.mapValues(\.value) == workload.keys.mapValues(\.value))
    }

    @Test(arguments: engines) func uncommittedEntriesAreCountedApart(_ engine: MemberDirectory.Engine) throws {
        let result = try StoppedMember(engine, workload.commands, logStart: 200, voters: 3).rescue()
        let committed = Workload(seed: 1, count: 380).keys
        let changed = Set(committed.keys).union(workload.keys.keys).filter { committed[$0] != workload.keys[$0] }
        #expect(result.report.uncommittedEntries == 20 && !result.report.notice.isComplete)
        #expect(result.keys == workload.keys && result.doubtful.isSuperset(of: changed) && result.doubtful.count <= 20)
        #expect(result.report.advice(forSnapshot: "x")[0].contains("remove this member"))
    }

    @Test(arguments: engines) func anAlarmRefusesTheWritesAfterIt(_ engine: MemberDirectory.Engine) throws {
        var full = workload
        full.add(.alarm) { body in [1, 2, 3].forEach { body.writeField($0, UInt64(1)) } }
        full.add(.put, PutRequest(key: [1], value: [2]).encode)
        try expectComplete(try StoppedMember(engine, full.commands, logStart: 200))
    }

    @Test func theDatabaseOfAnotherClusterContradictsTheLog() throws {
        let member = try StoppedMember(.etcd, workload.commands, logStart: 200)
        let other = try StoppedMember(.etcd, Workload(seed: 5, count: 400).commands)
        try member.write(other.read(other.database), to: member.database)
        #expect(try member.rescue().report.notice.problems.contains { $0.contains("contradicts the log") })
    }

    @Test func theEmptyTablesOfAFreshStartDoNotHideLostUsers() throws {
        let member = try StoppedMember(.etcd, workload.commands)
        let fresh = try StoppedMember(.etcd, Workload(seed: 1, count: 0).commands, unapplied: 0)
        let first = try fresh.read(fresh.database)
        try member.wipePages(with: Array("consistent_index".utf8))
        try member.edit(member.database) { $0.replaceSubrange(..<first.count, with: first) }
        try member.write(fresh.read(fresh.segment), to: member.segment)
        let report = try member.rescue().report
        #expect(report.authentication == .lost && report.keys > workload.keys.count / 2)
    }

    @Test func aServerThatContinuedNearlyEmptyDoesNotCostTheOldKeys() throws {
        func history(keys: Int) -> Workload {
            func key(_ number: Int) -> [UInt8] { Array("key \(number)".utf8) }
            var work = Workload(seed: 1, count: 0)
            for number in 0..<600 {
                work.add(.put, PutRequest(key: key(number % keys), value: Array(repeating: 1, count: 300)).encode)
            }
            work.add(.compaction, CompactionRequest(revision: Revision(601)).encode)
            for number in 600..<630 {
                let exists = Compare(key: key(number - 300), target: .version, operand: .version(1))
                let put = RequestOp.put(PutRequest(key: key(number), value: key(number)))
                work.add(
                    .txn, TxnRequest(compare: number > 610 && number % 2 == 0 ? [exists] : [], success: [put]).encode)
            }
            return work
        }
        let member = try StoppedMember(.etcd, history(keys: 600).commands, logStart: 601, unapplied: 0)
        let fork = try StoppedMember(.etcd, history(keys: 1).commands, unapplied: 0)
        let pages = try fork.read(fork.database)
        try member.edit(member.database) { $0.replaceSubrange(..<pages.count, with: pages) }
        let result = try member.rescue()
        #expect(result.keys.count > 500 && !result.report.notice.isComplete)
    }

    @Test(arguments: engines) func aGrantThatFailedDoesNotChangeItsLease(_ engine: MemberDirectory.Engine) throws {
        var work = Workload(seed: 1, count: 0)
        for seconds in [7_000, 9_000] as [Int64] {
            work.add(.leaseGrant) { body in [(1, seconds), (2, 77)].forEach { body.writeField($0, $1) } }
            for number in 0..<20 {
                work.add(.put, PutRequest(key: [1], value: Array("\(seconds) \(number)".utf8)).encode)
            }
        }
        let member = try StoppedMember(engine, work.commands, logStart: 5, unapplied: 5)
        #expect(try member.rescue().report.notice.isComplete)
        var record = ByteWriter()
        LeaseRecord(id: LeaseID(77), grantedTTLSeconds: 7_000).encode(into: &record)
        #expect(Data(try member.read(member.root + "/rescued.db")).range(of: Data(record.bytes)) != nil)
    }

    @Test func aRevocationCountsThoughItsUserIsLost() throws {
        var work = Workload(seed: 1, count: 0)
        work.add(.leaseGrant) { body in [(1, 600), (2, 77)].forEach { body.writeField($0, Int64($1)) } }
        for (key, lease) in [(1, 77), (2, 0)] as [(UInt8, Int64)] {
            work.add(.put, PutRequest(key: [key], value: [1], lease: LeaseID(lease)).encode)
        }
        work.add(.userAdd) { $0.write(UserAddition(name: .root, passwordHash: Array("the hash".utf8)).encoded()) }
        work.add(.userGrantRole) { $0.write(NameFields(UserName.root.bytes, UserName.root.bytes).encoded()) }
        work.add(.authEnable) { _ in }
        work.add(.leaseRevoke) { $0.writeField(1, Int64(77)) }
        var commands = work.commands
        commands[6].origin = .user(Caller(user: .root, revision: 100))
        let member = try StoppedMember(.quarterdeck, commands, logStart: 6, unapplied: 1)
        try member.damage("the hash", in: member.database)
        #expect(Array(try member.rescue().keys.keys) == [[2]])
    }

    @Test func lostUsersAreReported() throws {
        var guarded = Workload(seed: 1, count: 0)
        guarded.add(.userAdd) { $0.write(UserAddition(name: .root, passwordHash: Array("the hash".utf8)).encoded()) }
        guarded.add(.userGrantRole) { $0.write(NameFields(UserName.root.bytes, UserName.root.bytes).encoded()) }
        guarded.add(.authEnable) { _ in }
        let commands = workload.commands + guarded.commands + Workload(seed: 3, count: 30).commands
        let member = try StoppedMember(.quarterdeck, commands, logStart: 410)
        // The writes after it do not name a user, and are refused.
        try expectComplete(member)
        #expect(try member.rescue().report.authentication == .enabled)
        try member.damage("the hash", in: member.database)
        let report = try member.rescue().report
        #expect(report.authentication == .lost && report.rootPassword?.count == 32)
        let file = member.database + ".rescued"
        try Data().write(to: URL(fileURLWithPath: file))
        try Rescue(MemberDirectory(member.directory), scratchFolder: NSTemporaryDirectory()).save(into: file)
        #expect(try AccountsVersion(ofSnapshot: file).isEnabled)
    }

    @Test(arguments: engines) func everyPathIntoTheDirectoryFindsTheMember(_ engine: MemberDirectory.Engine) throws {
        let member = try StoppedMember(engine, workload.commands)
        for path in [
            member.directory + "/", member.directory + "/member", member.database.parentFolder, member.database,
        ] {
            let found = try MemberDirectory(path)
            #expect(found.engine == engine && found.databases.count == 1 && found.segments.count == 1)
            #expect(found.contains(member.directory + "/x.db") && !found.contains(member.directory + "-x.db"))
        }
        let elsewhere = member.root + "/log disk"
        try FileManager.default.moveItem(atPath: member.segment.parentFolder, toPath: elsewhere)
        #expect(try MemberDirectory(member.directory, logDirectory: elsewhere).contains(elsewhere + "/x.db"))
        #expect(throws: SnapshotError.self) { try MemberDirectory(member.directory, logDirectory: member.root) }
        #expect(throws: SnapshotError.self) { try MemberDirectory(member.root) }
    }

    @Test func aDatabaseBehindItsLogIsNotRestored() throws {
        let behind = try StoppedMember(.etcd, workload.commands)
        #expect(Rescue.objection(toRestoring: behind.database)?.contains("the log at \(workload.revision)") == true)
        let level = try StoppedMember(.etcd, workload.commands, unapplied: 0)
        #expect(Rescue.objection(toRestoring: level.database) == nil)
    }

    @Test func theSpoolReadsFromItsFileAndFromMemory() throws {
        let spool = Spool(in: NSTemporaryDirectory())
        let offsets = try (0..<20 as Range<UInt8>).map { try spool.append([UInt8](repeating: $0, count: 1 << 20)) }
        let ends = offsets.map { spool.read(at: $0 + 1 << 20 - 1, count: 1) }
        #expect(ends == (0..<20).map { [$0] })
    }
}
