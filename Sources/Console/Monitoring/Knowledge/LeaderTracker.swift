import QuarterdeckModel

/// Remembers the newest leader, and the leader that each member reports.
struct LeaderTracker: Sendable {
    struct Leader: Sendable {
        let id: MemberID
        var name: String
        let term: Term
        let since: Moment
        /// An event has reported that it may be lost.
        var isLossReported = false
        /// The members were seen without it.
        var isLossSeen = false
    }

    /// Stands for a leader whose ID is not reported.
    static let unnamed = MemberID(.max)

    var leader: Leader?
    /// `.none`: the member has no leader.
    var reported: [MemberID: MemberID] = [:]
    /// When a member reported its current leader first.
    var reportedSince: [MemberID: Moment] = [:]

    /// The members that respond and report the newest leader.
    func followers(among members: [MemberState]) -> [MemberState] {
        members.filter { $0.isUp && leader != nil && reported[$0.id] == leader?.id }
    }

    /// The member that runs, reports that it leads, and is followed in its term by a majority of the voters.
    func leaderInOffice(among members: [MemberState]) -> MemberState? {
        let voters: [MemberState] = members.filter { $0.role != .learner }
        return voters.first { own in
            let followers: Int = voters.count { $0.responds && reported[$0.id] == own.id && $0.term == own.term }
            return own.presence == .answers && own.role == .leader && followers > voters.count / 2
        }
    }

    /// Whether the newest leader is in office.
    func holdsOffice(among members: [MemberState]) -> Bool {
        leaderInOffice(among: members).map { $0.id == leader?.id && $0.term == leader?.term } ?? false
    }
}
