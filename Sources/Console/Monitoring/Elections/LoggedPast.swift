import Algorithms
import QuarterdeckModel

/// The elections of a cluster that is known only from its members' logs.
package struct LoggedPast: Sendable {
    /// The knowledge keeps a limited number of events and elections, so it gets them in portions.
    private static let portion = 1_000

    package let history: ElectionHistory
    /// All of them, oldest first.
    package let elections: [Election]
    /// Oldest first.
    package let gaps: [LeaderGap]
    package let voters: [MemberID]
    /// Oldest first.
    package let absences: [LoggedAbsence]
    /// The lines about trouble that neither an election nor an absence quotes, oldest first.
    package private(set) var otherRemarks: [LogRemark] = []

    /// - Parameter names: of the members that have no log here.
    package init(_ logs: [LogDigest], names: [MemberID: String] = [:]) {
        var knowledge = ClusterKnowledge()
        let entries = knowledge.align(logs)
        for (id, name) in names { knowledge.elections.evidence.addName(name, of: id) }
        var byTerm: [Term: Election] = [:]
        for portion in entries.chunks(ofCount: Self.portion) {
            knowledge.add(aligned: portion)
            for election in knowledge.elections.elections { byTerm[election.term] = election }
        }
        history = knowledge.elections
        elections = byTerm.values.sorted { $0.term < $1.term }
        absences = Self.absences(in: entries)
        let removed = Set(entries.filter { $0.remark?.kind == .removed }.map(\.node))
        voters = history.evidence.voters.filter { !removed.contains($0) }.sorted()
        // A step-down is a warning, and the election after it is not.
        let complete = Set(logs.filter(\.coverage.hasInfoLines).compactMap(\.coverage.member))
        // Logs without a list may name fewer voters than there are.
        let listed = logs.map(\.voters.count).max() ?? 0
        let isKnown = listed > 0 || complete.isSuperset(of: voters)
        let blockingCount = listed == 1 ? 1 : isKnown ? max(2, (voters.count + 1) / 2) : .max
        let lines = entries.filter { complete.contains($0.writer) }
        gaps = LeaderTimeline(lines, absences: absences, voters: voters, blockingCount: blockingCount).gaps
        let quotes = Set(elections.compactMap(\.record.quote) + absences.compactMap(\.quote))
        otherRemarks = entries.compactMap(\.remark)
            .filter { $0.line.writer == $0.node && !quotes.contains($0.line) && isNews($0) }.map(\.line)
    }

    /// Whether the line adds to the list of elections.
    private func isNews(_ remark: Remark) -> Bool {
        var near: Election? { elections.first { $0.end.since(remark.at).magnitude <= ElectionEvidence.seriesLength } }
        return switch remark.kind {
        case .higherTerm, .lastLine: false
        // A supervisor logs several lines about one end.
        case .ended:
            !absences.contains {
                $0.member == remark.node && remark.at.since($0.began.upperBound).magnitude < .seconds(1)
            }
        case .handOver: near == nil
        // Logs that begin with the restart of all members have no other sign of that outage.
        case .restart: near?.cause == .firstLeader
        default: true
        }
    }

    /// The peers of a process that ends lose their connections to it at once. That dates an end without a line, and
    /// shows one that no start has followed.
    private static func absences(in entries: [LogEntry]) -> [LoggedAbsence] {
        let events = entries.compactMap(\.event)
        let remarks = entries.compactMap(\.remark)
        func loss(of member: MemberID, during span: ClosedRange<Moment>) -> Moment? {
            let later = events[events.partitioningIndex { $0.at >= span.lowerBound }...]
            let during = later.prefix { $0.at < span.upperBound }
            let last = during.last { $0.kind == .peerLost(member) || $0.kind == .peerFound(member) }
            return last?.kind == .peerLost(member) ? last?.at : nil
        }
        var all = LoggedAbsence.all(in: remarks)
        for (place, absence) in all.enumerated() where absence.quote == nil {
            if let at = loss(of: absence.member, during: absence.began) { all[place].began = at...at }
        }
        let own = remarks.filter { $0.line.writer == $0.node }
        let newest = Dictionary(own.map { ($0.node, $0) }) { _, later in later }
        for (member, last) in newest where last.kind == .lastLine {
            guard !all.contains(where: { $0.member == member && $0.until == nil }),
                let at = loss(of: member, during: last.at...Moment.distantFuture)
            else { continue }
            all.append(LoggedAbsence(member: member, began: at...at, until: nil, quote: nil))
        }
        return all.sorted { ($0.began.upperBound, $0.member) < ($1.began.upperBound, $1.member) }
    }

    /// The election that the cluster's last gap waits for. nil: it has a leader, as far as the logs prove.
    package var unfinished: Election? {
        guard let gap = gaps.last(where: { $0.member == nil }), gap.until == nil, gap.isCertain else { return nil }
        let (evidence, end) = (history.evidence, history.clock)
        var record =
            evidence.record(of: nil, at: end)
            ?? ElectionRecord(previous: nil, fromTerm: nil, leader: nil, term: 0, lostAt: gap.from)
        (record.lostAt, record.lostAfter) = (gap.from, nil)
        if gap.down.count > 1, 2 * gap.down.count >= voters.count { record.cause = .majorityLost(gap.down.sorted()) }
        return ElectionStory(record, evidence, lanes: [], timers: [:], now: end).election(number: 0, outside: [])
    }
}
