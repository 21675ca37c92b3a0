import Base
import QuarterdeckLedger
import QuarterdeckModel

/// The effect of a failover on one program. Nodes see only the calls that reach them. A call that fails or waits inside
/// the program shows as an absence or as a lower rate, and only answered calls show that the program works.
package struct ClientImpact: Sendable {
    /// The worst comes last.
    package enum Outcome: Int, Comparable, Sendable {
        /// Calls were answered after the fault, and none is known to have waited, failed or stayed away.
        case unharmed
        /// No call was answered after the fault, and none was due.
        case unknown
        /// Its calls waited for less than a second, and then they were answered.
        case delayed
        case harmed
        /// It has not recovered.
        case stuck

        package static func < (a: Outcome, b: Outcome) -> Bool { a.rawValue < b.rawValue }
    }

    /// The whole seconds after a fault in which the rate is compared.
    private static let recoverySeconds: Int64 = 5
    /// A call that was under way at the fault began at most this much earlier.
    private static let callMicroseconds: Int64 = 500_000

    package var program: ClientProgram
    /// Its longest time with a call that had no answer.
    package var waitedMicroseconds: Int64 = 0
    /// That time has not ended.
    package var isWaiting = false
    package var failedCount = 0
    /// The ones that are still known.
    package var failedCalls: [CallRecord] = []
    /// The absence that lasts, or else the longest.
    package var absence: ClientAbsence?
    /// The calls that were answered in the first seconds after the fault. nil: that is no longer known.
    package var answeredCount: Int?
    /// Its answered calls a second, if they became rarer.
    package var rates: (before: Double, after: Double)?
    /// Its process ended during the failover.
    package var hasEnded = false
    private let hasLostLease: Bool

    /// - Parameters:
    ///   - window: from the loss of the leader until programs should have recovered, in microseconds.
    ///   - recovery: the time from which the cluster answered again. nil: the window is not that of an election.
    package init(_ program: ClientProgram, during window: ClosedRange<Int64>, recovery: Int64? = nil, now: Int64) {
        self.program = program
        hasLostLease = program.isPresent(at: now) && program.lostLease(at: now) != nil
        // Trouble that began earlier has another cause.
        let start = recovery == nil ? 0 : window.lowerBound - Self.callMicroseconds
        for wait in program.waits(at: now) where wait.overlaps(window) && wait.lowerBound >= start {
            guard wait.upperBound - wait.lowerBound > waitedMicroseconds else { continue }
            waitedMicroseconds = wait.upperBound - wait.lowerBound
            isWaiting = wait.upperBound >= now
        }
        failedCalls = program.report.failedCalls.filter {
            $0.at >= start && $0.at <= window.upperBound && $0.end >= window.lowerBound
        }
        // A report lists only the newest failed calls.
        let (first, last) = (window.lowerBound / 1_000_000 + 1, window.upperBound / 1_000_000)
        let counted = program.rhythm.figures(ofSeconds: first..<max(first, last))?.failed
        failedCount = max(failedCalls.count, counted ?? 0)
        hasEnded = program.report.hasEnded && program.report.runs == 1 && program.report.lastAt <= window.upperBound
        // A program that was silent long before the fault is idle.
        let usual = program.rhythm.usualPause ?? 0
        let earliest = window.lowerBound - 2 * usual - 5_000_000
        // A slow program may first try the failed node some calls later.
        let span = window.lowerBound...window.upperBound + min(2 * usual, Self.recoverySeconds * 1_000_000)
        absence = program.absences(at: now)
            .filter { $0.time.overlaps(span) && ($0.hasLostConnection || $0.time.lowerBound >= earliest) }
            // An absence counts from the last call or report that arrived.
            .filter { $0.time.lowerBound >= start - usual - (program.isOld ? program.reportLagMicroseconds ?? 0 : 0) }
            .filter { $0.isOver || !program.report.hasEnded || program.report.runs > 1 }
            .max { ($0.isOver ? $0.microseconds : .max) < ($1.isOver ? $1.microseconds : .max) }
        measure(from: recovery ?? window.lowerBound, faultAt: window.lowerBound, now: now)
    }

    private mutating func measure(from recovery: Int64, faultAt: Int64, now: Int64) {
        let rhythm = program.rhythm
        let first = recovery / 1_000_000 + 1
        let last = first + max(Self.recoverySeconds, 2 * (rhythm.usualPause ?? 0) / 1_000_000)
        let early = program.report.calls.count { $0.failure == nil && $0.end >= recovery && $0.end / 1_000_000 < first }
        answeredCount = rhythm.figures(ofSeconds: first..<last).map { $0.answered + early }
        let reported = min(last, (now - (program.reportLagMicroseconds ?? now)) / 1_000_000)
        guard first < reported, !program.report.hasEnded, let before = rhythm.figures(before: faultAt),
            let after = rhythm.figures(ofSeconds: first..<reported), after.setback(against: before) == .rarer
        else { return }
        rates = (before.rate, after.rate)
    }

    package var outcome: Outcome {
        if isWaiting || absence?.isOver == false { return .stuck }
        if failedCount > 0 || absence != nil || rates != nil || waitedMicroseconds >= 1_000_000 { return .harmed }
        if answeredCount ?? 0 == 0 || hasEnded { return .unknown }
        return waitedMicroseconds > 0 ? .delayed : .unharmed
    }

    package var isHarmed: Bool { outcome >= .delayed || waitedMicroseconds > 0 }

    /// For sorting: the larger one is worse.
    package var severity: (Outcome, Int, Int64, Int) {
        (outcome, hasLostLease ? 1 : 0, max(waitedMicroseconds, absence?.microseconds ?? 0), failedCount)
    }

    /// For the side of a lane: `1,310 ms, 1 failed`.
    package var figures: String {
        if let absence = mainAbsence { return "silent for \(absence.lengthText)" }
        let wait = waitedMicroseconds > 0 ? [Format.span(milliseconds: waitedMicroseconds / 1_000)] : []
        let parts = wait + (failedCount > 0 ? ["\(Format.count(failedCount)) failed"] : [])
        if !parts.isEmpty { return parts.joined(separator: ", ") }
        if let rates { return "\(ClientText.rate(rates.before)) → \(ClientText.rate(rates.after)) calls/s" }
        if hasEnded { return "has ended" }
        return answeredCount.map { $0 == 0 ? "no call seen" : "\(Format.count($0)) answered" } ?? "no longer known"
    }

    /// From the longest to the shortest: `orders-api waited 1,310 ms, and a put failed.`
    /// - Parameter suspect: the member whose failure began the election.
    package func sentences(in cluster: ClientSurroundings, suspect: MemberID?) -> [String] {
        let name = program.label
        if let absence = mainAbsence {
            let texts = program.sentences(about: absence, in: cluster, suspect: suspect)
            return (failures.map { [texts[0] + " At the nodes, \($0) failed."] } ?? []) + texts
        }
        let drop = rates.map {
            "answered calls fell from \(ClientText.rate($0.before)) to \(ClientText.rate($0.after)) a second"
        }
        if let seen = waitsAndFailures {
            let advice = outcome >= .harmed ? cluster.advice(for: program, suspect: suspect) : nil
            let more = advice.map { "\($0.fact) \($0.remedy)" } ?? drop.map { "Its \($0)." }
            return (more.map { ["\(seen) \($0)"] } ?? []) + [seen]
        }
        if let drop {
            return ["\(name): \(drop). Nodes cannot see a call that fails inside it.", "\(name): \(drop)."]
        }
        if hasEnded { return ["\(name) ended at about the time of the fault.", "\(name) has ended."] }
        guard let answeredCount else { return ["The calls of \(name) at that time are no longer known."] }
        guard answeredCount > 0 else {
            let fact = "No call of \(name) was answered after the fault"
            return ["\(fact), so its state is not known.", "\(fact)."]
        }
        let verb = answeredCount == 1 ? "was" : "were"
        let calls = "\(Format.plural(Int64(answeredCount), "call")) of \(name) \(verb) answered"
        return ["\(calls) after the fault. None waited or failed at a node.", "\(calls) after the fault."]
    }

    /// The absence, unless a wait was longer.
    private var mainAbsence: ClientAbsence? {
        absence.flatMap { !$0.isOver || $0.microseconds > waitedMicroseconds ? $0 : nil }
    }

    /// `a put`, `2 calls`. nil: none has failed.
    private var failures: String? {
        guard failedCount > 0 else { return nil }
        let operations = Set(failedCalls.map { ClientText.safe($0.operation) })
        let kind = operations.count == 1 && failedCalls.count == failedCount ? operations.first ?? "call" : "call"
        let article = kind.first.map { "aeiou".contains($0) } == true ? "an" : "a"
        return failedCount == 1 ? "\(article) \(kind)" : Format.plural(Int64(failedCount), kind == "watch" ? "call" : kind)
    }

    private var waitsAndFailures: String? {
        let name = program.label
        guard waitedMicroseconds > 0 else { return failures.map { "\(name) did not wait, but \($0) failed." } }
        let time = Format.span(milliseconds: waitedMicroseconds / 1_000)
        let wait = isWaiting ? "\(name) has waited \(time) so far" : "\(name) waited \(time)"
        let since = answeredCount == 0 && !isWaiting && failedCount > 0 ? " None was answered after the fault." : ""
        return wait + (failures.map { ", and \($0) failed." } ?? ".") + since
    }
}

