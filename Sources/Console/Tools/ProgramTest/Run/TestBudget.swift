import QuarterdeckModel

/// The limit of `--time-limit`. It shortens no wait: a step has all its time, or is not tried.
struct TestBudget {
    /// Ends the step that is being played.
    struct TimeIsUp: Error {}

    /// For the start of the playground, and for the stop of the program.
    private static let reserve: Milliseconds = 7_000
    /// No step ends sooner after its fault.
    private static let shortestStep: Milliseconds = 5_000

    private let limit: Milliseconds?
    let endsAt: Milliseconds
    private(set) var missed: [TestStep] = []

    init(limit: Milliseconds?, start: Milliseconds) {
        self.limit = limit
        endsAt = limit.map { start + $0 - Self.reserve } ?? .max
    }

    /// Whether a step could end in time, if its fault lasts for this long.
    func allows(_ length: Milliseconds, at now: Milliseconds) -> Bool { now + length + Self.shortestStep <= endsAt }

    /// - Parameter time: how long it was played. nil: it was not begun.
    mutating func miss(_ step: TestStep, after time: Milliseconds? = nil) -> StepResult {
        missed.append(step)
        let effect = time.map { "ended it after \(Format.span(seconds: $0 / 1_000))" } ?? "left no time for it"
        return StepResult(step, .notTried, "the time limit \(effect) (raise --time-limit)")
    }

    /// The reason why the run is not complete.
    var obstacle: String {
        let limit = limit ?? 0
        let start = "the time limit of \(Format.period(milliseconds: limit))"
        let advice = "Raise it with --time-limit \((2 * limit + 59_999) / 60_000)m"
        guard !missed.isEmpty else { return "\(start) has passed before the first step. \(advice)" }
        let names = missed.map(\.rawValue)
        return "\(start) was too short for \(Format.list(names)). \(advice), "
            + "or play the rest with --only \(names.joined(separator: ","))"
    }
}
