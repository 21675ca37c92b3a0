import Base
import QuarterdeckLedger

/// The description of a log entry. It never has a value.
public struct FrameEntry: Hashable, Sendable {
    /// The limit of each text. A longer one ends with an ellipsis.
    public static let maxTextBytes = 96
    /// The `program` of a call that a playground's own console has made.
    public static let consoleName = "this console"

    public var index: UInt64
    /// "put", "delete", "txn", "lease grant", "new leader", "membership change" and so on.
    public var operation: String
    /// The first key of a put, a deletion or a transaction. Empty for other entries.
    @Masked public var key: String
    /// The node that received the call and has to answer it. `.none`: the cluster made the entry itself.
    public var proposer: MemberID
    /// The call still waits for its answer on the reporting node. Only the proposer can report this.
    public var isAwaited: Bool
    /// The name of the program that waits. Empty if it is not known.
    @Masked public var program: String

    public init(
        index: UInt64, operation: String, key: String = "", proposer: MemberID = .none, isAwaited: Bool = false,
        program: String = ""
    ) {
        self.index = index
        self.operation = operation
        self.key = key
        self.proposer = proposer
        self.isAwaited = isAwaited
        self.program = program
    }
}
