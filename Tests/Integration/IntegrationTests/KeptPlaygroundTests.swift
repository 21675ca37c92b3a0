import Foundation
import QuarterdeckProcesses
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// A playground on data that it did not make itself, or made on another day.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct KeptPlaygroundTests {}
}

extension Integration.KeptPlaygroundTests {
    private static let enableLogins =
        "etcdctl user add root:pw; etcdctl user grant-role root root; etcdctl auth enable"

    private func run(_ flags: [String], _ script: String = "true", in scratch: Scratch) async throws
        -> (status: Int32, output: String, errors: String)
    {
        let patient = "export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s\n"
        let (status, process) = try await scratch.runQuarterdeck(
            ["playground"] + flags + ["--", "sh", "-ec", patient + script])
        return (status, process.output, process.errors)
    }

    @discardableResult
    private func output(_ flags: [String], _ script: String, in scratch: Scratch) async throws -> String {
        let result = try await run(flags, script, in: scratch)
        try #require(result.status == 0, "\(flags): \(result.output)\(result.errors)")
        return result.output
    }

    private func new(_ nodes: Int) throws -> [String] {
        ["--nodes", "\(nodes)", "--base-port", "\(try TestPorts.base(nodes))"]
    }

    private func write(_ text: String, to name: String, in scratch: Scratch) throws {
        try Data(text.utf8).write(to: URL(fileURLWithPath: scratch.file(name)))
    }

    // MARK: Directories

    @Test(arguments: ["embedded", "etcd"])
    func aDirectoryWithoutALayoutOpensWithoutFlags(engine: String) async throws {
        let scratch = try Scratch()
        let script = "echo $ETCDCTL_ENDPOINTS $ETCDCTL_USER; etcdctl get a"
        let flags = try new(3) + ["--engine", engine, "--tls", "--auth", "--data-dir", "d"]
        let first = try await output(flags, "etcdctl put a b >&2; " + script, in: scratch)
        try FileManager.default.removeItem(atPath: scratch.file("d/layout.json"))
        let refused = try await run(["--data-dir", "d", "--nodes", "5"], in: scratch)
        #expect(refused.status == 64 && refused.errors.contains("--nodes 5 contradicts"), "\(refused.errors)")
        #expect(try await output(["--data-dir", "d"], script, in: scratch) == first)
    }

    @Test(arguments: ["embedded", "process", "etcd"])
    func aDirectoryRemembersTheFlagsOfEtcdUntilOthersAreGiven(engine: String) async throws {
        let scratch = try Scratch()
        let large = "{ echo; seq -f 'put %g x' 500; echo; echo; } | etcdctl txn | grep -c OK"
        try write("name: mine\nmax-txn-ops: 500\n", to: "etcd.yml", in: scratch)
        let flags = try new(1) + ["--engine", engine, "--data-dir", "d", "--etcd-flags", "--config-file etcd.yml"]
        #expect(try await output(flags, large, in: scratch) == "500\n")
        try FileManager.default.removeItem(atPath: scratch.file("etcd.yml"))
        let refused = try await run(["--data-dir", "d", "--etcd-flags", "--max-txn-ops many"], in: scratch)
        #expect(refused.status == 64 && refused.errors.contains("--max-txn-ops"), "\(refused.errors)")
        #expect(try await output(["--data-dir", "d"], large, in: scratch) == "500\n")
        let errors = try await run(["--data-dir", "d", "--etcd-flags", ""], large, in: scratch).errors
        #expect(errors.contains("no longer have --max-txn-ops=500") && errors.contains("too many operations"))
    }

    @Test func theNodesCountMoreThanTheLayoutOfAnotherPlayground() async throws {
        let scratch = try Scratch()
        for name in ["d", "other"] {
            try await output(new(1) + ["--data-dir", name], "etcdctl put a \(name)", in: scratch)
        }
        try #require(rename(scratch.file("other/layout.json"), scratch.file("d/layout.json")) == 0)
        #expect(try await output(["--data-dir", "d"], "etcdctl get a", in: scratch) == "a\nd\n")
    }

