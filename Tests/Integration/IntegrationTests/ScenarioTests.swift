import Foundation
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

private let root = Checkout.root

extension Integration {
    /// Every scenario that is shipped, played by the program without a screen.
    @Suite(.serialized) struct ScenarioTests {
        private struct Played {
            var status: Int32
            var report: JSON
            var errors: String
        }

        private func start(_ arguments: [String], in scratch: Scratch) throws -> ChildProcess {
            try ChildProcess([quarterdeck, "scenario"] + arguments, environment: ["XDG_CONFIG_HOME": scratch.file("config")], directory: root, in: scratch)
        }

        private func play(_ scenario: String, _ arguments: [String] = [], seconds: Double = 150) async throws -> Played {
            let scratch = try Scratch()
            let process = try start([scenario, "--json", "--base-port", "\(TestPorts.base(7))"] + arguments, in: scratch)
            let status = try await process.exit(seconds: seconds)
            let report = try? JSON(process.output)
            return Played(status: status, report: try report ?? JSON("{}"), errors: process.errors)
        }

        private func expectPassed(_ played: Played) {
            #expect(played.status == 0 && played.report["outcome"].text == "passed", "\(played)")
            #expect(played.report["violations"].count == 0 && played.report["canary"]["lost"].number == 0)
            #expect(played.report["canary"]["acknowledged"].number ?? 0 > 0)
        }

        static let shipped = ((try? FileManager.default.contentsOfDirectory(atPath: root + "/scenarios")) ?? []).filter { $0.hasSuffix(".yaml") }.map { String($0.dropLast(5)) }.sorted()

        @Test(arguments: Cases.all(shipped, inCI: ["leader-killed-five-times"]))
        func shippedScenarioPasses(_ name: String) async throws {
            let played = try await play(name)
            expectPassed(played)
            // What was asked for is what was played.
            #expect(played.report["scenario"].text == name && played.report["engine"].text == "embedded")
        }

        @Test func nodesMayBeProcesses() async throws {
            let played = try await play("leader-killed-five-times", ["--engine", "process"])
            expectPassed(played)
            #expect(played.report["engine"].text == "processes" && played.report["elections"].count >= 5)
        }

        @Test(.enabled(if: EtcdTools.isWanted, EtcdTools.advice)) func nodesMayBeRealEtcd() async throws {
            let scratch = try Scratch()
            let path = try EtcdTools.path("etcd")
            let process = try ChildProcess([quarterdeck, "scenario", "majority-lost", "--json", "--engine", "etcd", "--base-port", "\(TestPorts.base(7))"],
                                           environment: ["QUARTERDECK_ETCD_DIR": (path as NSString).deletingLastPathComponent], directory: root, in: scratch)
            let status = try await process.exit(seconds: 150)
            let report = try JSON(process.output.isEmpty ? "{}" : process.output)
            expectPassed(Played(status: status, report: report, errors: process.errors))
            #expect(report["engine"].text?.hasPrefix("etcd 3.") == true)
        }

        private func file(_ text: String, in scratch: Scratch) throws -> String {
            let path = scratch.file("own.yaml")
            try Data(text.utf8).write(to: URL(fileURLWithPath: path))
            return path
        }

        /// The outage ends with the last step, or has not ended.
        @Test(arguments: ["kill leader\n  - wait: {for: another leader}", "kill n1 n2\n  - hold: 1s"])
        func theSummaryHasTheLastOutage(ending: String) async throws {
            let scratch = try Scratch()
            let played = try await play(try file("title: t\nsteps:\n  - hold: 1s\n  - fault: \(ending)\n", in: scratch))
            #expect(played.status == 0, "\(played)")
            #expect(played.report["canary"]["longestGapMilliseconds"].number ?? 0 >= 800, "\(played)")
            // The wait for the last test writes is not a part of an outage that has not ended.
            guard ending.contains("hold") else { return }
            let milliseconds = 1_000 * (played.report["seconds"].number ?? 0)
            #expect(played.report["canary"]["longestGapMilliseconds"].number ?? 0 < milliseconds, "\(played)")
        }

        @Test func aLeadStepEndsWhenTheNodeLeads() async throws {
            let scratch = try Scratch()
            let steps = ["n2", "n3", "n1"].map { "  - lead: \($0)\n  - expect: {leader: \($0)}\n" }.joined()
            let played = try await play(try file("title: t\nsteps:\n" + steps, in: scratch))
            #expect(played.status == 0, "\(played)")
        }

        /// Tests may run as root. People do not.
        @Test func noPrivilegeIsNeeded() async throws {
            let scratch = try Scratch()
            let path = try file("title: Written by anybody\nsteps:\n  - wait: {for: writes succeed, within: 20s}\n", in: scratch)
            let withoutPrivileges = geteuid() == 0 ? ["setpriv", "--bounding-set=-all", "--inh-caps=-all"] : []
            let process = try ChildProcess(withoutPrivileges + [quarterdeck, "scenario", path, "--base-port", "\(TestPorts.base(3))"], in: scratch)
            let status = try await process.exit(seconds: 90)
            #expect(status == 0, "\(process.output)\(process.errors)")
        }

