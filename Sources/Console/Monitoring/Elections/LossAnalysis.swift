import Base
import QuarterdeckMemberLogs
import QuarterdeckModel

/// Combines the analyses of a term's end into the time of the loss and its cause.
///
/// Commits and reads give the earliest possible time, and the members' events the latest. A transfer, a fault or a last
/// contact between the two is the measured time. Otherwise the bounds are the result.
struct LossAnalysis {
    /// The owner of a process may learn of its end this much later than its peers do.
    private static let noticeDelay = TimeSpan.milliseconds(300)
    /// Messages that were under way at a fault may still commit within this time.
    private static let drainTime = TimeSpan.seconds(1)
    /// A stopping etcd closes its client port, waits up to 7 s for open calls, hands over, and then exits.
    private static let shutdownTime: ClosedRange<TimeSpan> = .seconds(-15) ... .seconds(3)
    /// Followers wait for an election timeout, a second by default, unless the leader hands over. So an outage within
    /// these bounds was a hand-over. The upper one allows for the jitter of the polls.
    private static let handOverOutage = (atLeast: TimeSpan.milliseconds(300), atMost: TimeSpan.milliseconds(1_050))

    private let term: TermEnd
    let polled: PollAnalysis
    private let reported: EventAnalysis
    /// By the faults and processes of this console.
    private let certainLoss: QuorumLoss?
    /// By the members that stopped responding here. A closed client port alone does not prove a loss.
    private let likelyLoss: QuorumLoss?
    /// By the logs: the leader's absence that has ended its term, and then those of others at the same time.
    private let absences: [LoggedAbsence]

    init(_ term: TermEnd) {
        let (polled, reported) = (PollAnalysis(term), EventAnalysis(term))
        (self.term, self.polled, self.reported) = (term, polled, reported)
        let latest = reported.deposedAt ?? term.end
        // The followers' timers run for up to two election timeouts after a fault has ended.
        let felt = reported.contactAt ?? polled.stalledAt ?? latest.earlier(by: .seconds(2))
        func loss(by limit: Moment, trustsConsole: Bool) -> QuorumLoss? {
            guard let loss = QuorumLoss.last(in: term, by: limit, trustsConsole: trustsConsole) else { return nil }
            let refutedAt = loss.since.later(by: trustsConsole ? .zero : Self.drainTime)
            return loss.until ?? .distantFuture > felt
                && polled.aliveAt ?? .distantPast <= min(refutedAt, loss.until ?? .distantFuture)
                ? loss : nil
        }
        certainLoss = loss(by: latest.later(by: Self.noticeDelay), trustsConsole: false)
        likelyLoss = loss(by: term.end.later(by: Self.noticeDelay), trustsConsole: true)
        let logged = term.loggedAbsences
        let own = logged.last {
            $0.member == term.leader && $0.began.lowerBound <= latest
                && $0.until ?? .distantFuture >= latest.earlier(by: ElectionEvidence.seriesLength)
        }
        let others = logged.filter { other in
            guard let own, other.member != own.member else { return false }
            return other.began.lowerBound < own.until ?? term.end
                && other.until ?? .distantFuture > own.began.lowerBound
                && other.until ?? .distantFuture >= latest.earlier(by: ElectionEvidence.seriesLength)
        }
        absences = own.map { [$0] + others } ?? []
    }

    /// The members that were absent together with the leader, if the others were too few to elect one.
    private var absentMajority: [MemberID]? {
        let members = Set(absences.map(\.member)).sorted()
        return members.count > 1 && 2 * members.count >= term.evidence.voters.count ? members : nil
    }

    // MARK: The time

