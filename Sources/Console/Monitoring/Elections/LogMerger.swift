import Algorithms
import Base
import QuarterdeckModel

/// Puts the entries of the members' logs on the console's clock.
///
/// Each log has its own clock. A run of lines is shifted as a whole, and as little as possible, until every message
/// arrives after it was sent, no victory precedes a poll without it, and no line is from the future.
struct LogMerger: Sendable {
    /// A message that one log has as sent, and another as received. A term has each at most once.
    private enum Message: Hashable {
        case request(by: MemberID, Term)
        case vote(by: MemberID, for: MemberID, Term)
        case victory(Term)
        case transfer(to: MemberID, Term)
    }

    private struct Log {
        var term: Term = 0
        /// The newest line: its own time, and the correction that it got.
        var last: (writtenAt: Moment, shift: TimeSpan)?
        var votes: Set<MemberID> = []
        /// The leader has asked the member to campaign, so its next election does not begin with a timeout.
        var isSuccessor = false
    }

    /// The same for every reading of one line.
    private struct Line: Hashable {
        let writer: MemberID
        let writtenAt: Moment
        let term: Term?
        let kind: ObservedEvent.Kind?
        let remark: LogRemark.Kind?
    }

    /// After a longer pause in a log, its clock may have been set.
    private static let runGap = TimeSpan.seconds(60)
    private static let zoneStep = TimeSpan.minutes(15)
    private static let limit = 2 * ElectionEvidence.eventLimit

    private var logs: [MemberID: Log] = [:]
    private var sentAt: [Message: Moment] = [:]
    /// The messages whose senders log whole seconds. They may have left up to a second before `sentAt`.
    private var roughlyDated: Set<Message> = []
    private var receivedAt: [Message: Moment] = [:]
    /// A log that is read again repeats its lines.
    private var known: Set<Line> = []

    /// - Parameters:
    ///   - entries: in the order of each log.
    ///   - now: when they arrived. nil: the logs are read afterwards.
    mutating func merge(
        _ entries: [LogEntry], members: [MemberState], evidence: ElectionEvidence, at now: Moment?
    ) -> [LogEntry] {
        if known.count > Self.limit { self = LogMerger() }
        var runs: [[LogEntry]] = []
        for (writer, lines) in Dictionary(grouping: entries, by: \.writer).sorted(by: { $0.key < $1.key }) {
            // The log may be that of another cluster.
            guard members.isEmpty || evidence.names.names[writer] != nil else { continue }
            let fresh = Self.currentHistory(lines).filter {
                let line = Line(
                    writer: writer, writtenAt: $0.origin.writtenAt, term: $0.event?.term, kind: $0.event?.kind,
                    remark: $0.remark?.kind)
                return known.insert(line).inserted
            }
            runs += complete(fresh, of: writer, voters: evidence.voters.count)
                .chunked { $1.at.since($0.at).magnitude < Self.runGap }.map(Array.init)
        }
        // The winner's log has both ends of most messages, so its clock is the reference.
        let (others, winners) = runs.partitioned { run in run.contains { $0.event?.isVictory == true } }
        let merged: [LogEntry] = (winners + others).flatMap { run in
            place(run, clock: members.first { $0.id == run[0].writer }?.clock, evidence, at: now)
        }
        return merged.sorted { $0.at < $1.at }
    }

    /// Terms begin again after a restore or with a new data directory. The lines before that are of another history.
    private static func currentHistory(_ lines: [LogEntry]) -> ArraySlice<LogEntry> {
        let roles: [(place: Int, term: Term)] = lines.enumerated().compactMap { place, line in
            if case .step(.roleChanged, let term) = line.content { (place, term) } else { nil }
        }
        let restart = roles.adjacentPairs().last { $1.term < $0.term && $1.term <= 1 }
        return lines[(restart?.1.place ?? 0)...]
    }

    /// Adds the facts that follow from the earlier lines of a log.
    private mutating func complete(_ lines: [LogEntry], of writer: MemberID, voters: Int) -> [LogEntry] {
        var log = logs[writer] ?? Log()
        defer { logs[writer] = log }
        return lines.compactMap { line in
            guard case .step(let kind, let term) = line.content else { return line }
            var line = line
            switch kind {
            case .roleChanged, .leaderChanged: log.term = term
            case .steppedDown where line.origin.isOwnEngine: break
            case .steppedDown, .peerLost, .peerFound: line.content = .step(kind, log.term)
            case .transferStarted(writer): log.isSuccessor = true
            case .electionTimeout: if exchange(&log.isSuccessor, with: false) { return nil }
            // After a transfer, 3.4 does not log the start of the election.
            case .voteAsked:
                log.votes = []
                log.isSuccessor = false
            case .voteReceived(let voter, true, false): log.votes.insert(voter)
            case .elected:
                let votes = log.votes.union([writer]).count
                // A leader wins with the smallest majority. Another count shows that the members have changed since.
                line.content = .step(.elected(votes: votes, voters: votes == voters / 2 + 1 ? voters : 0), term)
            default: break
            }
            return line
        }
    }

