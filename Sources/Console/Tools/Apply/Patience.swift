import QuarterdeckPlatform
import Synchronization

/// Waits for conditions: looks often, says what is missing, and gives up when nothing has changed for too long.
struct Patience: Sendable {
    enum Look<Value: Sendable>: Sendable {
        case done(Value)
        /// What is missing, for the person. A change of it is a sign of life.
        case missing(String)
    }

    var limit: Duration
    /// nil: nothing is waited for any more.
    var say: @Sendable (String?) -> Void

    private static let pause = Duration.milliseconds(30)

    func wait<Value: Sendable>(_ look: () async throws -> Look<Value>) async throws -> Value {
        defer { say(nil) }
        var last = ""
        var deadline = ContinuousClock.now + limit
        while true {
            try Task.checkCancellation()
            // The time is taken before the look: a machine that stalls makes no failure of what is true.
            let isLate = ContinuousClock.now > deadline
            switch try await look() {
            case .done(let value): return value
            case .missing(let reason):
                if isLate { throw StepFailure(description: "\(reason), for \(limit.components.seconds) s now") }
                if reason != last {
                    last = reason
                    deadline = ContinuousClock.now + limit
                    say(reason)
                }
            }
            try await Task.sleep(for: Patience.pause)
        }
    }
}

/// Why a step or a command on a machine failed. One line.
package struct StepFailure: Error, CustomStringConvertible {
    package var description: String
}
