import Base
import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckConnections
@testable import QuarterdeckModel
@testable import QuarterdeckSession
@testable import QuarterdeckTestProgram

extension Integration {
    /// `quarterdeck apply` on real processes: our own members and real etcd, under a writer.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct ApplyTests {}
}

/// A folder with a cluster's file. Members that `apply` starts outlive it, so that somebody else has to end them: a process that waits for the end of this one.
private final class Deployed: Sendable {
    let scratch: Scratch
    let base: Int
    private let guardian: Int32

    init() throws {
        scratch = try Scratch()
        base = try TestPorts.base(5)
        var ends: [Int32] = [-1, -1]
        guard pipe(&ends) == 0 else { throw Late(description: "pipe: \(errno)") }
        for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
        guardian = ends[1]
        let script = "cat >/dev/null; for f in \"$0\"/*.pid \"$0\"/*/*.pid; do [ -f \"$f\" ] && kill -KILL \"$(cat \"$f\")\"; done; rm -rf \"$0\""
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        // In a session of its own (POSIX_SPAWN_SETSID): what ends a whole group of processes leaves it.
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        posix_spawnattr_setflags(&attributes, 0x80)
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
        }
        posix_spawn_file_actions_adddup2(&actions, ends[0], 0)
        posix_spawn_file_actions_addopen(&actions, 1, "/dev/null", O_WRONLY, 0)
        posix_spawn_file_actions_addopen(&actions, 2, "/dev/null", O_WRONLY, 0)
        let words: [String] = ["/bin/sh", "-c", script, scratch.path]
        var arguments: [UnsafeMutablePointer<CChar>?] = words.map { strdup($0) } + [nil]
        defer { arguments.forEach { free($0) } }
        var pid: pid_t = 0
        guard posix_spawn(&pid, "/bin/sh", &actions, &attributes, &arguments, environ) == 0 else { throw Late(description: "no guardian") }
        close(ends[0])
    }

    deinit { close(guardian) }

    var endpoints: [String] { (0..<3).map { "127.0.0.1:\(base + 10 * $0)" } }

    func write(_ text: String) throws { try "name: dev\nbase-port: \(base)\n\(text)\n".write(toFile: scratch.file("dev.yaml"), atomically: true, encoding: .utf8) }

    func start(_ arguments: [String], environment: [String: String?] = [:]) throws -> ChildProcess {
        let environment = environment.merging(["XDG_STATE_HOME": scratch.file("state")]) { own, _ in own }
        return try ChildProcess([quarterdeck, "apply", scratch.file("dev.yaml")] + arguments, environment: environment, in: scratch)
    }

    /// What it did, as the actions of its steps.
    @discardableResult
    func apply(_ arguments: String..., environment: [String: String?] = [:]) async throws -> [String] {
        let process = try start(["--yes", "--json"] + arguments, environment: environment)
        let status = try await process.exit(seconds: 100)
        guard status == 0 else { throw Late(description: "apply: status \(status)\n\(process.errors)\(logs)") }
        let steps = try JSON(process.output)["steps"]
        return (0..<steps.count).compactMap { steps[$0]["action"].text }
    }

    /// That it does these steps, and no others.
    func expect(_ steps: [String], sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let done = try await apply()
        #expect(done == steps, sourceLocation: sourceLocation)
    }

    func pid(_ name: String) throws -> pid_t {
        let text = try String(contentsOfFile: scratch.file("dev.cluster/\(name).pid"), encoding: .utf8)
        return try #require(pid_t(text.trimmingCharacters(in: .whitespacesAndNewlines)))
    }

    func kill(_ name: String) async throws {
        let pid = try pid(name)
        Foundation.kill(pid, SIGKILL)
        try await eventually("the end of \(name)") { !Deployed.runs(pid) }
    }

    /// (A process that nobody waited for is there, and does not run.)
    static func runs(_ pid: pid_t) -> Bool { (try? String(contentsOfFile: "/proc/\(pid)/cmdline", encoding: .utf8))?.isEmpty == false }

    var logs: String {
        (1...5).compactMap { try? String(contentsOfFile: scratch.file("dev.cluster/n\($0).log"), encoding: .utf8) }.map { String($0.suffix(1_500)) }.joined(separator: "\n")
    }

    /// Ends the cluster as a person does, and sees that nothing is left of it.
    func delete(_ members: [String] = ["n1", "n2", "n3"]) async throws {
        let pids = try members.map(pid)
        let process = try start(["--delete", "--delete-data", "--yes"])
        #expect(try await process.exit() == 0, "\(process.errors)")
        #expect(!pids.contains(where: Deployed.runs))
        #expect(!FileManager.default.fileExists(atPath: scratch.file("dev.cluster/n1")))
    }
}

