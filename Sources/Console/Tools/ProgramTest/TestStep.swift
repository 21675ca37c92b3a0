import Base
import QuarterdeckLedger
import QuarterdeckModel

/// The faults of `quarterdeck test`, in the order in which they are played. The raw values are those of `--only`.
package enum TestStep: String, CaseIterable, Codable, Sendable {
    case leader
    case hang
    case cutOff = "cut-off"
    case compaction
    case lease
    case lock
    case token
    case lostAnswer = "lost-answer"
    case quota
    case outage
    // The last two start the program themselves, so a failure before them costs no further restart.
    case restore
    case start

    package var title: String {
        switch self {
        case .leader: "the leader is killed"
        case .hang: "its member hangs"
        case .cutOff: "its member is cut off from the others"
        case .compaction: "history is compacted while it is away"
        case .lease: "its lease expires"
        case .lock: "its lock is lost while it is paused"
        case .token: "its token expires"
        case .lostAnswer: "the answer to a write is lost"
        case .restore: "a restore takes the revision back"
        case .quota: "the quota is full"
        case .outage: "the cluster is away for long"
        case .start: "the cluster is down at its start"
        }
    }

    /// Whether it is a common design to end here, and to leave the rest to a supervisor.
    var allowsEnd: Bool { [.lease, .lock, .restore, .outage].contains(self) }

    /// Whether it begins with a new start of the program.
    var startsProgram: Bool { [.restore, .start].contains(self) }

    /// Whether the program cannot reach the cluster for a while. Calls that fail then leave no trace.
    var refusesConnections: Bool { [.compaction, .token, .restore, .outage].contains(self) }

    /// Whether it changes the user's keys only while the program is away, so that the check sees what was missed.
    var leavesEvidence: Bool { [.compaction, .restore, .outage].contains(self) }

    /// For a program that ends in this step.
    var advice: String {
        switch self {
        case .hang: Advice.keepAlive
        case .compaction: Advice.relist
        case .token: Advice.logIn
        case .start: Advice.connect + " If a supervisor starts it again, use --supervised."
        case .lease, .lock, .restore, .outage: Advice.supervise
        case .leader, .cutOff, .lostAnswer, .quota: Advice.carryOn
        }
    }

    /// The reason why this step cannot show anything about the program. nil: it applies.
    func obstacle(for baseline: Baseline, nodeCount: Int, usesAuth: Bool) -> String? {
        switch self {
        case .hang, .cutOff: nodeCount < 3 ? "it needs three nodes or more" : nil
        case .compaction: baseline.watches.isEmpty ? "it has no watch" : nil
        case .lease: baseline.registrations.isEmpty ? "it renews no lease" : nil
        case .lock: baseline.lockTargets.isEmpty ? Self.noLock(possible: baseline.possibleLocks?.first) : nil
        case .token: baseline.logsIn && usesAuth ? nil : "it does not log in" + (usesAuth ? "" : " (use --auth)")
        case .lostAnswer, .quota: baseline.writes.isEmpty ? "it does not write regularly" : nil
        case .restore: baseline.watches.isEmpty && baseline.registrations.isEmpty ? "it has no watch and no lease" : nil
        case .leader, .outage, .start: nil
        }
    }

    private static func noLock(possible: Key?) -> String {
        guard let possible else { return "it holds no lock" }
        return "no other process asks for \(Format.text(possible)). If that is a lock, use --require lock"
    }
}

package struct StepResult: Codable, Sendable {
    package enum Outcome: String, Codable, CaseIterable, Sendable {
        case failed
        case passed
        /// The evidence does not decide.
        case toLookAt = "to-look-at"
        case notTried = "not-tried"
    }

    package var step: TestStep
    package var outcome: Outcome
    @Masked package var seen: String
    /// The usual fix.
    package var advice: String?
    package var seconds = 0.0
    /// The last lines of the program and of the check during a step that did not pass.
    package var output: [String] = []
    package var figures: [StepFigures] = []
    /// The reason why the program was started again for this step. nil: it was not.
    package var restart: String? {
        didSet { restart = restart.map { ForeignText.masked($0) } }
    }
    /// It has failed as `--known-failure` expects.
    package var isKnownFailure = false
    /// The user's check decides it.
    var isForCheck = false
    /// The steps that the same life of the program had gone through. They may be the cause of a failure.
    var earlierSteps: [TestStep] = []

    private enum CodingKeys: String, CodingKey {
        case step, outcome, seen, advice, seconds, output, figures, restart
        case isKnownFailure = "known"
    }

    init(_ step: TestStep, _ outcome: Outcome, _ seen: String, advice: String? = nil) {
        self.step = step
        self.outcome = outcome
        self.seen = seen
        self.advice = advice
    }

    init(_ step: TestStep, _ finding: Finding) {
        self.init(
            step, finding.isFailure && !finding.isWeak ? .failed : .toLookAt, finding.seen, advice: finding.advice)
        isForCheck = finding.isForCheck
    }
}
