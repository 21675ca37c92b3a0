import Base
import QuarterdeckLedger
import QuarterdeckModel

/// The times at which a program calls, collected from its reports. Nodes cannot see a call that fails or waits inside
/// the program, so a break in this rhythm is the only sign of it. Times are microseconds.
package struct CallRhythm: Sendable {
    private enum Limit {
        static let seconds = 1_800
        static let pauses = 16
        static let silences = 64
        /// Older pauses and nodes are not part of the program's habits.
        static let habitMicroseconds: Int64 = 120_000_000
    }

    private struct Second: Sendable {
        var second: UInt32
        var answered: UInt32
        var failed: UInt32
    }

    private struct Pause: Sendable {
        var end: Int64
        var length: Int64
        var isSilence: Bool
    }

    /// The seconds with calls, oldest first.
    private var seconds: [Second] = []
    /// The longest recent ones, the longest first.
    private var pauses: [Pause] = []
    private var lastUses: [MemberID: Int64] = [:]
    private var callCount = 0
    private var firstAt: Int64?
    private var heardAt: Int64 = 0
    /// The end of the last time at which it is known to have called.
    private(set) var lastAt: Int64 = 0
    /// The silences that have ended, oldest first.
    private(set) var silences: [ClosedRange<Int64>] = []

    /// The members that it used in the two minutes before its last call.
    var nodes: [MemberID] { lastUses.filter { lastAt - $0.value < Limit.habitMicroseconds }.keys.sorted() }

    /// The time from its first call to its last.
    var ageMicroseconds: Int64 { firstAt.map { lastAt - $0 } ?? 0 }

    /// Its longest ordinary pause. Three silences make a habit. nil: it has not called for long enough.
    var usualPause: Int64? {
        let ordinary = pauses.first { !$0.isSilence }?.length ?? 0
        let usual = max(ordinary, pauses.count > 2 ? pauses[2].length : 0)
        return callCount >= 4 && ageMicroseconds >= max(2_000_000, 2 * usual) ? usual : nil
    }

    /// The figures of whole seconds. nil: they are no longer known.
    func figures(ofSeconds range: Range<Int64>) -> CallFigures? {
        if seconds.count == Limit.seconds, range.lowerBound < seconds[0].second { return nil }
        var figures = CallFigures(spanMicroseconds: (range.upperBound - range.lowerBound) * 1_000_000)
        for second in seconds.reversed().prefix(while: { $0.second >= range.lowerBound })
        where second.second < range.upperBound {
            figures.answered += Int(second.answered)
            figures.failed += Int(second.failed)
        }
        return figures
    }

    /// The figures of up to ten whole seconds before a time, or of three of its pauses if that is longer.
    func figures(before time: Int64) -> CallFigures? {
        let end = time / 1_000_000
        let start = max(end - max(10, 3 * (usualPause ?? 0) / 1_000_000), (firstAt ?? time) / 1_000_000 + 1)
        return start < end ? figures(ofSeconds: start..<end) : nil
    }

    /// - Parameter now: the time of the report.
    mutating func add(_ report: ProgramReport, at now: Int64) {
        defer { heardAt = now }
        for member in report.members { lastUses[member] = now }
        // A program that waits for an answer or for a lock is not silent.
        let waits = report.locks.filter { $0.state == .waits }.map(\.since) + [report.waitingSince].filter { $0 > 0 }
        var times = waits.map { min($0, now)...now }
        if report.callCount != callCount {
            let listed = report.calls.filter { $0.end > lastAt }
            for call in listed { lastUses[call.member] = max(call.end, lastUses[call.member] ?? 0) }
            times += listed.map { $0.at...max($0.at, $0.end) }
            if report.callCount - callCount > listed.count { times += unlistedTimes(of: report) }
            addSeconds(report.seconds)
            callCount = report.callCount
        }
        for time in times.sorted(by: { $0.lowerBound < $1.lowerBound }) {
            addActivity(time, isScheduled: isRenewal(at: time.lowerBound, in: report))
        }
        lastUses = lastUses.filter { now - $0.value < Limit.habitMicroseconds || lastAt - $0.value < 1_000_000 }
    }

    /// A report lists only some calls of a busy program. It counts as active throughout such a second, so that a
    /// silence is never longer than the true one.
    private func unlistedTimes(of report: ProgramReport) -> [ClosedRange<Int64>] {
        let listed = Dictionary(report.calls.map { ($0.end / 1_000_000, 1) }, uniquingKeysWith: +)
        var times: [ClosedRange<Int64>] = report.seconds.compactMap { count in
            let second = Int64(count.second)
            guard count.calls > listed[second] ?? 0 else { return nil }
            let start = max(second * 1_000_000, heardAt, report.firstAt)
            let end = min((second + 1) * 1_000_000, report.lastAt)
            return start <= end ? start...end : nil
        }
        // The ledger has dropped the seconds that this console missed.
        let known = report.seconds.filter { Int64($0.second) >= heardAt / 1_000_000 }
        if firstAt != nil, known.reduce(0, { $0 + $1.calls }) < report.callCount - callCount, let first = known.first {
            times.append(lastAt...max(lastAt, Int64(first.second) * 1_000_000))
        }
        return times
    }

    private mutating func addSeconds(_ counts: [SecondCount]) {
        guard let first = counts.first else { return }
        while seconds.last.map({ $0.second >= first.second }) == true { seconds.removeLast() }
        seconds += counts.filter { $0.calls > 0 }.map {
            Second(
                second: UInt32(clamping: $0.second), answered: UInt32(clamping: $0.calls - $0.failed),
                failed: UInt32(clamping: $0.failed))
        }
        seconds.removeFirst(max(0, seconds.count - Limit.seconds))
    }

    /// Whether a call is the punctual renewal of a lease, after a pause of about a third of its time. An idle program
    /// makes no other calls.
    private func isRenewal(at time: Int64, in report: ProgramReport) -> Bool {
        guard time - lastAt >= 3_000_000,
            report.calls.contains(where: { $0.at == time && $0.operation == "keep-alive" })
        else { return false }
        return report.leases.contains { (time - lastAt) / 1_000_000 <= $0.ttlSeconds / 3 && $0.state == .granted }
    }

    private mutating func addActivity(_ time: ClosedRange<Int64>, isScheduled: Bool) {
        defer { lastAt = max(lastAt, time.upperBound) }
        guard firstAt != nil else { return firstAt = time.lowerBound }
        let length = time.lowerBound - lastAt
        guard length > 0 else { return }
        let isSilence = !isScheduled && usualPause.map { CallFigures.isSilence(length, usual: $0) } ?? false
        if isSilence { silences = (silences + [lastAt...time.lowerBound]).suffix(Limit.silences) }
        pauses.removeAll { lastAt - $0.end > Limit.habitMicroseconds }
        let place = pauses.firstIndex { $0.length <= length } ?? pauses.count
        pauses.insert(Pause(end: time.lowerBound, length: length, isSilence: isSilence), at: place)
        if pauses.count > Limit.pauses { pauses.removeLast() }
    }
}
