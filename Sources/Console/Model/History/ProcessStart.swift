/// The start of a member's process, as one reading shows it. `isRestart` is the one rule for "has restarted".
///
/// A changed start is not enough. `process_start_time_seconds` follows from the kernel's boot time at each scrape, so
/// it moves with every step of the member's clock (prometheus/client_golang, issue 289).
package struct ProcessStart: Hashable, Sendable {
    /// The boot time and the date of a response are whole seconds.
    private static let toleranceMilliseconds: Int64 = 1_500
    /// A running observer reads each member's start within this time.
    private static let readingMilliseconds: Int64 = 15_000

    /// By the member's clock.
    package let reported: Moment
    /// By our clock: the start, and a time at which the process ran.
    package let startedAt: Moment
    package let seenAt: Moment

    /// - Parameter offsetMilliseconds: how far the member's clock is ahead of ours.
    package init(reported: Moment, seenAt: Moment, offsetMilliseconds: Int64 = 0) {
        self.reported = reported
        self.seenAt = seenAt
        let isSkewed: Bool = abs(offsetMilliseconds) > Self.toleranceMilliseconds
        startedAt = isSkewed ? reported.earlier(by: .milliseconds(offsetMilliseconds)) : reported
    }

    /// From a state, whose start is older than its Status. nil: the start is not known.
    package init?(_ member: MemberState, at now: Moment) {
        guard let start = member.startedAt else { return nil }
        let responded: Moment = min(now, member.sampledAt ?? (member.isUp ? now : start))
        self.init(reported: start, seenAt: max(start, responded.earlier(by: .milliseconds(Self.readingMilliseconds))))
    }

    private var uptimeMilliseconds: Int64 { seenAt.since(startedAt).milliseconds }

    /// A member has restarted if its counters have fallen, or if its new start is after the earlier reading.
    /// - Parameter haveCountersFallen: nil: they were not compared.
    package func isRestart(after earlier: ProcessStart, haveCountersFallen: Bool? = nil) -> Bool {
        if haveCountersFallen == true { return true }
        let tolerance: Int64 = Self.toleranceMilliseconds
        guard reported.since(earlier.reported).magnitude.milliseconds > tolerance,
            earlier.seenAt.since(startedAt).milliseconds <= tolerance
        else {
            return false
        }
        // A machine that wakes from sleep steps both clocks. Uptime and counters then continue where they were.
        let growth: Int64 = uptimeMilliseconds - earlier.uptimeMilliseconds
        let continues: Bool = haveCountersFallen == false && (-tolerance...Self.readingMilliseconds).contains(growth)
        return !(continues && earlier.uptimeMilliseconds > 4 * Self.readingMilliseconds)
    }
}
