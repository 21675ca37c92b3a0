import Base
import QuarterdeckModel

/// The calls of a program in a span of time, as the nodes saw them. Clients, Elections and `quarterdeck test` compare
/// such figures from before a fault with those during and after it.
package struct CallFigures: Hashable, Codable, Sendable {
    /// A way in which a span is worse than the one before a fault. The worst comes first.
    package enum Setback: Hashable, Sendable {
        /// No call ended, although one was due.
        case silent
        case failing
        case waiting
        /// Fewer calls were answered. The missing ones may have failed or waited inside the program.
        case rarer
    }

    /// `quarterdeck test` stores these figures with the evidence of a step.
    private enum CodingKeys: String, CodingKey {
        case span = "spanMicroseconds", answered, failed, longestWait = "longestWaitMicroseconds"
    }

    /// Scheduling alone can delay a call by this much.
    private static let slack = TimeSpan.milliseconds(100)
    /// A shorter wait is not a setback, however quick the calls were before.
    private static let longWait = TimeSpan.seconds(1)

    @InMicroseconds package var span: TimeSpan
    package var answered: Int
    package var failed: Int
    @InMicroseconds package var longestWait: TimeSpan

    package init(span: TimeSpan, answered: Int = 0, failed: Int = 0, longestWait: TimeSpan = .zero) {
        self.span = span
        self.answered = answered
        self.failed = failed
        self.longestWait = longestWait
    }

    package var calls: Int { answered + failed }
    /// Answered calls a second.
    package var rate: Double { span > .zero ? Double(answered) * 1e6 / Double(span.microseconds) : 0 }

    /// nil: these figures are not worse. That does not show health if `answered` is 0.
    package func setback(against before: CallFigures) -> Setback? {
        let due = before.rate * Double(span.microseconds) / 1e6
        if calls == 0 { return due >= 3 ? .silent : nil }
        let usualFailures = before.calls == 0 ? 0 : Double(before.failed) / Double(before.calls) * Double(calls)
        if Double(failed) > usualFailures + 2.5 * usualFailures.squareRoot() { return .failing }
        if longestWait > Self.longWait, longestWait / 3 > before.longestWait { return .waiting }
        // Calls that come at random vary by the root of their number, and a busy program varies with the load.
        return Double(answered) < due - max(due / 4, 2.5 * due.squareRoot()) ? .rarer : nil
    }

    /// Whether a pause between two calls has room for a call that is missing.
    /// - Parameter usual: the longest pause that the program makes when nothing is wrong.
    package static func isSilence(_ pause: TimeSpan, usual: TimeSpan) -> Bool {
        pause - usual > max(usual / 2, slack)
    }
}
