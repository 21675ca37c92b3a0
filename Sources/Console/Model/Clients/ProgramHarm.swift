import Base

/// One program's harm from a fault or an election. Times are those of the nodes' clocks.
package struct ProgramHarm: Hashable, Codable, Sendable {
    /// The worst comes last. Recordings store these names.
    package enum Outcome: String, CaseIterable, Comparable, Codable, Sendable {
        /// Calls were answered after the fault, and none is known to have waited, failed or stayed away.
        case unharmed
        /// No call was answered after the fault, and none was due.
        case unknown
        /// Its calls waited for less than a second, and then they were answered.
        case delayed
        case harmed
        /// It has not recovered.
        case stuck

        package static func < (a: Outcome, b: Outcome) -> Bool {
            allCases.firstIndex(of: a) ?? 0 < allCases.firstIndex(of: b) ?? 0
        }
    }

    /// A call that has failed: `put /orders/7`, and `not written`.
    package struct Failure: Hashable, Codable, Sendable {
        package var call: String
        package var fate: String
        package var error: String

        package init(call: String, fate: String, error: String) {
            (self.call, self.fate, self.error) = (call, fate, error)
        }
    }

    /// The form in the JSON of reports and scenarios, whose names must not change.
    package struct Row: Codable, Sendable {
        package var after: String
        package var program: String
        package var outcome: Outcome
        package var longestWaitMilliseconds: Int64
        package var silentMilliseconds: Int64
        package var failedCalls: Int
        package var watchLagMilliseconds: Int64
        package var lostLeases: Int
        package var lostLocks: [String]
        package var text: String
    }

    /// The label of its row in Clients.
    package var program: String
    package var outcome: Outcome
    /// The longest time that one call had no response.
    @InMicroseconds package var wait: TimeSpan = .zero
    /// The longest time in which its calls did not reach a node.
    @InMicroseconds package var silence: TimeSpan = .zero
    /// The longest time that one of its watches lacked an event.
    @InMicroseconds package var watchLag: TimeSpan = .zero
    package var failedCount: Int = 0
    /// A few of these calls, the writes in doubt first.
    package var failures: [Failure] = []
    package var lostLeases: Int = 0
    package var lostLocks: [String] = []
    /// All of that in one sentence.
    package var fact: String = ""
    /// Why it suffered, and the remedy. nil: the evidence does not show that.
    package var reason: String?
    /// For the side of a lane: `1,310 ms, 1 failed`.
    package var figures: String = ""
    /// For a headline, from the longest to the shortest.
    package var texts: [String] = []

    package init(program: String, outcome: Outcome) { (self.program, self.outcome) = (program, outcome) }

    package var isHarmed: Bool { outcome >= .delayed || wait > .zero }

    package func row(after title: String) -> Row {
        Row(
            after: title, program: program, outcome: outcome, longestWaitMilliseconds: wait.milliseconds,
            silentMilliseconds: silence.milliseconds, failedCalls: failedCount,
            watchLagMilliseconds: watchLag.milliseconds, lostLeases: lostLeases, lostLocks: lostLocks, text: fact)
    }
}
