import Base

/// Decides when a founder of a new cluster campaigns: as soon as it is connected to a majority, and not when its timer ends.
///
/// Safety does not depend on it. A campaign begins with a pre-vote, which members refuse if they have a leader.
package struct FirstElection {
    private let own: MemberID
    private let voters: [MemberID]
    private let heartbeat: TimeSpan
    private var peers: Set<MemberID> = []
    private var hasBegun = false
    /// A peer may not be connected in the other direction yet. After these the timer decides.
    private var attemptsLeft = 5

    package init(own: MemberID, voters: [MemberID], heartbeat: TimeSpan) { (self.own, self.voters, self.heartbeat) = (own, voters, heartbeat) }

    /// - Returns: the time until the first campaign, once. Members wait in the order of their IDs, so that they do not split the votes.
    package mutating func connected(to peer: MemberID) -> TimeSpan? {
        if voters.contains(peer) { peers.insert(peer) }
        if planted(.foundersWaitForTimers) { return nil }
        guard !hasBegun, peers.count + 1 > voters.count / 2 else { return nil }
        hasBegun = true
        return heartbeat / 5 * Int64(voters.count { $0 < own })
    }

    /// - Returns: the time until the next campaign. nil: there were enough.
    package mutating func nextAttempt() -> TimeSpan? {
        attemptsLeft -= 1
        return attemptsLeft > 0 ? heartbeat : nil
    }
}
