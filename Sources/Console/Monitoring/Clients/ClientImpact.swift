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
    private static let recoveryTime = TimeSpan.seconds(5)
    /// A call that was under way at the fault began at most this much earlier.
    private static let callTime = TimeSpan.milliseconds(500)

    package var program: ClientProgram
    /// Its longest time with a call that had no answer, on the nodes' clocks.
    package var waited = TimeSpan.zero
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
    ///   - window: from the loss of the leader until programs should have recovered.
    ///   - recovery: the time from which the cluster answered again. nil: the window is not that of an election.
    package init(_ program: ClientProgram, during window: ClosedRange<Moment>, recovery: Moment? = nil, now: Moment) {
        self.program = program
        hasLostLease = program.isPresent(at: now) && program.lostLease(at: now) != nil
        let time: TimeHistory = program.time
        // Trouble that began earlier has another cause.
        let start = recovery == nil ? Moment.epoch : time.start(of: Self.callTime, endingAt: window.lowerBound)
        for wait in program.waits(at: now) where wait.overlaps(window) && wait.lowerBound >= start {
            let length: TimeSpan = time.nodeTime(in: wait)
            guard length > waited else { continue }
            waited = length
            isWaiting = wait.upperBound >= now
        }
        failedCalls = program.report.failedCalls.filter {
            $0.start >= start && $0.start <= window.upperBound && $0.end >= window.lowerBound
        }
        // A report lists only the newest failed calls.
        let first = window.lowerBound.startOfNextSecond
        let counted = program.rhythm.figures(ofSeconds: first..<max(first, window.upperBound.startOfSecond))?.failed
        failedCount = max(failedCalls.count, counted ?? 0)
        hasEnded = program.report.hasEnded && program.report.runs == 1 && program.report.lastSeen <= window.upperBound
        // A program that was silent long before the fault is idle.
        let usual = program.rhythm.usualPause ?? .zero
        let earliest = time.start(of: usual * 2 + .seconds(5), endingAt: window.lowerBound)
        // A slow program may first try the failed node some calls later.
        let span = window.lowerBound...time.moment(min(usual * 2, Self.recoveryTime), after: window.upperBound)
        absence = program.absences(at: now)
            .filter { $0.time.overlaps(span) && ($0.hasLostConnection || $0.time.lowerBound >= earliest) }
            // An absence counts from the last call or report that arrived.
            .filter { $0.time.lowerBound >= time.start(of: usual + program.lostLedgerLag, endingAt: start) }
            .filter { $0.isOver || !program.report.hasEnded || program.report.runs > 1 }
            .max { ($0.isOver ? $0.length : .forever) < ($1.isOver ? $1.length : .forever) }
        measure(from: recovery ?? window.lowerBound, faultAt: window.lowerBound, now: now)
    }

    private mutating func measure(from recovery: Moment, faultAt: Moment, now: Moment) {
        let rhythm = program.rhythm
        let first = recovery.startOfNextSecond
        let length: TimeSpan = max(Self.recoveryTime, (rhythm.usualPause ?? .zero) * 2).wholeSeconds
        let last: Moment = program.time.moment(length, after: first).startOfSecond
        let early = program.report.calls.count { $0.failure == nil && $0.end >= recovery && $0.end < first }
        answeredCount = rhythm.figures(ofSeconds: first..<last).map { $0.answered + early }
        guard let lag = program.reportLag else { return }
        let reported = min(last, now.earlier(by: lag).startOfSecond)
        guard !program.time.wasSlowed(from: faultAt, to: reported) else { return }
        guard first < reported, !program.report.hasEnded, let before = rhythm.figures(before: faultAt),
            let after = rhythm.figures(ofSeconds: first..<reported), after.setback(against: before) == .rarer
        else { return }
        rates = (before.rate, after.rate)
    }

    package var outcome: Outcome {
        if isWaiting || absence?.isOver == false { return .stuck }
        if failedCount > 0 || absence != nil || rates != nil || waited >= .seconds(1) { return .harmed }
        if answeredCount ?? 0 == 0 || hasEnded { return .unknown }
        return waited > .zero ? .delayed : .unharmed
    }

    package var isHarmed: Bool { outcome >= .delayed || waited > .zero }

    /// For sorting: the larger one is worse.
    package var severity: (Outcome, Int, TimeSpan, Int) {
        (outcome, hasLostLease ? 1 : 0, max(waited, absence?.length ?? .zero), failedCount)
    }

    /// For the side of a lane: `1,310 ms, 1 failed`.
    package var figures: String {
        if let absence = mainAbsence { return "silent for \(absence.lengthText)" }
        let wait = waited > .zero ? [Format.span(waited)] : []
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
        absence.flatMap { !$0.isOver || $0.length > waited ? $0 : nil }
    }

    /// `a put`, `2 calls`. nil: none has failed.
    private var failures: String? {
        guard failedCount > 0 else { return nil }
        let operations = Set(failedCalls.map { ClientText.safe($0.operation) })
        let kind = operations.count == 1 && failedCalls.count == failedCount ? operations.first ?? "call" : "call"
        let article = kind.first.map { "aeiou".contains($0) } == true ? "an" : "a"
        return failedCount == 1
            ? "\(article) \(kind)" : Format.plural(Int64(failedCount), kind == "watch" ? "call" : kind)
    }

    private var waitsAndFailures: String? {
        let name = program.label
        guard waited > .zero else { return failures.map { "\(name) did not wait, but \($0) failed." } }
        let time = Format.span(waited)
        let wait = isWaiting ? "\(name) has waited \(time) so far" : "\(name) waited \(time)"
        let since = answeredCount == 0 && !isWaiting && failedCount > 0 ? " It got no response after the fault." : ""
        return wait + (failures.map { ", and \($0) failed." } ?? ".") + since
    }
}

extension ClientProgram {
    /// In slow motion a message travels for 50 ms, so a healthy cluster needs up to this time for a call: a follower
    /// forwards it, the leader finishes one round and makes another, and the result returns.
    private static let slowedCallTime: TimeSpan = .milliseconds(350)

    /// The times in which it had a slow call or connected again, in order and without overlaps.
    package func waits(at now: Moment) -> [ClosedRange<Moment>] {
        var times = report.stalls.filter { $0.calls > 0 || time.nodeTime(in: $0.time) < Self.reconnectTime }.map(\.time)
        if let start = report.waitStart, start < now { times.append(start...now) }
        times.removeAll {
            time.wasSlowed(from: $0.lowerBound, to: $0.upperBound) && time.nodeTime(in: $0) < Self.slowedCallTime
        }
        var joined: [ClosedRange<Moment>] = []
        for time in times.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            guard let last = joined.last, time.lowerBound <= last.upperBound else {
                joined.append(time)
                continue
            }
            joined[joined.count - 1] = last.lowerBound...max(last.upperBound, time.upperBound)
        }
        return joined
    }

    package func existed(during window: ClosedRange<Moment>, now: Moment) -> Bool {
        // The last call of a program that the fault has silenced was before the fault.
        let pause = rhythm.usualPause.map { $0 * 2 + lostLedgerLag } ?? .zero
        let isSeen = isPresent(at: now) || time.moment(pause, after: report.lastSeen) >= window.lowerBound
        let isCut = disconnectedAt.map { $0.later(by: reportLag ?? .zero) >= window.lowerBound } ?? false
        return report.firstSeen <= window.upperBound && (isSeen || isCut)
    }

    /// A lost ledger may have seen calls for this long after its last report.
    fileprivate var lostLedgerLag: TimeSpan { isOld ? reportLag ?? .zero : .zero }
}
