import Algorithms
import Base
import QuarterdeckMemberLogs
import QuarterdeckModel

/// Adds the phases, votes and steps to the record of an election. It takes all times of the loss from that record.
struct ElectionStory {
    /// Late votes and the first heartbeats arrive within this time after the victory.
    private static let aftermath = TimeSpan.milliseconds(250)

    let evidence: ElectionEvidence
    let record: ElectionRecord
    let span: ClosedRange<Moment>
    /// The members' events in that span.
    let events: [RaftEvent]
    private let lanes: [NodeLane]
    private let timers: [MemberID: [TimerReading]]

    var names: NodeNames { evidence.names }

    init(
        _ record: ElectionRecord, _ evidence: ElectionEvidence, lanes: [NodeLane], timers: [MemberID: [TimerReading]],
        now: Moment
    ) {
        (self.record, self.evidence, self.lanes, self.timers) = (record, evidence, lanes, timers)
        let end = (record.committedAt ?? record.electedAt).map { $0.later(by: Self.aftermath) } ?? now
        span = record.lostAt.earlier(by: .milliseconds(1))...max(record.lostAt, end)
        let start = span.lowerBound.justBefore
        // Followers notice a broken connection in turn, and the last of them dates the loss.
        let early = evidence.events(after: record.lostAt.earlier(by: Self.aftermath), until: start)
        let broken: [RaftEvent] = early.compactMap { event in
            guard let previous = record.previous,
                event.kind == .peerLost(previous) || event.kind == .leaderConnectionLost(leader: previous)
            else { return nil }
            var event = event
            event.at = record.lostAt
            return event
        }
        let within = evidence.events(after: start, until: span.upperBound)
        events = Self.inCausalOrder(broken + within + Self.lateResponses(to: record, evidence, after: span.upperBound))
    }

    /// A line with whole seconds is dated up to a second too late. Its term shows that it belongs to this election.
    private static func lateResponses(
        to record: ElectionRecord, _ evidence: ElectionEvidence, after end: Moment
    ) -> [RaftEvent] {
        guard let electedAt = record.electedAt else { return [] }
        return evidence.events(after: end, until: end.later(by: .seconds(1))).compactMap { event in
            guard event.earliest <= end, event.term == record.term, event.response?.isPreVote == false else {
                return nil
            }
            var event = event
            event.at = electedAt
            return event
        }
    }

    /// Logs have equal or slightly wrong times. A response follows its request, and a term follows the one before.
    private static func inCausalOrder(_ events: [RaftEvent]) -> [RaftEvent] {
        guard events.contains(where: { $0.origin != nil }) else { return events }
        let requests = Dictionary(grouping: events.filter { $0.kind == .preVoteAsked }, by: \.node)
        let placed: [RaftEvent] = events.map { event in
            guard let response = event.response, response.isPreVote, let all = requests[response.candidate] else {
                return event
            }
            let place = all.partitioningIndex { $0.at > event.at.later(by: aftermath) }
            guard let request = all[..<place].last else { return event }
            var event = event
            (event.at, event.term) = (max(event.at, request.at), request.term)
            return event
        }
        func rank(_ event: RaftEvent) -> Int {
            switch event.kind {
            case .preVoteAsked: 0
            case .voteCast(_, true), .voteRefused(_, true, _), .voteReceived(_, _, true): 1
            case .voteAsked: 2
            case .voteCast, .voteRefused, .voteReceived: 3
            case .elected: 4
            case .electionTimeout: 6
            default: 5
            }
        }
        return placed.sorted { ($0.at, $0.term, rank($0)) < ($1.at, $1.term, rank($1)) }
    }