/// One writer on all endpoints, a write after the other. What it was told had failed is counted, and what was acknowledged must be there.
private final class Writer: Sendable {
    private let client: EtcdClient
    private let stopping = Counter()
    private let task: Task<(acknowledged: Int, failures: [String], longest: Duration), Never>
    let acknowledged = Counter()
    /// Its own: what an earlier one wrote stays.
    private let prefix = "load/\(UInt64.random(in: 0...(.max)))/"

    init(_ endpoints: [String]) throws {
        let client = try EtcdClient(configuration: ClientConfiguration(endpoints: endpoints.map { try Endpoint($0) }))
        let stopping = stopping, acknowledged = acknowledged, prefix = prefix
        self.client = client
        task = Task {
            var number = 0, failures: [String] = [], longest = Duration.zero
            while stopping.value == 0 {
                number += 1
                let start = ContinuousClock.now
                do {
                    _ = try await client.put("\(prefix)\(number)", "\(number)", options: CallOptions(timeout: .seconds(10)))
                    acknowledged.increment()
                } catch { failures.append("\(error)") }
                longest = max(longest, ContinuousClock.now - start)
                // A steady client, not a benchmark.
                try? await Task.sleep(for: .milliseconds(2))
            }
            return (acknowledged.value, failures, longest)
        }
    }

    func waitForMore(_ count: Int) async throws {
        let goal = acknowledged.value + count
        try await eventually("\(count) more writes") { acknowledged.value >= goal }
    }

    /// - Returns: why writes failed.
    func finish(_ what: String) async throws -> [String] {
        stopping.increment()
        let result = await task.value
        let kept = try await client.range(RangeQuery(.prefix(Key(prefix)), countOnly: true), options: CallOptions(timeout: .seconds(10))).count
        await client.close()
        #expect(kept >= result.acknowledged && kept <= result.acknowledged + result.failures.count, "\(kept) of \(result.acknowledged)")
        print("apply, \(what): \(result.acknowledged) writes, \(result.failures.count) failed \(result.failures), the longest took \(result.longest)")
        return result.failures
    }
}

extension Integration.ApplyTests {
    @Test func aClusterOfOurOwnGrowsIsRepairedAndChangedUnderLoad() async throws {
        let place = try Deployed()
        try place.write("members: 3")
        try await place.expect(["found"])
        try await place.expect([])
        let writer = try Writer(place.endpoints)
        try await writer.waitForMore(50)
        try place.write("members: 5")
        try await place.expect(["add", "join", "promote", "add", "join", "promote"])
        try place.write("members: 3")
        #expect(try await place.apply().filter { $0 == "remove" }.count == 2)
        // A change of flags in all of them, and then one that has lost its disk.
        try place.write("members: 3\nquota: 3GB")
        try await place.expect(["restart", "restart", "hand-over", "restart"])
        try await place.kill("n2")
        try FileManager.default.removeItem(atPath: place.scratch.file("dev.cluster/n2"))
        try await place.expect(["remove", "add", "join", "promote"])
        try await writer.waitForMore(50)
        let failures = try await writer.finish("own members grown, shrunk, restarted and one replaced")
        // A write that was under way on the member that ended may be lost for its client: one for each end, at most.
        #expect(failures.count <= 6, "\(failures)")
        try await place.delete()
    }

