import Algorithms
import Base
import QuarterdeckModel

/// Bounds the end of a term from outside: by the members' commit indices, and by the reads that succeeded.
struct PollAnalysis {
    private typealias Poll = ElectionEvidence.Poll

    /// Clients write steadily if the commit index rose in this many polls in a row.
    private static let steadyCount = 3

    private let term: TermEnd
    /// The leader had a quorum at some time after this.
    private(set) var aliveAt: Moment?
    private(set) var hasSteadyWrites = false
    /// When a poll first showed the commit index at which steady writes stopped.
    private(set) var stalledAt: Moment?
    /// When a poll first showed a commit of the new term.
    private(set) var resumedAt: Moment?

    init(_ term: TermEnd) {
        self.term = term
        let all = term.evidence.polls.sorted { $0.key < $1.key }.map(\.value)
        let successor = term.record.leader == term.leader ? nil : term.record.leader
        let old: [[Poll]] = all.map { list in
            var list = list.filter { $0.at <= term.end && term.isOld($0.term) }
            while let last = list.last, last.leader == successor { list.removeLast() }
            return list
        }
        let rises: [[Poll]] = old.map(Self.lastRises)
        let commit = old.compactMap(\.last?.commit).max() ?? 0
        let seenAt = old.compactMap { list in list.first { $0.commit >= commit }?.at }.min() ?? term.end
        let committedAfter = rises.compactMap { $0.dropLast().last?.sentAt }.max().map { min($0, seenAt) }
        let undecidedAt = term.record.electedAfter ?? term.end
        let readAfter = term.evidence.reads.lazy.filter { $0.upperBound < undecidedAt }.map(\.lowerBound).max()
        aliveAt = [committedAfter, readAfter].compactMap(\.self).max()

        let new = all.joined().filter { $0.term >= term.record.term && $0.leader != .none }
        resumedAt = new.lazy.filter { $0.commit > commit }.map(\.at).min()

        let steady = rises.filter { $0.count > Self.steadyCount }.max { $0[0].at < $1[0].at }
        let isLast = aliveAt ?? seenAt <= seenAt
        guard let steady, let last = steady.last, isLast || undecidedAt.since(seenAt) < .milliseconds(500) else {
            return
        }
        let interval = last.at.since(steady[0].at) / .init(Self.steadyCount)
        hasSteadyWrites = seenAt.since(last.at) <= interval * 2
        let confirmedAt = old.compactMap(\.last?.sentAt).max() ?? seenAt
        guard hasSteadyWrites, isLast, confirmedAt.since(seenAt) > interval / 2 else { return }
        // The clients may have finished their work just before a hand-over.
        let haveReturned = Set(new.map(\.commit)).count > Self.steadyCount
        if haveReturned || !followsAtOnce { stalledAt = seenAt }
    }

    /// The polls of the member's last run of rising commit indices.
    private static func lastRises(_ polls: [Poll]) -> [Poll] {
        func rose(_ place: Int) -> Bool {
            let (before, after) = (polls[place - 1], polls[place])
            return after.commit > before.commit && (after.term > before.term || before.leader != .none)
        }
        guard let last = polls.indices.dropFirst().last(where: rose) else { return [] }
        var first = last - 1
        while first > 0, last - first < steadyCount, rose(first) { first -= 1 }
        return Array(polls[first...last])
    }

    /// The old leader's last response before the election.
    var respondedAt: Moment? {
        term.evidence.polls[term.leader]?.last { $0.at <= term.end && $0.leader == term.leader }?.sentAt
    }

    /// Whether the old leader named its successor when it was next asked, as it does after a hand-over.
    var followsAtOnce: Bool {
        let next = term.evidence.polls[term.leader]?.first { $0.sentAt > term.end || $0.term >= term.record.term }
        return next.map { $0.leader == term.record.leader && $0.at.since(term.end) < .seconds(1) } ?? false
    }

    /// The shortest round trip of a poll. Every upper bound from outside includes it.
    var roundTrip: TimeSpan { term.evidence.polls.values.joined().lazy.map { $0.at.since($0.sentAt) }.min() ?? .zero }

    func outage(of record: ElectionRecord) -> Estimate? {
        guard let resumedAt, let electedAfter = record.electedAfter else { return nil }
        // A leader that never committed has not ended the outage before it.
        let earlierStall = stalledAt.flatMap { $0 < term.start ? $0 : nil }
        let least = electedAfter.since(earlierStall ?? record.lostAt)
        guard let start = earlierStall == nil ? record.lostAfter : aliveAt else {
            return Estimate(atLeast: least, atMost: nil)
        }
        // An outage cannot contain a whole read that succeeded.
        let reads = term.evidence.reads.filter { $0.lowerBound > start && $0.upperBound < resumedAt }
        let proofs = [start...start] + reads + [resumedAt...resumedAt]
        let most = proofs.adjacentPairs().map { $1.upperBound.since($0.lowerBound) }.max() ?? .zero
        return Estimate(atLeast: least, atMost: max(most, least + .microseconds(1)))
    }
}
