import Base
import QuarterdeckLedger
import QuarterdeckModel

/// Measures the `ProgramHarm` of one program. Nodes see only the calls that reach them. A call that fails or waits
/// inside the program shows as an absence or as a lower rate, and only answered calls show that the program works.
package struct ClientImpact: Sendable {
    package typealias Outcome = ProgramHarm.Outcome

    /// A watch that lacks events.
    struct Lag: Sendable {
        var range: String
        var since: Moment
        var length: TimeSpan
        var text: String
        var isOver: Bool
    }

    /// A library sends a failed read again within this time, and its caller waits for both.
    private static let retryTime = TimeSpan.milliseconds(60)
    /// The whole seconds after a fault in which the rate is compared.
    private static let recoveryTime = TimeSpan.seconds(5)
    /// A call that was under way at the fault began at most this much earlier.
    private static let callTime = TimeSpan.milliseconds(500)

    package var program: ClientProgram
    /// The longest time that one call had no answer, on the nodes' clocks.
    package var waited = TimeSpan.zero
    /// That time has not ended.
    package var isWaiting = false
    /// The member that got that call, if it is still listed.
    var waitedAt: MemberID?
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
    var lag: Lag?
    /// The leases that a node has called gone, and those that it has not renewed in time.
    var goneLeases: Set<LeaseID> = []
    var overdueLeases: Set<LeaseID> = []
    var lostLocks: Set<Key> = []
    /// The locks that it has held since the start, with their leases.
    private var heldLocks: [Key: LeaseID] = [:]

    /// - Parameters:
    ///   - window: from the loss of the leader until programs should have recovered.
    ///   - recovery: the time from which the cluster answered again. nil: the window is not that of an election.
    package init(_ program: ClientProgram, during window: ClosedRange<Moment>, recovery: Moment? = nil, now: Moment) {
        self.program = program
        let time: TimeHistory = program.time
        // Trouble that began earlier has another cause.
        let start = recovery == nil ? Moment.epoch : time.start(of: Self.callTime, endingAt: window.lowerBound)
        for wait in program.slowCalls(at: now) + Self.retriedReads(of: program.report)
        where wait.overlaps(window) && wait.lowerBound >= start {
            let length: TimeSpan = time.nodeTime(in: wait)
            guard length > waited else { continue }
            waited = length
            isWaiting = wait.upperBound >= now
            waitedAt = (program.report.failedCalls + program.report.calls).first { $0.start == wait.lowerBound }?.member
        }
        for watch in program.openWatches {
            guard let since = watch.lagStart, since >= start, since <= window.upperBound else { continue }
            let length: TimeSpan = time.nodeTime(from: since, to: now)
            guard length > lag?.length ?? .seconds(1) else { continue }
            lag = Lag(
                range: ClientText.range(watch.key, watch.rangeEnd), since: since, length: length, text: watch.lagText,
                isOver: false)
        }
        failedCalls = program.report.failedCalls.filter {
            $0.start >= start && $0.start <= window.upperBound && $0.end >= window.lowerBound
        }
        // A report lists only the newest failed calls.
        let first = window.lowerBound.startOfNextSecond
        let counted = program.rhythm.figures(ofSeconds: first..<max(first, window.upperBound.startOfSecond))?.failed
        // A call counts in the second in which it ends.
        let older = program.report.failedCalls.count { $0.start < start && $0.end >= first }
        failedCount = max(failedCalls.count, (counted ?? 0) - older)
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

    private static func retriedReads(of report: ProgramReport) -> [ClosedRange<Moment>] {
        let reads: [CallRecord] = (report.failedCalls + report.calls).filter { $0.operation == "get" }
        return report.failedCalls.filter { $0.operation == "get" && $0.duration > retryTime }.map { first in
            var last: CallRecord = first
            while last.failure != nil, last.failure != LedgerConnection.Failure.givenUp,
                let next = reads.first(where: { [last] in
                    $0.key == last.key && $0.start > last.end && $0.start.since(last.end) <= retryTime
                })
            {
                last = next
            }
            return first.start...max(first.start, last.end)
        }
    }

    /// Counts the leases and locks that it has lost since a time.
    /// - Parameter leaderSince: a new leader gives every lease its whole time again. nil: there is none.
    mutating func countLosses(since start: Moment, leaderSince: Moment?, locks: LockBook, now: Moment) {
        let time: TimeHistory = program.time
        // A program may also give up a lease without revoking it.
        let isHindered: Bool = outcome >= .harmed && !program.report.hasEnded
        for lease in program.report.leases where time.expiry(of: lease) >= start {
            // Another program may have revoked it.
            let isRefused: Bool = failedCalls.contains {
                $0.failure == LedgerConnection.Failure.leaseGone
                    && $0.key == Key(String(UInt64(bitPattern: lease.id.rawValue), radix: 16))
            }
            if lease.state == .gone || isRefused, Moment(microseconds: lease.endedAt) >= start {
                goneLeases.insert(lease.id)
            }
            guard lease.state == .granted, lease.renewals > 0, isHindered, let leaderSince else { continue }
            let silence: TimeSpan = time.nodeTime(from: max(lease.lastRenewal, leaderSince), to: now)
            if silence - .seconds(3) > lease.ttl { overdueLeases.insert(lease.id) }
        }
        let lost: Set<LeaseID> = goneLeases.union(overdueLeases)
        for (name, lease) in heldLocks where lost.contains(lease) { lostLocks.insert(name) }
        for lock in program.report.locks where lock.state == .holds {
            if lost.contains(lock.lease) { lostLocks.insert(lock.name) } else { heldLocks[lock.name] = lock.lease }
        }
        for takeover in locks.takeovers where takeover.loser == program.id && takeover.at >= start {
            if takeover.hasExpired || !lost.isEmpty { lostLocks.insert(takeover.lock) }
        }
    }

    /// Keeps the harm that an earlier measurement has seen, and that the ledger no longer lists.
    mutating func keep(_ earlier: ClientImpact, now: Moment) {
        if !earlier.isWaiting, earlier.waited > waited, !isWaiting {
            (waited, waitedAt) = (earlier.waited, earlier.waitedAt)
        }
        failedCount = max(failedCount, earlier.failedCount)
        if failedCalls.count < earlier.failedCalls.count { failedCalls = earlier.failedCalls }
        if absence == nil, earlier.absence?.isOver == true { absence = earlier.absence }
        if let past = earlier.lag.map({ continued($0, now: now) }), past.length > lag?.length ?? .zero { lag = past }
        answeredCount = answeredCount ?? earlier.answeredCount
        goneLeases.formUnion(earlier.goneLeases)
        lostLocks.formUnion(earlier.lostLocks)
        heldLocks = earlier.heldLocks
        // A lease that was renewed after all has not expired.
        let renewed = program.liveLeases(at: program.report.lastSeen).map(\.id)
        overdueLeases.formUnion(earlier.overdueLeases.subtracting(renewed))
    }

    /// A watch that has lost its connection lacks its events until the program watches again.
    private func continued(_ earlier: Lag, now: Moment) -> Lag {
        guard !earlier.isOver else { return earlier }
        var past: Lag = earlier
        let watch: WatchReport? = program.openWatches.last { ClientText.range($0.key, $0.rangeEnd) == earlier.range }
        let end: Moment? = watch.map { Moment(microseconds: $0.openedAt) } ?? (absence?.isOver == false ? now : nil)
        past.isOver = lag == nil && end != now
        guard let end, program.time.nodeTime(from: past.since, to: end) > past.length else { return past }
        past.length = program.time.nodeTime(from: past.since, to: end)
        if !past.text.hasPrefix("at least") { past.text = "at least " + past.text }
        return past
    }

    /// The nodes do not see the time that a fault adds between them and the program.
    mutating func add(_ effect: ClientFault.Effect, during span: ClosedRange<Moment>, now: Moment) {
        if case .delay(let milliseconds) = effect, answeredCount ?? 0 > 0 {
            waited = max(waited, .milliseconds(Int64(milliseconds)))
        }
        guard effect == .cut(nil), let held = program.absences(at: now).first(where: { $0.time.overlaps(span) })
        else { return }
        waited = max(
            waited, program.time.nodeTime(from: max(span.lowerBound, held.time.lowerBound), to: span.upperBound))
    }

    var lostLeaseCount: Int { goneLeases.union(overdueLeases).count }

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
        if isWaiting || absence?.isOver == false || lag?.isOver == false { return .stuck }
        if lag != nil || lostLeaseCount > 0 || !lostLocks.isEmpty { return .harmed }
        if failedCount > 0 || absence != nil || rates != nil || waited >= .seconds(1) { return .harmed }
        if answeredCount ?? 0 == 0 || hasEnded { return .unknown }
        return waited > .zero ? .delayed : .unharmed
    }

    /// For sorting: the larger one is worse.
    package var severity: (Outcome, Int, TimeSpan, Int) {
        (outcome, lostLeaseCount > 0 ? 1 : 0, max(waited, absence?.length ?? .zero, lag?.length ?? .zero), failedCount)
    }
}

extension ClientProgram {
    /// In slow motion a message travels for 50 ms, so a healthy cluster needs up to this time for a call: a follower
    /// forwards it, the leader finishes one round and makes another, and the result returns.
    private static let slowedCallTime: TimeSpan = .milliseconds(350)

    /// The time of each slow call, and each short time in which it connected again.
    func slowCalls(at now: Moment) -> [ClosedRange<Moment>] {
        var times = report.stalls.filter { $0.calls > 0 || time.nodeTime(in: $0.time) < Self.reconnectTime }.map(\.time)
        if let start = report.waitStart, start < now { times.append(start...now) }
        return times.filter {
            !time.wasSlowed(from: $0.lowerBound, to: $0.upperBound) || time.nodeTime(in: $0) >= Self.slowedCallTime
        }
    }

    /// The same times in order and without overlaps.
    package func waits(at now: Moment) -> [ClosedRange<Moment>] {
        let times: [ClosedRange<Moment>] = slowCalls(at: now)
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
