import QuarterdeckModel

// The members' roles, and the changes of the leader. They come from the members' own streams, or else from the polls.
extension ClusterKnowledge {
    // MARK: Polls

    mutating func take(_ report: ConsensusReport, isLearner: Bool, sentAt: Moment, at now: Moment) {
        let id = report.member
        let term = report.term.clamped(to: Bounds.term)
        let commit = report.commit.clamped(to: Bounds.index)
        elections.evidence.add(
            .init(sentAt: sentAt, at: now, leader: report.leader, term: term, commit: commit), of: id)
        elections.review(at: now, .poll)
        change(id) { $0.term = term }
        setIndices(of: id, commit: commit, applied: report.applied.clamped(to: Bounds.index), at: now)
        setLeader(report.leader, of: id, at: now)
        let role: MemberState.Role = report.leader == id ? .leader : report.leader == .none ? .unknown : .follower
        change(id) { $0.role = isLearner ? .learner : role }
        if report.leader == id {
            lead(id, term: term, at: now, isPolled: true)
            noticeRecovery()
            // Only one member can lead. An older leader that has not responded since then has lost its role.
            for other in cluster.members where other.role == .leader && other.term ?? 0 < term {
                change(other.id) { $0.role = .unknown }
            }
        } else if report.leader != .none {
            if index(of: report.leader) != nil { lead(report.leader, term: term, at: now, isPolled: true) }
        } else if let leader = leadership.leader, leader.term <= term,
            // Another member that still reports the leader may know more.
            hasEnded(leader.id) || leadership.followers(among: cluster.members).isEmpty
        {
            reportLoss(at: now)
        }
        showReportedLeaders()
    }

    /// The lag is to the commit indices that the others have already reported. Later ones would include newer entries.
    private mutating func setIndices(of id: MemberID, commit: UInt64, applied: UInt64, at now: Moment) {
        let newest = cluster.members.filter { $0.id != id }.compactMap(\.commit).reduce(commit, max)
        change(id) { member in
            member.commit = commit
            member.applied = applied
            member.lag = newest > applied ? newest - applied : 0
            member.sampledAt = now
        }
    }

    // MARK: Streams

    mutating func take(_ samples: [NodeSample], at now: Moment) {
        for sample in samples.sorted(by: { $0.at < $1.at }) {
            guard let place = index(of: sample.node), presences.isStreaming(sample.node), isRunning(place) else {
                continue
            }
            // A playground reports its faults and its processes, so fast polls would date nothing there.
            if followsWrites, cluster.kind == .attached, cluster.members[place].applied != sample.applied {
                journal.noteWrite(at: now)
            }
            cluster.members[place].lastIndex = sample.lastIndex
            setIndices(of: sample.node, commit: sample.commit, applied: sample.applied, at: now)
            elections.add(sample)
            setLeader(sample.leader, of: sample.node, at: now)
            setRole(sample.role, place, term: sample.term, at: sample.at.wholeMilliseconds)
            follow(sample.leader, by: sample.node, term: sample.term, at: sample.at.wholeMilliseconds)
        }
        showReportedLeaders()
    }

    mutating func take(_ event: RaftEvent) {
        let at = event.at.wholeMilliseconds
        guard let place = index(of: event.node), at >= journal.begin else { return }
        elections.add([event])
        guard isRunning(place) else { return }
        let isOfLeader = leadership.leader?.id == event.node
        switch event.kind {
        case .roleChanged(let role): setRole(MemberState.Role(role), place, term: event.term, at: at)
        case .leaderChanged(let leader):
            setLeader(leader, of: event.node, at: at)
            follow(leader, by: event.node, term: event.term, at: at)
            showReportedLeaders()
        case .transferStarted where isOfLeader: leadership.leader?.isLossReported = true
        case .transferAborted where isOfLeader: withdrawLoss()
        default: break
        }
    }

    /// A node's reports may arrive after its owner has reported its end.
    private func isRunning(_ place: Int) -> Bool {
        !presences.isHosted(cluster.members[place].id) || cluster.members[place].presence.state != .down
    }

    /// A leader with a stream reports its victory and its loss itself.
    private mutating func follow(_ named: MemberID, by id: MemberID, term: Term, at now: Moment) {
        if named == .none {
            guard let leader = leadership.leader, leader.term <= term, !presences.isStreaming(leader.id) else { return }
            reportLoss(at: now)
        } else if named != id, !presences.isStreaming(named), index(of: named) != nil {
            lead(named, term: term, at: now)
        }
    }