    @Test(.onPinnedEtcd) func etcdIsUpgradedAndAMemberReplacedUnderLoad() async throws {
        let place = try Deployed()
        let program = place.scratch.file("etcd")
        func install(_ release: EtcdRelease) throws {
            unlink(program)
            try FileManager.default.createSymbolicLink(atPath: program, withDestinationPath: try release.server())
        }
        let file = "members: 3\nprogram: ./etcd"
        try install(.v3_4)
        try place.write(file)
        try await place.expect(["found"])
        let client = try EtcdClient(endpoints: [place.endpoints.joined(separator: ",")])
        func versions() async throws -> Set<String> {
            var found: Set<String> = []
            for endpoint in place.endpoints { found.insert(try await client.status(of: Endpoint(endpoint)).version) }
            return found
        }
        let old = try await versions()
        #expect(old.count == 1 && old.first?.hasPrefix("3.4.") == true)
        var writer = try Writer(place.endpoints)
        try await writer.waitForMore(50)
        try install(.v3_5)
        try await place.expect(["snapshot", "restart", "restart", "hand-over", "restart"])
        let snapshots = try FileManager.default.contentsOfDirectory(atPath: place.scratch.file("dev.cluster")).filter { $0.hasPrefix("before-3.5-") }
        #expect(snapshots.count == 1 && snapshots[0].hasSuffix(".db"), "\(snapshots)")
        try await writer.waitForMore(50)
        var failures = try await writer.finish("etcd upgraded from 3.4 to 3.5")
        // One for each member that ended, and one that etcd drops while leadership moves.
        #expect(failures.count <= 4, "\(failures)")
        #expect(try await versions().first?.hasPrefix("3.5.") == true)

        // Only 3.4.32 and later can take over from 3.5.
        try install(.v3_4)
        let refused = try place.start(["--yes"])
        #expect(try await refused.exit() == 1 && refused.errors.contains("etcd can go back from 3.5 to 3.4.32 or later"), "\(refused.errors)")
        try install(.v3_5)

        writer = try Writer(place.endpoints)
        try await writer.waitForMore(50)
        try await place.kill("n3")
        try FileManager.default.removeItem(atPath: place.scratch.file("dev.cluster/n3"))
        try await place.expect(["remove", "add", "join", "promote"])
        try await writer.waitForMore(50)
        failures = try await writer.finish("a killed member of etcd replaced")
        // One was under way on n3. If n3 was the leader, etcd also loses the next one, which a follower forwards to it.
        #expect(failures.count <= 2, "\(failures)")
        await client.close()
        try await place.delete()
    }

