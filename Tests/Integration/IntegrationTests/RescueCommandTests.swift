import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Server
import Testing

@testable import QuarterdeckTestProgram

/// One member of etcd or of Quarterdeck. A rescue must return the keys that it served before it was killed.
private final class LoneMember {
    /// nil: our node.
    let release: EtcdRelease?
    let scratch: Scratch
    let client: EtcdClient
    private let ports: [Int]
    private var process: ChildProcess?

    var directory: String { scratch.file("data") }
    var database: String { directory + (release == nil ? "/member/store/0000000000000001.lmdb" : "/member/snap/db") }
    var segment: String {
        let name = release == nil ? "log/wal-0000000000000001.log" : "wal/0000000000000000-0000000000000000.wal"
        return directory + "/member/" + name
    }

    init(_ release: EtcdRelease?) throws {
        self.release = release
        scratch = try Scratch()
        ports = try TestPorts.free(2)
        client = try EtcdClient(endpoints: ["127.0.0.1:\(ports[0])"])
    }

    private var identity: [String] {
        let peer = "http://127.0.0.1:\(ports[1])"
        return ["--name", "n1", "--initial-cluster", "n1=\(peer)", "--initial-advertise-peer-urls", peer]
    }

    /// - Returns: false if it has ended instead of serving.
    @discardableResult
    func start(in directory: String? = nil) async throws -> Bool {
        let url = "http://127.0.0.1:\(ports[0])"
        let flags = [
            "--data-dir", directory ?? self.directory, "--listen-client-urls", url, "--advertise-client-urls", url,
            "--listen-peer-urls", "http://127.0.0.1:\(ports[1])", "--snapshot-count", "100",
        ]
        let program = try release.map { [try $0.server(), "--unsafe-no-fsync"] } ?? [quarterdeck, "serve"]
        let started = try ChildProcess(program + flags + identity, in: scratch)
        process = started
        try await eventually("a start or an end", seconds: 120) {
            guard started.status == nil else { return true }
            return (try? await client.range(RangeQuery(.single(Key("x"))), options: .init(timeout: .seconds(1)))) != nil
        }
        return started.status == nil
    }

    func kill() async throws { try await process?.killNow() }

    func keys() async throws -> [KeyValue] { try await client.range(RangeQuery(.from(Key([0])))).kvs }

    /// Guarded writes that succeed and fail, deletions, leases, and a compaction.
    func work(_ steps: Range<Int>) async throws {
        var generator = SeededGenerator(seed: UInt64(steps.lowerBound))
        for step in steps {
            let key = "/app/\(Int.random(in: 0..<200, using: &generator))"
            let value = "value \(step) " + String(repeating: "x", count: step % 31 == 0 ? 6_000 : 300)
            switch step % 20 {
            case 0: _ = try await client.grantLease(ttlSeconds: 900, id: LeaseID(Int64(step + 1)))
            case 1, 2: try await client.put(key, value, lease: LeaseID(Int64(step - step % 20 + 1)))
            case 3 where step % 40 == 23: _ = try await client.revokeLease(LeaseID(Int64(step - 2)))
            case 4: _ = try? await client.put(key, value, lease: LeaseID(-5))
            case 5: try await client.delete(key)
            case 6 where step % 200 == 106:
                let revision = try await client.put(key, value).header.revision
                _ = try await client.compact(Revision(revision.rawValue - 20), isPhysical: true)
            default:
                let seen = step % 7 == 0 ? Revision(1) : try await client.get(key)?.modRevision ?? .zero
                let unchanged = Comparison(key, .equal, .modRevision(seen))
                try await client.txn(Transaction(if: [unchanged], then: [.put(PutCommand(key, value))]))
            }
        }
    }

    /// Waits until etcd's database has every write.
    func committedDatabase() async throws -> Data {
        let revision = try await client.put("mark", "1").header.revision
        try await eventually("a commit") { (try? SnapshotSummary.read(database).revision) == revision }
        return try Data(contentsOf: URL(fileURLWithPath: database))
    }