        @Test func aFailedExpectationIsStatus1() async throws {
            let scratch = try Scratch()
            let path = try file("""
                title: Expects what is not so
                nodes: 1
                steps:
                  - wait: {for: writes succeed, within: 10s}
                  - expect: {running nodes: 3, writes succeed: true}
                  - put: /a b
                """, in: scratch)
            let played = try await play(path)
            #expect(played.status == 1 && played.report["outcome"].text == "failed")
            #expect(played.report["failure"].text == "line 5: expected running nodes: 3, found 1")
            #expect(played.report["steps"].count == 3 && played.report["steps"][1]["expectations"][1]["held"].number == 1)
            #expect(played.errors.contains("own: line 5: expected running nodes: 3, found 1"))
        }

        @Test func itIsRecordedWithoutAScreenToo() async throws {
            let scratch = try Scratch()
            let path = try file("title: A write\nnodes: 1\nsteps:\n  - wait: {for: writes succeed, within: 20s}\n", in: scratch)
            let recording = scratch.file("session.jsonl")
            let played = try await play(path, ["--record", recording])
            #expect(played.status == 0 && played.report["outcome"].text == "passed", "\(played.errors)")
            let terminal = try PseudoTerminal([quarterdeck, "replay", recording], environment: ["HOME": scratch.path])
            // Its story, and its node.
            try terminal.wait("the recorded scenario") { $0.text.contains("REPLAY") && $0.text.contains("n1") }
            terminal.send("9")
            try terminal.wait(for: "A write")
            terminal.send(.controlC)
            try terminal.wait(for: "Quit?")
            terminal.send("y")
            #expect(try terminal.waitForExit() == 0)
            // An existing file is not overwritten, and nothing is played then.
            let again = try await play(path, ["--record", recording])
            #expect(again.status == 1 && again.errors.contains("--record"))
        }

        @Test func badFilesAreStatus2() async throws {
            let scratch = try Scratch()
            let path = try file("title: t\nsteps:\n  - fault: burn leader\n", in: scratch)
            let bad = try await play(path)
            #expect(bad.status == 2 && bad.errors.contains("own.yaml:3: step 1: fault: unknown fault \"burn\""))
            let unknown = try await play("nonesuch")
            #expect(unknown.status == 2 && unknown.errors.contains("rolling-restart"))
            let impossible = try await play("full-disk", ["--engine", "etcd"])
            #expect(EtcdTools.directory == nil || impossible.status == 2 || impossible.errors.contains("no etcd in PATH"), "\(impossible)")
        }

        @Test func theListNamesThemAll() async throws {
            let scratch = try Scratch()
            let process = try start(["--list"], in: scratch)
            #expect(try await process.exit() == 0)
            let names = process.output.split(separator: "\n").compactMap { (line: Substring) -> String? in line.split(separator: " ").first.map(String.init) }
            #expect(names == Self.shipped)
        }

        /// In a console: it is told among the events, and what it broke is mended.
        @Test func onTheScreenItIsToldAndMends() throws {
            let scratch = try Scratch()
            let path = try file("title: A pause\nsteps:\n  - fault: pause any follower\n  - wait: {for: writes succeed, within: 10s}\n", in: scratch)
            let terminal = try PseudoTerminal(
                [quarterdeck, "scenario", path, "--screen", "--base-port", "\(TestPorts.base(3))"],
                environment: ["TMPDIR": scratch.path, "HOME": scratch.path], columns: 200, rows: 50)
            try terminal.wait("its start", seconds: 30) { $0.text.contains("scenario own starts: A pause") }
            try terminal.wait("its end, all nodes up", seconds: 30) { $0.text.contains("scenario own passed in") && $0.text.contains("3/3") }
            terminal.signal(SIGTERM)
            #expect(try terminal.waitForExit(seconds: 20) == 128 + SIGTERM)
            #expect(try FileManager.default.contentsOfDirectory(atPath: scratch.path).filter { $0.hasPrefix("quarterdeck-") } == [])
        }

        @Test func anInterruptMendsAndEnds() async throws {
            let scratch = try Scratch()
            let path = try file("title: t\nsteps:\n  - fault: pause leader\n  - hold: 5m\n", in: scratch)
            let process = try start([path, "--engine", "process", "--base-port", "\(TestPorts.base(3))"], in: scratch)
            try await eventually("the fault: \(process.output)") { process.output.contains("fault: n") }
            process.signal(SIGINT)
            #expect(try await process.exit(seconds: 20) == 130)
            #expect(process.output.contains("stopped in "))
        }
    }
}
