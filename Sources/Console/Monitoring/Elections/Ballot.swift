import QuarterdeckModel

/// The votes of one term. Pre-votes bind no node, and do not count.
package struct Ballot: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        case open
        case won(MemberID)
        /// Several candidates share the votes, and none can reach a majority.
        case split
        /// A later term has begun.
        case failed
    }

    package var term: Term
    /// The time of the newest vote.
    package var at: Moment
    /// The candidate that each voter chose.
    package var votes: [MemberID: MemberID] = [:]
    package var outcome = Outcome.open

    package var candidates: Set<MemberID> { Set(votes.values) }
    package func count(for candidate: MemberID) -> Int { votes.values.count { $0 == candidate } }
}

/// A vote, as its voter reported it.
struct CastVote: Hashable, Sendable {
    var at: Moment
    var term: Term
    var voter: MemberID
    var candidate: MemberID
}

extension ElectionHistory {
    /// The terms of an election up to the moment of a picture, oldest first.
    package func ballots(of election: Election, in picture: ClusterPicture) -> [Ballot] {
        var byTerm: [Term: Ballot] = [:]
        let last = election.electedAt == nil ? Term(.max) : election.term
        for vote in castVotes where vote.at <= picture.at && vote.term > election.fromTerm ?? .zero {
            guard vote.term <= last else { continue }
            var ballot = byTerm[vote.term] ?? Ballot(term: vote.term, at: vote.at)
            ballot.votes[vote.voter] = vote.candidate
            ballot.at = max(ballot.at, vote.at)
            byTerm[vote.term] = ballot
        }
        var ballots = byTerm.values.sorted { $0.term < $1.term }
        for place in ballots.indices {
            ballots[place].outcome = outcome(of: ballots[place], election, picture, isLast: place == ballots.count - 1)
        }
        return ballots
    }

    private func outcome(of ballot: Ballot, _ election: Election, _ picture: ClusterPicture, isLast: Bool)
        -> Ballot.Outcome
    {
        if let leader = election.leader, ballot.term == election.term,
            election.electedAt ?? .distantFuture <= picture.at
        {
            return .won(leader)
        }
        let most = ballot.candidates.map(ballot.count).max() ?? 0
        let undecided = isLast ? picture.nodes.count { $0.isVoter && $0.takesPart && ballot.votes[$0.id] == nil } : 0
        if ballot.candidates.count > 1, most + undecided < picture.quorum { return .split }
        return isLast ? .open : .failed
    }
}
