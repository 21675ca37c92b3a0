/// The results that a gate expects of the steps.
package struct TestExpectations: Sendable {
    package var skipped: Set<TestStep> = []
    /// They fail if they cannot be tried.
    package var required: Set<TestStep> = []
    /// Their failure does not change the status.
    package var knownFailures: Set<TestStep> = []

    package init() {}

    func applied(to result: StepResult) -> StepResult {
        var result = result
        if result.outcome == .notTried, required.contains(result.step) {
            (result.outcome, result.seen) = (.failed, "--require demands this step, but \(result.seen)")
        } else if knownFailures.contains(result.step) {
            if result.outcome == .failed { result.isKnownFailure = true }
            if result.outcome == .passed { result.advice = "It passes now. Remove it from --known-failure." }
        }
        return result
    }
}
