import Foundation
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// `quarterdeck learn`, and recordings of simulations.
    @Suite(.serialized) struct LessonTests {}
}

extension Integration.LessonTests {
    private static let next = "\u{e}", back = "\u{7}", again = "\u{12}"

    private func run(_ arguments: [String], in scratch: Scratch) async throws -> (status: Int32, text: String) {
        let process = try ChildProcess([quarterdeck] + arguments, environment: ["HOME": scratch.path, "XDG_STATE_HOME": nil], in: scratch)
        let status = try await process.exit(seconds: 180)
        return (status, process.output + process.errors)
    }

    private func open(_ arguments: [String], port: Int, in scratch: Scratch) throws -> PseudoTerminal {
        try PseudoTerminal([quarterdeck] + arguments + ["--base-port", "\(port)"], environment: ["HOME": scratch.path, "XDG_STATE_HOME": ""], columns: 170, rows: 50)
    }

    private func turn(_ terminal: PseudoTerminal, to page: String, waitingFor key: String = "^n next") throws {
        terminal.send(Self.next)
        try terminal.wait("page \(page)", seconds: 60) { $0.text.contains(" \(page)") && $0.text.contains(key) }
    }

    private func quit(_ terminal: PseudoTerminal) throws {
        terminal.send(.controlC)
        try terminal.wait(for: "Quit?")
        terminal.send("y")
        #expect(try terminal.waitForExit() == 0)
    }

    @Test(arguments: Cases.all(1...11, inCI: 1...2))
    func eachLessonPlaysFromStartToEnd(_ number: Int) async throws {
        let (status, text) = try await run(["learn", "\(number)", "--check", "--base-port", "\(TestPorts.base(5))"], in: Scratch())
        #expect(status == 0 && text.contains("\npassed: ") && !text.contains("{{"), "\(text)")
    }

    @Test func aLessonThatSaysSomethingUntrueFailsItsCheck() async throws {
        let scratch = try Scratch(), path = scratch.file("own.yaml")
        let task = "title: t\nnodes: 1\nsteps:\n  - say: s\n    task: t\n    until: /a exists\n    solution: [{ctl: put /a b}]\n"
        try (task + "  - ctl: get /a\n    prints: other\n").write(toFile: path, atomically: false, encoding: .utf8)
        let untrue = try await run(["learn", "--check", path, "--base-port", "\(TestPorts.base(1))"], in: scratch)
        #expect(untrue.status == 1 && untrue.text.contains("line 8: the command was expected to print \"other\""), "\(untrue.text)")
        try (task + "  - say: '{{leeder}}'\n").write(toFile: path, atomically: false, encoding: .utf8)
        let bad = try await run(["learn", "--check", path], in: scratch)
        #expect(bad.status == 2 && bad.text.contains("own.yaml:8: step 2: say: unknown placeholder"), "\(bad.text)")
    }

    @Test func aCommandThatFailsInTheBackgroundFailsTheCheck() async throws {
        let scratch = try Scratch(), path = scratch.file("own.yaml")
        let steps = [
            "say: s\n    ctl: put /a b", "ctl: watch /a --rev=2\n    background: app\n    prints: PUT", "ctl: put /a c", "ctl: get /a", "end: app", "ctl: compaction 3",
            // The first command of this name has printed the same text, and this one never does.
            "ctl: watch /a --rev=2\n    background: app\n    prints: PUT",
        ]
        try ("title: t\nnodes: 1\nsteps:\n" + steps.map { "  - \($0)\n" }.joined()).write(toFile: path, atomically: false, encoding: .utf8)
        let stale = try await run(["learn", "--check", path, "--base-port", "\(TestPorts.base(1))"], in: scratch)
        #expect(stale.status == 1 && stale.text.contains("app has ended"), "\(stale.text)")
        let late = steps.dropLast() + ["ctl: watch /a --rev=2\n    background: late"]
        try ("title: t\nnodes: 1\nsteps:\n" + late.map { "  - \($0)\n" }.joined() + String(repeating: "  - ctl: get /a\n", count: 40))
            .write(toFile: path, atomically: false, encoding: .utf8)
        let failed = try await run(["learn", "--check", path, "--base-port", "\(TestPorts.base(1))"], in: scratch)
        #expect(failed.status == 1 && failed.text.contains("late has "), "\(failed.text)")
    }

