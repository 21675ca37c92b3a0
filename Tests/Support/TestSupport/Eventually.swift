/// Something did not happen in time. The message says what, and what was there instead.
public struct Late: Error, CustomStringConvertible {
    public var description: String
    public init(description: String) { self.description = description }
}

/// The default limit of a wait. It ends a test that hangs, and a busy machine must not reach it. Tests give 50 s or
/// more to a lease or a timer that must not run out, so the limit stays below that.
public let defaultWaitSeconds = 45.0

/// Checks the condition often until it holds. False when it still does not after `limit`.
///
/// The time is taken before the check, so that a machine that stalls never turns a true condition into a failure.
public func eventually(
    within limit: Duration = .seconds(defaultWaitSeconds), every interval: Duration = .milliseconds(5),
    isolation: isolated (any Actor)? = #isolation, _ condition: () async throws -> Bool
) async rethrows -> Bool {
    let end = ContinuousClock.now + limit
    while true {
        let isLast = ContinuousClock.now > end
        if try await condition() { return true }
        if isLast { return false }
        try? await Task.sleep(for: interval)
    }
}

/// Waits until the condition holds. `what` is evaluated only for the message.
public func eventually(
    _ what: @autoclosure () -> String, seconds: Double = defaultWaitSeconds,
    every interval: Duration = .milliseconds(5), isolation: isolated (any Actor)? = #isolation,
    _ condition: () async throws -> Bool
) async throws {
    let holds = try await eventually(within: .seconds(seconds), every: interval) {
        // A test that was cancelled would wait no longer between two checks.
        try Task.checkCancellation()
        return try await condition()
    }
    if !holds { throw Late(description: "not within \(seconds) s: \(what())") }
}
