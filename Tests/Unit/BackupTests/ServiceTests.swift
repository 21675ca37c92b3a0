import Base
import Client
import Foundation
import QuarterdeckConnections
import QuarterdeckModel
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Server
import struct Store.RangeRequest
import Synchronization
import Testing
@testable import QuarterdeckBackup

/// A cluster of one node in this process, and the truth about it: what was in it at each revision.
private final class Bed: Sendable {
    let cluster: EmbeddedCluster
    let client: EtcdClient
    let scratch: Scratch
    let lines = Mutex<[String]>([])

    init(port: (client: Int, peer: Int) = (0, 0)) async throws {
        scratch = try Scratch()
        cluster = EmbeddedCluster(ports: [port], dataDirectory: scratch.file("data"))
        try await cluster.start()
        client = try EtcdClient(endpoints: ["http://" + cluster.nodes[0].clientURL.authority])
        try await client.put("ready", "yes", options: CallOptions(timeout: .seconds(30)))
    }

    func service(
        _ target: any BackupTarget, key: BackupKey? = nil, machine: String? = nil,
        _ change: (inout BackupOptions) -> Void = { _ in }
    ) -> BackupService {
        var options = BackupOptions()
        options.deltaEveryMilliseconds = 100
        options.workFolder = scratch.path
        options.stateFolder = scratch.file("state")
        change(&options)
        let log = BackupLog { [self] level, text in lines.withLock { $0.append("\(level.rawValue): \(text)") } }
        return BackupService(
            ClusterLink(client: client, name: "bed", tunnel: machine), to: target, coding: FileCoding(key: key),
            options: options, log: log)
    }

    func said(_ text: String) -> Bool { lines.withLock { $0.contains { $0.contains(text) } } }
    func state() throws -> BackupState? {
        BackupState.read(try cluster.nodes.isEmpty ? 0 : clusterID(), in: scratch.file("state")).first
    }
    private func clusterID() throws -> UInt64 {
        let names = try FileManager.default.contentsOfDirectory(atPath: scratch.file("state"))
        return UInt64(names.first?.dropLast(5) ?? "0", radix: 16) ?? 0
    }

    func end() async {
        await client.close()
        await cluster.stop()
    }
}

/// What a history should be, one state a revision.
private struct Model {
    private(set) var states: [Int64: [String: String]] = [:]
    private var now: [String: String] = [:]

    mutating func write(_ client: EtcdClient, _ count: Int, _ random: inout SeededGenerator) async throws {
        for _ in 0..<count {
            let key = "/k/\(Int.random(in: 0..<30, using: &random))", value = String(UInt64.random(in: 0...UInt64.max, using: &random))
            var steps: [Transaction.Operation] = [.put(PutCommand(key, value))]
            var next = now
            next[key] = value
            switch Int.random(in: 0..<6, using: &random) {
            case 0 where now[key] != nil:
                steps = [.delete(DeleteCommand(.single(Key(key))))]
                next[key] = nil
            case 1:
                // A transaction of several changes, and one that creates and deletes nothing.
                for other in ["/t/a", "/t/b", "/t/c"] where other != key {
                    if now[other] == nil || Bool.random(using: &random) {
                        steps.append(.put(PutCommand(other, value)))
                        next[other] = value
                    } else {
                        steps.append(.delete(DeleteCommand(.single(Key(other)))))
                        next[other] = nil
                    }
                }
            default: break
            }
            let revision = try await client.txn(Transaction(then: steps)).header.revision.rawValue
            now = next
            states[revision] = now
        }
    }

    var last: Int64 { states.keys.max() ?? 0 }

    /// Compares every revision that a file should have.
    func expect(_ path: String, from first: Int64, through last: Int64, _ location: SourceLocation = #_sourceLocation) throws {
        let keys = try SnapshotKeys(path)
        #expect(keys.revision.rawValue == last, sourceLocation: location)
        for revision in states.keys.sorted() where revision >= first && revision <= last {
            let found = try keys.range(RangeRequest(key: Array("/".utf8), rangeEnd: Array("0".utf8), revision: Revision(revision)))
            let pairs = found.kvs.keyValues.map { kv in (String(decoding: kv.key, as: UTF8.self), String(decoding: kv.value, as: UTF8.self)) }
            #expect(Dictionary(uniqueKeysWithValues: pairs) == states[revision]!, "revision \(revision)", sourceLocation: location)
        }
    }
}