    /// - Parameter outside: the cluster's events, which are the steps if the members have reported none.
    func election(number: Int, outside: [ClusterEvent]) -> Election {
        var election = Election(number: number, record)
        election.causeText = record.cause.text(names, previous: record.previous) { node in
            evidence.absences.contains {
                $0.node == node && $0.state == .down && $0.since <= record.electedAt ?? .distantFuture
                    && $0.until ?? .distantFuture >= record.lostAt
            } || hasLoggedEnd(node)
        }
        election.causeText = deposition ?? election.causeText
        let end = record.electedAt ?? span.upperBound
        election.isSlowed = evidence.time.wasSlowed(from: record.lostAt, to: record.committedAt ?? end)
        let hasVictory = evidence.leaders.last { $0.term == record.term }?.won != nil
        guard record.leader == nil || hasVictory || events.contains(where: { $0.origin != nil }) else {
            (election.isOutline, election.steps) = (true, addingQuote(to: outline(outside)))
            return election
        }
        // A node that is cut off campaigns in vain all the time.
        let series = events.filter { event in
            event.isCampaign && event.at <= end
                && lanes.first { $0.member == event.node }?.state(at: event.at) != .cutOff
        }
        let requests = series.filter { $0.kind == .voteAsked }
        election.detectedAt = series.first.map { max(record.lostAt, $0.at) }
        election.votingAt = election.detectedAt.flatMap { detectedAt in
            (requests.first?.at ?? record.electedAt).map { max(detectedAt, $0) }
        }
        let hasEnded = lanes.first { $0.member == record.previous }?.lossBefore(end).map { $0.state != .cutOff }
        election.vacantAt = hasEnded == true ? nil : election.detectedAt
        election.notice = series.lazy.compactMap(Election.Notice.init).first
        election.splitVotes = Set(requests.map(\.term)).count {
            $0 > record.fromTerm ?? 0 && (record.leader == nil || $0 < record.term)
        }
        election.hasWholeSeconds = events.contains { $0.origin?.hasWholeSeconds == true }
        election.remark = election.isSlowed ? nil : remark(series)
        addVotes(to: &election)
        let drafts = StepList(self).drafts
        election.steps = addingQuote(to: drafts.map { $0.step($0.text(names.list($0.nodes))) })
        election.summary = addingQuote(to: drafts.summary(names))
        return election
    }

    /// Names the member that raised its term alone, and so forced a working leader to step down.
    private var deposition: String? {
        guard case .steppedDown(let leader, ConsensusLog.higherTerm) = record.cause else { return nil }
        let earlier = evidence.events(after: evidence.start(before: record.term), until: record.lostAt.justBefore)
        let requests = earlier.filter { $0.kind == .voteAsked && $0.term > record.fromTerm ?? 0 }
        let candidates = Set(requests.map(\.node))
        // A leader that wakes up gets its successor's term from any member.
        let logged = record.quote.flatMap { ConsensusLog.rejection(in: $0.text) }.flatMap {
            record.leader == nil || $0.term < record.term ? $0 : nil
        }
        let only = candidates.count == 1 ? requests.last.map { (sender: $0.node, term: $0.term) } : nil
        guard let (member, term) = logged ?? only, member != leader else { return nil }
        let hasPreVotes = (earlier + events).contains { $0.kind == .preVoteAsked || $0.response?.isPreVote == true }
        let isPreventable = !hasPreVotes && (only != nil || record.leader != nil)
        return "\(names[member]) deposed \(names[leader]) with term \(term)"
            + (isPreventable ? ", which --pre-vote prevents" : "")
    }

    private func hasLoggedEnd(_ node: MemberID) -> Bool {
        evidence.remarks(after: min(record.lostAfter ?? span.lowerBound, span.lowerBound)).prefix {
            $0.at <= span.upperBound
        }
        .contains { $0.node == node && [.restart, .ended].contains($0.kind) }
    }

    /// A line that has a step of its own is not repeated. One from after the election does not prolong it.
    private func addingQuote(to steps: [Election.Step]) -> [Election.Step] {
        guard let quote = record.quote, ![.handOver, .higherTerm, .restart].contains(quote.kind) else { return steps }
        let text = String(quote.sentence(by: names[quote.writer], zone: nil).dropLast())
        let at = min(steps.first?.at ?? record.lostAt, record.lostAt)
        return [Election.Step(at: at, glyph: "!", tone: .warn, text: text)] + steps
    }

