/// One fact that a recording shows about a span of time: a member was down, an fsync was slow, a compaction ran. Reports are made of these.
public struct Finding: Hashable, Codable, Sendable {
    /// Recordings store these names.
    public enum Kind: String, Hashable, Codable, Sendable {
        /// No endpoint answered the recorder.
        case noAnswer
        /// The member's process did not run.
        case down
        /// The member answered neither the recorder nor its peers.
        case silent
        /// The member did not answer the recorder, and no other member reported on it.
        case unseen
        /// The member ran, and the others worked without it.
        case cutOff
        case restart, noLeader, election, noSpace, corrupt, nearlyFull, clocks
        case slowFsync, slowCommit, slowLinks, slowApplies, lateHeartbeats
        /// The recorder's own linearizable reads got no answer from the member.
        case stalledReads
        /// Clients' calls ended with an error of the server's.
        case failedCalls
        case compaction
        /// Only the recorder could not reach the member.
        case unreached
        case transfer, change, logError
        /// The recorder did not run.
        case gap
    }

    /// Compactions in a row that count as trouble. A single one is routine.
    package static let manyCompactions = 3

    public var kind: Kind
    /// nil: the cluster as a whole.
    public var member: String?
    public var from: Moment
    public var until: Moment
    /// False: it still held at `until`, where the data end.
    public var isOver = true
    /// The highest measurement in microseconds, or the sum of what was counted. For an election, the time without a leader in microseconds.
    public var figure: Int64 = 0
    /// A sentence without its time and its full stop.
    public var text: String

    package init(_ kind: Kind, _ member: String?, from: Moment, until: Moment, figure: Int64 = 0, _ text: String) {
        (self.kind, self.member, self.from, self.until, self.figure, self.text) = (kind, member, from, until, figure, text)
    }

    /// Whether it makes an incident. Other findings only explain one.
    package var isTrouble: Bool {
        switch kind {
        case .unreached, .transfer, .change, .logError, .gap: false
        case .compaction: figure >= Finding.manyCompactions
        default: true
        }
    }

    package var bounded: Finding {
        var result = self
        (result.from, result.until) = (from.bounded, max(from, until).bounded)
        result.figure = figure.clamped(to: 0...Bounds.spanMicroseconds.upperBound)
        return result
    }
}
