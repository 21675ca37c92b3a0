import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// The Clients view and `quarterdeck clients`, with etcdctl and curl as the user's programs.
    /// `Tests/Campaigns/clients` compares the counts with those of six clients.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct ClientsTests {}
}

/// The part of `quarterdeck clients --json` that the tests look at.
private struct Listing: Decodable {
    struct Program: Decodable {
        var name: String
        var users: [String]
        var isSum: Bool?
        var calls: Int
        var failed: Int
        var locks: [Lock]
        var watches: [Watch]
    }

    struct Watch: Decodable {
        var events: Int
    }

    struct Lock: Decodable, Equatable {
        var name: String
        var held: Bool
    }

    var programs: [Program]?
    var locks: [Lock]?

    static func read(_ endpoint: String, _ more: [String] = [], in scratch: Scratch) async throws -> Listing {
        let process = try ChildProcess([quarterdeck, "clients", "--json", "--endpoints", endpoint] + more, in: scratch)
        guard try await process.exit() == 0 else { throw Late(description: process.errors) }
        return try JSONDecoder().decode(Listing.self, from: Data(process.output.utf8))
    }
}

extension PlaygroundConsole {
    /// The console only continues while its output is read.
    fileprivate func finish(_ process: ChildProcess) throws -> Int32 {
        try until("the end of the process") { process.status != nil }
        return try #require(process.status)
    }
}

extension Integration.ClientsTests {
    private func playground(_ engine: String, more: [String] = []) throws -> PlaygroundConsole {
        let console = try PlaygroundConsole(
            nodes: 3, more: ["--engine", engine] + more, environment: EtcdTools.environment)
        _ = try console.leader()
        try console.terminal.wait(for: "3/3", seconds: 40)
        return console
    }

    /// The receipt is above the keys. It comes when the fault is in effect.
    private static func waitForReceipt(_ text: String, in terminal: PseudoTerminal) throws {
        try terminal.wait("the receipt \(text)") { $0.lines.suffix(2).first?.contains(text) == true }
    }

    /// A node does not copy such a response, so its client statistics see only the head.
    @Test func theEventsOfALargeResponseAreCounted() async throws {
        let scratch = try Scratch()
        let script = """
            export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s
            etcdctl put k small >&2
            head -c 40000 /dev/zero | tr '\\0' v | etcdctl put k >&2
            mkfifo events
            etcdctl watch k --rev 1 >events &
            exec 3<events
            grep -c -m 2 PUT <&3 >&2
            \(quarterdeck) clients --json
            kill $!
            """
        let port = String(try TestPorts.base(1))
        let arguments = ["playground", "--nodes", "1", "--base-port", port, "--", "sh", "-ec", script]
        let (status, process) = try await scratch.runQuarterdeck(arguments)
        try #require(status == 0, "\(process.errors)")
        let listing = try JSONDecoder().decode(Listing.self, from: Data(process.output.utf8))
        #expect(listing.programs?.flatMap(\.watches).map(\.events) == [2])
    }

    @Test(arguments: ["embedded", "etcd"]) func faultsReachOneProgram(engine: String) async throws {
        let console = try playground(engine)
        let (terminal, etcdctl) = (console.terminal, try console.etcdctlOf("n1"))
        #expect(try console.finish(etcdctl.start(["put", "/orders/1", "a"])) == 0)
        terminal.send("#")
        try terminal.wait("etcdctl, selected") { $0.isSelected("etcdctl left") }

        terminal.send("L")
        try terminal.wait(for: "▲ 1 fault")
        #expect(try console.finish(etcdctl.start(["put", "/orders/2", "b"])) != 0)
        try terminal.wait(for: "it was lost on the way; written at revision")
        try terminal.wait(untilGone: "▲ 1 fault")

        // `X` acts once its receipt is shown.
        terminal.send("X")
        try Self.waitForReceipt("cut off from all nodes", in: terminal)
        let waiting = try etcdctl.start([
            "get", "/orders/2", "--print-value-only", "--command-timeout=60s", "--dial-timeout=60s",
        ])
        try terminal.wait("its connection") { $0.text.contains("1 program, 1 connection") }
        let other = try ChildProcess(
            ["/usr/bin/curl", "-sf", "-d", "{}", "\(console.endpoints[0])/v3/maintenance/status"], in: console.scratch)
        #expect(try console.finish(other) == 0 && waiting.status == nil)
        terminal.send("H")
        #expect(try console.finish(waiting) == 0 && waiting.output == "b\n")

        terminal.send("F")
        try terminal.wait(for: "A fault for etcdctl")
        terminal.send("\r")
        try Self.waitForReceipt("delayed by 200 ms", in: terminal)
        let start = ContinuousClock.now
        #expect(try console.finish(etcdctl.start(["get", "/orders/2"])) == 0)
        #expect(ContinuousClock.now - start >= .milliseconds(200))
    }

