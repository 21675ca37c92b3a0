import Algorithms
import QuarterdeckModel

/// The elections of a cluster that is known only from its members' logs.
package struct LoggedPast: Sendable {
    /// The knowledge keeps a limited number of events and elections, so it gets them in portions.
    private static let portion = 1_000

    package let history: ElectionHistory
    /// All of them, oldest first.
    package let elections: [Election]
    /// A member has lost its leader, and no log shows a new one.
    package let unfinished: Election?
    /// The lines about trouble that no election quotes, oldest first.
    package private(set) var otherRemarks: [LogRemark] = []

    package init(_ logs: [LogDigest]) {
        var knowledge = ClusterKnowledge()
        let entries = knowledge.align(logs)
        var byTerm: [Term: Election] = [:]
        for portion in entries.chunks(ofCount: Self.portion) {
            knowledge.add(aligned: portion)
            for election in knowledge.elections.elections { byTerm[election.term] = election }
        }
        history = knowledge.elections
        elections = byTerm.values.sorted { $0.term < $1.term }
        // A step-down is a warning, and the election after it is not.
        unfinished = logs.contains(where: \.coverage.hasInfoLines) ? Self.unfinished(in: history.evidence) : nil
        let quotes = Set((elections + [unfinished].compactMap(\.self)).compactMap(\.record.quote))
        otherRemarks = entries.compactMap(\.remark)
            .filter { $0.line.writer == $0.node && !quotes.contains($0.line) && isNews($0) }.map(\.line)
    }

    /// Whether the line adds to the list of elections.
    private func isNews(_ remark: Remark) -> Bool {
        var near: Election? { elections.first { $0.end.since(remark.at).magnitude <= ElectionEvidence.seriesLength } }
        return switch remark.kind {
        case .higherTerm: false
        case .handOver: near == nil
        // Logs that begin with the restart of all members have no other sign of that outage.
        case .restart: near?.cause == .firstLeader
        default: true
        }
    }

    private static func unfinished(in evidence: ElectionEvidence) -> Election? {
        let news = evidence.events.last { event in
            switch event.kind {
            case .leaderChanged, .elected, .steppedDown, .transferStarted: true
            default: event.isCampaign
            }
        }
        guard let news, let end = evidence.events.last?.at, !news.isVictory else { return nil }
        if case .leaderChanged(let leader) = news.kind, leader != .none { return nil }
        let record =
            evidence.record(of: nil, at: end)
            ?? ElectionRecord(previous: nil, fromTerm: nil, leader: nil, term: news.term, lostAt: news.at)
        return ElectionStory(record, evidence, lanes: [], timers: [:], now: end).election(number: 0, outside: [])
    }
}