    func date(_ record: inout ElectionRecord) {
        let span = min(term.start, term.end)...term.end
        if let measured {
            record.lostAt = measured.upperBound.clamped(to: span)
            record.lostAfter = max(measured.lowerBound, min(polled.aliveAt ?? .distantPast, measured.upperBound))
                .clamped(to: span)
            return
        }
        // Steady writes show the loss better than a port does.
        let missed = polled.hasSteadyWrites && polled.stalledAt == nil ? nil : likelyLoss
        let isLeaderMissed = !polled.hasSteadyWrites && missed?.trigger.absence?.node == term.leader
        let proofs = [
            polled.aliveAt, isLeaderMissed ? polled.respondedAt : nil, polled.stalledAt == nil ? request : nil,
        ]
        let earliest = proofs.compactMap(\.self).max()
        let vacancy = term.evidence.vacancies.last { $0 > term.start && $0 <= term.end }
        let signs = [polled.stalledAt, missed?.since, vacancy].compactMap(\.self).filter {
            $0 > earliest ?? .distantPast
        }
        record.lostAt = min(signs.min() ?? .distantFuture, reported.deposedAt ?? .distantFuture).clamped(to: span)
        record.lostAfter = earliest.flatMap { $0 < record.lostAt ? $0 : nil }
        record.stalledAt = polled.stalledAt.flatMap { span.contains($0) ? $0 : nil }
        dateByAbsences(&record, in: span)
    }

    /// Members that end together do not log each other's loss, so the first step of the election comes much later.
    private func dateByAbsences(_ record: inout ElectionRecord, in span: ClosedRange<Moment>) {
        guard let own = absences.first, own.quote != nil || absentMajority != nil || term.evidence.voters.count == 1,
            own.began.upperBound >= record.lostAfter ?? .distantPast
        else { return }
        record.lostAt = min(record.lostAt, own.began.upperBound).clamped(to: span)
        // A follower that had outlived the leader by an election timeout would have logged its campaign.
        let others = absences.dropFirst().map { $0.began.lowerBound.earlier(by: LoggedCause.timerLength) }
        let earliest = (others + [own.began.lowerBound, record.lostAfter ?? .distantPast]).max() ?? record.lostAt
        record.lostAfter = min(earliest, record.lostAt).clamped(to: span)
    }

    private var measured: ClosedRange<Moment>? {
        if let transfer = reported.transfer { return transfer.earliest...transfer.at }
        let (aliveAt, deposedAt) = (polled.aliveAt ?? .distantPast, reported.deposedAt ?? term.end)
        if let loss = certainLoss {
            let noticed = term.events.first {
                ($0.kind == .leaderConnectionLost(leader: term.leader) || $0.kind == .peerLost(term.leader))
                    && $0.at >= max(loss.since.earlier(by: Self.noticeDelay), loss.trigger.mark?.at ?? .distantPast)
            }
            let effect = loss.trigger.absence == nil ? max(loss.since, aliveAt) : loss.since
            let at = min(effect, noticed?.at ?? effect, deposedAt)
            return at...at
        }
        if let contactAt = reported.contactAt, contactAt <= deposedAt {
            // A connection may break while the leader works, or long after it has hung.
            let isPossible =
                contactAt.later(by: Self.noticeDelay) >= aliveAt
                && contactAt.earlier(by: Self.noticeDelay) <= polled.stalledAt ?? .distantFuture
            let at = min(max(contactAt, aliveAt), deposedAt)
            if isPossible || reported.defections.allSatisfy({ $0.event.origin == nil }) { return at...at }
        }
        guard let event = reported.resignation, event.origin == nil, event.at == deposedAt else {
            return nil
        }
        return deposedAt...deposedAt
    }

    /// The user's request for a transfer.
    private var request: Moment? {
        term.evidence.requests.last {
            $0 > term.start && $0 <= term.end
                && term.evidence.time.nodeTime(from: $0, to: term.end) < ElectionEvidence.seriesLength
        }
    }

    // MARK: The cause

    /// - Parameter record: with its times and its outage.
    func explain(_ record: inout ElectionRecord) {
        record.isHandOver = isHandOver(record)
        record.cause = record.isHandOver == true ? handOverCause : failureCause(record)
        let endedAt = min(reported.transfer?.at ?? .distantFuture, reported.deposedAt ?? record.lostAt)
        LoggedCause(term, endedAt: endedAt, absence: absences.first).explain(&record)
        if case .died = record.cause, let absentMajority { record.cause = .majorityLost(absentMajority) }
    }

