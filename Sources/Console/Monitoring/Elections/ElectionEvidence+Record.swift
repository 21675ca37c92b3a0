import Algorithms
import QuarterdeckModel

extension ElectionEvidence {
    /// Campaigns further apart than this are not of one election: the longest timer is two election timeouts.
    static let seriesLength = TimeSpan.seconds(5)
    /// Members without a leader log something every few seconds.
    private static let longestGap = TimeSpan.seconds(20)
    /// A write that was under way at the loss had not waited yet.
    private static let writeTime = TimeSpan.milliseconds(30)

    /// The only function that dates the loss of a leader, names its cause and measures the outage.
    /// - Parameter term: the winner's term. nil: the election that is under way at `now`.
    /// - Returns: nil if no such election is known.
    func record(of term: Term?, at now: Moment) -> ElectionRecord? {
        let place = term.map { term in leaders.partitioningIndex { $0.term >= term } } ?? leaders.count
        let winner = leaders[place...].first
        guard winner?.term == term, term == nil || winner?.since != nil else { return nil }
        let victory = winner.flatMap(victory)
        let end = victory?.upperBound ?? now
        let hole = winner?.seen == nil ? endOfHole(after: leaders[..<place].last, before: term, until: end) : nil
        let start = hole ?? start(before: term)
        let before = events(after: start, until: end)
        let predecessor = hole == nil ? leaders[..<place].last : nil
        // A log may begin after the predecessor's own election. Only a leader steps down or hands over.
        let named = before.lazy.compactMap { $0.origin?.formerLeader ?? ($0.isLeaders ? $0.node : nil) }.first
        let newestTerm = before.lazy.filter(\.isCampaign).map(\.term).max() ?? 0
        var record = ElectionRecord(
            previous: predecessor?.id ?? named, fromTerm: predecessor?.term, leader: winner?.id,
            term: term ?? max(predecessor?.term ?? 0, newestTerm), lostAt: end)
        (record.electedAfter, record.electedAt) = (victory?.lowerBound, victory?.upperBound)
        let next = leaders[place...].dropFirst().first?.since ?? .distantFuture
        for event in events(after: end.justBefore, until: next) where event.node == winner?.id && event.term == term {
            if case .firstCommit = event.kind { record.committedAt = event.at }
        }
        guard let previous = record.previous else { return term == nil ? nil : first(record, after: before) }

        let scope = TermEnd(evidence: self, record: record, leader: previous, start: start, end: end, events: before)
        let loss = LossAnalysis(scope)
        loss.date(&record)
        if let winner, (winner.won ?? winner.seen) == nil { record.electedAfter = record.lostAt }
        record.outage = outage(of: record, loss.polled)
        loss.explain(&record)
        assert(record.isOrdered, "\(record)")
        return record
    }

    /// Logs with a hole in them may lack whole elections. The events before it then belong to another one.
    /// - Returns: a time just before the first event after the hole. nil: each term in between is accounted for.
    private func endOfHole(after predecessor: Leader?, before term: Term?, until end: Moment) -> Moment? {
        let all = events(after: predecessor?.since ?? .distantPast, until: end)
        guard let term, all.allSatisfy({ $0.origin != nil }) else { return nil }
        if let first = predecessor?.term {
            let logged = Set(all.lazy.filter { if case .roleChanged = $0.kind { true } else { false } }.map(\.term))
            if logged.count(where: { $0 > first && $0 < term }) + 1 >= term.rawValue - first.rawValue { return nil }
        }
        let times = [predecessor?.since].compactMap(\.self) + all.map(\.at)
        return zip(times, times.dropFirst()).reversed().first { $1.since($0) > Self.longestGap }?.1.justBefore
    }

    /// The last known victory before this term.
    func start(before term: Term?) -> Moment {
        let place = leaders.partitioningIndex { $0.term >= term ?? Term(.max) }
        return leaders[..<place].last { $0.since != nil }?.since ?? .distantPast
    }

