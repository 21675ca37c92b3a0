import QuarterdeckMemberLogs
import QuarterdeckModel

/// Chooses the line of the logs that shows why a leader was lost. It may come after the election: a stalled member
/// logs its stall only when that is over.
struct LoggedCause {
    /// The logs' clocks may differ by this much after `LogMerger` has aligned them.
    private static let clockSlack = TimeSpan.milliseconds(300)
    /// The followers' timers run for up to two election timeouts, and a leader needs as long to miss its quorum.
    static let timerLength = TimeSpan.milliseconds(2_500)
    /// How far back the leader's last words may be, if its own election is not known.
    private static let lookBack = TimeSpan.seconds(60)

    private let term: TermEnd
    /// The time from which the leader certainly did not lead.
    private let endedAt: Moment
    /// About the leader, in order of time.
    private let remarks: [Remark]
    /// The leader ended without a line. Its later fatal lines are those of starts that failed.
    private let hasEndedSilently: Bool

    /// - Parameter absence: the leader's, if its log shows one.
    init(_ term: TermEnd, endedAt: Moment, absence: LoggedAbsence?) {
        hasEndedSilently = absence != nil && absence?.quote == nil
        self.term = term
        self.endedAt = endedAt
        // After a hole in the logs, the term begins with a step. Its reason is on the line before.
        let first = term.record.fromTerm == nil ? term.start.earlier(by: Self.clockSlack) : term.start
        let isKnown = term.record.fromTerm != nil && term.start != .distantPast
        remarks = term.evidence.remarks(after: isKnown ? first : max(first, endedAt.earlier(by: Self.lookBack)))
            .filter { $0.node == term.leader && ![.lastLine, .timedOut, .noSpace].contains($0.kind) }
    }

    /// Replaces a cause that only names the mechanism, and adds the line.
    func explain(_ record: inout ElectionRecord) {
        switch record.cause {
        case .fault, .stopped(_, by: _?), .firstLeader: return
        default: break
        }
        guard let quote = (ending ?? (record.isHandOver == true ? handOver : failure(record.cause)))?.line else {
            return
        }
        record.quote = quote
        switch quote.kind {
        case .stopSignal: record.cause = .stopped(term.leader, by: nil)
        case .restart, .ended: record.cause = .died(term.leader)
        case .fatal, .removed, .slowDisk, .lateHeartbeats: record.cause = .logged(term.leader, quote.kind)
        case .lostQuorum:
            if case .majorityLost = record.cause { break }
            record.cause = .steppedDown(term.leader, ConsensusLog.noQuorum)
        case .handOver, .higherTerm, .lastLine, .timedOut, .noSpace: break
        }
    }

    /// A leader that stops, fails or is removed says so before the others notice. Its supervisor does for a kill.
    private var ending: Remark? {
        let endings = remarks.filter { remark in
            guard remark.at <= endedAt.later(by: Self.clockSlack) else { return false }
            if hasEndedSilently, remark.kind != .removed { return false }
            return [.fatal, .stopSignal, .removed, .ended].contains(remark.kind)
        }
        // All members log a removal.
        return endings.first { $0.line.writer == term.leader && $0.kind == endings[0].kind } ?? endings.first
    }

    private var handOver: Remark? {
        let lines = remarks.filter {
            $0.kind == .handOver && $0.at <= term.end.later(by: Self.clockSlack)
        }
        // The line about its start names the successor, and the one about its end follows the victory.
        return lines.last { $0.at <= term.end } ?? lines.first
    }

    private func failure(_ mechanism: ElectionRecord.Cause) -> Remark? {
        if let stall { return stall }
        // The leader's first words about its loss decide.
        let since = endedAt.earlier(by: Self.timerLength)
        let next = remarks.first { $0.at >= since && $0.kind.stall == nil }
        switch next?.kind {
        case .lostQuorum: return next
        case .higherTerm: return mechanism == .steppedDown(term.leader, ConsensusLog.higherTerm) ? next : nil
        case .restart: return next.flatMap { isCrash(before: $0) ? $0 : nil }
        default: return nil
        }
    }

    /// A stall while the followers waited. etcd blames the disk for late heartbeats, but has not measured it.
    private var stall: Remark? {
        let stalls = remarks.filter { remark in
            guard let length = remark.kind.stall else { return false }
            return remark.at.earlier(by: length) <= endedAt && remark.at >= endedAt.earlier(by: Self.timerLength)
        }
        let disk = stalls.first {
            $0.kind.isAboutDisk && DiskRule().verdict(on: .stall($0.kind.stall ?? .zero)) != .notSlow
        }
        return disk ?? stalls.first { !$0.kind.isAboutDisk }
    }

    /// A log that begins with the start does not show how the run before it ended.
    private func isCrash(before start: Remark) -> Bool {
        let before = term.evidence.events(after: term.start.justBefore, until: start.at.justBefore)
        guard let last = before.last(where: { $0.writer == term.leader }) else { return false }
        return last.at <= endedAt
    }
}
