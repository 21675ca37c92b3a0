import Base
import Foundation
import QuarterdeckAuth
import Replica
import Store
import Testing

@testable import QuarterdeckRescue

/// The log also has the grants and revocations that the member has refused. They must not mislead a rewind.
@Suite struct RefusedLeaseTests {
    /// Authentication is on, and the lease has the key `[1]`. Only root may write that, and so revoke the lease.
    private struct Script {
        static let lease: Int64 = 77
        private var work = Workload(seed: 1, count: 0)
        private var strangers: Set<Int> = []
        private var puts = 0

        init() {
            for name in [UserName.root, "stranger"] {
                work.add(.userAdd) { $0.write(UserAddition(name: name, passwordHash: Array("hash".utf8)).encoded()) }
            }
            work.add(.userGrantRole) { $0.write(NameFields(UserName.root.bytes, UserName.root.bytes).encoded()) }
            work.add(.authEnable) { _ in }
            grant(seconds: 7_000)
            put(leased: 1)
        }

        var count: Int { work.commands.count }

        mutating func grant(seconds: Int64) {
            work.add(.leaseGrant) { body in [(1, seconds), (2, Self.lease)].forEach { body.writeField($0, $1) } }
        }

        mutating func put(leased key: UInt8) {
            work.add(.put, PutRequest(key: [key], value: [1], lease: LeaseID(Self.lease)).encode)
        }

        mutating func revoke(asRoot: Bool) {
            if !asRoot { strangers.insert(count) }
            work.add(.leaseRevoke) { $0.writeField(1, Self.lease) }
        }

        /// These puts are the anchors of a rewind.
        mutating func fill() {
            work.addPuts(puts..<puts + 5)
            puts += 5
        }

        /// The log begins after the first `purged` commands, and the database has the first `applied`.
        func member(_ engine: MemberDirectory.Engine = .quarterdeck, purged: Int, applied: Int) throws -> StoppedMember
        {
            var commands = work.commands
            for place in commands.indices {
                let user = strangers.contains(place) ? "stranger" : UserName.root
                commands[place].origin = .user(Caller(user: user, revision: 100))
            }
            return try StoppedMember(engine, commands, logStart: purged + 1, unapplied: count - applied)
        }
    }

    private func leasedKeys(of member: StoppedMember) throws -> Set<[UInt8]> {
        let result = try member.rescue()
        #expect(result.report.notice.problems == [])
        return Set(result.keys.filter { $0.value.lease == Script.lease }.keys)
    }

    @Test func aLeaseOutlivesTwoRefusedRevocations() throws {
        var script = Script()
        let purged = script.count
        for _ in 0..<2 {
            script.revoke(asRoot: false)
            script.fill()
        }
        let applied = script.count
        script.put(leased: 2)
        #expect(try leasedKeys(of: script.member(purged: purged, applied: applied)) == [[1], [2]])
    }

    @Test func aRevocationAfterARefusedOneContradictsNothing() throws {
        var script = Script()
        let purged = script.count
        for asRoot in [false, true] {
            script.revoke(asRoot: asRoot)
            script.fill()
        }
        #expect(try leasedKeys(of: script.member(purged: purged, applied: script.count)) == [])
    }

    /// A server that starts on a torn commit leaves a sound tree without the last writes.
    @Test(arguments: [MemberDirectory.Engine.etcd, .quarterdeck])
    func aLostWriteBetweenTwoRevocationsComesBack(engine: MemberDirectory.Engine) throws {
        func member(hasWrite: Bool) throws -> StoppedMember {
            var script = Script()
            let purged = script.count
            script.fill()
            script.revoke(asRoot: false)
            if hasWrite { script.put(leased: 2) } else { script.revoke(asRoot: false) }
            script.revoke(asRoot: false)
            return try script.member(engine, purged: purged, applied: script.count)
        }
        let (torn, shorter) = (try member(hasWrite: true), try member(hasWrite: false))
        try torn.write(shorter.read(shorter.database), to: torn.database)
        #expect(try leasedKeys(of: torn) == [[1], [2]])
    }

    @Test func aKeyWithoutItsLeaseIsNotComplete() throws {
        var script = Script()
        let purged = script.count
        script.fill()
        let member = try script.member(.etcd, purged: purged, applied: script.count)
        // The key's value, and its lease.
        try member.edit(member.database) { bytes in
            let fields = try #require(Data(bytes).range(of: Data([0x2a, 1, 1, 0x30, UInt8(Script.lease)])))
            bytes[fields.upperBound - 1] += 1
        }
        let result = try member.rescue()
        #expect(!result.report.notice.isComplete && result.doubtful.contains([1]))
    }

    @Test func aLeaseFromBeforeTheLogKeepsItsKeysAfterARefusedGrant() throws {
        var script = Script()
        let purged = script.count
        script.fill()
        script.grant(seconds: 9_000)
        script.fill()
        let applied = script.count
        script.revoke(asRoot: true)
        #expect(try leasedKeys(of: script.member(purged: purged, applied: applied)) == [])
    }

    @Test func aLeaseKeepsItsTimeAfterARefusedRevocationAndGrant() throws {
        var script = Script()
        let purged = script.count
        script.revoke(asRoot: false)
        script.fill()
        script.grant(seconds: 9_000)
        script.fill()
        let member = try script.member(purged: purged, applied: script.count)
        #expect(try leasedKeys(of: member) == [[1]])
        var record = ByteWriter()
        LeaseRecord(id: LeaseID(Script.lease), grantedTTLSeconds: 7_000).encode(into: &record)
        #expect(Data(try member.read(member.root + "/rescued.db")).range(of: Data(record.bytes)) != nil)
    }
}
