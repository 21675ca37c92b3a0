import Base
import QuarterdeckMemberLogs
import QuarterdeckModel

/// Finds the end of a term in the members' own events: a transfer, the leader's resignation, and the followers that
/// gave up on it.
struct EventAnalysis {
    /// A follower that no longer follows the leader.
    struct Defection {
        /// Its first timeout, broken connection or vote.
        var event: RaftEvent
        /// Its last message from the leader. nil: not reported.
        var contactAt: Moment?
    }

    /// A follower's state may still name the leader for this long after it has given up.
    private static let staleTime = TimeSpan.seconds(1)
    /// A follower grants a vote only after an election timeout without heartbeats. This is etcd's default, less a tick.
    private static let voteLease = TimeSpan.milliseconds(900)

    private let term: TermEnd
    let transfer: RaftEvent?
    /// The leader's first event in another role.
    let resignation: RaftEvent?
    /// The first followers that gave up, as many as it takes to deny the leader its majority. One follower proves
    /// little: it may be cut off while the others commit.
    let defections: [Defection]
    /// Whether enough followers are known for that.
    let isComplete: Bool

    init(_ term: TermEnd) {
        self.term = term
        transfer = Self.transfer(in: term)
        resignation = term.events.first { event in
            guard event.node == term.leader, event.term >= term.record.fromTerm ?? 0 else { return false }
            if case .steppedDown = event.kind { return true }
            return event.kind == .roleChanged(.follower)
        }
        let followers = Set(term.events.map(\.node)).subtracting([term.leader]).sorted()
        let all = followers.compactMap { Self.defection(of: $0, in: term) }
        // Logs may name fewer voters than there are.
        let isLogged = all.allSatisfy { $0.event.origin != nil }
        let needed = max(isLogged ? 2 : 1, (term.evidence.voters.count + 1) / 2)
        defections = Array(all.sorted { $0.event.at < $1.event.at }.prefix(needed))
        isComplete = all.count >= needed
    }

    private static func transfer(in term: TermEnd) -> RaftEvent? {
        var found: (event: RaftEvent, target: MemberID)?
        for event in term.events {
            switch event.kind {
            case .transferStarted(let target) where event.node == term.leader:
                // Both members log a transfer.
                if event.origin?.witness == nil || found?.target != target { found = (event, target) }
            case .transferAborted where event.node == term.leader: found = nil
            // etcd does not log that a transfer has timed out.
            case .electionTimeout where event.node == found?.target && event.origin != nil: found = nil
            default: break
            }
        }
        guard let (event, target) = found, term.record.leader ?? target == target else { return nil }
        let age = term.evidence.time.nodeTime(from: event.at, to: term.end)
        return age < ElectionEvidence.seriesLength ? event : nil
    }

    private static func defection(of node: MemberID, in term: TermEnd) -> Defection? {
        let time = term.evidence.time
        let poll = term.evidence.polls[node]?.last {
            $0.at <= term.end && $0.leader == term.leader && term.isOld($0.term)
        }
        let timerStart = poll.flatMap { poll in poll.timer.map { time.start(of: $0, endingAt: poll.at) } }
        let followedAt = poll.map { time.start(of: staleTime, endingAt: $0.sentAt) } ?? .distantPast
        var found: Defection?
        var brokenAt: Moment?
        for event in term.events where event.node == node {
            let at = event.at
            var contactAt = brokenAt ?? timerStart
            switch event.kind {
            case .leaderChanged(term.leader) where term.isOld(event.term):
                found = nil
                continue
            case .peerLost(term.leader), .peerFound(term.leader):
                if event.origin != nil { brokenAt = event.kind == .peerLost(term.leader) ? brokenAt ?? at : nil }
                continue
            case .electionTimeout(let after):
                if event.origin == nil { contactAt = time.start(of: after, endingAt: at) }
            case .leaderConnectionLost(term.leader): contactAt = at
            case .voteCast(let candidate, _), .voteRefused(let candidate, _, ConsensusLog.logBehind):
                guard candidate != term.leader || !term.isOld(event.term) else { continue }
                // A member that wakes up answers old requests, and does not log that it still follows its leader.
                if event.origin != nil, term.end.since(at) > ElectionEvidence.seriesLength { continue }
            default: continue
            }
            if found == nil, at > followedAt { found = Defection(event: event, contactAt: contactAt) }
        }
        return found
    }

    /// The time from which the leader certainly had no majority.
    var deposedAt: Moment? {
        // With logs missing, the winner's last campaign is the first proof.
        let recent = term.evidence.time.start(of: ElectionEvidence.seriesLength, endingAt: term.end)
        let campaign = term.events.last { $0.isCampaign && $0.node == term.record.leader && $0.at > recent }
        let decisive = isComplete ? defections.last?.event : campaign
        let first = decisive.map { decisive in
            let span = decisive.earliest.earlier(by: Self.voteLease)...decisive.at
            let timeout = term.events.first { $0.origin != nil && $0.isTimeout && span.contains($0.at) }
            return timeout ?? decisive
        }
        return [first, resignation].compactMap { $0?.at }.min()
    }

    /// The leader's last contact with a majority. nil: not reported.
    var contactAt: Moment? {
        // A log has only broken connections. A follower without one lost the leader at an unknown time.
        guard !defections.contains(where: { $0.contactAt == nil && $0.event.origin != nil }) else { return nil }
        return defections.compactMap(\.contactAt).max()
    }
}
