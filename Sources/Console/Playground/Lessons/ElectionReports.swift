import Base
import QuarterdeckModel

/// The nodes' reports about the latest elections, for the texts of a lesson.
package struct ElectionReports: Sendable {
    struct Election {
        /// The leader, and the nodes whose votes it counted.
        var voters: [MemberID]
        /// The node that missed the leader before first. nil: the leadership was transferred.
        var notice: (node: MemberID, isByTimer: Bool)?
        /// The time without writes, as the console's views show it.
        var outageMilliseconds: Int64?
    }

    private static let eventLimit = 1_000

    private var events: [RaftEvent] = []
    private var outage: (term: Term, milliseconds: Int64)?

    mutating func add(_ more: [RaftEvent]) { events = (events + more).suffix(Self.eventLimit) }

    mutating func add(_ event: ClusterEvent) {
        if case .elected(_, _, _, let term, let milliseconds?, _) = event.kind, term >= outage?.term ?? 0 { outage = (term, milliseconds) }
    }

    /// nil: its winner has not reported it.
    func election(of term: Term) -> Election? {
        let wins = events.filter { if case .elected = $0.kind { true } else { false } }
        guard let win = wins.last(where: { $0.term == term }) else { return nil }
        let since = wins.filter { $0.term < term }.map(\.atMicroseconds).max() ?? 0
        var election = Election(voters: [win.node], outageMilliseconds: outage?.term == term ? outage?.milliseconds : nil)
        for event in events.filter({ $0.atMicroseconds > since && $0.atMicroseconds <= win.atMicroseconds }).sorted(by: { $0.atMicroseconds < $1.atMicroseconds }) {
            switch event.kind {
            case .voteReceived(let voter, true, false) where event.node == win.node && event.term == term && !election.voters.contains(voter):
                election.voters.append(voter)
            case .electionTimeout where election.notice == nil: election.notice = (event.node, true)
            case .leaderConnectionLost where election.notice == nil: election.notice = (event.node, false)
            default: break
            }
        }
        return election
    }
}
