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

    /// Whether the leader runs, and a majority still follows it.
    func holdsOffice(among members: [MemberState]) -> Bool {
        guard let own = members.first(where: { $0.id == leader?.id }), own.presence == .answers, own.role == .leader,
            own.term == leader?.term
        else { return false }
        let voters = members.filter { $0.role != .learner }
        return followers(among: voters).count > voters.count / 2
    }
}