    private func outline(_ outside: [ClusterEvent]) -> [Election.Step] {
        var steps = StepList(self).loss.map { [$0.step($0.text(""))] } ?? []
        // A port may have closed long before a hand-over.
        let start = max(evidence.start(before: record.term), record.lostAt.earlier(by: .seconds(15)))
        for event in outside where event.at > start && event.at <= span.upperBound {
            let text = EventText(event)
            steps.append(Election.Step(at: event.at, glyph: text.glyph, tone: text.tone, text: text.long))
        }
        if let leader = record.leader, let at = record.electedAt {
            let text = "\(names[leader]) is observed as the leader of term \(record.term)"
            steps.append(Election.Step(at: at, glyph: "♛", tone: .leader, text: text))
        }
        return steps.sorted { $0.at < $1.at }
    }

    // MARK: Votes

    private func addVotes(to election: inout Election) {
        election.voters = evidence.voters.count
        for event in events {
            if case .elected(let votes, let voters) = event.kind, event.term == record.term {
                (election.votes, election.voters) = (voters > 0 ? votes : 0, voters)
            }
            guard let (candidate, isPreVote, refusal) = event.response else { continue }
            if let refusal {
                election.refusals.append(
                    Election.Refusal(member: event.node, candidate: candidate, isPreVote: isPreVote, reason: refusal))
            } else if !isPreVote, candidate == record.leader, event.term == record.term, event.node != candidate {
                election.votedFor.append(event.node)
            }
        }
        election.refusals = Array(election.refusals.uniqued())
        guard let leader = record.leader, let electedAt = record.electedAt else { return }
        let others = supporters(of: leader, record.term, until: electedAt).filter { $0 != leader }
        election.supporters = [leader] + others.sorted { names[$0] < names[$1] }
    }

    /// The nodes that voted for a leader: those that it counted, or else those that reported their vote by then.
    func supporters(of leader: MemberID, _ term: Term, until at: Moment) -> [MemberID] {
        var (counted, cast): ([MemberID], [MemberID]) = ([], [])
        for event in events where event.term == term && event.at <= at {
            if event.node == leader, case .voteReceived(let voter, true, false) = event.kind { counted.append(voter) }
            if case .voteCast(leader, false) = event.kind { cast.append(event.node) }
        }
        return Array(((counted.isEmpty ? cast : counted) + [leader]).uniqued())
    }

    // MARK: The remark

    /// Why this node began the election.
    private func remark(_ series: [RaftEvent]) -> String? {
        guard let first = series.first, first.origin == nil else { return nil }
        switch first.kind {
        case .leaderConnectionLost(let lost):
            let nodes = Array(series.filter { $0.kind == first.kind }.map(\.node).uniqued())
            let after = first.at.since(record.lostAt)
            return "\(names.list(nodes)) saw the connection to \(names[lost]) break"
                + (after > .zero ? " after \(Format.exact(after))" : "") + ": no timer had to run out"
        case .electionTimeout(let after):
            var others: [String] = []
            for lane in lanes.sorted(by: { $0.name < $1.name }) {
                guard lane.member != first.node, lane.member != record.previous,
                    lane.state(at: first.at) == .follower,
                    let left = timeLeft(lane.member, at: first.at, since: record.lostAt)
                else { continue }
                let time = (left.isExact ? "" : "≈") + Format.exact(left.time)
                others.append(others.isEmpty ? "\(lane.name) had \(time) left" : "\(lane.name) \(time)")
            }
            return "\(names[first.node])'s timer of \(Format.exact(after)) fired first"
                + (others.isEmpty ? "" : " (\(others.joined(separator: ", ")))")
        default: return nil
        }
    }

    private func timeLeft(_ node: MemberID, at: Moment, since lost: Moment) -> (time: TimeSpan, isExact: Bool)? {
        let readings = (timers[node] ?? []).filter { $0.at <= at.later(by: .milliseconds(50)) }
        // Read after the last heartbeat, so it is exact.
        if let reading = readings.last(where: { $0.at >= lost }) {
            let left = reading.at.later(by: reading.left).since(at)
            return left > .zero ? (left, true) : nil
        }
        // Read before the last heartbeat, which restarted the timer. So its start is known within a heartbeat.
        guard let length = readings.last?.length else { return nil }
        let left = lost.later(by: length).since(at)
        return left > .zero ? (left, false) : nil
    }
}

struct TimerReading: Hashable, Sendable {
    var at: Moment
    var left: TimeSpan
    var length: TimeSpan?
}