    @Test func aRemovedMemberLeavesTheScreenWhenItEnds() async throws {
        let scratch = try Scratch(), port = try TestPorts.base(3), terminal = try open(["playground"], port: port, in: scratch)
        try terminal.wait(for: "All 3 nodes work")
        let list = try await run(["ctl", "--endpoints=127.0.0.1:\(port)", "member", "list"], in: scratch).text
        let id = try #require(list.split(separator: "\n").first { $0.contains(", n3,") }?.prefix { $0 != "," })
        try await eventually("the removal") { try await run(["ctl", "--endpoints=127.0.0.1:\(port)", "member", "remove", String(id)], in: scratch).status == 0 }
        // The regular reading of the list comes every ten seconds.
        try terminal.wait("two members", seconds: 3) { $0.text.contains(" 2/2") }
        try quit(terminal)
    }

    @Test(.enabled(if: EtcdTools.isWanted, EtcdTools.advice)) func aLearnerActsPredictsUndoesAndComesBack() async throws {
        let scratch = try Scratch(), port = try TestPorts.base(3), etcdctl = Etcdctl(["127.0.0.1:\(port)"], scratch)
        var terminal = try open([], port: port, in: scratch)
        try terminal.wait(for: "take the course")
        terminal.send(Self.next)
        try terminal.wait(for: "Start the course?")
        terminal.send("y")
        try terminal.wait("the first page", seconds: 60) { $0.text.contains("Keys and revisions") && $0.text.contains("^n next") }

        // Real etcdctl in another terminal does the task. The page waits all the same.
        try turn(terminal, to: "2/11", waitingFor: "do it for me")
        _ = try await etcdctl("put", "/app/greeting", "mine")
        try terminal.wait("the task to be noticed") { $0.text.contains(" 2/11") && $0.text.contains("^n next") }
        try turn(terminal, to: "3/11", waitingFor: "answer")
        terminal.send("b")
        try terminal.wait(for: "do it for me")
        try turn(terminal, to: "4/11")
        try turn(terminal, to: "5/11")
        #expect(terminal.screen.text.contains("You said: the version"))

        // Going back undoes the write of the step before.
        terminal.send(Self.back)
        try terminal.wait("the step before", seconds: 60) { $0.text.contains(" 4/11") && $0.text.contains("do it for me") }
        #expect(try await etcdctl("get", "/app/", "--prefix", "--keys-only").contains("/app/colour") == false)
        _ = try await etcdctl("put", "/app/stray", "x")
        terminal.send("2")
        try terminal.wait(for: "stray")
        terminal.send(Self.again)
        try terminal.wait("the same step on a new cluster", seconds: 60) { $0.text.contains(" 4/11") && $0.text.contains("do it for me") && !$0.text.contains("stray") }
        try quit(terminal)

        #expect(try await run(["learn", "--list"], in: scratch).text.contains("step 4 of 11"))
        terminal = try open(["learn"], port: port, in: scratch)
        try terminal.wait("the kept place", seconds: 60) { $0.text.contains(" 4/11") && $0.text.contains("do it for me") }
        try quit(terminal)
        terminal = try open(["learn", "1", "--step", "11"], port: port, in: scratch)
        try terminal.wait(for: "^n finish", seconds: 60)
        terminal.send(Self.next)
        try terminal.wait("the next lesson", seconds: 60) { $0.text.contains("Kill the leader") && $0.text.contains("^n next") }
        try quit(terminal)
        #expect(try await run(["learn", "--list"], in: scratch).text.split(separator: "\n")[0].hasSuffix("done"))
    }