    /// The stuck disk holds the restore after the new data are in place.
    @Test func aKillDuringARestoreLeavesTheEarlierData() async throws {
        let scratch = try Scratch()
        let script = """
            etcdctl put a b
            quarterdeck fault disk n1 stuck
            quarterdeck fault restore snapshot &
            until [ -e d/n1.old -a -e d/n1 ]; do sleep 0.05; done
            touch killable
            wait
            """
        let first = try scratch.startQuarterdeck(
            ["playground", "--data-dir", "d"] + new(1) + ["--", "sh", "-ec", script])
        try await eventually("the restore", seconds: 120) { access(scratch.file("killable"), F_OK) == 0 }
        first.signal(SIGKILL)
        _ = try await first.exit(seconds: 120)
        let second = try await run(["--data-dir", "d"], "etcdctl get a", in: scratch)
        #expect(second.output == "a\nb\n" && second.errors.contains("a restore did not finish"), "\(second.errors)")
    }

    @Test func aNodeThatLostItsDataDoesNotBeginAgain() async throws {
        let scratch = try Scratch()
        let listed = "until [ $(etcdctl member list | grep -c 'http.*http') = 3 ]; do sleep 0.1; done; etcdctl put a b"
        try await output(new(3) + ["--data-dir", "d"], listed, in: scratch)
        try FileManager.default.removeItem(atPath: scratch.file("d/n1"))
        let second = try await run(["--data-dir", "d"], "etcdctl get a", in: scratch)
        #expect(second.output == "a\nb\n" && second.errors.contains("the data of n1 are missing"), "\(second.errors)")
        #expect(!FileManager.default.fileExists(atPath: scratch.file("d/n1")))
    }

    @Test(arguments: [
        "credentials/ca.crt", "credentials/server.crt", "credentials/server.key", "credentials/client.key",
        "layout.json", "n1/notes", "n1.old/notes", "unfinished/n2/notes",
    ])
    func aFileOfTheUserStopsTheStart(name: String) async throws {
        let scratch = try Scratch()
        let file = URL(fileURLWithPath: scratch.file("d/" + name))
        try FileManager.default.createDirectory(at: file.deletingLastPathComponent(), withIntermediateDirectories: true)
        try write("mine", to: "d/" + name, in: scratch)
        let before = try FileManager.default.subpathsOfDirectory(atPath: scratch.file("d")).sorted()
        let refused = try await run(new(1) + ["--data-dir", "d", "--tls"], in: scratch)
        #expect(refused.status == 1 && refused.errors.contains("Move them away"), "\(refused.errors)")
        #expect(try FileManager.default.subpathsOfDirectory(atPath: scratch.file("d")).sorted() == before)
        #expect(try String(contentsOf: file, encoding: .utf8) == "mine")
    }