@Suite(.needs, .serialized) struct ServiceTests {
    private static func restore(_ target: any BackupTarget, _ point: RestorePoint, _ coding: FileCoding = FileCoding(), to path: String) throws -> Restore.Outcome {
        let stop = StopSign()
        return try Restore(Catalogue(names: target.list(stop)).plan(for: point, in: target.title), from: target, coding: coding).run(to: path, stop)
    }

    @Test func everyRevisionComesBackAndNothingThatFollowed() async throws {
        let bed = try await Bed(), target = MemoryTarget(), key = BackupKey(secret: Array(0..<32))
        var model = Model(), random = SeededGenerator(seed: 11)
        try await model.write(bed.client, 50, &random)
        let service = bed.service(target, key: key)
        let run = Task { try await service.run() }
        try await eventually("a proven backup") { bed.said(": proven") }
        try await model.write(bed.client, 300, &random)
        let last = model.last
        try await eventually("everything on the target") { Catalogue(names: Array(target.files.keys)).lines.first?.newest?.reach == last }
        run.cancel()
        try await run.value

        let coding = FileCoding(key: key), path = bed.scratch.file("restored.db")
        let whole = try Self.restore(target, .newest, coding, to: path)
        #expect(whole.revision == last && whole.nextChange == nil && whole.unknownLeases == 0)
        try model.expect(path, from: 1, through: last)
        for revision in [last - 1, last - 40, last - 277, 20] {
            #expect(try Self.restore(target, .revision(revision), coding, to: path).revision == revision)
            try model.expect(path, from: 1, through: revision)
        }
        let state = try bed.state()
        #expect(state?.isRunning == false && state?.changes?.revision.rawValue == last && state?.full?.proof == .proven && state?.failure == nil)
        await bed.end()
    }

    enum Replacement: CaseIterable { case whileRunning, afterDelta, afterFull }

    /// Both stores have the same ID, and the same keys at the same revisions. Only a value differs.
    @Test(arguments: Replacement.allCases)
    func aWipedClusterPastTheOldRevisionBeginsATimeline(_ when: Replacement) async throws {
        let ports = try TestPorts.free(2), target = MemoryTarget()
        let port = (client: ports[0], peer: ports[1])
        let prepared = try await Bed(port: (client: 0, peer: port.peer))
        try await prepared.client.put("/k", "new")
        try await prepared.client.put("/later", "new")
        await prepared.end()

        let bed = try await Bed(port: port)
        let service = bed.service(target)
        func lines() -> [Catalogue.Line] { Catalogue(names: Array(target.files.keys)).lines }
        if when == .afterFull { try await bed.client.put("/k", "old") }
        var run = Task { try await service.run() }
        try await eventually("a proven backup") { bed.said(": proven") }
        if when != .afterFull { try await bed.client.put("/k", "old") }
        try await eventually("the old value") { lines().first?.newest?.reach == 3 }
        // Timelines are named by the second.
        try await eventually("the next second") { lines().allSatisfy { $0.timeline.start < Clock.now() } }
        if when != .whileRunning {
            run.cancel()
            try await run.value
        }
        await bed.cluster.stop()
        let successor = EmbeddedCluster(ports: [port], dataDirectory: prepared.scratch.file("data"))
        try await successor.start()
        if when != .whileRunning { run = Task { try await service.run() } }
        try await eventually("the new store") { lines().last?.newest?.reach == 4 }
        run.cancel()
        try await run.value
        #expect(lines().compactMap { $0.newest?.reach } == [3, 4])
        let state = try bed.state()
        #expect(state?.changes?.revision.rawValue != 3)
        await bed.client.close()
        await successor.stop()
        withExtendedLifetime(prepared) {}
    }

