import Foundation
import QuarterdeckTestNeeds
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckRunner

@Suite struct RunnerTests {
    private let tests = ["A.S/one()", "A.S/two()", "A.T/one()", "B.free()"]

    @Test func theLongestPrefixGivesTheNeed() throws {
        let needs = try Needs("# a note\r\nstopwatch: why\r\n  A.S/two\r\n\r\npeer: etcd\r\n  A.\r\n", tests: tests)
        #expect(tests.map(needs.need) == [.peer, .stopwatch, .peer, .nothing])
        let batches = Batch.divide(tests, by: needs).map { "\($0.name) \($0.slots(of: 4))" }
        #expect(batches == ["B 1", "A.S 1", "A.T 1", "A.S 4"])
    }

    @Test func smallSuitesOfOneModuleShareAProcess() throws {
        let large = (0..<Batch.sharedLimit).map { "A.U/test\($0)()" }
        let batches = Batch.divide(tests + large, by: try Needs("", tests: tests))
        #expect(batches.map(\.tests) == [large, Array(tests[..<3]), [tests[3]]])
    }

    @Test func aFilterMatchesOnlyItsTests() throws {
        let chosen = ["A.S/one()", "A.T/two(_:)", "A.free()"]
        let others = ["A.S/two(_:)", "A.T/one()", "A.S/oneMore()", "A.S", "AB.S/one()", "B.free()"]
        let filter = try Regex(Batch.filter(for: chosen))
        #expect((chosen + others).filter { ($0 + "/File.swift:1:2").contains(filter) } == chosen)
    }

    @Test func eachLongTestStartsFirstInItsOwnProcess() throws {
        let batches = Batch.divide(tests, by: try Needs("process: long\n  A.S/", tests: tests))
        #expect(batches.prefix(2).map(\.tests) == [[tests[0]], [tests[1]]])
    }

    @Test(arguments: ["peer: etcd\n  A.Renamed", "\npeer:\n  A.", "\nluck: why", "\n  A.", "peer: etcd\nA."])
    func aWrongRowIsRefusedWithItsLine(text: String) {
        let error = #expect(throws: RunnerError.self) { try Needs(text, tests: tests) }
        #expect(error?.description.hasPrefix("Tests/needs:2: ") == true)
    }

    @Test func ciLeavesOutRepeatsAndTheTestsOfARelease() throws {
        let needs = try Needs("peer: etcd\n  A.S", tests: tests)
        let plan = try CIPlan("once: why\n  A.\nrelease: long\n  A.S/two", tests: tests, needs: needs)
        #expect(tests.filter(plan.includes) == ["A.S/one()", "B.free()"])
    }

    @Test func eachSuiteKeepsATestInCI() throws {
        let needs = try Needs("peer: etcd\n  A.S\nstopwatch: why\n  A.S/two", tests: tests)
        let error = #expect(throws: RunnerError.self) {
            try CIPlan("release: long\n  A.S/one\n  A.T", tests: tests, needs: needs)
        }
        #expect(error?.description == "Tests/ci-plan: keep a test of A.S in CI")
    }

    @Test func aSkipIsListedAndFailsOnlyInCI() throws {
        let results = [
            TestResult(test: tests[0], verdict: .passed), TestResult(test: tests[1], verdict: .skipped("no")),
        ]
        let needs = try Needs("peer: etcd\n  A.T\nmanual: by hand\n  B.", tests: tests)
        var summary = Summary(results: results, leftOut: Array(tests[2...]), needs: needs, refusesSkips: false)
        #expect(summary.isGreen && summary.lines.last == "1 passed, 0 failed, 1 skipped")
        #expect(summary.lines.contains("  A.S/two(): no"))
        #expect(summary.lines.contains { $0.hasPrefix("  1 test for `Tests/run --all`") })
        #expect(summary.lines.contains { $0.hasPrefix("  1 test for other commands") })
        summary.refusesSkips = true
        #expect(!summary.isGreen && summary.lines.last == "1 passed, 1 failed, 0 skipped")
    }

    @Test func theTestsThatABusyRunLeavesOutAreCounted() throws {
        let needs = try Needs("stopwatch: a limit\n  A.S", tests: tests)
        let summary = Summary(results: [], leftOut: Array(tests[..<2]), needs: needs, refusesSkips: true, isAll: true)
        #expect(summary.lines.contains { $0.hasPrefix("  2 tests for a quiet machine") })
    }

    @Test(arguments: [nil, "exit 1"]) func aProcessThatReportsNothingFailsAllItsTests(failure: String?) {
        #expect(TestResult.read(events: "", of: tests, failure: failure).filter(\.hasFailed).map(\.test) == tests)
    }

    @Test func theUsersSettingsDoNotReachATest() {
        let kept = ["PATH": "/bin", "QUARTERDECK_ETCD_DIR": "/opt/etcd", "TMPDIR": "/var/tmp/"]
        let settings = ["QUARTERDECK_TLS": "1", "ETCDCTL_USER": "root", "https_proxy": "proxy"]
        #expect(TestBundle.inherited(from: kept.merging(settings) { $1 }) == kept)
        for folder in ["/tmp/a b", "/tmp/it's", "tmp", "/" + String(repeating: "long/", count: 12)] {
            #expect(TestBundle.inherited(from: ["TMPDIR": folder]).isEmpty)
        }
    }

    @Test func everyEndOfARealTestIsReported() async throws {
        let bundle = TestBundle(path: CommandLine.arguments[0], program: Checkout.program, limitSeconds: 900)
        let names = ["passes()", "fails()", "skips()", "hasNoArguments(_:)", "exits()", "isKilled()", "comesLast()"]
        let batch = Batch(suites: [Specimens.name], need: .manual, tests: names.map { "\(Specimens.name)/\($0)" })
        let (results, output) = try await bundle.run(batch)
        let words = results.map { $0.hasFailed ? "failed" : $0.verdict == .passed ? "passed" : "skipped" }
        #expect(results.map(\.test) == batch.tests)
        #expect(words == ["passed", "failed", "skipped", "skipped", "failed", "failed", "passed"], "\(output)")
    }
}

/// The input of `everyEndOfARealTestIsReported`.
@Suite(.enabled(if: ProcessInfo.processInfo.environment["QUARTERDECK_TEST_SUITE"] == "SupportTests.Specimens"))
struct Specimens {
    static let name = "SupportTests.Specimens"

    @Test func passes() {}
    @Test func fails() { Issue.record("on purpose") }
    @Test(.enabled(if: false)) func skips() {}
    @Test(arguments: [Int]()) func hasNoArguments(_: Int) {}
    @Test func exits() { exit(0) }
    @Test func isKilled() { kill(getpid(), SIGKILL) }
    @Test func comesLast() {}
}
