import Foundation
import QuarterdeckPlatform
import QuarterdeckProcesses
import QuarterdeckSystem
import QuarterdeckTestSupport
import Synchronization
import Testing
@testable import QuarterdeckMemberLogs
@testable import QuarterdeckModel
@testable import QuarterdeckPlayground
@testable import QuarterdeckSession

@Suite struct LogSourceTests {
    // MARK: As people write them

    @Test(
        arguments: [
            ("/var/log/etcd.log", nil, LogSource.Place.file("/var/log/etcd.log"), "etcd"),
            (" n1 = ~/logs/etcd one.log ", "n1", .file("~/logs/etcd one.log"), "n1"),
            ("./a b=c.log", nil, .file("./a b=c.log"), "a b=c"),
            ("n1=~/logs/etcd one.log", "n1", .file("~/logs/etcd one.log"), "n1"),
            ("/var/log/pods/kube-system_etcd-cp1_0f/etcd/0.log", nil, .file("/var/log/pods/kube-system_etcd-cp1_0f/etcd/0.log"), "etcd"),
            ("journald", nil, .journal(unit: "etcd"), "etcd"),
            ("n2=Journald:etcd2.service", "n2", .journal(unit: "etcd2.service"), "n2"),
            ("n2=command:ssh h journalctl -fu etcd --since='1 min ago'", "n2", .command("ssh h journalctl -fu etcd --since='1 min ago'"), "n2"),
        ] as [(String, String?, LogSource.Place, String)])
    func sources(text: String, given: String?, place: LogSource.Place, name: String) throws {
        let source = try LogSource(written: text)
        #expect(source == LogSource(givenName: given, place: place))
        #expect(source.name == name)
        #expect(try LogSource(written: source.written) == source)
    }

    @Test(arguments: ["", "  ", "n1=", "command:", "journald:", "journald:a b", "journald:--vacuum-size=1", "ssh host journalctl -fu etcd"])
    func whatIsNoSourceIsRefused(text: String) {
        #expect(throws: LogSource.Problem.self) { try LogSource(written: text) }
        #expect(LogSource.endedName(written: text) == (text == "n1=" ? "n1" : nil))
    }

    // MARK: What stands around a node's line

    private static let now = Moment(milliseconds: 5)
    private static let at = Moment(milliseconds: 1_635_856_201_123)
    private static let own = #"{"level":"warn","ts":"2021-11-02T12:30:01.123Z","caller":"rafthttp/stream.go:424","msg":"lost 8e9e05c52164694d"}"#

    private func line(_ text: String) -> LogLine? {
        var reader = SourceLineReader(name: "n1")
        return reader.line(text, names: [0x8e9e_05c5_2164_694d: "n2"], now: Self.now)
    }

