import Client
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

/// Real etcd whose members can be killed and started again on their data.
final class EtcdCluster {
    let scratch: Scratch
    let clientPorts: [Int]
    private let peerPorts: [Int]
    private let extra: [String]
    private let release: EtcdRelease
    private var processes: [ChildProcess?]

    init(_ count: Int, _ release: EtcdRelease = .v3_5, extra: [String] = []) throws {
        self.release = release
        scratch = try Scratch()
        let ports = try TestPorts.free(2 * count)
        (clientPorts, peerPorts) = (Array(ports[..<count]), Array(ports[count...]))
        self.extra = extra
        processes = Array(repeating: nil, count: count)
        for member in 0..<count { try start(member) }
    }

    var endpoints: [String] { clientPorts.map { "127.0.0.1:\($0)" } }
    var etcdctl: Etcdctl { Etcdctl(endpoints, scratch, release) }

    func start(_ member: Int) throws {
        let peers = peerPorts.enumerated().map { "n\($0 + 1)=http://127.0.0.1:\($1)" }.joined(separator: ",")
        let client = "http://127.0.0.1:\(clientPorts[member])", peer = "http://127.0.0.1:\(peerPorts[member])"
        processes[member] = try ChildProcess(
            [
                release.server(), "--name", "n\(member + 1)", "--data-dir", scratch.file("etcd-\(member)"), "--listen-client-urls", client,
                "--advertise-client-urls", client, "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", peers,
                "--log-level", "error", "--unsafe-no-fsync",
            ] + extra, in: scratch)
    }

    func kill(_ member: Int) async throws { try await processes[member]?.killNow() }
    func signal(_ member: Int, _ signal: Int32) { processes[member]?.signal(signal) }

    func waitUntilItServes(_ credentials: [String] = []) async throws {
        try await eventually("an answer of etcd") { try await etcdctl.run(credentials + ["get", "x"]).status == 0 }
    }

    /// root, and `web`, who may read and write /app/web/ and the one key /app/one.
    func protect() async throws {
        for line in [
            ["user", "add", "root:secret"], ["user", "grant-role", "root", "root"], ["role", "add", "web"],
            ["role", "grant-permission", "web", "readwrite", "/app/web/", "--prefix"], ["role", "grant-permission", "web", "readwrite", "/app/one"],
            ["user", "add", "web:secret"], ["user", "grant-role", "web", "web"], ["auth", "enable"],
        ] {
            let result = try await etcdctl.run(line)
            #expect(result.status == 0, "\(line): \(result.errors)")
        }
    }
}

func withEtcd(_ count: Int = 1, _ release: EtcdRelease = .v3_5, extra: [String] = [], _ body: (EtcdCluster) async throws -> Void) async throws {
    let cluster = try EtcdCluster(count, release, extra: extra)
    try await cluster.waitUntilItServes()
    try await body(cluster)
    for member in 0..<count { try await cluster.kill(member) }
}

extension Integration {
    /// The console while real etcd has its troubles, and after them.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct ConsoleRecoveryTests {
        private func attach(_ cluster: EtcdCluster, _ more: [String] = []) throws -> PseudoTerminal {
            try PseudoTerminal([quarterdeck, "attach", cluster.endpoints.joined(separator: ",")] + more, environment: ["HOME": cluster.scratch.path])
        }

        private func go(to key: String, _ terminal: PseudoTerminal) throws {
            terminal.send(":")
            try terminal.wait(for: "Menu")
            terminal.send("go \(key)")
            try terminal.wait(for: "▸      go \(key)")
            terminal.send(.enter)
        }

        private func end(_ terminal: PseudoTerminal) throws {
            terminal.signal(SIGTERM)
            #expect(try terminal.waitForExit(seconds: 20) == 128 + SIGTERM)
        }

        /// The characters that are typed after a refusal must not become commands.
        @Test func aWrongPasswordCanBeTypedAgain() async throws {
            try await withEtcd { cluster in
                try await cluster.etcdctl("put", "there", "x")
                try await cluster.protect()
                let terminal = try attach(cluster, ["--user", "root:wrong"])
                try terminal.wait("the refusal", seconds: 30) { $0.text.contains("Log in as root") && $0.text.contains("invalid user ID or password") }
                terminal.send("secret\r")
                try terminal.wait("the login", seconds: 30) {
                    $0.leaderRow == "n1" && !$0.text.contains("Log in as root")
                }
                terminal.send("2")
                try terminal.wait("its keys") { $0.line(with: "there") != nil }
                try end(terminal)
            }
        }