    func edit(_ path: String, _ change: (inout Data) -> Void) throws {
        var bytes = try Data(contentsOf: URL(fileURLWithPath: path))
        change(&bytes)
        try bytes.write(to: URL(fileURLWithPath: path))
    }

    /// The log then cannot replace the database, as in any member that has run for a while.
    func loseFirstEntries() throws { try edit(segment) { $0.resetBytes(in: 512..<2_048) } }

    func run(_ command: [String]) async throws -> (status: Int32, text: String) {
        let process = try ChildProcess(command, environment: ["ETCDCTL_API": "3"], in: scratch)
        let status = try await process.exit(seconds: 120)
        return (status, process.output + process.errors)
    }

    /// Rescues the directory, and starts the same engine from the result.
    func rescueAndStart() async throws -> (status: Int32, text: String) {
        let (file, restored) = (scratch.file("rescued.db"), scratch.file("restored"))
        let files = try [database, segment].map { try Data(contentsOf: URL(fileURLWithPath: $0)) }
        let result = try await run([quarterdeck, "snapshot", "rescue", directory, file])
        let isUnchanged = try [database, segment].map { try Data(contentsOf: URL(fileURLWithPath: $0)) } == files
        #expect(isUnchanged)
        let tool = try release.map { try $0 == .v3_4 ? $0.etcdctl() : EtcdTools.path("etcdutl") } ?? quarterdeck
        let flags = identity + (release == nil ? ["--bump-revision", "0"] : [])
        let restore = try await run([tool, "snapshot", "restore", file, "--data-dir", restored] + flags)
        try #require(restore.status == 0, "\(restore.text)\n\(result.text)")
        try #require(try await start(in: restored))
        return result
    }
}

private func withMember(_ release: EtcdRelease?, _ body: (LoneMember) async throws -> Void) async throws {
    let member = try LoneMember(release)
    var failure: (any Error)?
    do {
        try #require(try await member.start())
        try await body(member)
    } catch {
        failure = error
    }
    await member.client.close()
    try await member.kill()
    if let failure { throw failure }
}

