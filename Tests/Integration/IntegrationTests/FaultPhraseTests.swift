import Base
import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// The phrases for programs and for data, as a test suite uses them. etcdctl is the judge.
    @Suite(.serialized, .enabled(if: EtcdTools.isWanted, EtcdTools.advice)) struct FaultPhraseTests {}
}

extension Integration.FaultPhraseTests {
    private static let engines = ["embedded", "process", "etcd"]
    /// `same` compares two texts, and `refused` wants a command to fail with a text. `await` repeats a command.
    private static let tools = """
        export ETCDCTL_COMMAND_TIMEOUT=60s ETCDCTL_DIAL_TIMEOUT=60s
        fault() { quarterdeck fault "$@"; }
        same() { [ "$1" = "$2" ]; }
        refused() { text=$1; shift; if "$@" >refusal 2>&1; then return 1; fi; cat refusal; grep -q "$text" refusal; }
        await() { for try in $(seq 600); do if "$@"; then return; fi; sleep 0.1; done; return 1; }
        held() { refused '' env ETCDCTL_COMMAND_TIMEOUT=1s ETCDCTL_DIAL_TIMEOUT=1s "$@"; }
        value() { etcdctl get "$1" --print-value-only; }
        keys() { echo $(etcdctl get '' --from-key); }
        lease() { "${1:-etcdctl}" lease grant 600 | cut -d' ' -f2; }
        stopped() { grep -q '^State:.T' /proc/$1/status; }
        ln -s "$(command -v etcdctl)" other

        """

    /// - Parameter nodes: the most that the script has at once.
    private func run(_ script: String, _ flags: [String], nodes: Int = 3, in scratch: Scratch? = nil) async throws {
        let arguments = ["playground", "--base-port", "\(try TestPorts.base(nodes))"] + flags
        let command = ["--", "sh", "-exc", Self.tools + script]
        let (status, process) = try await (scratch ?? Scratch()).runQuarterdeck(arguments + command)
        #expect(status == 0, "\(process.output.suffix(1_000))\(process.errors.suffix(2_000))")
    }

    @Test(arguments: engines) func aNameCoversEveryProcessAlsoBeforeItsFirstCall(engine: String) async throws {
        let script = """
            fault cut client etcdctl | grep 'no process matches yet'
            fault --json | grep '"matches" *: *false'
            for n in 1 2 3; do held etcdctl put /held$n x & jobs="$jobs $!"; done
            for job in $jobs; do wait $job; done
            fault --json | grep '"matches" *: *true'
            ./other put /other x
            same "$(fault heal last)" 'healed: etcdctl cut off from all nodes'
            same "$(keys)" '/other x'

            fault cut client etcdclt | grep 'did you mean etcdctl'
            fault heal all | grep 'no process has matched'

            fault cut client all
            ln -s other later
            held ./later put /later x
            held quarterdeck ctl put /ctl x
            quarterdeck clients
            fault lead n2
            fault heal client
            same "$(keys)" '/other x'

            ln -s other last
            fault lose answer last
            etcdctl put /lost 0
            refused '' ./last put /lost 1
            same "$(value /lost)" 1
            ./last put /lost 2
            """
        try await run(script, ["--engine", engine])
    }

    @Test(arguments: engines) func theStepsOfATestArePhrases(engine: String) async throws {
        let script = """
            etcdctl put /a 1
            fault save snapshot
            etcdctl put /a 2
            fault compact history
            refused compacted etcdctl get /a --rev 3
            same "$(keys)" '/a 2'

            etcdctl put /mine x --lease $(lease)
            etcdctl put /theirs x --lease $(lease ./other)
            refused 'no process matches' fault expire leases of nobody
            fault expire leases of other
            same "$(keys)" '/a 2 /mine x'
            fault expire leases
            same "$(keys)" '/a 2'

            fault fill quota
            refused 'space exceeded' etcdctl put /a 3
            fault heal quota
            etcdctl put /a 3

            ./other lock /job >holder &
            holder=$!
            await test -s holder
            fault pause client other
            await stopped $holder
            refused 'no program holds' fault steal lock /jbo
            fault steal lock /job
            same "$(etcdctl get /job/ --prefix --print-value-only)" quarterdeck-rival
            fault heal all
            refused '' stopped $holder
            kill -KILL $holder || true
            same "$(keys)" '/a 3'

            fault isolate follower
            fault compact history
            fault heal all
            fault restore snapshot
            same "$(keys)" '/a 1'
            refused 'only a playground with --auth' fault expire tokens
            """
        try await run(script, ["--engine", engine, "--fail-like-etcd"])
    }

