/// The result of `ElectionEvidence.record`: the loss of a leader, its cause, the winner and the outage. Events,
/// screens, scenarios, lessons and reports print it.
///
/// Recordings contain it, so the names of its fields and cases stay.
package struct ElectionRecord: Hashable, Codable, Sendable {
    package enum Cause: Hashable, Codable, Sendable {
        case firstLeader
        /// The fault in a few words ("kill n1"), and who switched it on.
        case fault(String, by: String)
        /// The leader handed over because it was shutting down.
        case stopped(MemberID, by: String?)
        case transfer(to: MemberID, byYou: Bool)
        case connectionLost(MemberID)
        case died(MemberID)
        /// The leader stopped responding to this console.
        case silent(MemberID)
        /// The members that were down, so that the others were too few to elect a leader.
        case majorityLost([MemberID])
        case steppedDown(MemberID, String)
        /// This follower received nothing from the leader, for a reason that is not known.
        case timer(MemberID)
        /// A line of a log shows what happened to the leader.
        case logged(MemberID, LogRemark.Kind)
        /// The leader stopped committing, for a reason that is not visible from outside.
        case stalled(MemberID)
        case unknown
    }

    package var previous: MemberID?
    package var fromTerm: Term?
    /// nil: there is no leader yet.
    package var leader: MemberID?
    package var term: Term
    package var cause = Cause.unknown
    /// The line that decides the cause. nil: no log has one.
    package var quote: LogRemark?
    /// False: the leader failed. nil: the evidence allows both.
    package var isHandOver: Bool?

    /// The previous leader could not commit from this time on.
    @InMicroseconds package var lostAt: Moment
    /// The earliest possible time of the loss. It equals `lostAt` if that was measured. nil: not known.
    @InMicroseconds package var lostAfter: Moment?
    /// When a poll first showed the last commit of the old term, if clients were writing.
    @InMicroseconds package var stalledAt: Moment?
    /// The latest and the earliest possible time of the victory.
    @InMicroseconds package var electedAt: Moment?
    @InMicroseconds package var electedAfter: Moment?
    /// The first commit of the term. Only our own nodes report it.
    @InMicroseconds package var committedAt: Moment?
    /// The time in which no write could succeed. In slow motion it is that of the nodes' clocks. nil: not measured.
    package var outage: Estimate?

    package init(previous: MemberID?, fromTerm: Term?, leader: MemberID?, term: Term, lostAt: Moment) {
        (self.previous, self.fromTerm, self.leader) = (previous, fromTerm, leader)
        (self.term, self.lostAt) = (term, lostAt)
    }

    package var isLossMeasured: Bool { lostAfter == lostAt }

    /// Whether its times are in the order in which they can happen.
    package var isOrdered: Bool {
        let loss = [lostAfter, lostAt, electedAt, committedAt].compactMap(\.self)
        return loss == loss.sorted() && electedAfter ?? .distantPast <= electedAt ?? .distantFuture
    }

    package var noLeader: Estimate? {
        guard let electedAt else { return nil }
        let least = (electedAfter ?? electedAt).since(lostAt)
        let most = lostAfter.map(electedAt.since)
        return Estimate(atLeast: least, atMost: least == most ? most : [most, outage?.atMost].compactMap(\.self).min())
    }

    var bounded: ElectionRecord {
        var result = self
        (result.term, result.fromTerm) = (term.clamped(to: Bounds.term), fromTerm?.clamped(to: Bounds.term))
        result.quote = quote?.bounded
        if case .logged(let member, let kind) = cause { result.cause = .logged(member, kind.bounded) }
        result.outage = outage.flatMap { Estimate(atLeast: $0.atLeast, atMost: $0.atMost) }
        return result
    }
}

extension ClusterEvent {
    /// The outage of an election. Recordings of earlier versions have a number and a tolerance in place of a record.
    package var outage: Estimate? {
        if let election { return election.outage }
        guard case .elected(_, _, _, _, let length?, let tolerance) = bounded.kind else { return nil }
        let margin = tolerance ?? 0
        return Estimate(atLeast: .milliseconds(length - margin), atMost: .milliseconds(length + margin))
    }

    /// By how much the outage of an `.elected` event may be longer or shorter than its number.
    package var tolerance: TimeSpan {
        if case .elected(_, _, _, _, _, let tolerance?) = kind { .milliseconds(max(0, tolerance)) } else { .zero }
    }

    /// Sets the record of an `.elected` event, and the numbers of its kind.
    package mutating func describe(_ record: ElectionRecord) {
        guard case .elected(let leader, let previous, let fromTerm, let term, _, _) = kind else { return }
        let middle = record.outage?.middle
        election = record
        kind = .elected(
            leader: leader, previous: previous, fromTerm: fromTerm, term: term,
            unavailableMilliseconds: middle.map { ($0.value.microseconds + 500) / 1_000 },
            toleranceMilliseconds: middle.flatMap {
                $0.tolerance > .zero ? ($0.tolerance.microseconds + 999) / 1_000 : nil
            })
    }
}