    /// The oracle is the cluster's own report after each call.
    @Test(arguments: [UInt64(1), 2]) func aRevisionHasItsOwnAccountsOrIsRefused(seed: UInt64) async throws {
        let bed = try await Bed(), target = MemoryTarget()
        var random = SeededGenerator(seed: seed)
        let service = bed.service(target) { $0.retention = Retention(fulls: 1) }
        let run = Task { try await service.run() }
        try await eventually("a proven backup") { bed.said(": proven") }
        let path = bed.scratch.file("restored.db")
        func restored(_ point: RestorePoint) throws -> (revision: Int64, accounts: AccountsVersion) {
            let outcome = try Restore.run(point, from: target, coding: FileCoding(), to: path, StopSign()).outcome
            return (outcome.revision, try AccountsVersion(ofSnapshot: path))
        }
        var held: [Int64: [AccountsVersion]] = [:], settled: [Int64] = [], revision: Int64 = 2
        func note() async throws {
            held[revision, default: []].append(
                AccountsVersion(revision: try await bed.client.authStatus().authRevision, isEnabled: false))
        }
        try await note()
        for round in 0..<3 {
            for step in 0..<8 {
                if step == 0 || Int.random(in: 0..<4, using: &random) == 0 {
                    try await bed.client.addRole("r\(round)-\(step)")
                } else {
                    revision = try await bed.client.put("/k", "\(step)").header.revision.rawValue
                }
                try await note()
            }
            try await eventually("the newest accounts") {
                (try? restored(.newest)).map { $0 == (revision, held[revision]!.last!) } == true
            }
            // The next change of the accounts follows this revision, which must keep the earlier ones.
            revision = try await bed.client.put("/k", "settled").header.revision.rawValue
            try await note()
            try await eventually("the delta") { (try? restored(.newest))?.revision == revision }
            settled.append(revision)
        }
        run.cancel()
        try await run.value
        for (revision, versions) in held {
            do {
                let accounts = try restored(.revision(revision)).accounts
                #expect(
                    settled.contains(revision) ? accounts == versions[0] : versions.contains(accounts), "\(revision)")
            } catch {
                #expect("\(error)".contains("--old-accounts") && !settled.contains(revision), "\(revision): \(error)")
                _ = try Restore.run(
                    .revision(revision), takesOldAccounts: true, from: target, coding: FileCoding(), to: path,
                    StopSign())
            }
        }
        await bed.end()
    }

    /// Two machines back up their own default etcd to one target, or one machine backs up two.
    @Test(arguments: [false, true]) func twoClustersWithOneIDAreNeverConfused(haveOneAddress: Bool) async throws {
        let ports = try TestPorts.free(3), target = MemoryTarget(), stop = StopSign()
        var timelines: [Timeline] = []
        for (index, count) in [1, 3].enumerated() {
            let bed = try await Bed(port: (client: ports[haveOneAddress ? 1 : 1 + index], peer: ports[0]))
            let service = bed.service(target, machine: haveOneAddress ? "host\(index)" : nil) {
                $0.retention = Retention(fulls: 2)
            }
            for _ in 0..<count {
                try await bed.client.put("/k", "\(index)")
                timelines.append(try await service.once { _ in }.name.timeline)
            }
            await bed.end()
        }
        #expect(Set(timelines.map(\.cluster)).count == 1 && Set(timelines).count == 2)
        for name in try Retention(fulls: 1).excess(on: target, at: Clock.now(), stop) { try target.delete(name, stop) }
        #expect(Catalogue(names: Array(target.files.keys)).lines.map(\.fulls.count) == [1, 1])
        let scratch = try Scratch()
        func restore(_ point: RestorePoint, _ timeline: Timeline? = nil) throws -> Int64 {
            try Restore.run(
                point, timeline: timeline?.description, from: target, coding: FileCoding(), to: scratch.file("f"), stop
            ).outcome.revision
        }
        for point in [RestorePoint.newest, .revision(5), .time(Clock.now().later(by: .seconds(2)))] {
            #expect("\(try #require(throws: (any Error).self) { try restore(point) })".contains("several clusters"))
        }
        #expect(try [timelines[0], timelines[1]].map { try restore(.newest, $0) } == [3, 5])
    }

    @Test func aLostVolumeReplacesNoBackupAndEndsNoEncryption() async throws {
        let ports = try TestPorts.free(3), target = MemoryTarget(), key = BackupKey(secret: Array(0..<32))
        for count in [5, 0] {
            let bed = try await Bed(port: (client: ports[0], peer: ports[1]))
            for _ in 0..<count { try await bed.client.put("/k", "precious") }
            let made = try await bed.service(target, key: key).once { _ in }
            try await eventually("the next second") { made.name.at < Clock.now() }
            await bed.end()
        }
        let later = Clock.now().later(by: .minutes(1440))
        #expect(try Retention(milliseconds: 1_000, fulls: 1).excess(on: target, at: later, StopSign()).isEmpty)
        // A restore with other peer URLs gives the cluster another ID.
        let restored = try await Bed(port: (client: ports[0], peer: ports[2]))
        let refusal = try #require(throws: (any Error).self) {
            try Restore.run(
                .newest, from: target, coding: FileCoding(key: key), to: restored.scratch.file("f"), StopSign())
        }
        #expect("\(refusal)".contains("went back from revision 7 to 2"))
        await #expect(throws: BrokenFile.self) { try await restored.service(target).once { _ in } }
        await restored.end()
    }

    @Test func aReplacedClusterThatHasPassedTheOldRevisionGetsItsOwnTimeline() async throws {
        let ports = try TestPorts.free(2), target = MemoryTarget()
        for (key, count) in [("/precious", 5), ("/beat", 9)] {
            let bed = try await Bed(port: (client: ports[0], peer: ports[1]))
            for _ in 0..<count { try await bed.client.put(key, "v") }
            let made = try await bed.service(target).once { _ in }
            try await eventually("the next second") { made.name.at < Clock.now() }
            await bed.end()
        }
        #expect(Catalogue(names: Array(target.files.keys)).lines.count == 2)
        #expect(try Retention(fulls: 1).excess(on: target, at: Clock.now(), StopSign()).isEmpty)
    }

    @Test func aMomentIsExact() async throws {
        let bed = try await Bed(), target = MemoryTarget()
        let service = bed.service(target)
        let run = Task { try await service.run() }
        try await eventually("a proven backup") { bed.said(": proven") }
        // A full backup is as of a second, rounded up.
        try await eventually("its second is over") { Catalogue(names: Array(target.files.keys)).lines.first?.newest.map { $0.full.at < Clock.now() } == true }
        let good = try await bed.client.put("precious", "yes").header.revision.rawValue
        try await eventually("the change is known") { Catalogue(names: Array(target.files.keys)).lines.first?.newest?.reach == good }
        let moment = Clock.now()
        try await eventually("a later moment") { Clock.now() > moment }
        let mistake = try await bed.client.delete("precious").header.revision.rawValue
        try await eventually("the mistake is backed up, too") { Catalogue(names: Array(target.files.keys)).lines.first?.newest?.reach == mistake }
        run.cancel()
        try await run.value
        let outcome = try Self.restore(target, .time(moment), to: bed.scratch.file("restored.db"))
        #expect(outcome.revision == good && outcome.nextChange.map { $0.since <= $0.at && $0.at > moment } == true)
        await bed.end()
    }

    @Test func aTargetThatIsAwayCatchesUp() async throws {
        let bed = try await Bed(), target = MemoryTarget()
        var model = Model(), random = SeededGenerator(seed: 12)
        let service = bed.service(target)
        let run = Task { try await service.run() }
        try await eventually("a proven backup") { bed.said(": proven") }
        target.isAway = true
        try await model.write(bed.client, 100, &random)
        try await eventually("two attempts") { target.refused >= 2 && bed.said("changes cannot be written") }
        // What waits is not lost with the cluster's history.
        try await bed.client.compact(Revision(model.last))
        try await model.write(bed.client, 10, &random)
        target.isAway = false
        let last = model.last
        try await eventually("everything on the target") { Catalogue(names: Array(target.files.keys)).lines.first?.newest?.reach == last }
        // The service logs after its write.
        try await eventually("the line in the log") { bed.said("takes changes again") }
        #expect(!bed.said("cannot be restored one by one"))
        run.cancel()
        try await run.value
        let path = bed.scratch.file("restored.db")
        _ = try Self.restore(target, .newest, to: path)
        try model.expect(path, from: 1, through: last)
        await bed.end()
    }

    @Test func aCompactionThatTookHistoryAwayIsSaidAndClosedByAFullBackup() async throws {
        let bed = try await Bed(), target = MemoryTarget()
        var model = Model(), random = SeededGenerator(seed: 13)
        try await model.write(bed.client, 10, &random)
        let first = try await bed.service(target).once { _ in }
        #expect(first.note.proof?.result == .proven)
        try await model.write(bed.client, 50, &random)
        let lost = model.last
        try await bed.client.compact(Revision(lost))
        let service = bed.service(target)
        let run = Task { try await service.run() }
        try await eventually("a new full backup") { bed.said("cannot be restored one by one") && bed.said(": proven") }
        try await model.write(bed.client, 20, &random)
        let last = model.last
        try await eventually("everything on the target") { Catalogue(names: Array(target.files.keys)).lines.first?.newest?.reach == last }
        run.cancel()
        try await run.value
        let path = bed.scratch.file("restored.db")
        _ = try Self.restore(target, .newest, to: path)
        try model.expect(path, from: lost, through: last)
        #expect(throws: (any Error).self) { try Self.restore(target, .revision(first.name.revision + 5), to: path) }
        await bed.end()
    }

    @Test func aClusterThatGivesNoAnswerIsSaidToBeSo() async throws {
        let bed = try await Bed(), target = MemoryTarget()
        let service = bed.service(target)
        let run = Task { try await service.run() }
        try await eventually("a proven backup") { bed.said(": proven") }
        let node = bed.cluster.nodes[0].id
        await bed.cluster.kill(node)
        try await eventually("a word about it", seconds: 60) { try bed.said("gives no answer") && bed.state()?.failure != nil }
        #expect(!bed.said("no hash"))
        try await bed.cluster.start(node)
        try await bed.client.put("again", "yes", options: CallOptions(timeout: .seconds(30)))
        try await eventually("the next word", seconds: 60) { try bed.said("answers again") && bed.state()?.failure == nil }
        #expect(!bed.said("new timeline"))
        run.cancel()
        try await run.value
        await bed.end()
    }

    @Test func whatWasEncryptedStaysSoWhereTheKeyIsForgotten() async throws {
        let bed = try await Bed(), target = MemoryTarget()
        _ = try await bed.service(target, key: BackupKey(secret: Array(0..<32))).once { _ in }
        let files = Set(target.files.keys)
        await #expect(throws: BrokenFile.self) { try await bed.service(target).once { _ in } }
        await #expect(throws: BrokenFile.self) { try await bed.service(target).run() }
        #expect(Set(target.files.keys) == files)
        await bed.end()
    }

    @Test func damageIsFoundByNameAndCause() async throws {
        let bed = try await Bed(), target = MemoryTarget()
        var model = Model(), random = SeededGenerator(seed: 14)
        let service = bed.service(target)
        let run = Task { try await service.run() }
        try await eventually("a proven backup") { bed.said(": proven") }
        try await model.write(bed.client, 20, &random)
        let last = model.last
        try await eventually("everything on the target") { Catalogue(names: Array(target.files.keys)).lines.first?.newest?.reach == last }
        run.cancel()
        try await run.value
        let whole = target.files, path = bed.scratch.file("restored.db")
        let newest = try #require(Catalogue(names: Array(whole.keys)).lines.first?.newest)
        for name in [newest.full, newest.deltas[0]].map(\.description) {
            target.files = whole
            target.files[name]!.removeLast(3)
            let fault = #expect(throws: BrokenFile.self) { try Self.restore(target, .newest, to: path) }
            #expect(fault?.cause == .cutOff && fault?.description.contains(name) == true)
            #expect(access(path, F_OK) != 0 && access(path + ".part", F_OK) != 0 && access(path + ".base", F_OK) != 0)
        }
        // Where other files have the same, it comes from them; a writer that was killed leaves its last one cut off.
        target.files = whole
        let cut = try #require(newest.deltas.last)
        target.files[cut.description]!.removeLast(3)
        let (_, outcome, broken) = try Restore.run(.newest, from: target, coding: FileCoding(), to: path, StopSign())
        #expect(outcome.revision == cut.revision - 1 && broken.map(\.file) == [cut.description])
        #expect(throws: (any Error).self) { try Restore.run(.revision(cut.through), from: target, coding: FileCoding(), to: path, StopSign()) }
        let again = try await bed.service(target).once { _ in }
        #expect(try Restore.run(.revision(cut.through), from: target, coding: FileCoding(), to: path, StopSign()).plan.full == again.name)
        // Another backup's file under this name: whole, and not what was written.
        target.files = whole
        let other = MemoryTarget()
        _ = try await bed.service(other).once { _ in }
        target.files = whole
        target.files[newest.full.description] = other.files.first { $0.key.hasSuffix(".db.gz") }!.value
        #expect(#expect(throws: BrokenFile.self) { try Self.restore(target, .newest, to: path) }?.cause == .otherFile)
        let findings = try Verification(target, coding: FileCoding(), work: WorkFolder(in: bed.scratch.path)).run(
            Catalogue(names: Array(whole.keys)).lines[0], newest.full, StopSign())
        #expect(findings.map(\.result) == [.failed])
        await bed.end()
    }
}
