/// The state of a member. `docs/reference/health.md` has the evidence for each.
package enum MemberCondition: Hashable, Sendable {
    /// It has not reported yet.
    case starting
    case leader, follower, learner, preCandidate, candidate
    /// It responds, and its role is not known.
    case answers
    /// It runs in a cluster that has no leader.
    case noLeader
    /// It runs, but the members that have a leader work without it.
    case cutOff
    /// This console has stopped it with SIGSTOP.
    case paused
    /// etcd closes its client port first, and works with its peers until the open calls have ended.
    case stopping
    /// It runs, and waits for its disk.
    case blocked
    /// Its connections are open, and nothing comes out of them.
    case hung
    case down
    /// It works with its peers, and does not respond to this console.
    case unreachable
    /// It does not respond here, and no other member reports whether it works.
    case unknown

    package init(_ role: MemberState.Role) {
        self =
            switch role {
            case .leader: .leader
            case .follower: .follower
            case .preCandidate: .preCandidate
            case .candidate: .candidate
            case .learner: .learner
            case .unknown: .starting
            }
    }
}
