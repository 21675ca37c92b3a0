import Algorithms
import QuarterdeckModel

// The `.elected` events. The observer makes each one, and makes it again when later evidence changes its record.
extension ElectionHistory {
    /// How long after an election a kind of evidence may still be about it.
    enum Delay {
        case stream, poll, log

        fileprivate var length: TimeSpan { .seconds(self == .stream ? 1 : self == .poll ? 4 : 15) }
    }

    /// Shorter outages without an election are normal and are not reported.
    private static let notableOutage = TimeSpan.seconds(1)

    /// The record of the election of this term. An election in an older log, or in a recording of an earlier version,
    /// has no event with a record.
    package func record(of term: Term) -> ElectionRecord? {
        let event = announcements.last { $0.electedTerm == term }
        var record = event?.election ?? evidence.record(of: term, at: clock)
        record?.outage = event?.outage
        return record
    }

    /// Gives a new `.elected` event its record.
    mutating func announce(_ event: inout ClusterEvent) {
        if let record = evidence.record(of: event.electedTerm, at: event.at) { event.describe(record) }
        keep(event)
    }

    mutating func keep(_ event: ClusterEvent) {
        guard let term = event.electedTerm else { return }
        announcements.removeAll { $0.electedTerm == term }
        announcements.insert(event, at: announcements.partitioningIndex { $0.electedTerm ?? term > term })
        if announcements.count > Self.electionLimit { announcements.removeFirst() }
    }

    mutating func review(at now: Moment, _ delay: Delay) {
        changedSince = min(changedSince ?? now, now.earlier(by: delay.length))
    }

    mutating func review(after event: RaftEvent) {
        // In slow motion, the first commit takes any time.
        let isCommit = if case .firstCommit = event.kind { true } else { false }
        review(at: isCommit ? announcements.last?.at ?? event.at : event.at.wholeMilliseconds, .stream)
    }

    /// - Returns: an outage that no election explains.
    mutating func add(_ news: OutageNews) -> Outage? {
        if let since = evidence.waitingSince { review(at: since, .stream) }
        evidence.add(news)
        guard case .over(let outage) = news else { return nil }
        review(at: outage.since, .stream)
        let isExplained = announcements.contains { $0.election?.overlaps(outage) == true }
        return isExplained || outage.length < Self.notableOutage ? nil : outage
    }

    /// The events whose record has changed.
    mutating func takeChanges() -> [ClusterEvent] {
        guard let since = changedSince.take() else { return [] }
        return announcements.indices.suffix(16).compactMap { place in
            guard announcements[place].at >= since, let old = announcements[place].election,
                let new = evidence.record(of: old.term, at: old.lostAt), new != old
            else { return nil }
            announcements[place].describe(new)
            return announcements[place]
        }
    }
}

extension ClusterEvent {
    fileprivate var electedTerm: Term? { if case .elected(_, _, _, let term, _, _) = kind { term } else { nil } }
}
