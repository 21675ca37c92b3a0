import Base
import Testing

@testable import QuarterdeckProgramTest

@Suite struct GateTests {
    @Test func expectationsDecideTheStatus() {
        var expectations = TestExpectations()
        (expectations.required, expectations.knownFailures) = ([.lock], [.start, .lock])
        var report = TestReport(seed: 1)
        report.take(expectations.applied(to: StepResult(.start, .failed, "it ended")))
        #expect(report.status == 0 && report.summary == "1 known failure, in 0 s.")
        #expect(
            report.junit.contains(#"failures="0""#) && report.junit.contains(#"<skipped message="known failure: it"#))
        report.take(expectations.applied(to: StepResult(.lock, .notTried, "it holds no lock")))
        #expect(report.status == 1 && report.steps[1].seen == "--require demands this step, but it holds no lock")
    }

    @Test func aRunInWhichEveryStepFailsEndsInFourMinutes() {
        let outage: Milliseconds = 30_000
        let plan = TestPlan(command: ["x"], environment: [:], seed: 1)
        var elapsed: Milliseconds = 20_000
        for (index, step) in plan.steps.enumerated() {
            let patience = TestBudget(plan: plan, outage: outage).patience(
                for: Array(plan.steps[index...]), elapsed: elapsed)
            elapsed += 7_000 + (patience ?? plan.patienceMilliseconds) + (step == .outage ? outage : 0)
        }
        #expect(elapsed <= 240_000)
    }

    @Test func evidenceStaysInsideTheWatchedRanges() {
        let watched = [KeyRange.prefix(Key("/routes/")), .single(Key("/limit"))]
        let single = Evidence([.init(key: Key("/limit"), value: "1")], watched: watched)
        #expect(single.text == "/limit was changed" && single.isComplete(for: watched))
        let plain = Evidence([.init(key: Key("/routes/a"), value: "1")], watched: watched)
        #expect(plain.text == "/routes/a was changed, /routes/a-created created and /routes/a-deleted deleted")
        #expect(!Evidence(changed: plain.changed).isComplete(for: watched))
        let puts = [
            TestPlan.Put(key: Key("/routes/a"), value: "1"), .init(key: Key("/routes/{key}/rule"), value: "{key}{n}"),
        ]
        let deleted = Evidence(puts, watched: watched).deleted
        #expect(deleted.map(\.key) == [Key("/routes/deleted/rule")] && deleted.map(\.value) == ["deleted{n}"])
    }
}
