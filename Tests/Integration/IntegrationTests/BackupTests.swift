import Base
import Client
import Foundation
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Synchronization
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// `quarterdeck backup` on servers under load, whatever is killed meanwhile.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct BackupTests {}
}

private enum Engine: String, CaseIterable, Sendable {
    case own = "quarterdeck"
    case v3_5 = "etcd 3.5"
    case v3_4 = "etcd 3.4"

    func run(_ body: (_ endpoint: String, _ scratch: Scratch) async throws -> Void) async throws {
        switch self {
        case .own: try await withServers { try await body($0.endpoints[0], $0.scratch) }
        case .v3_5: try await withRealEtcd(.v3_5, body)
        case .v3_4: try await withRealEtcd(.v3_4, body)
        }
    }
}

/// Clients that write for as long as they may, and what was acknowledged to them.
private final class Writers: Sendable {
    struct Write: Sendable {
        var revision: Int64
        /// nil: deleted.
        var values: [String: String?]
        var at: ContinuousClock.Instant
    }

    private let shared: Shared
    private let tasks: [Task<Void, Never>]
    let client: EtcdClient

    init(_ endpoint: String, clients: Int = 4) throws {
        var configuration = ClientConfiguration(endpoints: [try Endpoint(endpoint)])
        configuration.requestTimeout = .seconds(5)
        let client = try EtcdClient(configuration: configuration)
        self.client = client
        let state = Shared()
        shared = state
        tasks = (0..<clients).map { number in
            Task.detached {
                var random = SeededGenerator(seed: UInt64(number)), mine: [String: String] = [:]
                while !state.isOver {
                    // Keys of its own, so that what a write did is known.
                    let key = "/load/\(number)/\(Int.random(in: 0..<20, using: &random))", other = "/load/\(number)/other"
                    let value = String(UInt64.random(in: 0...UInt64.max, using: &random))
                    var values: [String: String?] = [key: value]
                    var steps: [Transaction.Operation] = [.put(PutCommand(key, value))]
                    if mine[key] != nil, Int.random(in: 0..<5, using: &random) == 0 {
                        values = [key: nil]
                        steps = [.delete(DeleteCommand(.single(Key(key))))]
                    } else if Int.random(in: 0..<5, using: &random) == 0 {
                        values[other] = value
                        steps.append(.put(PutCommand(other, value)))
                    }
                    // Without an answer nobody knows: then the server is gone, and this load with it.
                    guard let result = try? await client.txn(Transaction(then: steps)) else { return }
                    for (key, value) in values { mine[key] = value }
                    state.add(Write(revision: result.header.revision.rawValue, values: values, at: .now))
                }
            }
        }
    }

    private final class Shared: Sendable {
        private let state = Mutex((writes: [Write](), isOver: false))
        var isOver: Bool {
            get { state.withLock(\.isOver) }
            set { state.withLock { $0.isOver = newValue } }
        }
        func add(_ write: Write) { state.withLock { $0.writes.append(write) } }
        var writes: [Write] { state.withLock(\.writes) }
    }

    var count: Int { shared.writes.count }

    /// Everything acknowledged, in its order.
    func end() async -> [Write] {
        shared.isOver = true
        for task in tasks { await task.value }
        await client.close()
        return shared.writes.sorted { $0.revision < $1.revision }
    }
}

/// The program, with a state of its own.
private struct Backup: Sendable {
    var scratch: Scratch
    var place: [String]
    var environment: [String: String?] = [:]

    func start(_ arguments: String...) throws -> ChildProcess { try start(arguments) }

    private func start(_ arguments: [String]) throws -> ChildProcess {
        let all = environment.merging(["XDG_STATE_HOME": scratch.file("state"), "TMPDIR": scratch.path]) { mine, _ in mine }
        return try ChildProcess([quarterdeck, "backup", arguments[0]] + place + arguments.dropFirst(), environment: all, in: scratch)
    }

    @discardableResult
    func callAsFunction(_ arguments: String..., status: Int32 = 0) async throws -> (output: String, errors: String) {
        let process = try start(arguments)
        let found = try await process.exit(seconds: 60)
        guard found == status else { throw Late(description: "backup \(arguments.joined(separator: " ")): status \(found)\n\(process.output)\(process.errors)") }
        return (process.output, process.errors)
    }