    @Test(arguments: engines) func expiredTokensAreRefused(engine: String) async throws {
        let script = """
            url=http://${ETCDCTL_ENDPOINTS%%,*}/v3
            login='{"name":"root","password":"'$ETCDCTL_PASSWORD'"}'
            token=$(curl -s -d "$login" $url/auth/authenticate | sed 's/.*"token":"\\([^"]*\\)".*/\\1/')
            ask() { curl -s -H "Authorization: $token" -d '{"key":"YQ=="}' $url/kv/range; }
            ask | grep revision
            fault expire tokens
            ask | grep 'invalid auth token'
            etcdctl put /a 1
            same "$(fault reset data)" 'data reset: 0 keys'
            etcdctl user add extra:secret
            fault reset data | grep restarted
            same "$(echo $(etcdctl user list))" 'app root'
            """
        try await run(script, ["--engine", engine, "--auth"])
    }

    /// Each round does random damage, and must end with the seeded keys and nothing else.
    @Test(arguments: engines) func resetDataUndoesWhateverATestDid(engine: String) async throws {
        let damage = [
            "etcdctl put /a changed", "etcdctl del /b", "etcdctl del '' --from-key", "etcdctl put /a0 new",
            "etcdctl put ! first", "etcdctl put /z last", "etcdctl put /b 2 --lease $(lease)", "lease",
            "fault compact history",
        ]
        let faults = [
            "fault kill leader", "fault isolate n2", "fault pause n3", "fault kill all", "fault fill quota",
            "fault cut client all", "fault lose answer etcdctl",
        ]
        let check = """
            same "$(keys)" '/a 1 /b 2 /c 3'
            same "$(etcdctl lease list)$(etcdctl alarm list)" 'found 0 leases'
            fault | grep 'No fault is on'
            """
        var dice = SeededGenerator(seed: 1)
        let rounds = faults.flatMap { fault in
            damage.shuffled(using: &dice).prefix(4) + [
                fault, #"same "$(fault reset data)" 'data reset: 3 keys'"#, check,
            ]
        }
        let rest = """
            etcdctl watch /a >events &
            watcher=$!
            changes() { etcdctl put /a changed && grep -q changed events; }
            await changes
            fault reset data
            await grep -qx 1 events
            kill $watcher

            etcdctl put /a changed
            etcdctl user add root:secret
            etcdctl user grant-role root root
            etcdctl auth enable
            fault reset data | grep restarted
            same "$(etcdctl user list)" ''
            \(check)
            same "$(fault reset data)" 'data reset: 3 keys'
            """
        let scratch = try Scratch()
        try "/a: 1\n/b: 2\n/c: 3\n".write(toFile: scratch.file("seed"), atomically: false, encoding: .utf8)
        try await run((rounds + [rest]).joined(separator: "\n"), ["--engine", engine, "--from", "seed"], in: scratch)
    }

    @Test(arguments: engines) func aScriptChangesTheNodesAndTheKeysOfAReset(engine: String) async throws {
        let script = """
            names() { echo $(etcdctl member list | grep ' started.*false$' | cut -d, -f3 | sort); }
            etcdctl put /seed 1
            same "$(fault save data)" 'data saved: 1 key'
            fault fill quota
            refused 'heal that first' fault save data

            added=$(fault add node)
            export ETCDCTL_ENDPOINTS=${added#n4 added at }
            same "$(names)" 'n1 n2 n3 n4'
            refused 'n4 is a member already' fault add n4
            refused 'one node must remain' fault remove all
            fault lead n1
            same "$(fault remove leader)" 'n1 removed'
            same "$(names)" 'n2 n3 n4'
            fault heal quota
            etcdctl put /seed 2

            fault kill n2
            refused 'would stop the cluster' fault remove n3
            same "$(fault reset data)" 'data reset: 1 key'
            etcdctl role add extra
            fault reset data | grep restarted
            same "$(fault reset data)" 'data reset: 1 key'
            same "$(keys) $(names)" '/seed 1 n2 n3 n4'
            """
        try await run(script, ["--engine", engine], nodes: 4)
    }