extension ClientProgram {
    /// The times in which it had a slow call or connected again, in order and without overlaps.
    package func waits(at now: Int64) -> [ClosedRange<Int64>] {
        var times = report.stalls.filter { $0.calls > 0 || $0.to - $0.from < Self.reconnectMicroseconds }
            .map { $0.from...max($0.from, $0.to) }
        if report.waitingSince > 0, report.waitingSince < now { times.append(report.waitingSince...now) }
        var joined: [ClosedRange<Int64>] = []
        for time in times.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            guard let last = joined.last, time.lowerBound <= last.upperBound else {
                joined.append(time)
                continue
            }
            joined[joined.count - 1] = last.lowerBound...max(last.upperBound, time.upperBound)
        }
        return joined
    }

    package func existed(during window: ClosedRange<Int64>, now: Int64) -> Bool {
        // The last call of a program that the fault has silenced was before the fault.
        let pause = rhythm.usualPause.map { 2 * $0 + (isOld ? reportLagMicroseconds ?? 0 : 0) } ?? 0
        let isSeen = isPresent(at: now) || report.lastAt + pause >= window.lowerBound
        let isCut = disconnectedAt.map { $0 + (reportLagMicroseconds ?? 0) >= window.lowerBound } ?? false
        return report.firstAt <= window.upperBound && (isSeen || isCut)
    }
}