    /// The newest revision that could be restored.
    func reach() async throws -> Int64 {
        let list = try JSON(try await self("list", "--json").output)
        return (0..<list.count).compactMap { list[$0]["revision"].number }.max() ?? 0
    }
}

extension Integration.BackupTests {
    /// Starts a real etcd from a file, by etcd's own tool, and compares what it says of each revision with what was acknowledged.
    private func expectEveryRevision(_ file: String, _ writes: [Writers.Write], from first: Int64, through last: Int64, in scratch: Scratch) async throws {
        let ports = try TestPorts.free(2), directory = scratch.file("restored-\(ports[0])")
        let client = "http://127.0.0.1:\(ports[0])", peer = "http://127.0.0.1:\(ports[1])"
        let restore = try ChildProcess(
            [
                EtcdTools.path("etcdutl"), "snapshot", "restore", file, "--name", "r", "--data-dir", directory, "--initial-cluster", "r=\(peer)",
                "--initial-advertise-peer-urls", peer,
            ], in: scratch)
        guard try await restore.exit(seconds: 60) == 0 else { throw Late(description: "etcdutl: \(restore.errors)") }
        let server = try ChildProcess(
            [
                EtcdTools.path("etcd"), "--name", "r", "--data-dir", directory, "--listen-client-urls", client, "--advertise-client-urls", client,
                "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", "r=\(peer)", "--log-level", "error", "--unsafe-no-fsync",
            ], in: scratch)
        let reader = try EtcdClient(endpoints: [client])
        let header = try await reader.range(RangeQuery(.single(Key("x")), countOnly: true), options: CallOptions(timeout: .seconds(30))).header
        #expect(header.revision.rawValue == last)
        var state: [String: String] = [:], compared = 0
        for write in writes where write.revision <= last {
            for (key, value) in write.values { state[key] = value }
            guard write.revision >= first else { continue }
            let found = try await reader.range(RangeQuery(.prefix(Key("/load/")), revision: Revision(write.revision)))
            let pairs = Dictionary(uniqueKeysWithValues: found.kvs.map { ($0.keyText, $0.valueText) })
            if pairs != state { Issue.record("revision \(write.revision) differs: \(pairs.count) keys, \(state.count) expected") }
            compared += 1
        }
        #expect(compared > 0)
        await reader.close()
        try await server.killNow()
    }

    /// The backup is killed at any moment, again and again, and nothing is missing: what it missed comes out of the cluster's history.
    @Test(arguments: Cases.all(Engine.allCases, inCI: [.own]))
    fileprivate func nothingIsLostHoweverOftenItIsKilled(engine: Engine) async throws {
        try await engine.run { endpoint, scratch in
            let backup = Backup(scratch: scratch, place: ["--to", scratch.file("backups")])
            let load = try Writers(endpoint)
            var random = SystemRandomNumberGenerator()
            for _ in 0..<8 {
                let run = try backup.start("run", "--endpoints", endpoint, "--delta-every", "100ms")
                try await Task.sleep(for: .milliseconds(Int.random(in: 50...1_500, using: &random)))
                try await run.killNow()
            }
            let run = try backup.start("run", "--endpoints", endpoint, "--delta-every", "100ms", "--prove-every", "2s")
            try await eventually("the deltas are proven\n\(run.errors)", seconds: 60) { run.errors.contains("the deltas are proven") }
            let writes = await load.end(), last = writes.last!.revision
            try await eventually("everything is there", seconds: 30) { try await backup.reach() >= last }
            run.signal(SIGTERM)
            #expect(try await run.exit() == 0)
            #expect(!run.errors.contains("one by one") && !run.errors.contains("FAILED"), "\(run.errors)")

            // A run that is killed before its first full backup is complete may leave a timeline without one.
            let listing = try await backup("list", "--json").output
            let timelines = try JSON(listing)
            let starts: [Int64] = (0..<timelines.count).compactMap { timelines[$0]["fulls"][0]["revision"].number }
            let first = try #require(starts.first, "\(listing)")
            try await backup("restore", "--output", scratch.file("all.db"))
            try await expectEveryRevision(scratch.file("all.db"), writes, from: first, through: last, in: scratch)
            let middle = writes[writes.count / 2].revision
            try await backup("restore", "--revision", "\(middle)", "--output", scratch.file("middle.db"))
            try await expectEveryRevision(scratch.file("middle.db"), writes, from: middle - 20, through: middle, in: scratch)
            // What a killed process leaves is nothing that could fill a disk.
            try await eventually("temporary files are gone") {
                try FileManager.default.contentsOfDirectory(atPath: scratch.path).allSatisfy { !$0.hasPrefix("quarterdeck-backup-") }
            }
            print("\(engine.rawValue): \(writes.count) writes to revision \(last), killed 8 times: none lost")
        }
    }

