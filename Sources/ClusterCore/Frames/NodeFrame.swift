import Base

/// One node's consensus after one of its turns, with the messages of that turn. Elections draws it.
///
/// A node reports every turn around elections and faults. Otherwise it reports four frames a second, without messages.
public struct NodeFrame: Hashable, Sendable {
    /// A running election timer, by the node's own clock.
    public struct Timer: Hashable, Sendable {
        public var leftMicroseconds: Int64
        public var lengthMicroseconds: Int64

        public init(leftMicroseconds: Int64, lengthMicroseconds: Int64) {
            self.leftMicroseconds = leftMicroseconds
            self.lengthMicroseconds = lengthMicroseconds
        }
    }

    /// Consecutive entries of one term. They end before the next run, or with the log.
    public struct Run: Hashable, Sendable {
        public var first: UInt64
        public var term: Term

        public init(first: UInt64, term: Term) {
            self.first = first
            self.term = term
        }
    }

    /// The limits of the lists below. `omittedMessages` counts the messages beyond the limit.
    public static let maxRuns = 16
    public static let maxEntries = 16
    public static let maxMessages = 32

    public var node: MemberID
    /// Wall clock, microseconds since 1970. Slow motion does not slow it.
    public var atMicroseconds: Int64
    public var role = ObservedRole.follower
    public var term = Term.zero
    /// `.none`: it has not voted in this term.
    public var vote = MemberID.none
    /// `.none`: it does not know a leader.
    public var leader = MemberID.none
    /// nil for a leader and a learner.
    public var timer: Timer?
    public var lastIndex: UInt64 = 0
    /// The node knows that the entries up to here are committed.
    public var commit: UInt64 = 0
    /// The entries up to here are on the node's disk.
    public var durable: UInt64 = 0
    /// The terms at the end of the log, ascending.
    public var runs: [Run] = []
    /// The last entries of the log and the first uncommitted ones, ascending. A recording leaves the list empty in
    /// most frames: the earlier descriptions of the node then still hold.
    public var entries: [FrameEntry] = []
    /// The messages that the node received in this turn, then those that it sent.
    public var messages: [FrameMessage] = []
    /// The messages since the previous frame that no frame lists. If it is not 0, an earlier message may have arrived
    /// unseen.
    public var omittedMessages = 0

    public init(node: MemberID, atMicroseconds: Int64) {
        self.node = node
        self.atMicroseconds = atMicroseconds
    }

    /// nil beyond the end of the log, and before the first run.
    public func term(at index: UInt64) -> Term? {
        index <= lastIndex ? runs.last { $0.first <= index }?.term : nil
    }
}
