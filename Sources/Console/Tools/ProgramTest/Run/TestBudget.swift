/// Keeps a run within four minutes, although each step that fails takes the whole time to recover.
struct TestBudget {
    /// Less the start and the end of the playground.
    private static let total: Milliseconds = 230_000
    /// The time of a step beside the wait for its recovery: the restart before it, and its fault.
    private static let overhead: Milliseconds = 7_000
    private static let leastPatience: Milliseconds = 8_000

    let plan: TestPlan
    let outage: Milliseconds

    /// The time to recover in the first of these steps. nil: as the plan says.
    func patience(for steps: [TestStep], elapsed: Milliseconds) -> Milliseconds? {
        // A user who sets a time has a budget of their own.
        guard plan.patienceMilliseconds == TestPlan.usualPatience, plan.outageMilliseconds == nil else { return nil }
        let later = Milliseconds(steps.count) * (Self.overhead + Self.leastPatience) - Self.leastPatience
        let left = Self.total - elapsed - later - (steps.contains(.outage) ? outage : 0)
        // A small cut saves little, and a run that is far too late gains nothing from inconclusive steps.
        return (-plan.patienceMilliseconds..<plan.patienceMilliseconds - 3_000).contains(left)
            ? max(left, Self.leastPatience) : nil
    }
}