    /// The worst day: the cluster and the machine that backs it up go at the same moment. What is lost is what came after the last delta.
    @Test func whenEverythingGoesTheLastMomentIsLost() async throws {
        try await withServers { cluster in
            let scratch = cluster.scratch, endpoint = cluster.endpoints[0]
            let backup = Backup(scratch: scratch, place: ["--to", scratch.file("backups")])
            let load = try Writers(endpoint)
            let run = try backup.start("run", "--endpoints", endpoint, "--delta-every", "1s")
            try await eventually("a proven backup\n\(run.errors)") { run.errors.contains(": proven") }
            // In the middle of things: some deltas are written, and the next one is not.
            let begin = try await backup.reach()
            try await eventually("deltas\n\(run.errors)") { try await backup.reach() > begin + 1_000 }
            try await Task.sleep(for: .milliseconds(Int.random(in: 0..<1_000)))
            cluster.nodes[0].process?.signal(SIGKILL)
            run.signal(SIGKILL)
            _ = try await run.exit()
            let writes = await load.end()
            try await backup("restore", "--output", scratch.file("last.db"))
            let last = try await backup.reach(), lost = writes.filter { $0.revision > last }
            let span = lost.last.map { $0.at - lost[0].at } ?? .zero
            print("delta-every 1s: \(lost.count) of \(writes.count) writes lost, those of the last \(span)")
            // A second, and what a busy machine takes to write it out.
            #expect(span < .seconds(4))
            let first = try JSON(try await backup("list", "--json").output)[0]["fulls"][0]["revision"].number!
            try await expectEveryRevision(scratch.file("last.db"), writes, from: first, through: last, in: scratch)
        }
    }

