import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring

@Suite struct DiskRuleTests {
    private typealias Case = (delay: DiskRule.Delay, process: ProcessEvidence, verdict: DiskRule.Verdict)

    private static let unknown = ProcessEvidence()
    private static let undecided = DiskRule.Verdict.diskOrProcessor(isStarved: false)
    private static let starved = DiskRule.Verdict.diskOrProcessor(isStarved: true)

    private static func probed(_ milliseconds: Int64...) -> ProcessEvidence {
        ProcessEvidence(isProbed: true, waits: milliseconds.map(TimeSpan.milliseconds))
    }

    private static let cases: [Case] = [
        (.steady(.milliseconds(50)), .responsive, .notSlow),
        (.steady(.milliseconds(51)), unknown, .disk),
        (.steady(.milliseconds(90)), probed(0, 0, 90), .disk),
        (.steady(.milliseconds(90)), probed(0, 30, 30), starved),
        (.repeated(.milliseconds(50)), .responsive, .notSlow),
        (.repeated(.milliseconds(100)), unknown, undecided),
        (.repeated(.milliseconds(100)), probed(0, 0, 19), .disk),
        (.repeated(.milliseconds(100)), probed(0, 0, 20), starved),
        (.stall(.milliseconds(499)), .responsive, .notSlow),
        (.stall(.milliseconds(500)), unknown, undecided),
        (.stall(.milliseconds(999)), .responsive, undecided),
        (.stall(.seconds(1)), .responsive, .disk),
        (.stall(.seconds(1)), unknown, undecided),
        (.stall(.seconds(1)), ProcessEvidence(isProbed: true, isStrained: true), starved),
        (.stall(.seconds(1)), ProcessEvidence(stall: .milliseconds(399)), undecided),
        (.stall(.seconds(1)), ProcessEvidence(stall: .milliseconds(400)), .notSlow),
    ]

    @Test func theDiskIsNamedOnlyIfTheProcessIsExcluded() {
        for (delay, process, verdict) in Self.cases {
            #expect(DiskRule().verdict(on: delay, process) == verdict, "\(delay), \(process)")
        }
    }

    @Test func aCallerCanRaiseTheLevels() {
        let rule = DiskRule(level: .milliseconds(200), conclusiveStall: .milliseconds(1_500))
        #expect(rule.verdict(on: .steady(.milliseconds(200))) == .notSlow)
        #expect(rule.verdict(on: .stall(.seconds(1)), .responsive) == Self.undecided)
    }
}
