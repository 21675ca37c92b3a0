import Foundation
import QuarterdeckFaults
import QuarterdeckProgramTest
import QuarterdeckTestSupport
import Testing

@Suite struct StepPhraseTests {
    @Test(arguments: TestStep.allCases) func eachStepHasPhrasesInTheManual(step: TestStep) throws {
        #expect(!step.phrases.isEmpty)
        for phrase in step.phrases { _ = try FaultGrammar.order(phrase, nodeCount: 3) }
        let manual = try String(contentsOfFile: Checkout.root + "/docs/reference/faults.md", encoding: .utf8)
        #expect(manual.contains("| `\(step.rawValue)` | \(step.phrases.map { "`\($0)`" }.joined(separator: ", ")) |"))
    }
}

extension TestStep {
    /// The phrases of `quarterdeck fault` that cause the same trouble, in their order.
    fileprivate var phrases: [String] {
        switch self {
        case .leader: ["kill leader for 3s"]
        case .hang: ["pause n1"]
        case .cutOff: ["isolate n1"]
        case .compaction: ["cut client NAME", "reset client NAME", "compact history", "heal client"]
        case .lease: ["expire leases of NAME"]
        case .lock: ["pause client NAME", "steal lock KEY", "heal client"]
        case .token: ["expire tokens"]
        case .lostAnswer: ["lose answer NAME"]
        case .restore: ["save snapshot", "restore snapshot"]
        case .quota: ["fill quota for 2s"]
        case .outage: ["cut client NAME", "kill all for 12s", "heal client"]
        case .start: ["kill all for 6s"]
        }
    }
}