    private static func json(_ text: String) -> String {
        "\"" + text.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"").replacing("\n", with: "\\n") + "\""
    }

    @Test(arguments: [
        own,
        "2021-11-02T12:30:09.123456789Z stderr F \(own)",
        #"{"log":\#(json(own + "\n")),"stream":"stderr","time":"2021-11-02T12:30:09.1Z"}"#,
        #"{"PRIORITY":"6","__REALTIME_TIMESTAMP":"1635856209123456","MESSAGE":\#(json(own)),"_PID":"7"}"#,
        "Nov  2 12:30:09 host1 etcd[812]: \(own)",
        "2021-11-02T12:30:09+0000 host1 etcd[812]: \(own)",
    ])
    func theNodesOwnLineCounts(text: String) {
        #expect(line(text) == LogLine(at: Self.at, node: 0, level: .warning, part: "rafthttp", text: "lost n2", source: "n1"))
    }

    @Test func theTimeOfWhatIsAroundServesWhereTheLineHasNone() {
        #expect(
            line(#"{"__REALTIME_TIMESTAMP":"1635856201123456","PRIORITY":"3","MESSAGE":"cannot start"}"#)
                == LogLine(at: Self.at, node: 0, level: .error, part: "process", text: "cannot start", source: "n1"))
        #expect(line(#"{"__REALTIME_TIMESTAMP":"1635856201123456","PRIORITY":"6","MESSAGE":[104,105,255]}"#)?.text == "hi\u{fffd}")
        #expect(line("2021-11-02T12:30:01.123Z stdout F hello")?.at == Self.at)
    }

    @Test func theTextOfOldReleases() throws {
        let found = try #require(line("2021-11-02 12:30:01.123456 W | etcdserver: read-only range took too long"))
        #expect(found.level == .warning && found.part == "etcdserver" && found.text == "read-only range took too long")
        var parts = tm()
        var seconds = time_t(found.at.milliseconds / 1_000)
        localtime_r(&seconds, &parts)
        #expect([parts.tm_year, parts.tm_mon, parts.tm_mday, parts.tm_hour, parts.tm_min, parts.tm_sec] == [121, 10, 2, 12, 30, 1])
    }

    /// A crash has no times: it happened when the last line was written, not when somebody looks.
    @Test func whatHasNoTimeHasThatOfTheLineBefore() {
        var reader = SourceLineReader(name: "n1")
        #expect(reader.line(Self.own, names: [:], now: Self.now)?.at == Self.at)
        let crash = reader.line("panic: runtime error", names: [:], now: Self.now)
        #expect(crash?.at == Self.at && crash?.level == .critical)
        #expect(reader.line("   ", names: [:], now: Self.now) == nil)
    }

    @Test(arguments: [(["a"], 0xa), (["a", "b"], 0xb), (["a", "b", "a"], 0), (["a", "b", "a", "a"], 0)])
    func anUnnamedLineOfAMixedLogHasNoWriter(writers: [String], expected: Int) {
        var reader = SourceLineReader(name: "all")
        func record(_ fields: String) -> String { #"{"level":"warn","ts":"2021-11-02T12:30:01.123Z",\#(fields)}"# }
        for id in writers {
            _ = reader.line(record(#""msg":"lost a peer","local-member-id":"\#(id)""#), names: [:], now: Self.now)
        }
        let line = reader.line(record(#""msg":"slow fdatasync","took":"3s""#), names: [:], now: Self.now)
        #expect(line?.consensus.first?.writer.rawValue ?? 0 == UInt64(expected))
    }

    @Test func aSourceThatBeginsAnewTellsNothingTwice() {
        var reader = SourceLineReader(name: "n1")
        func own(_ second: Int) -> String { #"{"level":"info","ts":"2021-11-02T12:30:0\#(second)Z","msg":"line \#(second)"}"# }
        let first = (1...3).compactMap { reader.line(own($0), names: [:], now: Self.now)?.text }
        reader.beginAnew()
        let second = [own(2), "panic: of 2", own(3), own(4), "panic: of 4", own(4)].compactMap { reader.line($0, names: [:], now: Self.now)?.text }
        #expect(first == ["line 1", "line 2", "line 3"])
        #expect(second == ["line 4", "panic: of 4", "line 4"])
    }

    // MARK: With the programs

    private static func folder() throws -> String {
        let path = NSTemporaryDirectory() + "logs-\(UUID().uuidString)"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        return path
    }

    @Test func aFileIsFollowedFromItsLastLinesOverItsRotation() async throws {
        let folder = try Self.folder()
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let path = folder + "/etcd.log"
        try (1...500).map { "old \($0)\n" }.joined().write(toFile: path, atomically: false, encoding: .utf8)
        let heard = Mutex<[String]>([])
        let tasks = TaskTree.started()
        let follower = LogFollower(LogFunnel(limit: 10_000) { lines in heard.withLock { $0 += lines.map(\.text) } }, retries: SleepGroup(), in: tasks) { [:] }
        #expect(follower.follow(try LogSource(written: path)) == nil)
        try await eventually("the last lines") { heard.withLock { $0.last } == "old 500" }
        #expect(heard.withLock { $0.count } == 400)
        try FileManager.default.moveItem(atPath: path, toPath: path + ".1")
        try "new 1\n".write(toFile: path, atomically: false, encoding: .utf8)
        try await eventually("the new file's line") { heard.withLock { $0.contains("new 1") } }
        #expect(follower.end("etcd") && !follower.end("etcd"))
        await tasks.stop()
    }

    @Test func aContainersNextFileIsFollowed() async throws {
        let folder = try Self.folder()
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let heard = Mutex<[String]>([])
        let tasks = TaskTree.started()
        let funnel = LogFunnel { lines in heard.withLock { $0 += lines.map(\.text) } }
        let follower = LogFollower(funnel, retries: SleepGroup(), in: tasks) { [1: "n1"] }
        for run in 0...1 {
            let line = "2021-11-02T12:30:0\(run)Z stderr F run \(run)\n"
            try line.write(toFile: folder + "/\(run).log", atomically: true, encoding: .utf8)
            if run == 0 { #expect(follower.follow(try LogSource(written: folder)) == nil) }
            try await eventually("run \(run)") { heard.withLock { $0.last } == "run \(run)" }
        }
        await tasks.stop()
    }

    /// A killed console closes its pipes, and the reaper ends the program then. The test closes that pipe itself.
    @Test func aQuietCommandEndsWhenTheConsoleIsKilled() async throws {
        let heard = Mutex<[String]>([])
        let tasks = TaskTree.started()
        let funnel = LogFunnel { lines in heard.withLock { $0 += lines.map(\.text) } }
        let follower = LogFollower(funnel, retries: SleepGroup(), in: tasks) { [:] }
        #expect(follower.follow(try LogSource(written: "a=command:echo $$; exec sleep 600")) == nil)
        func reaper() -> pid_t? {
            guard let child = heard.withLock({ $0.first }) else { return nil }
            return ProcessTree.descendants(of: getpid()).first {
                ProcFile.text("/proc/\($0)/cmdline")?.hasSuffix("\0\(child)\0") == true
            }
        }
        func target(_ path: String) -> String? { try? FileManager.default.destinationOfSymbolicLink(atPath: path) }
        try await eventually("the reaper") { reaper() != nil }
        let pipe = try #require(reaper().flatMap { target("/proc/\($0)/fd/0") })
        let ends = ProcFile.names(in: "/proc/self/fd").filter { target("/proc/self/fd/" + $0) == pipe }
        let ours = ends.compactMap { Int32($0) }.first { fcntl($0, F_GETFL) & O_ACCMODE == O_WRONLY }
        // The descriptor stays open for its owner, who closes it later.
        let null = open("/dev/null", O_WRONLY | O_CLOEXEC)
        dup2(null, try #require(ours))
        close(null)
        try await eventually("its end") { heard.withLock { $0.contains { $0.contains("signal \(SIGTERM)") } } }
        await tasks.stop()
    }

    @Test func theUsersLanguageDoesNotReachTheProgramsThatReadLogs() {
        let variables = LogFollower.untranslated(["LANGUAGE": "de", "LC_ALL": "de_DE.UTF-8", "PATH": "/bin"])
        #expect(variables == ["LC_ALL": "C.UTF-8", "PATH": "/bin"])
    }

    @Test func whatIsMissingIsSaidAndEndedCommandsBeginAgain() async throws {
        let folder = try Self.folder()
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let heard = Mutex<[LogLine]>([])
        let retries = SleepGroup()
        let tasks = TaskTree.started()
        let follower = LogFollower(LogFunnel(limit: 10_000) { lines in heard.withLock { $0 += lines } }, retries: retries, in: tasks) { [:] }
        #expect(follower.follow(try LogSource(written: folder)) != nil)
        #expect(follower.follow(try LogSource(written: "a=\(folder)/none.log")) == nil)
        #expect(follower.follow(try LogSource(written: "b=command:echo again; exit 3")) == nil)
        #expect(follower.follow(try LogSource(written: "c=command:echo once")) == nil)
        try await eventually("the missing file") { heard.withLock { $0.contains { $0.source == "a" && $0.text.contains("No such file") } } }
        try await eventually("the failure") { heard.withLock { $0.contains { $0.source == "b" && $0.text.contains("exit 3") } } }
        try await eventually("another start") {
            retries.wakeAll()
            return heard.withLock { $0.count { $0.text == "again" } } > 1
        }
        try await eventually("a good end") { heard.withLock { $0.contains { $0.source == "c" && $0.text.contains("has ended") } } }
        // `kubectl logs -f` ends well when its container does.
        try await eventually("another start after that") {
            retries.wakeAll()
            return heard.withLock { $0.count { $0.text == "once" } } > 1
        }
        await tasks.stop()
    }
}
