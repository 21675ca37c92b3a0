import Base
import QuarterdeckLedger
import QuarterdeckModel

/// The times at which a program calls, collected from its reports. Nodes cannot see a call that fails or waits inside
/// the program, so a break in this rhythm is the only sign of it.
package struct CallRhythm: Sendable {
    private enum Limit {
        static let seconds = 1_800
        static let pauses = 16
        static let silences = 64
        /// Older pauses and nodes are not part of the program's habits.
        static let habit = TimeSpan.minutes(2)
        /// A recording can hold any time, and multiples of a pause must not overflow.
        static let pause = TimeSpan.seconds(1 << 30)
    }

    private struct Second: Sendable {
        var start: Moment
        var answered: UInt32
        var failed: UInt32
    }

    private struct Pause: Sendable {
        var end: Moment
        var length: TimeSpan
        var isSilence: Bool
    }

    /// Pauses and ages count the nodes' time.
    var time: TimeHistory = TimeHistory()
    /// The seconds with calls, oldest first.
    private var seconds: [Second] = []
    /// The longest recent ones, the longest first.
    private var pauses: [Pause] = []
    private var lastUses: [MemberID: Moment] = [:]
    private var callCount = 0
    private var firstAt: Moment?
    private var reportedAt = Moment.epoch
    /// The end of the last time at which it is known to have called.
    private(set) var lastAt = Moment.epoch
    /// The silences that have ended, oldest first.
    private(set) var silences: [ClosedRange<Moment>] = []

    /// The members that it used in the two minutes before its last call.
    var nodes: [MemberID] { lastUses.filter { isHabit($0.value, at: lastAt) }.keys.sorted() }

    /// The time from its first call to its last.
    var age: TimeSpan { time.nodeTime(from: firstAt ?? lastAt, to: lastAt) }

    /// Its longest ordinary pause. Three silences make a habit. nil: it has not called for long enough.
    var usualPause: TimeSpan? {
        let ordinary = pauses.first { !$0.isSilence }?.length ?? .zero
        let usual = max(ordinary, pauses.count > 2 ? pauses[2].length : .zero)
        return callCount >= 4 && age >= max(.seconds(2), usual * 2) ? usual : nil
    }

    /// The figures of whole seconds. nil: they are no longer known.
    func figures(ofSeconds range: Range<Moment>) -> CallFigures? {
        if seconds.count == Limit.seconds, range.lowerBound < seconds[0].start { return nil }
        var figures = CallFigures(span: range.upperBound.since(range.lowerBound))
        for second in seconds.reversed().prefix(while: { $0.start >= range.lowerBound })
        where second.start < range.upperBound {
            figures.answered += Int(second.answered)
            figures.failed += Int(second.failed)
        }
        return figures
    }

    /// The figures of up to ten whole seconds before a time, or of three of its pauses if that is longer.
    /// nil also after slow motion, whose rates are not comparable.
    func figures(before time: Moment) -> CallFigures? {
        let end = time.startOfSecond
        let length = max(.seconds(10), (usualPause ?? .zero) * 3).wholeSeconds
        let start = max(end.earlier(by: length), (firstAt ?? time).startOfNextSecond)
        return start < end && !self.time.wasSlowed(from: start, to: end) ? figures(ofSeconds: start..<end) : nil
    }

    /// - Parameter now: the time of the report.
    mutating func add(_ report: ProgramReport, at now: Moment) {
        defer { reportedAt = now }
        for member in report.members { lastUses[member] = now }
        // A program that waits for an answer or for a lock is not silent.
        let waits = report.locks.filter { $0.state == .waits }.map(\.start) + [report.waitStart].compactMap(\.self)
        var times = waits.map { min($0, now)...now }
        if report.callCount != callCount {
            let listed = report.calls.filter { $0.end > lastAt }
            for call in listed { lastUses[call.member] = max(call.end, lastUses[call.member] ?? .epoch) }
            times += listed.map { $0.start...max($0.start, $0.end) }
            if report.callCount - callCount > listed.count { times += unlistedTimes(of: report) }
            addSeconds(report.seconds)
            callCount = report.callCount
        }
        for time in times.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            addActivity(time, isScheduled: isRenewal(at: time.lowerBound, in: report))
        }
        lastUses = lastUses.filter { isHabit($0.value, at: now) || lastAt.since($0.value) < .seconds(1) }
    }

    private func isHabit(_ moment: Moment, at now: Moment) -> Bool {
        time.nodeTime(from: moment, to: now) < Limit.habit
    }

    /// A report lists only some calls of a busy program. It counts as active throughout such a second, so that a
    /// silence is never longer than the true one.
    private func unlistedTimes(of report: ProgramReport) -> [ClosedRange<Moment>] {
        let listed = Dictionary(report.calls.map { ($0.end.startOfSecond, 1) }, uniquingKeysWith: +)
        var times: [ClosedRange<Moment>] = report.seconds.compactMap { count in
            guard count.calls > listed[count.start] ?? 0 else { return nil }
            let start = max(count.start, reportedAt, report.firstSeen)
            let end = min(count.start.startOfNextSecond, report.lastSeen)
            return start <= end ? start...end : nil
        }
        // The ledger has dropped the seconds that this console missed.
        let known = report.seconds.filter { $0.start >= reportedAt.startOfSecond }
        if firstAt != nil, known.reduce(0, { $0 + $1.calls }) < report.callCount - callCount, let first = known.first {
            times.append(lastAt...max(lastAt, first.start))
        }
        return times
    }

    private mutating func addSeconds(_ counts: [SecondCount]) {
        guard let first = counts.first else { return }
        while seconds.last.map({ $0.start >= first.start }) == true { seconds.removeLast() }
        seconds += counts.filter { $0.calls > 0 }.map {
            Second(
                start: $0.start, answered: UInt32(clamping: $0.calls - $0.failed), failed: UInt32(clamping: $0.failed))
        }
        seconds.removeFirst(max(0, seconds.count - Limit.seconds))
    }

    /// Whether a call is the punctual renewal of a lease, after a pause of about a third of its time. An idle program
    /// makes no other calls.
    private func isRenewal(at time: Moment, in report: ProgramReport) -> Bool {
        let pause = self.time.nodeTime(from: lastAt, to: time).wholeSeconds
        guard pause >= .seconds(3),
            report.calls.contains(where: { $0.start == time && $0.operation == "keep-alive" })
        else { return false }
        return report.leases.contains { pause <= $0.ttl / 3 && $0.state == .granted }
    }

    private mutating func addActivity(_ time: ClosedRange<Moment>, isScheduled: Bool) {
        defer { lastAt = max(lastAt, time.upperBound) }
        guard firstAt != nil else { return firstAt = time.lowerBound }
        let length = min(self.time.nodeTime(from: lastAt, to: time.lowerBound), Limit.pause)
        guard length > .zero else { return }
        let isSilence = !isScheduled && usualPause.map { CallFigures.isSilence(length, usual: $0) } ?? false
        if isSilence { silences = (silences + [lastAt...time.lowerBound]).suffix(Limit.silences) }
        pauses = pauses.filter { isHabit($0.end, at: lastAt) }
        let place = pauses.firstIndex { $0.length <= length } ?? pauses.count
        pauses.insert(Pause(end: time.lowerBound, length: length, isSilence: isSilence), at: place)
        if pauses.count > Limit.pauses { pauses.removeLast() }
    }
}
