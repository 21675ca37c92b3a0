import QuarterdeckLedger

/// A span of time in which the console showed one `Problem` with one severity.
package struct ProblemEpisode: Hashable, Codable, Sendable {
    /// The name of its alert rule, or one of the two names below. A string, so that rules of later versions decode.
    package var name: String
    package var subject: String?
    package var isCritical: Bool
    /// The largest number of equally severe problems that the console listed above it.
    package var rank: Int
    package var from: Moment
    package var until: Moment
    /// False: it still held at `until`, where the data end.
    package var isOver = false
    @Masked package var cause: String
    @Masked package var remedy: String

    package static let unanswered = "unanswered"
    package static let loginRefused = "loginRefused"

    /// - Parameter problem: a warning or a critical problem. Only two of those do not have a rule.
    package init(_ problem: Problem, rank: Int, at now: Moment) {
        self.name = problem.kind.rule?.rawValue ?? (problem.kind == .loginRefused ? Self.loginRefused : Self.unanswered)
        self.subject = problem.subject
        self.isCritical = problem.severity == .critical
        self.rank = rank
        self.from = now
        self.until = now
        self.cause = problem.cause
        self.remedy = problem.remedy
    }

    package var rule: Alert.Rule? { Alert.Rule(rawValue: name) }
    package var span: ClosedRange<Moment> { from...max(from, until) }

    package var bounded: ProblemEpisode {
        var result = self
        result.rank = rank.clamped(to: Bounds.count)
        result.from = from.bounded
        result.until = max(from, until).bounded
        return result
    }
}