    @Test(arguments: ["embedded", "etcd"]) func aFailoverShowsTheProgramAndNotTheCanary(engine: String) async throws {
        let scratch = try Scratch()
        let console = try playground(engine, more: ["--record", scratch.file("session")])
        let terminal = console.terminal
        let leader = try console.leader()
        let writer = try ChildProcess(
            ["/usr/bin/python3", "-c", Self.writer, console.endpoints[try #require(Int(leader.dropFirst())) - 1]],
            in: scratch)
        try terminal.wait("its put and its tab") { $0.text.contains("rev 2 ") && $0.text.contains("# Clients") }
        try console.select(leader)
        terminal.send("K")
        _ = try console.leader(otherThan: leader)
        terminal.send("4")
        try terminal.wait("its lane") { $0.lines.contains { $0.contains(/^. python3 .*─/) } }
        terminal.send("#")
        try terminal.wait(for: "python3 lost its only connection and has been silent for", seconds: 30)
        try terminal.wait(for: "Give it all three endpoints.")
        try terminal.wait(for: "the connection ended. Not watched since")
        #expect(terminal.screen.text.contains("rev 2 "), "the canary has not written")
        writer.signal(SIGKILL)
        terminal.signal(SIGTERM)
        try console.expectEnd(status: 128 + SIGTERM)

        let replay = try PseudoTerminal(
            [quarterdeck, "replay", scratch.file("session")], environment: ["HOME": scratch.path], columns: 120,
            rows: 36)
        try replay.wait(for: "REPLAY")
        replay.send("#$")
        try replay.wait(for: "1 watch /config/")
    }

    /// Opens a watch through the JSON gateway, puts a key, and never notices its end.
    private static let writer = """
        import sys, time, urllib.request
        def post(path, body): return urllib.request.urlopen(f"http://{sys.argv[1]}/v3/{path}", body)
        watch = post("watch", b'{"create_request": {"key": "L2NvbmZpZy9h"}}')
        watch.readline()
        post("kv/put", b'{"key": "L2E=", "value": "MQ=="}').read()
        time.sleep(300)
        """

    @Test(arguments: ["embedded", "process"]) func aCallToAPausedNodeIsSeen(engine: String) async throws {
        let console = try playground(engine)
        let terminal = console.terminal
        let script = """
            import signal, sys, urllib.request
            def put(wait): urllib.request.urlopen(f"http://{sys.argv[1]}/v3/kv/put", b'{"key": "L2E="}', wait)
            signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGUSR1])
            put(30)
            signal.sigwait([signal.SIGUSR1])
            put(3)
            """
        let writer = try ChildProcess(["/usr/bin/python3", "-c", script, console.endpoints[0]], in: console.scratch)
        try terminal.wait("its put and its tab") { $0.text.contains("rev 2 ") && $0.text.contains("# Clients") }
        try console.select("n1")
        terminal.send("P")
        try Self.waitForReceipt("n1 paused", in: terminal)
        writer.signal(SIGUSR1)
        #expect(try console.finish(writer) != 0)
        terminal.send("#")
        try terminal.wait("the failed put") { $0.text.contains("1 × no answer: the program stopped waiting") }
    }

    @Test func aWriteWithoutAnAnswerIsFoundAndHistoryNamesItsProgram() async throws {
        let console = try playground("embedded")
        let terminal = console.terminal
        let leader = try console.leader()
        let etcdctl = try console.etcdctlOf(leader)
        #expect(try console.finish(etcdctl.start(["put", "/a", "first"])) == 0)
        terminal.send("2")
        try terminal.wait("the author") { $0.lines.contains { $0.contains(/rev 2 .* etcdctl +created/) } }

        // The leader cannot commit the put before the client has given up.
        terminal.send(":delay all all 400ms\r")
        try Self.waitForReceipt("all links delay 400 ms", in: terminal)
        let script = """
            import http.client, sys
            connection = http.client.HTTPConnection(sys.argv[1])
            connection.request("POST", "/v3/kv/range", b'{"key": "L2E=", "serializable": true}')
            connection.getresponse().read()
            connection.request("POST", "/v3/kv/put", b'{"key": "L2E=", "value": "c2Vjb25k"}')
            connection.close()
            """
        let endpoint = console.endpoints[try #require(Int(leader.dropFirst())) - 1]
        let writer = try ChildProcess(["/usr/bin/python3", "-c", script, endpoint], in: console.scratch)
        #expect(try console.finish(writer) == 0)
        #expect(try console.finish(etcdctl.start(["put", "/b", "later", "--command-timeout=30s"])) == 0)
        let reader = try etcdctl.start(["get", "/a", "--print-value-only", "--command-timeout=30s"])
        #expect(try console.finish(reader) == 0)
        let fate = reader.output == "second\n" ? "written at revision" : "not written up to revision"
        terminal.send("#/python\r")
        try terminal.wait(fate, seconds: 40) { $0.line(with: fate)?.contains("/a") == true }
    }

    @Test func onlyRootReadsTheLedgerAndTheLogNamesEachAuthor() async throws {
        try await withServers(3, extra: ["--log-writes", "--log-level", "info"]) { cluster in
            let (first, second) = (cluster.nodes[0], cluster.nodes[1])
            let etcdctl = Etcdctl([first.endpointText], cluster.scratch)
            for line in [
                "user add root:r", "user grant-role root root", "user add app:a", "role add app",
                "role grant-permission app readwrite / --prefix", "user grant-role app app", "auth enable",
            ] {
                #expect(try await etcdctl.run(line.split(separator: " ").map(String.init)).status == 0, "\(line)")
            }
            // The second member has not seen the login that made the token.
            let script = """
                token=$(curl -sf -d '{"name":"app","password":"a"}' \(first.endpointText)/v3/auth/authenticate |
                    sed 's/.*"token":"//; s/".*//')
                curl -sf -H "Authorization: $token" -d '{"key":"L2EK","value":"c2VjcmV0"}' \\
                    \(second.endpointText)/v3/kv/put
                """
            #expect(try await ChildProcess(["/bin/sh", "-c", script], in: cluster.scratch).exit() == 0)
            // A thread of its own writes the log, so the line can follow the response.
            try await eventually("the write in the log") { second.log.contains(#""msg":"write""#) }
            let log = second.log
            let line = try #require(log.split(separator: "\n").first { $0.contains(#""msg":"write""#) })
            for field in [
                #""user":"app""#, #""change":"put""#, #""key":"/a\\x0a""#, #""revision":"#, #""library":"curl/"#,
            ] {
                #expect(line.contains(field), "\(field) in \(line)")
            }
            #expect(!log.contains("secret") && !log.contains("c2VjcmV0"))

            let refused = try ChildProcess(
                [quarterdeck, "clients", "--endpoints", first.endpointText, "--user", "app:a"], in: cluster.scratch)
            #expect(
                try await refused.exit() == 1 && refused.output.isEmpty && refused.errors.contains("only root may read")
            )
            let listing = try await Listing.read(first.endpointText, ["--user", "root:r"], in: cluster.scratch)
            #expect(listing.programs?.contains { $0.users == ["app"] } == true)
        }
    }

    @Test func theProgramsBeyondTheLimitAreOneSum() async throws {
        try await withServers { cluster in
            let endpoint = cluster.nodes[0].endpointText
            // A link gives each process its own name. The first 15 programs return after they have lost their rows.
            let script = """
                set -e
                for number in $(seq 231) $(seq 15); do
                    ln -sf /usr/bin/curl \(cluster.scratch.path)/app-$number
                    \(cluster.scratch.path)/app-$number -sf -d '{"key":"YQ=="}' \(endpoint)/v3/kv/put
                done
                """
            #expect(try await ChildProcess(["/bin/sh", "-c", script], in: cluster.scratch).exit() == 0)
            let programs = try #require(try await Listing.read(endpoint, in: cluster.scratch).programs)
            #expect(programs.count { $0.isSum == true } == 1)
            // The sum also has the calls that waited for the node's start.
            #expect(programs.reduce(0) { $0 + $1.calls } >= 231 + 15)
        }
    }

    @Test func locksAreKnownFromTheLedgerAndOnEtcdFromTheirKeys() async throws {
        func check(_ endpoint: String, _ scratch: Scratch) async throws {
            let holders = try (0..<2).map { _ in try Etcdctl([endpoint], scratch).start(["lock", "/job"]) }
            defer { for holder in holders { holder.signal(SIGKILL) } }
            try await eventually("a holder and a waiter") {
                let listing = try await Listing.read(endpoint, in: scratch)
                let locks = listing.locks ?? listing.programs?.flatMap(\.locks) ?? []
                return locks.map(\.name) == ["/job", "/job"] && locks.count(where: \.held) == 1
            }
        }
        try await withServers { try await check($0.nodes[0].endpointText, $0.scratch) }
        try await withRealEtcd { try await check($0, $1) }
    }
}