        @Test func treeAndWatchesGoOnAfterARollingRestartWithAPassword() async throws {
            try await withEtcd(3) { cluster in
                try await cluster.etcdctl("put", "before", "x")
                try await cluster.protect()
                let root = ["--user", "root:secret"]
                let terminal = try attach(cluster, ["--user", "root:secret"])
                terminal.send("2")
                try terminal.wait("the tree, followed", seconds: 30) { $0.line(with: "before") != nil && $0.text.contains("◷ live") }
                terminal.send("3a\u{15}^w/\r")
                try terminal.wait("a live watch") { $0.text.contains("w/*") && $0.text.contains("◷ live") }
                for member in 0..<3 {
                    try await cluster.kill(member)
                    try cluster.start(member)
                    try await cluster.waitUntilItServes(root)
                }
                _ = try await cluster.etcdctl.run(root + ["put", "w/after", "told"])
                try terminal.wait("what happened after it, in the watch", seconds: 45) { $0.text.contains("w/after") && $0.text.contains("told") }
                terminal.send("2")
                try terminal.wait("the tree again") { $0.line(with: "before") != nil }
                _ = try await cluster.etcdctl.run(root + ["put", "later", "x"])
                try terminal.wait("a key that is put after it", seconds: 45) { $0.line(with: "later") != nil && $0.text.contains("◷ live") }
                try end(terminal)
            }
        }