    private mutating func setRole(_ role: MemberState.Role, _ place: Int, term: Term, at now: Moment) {
        let member = cluster.members[place]
        // A term never goes back. States and events take different paths, so a candidacy may follow its own victory.
        let isLate = term < member.term ?? term || role == .candidate && member.role == .leader && term == member.term
        guard !isLate, role != member.role || term != member.term else { return }
        cluster.members[place].term = term
        cluster.members[place].role = role
        if role == .learner || member.role == .learner { elections.evidence.setMembers(cluster.members) }
        if role == .leader {
            lead(member.id, term: term, at: now)
            return noticeRecovery()
        }
        if role == .preCandidate || role == .candidate, role != member.role {
            let isPreVote = role == .preCandidate
            journal.add(
                .campaign(member: member.name, term: isPreVote ? term.next : term, isPreVote: isPreVote), at: now)
        }
        let wasLeader = leadership.leader?.id == member.id && leadership.leader?.term == member.term
        if member.role == .leader, wasLeader { reportLoss(at: now) }
    }

    // MARK: Reported leaders

    /// Only a leader exchanges data with all others, so an election makes a member's known connections useless.
    mutating func setLeader(_ leader: MemberID?, of id: MemberID, at now: Moment) {
        guard exchange(&leadership.reported[id], with: leader) != leader else { return }
        leadership.reportedSince[id] = now
        change(id) { $0.peers = nil }
        if leader == leadership.leader?.id { noticeRecovery() }
    }

    /// A closed client port does not prove it: a stopping etcd closes that port, and leads for up to 7 s more.
    private func hasEnded(_ id: MemberID) -> Bool {
        guard let presence = index(of: id).map({ cluster.members[$0].presence }), presence.state == .down,
            let since = presence.since
        else { return false }
        return presences.witnessesEnd(of: id)
            || cluster.members.flatMap { $0.peers ?? [] }.contains {
                $0.id == id && $0.at >= since && $0.isConnected == false
            }
    }

    /// Sets whether each member reports a leader, and whether the others follow one that cannot be reached.
    mutating func showReportedLeaders() {
        let reported = leadership.reported
        let witness = cluster.members.filter { $0.isUp && reported[$0.id] ?? .none != .none }
            .max { $0.term ?? 0 < $1.term ?? 0 }
        let leading = witness.flatMap { reported[$0.id] }
        for place in cluster.members.indices {
            let member = cluster.members[place]
            let hearsLeader = member.isUp ? reported[member.id].map { $0 != .none && !hasEnded($0) } : nil
            cluster.members[place].hearsLeader = hearsLeader
            guard !presences.isHosted(member.id), !member.isUp, member.presence != .starting, member.role != .learner
            else { continue }
            cluster.members[place].role = member.id == leading && !hasEnded(member.id) ? .leader : .unknown
            if member.id == leading { cluster.members[place].term = witness?.term }
        }
    }

    // MARK: Losses and victories

    /// A loss may pass without an election.
    mutating func noticeRecovery() {
        if leadership.leader?.isLossReported == true, leadership.holdsOffice(among: cluster.members) { withdrawLoss() }
    }

    mutating func withdrawLoss() {
        if leadership.leader?.isLossSeen == true { elections.evidence.withdrawVacancy() }
        leadership.leader?.isLossReported = false
        leadership.leader?.isLossSeen = false
    }

    private mutating func reportLoss(at now: Moment) {
        guard let leader = leadership.leader else { return }
        if !leader.isLossReported { journal.add(.leaderLost(previous: leader.name, term: leader.term), at: now) }
        if !leader.isLossSeen { elections.evidence.addVacancy(at: now) }
        leadership.leader?.isLossReported = true
        leadership.leader?.isLossSeen = true
    }

    /// - Parameter isPolled: the victory was at some time before `now`.
    mutating func lead(_ id: MemberID, term: Term, at now: Moment, isPolled: Bool = false) {
        let previous = leadership.leader
        if let previous, previous.term >= term { return }
        let name = name(of: id)
        leadership.leader = LeaderTracker.Leader(id: id, name: name, term: term, since: now)
        // The first leadership on an attached cluster began before the console started.
        guard previous != nil || !presences.hosted.isEmpty else { return elections.evidence.addLeader(id, term: term) }
        let earliest = isPolled ? min(now, previous?.since ?? journal.begin) : now
        elections.evidence.addLeader(id, term: term) { $0.seen = earliest...now }
        cluster.electedAt = now
        let kind = ClusterEvent.Kind.elected(
            leader: name, previous: previous?.name, fromTerm: previous?.term, term: term, unavailableMilliseconds: nil,
            toleranceMilliseconds: nil)
        var event = journal.next(kind, at: now)
        elections.announce(&event)
        journal.add(event)
    }
}