    /// The last time at which a poll showed that the member had not won this term yet.
    func lastPoll(before term: Term, of winner: MemberID) -> Moment? {
        let isReelected = leaders.last { $0.term < term }?.id == winner
        // The voters learn the result a moment later. Their polls count if the winner cannot be polled.
        let witness = polls.min { a, b in
            func seenAt(_ list: [Poll]) -> Moment { list.first { $0.term >= term }?.at ?? .distantFuture }
            return (seenAt(a.value), a.key) < (seenAt(b.value), b.key)
        }
        let list = polls[winner] ?? witness?.value ?? []
        return list.last { $0.term < term && (isReelected || $0.leader != winner) }?.sentAt
    }

    private func victory(of winner: Leader) -> ClosedRange<Moment>? {
        guard let known = winner.won ?? winner.seen else { return winner.heardAt.map { $0...$0 } }
        guard known.lowerBound < known.upperBound, let polled = lastPoll(before: winner.term, of: winner.id) else {
            return known
        }
        return min(known.upperBound.justBefore, max(polled, winner.won?.lowerBound ?? polled))...known.upperBound
    }

    /// The first election begins with its first campaign.
    private func first(_ record: ElectionRecord, after events: ArraySlice<RaftEvent>) -> ElectionRecord {
        var record = record
        for event in events.reversed() where event.isCampaign {
            guard record.lostAt.since(event.at) <= Self.seriesLength else { break }
            record.lostAt = event.at
        }
        record.cause = .firstLeader
        return record
    }

    // MARK: The outage

    /// The console's own writes take precedence, then the nodes' reports, then the polls.
    private func outage(of record: ElectionRecord, _ polled: PollAnalysis) -> Estimate? {
        guard let electedAt = record.electedAt else { return nil }
        if time.wasSlowed(from: record.lostAt, to: record.committedAt ?? electedAt) {
            return record.committedAt.map { Estimate(exactly: time.nodeTime(from: record.lostAt, to: $0)) }
        }
        if let measured = outages.filter(record.overlaps).max(by: { $0.length < $1.length }),
            measured.until.later(by: Self.writeTime) >= record.electedAfter ?? electedAt
        {
            // The first write may come after the loss: the canary starts together with a fault.
            let since = measured.since
            // All elections during one outage have the figure of the first.
            if let first = leaders.first(where: { $0.since ?? .distantPast > since }), first.term < record.term,
                let shared = self.record(of: first.term, at: since)?.outage
            {
                return shared
            }
            let hasWaitedBefore = since < record.lostAt.earlier(by: record.isLossMeasured ? Self.writeTime : .zero)
            return Estimate(exactly: measured.until.since(hasWaitedBefore ? since : record.lostAt))
        }
        if let waitingSince, waitingSince <= record.committedAt ?? electedAt { return nil }
        guard let committedAt = record.committedAt else { return polled.outage(of: record) }
        return Estimate(atLeast: committedAt.since(record.lostAt), atMost: record.lostAfter.map(committedAt.since))
    }
}

extension RaftEvent {
    /// Only a leader has this event.
    fileprivate var isLeaders: Bool {
        switch kind {
        case .steppedDown, .transferStarted: origin != nil
        default: false
        }
    }
}

extension ElectionRecord {
    func overlaps(_ outage: Outage) -> Bool {
        min(lostAt, electedAfter ?? lostAt) <= outage.until
            && outage.since <= committedAt ?? electedAt ?? .distantFuture
    }
}

/// The evidence from one leader's victory until that of its successor.
struct TermEnd {
    let evidence: ElectionEvidence
    /// The next election, without its loss and cause.
    let record: ElectionRecord
    /// The leader that is lost.
    let leader: MemberID
    let start: Moment
    let end: Moment
    let events: ArraySlice<RaftEvent>

    func isOld(_ term: Term) -> Bool { record.fromTerm.map { term <= $0 } ?? (term < record.term) }
}