    @Test(arguments: [[], ["--leases"], ["--no-leases"]]) func keysWithALeaseAreCounted(flags: [String]) async throws {
        let scratch = try Scratch()
        try write(#"{"key":"/a","value":"1","lease":"7b","lease_ttl":600}"# + "\n", to: "keys.jsonl", in: scratch)
        let result = try await run(new(1) + ["--from", "keys.jsonl"] + flags, in: scratch)
        let note =
            flags == ["--no-leases"] ? "1 key had a lease, and will be permanent" : "1 key with a lease will expire"
        #expect(result.status == 0 && result.errors.contains(note), "\(result.errors)")
    }

    @Test func onlyOurOwnCertificatesAreMadeAgain() async throws {
        let scratch = try Scratch()
        let interrupt = "etcdctl put a b; rm d/credentials/client.key"
        try await output(new(1) + ["--data-dir", "d", "--tls"], interrupt, in: scratch)
        let replace = "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout server.key -out server.crt"
        try await output(["--data-dir", "d"], "\(interrupt); cd d/credentials; \(replace)", in: scratch)
        let refused = try await run(["--data-dir", "d"], in: scratch)
        #expect(refused.status == 1 && refused.errors.contains(": server.crt, server.key."), "\(refused.errors)")
    }

    @Test func theFaultsOfAKilledPlaygroundEndAtItsNextStart() async throws {
        let scratch = try Scratch()
        let faults = """
            for key in /stolen /mine; do etcdctl put $key x --lease $(etcdctl lease grant 600 | cut -d' ' -f2); done
            quarterdeck fault steal lock /stolen
            quarterdeck fault fill quota
            echo faults are on
            exec sleep 600
            """
        let killed = try scratch.startQuarterdeck(
            ["playground", "--data-dir", "d"] + new(1) + ["--", "sh", "-ec", faults])
        try await eventually("the faults: \(killed.errors)", seconds: 120) { killed.output.contains("faults are on") }
        try await killed.killNow()
        let list = "etcdctl alarm list; etcdctl get / --prefix"
        let script = "\(list); quarterdeck fault reset data >&2; \(list)"
        #expect(try await output(["--data-dir", "d"], script, in: scratch) == "/mine\nx\n/mine\nx\n")
    }

    @Test func anAlarmOfAnotherCauseStaysUntilAReset() async throws {
        let scratch = try Scratch()
        // The snapshot brings the alarm. The lease makes the reset restore a snapshot.
        let first = """
            etcdctl lease grant 600
            quarterdeck fault fill quota
            ETCDCTL_ENDPOINTS=${ETCDCTL_ENDPOINTS%%,*} etcdctl snapshot save snapshot
            """
        let flags = try new(1)
        try await output(flags, first, in: scratch)
        let second = "etcdctl alarm list | grep -c NOSPACE; quarterdeck fault reset data >&2; etcdctl alarm list"
        #expect(try await output(flags + ["--from", "snapshot", "--data-dir", "d"], second, in: scratch) == "1\n")
    }

    @Test func aVoterThatTheQuorumNeedsIsNamed() async throws {
        let scratch = try Scratch()
        let port = try TestPorts.base(2)
        let peer = "http://127.0.0.1:\(port + 11)"
        try await output(
            ["--nodes", "1", "--base-port", "\(port)", "--data-dir", "d"], "etcdctl member add x --peer-urls \(peer)",
            in: scratch)
        let second = try await run(["--data-dir", "d"], in: scratch)
        #expect(second.status == 1 && second.errors.contains("no quorum") && second.errors.contains(peer))
    }

    @Test func theQuestionAtQuittingKeepsTheData() async throws {
        let console = try PlaygroundConsole(nodes: 3, more: ["--auth"], environment: ["XDG_STATE_HOME": ""])
        let scratch = console.scratch
        try console.terminal.wait("a leader", seconds: 120) { $0.leaderRow != nil }
        let temporary = try #require(console.dataDirectories.first)
        let password = try String(
            contentsOfFile: "\(console.temporary)/\(temporary)/credentials/password", encoding: .utf8)
        let login = "root:" + password.prefix { $0 != "\n" }
        _ = try await Etcdctl(console.endpoints, scratch)(
            "--dial-timeout", "60s", "--command-timeout", "60s", "--user", login, "put", "a", "b")
        console.terminal.send("q")
        try console.terminal.wait(for: "k keep data")
        console.terminal.send("k")
        #expect(try console.terminal.waitForExit(seconds: 120) == 0 && console.dataDirectories.isEmpty)
        let line = try #require(console.terminal.screen.line(with: "playground --data-dir"))
        let again = try ChildProcess(
            ["sh", "-c", line + " -- etcdctl --dial-timeout 60s --command-timeout 60s get a"],
            environment: scratch.scriptEnvironment(), in: scratch)
        #expect(try await again.exit(seconds: 240) == 0 && again.output == "a\nb\n", "\(line): \(again.errors)")
    }

    @Test func dataThatACleanerHasRemovedAreNotCalledKept() async throws {
        let console = try PlaygroundConsole(nodes: 3, environment: ["XDG_STATE_HOME": ""])
        try console.terminal.wait("a leader", seconds: 120) { $0.leaderRow != nil }
        let temporary = console.temporary + "/" + (try #require(console.dataDirectories.first))
        for node in ["n1", "n2", "n3"] { try FileManager.default.removeItem(atPath: "\(temporary)/\(node)") }
        console.terminal.send("q")
        try console.terminal.wait(for: "k keep data")
        console.terminal.send("k")
        #expect(try console.terminal.waitForExit(seconds: 120) == 1)
        #expect(console.terminal.screen.text.contains("could not be kept"), "\(console.terminal.screen.text)")
    }

    // MARK: Users

    @Test(arguments: ["embedded", "process", "etcd"])
    func theLeaderIsKnownWithoutALogin(engine: String) async throws {
        let scratch = try Scratch()
        let checks = """
            etcdctl --user root:pw get a
            etcdctl get a 2>&1 | grep -o 'user name is empty' | tail -1
            port=$(etcdctl --user root:pw endpoint status | grep 'true, false' | cut -d, -f1)
            name=$(etcdctl --user root:pw member list | grep $port | cut -d' ' -f3 | tr -d ,)
            test "$(quarterdeck fault kill leader)" = "$name killed"
            """
        let save = "ETCDCTL_ENDPOINTS=${ETCDCTL_ENDPOINTS%%,*} etcdctl --user root:pw snapshot save snapshot"
        let first = "(etcdctl put a b; \(Self.enableLogins); \(save)) >&2\n" + checks
        for (flags, script) in [
            ([], first), (["--from", "snapshot"], checks), (["--from", "snapshot", "--auth"], checks),
        ] {
            let printed = try await output(new(3) + ["--engine", engine] + flags, script, in: scratch)
            #expect(printed == "a\nb\nuser name is empty\n", "\(flags)")
        }
    }

    @Test func theConsoleNamesTheLeaderWithoutALogin() async throws {
        let scratch = try Scratch()
        let port = try TestPorts.base(3)
        try await output(["--base-port", "\(port)", "--data-dir", "d"], Self.enableLogins, in: scratch)
        let terminal = try PseudoTerminal(
            [quarterdeck, "playground", "--data-dir", scratch.file("d")],
            environment: scratch.scriptEnvironment().compactMapValues(\.self))
        try terminal.wait("the headline", seconds: 120) { $0.leaderRow != nil && $0.text.contains("Healthy.") }
        terminal.signal(SIGTERM)
        _ = try terminal.waitForExit(seconds: 120)
    }

    @Test func whatNeedsRootNamesTheLoginAsItsCause() async throws {
        let scratch = try Scratch()
        try await output(new(1) + ["--data-dir", "d"], Self.enableLogins, in: scratch)
        let reset = try await run(["--data-dir", "d"], "quarterdeck fault reset data", in: scratch)
        #expect(reset.errors.contains("data are unchanged") && reset.errors.contains("auth disable"), "\(reset.errors)")
        let sample = try await run(["--data-dir", "d", "--sample"], in: scratch)
        #expect(sample.status == 1 && sample.errors.contains("their own users"), "\(sample.errors)")
    }

    // MARK: --from

    @Test func aCompressedSourceIsAdvisedToComeThroughAPipe() async throws {
        let scratch = try Scratch()
        try Data([0x1f, 0x8b, 8, 0]).write(to: URL(fileURLWithPath: scratch.file("keys.yaml.gz")))
        let refused = try await run(new(1) + ["--from", "keys.yaml.gz"], in: scratch)
        #expect(refused.errors.contains("| quarterdeck playground --from -"), "\(refused.errors)")
    }

    /// Each source is refused with advice, and the advised flag makes it work.
    @Test func theAdviceOfFromCanBeFollowed() async throws {
        let scratch = try Scratch()
        try FileManager.default.createDirectory(atPath: scratch.file("tree"), withIntermediateDirectories: false)
        try write("hello", to: "tree/a", in: scratch)
        try write("/a: aGVsbG8=\n", to: "encoded", in: scratch)
        try write("/a\nhello\n", to: "pairs", in: scratch)
        try write("/a: hello\n/large: \(String(repeating: "-x", count: 800_000))\n", to: "large", in: scratch)
        try await output(
            new(1), "etcdctl put /a hello; etcdctl snapshot save whole; head -c -32 whole >db", in: scratch)
        let cases = [
            ["tree", "--below", "/"], ["encoded", "--encoding", "base64-values"], ["pairs", "--format", "pairs"],
            ["large", "--max-request-bytes", "2000000"], ["db", "--skip-hash-check"],
        ]
        for words in cases {
            let flags = try new(1) + ["--data-dir", "of-\(words[0])", "--from"]
            let refused = try await run(flags + [words[0]], in: scratch)
            #expect(refused.status == 1 && refused.errors.contains(words[1]), "\(words): \(refused.errors)")
            #expect(try await output(flags + words, "etcdctl get /a", in: scratch) == "/a\nhello\n", "\(words)")
        }
    }

    @Test func aUserOfOnePrefixCanNameIt() async throws {
        let scratch = try Scratch()
        let port = try TestPorts.base(2)
        let inner =
            "quarterdeck playground --nodes 1 --base-port \(port + 10) --from-user ann:pw --from 127.0.0.1:\(port)"
        let script = """
            (etcdctl put /app/a 1; etcdctl put /other 2; etcdctl user add ann:pw; etcdctl role add r
            etcdctl role grant-permission r read /app/ --prefix; etcdctl user grant-role ann r
            \(Self.enableLogins)) >&2
            \(inner) -- true 2>&1 | grep -o -e '--keys /app/'
            \(inner) --keys /app/ --map /app/=/test/ -- etcdctl get / --prefix
            """
        let printed = try await output(["--nodes", "1", "--base-port", "\(port)"], script, in: scratch)
        #expect(printed == "--keys /app/\n/test/a\n1\n")
    }
}
