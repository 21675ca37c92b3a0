import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

@Suite struct CalmTests {
    @Test func aBadReleaseComesAfterOtherWarnings() {
        let kinds: [Problem.Kind] = [.badRelease, .down(1), .check(.restarts, [1])]
        let problems = kinds.map { Problem($0, .warning, cause: "", remedy: "") }
        #expect(problems.sortedBySeverity.map(\.kind) == [kinds[1], kinds[2], .badRelease])
    }

    @Test(arguments: [2, 30]) func singleLateHeartbeatsAreNotTrouble(count: Int) {
        let member = MemberState(id: 1, name: "e1", endpoint: "", presence: .answers)
        let history = ClusterHistory(ClusterState(name: "e", kind: .attached, members: [member]))
        var trouble = TroubleHistory(Thresholds())
        var now = Moment(milliseconds: 1_000_000)
        for page in 0..<12 {
            now = now.later(by: .seconds(5))
            var sample = MetricsSample(node: 1, at: now, spanMilliseconds: 5_000)
            sample.lateHeartbeats = page % 3 == 0 ? count : nil
            trouble.take(sample, history)
        }
        #expect(
            RecurrenceRules(trouble: trouble, history: history, now: now).alerts(beside: []).isEmpty == (count == 2))
    }
}