    @Test(arguments: engines) func anEmptyPlaygroundBecomesEmptyAgain(engine: String) async throws {
        let script = """
            etcdctl put /a 1
            etcdctl role add extra
            fault reset data | grep restarted
            same "$(keys)$(etcdctl role list)" ''
            etcdctl put /a 2
            same "$(fault reset data)" 'data reset: 0 keys'
            same "$(keys)" ''
            """
        try await run(script, ["--engine", engine])
    }

    /// The writer calls from the moment at which the port opens, while the keys of `--from` are loaded.
    @Test(arguments: engines) func aWriteBeforeThePlaygroundIsReadyIsResetToo(engine: String) async throws {
        let scratch = try Scratch()
        let port = try TestPorts.base(1)
        let seed = (1...3_000).map { "/\($0): x\n" }.joined()
        try seed.write(toFile: scratch.file("seed"), atomically: false, encoding: .utf8)
        let put = #"curl -fs -d '{"key":"YQ=="}' http://127.0.0.1:\#(port)/v3/kv/put"#
        let loop = "until \(put); do sleep 0.01; done; touch \(scratch.file("written"))"
        let writer = try ChildProcess(["/bin/sh", "-c", loop], in: scratch)
        let script = """
            await test -e written
            same "$(fault reset data)" 'data reset: 3,000 keys'
            same "$(etcdctl get a)" ''
            """
        let flags = ["--engine", engine, "--nodes", "1", "--base-port", "\(port)", "--from", "seed"]
        try await run(script, flags, in: scratch)
        #expect(try await writer.exit(seconds: 60) == 0)
    }

    @Test func aRestoreThatFailsLeavesTheData() async throws {
        let script = """
            fault save snapshot
            etcdctl put /a 1
            echo damage >"$(find . -name saved.db)"
            refused 'data are unchanged' fault restore snapshot
            same "$(keys)" '/a 1'
            """
        try await run(script, [])
    }

    @Test(arguments: ["true", "fault save snapshot"])
    func aRestoreWhoseNodesDoNotStartLeavesTheData(first: String) async throws {
        let script = """
            \(first)
            etcdctl put /a 1
            fault disk all broken
            refused 'data are unchanged' fault restore snapshot
            fault heal all
            same "$(keys)" '/a 1'
            """
        try await run(script, [])
    }

    @Test func aPausedProgramContinuesWhenItsPlaygroundIsKilled() async throws {
        let scratch = try Scratch()
        let port = try TestPorts.base(1)
        let owner = try scratch.startQuarterdeck(["playground", "--nodes", "1", "--base-port", "\(port)"])
        try await eventually("the first line") { owner.output.contains("\n") }
        #expect(try await scratch.runQuarterdeck(["fault", "pause", "client", "etcdctl"]).status == 0)
        let watcher = try ChildProcess(
            [EtcdTools.path("etcdctl"), "--endpoints=127.0.0.1:\(port)", "watch", "/a"], in: scratch)
        let isStopped = { (try? String(contentsOfFile: "/proc/\(watcher.pid)/stat", encoding: .utf8))?.contains(") T") }
        try await eventually("the pause") { isStopped() == true }
        // It returns after the pause is complete.
        #expect(try await scratch.runQuarterdeck(["fault", "delay", "client", "all", "1ms"]).status == 0)
        owner.signal(SIGKILL)
        try await eventually("the end of the pause") { isStopped() != true }
    }

    /// The follower passes the write on to a leader that cannot answer.
    @Test(arguments: [["--fast-failover"], [], ["--engine", "process"], ["--engine", "etcd"]])
    func aLostWriteFailsOnlyAsInEtcd(flags: [String]) async throws {
        // On a slow machine the election may be over before the write, so one lost write of several is enough.
        let script = """
            export ETCDCTL_ENDPOINTS=${ETCDCTL_ENDPOINTS##*,}
            lost=no
            for round in 1 2 3; do
                fault lead n1
                fault isolate n1
                etcdctl put /a 1 || { lost=yes; break; }
                fault reset data
            done
            same $lost \(flags == ["--fast-failover"] ? "no" : "yes")
            """
        try await run(script, flags)
    }
}