extension Integration {
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct RescueCommandTests {
        @Test(arguments: [EtcdRelease.v3_5, .v3_4, nil])
        func theLogAloneBringsBackKeysLeasesAndUsers(_ release: EtcdRelease?) async throws {
            try await withMember(release) { member in
                let client = member.client
                try await member.work(0..<300)
                for name in ["root", "app"] {
                    try await client.addUser(name, password: "secret")
                    try await client.addRole(name)
                    try await client.grantRole(name, to: name)
                }
                try await client.grantPermission(Permission(.readWrite, .prefix(Key("/app/"))), to: "app")
                try await client.enableAuth()
                client.logIn(as: "app", password: "secret")
                try await client.put("/app/allowed", "1")
                await #expect(throws: (any Error).self) { try await client.put("/denied", "1") }
                client.logIn(as: "root", password: "secret")
                let keys = try await member.keys()
                let leases = Set(try await client.leases())
                try await member.kill()
                try member.edit(member.database) { $0.resetBytes(in: 0..<$0.count) }

                // The old token names an index that the new cluster would wait for.
                client.logIn(as: "root", password: "secret")
                let result = try await member.rescueAndStart()
                #expect(result.status == 0 && result.text.contains("authentication enabled"), "\(result.text)")
                #expect(try await member.keys() == keys)
                #expect(Set(try await client.leases()) == leases)
            }
        }

        @Test(arguments: [EtcdRelease.v3_5, .v3_4, nil])
        func aKilledMemberIsComplete(_ release: EtcdRelease?) async throws {
            try await withMember(release) { member in
                try await member.work(0..<400)
                let keys = try await member.keys()
                try await member.kill()
                try member.loseFirstEntries()
                let result = try await member.rescueAndStart()
                #expect(result.status == 0 && result.text.contains("complete up to revision"), "\(result.text)")
                #expect(try await member.keys() == keys)
            }
        }

        /// A tear depends on the timing of etcd's commits, so the directories are recorded. Each had these writes.
        /// Half of its pages were then set back by one commit, etcd started three times, and the log lost its start.
        /// The campaign `rescue` makes new ones.
        @Test(arguments: [
            ("3.4-panics", 0), ("3.4-loses-pages", 1), ("3.4-repeats", 1),
            ("3.5-panics", 0), ("3.5-runs", 0), ("3.5-repeats", 1),
        ])
        func aTornCommitSurvivesACrashLoop(_ name: String, status: Int) async throws {
            try await withMember(name.hasPrefix("3.4") ? .v3_4 : .v3_5) { member in
                try await member.work(0..<380)
                _ = try await member.committedDatabase()
                let puts = (0..<30).map { Transaction.Operation.put(PutCommand("/last/\($0)", "\($0)")) }
                try await member.client.txn(Transaction(then: puts))
                _ = try await member.committedDatabase()
                let keys = try await member.keys()
                try await member.kill()
                let archive = Checkout.fixtures + "/crash-loops.tar.xz"
                try #require(
                    try await member.run(["tar", "-xJf", archive, "-C", member.scratch.path, name]).status == 0)
                try FileManager.default.removeItem(atPath: member.directory)
                try FileManager.default.moveItem(atPath: member.scratch.file(name), toPath: member.directory)

                let result = try await member.rescueAndStart()
                let found = try await member.keys()
                let right = keys.count { key in found.contains { $0.key == key.key && $0.value == key.value } }
                #expect(result.status == status, "\(result.text)")
                #expect(
                    name.hasSuffix("loses-pages") ? right * 100 >= keys.count * 99 : found == keys, "\(result.text)")
            }
        }

        /// The database looks sound afterwards, and is longer than its log.
        @Test(arguments: EtcdRelease.allCases)
        func entriesThatEtcdHasAppliedTwiceCountOnce(_ release: EtcdRelease) async throws {
            try await withMember(release) { member in
                try await member.work(0..<380)
                _ = try await member.committedDatabase()
                let keys = try await member.keys()
                try await member.kill()
                try member.edit(member.database) { bytes in
                    // Entry 320 is behind the last snapshot of the log. Free pages have the name too.
                    for name in bytes.ranges(of: Data("consistent_index".utf8)) {
                        bytes[name.upperBound..<name.upperBound + 8] = Data([0, 0, 0, 0, 0, 0, 1, 64])
                    }
                }
                try #require(try await member.start())
                let repeated = try #require(try await member.keys().map(\.modRevision).max())
                try #require(keys.allSatisfy { $0.modRevision < repeated })
                try await eventually("a commit") { (try? SnapshotSummary.read(member.database).revision) == repeated }
                try await member.kill()
                try member.loseFirstEntries()

                let result = try await member.rescueAndStart()
                #expect(result.status == 1 && result.text.contains("has some writes twice"), "\(result.text)")
                #expect(try await member.keys() == keys)
            }
        }

        /// The result may then be ahead of the member's revisions.
        @Test(.onPinnedEtcd) func aLostEndBeginsAtAnEntryOnWhichReleasesDiffer() async throws {
            try await withMember(.v3_5) { member in
                let client = member.client
                for name in ["root", "app"] { try await client.addUser(name, password: "secret") }
                try await client.addRole("root")
                try await client.grantRole("root", to: "root")
                try await client.enableAuth()
                client.logIn(as: "root", password: "secret")
                let database = try await member.committedDatabase()
                client.logIn(as: "app", password: "secret")
                let nested = Transaction(then: [.transaction(Transaction(then: [.put(PutCommand("/n", "1"))]))])
                let open = try await client.txn(nested).header.revision
                client.logIn(as: "root", password: "secret")
                for number in 1...3 { try await client.put("/later/\(number)", "1") }
                try await client.put("/torn", "TORN" + String(repeating: "x", count: 3_000))
                // A lone member before 3.5.5 acknowledges a write before its log has it.
                try await eventually("the entry in the log") {
                    try Data(contentsOf: URL(fileURLWithPath: member.segment)).contains(Data("TORN".utf8))
                }
                try await member.kill()
                try member.edit(member.database) { $0 = database }
                try member.edit(member.segment) { bytes in
                    bytes.resetBytes(in: bytes.firstRange(of: Data("TORN".utf8))!.upperBound..<bytes.count)
                }

                let result = try await member.run(
                    [quarterdeck, "snapshot", "rescue", member.directory, member.scratch.file("rescued.db")])
                #expect(result.text.contains("Some releases of etcd refuse"), "\(result.text)")
                #expect(result.text.contains("Lost revisions: any from \(open.rawValue) on"), "\(result.text)")
            }
        }

        /// These two releases apply both requests, though the user does not have the right to them.
        @Test(.onPinnedEtcd, arguments: EtcdRelease.allCases)
        func theDatabaseShowsWhichPermissionsTheReleaseChecks(_ release: EtcdRelease) async throws {
            try await withMember(release) { member in
                let client = member.client
                try await member.work(0..<40)
                for name in ["root", "app"] { try await client.addUser(name, password: "secret") }
                try await client.addRole("root")
                try await client.grantRole("root", to: "root")
                try await client.enableAuth()
                client.logIn(as: "root", password: "secret")
                try await client.put("/kept", "1")
                let alarm = Alarm(member: try await client.members().members[0].id, kind: .noSpace)
                _ = try await client.raise(alarm)
                client.logIn(as: "app", password: "secret")
                try await client.delete("/kept")
                client.logIn(as: "root", password: "secret")
                _ = try await client.disarm(alarm)
                client.logIn(as: "app", password: "secret")
                try await client.txn(
                    Transaction(then: [.transaction(Transaction(then: [.put(PutCommand("/n", "1"))]))]))
                client.logIn(as: "root", password: "secret")
                _ = try await member.committedDatabase()
                let keys = try await member.keys()
                try await member.kill()
                // Without its root, the tree is of no use but as evidence.
                try member.edit(member.database) { bytes in
                    while let name = bytes.range(of: Data("consistent_index".utf8)) {
                        bytes.resetBytes(in: name.lowerBound / 4_096 * 4_096..<name.upperBound)
                    }
                }

                // The old token names an index that the new cluster would wait for.
                client.logIn(as: "root", password: "secret")
                let result = try await member.rescueAndStart()
                #expect(result.status == 0, "\(result.text)")
                #expect(try await member.keys() == keys)
            }
        }

        @Test func everyDeadEndLeadsToTheRescue() async throws {
            try await withMember(.v3_5) { member in
                let (directory, file) = (member.directory, member.scratch.file("rescued.db"))
                func expect(_ arguments: [String], _ status: Int32, _ text: String) async throws {
                    let result = try await member.run([quarterdeck] + arguments)
                    #expect(result.status == status && result.text.contains(text), "\(arguments): \(result)")
                }
                let old = try await member.committedDatabase()
                try await member.work(0..<40)
                try await expect(["snapshot", "rescue", directory, file], 2, "a running server holds")
                try await member.kill()
                try member.edit(member.database) { $0 = old }

                let restore = [
                    "snapshot", "restore", member.database, "--skip-hash-check", "--data-dir", file + ".etcd",
                ]
                try await expect(restore, 1, "is behind the member's log")
                let playground = ["playground", "--from", member.database, "--skip-hash-check", "--", "true"]
                try await expect(playground, 1, "is behind the member's log")
                try await expect(["check", directory], 2, "quarterdeck snapshot rescue")
                try await expect(["serve", "--data-dir", directory], 1, "quarterdeck snapshot rescue")
                try await expect(["snapshot", "rescue", directory, directory + "/x.db"], 2, "inside of the member's")
                try await expect(["snapshot", "rescue", member.database, file, "-w", "json"], 0, "\"complete\":true")
                try await expect(["snapshot", "rescue", directory, file], 2, "exists already")

                try FileManager.default.removeItem(atPath: member.segment)
                try member.edit(member.database) { $0.resetBytes(in: 0..<64) }
                try await expect(restore, 1, "contradicts itself")
                let console = try PseudoTerminal([quarterdeck, "open", directory])
                try console.wait(for: "Partial: lost revisions", seconds: 60)
            }
        }
    }
}