    /// Also a server that is started on the result has exactly what was there, and the next backup knows that it is another history.
    @Test func aRestoredClusterBeginsANewTimeline() async throws {
        try await withServers { cluster in
            let scratch = cluster.scratch, endpoint = cluster.endpoints[0]
            let backup = Backup(scratch: scratch, place: ["--to", scratch.file("backups")])
            for n in 0..<20 { try await cluster.client.put("k\(n)", "v") }
            try await backup("now", "--endpoints", endpoint)
            try await backup("restore", "--data-dir", scratch.file("again"))
            let ports = try TestPorts.free(2), client = "http://127.0.0.1:\(ports[0])", peer = "http://127.0.0.1:\(ports[1])"
            let server = try ChildProcess(
                [quarterdeck, "serve", "--data-dir", scratch.file("again"), "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer],
                in: scratch)
            let reader = try EtcdClient(endpoints: [client])
            #expect(try await reader.range(RangeQuery(.prefix(Key("k"))), options: CallOptions(timeout: .seconds(30))).count == 20)
            try await reader.put("new", "history")
            await reader.close()
            try await backup("now", "--endpoints", client)
            #expect(try JSON(try await backup("list", "--json").output).count == 2)
            try await server.killNow()
        }
    }

    /// A remote that rclone reaches, encrypted, and away for a while.
    @Test func rcloneIsATargetThatMayBeAway() async throws {
        let rclone = "/usr/bin/rclone"
        guard FileManager.default.isExecutableFile(atPath: rclone) else { throw Late(description: "no rclone: Tests/run --all installs it") }
        try await withRealEtcd { endpoint, scratch in
            let port = try TestPorts.free()[0], metrics = try TestPorts.free()[0]
            try FileManager.default.createDirectory(atPath: scratch.file("remote"), withIntermediateDirectories: true)
            let remote: [String: String?] = [
                "RCLONE_CONFIG": scratch.file("rclone.conf"), "RCLONE_CONFIG_FAR_TYPE": "webdav", "RCLONE_CONFIG_FAR_URL": "http://127.0.0.1:\(port)",
                "RCLONE_CONFIG_FAR_VENDOR": "other", "RCLONE_RETRIES": "1", "RCLONE_LOW_LEVEL_RETRIES": "1",
            ]
            func serve() throws -> ChildProcess {
                try ChildProcess([rclone, "serve", "webdav", scratch.file("remote"), "--addr", "127.0.0.1:\(port)"], environment: remote, in: scratch)
            }
            var server = try serve()
            try Data((String(repeating: "5f", count: 32) + "\r\n").utf8).write(to: URL(fileURLWithPath: scratch.file("key")))
            chmod(scratch.file("key"), 0o600)
            let backup = Backup(scratch: scratch, place: ["--to", "rclone:far:etcd/prod", "--key-file", scratch.file("key")], environment: remote)
            let load = try Writers(endpoint, clients: 1)
            let run = try backup.start("run", "--endpoints", endpoint, "--delta-every", "1s", "--metrics", "127.0.0.1:\(metrics)")
            try await eventually("a proven backup\n\(run.errors)", seconds: 60) { run.errors.contains(": proven") }
            try await server.killNow()
            try await eventually("it is told\n\(run.errors)", seconds: 60) { run.errors.contains("changes cannot be written") }
            server = try serve()
            try await eventually("it catches up\n\(run.errors)", seconds: 90) { run.errors.contains("takes changes again") }
            let writes = await load.end(), last = writes.last!.revision
            try await eventually("everything is there", seconds: 60) { try await backup.reach() >= last }
            let curl = try ChildProcess(["curl", "-s", "http://127.0.0.1:\(metrics)/metrics"], in: scratch)
            _ = try await curl.exit()
            #expect(curl.output.contains("\nquarterdeck_backup_proven 1\n") && curl.output.contains("\nquarterdeck_backup_failing 0\n"))
            run.signal(SIGINT)
            #expect(try await run.exit() == 0)

            let first = try JSON(try await backup("list", "--json").output)[0]["fulls"][0]["revision"].number!
            try await backup("restore", "--output", scratch.file("all.db"))
            try await expectEveryRevision(scratch.file("all.db"), writes, from: first, through: last, in: scratch)
            #expect(try await backup("verify").output.contains(": proven"))
            // Without the key, and with another one.
            var stranger = backup
            stranger.place.removeLast(2)
            #expect(try await stranger("restore", "--output", scratch.file("no.db"), status: 1).errors.contains("give its key with --key-file"))
            try Data(String(repeating: "60", count: 32).utf8).write(to: URL(fileURLWithPath: scratch.file("key")))
            #expect(try await backup("restore", "--output", scratch.file("no.db"), status: 1).errors.contains("another key"))
            #expect(!FileManager.default.fileExists(atPath: scratch.file("no.db")))
            try await server.killNow()
        }
    }

    /// What `gunzip` makes of a plain backup is a snapshot for etcd's own tools.
    @Test func gunzipReadsAFullBackup() async throws {
        try await withRealEtcd { endpoint, scratch in
            let backup = Backup(scratch: scratch, place: ["--to", scratch.file("backups")])
            let client = try EtcdClient(endpoints: [endpoint])
            for n in 0..<50 { try await client.put("k\(n)", String(repeating: "v", count: 1_000)) }
            await client.close()
            let made = try JSON(try await backup("now", "--json", "--endpoints", endpoint).output)
            #expect(made["proof"].text == "proven")
            let file = scratch.file("backups/" + made["file"].text!)
            let shell = try ChildProcess(
                ["/bin/sh", "-c", "gunzip -c \"$0\" > \"$1\" && \"$2\" snapshot status \"$1\" -w json", file, scratch.file("plain.db"), EtcdTools.path("etcdutl")], in: scratch)
            #expect(try await shell.exit() == 0)
            #expect(try JSON(shell.output)["revision"].number == 51)
        }
    }
}
