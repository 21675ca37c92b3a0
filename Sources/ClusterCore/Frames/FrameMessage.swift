import Base

/// A consensus message without its entries. The sender and the receiver report equal values for it.
public struct FrameMessage: Hashable, Sendable {
    /// The reasons for which a node refuses its vote.
    public enum Refusal: UInt8, Hashable, Sendable {
        case staleTerm, alreadyVoted, logBehind, leaderIsFresh, notVoter
    }

    public enum Kind: Hashable, Sendable {
        case voteRequest(isPreVote: Bool, lastIndex: UInt64, lastTerm: Term)
        /// `refusal` nil: the vote is granted.
        case voteReply(isPreVote: Bool, refusal: Refusal?)
        /// `count` entries that follow the entry `after`. Without entries, it probes the log or moves the commit index.
        case append(after: UInt64, count: Int, commit: UInt64)
        case appendAccepted(through: UInt64)
        /// The follower does not have the leader's entry at this index.
        case appendRejected(at: UInt64)
        case heartbeat(commit: UInt64)
        case heartbeatReply
        /// The leader hands over: the receiver campaigns at once.
        case timeoutNow
        /// A follower passes its clients' writes to the leader.
        case forward(count: Int)
        case forwardReply
        /// A follower asks the leader to confirm a read.
        case readRequest
        case readReply
        case snapshotReply
    }

    public var from: MemberID
    public var to: MemberID
    /// The sender's term. A pre-vote and its grant have the term in which the sender would campaign.
    public var term: Term
    public var kind: Kind
    /// Only in the sender's frame: the link is cut or has no connection, so the message never leaves.
    public var isLost: Bool

    public init(from: MemberID, to: MemberID, term: Term, kind: Kind, isLost: Bool = false) {
        self.from = from
        self.to = to
        self.term = term
        self.kind = kind
        self.isLost = isLost
    }

    /// It is a request for a vote or a pre-vote, its response, or a hand-over.
    package var concernsElection: Bool {
        switch kind {
        case .voteRequest, .voteReply, .timeoutNow: true
        default: false
        }
    }
}
