import Base
import Foundation
import QuarterdeckModel
import Replica
import Store
import Testing

@testable import QuarterdeckRescue

/// A transaction's records can span pages. Losing its last ones leaves no gap in the revisions.
@Suite struct CutTransactionTests {
    private static let keyCount = 120
    private static let putsPerTransaction = 4
    /// Their pages end at every place in a transaction. The last one is the end of the database.
    private static let victims = [80, 81, 82, 83, 86, 89, 92, keyCount - 1]

    private static func key(_ number: Int) -> [UInt8] { Array("key \(number)".utf8) }

    private static func value(_ number: Int, version: Int) -> [UInt8] {
        Array("value \(number), version \(version) ".utf8) + repeatElement(0x2e, count: version == 1 ? 300 : 1_200)
    }

    /// Transactions create all keys, and then update them.
    private func soundMember(_ engine: MemberDirectory.Engine, logStart: Int) throws -> StoppedMember {
        var work = Workload(seed: 1, count: 0)
        for version in 1...2 {
            for first in stride(from: 0, to: Self.keyCount, by: Self.putsPerTransaction) {
                let puts = (first..<first + Self.putsPerTransaction).map { number in
                    RequestOp.put(PutRequest(key: Self.key(number), value: Self.value(number, version: version)))
                }
                work.add(.txn, TxnRequest(success: puts).encode)
            }
        }
        return try StoppedMember(engine, work.commands, logStart: logStart, unapplied: 0)
    }

    /// The first page is lost, so no replay is exact.
    private func damagedMember(_ engine: MemberDirectory.Engine) throws -> StoppedMember {
        let member = try soundMember(engine, logStart: 20)
        try member.wipePages(with: Self.value(0, version: 1))
        return member
    }

    /// The keys that should have their second value at the result's revision, and have the first.
    private func oldKeys(in result: StoppedMember.Result) -> Set<[UInt8]> {
        let updated = (Int(result.report.notice.revision.rawValue) - 1) * Self.putsPerTransaction - Self.keyCount
        let old = (0..<max(0, updated)).filter { result.keys[Self.key($0)]?.value == Self.value($0, version: 1) }
        return Set(old.map(Self.key))
    }

    /// Rescues the member once for each victim, with only that damage added.
    private func forEachVictim(
        of member: StoppedMember, damage: (Int) throws -> Void, check: (StoppedMember.Result, Comment) -> Void
    ) throws {
        let before = try member.read(member.database)
        for victim in Self.victims {
            try member.write(before, to: member.database)
            try damage(victim)
            check(try member.rescue(), "key \(victim)")
        }
    }

    @Test(arguments: engines, [false, true])
    func theLogRestoresTheLastChanges(_ engine: MemberDirectory.Engine, losesBranches: Bool) throws {
        let member = try damagedMember(engine)
        if losesBranches { try member.wipeBranchPages() }
        try forEachVictim(of: member) {
            try member.wipePages(with: Self.value($0, version: 2))
        } check: { result, name in
            #expect(result.report.notice.revision == Revision(61) && oldKeys(in: result).isEmpty, name)
        }
    }

    @Test(arguments: engines) func withoutTheLogOldValuesAreDoubtful(_ engine: MemberDirectory.Engine) throws {
        let member = try damagedMember(engine)
        try FileManager.default.removeItem(atPath: member.segment)
        try forEachVictim(of: member) {
            try member.wipePages(with: Self.value($0, version: 2))
        } check: { result, name in
            #expect(result.doubtful.isSuperset(of: oldKeys(in: result)), name)
        }
    }