        @Test func aWatchTellsAnEndedLeaseFromADeletion() async throws {
            try await withEtcd(1) { cluster in
                try await cluster.etcdctl("put", "w/route", #"{"uri":"/","status":1}"#)
                let terminal = try attach(cluster)
                terminal.send("3")
                try terminal.wait("the offered prefix", seconds: 30) { $0.text.contains("w/*") }
                terminal.send("j\r")
                try terminal.wait("a live watch") { $0.text.contains("is live") }
                for (key, seconds) in [("w/deleted", "600"), ("w/expired", "4")] {
                    let granted = try await cluster.etcdctl("lease", "grant", seconds)
                    try await cluster.etcdctl("put", key, "pg-1", "--lease", String(granted.split(separator: " ")[1]))
                }
                try await cluster.etcdctl("del", "w/deleted")
                try await cluster.etcdctl("put", "w/route", #"{"uri":"/","status":0}"#)
                try terminal.wait("the expiry, the deletion and the changed field", seconds: 60) { screen in
                    ["◷ w/expired", "− w/deleted", "status  1 → 0"].allSatisfy { screen.text.contains($0) }
                }
                try end(terminal)
            }
        }

        @Test func keysSayThatNobodyLeadsAndComeBackByThemselves() async throws {
            try await withEtcd(3) { cluster in
                try await cluster.etcdctl("put", "kept", "value-of-it")
                let terminal = try attach(cluster)
                try terminal.wait("a leader", seconds: 30) { $0.leaderRow != nil }
                try await cluster.kill(0)
                try await cluster.kill(1)
                try terminal.wait("the loss of the leader", seconds: 30) { $0.text.contains("no leader") }
                terminal.send("2")
                try terminal.wait("why there are no keys", seconds: 30) { $0.text.contains("no leader: no linearizable reads") }
                terminal.send("o")
                try terminal.wait("what the last member has, marked", seconds: 30) { $0.line(with: "kept") != nil && $0.text.contains("may be old") }
                terminal.send("g")
                try terminal.wait("its value") { $0.text.contains("value-of-it") }
                try cluster.start(0)
                try cluster.start(1)
                try terminal.wait("reads are linearizable again", seconds: 60) { $0.line(with: "kept") != nil && !$0.text.contains("may be old") && !$0.text.contains("no leader") }
                try await cluster.etcdctl("put", "new", "x")
                try terminal.wait("a new key") { $0.line(with: "new") != nil }
                try end(terminal)
            }
        }

        @Test func aUserWithRightsOnAPartBrowsesThat() async throws {
            try await withEtcd { cluster in
                for key in ["/app/web/a", "/app/web/b/c", "/app/one", "/app/two", "/other"] { try await cluster.etcdctl("put", key, "value of \(key)") }
                try await cluster.protect()
                let terminal = try attach(cluster, ["--user", "web:secret"])
                terminal.send("2")
                try terminal.wait("the part, with its keys counted", seconds: 30) { $0.text.contains("Keys /app/") && $0.text.contains("3 keys") && $0.text.contains("◷ live") }
                #expect(!terminal.screen.text.contains("permission denied") && !terminal.screen.text.contains("other"))
                try go(to: "/app/one", terminal)
                try terminal.wait("one key that may be read") { $0.isSelected("one") && $0.text.contains("value of /app/one") }
                #expect(!terminal.screen.text.contains("two"))
                try go(to: "/app/two", terminal)
                try terminal.wait("that it is a matter of rights") {
                    $0.text.contains("no permission to read /app/two")
                }
                // Followed, too.
                _ = try await cluster.etcdctl.run(["--user", "web:secret", "put", "/app/web/later", "x"])
                try go(to: "/app/web/a", terminal)
                try terminal.wait("a change in what is followed") { $0.line(with: "later") != nil && $0.text.contains("4 keys") }
                try end(terminal)
            }
        }

        /// Until etcd takes no transaction any more. It refuses a put for which there is too little room, and goes on with those that need none.
        private func fill(_ cluster: EtcdCluster) async throws {
            var key = 0
            for bytes in [500_000, 250_000, 100_000, 50_000, 10_000] {
                _ = try await cluster.etcdctl.run(["alarm", "disarm"])
                let value = String(repeating: "x", count: bytes)
                repeat { key += 1 } while try await cluster.etcdctl.run(["put", "fill/\(key)"], input: value).status == 0 && key < 1_000
                if try await cluster.etcdctl.run(["txn"], input: "\ndel nothing\n\n\n").status != 0 { return }
            }
            Issue.record("etcd still takes transactions")
        }

        @Test(.onPinnedEtcd) func aKeyCanBeDeletedWhenTheSpaceIsUsedUp() async throws {
            try await withEtcd(extra: ["--quota-backend-bytes", "\(4 << 20)"]) { cluster in
                try await cluster.etcdctl("put", "a", "goes")
                try await fill(cluster)
                let terminal = try attach(cluster)
                terminal.send("2")
                try terminal.wait("the keys", seconds: 30) { $0.line(with: "fill/") != nil && $0.text.contains("NOSPACE") }
                try go(to: "a", terminal)
                try terminal.wait("the key's value") {
                    $0.isSelected("a") && $0.text.contains("goes") && $0.text.contains("no lease")
                }
                terminal.send("D")
                try terminal.wait("the question") { $0.text.contains("Undo needs space first.") }
                terminal.send("a\r")
                // 3.5.1 takes no transaction now.
                try terminal.wait("what it means to go on") { $0.text.contains("refuses a deletion with a condition") }
                terminal.send("a\r")
                try terminal.wait(for: "delete ok")
                #expect(try await cluster.etcdctl("get", "a") == "")
                try end(terminal)
            }
        }

        @Test func aMinuteWithoutAQuorumLeavesNoWarningAboutTheConsole() async throws {
            try await withServers(3) { cluster in
                let terminal = try PseudoTerminal(
                    [quarterdeck, "attach", cluster.endpoints.joined(separator: ",")],
                    environment: ["HOME": cluster.scratch.path])
                try terminal.wait(for: "3/3")
                let survivor = try await cluster.waitForLeader()
                for node in cluster.nodes where node !== survivor {
                    try #require(node.process).signal(SIGSTOP)
                }
                try terminal.wait(untilGone: "3/3")
                // The claim is about this time: a server ends a connection at its fourth ping, and they are 5 s apart.
                let end = ContinuousClock.now + .seconds(60)
                try terminal.wait("end of the minute", seconds: 120) { _ in ContinuousClock.now >= end }
                let warnings = survivor.log.split(separator: "\n").filter { $0.contains("client connection") }
                #expect(warnings.isEmpty && survivor.log.contains(#""level":"info""#))
            }
        }

        @Test func theServerSaysHowMuchItTakes() async throws {
            // Half a MiB above the limit gRPC refuses before etcd looks.
            let refusals: [Int: String?] = [8 << 20: nil, 1_700_000: "etcdserver: request is too large", 1 << 20: "grpc: received message larger than max"]
            for (limit, refusal) in refusals {
                try await withEtcd(extra: ["--max-request-bytes", "\(limit)"]) { cluster in
                    try await cluster.etcdctl("put", "a", "short-value")
                    // An editor that writes 2.1 MB.
                    let editor = cluster.scratch.file("editor")
                    try "#!/bin/sh\nhead -c 2100000 /dev/zero | tr '\\0' x > \"$1\"\n".write(toFile: editor, atomically: true, encoding: .utf8)
                    try FileManager.default.setAttributes([.posixPermissions: 0o700], ofItemAtPath: editor)
                    let terminal = try PseudoTerminal(
                        [quarterdeck, "attach", cluster.endpoints[0]], environment: ["HOME": cluster.scratch.path, "VISUAL": editor, "EDITOR": editor])
                    terminal.send("2")
                    try terminal.wait("the key", seconds: 30) {
                        $0.text.contains("short-value") && $0.text.contains("no lease")
                    }
                    terminal.send("v")
                    try terminal.wait("the question", seconds: 60) { $0.text.contains("y write 1 key") }
                    terminal.send("y")
                    if let refusal {
                        try terminal.wait("the server's own words", seconds: 60) {
                            $0.text.contains("put failed: \(refusal)") && $0.text.contains("(the value has 2100000")
                        }
                        #expect(terminal.screen.text.contains("Edit a"), "what was typed stays")
                    } else {
                        try terminal.wait("that it is written", seconds: 60) { $0.text.contains("put ok") }
                        #expect(try await cluster.etcdctl("get", "a", "--print-value-only").utf8.count == 2_100_001)
                    }
                    try end(terminal)
                }
            }
        }

        @Test func aCompactionWhileAWatchWasAwayNamesWhatWasMissed() async throws {
            try await withEtcd(1) { cluster in
                let terminal = try attach(cluster)
                try terminal.wait("a leader", seconds: 30) { $0.leaderRow != nil }
                try await cluster.etcdctl("put", "w/1", "x")
                try await cluster.etcdctl("put", "w/2", "x")
                try await cluster.etcdctl("put", "w/3", "x")
                try await cluster.etcdctl("compact", "3")
                terminal.send("3a\u{15}w/ @2\r")
                try terminal.wait("what is lost, and what came after it") { $0.text.contains("what changed from rev 2 to 3 is lost") && $0.text.contains("w/3") }
                #expect(!terminal.screen.text.contains("no event missed"))
                try end(terminal)
            }
        }
    }
}