    private mutating func place(
        _ run: [LogEntry], clock: ClockOffset?, _ evidence: ElectionEvidence, at now: Moment?
    ) -> [LogEntry] {
        let present = now ?? .distantFuture
        let limits = run.map { self.limits(of: $0, evidence, now: present) }
        let least = zip(run, limits).map { $1.lowerBound.since($0.at) }.max() ?? .zero
        let most = zip(run, limits).map { $1.upperBound.since($0.at) }.min() ?? .zero
        let expected = expectedShift(of: run, clock: clock, now: now)
        let likely = expected + offsetOfVotes(in: run, shiftedBy: expected)
        let fits: Bool = zip(run, limits).allSatisfy { mayFit($0, shiftedBy: likely, in: $1) }
        let shift = fits ? likely : min(max(likely, least), most)
        var times: [Moment] = zip(run, limits).map { $0.at.later(by: shift).clamped(to: $1) }
        // A line with whole seconds was written before the next one.
        for place in run.indices.dropLast().reversed() where fits {
            let earliest = max(run[place].earliest.later(by: shift), limits[place].lowerBound)
            times[place] = min(times[place], max(times[place + 1], earliest))
        }
        let writer = run[0].writer
        let end = run[run.count - 1].at
        var previous = Moment.epoch
        if let last = logs[writer]?.last, last.writtenAt <= run[0].at {
            previous = min(present, last.writtenAt.later(by: last.shift))
        }
        if logs[writer]?.last?.writtenAt ?? end <= end { logs[writer]?.last = (end, shift) }
        return zip(run, times).map { line, time in
            var line = line
            let at = max(previous, time)
            line.at = at
            previous = at
            let (sent, received) = Self.messages(of: line)
            if let sent { sentAt[sent] = min(sentAt[sent] ?? at, at) }
            if let sent, line.origin.hasWholeSeconds { roughlyDated.insert(sent) }
            if let received { receivedAt[received] = min(receivedAt[received] ?? at, at) }
            return line
        }
    }

    /// A difference that whole seconds explain does not show that the clocks differ.
    private func mayFit(_ line: LogEntry, shiftedBy shift: TimeSpan, in limit: ClosedRange<Moment>) -> Bool {
        let isRough = Self.messages(of: line).received.map(roughlyDated.contains) == true
        let latest = line.at.later(by: shift).later(by: isRough ? .seconds(1) : .zero)
        return limit.overlaps(line.earliest.later(by: shift)...latest)
    }

    /// A vote that the winner did not wait for has no latest time. But all votes of a term are seconds apart at most,
    /// so a larger distance is that of the clocks.
    private func offsetOfVotes(in run: [LogEntry], shiftedBy shift: TimeSpan) -> TimeSpan {
        let offsets: [TimeSpan] = run.compactMap(\.event).compactMap { event in
            var candidate: MemberID? = event.kind == .voteAsked ? event.node : nil
            if case .voteCast(let other, false) = event.kind { candidate = other }
            guard let request = candidate.map({ Message.request(by: $0, event.term) }) else { return nil }
            return (sentAt[request] ?? receivedAt[request])?.since(event.at.later(by: shift))
        }
        let least = offsets.min { $0.magnitude < $1.magnitude } ?? .zero
        return least.magnitude > ElectionEvidence.seriesLength ? least : .zero
    }

    private func expectedShift(of run: [LogEntry], clock: ClockOffset?, now: Moment?) -> TimeSpan {
        if let last = logs[run[0].writer]?.last, (.zero...Self.runGap).contains(run[0].at.since(last.writtenAt)) {
            return last.shift
        }
        let measured: TimeSpan = clock.flatMap { $0.ahead.magnitude > $0.tolerance ? $0.ahead.negated : nil } ?? .zero
        guard let now, let last = run.last, last.origin.lacksZone else { return measured }
        // A new line whose age is a whole number of quarter hours was written in another time zone.
        let age = now.since(last.at) - measured
        let zones = (age.magnitude + Self.zoneStep / 2).count(of: Self.zoneStep)
        let offset = Self.zoneStep * .init(age < .zero ? -zones : zones)
        let isNew = zones <= 26 * 4 && (age - offset).magnitude < .milliseconds(1_500)
        return isNew ? measured + offset : measured
    }

    private func limits(of line: LogEntry, _ evidence: ElectionEvidence, now: Moment) -> ClosedRange<Moment> {
        let (sent, received) = Self.messages(of: line)
        var earliest = received.flatMap { sentAt[$0] } ?? .epoch
        var latest = min(now, sent.flatMap { receivedAt[$0] } ?? now)
        switch line.content {
        case .step(.elected, let term):
            earliest = max(earliest, evidence.lastPoll(before: term, of: line.node) ?? .epoch)
            latest = min(latest, evidence.polls[line.node]?.first { $0.term >= term }?.at ?? latest)
        case .step(.leaderChanged(let leader), let term) where leader != .none:
            earliest = max(earliest, evidence.lastPoll(before: term, of: leader) ?? .epoch)
        default: break
        }
        return min(earliest, latest)...latest
    }

    private static func messages(of line: LogEntry) -> (sent: Message?, received: Message?) {
        guard case .step(let kind, let term) = line.content else { return (nil, nil) }
        let node = line.node
        return switch kind {
        case .transferStarted(let target): (.transfer(to: target, term.next), nil)
        case .voteAsked: (.request(by: node, term), .transfer(to: node, term))
        case .voteCast(let candidate, false): (.vote(by: node, for: candidate, term), .request(by: candidate, term))
        case .voteReceived(let voter, true, false): (nil, .vote(by: voter, for: node, term))
        case .elected: (.victory(term), nil)
        case .leaderChanged(let leader) where leader != .none: (nil, .victory(term))
        default: (nil, nil)
        }
    }
}

extension LogEntry {
    fileprivate var earliest: Moment { origin.hasWholeSeconds ? at.earlier(by: .seconds(1)) : at }
}