    private func isHandOver(_ record: ElectionRecord) -> Bool? {
        if reported.transfer != nil { return true }
        // A transfer needs neither a timer nor a pre-vote.
        let hasCampaigned = term.events.contains { event in
            guard event.at >= record.lostAt.earlier(by: Self.noticeDelay) else { return false }
            if let response = event.response { return response.isPreVote && response.candidate == record.leader }
            return event.node == record.leader && event.isCampaign && event.kind != .voteAsked
        }
        let isForced = certainLoss.map { $0.trigger.mark?.fault != .stop(term.leader) } ?? false
        if hasCampaigned || isForced || record.leader ?? term.leader == term.leader { return false }
        let least = record.outage?.atLeast ?? .zero
        let most = record.outage?.atMost ?? .forever
        let isShort = most <= Self.handOverOutage.atMost + polled.roundTrip
        guard least < Self.handOverOutage.atLeast else { return request != nil && isShort }
        guard record.fromTerm?.next == record.term else { return nil }
        let hasLedWhileClosed = shutdown.map { polled.aliveAt ?? .distantPast > $0.since } ?? false
        let wasOrderly = polled.followsAtOnce || shutdown != nil
        return request != nil || isShort && wasOrderly || hasLedWhileClosed ? true : nil
    }

    /// The leader's absence that began around the election.
    private var shutdown: ElectionEvidence.Absence? {
        term.evidence.absences.first {
            $0.node == term.leader && ($0.state == .down || $0.state == .unknown)
                && $0.until ?? .distantFuture > term.end
                && Self.shutdownTime.contains($0.since.since(term.end))
        }
    }

    private var handOverCause: ElectionRecord.Cause {
        if let stop = term.faults.last(where: { $0.mark.fault == .stop(term.leader) }) {
            return .stopped(term.leader, by: stop.mark.by)
        }
        if shutdown != nil, request == nil { return .stopped(term.leader, by: nil) }
        if case .transferStarted(let target) = reported.transfer?.kind {
            return .transfer(to: target, byYou: request != nil)
        }
        return term.record.leader.map { .transfer(to: $0, byYou: request != nil) } ?? .unknown
    }

    private func failureCause(_ record: ElectionRecord) -> ElectionRecord.Cause {
        func cause(_ mark: FaultMark) -> ElectionRecord.Cause {
            .fault(FaultText.cause(mark.fault) { term.evidence.names[$0] }, by: mark.by)
        }
        if let loss = certainLoss ?? likelyLoss {
            let (trigger, isOfLeader) = (loss.trigger, loss.trigger.fault.touches(term.leader))
            if !isOfLeader, 2 * loss.stopped.count >= term.evidence.voters.count { return .majorityLost(loss.stopped) }
            if let mark = trigger.mark { return cause(mark) }
            // The first poll of a dead member finds a broken connection, and only the next one a closed port.
            let isDown = term.evidence.absences.contains {
                $0.node == term.leader && $0.state == .down && $0.since >= trigger.since
                    && $0.since <= term.end.later(by: Self.noticeDelay)
            }
            if isOfLeader { return isDown ? .died(term.leader) : .silent(term.leader) }
        }
        let noticedAt = reported.deposedAt ?? term.end
        let fault = term.faults.last {
            $0.mark.fault.touches(term.leader) && $0.mark.at <= noticedAt && $0.until ?? .distantFuture > record.lostAt
        }
        if let fault { return cause(fault.mark) }
        if let event = reported.resignation, event.earliest <= noticedAt {
            for other in term.events where other.node == term.leader {
                if case .steppedDown(let reason) = other.kind { return .steppedDown(term.leader, reason) }
            }
            // A leader begins as a follower of its own term after a restart.
            let at: Moment = event.at
            let hasLoggedStart: Bool = term.evidence.remarks(after: at.earlier(by: ElectionEvidence.seriesLength))
                .contains { $0.node == term.leader && $0.kind == .restart && $0.at <= at }
            let isRestart = term.isOld(event.term) && (event.origin == nil || record.fromTerm != nil || hasLoggedStart)
            return isRestart ? .died(term.leader) : .steppedDown(term.leader, ConsensusLog.higherTerm)
        }
        let isBroken = reported.defections.contains {
            $0.event.origin == nil ? $0.event.kind == .leaderConnectionLost(leader: term.leader) : record.isLossMeasured
        }
        if isBroken { return .connectionLost(term.leader) }
        if let timeout = term.events.first(where: { $0.isTimeout && $0.at >= record.lostAt }) {
            return .timer(timeout.node)
        }
        return record.stalledAt != nil && record.isHandOver == false ? .stalled(term.leader) : .unknown
    }
}