    /// The rest of the page is intact, and the damaged cell does not show its position.
    @Test(arguments: engines) func aCellWithoutAPositionMakesOldValuesDoubtful(_ engine: MemberDirectory.Engine) throws
    {
        let member = try damagedMember(engine)
        try FileManager.default.removeItem(atPath: member.segment)
        try forEachVictim(of: member) { victim in
            let (transaction, sub) = (Self.keyCount + victim).quotientAndRemainder(dividingBy: Self.putsPerTransaction)
            let position = Table.revisionKey(main: Int64(transaction + 2), sub: UInt32(sub), isTombstone: false)
            try member.edit(member.database) { bytes in
                let data = Data(bytes)
                var from = 0
                while let value = data.range(of: Data(Self.value(victim, version: 2)), in: from..<data.count) {
                    let key = try #require(
                        data.range(of: Data(position), options: .backwards, in: 0..<value.lowerBound))
                    bytes.replaceSubrange(key, with: repeatElement(0, count: key.count))
                    from = value.upperBound
                }
            }
        } check: { result, name in
            #expect(!oldKeys(in: result).isEmpty && result.doubtful.isSuperset(of: oldKeys(in: result)), name)
        }
    }

    /// Neither a branch nor an entry names the rest of the last transaction.
    @Test(arguments: engines) func aCutAtTheEndCountsAsLost(_ engine: MemberDirectory.Engine) throws {
        let member = try damagedMember(engine)
        try FileManager.default.removeItem(atPath: member.segment)
        try member.wipeBranchPages()
        try member.wipePages(with: Self.value(Self.keyCount - 1, version: 2))
        let result = try member.rescue()
        try #require(result.report.notice.revision == Revision(61) && !oldKeys(in: result).isEmpty)
        #expect(result.report.notice.lost.last == RescueNotice.Loss(from: Revision(61), to: nil))
        #expect(result.doubtful.contains(Self.key(Self.keyCount - Self.putsPerTransaction)))
    }

    /// The page is well-formed, so the tree looks whole. No replay can start before the log's first entry.
    @Test(arguments: [47, 50, 53], [false, true])
    func aCutThatOnlyTheLogShowsIsDoubtful(firstLogged: Int, isLogTorn: Bool) throws {
        let member = try soundMember(.etcd, logStart: firstLogged)
        if isLogTorn {
            try member.edit(member.segment) { bytes in
                let end = try #require(bytes.lastIndex { $0 != 0 })
                bytes.replaceSubrange(end - 300...end, with: repeatElement(0, count: 301))
            }
        }
        let sound = try member.rescue()
        #expect(sound.report.notice.isComplete != isLogTorn && sound.doubtful.isEmpty)
        let lastKey = firstLogged * Self.putsPerTransaction - Self.keyCount - 1
        try member.edit(member.database) { bytes in
            let place = try #require(Data(bytes).range(of: Data(Self.value(lastKey, version: 2)))).lowerBound
            dropLastCell(ofPageAt: place / 4_096 * 4_096, in: &bytes)
        }
        let result = try member.rescue()
        #expect(oldKeys(in: result) == [Self.key(lastKey)])
        #expect(result.doubtful.contains(Self.key(lastKey)) && !result.report.notice.isComplete)
    }

    /// A leaf of etcd's database has a header, an element for each cell, and then the cells without a space.
    private func dropLastCell(ofPageAt page: Int, in bytes: inout [UInt8]) {
        let (headerBytes, elementBytes, countOffset, distanceOffset) = (16, 16, 10, 4)
        bytes[page + countOffset] -= 1
        let end = page + headerBytes + Int(bytes[page + countOffset]) * elementBytes
        for field in stride(from: page + headerBytes + distanceOffset, to: end, by: elementBytes) {
            let distance = Int(bytes[field]) + Int(bytes[field + 1]) << 8 - elementBytes
            (bytes[field], bytes[field + 1]) = (UInt8(distance & 0xff), UInt8(distance >> 8))
        }
        bytes[end..<page + 4_096 - elementBytes] = bytes[end + elementBytes..<page + 4_096]
    }

    /// Only our engine has checksums in its values.
    @Test func aDamagedValueMakesItsKeyDoubtful() throws {
        let member = try damagedMember(.quarterdeck)
        try FileManager.default.removeItem(atPath: member.segment)
        try forEachVictim(of: member) {
            try member.damage("value \($0), version 2 ", in: member.database)
        } check: {
            #expect(!oldKeys(in: $0).isEmpty && $0.doubtful.isSuperset(of: oldKeys(in: $0)), $1)
        }
    }
}
