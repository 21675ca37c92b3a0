import QuarterdeckModel
import QuarterdeckWidgets

/// How far the console is behind the cluster: after `$EDITOR` or `^Z`, or without enough processor time.
package struct ConsoleLag: Sendable {
    /// A shorter lag is not reported. It cannot make a lease of 5 s look overdue.
    package static let limitMilliseconds: Int64 = 2_000
    /// Clients are polled at least every 3 s, and those of a playground must first reach its nodes again.
    private static let recoveryMilliseconds: Int64 = 5_000

    package private(set) var milliseconds: Int64 = 0
    private var lastBehindAt: Moment?

    package var isBehind: Bool { milliseconds >= Self.limitMilliseconds }

    package mutating func note(_ lagMilliseconds: Int64, at now: Moment) {
        if isBehind || lagMilliseconds >= Self.limitMilliseconds { lastBehindAt = now }
        milliseconds = lagMilliseconds
    }

    /// The console is behind, or was so a moment ago. The reports of a silent program may still be waiting.
    package func isCatchingUp(at now: Moment) -> Bool {
        isBehind || lastBehindAt.map { (0..<Self.recoveryMilliseconds).contains(now.since($0).milliseconds) } ?? false
    }

    /// Replaces the headline of every view. nil: the console is not behind.
    package var sentence: Sentence? {
        guard isBehind else { return nil }
        let fact = "The console is \(Format.age(milliseconds: milliseconds)) behind"
        let cause = Sentence.Line(tone: .neutral, texts: ["It was paused, or gets too little processor time."])
        return Sentence(.warning, "\(fact): the screen shows the cluster as it was then.", fact + ".", next: cause)
    }
}