    @Test func aScenarioWaitsForTheKeyAndItsSummaryStays() throws {
        let scratch = try Scratch(), path = scratch.file("own.yaml")
        try "title: Mine\nsteps:\n  - say: one\n  - say: two\n    fault: kill leader\n  - expect: {running nodes: 2}\n".write(toFile: path, atomically: false, encoding: .utf8)
        let terminal = try open(["scenario", path, "--screen"], port: TestPorts.base(3), in: scratch)
        try terminal.wait("the first caption", seconds: 60) { $0.text.contains(" 1/3") && $0.text.contains("^n next") }
        try turn(terminal, to: "2/3")
        // A frame that is read in part has the new page with the old footer, and a page at work drops the key.
        try terminal.wait("the end of the step", seconds: 60) {
            $0.text.contains("leads term 2") && $0.text.contains("^n next")
        }
        try turn(terminal, to: "3/3", waitingFor: "^n close")
        try terminal.wait(for: "The scenario passed")
        try terminal.wait(for: "✓ running nodes: 2")
        terminal.send(Self.next)
        try terminal.wait(untilGone: "^n close")
        try quit(terminal)
    }

    /// The seed at which lesson 3 begins its search for a split vote.
    private func splitVoteSeed() throws -> String {
        let lesson = try String(contentsOfFile: Checkout.root + "/lessons/3-quorum.yaml", encoding: .utf8)
        return String(try #require(lesson.firstMatch(of: /find: split-vote, seed: (\d+)/)).1)
    }

    @Test func aLessonShowsARecordingAndReturnsFromIt() throws {
        let scratch = try Scratch(), path = scratch.file("own.yaml"), seed = try splitVoteSeed()
        let steps =
            "  - say: past\n    view: elections\n    simulate: {find: split-vote, seed: \(seed)}\n  - say: now\n    task: t\n    until: /a exists\n    solution: [{put: /a b}]\n"
        try ("title: Mine\nnodes: 1\nsteps:\n" + steps).write(toFile: path, atomically: false, encoding: .utf8)
        let terminal = try open(["learn", path], port: TestPorts.base(1), in: scratch)
        try terminal.wait("the recording", seconds: 90) { $0.text.contains("REPLAY") && $0.text.contains("^n next") }
        try turn(terminal, to: "2/2", waitingFor: "do it for me")
        try terminal.wait(untilGone: "REPLAY")
        try quit(terminal)
    }

    @Test(arguments: [("split-vote", "4", "split vote"), ("lost-write", "9", "starts without")])
    func aSimulationIsRecordedAndReplayed(moment: String, view: String, text: String) async throws {
        let scratch = try Scratch(), path = scratch.file("run.jsonl")
        let seed = moment == "split-vote" ? try splitVoteSeed() : "1"
        let arguments = ["simulate", "--profile", "ambush", "--seed", seed, "--find", moment, "--record"]
        let first = try await run(arguments + [path], in: scratch)
        #expect(first.status == 0 && first.text.contains("has a \(moment) after"), "\(first.text)")
        // A change of the engine can move the split vote to a later seed. A learner then waits minutes for the search.
        let isFirstSeed = first.text.hasPrefix("seed \(seed) has")
        #expect(isFirstSeed || moment != "split-vote", "put this seed into lesson 3 and its manual: \(first.text)")
        _ = try await run(arguments + [path + "2"], in: scratch)
        #expect(try Data(contentsOf: URL(fileURLWithPath: path)).count == Data(contentsOf: URL(fileURLWithPath: path + "2")).count)
        #expect(try await run(arguments + [path], in: scratch).text.contains("file exists"))
        let terminal = try PseudoTerminal([quarterdeck, "replay", path], environment: ["HOME": scratch.path], columns: 200, rows: 60)
        try terminal.wait(for: "REPLAY")
        terminal.send(view + "$")
        try terminal.wait("the \(moment)") { $0.text.lowercased().contains(text) }
        try quit(terminal)
    }
}