    /// The program prints its version, and ends when it is to run: as etcd does with a flag or data that it refuses.
    @Test func aMemberThatDoesNotStartGetsItsOldProgramBack() async throws {
        let place = try Deployed(), program = place.scratch.file("etcd")
        try FileManager.default.createSymbolicLink(atPath: program, withDestinationPath: try EtcdRelease.v3_5.server())
        try place.write("members: 3\nprogram: ./etcd")
        try await place.expect(["found"])
        unlink(program)
        let broken = "#!/bin/sh\n[ \"$1\" = --version ] && { echo 'etcd Version: 3.5.33'; exit; }\necho 'this data directory is not for me'\nexit 1\n"
        try broken.write(toFile: program, atomically: true, encoding: .utf8)
        chmod(program, 0o755)
        let process = try place.start(["--yes"])
        #expect(try await process.exit(seconds: 100) == 1)
        #expect(process.errors.contains("this data directory is not for me") && process.errors.contains("runs again with its old program and flags"), "\(process.errors)")
        let client = try EtcdClient(endpoints: [place.endpoints.joined(separator: ",")])
        for endpoint in place.endpoints { #expect(try await client.status(of: Endpoint(endpoint)).leader != .none) }
        await client.close()
        try await place.delete()
    }

    /// Killed at moments that fall into every step, and always begun again.
    @Test func anApplyThatIsKilledGoesOn() async throws {
        let place = try Deployed()
        try place.write("members: 3")
        var kills = 0, states: Set<DeploymentProgress.State> = []
        // What the console shows of it.
        func look() {
            let folder = place.scratch.file("state/quarterdeck/deployments")
            let file = (try? FileManager.default.contentsOfDirectory(atPath: folder))?.first { $0.hasSuffix(".json") }
            if let progress = file.flatMap({ DeploymentFeed.read(folder + "/" + $0, at: Clock.now()) }) { states.insert(progress.state) }
        }
        func applyWithInterruptions() async throws {
            for delay in [60, 150, 250, 400, 550, 700, 1_000, 1_400] {
                let process = try place.start(["--yes"])
                let end = ContinuousClock.now + .milliseconds(delay)
                while process.status == nil, ContinuousClock.now < end { try await Task.sleep(for: .milliseconds(2)) }
                if process.status != nil { break }
                try await process.killNow()
                kills += 1
                look()
            }
            try await place.apply()
            look()
        }
        try await applyWithInterruptions()
        try place.write("members: 4\nquota: 3GB")
        try await applyWithInterruptions()
        #expect(kills >= 4 && states.contains(.interrupted) && !states.contains(.running), "\(kills) \(states)")
        let status = try place.start(["--status"])
        #expect(try await status.exit() == 0 && status.output.contains("is as the file says"), "\(status.output)")
        // One process for each member, whatever was cut off.
        let running = try FileManager.default.contentsOfDirectory(atPath: "/proc").compactMap { pid_t($0) }.filter { pid in
            (try? String(contentsOfFile: "/proc/\(pid)/cmdline", encoding: .utf8))?.contains("--data-dir=\(place.scratch.path)/") == true
        }
        #expect(Set(running) == Set(try ["n1", "n2", "n3", "n4"].map(place.pid)))
        try await place.delete(["n1", "n2", "n3", "n4"])
    }

    @Test func twoAtOnceAreRefused() async throws {
        let place = try Deployed()
        // Nobody leads for twenty seconds, and so long the first one waits.
        try place.write("members: 3\nprogram: \(try EtcdRelease.v3_5.server())\nflags: {initial-election-tick-advance: false}\nelection: 20s")
        let first = try place.start(["--yes"])
        try await eventually("a start\n\(first.errors)") { FileManager.default.fileExists(atPath: place.scratch.file("dev.cluster/n1.pid")) }
        let second = try place.start(["--yes"])
        #expect(try await second.exit() == 1 && second.errors.contains("another quarterdeck apply works on dev (process \(first.pid))"), "\(second.errors)")
        first.signal(SIGTERM)
        #expect(try await first.exit() == 128 + SIGTERM && first.errors.contains("stopped at step 1 of 1") && first.errors.contains("goes on from there"), "\(first.errors)")
        #expect(Deployed.runs(try place.pid("n1")), "what was started stays")
        try await place.delete()
    }

    @Test(arguments: [true, false]) func aNewClusterBeginsWithASnapshotAndWithUsers(isEtcd: Bool) async throws {
        let place = try Deployed()
        try await withRealEtcd { endpoint, scratch in
            try await Etcdctl([endpoint], scratch)("put", "/app/greeting", "hello")
            try await Etcdctl([endpoint], scratch)("snapshot", "save", place.scratch.file("backup.db"))
        }
        let program = isEtcd ? "program: " + (try EtcdRelease.v3_5.server()) : "quota: 3GB"
        var file = """
            members: 3
            \(program)
            snapshot: backup.db
            auth: on
            users:
              root: {password-command: echo secret}
            """
        let web = "\n  web: {password-command: echo web, roles: app}\nroles: {app: {read: /app/}}"
        try place.write(file + web)
        let canBump = try await place.start(["--dry-run"]).exit() != 1
        #expect(canBump || isEtcd)
        if !canBump { file = "bump-revision: 0\n" + file }
        try place.write(file + web)
        let steps = try await place.apply()
        #expect(steps.prefix(4) == ["restore", "restore", "restore", "found"] && steps.count == 4 + 7, "\(steps)")
        try await place.expect([])
        let etcdctl = Etcdctl(place.endpoints, place.scratch)
        #expect(try await etcdctl("--user", "web:web", "get", "/app/greeting").contains("hello"))
        #expect(try await etcdctl.run(["--user", "web:web", "put", "/app/greeting", "x"]).error.contains("permission denied"))
        let old = try await etcdctl.run(["--user", "web:web", "get", "/app/greeting", "--rev", "2"])
        #expect(old.error.contains("compacted") == canBump)

        try await etcdctl("--user", "root:secret", "user", "add", "by-hand:x")
        try place.write(file)
        #expect(try await place.apply().count == 2)
        let users = try await etcdctl("--user", "root:secret", "user", "list")
        #expect(users.split(separator: "\n") == ["by-hand", "root"])
        #expect(try await !etcdctl("--user", "root:secret", "role", "list").contains("app"))
        try await place.delete()
    }

    /// Only the last member lacks its tool, and the first is not restored either.
    @Test(.onPinnedEtcd) func aRestoreWithoutTheToolOfTheReleaseChangesNothing() async throws {
        let place = try Deployed()
        let newer = place.scratch.file("etcd")
        try "#!/bin/sh\necho 'etcd Version: 3.6.4'\n".write(toFile: newer, atomically: true, encoding: .utf8)
        chmod(newer, 0o755)
        try "".write(toFile: place.scratch.file("backup.db"), atomically: true, encoding: .utf8)
        let older = try EtcdRelease.v3_5.server()
        try place.write(
            "snapshot: backup.db\nbump-revision: 0\nmembers:\n  n1: {program: \(older)}\n  n2: {program: ./etcd}")
        let folder = URL(fileURLWithPath: older).deletingLastPathComponent().path
        let process = try place.start(["--yes"], environment: ["PATH": folder + ":/usr/bin:/bin"])
        #expect(try await process.exit() == 1)
        #expect(process.errors.contains("n2: restoring a snapshot for etcd 3.6 needs etcdutl 3.6"), "\(process.errors)")
        #expect(!FileManager.default.fileExists(atPath: place.scratch.file("dev.cluster/n1")))
    }

    /// There is no systemd here: a script does what it is asked to, and reads the unit for that.
    @Test func unitsAreStartedThroughSystemctl() async throws {
        let place = try Deployed()
        let folder = place.scratch.file("bin"), units = place.scratch.file("units")
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let script = """
            #!/bin/sh
            [ "$1" = --user ] && shift
            echo "$*" >>\(place.scratch.path)/calls
            for unit; do :; done
            pid=\(units)/$unit.pid
            case $1 in
            restart) eval "$(sed -n 's/^ExecStart=//p' "\(units)/$unit") >/dev/null 2>&1 </dev/null &"; echo $! >"$pid" ;;
            stop) kill "$(cat "$pid")" ;;
            show) echo "MainPID=$(cat "$pid" 2>/dev/null || echo 0)" ;;
            esac
            """
        try script.write(toFile: folder + "/systemctl", atomically: true, encoding: .utf8)
        chmod(folder + "/systemctl", 0o755)
        try "#!/bin/sh\necho Linger=yes\n".write(toFile: folder + "/loginctl", atomically: true, encoding: .utf8)
        chmod(folder + "/loginctl", 0o755)
        // As root, apply would add a user to this machine.
        try "#!/bin/sh\necho 1000\n".write(toFile: folder + "/id", atomically: true, encoding: .utf8)
        chmod(folder + "/id", 0o755)
        let environment = ["PATH": folder + ":/usr/bin:/bin"]
        try place.write("members: 1\nsystemd: \(units)")
        #expect(try await place.apply(environment: environment) == ["found"])
        #expect(try await place.apply(environment: environment) == [])
        let process = try place.start(["--delete", "--yes"], environment: environment)
        #expect(try await process.exit() == 0, "\(process.errors)")
        let calls = try String(contentsOfFile: place.scratch.file("calls"), encoding: .utf8).split(separator: "\n").filter { !$0.hasPrefix("show") }
        let unit = "quarterdeck-dev-n1.service"
        #expect(calls == ["daemon-reload", "enable \(unit)", "restart --no-block \(unit)", "stop --no-block \(unit)", "disable \(unit)", "daemon-reload"])
        #expect(!FileManager.default.fileExists(atPath: units + "/" + unit))
    }
}
