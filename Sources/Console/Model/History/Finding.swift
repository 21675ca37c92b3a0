import QuarterdeckLedger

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
        /// The recorder's own linearizable reads got no answer from the member. Only format 2 has these.
        case stalledReads
        /// Those reads were slow or failed, and the way from the recorder to the member worked.
        case slowReads
        /// Many fsyncs in a row were slow.
        case slowWrites
        /// Calls of clients waited, as the member's ledger shows.
        case slowCalls
        /// Clients' calls ended with an error of the server's.
        case failedCalls
        /// Proposals were not committed in time.
        case failedWrites
        /// The members refused far more calls than usual, for reasons of the callers: a login, a permission, a size.
        case refusedCalls
        /// A check behind the verdict failed.
        case failedCheck
        /// The cluster refused the recorder's own login. This shows nothing about other clients.
        case loginRefused
        case compaction
        /// Only the recorder could not reach the member, or the cluster.
        case unreached
        /// Packets from the recorder to the member were lost. Whether others reached it is not known.
        case noPath
        case defragmentation, snapshot, diskFull, stopSignal
        /// A limit or damage has cut something from the recording.
        case omission
        case transfer, change, logError
        /// The recorder did not run, or was paused.
        case gap
    }

    /// Compactions in a row that count as trouble. A single one is routine.
    package static let manyCompactions = 3
    /// Refused calls in a row that count as trouble. A person who mistypes a password causes fewer.
    package static let manyRefusals = 10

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
    @Masked public var text: String

    package init(_ kind: Kind, _ member: String?, from: Moment, until: Moment, figure: Int64 = 0, _ text: String) {
        self.text = text
        (self.kind, self.member, self.from, self.until, self.figure) = (kind, member, from, until, figure)
    }

    /// A single fsync of this length makes clients wait noticeably, and can cost the leadership.
    package static let stallMicroseconds: Int64 = 500_000

    /// Whether clients suffered, or may have.
    package var isHarm: Bool {
        switch kind {
        case .noAnswer, .down, .silent, .unseen, .cutOff, .restart, .noLeader, .election, .noSpace, .corrupt: true
        case .stalledReads, .slowReads, .slowWrites, .slowCalls, .failedCalls, .failedWrites: true
        case .slowFsync: figure >= Finding.stallMicroseconds
        default: false
        }
    }

    /// Whether it needs attention although no harm to clients was measured.
    package var isWarning: Bool {
        switch kind {
        case .nearlyFull, .clocks, .failedCheck, .loginRefused: true
        case .compaction: figure >= Finding.manyCompactions
        case .refusedCalls: figure >= Finding.manyRefusals
        default: false
        }
    }

    /// Whether it makes an incident. Other findings only explain one.
    package var isTrouble: Bool { isHarm || isWarning }

    /// Whether it is a time that the recorder did not observe, for one member or for all.
    package var isBlindness: Bool { kind == .gap || kind == .unreached || kind == .noPath }

    package var span: ClosedRange<Moment> { from...max(from, until) }

    package var bounded: Finding {
        var result = self
        (result.from, result.until) = (from.bounded, max(from, until).bounded)
        result.figure = figure.clamped(to: 0...Bounds.spanMicroseconds.upperBound)
        return result
    }
}
