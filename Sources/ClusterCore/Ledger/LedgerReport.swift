import Base

/// The part of a ledger that a reader asks for.
public struct LedgerQuery: Hashable, Codable, Sendable {
    /// The `life` and `sequence` of the reader's last report. The answer leaves out what that one had.
    public var life = ""
    @Coded public var sequence = 0
    /// The revisions whose authors are wanted.
    public var revisions: [Coded<Revision>] = []
    /// The programs whose calls keep the beginning of their values for the next seconds.
    public var valuesOf: [Int] = []

    public init() {}
}

/// The counts of one ledger. Times are microseconds since 1970, and 0 means never.
public struct LedgerReport: Hashable, Codable, Sendable {
    /// Differs between ledgers, and between two runs of a node.
    public var life: String
    /// It is the one ledger of all nodes of a playground.
    public var isShared = false
    /// The host name of the machine.
    public var machine: String
    @Coded public var sequence = 0
    @Coded public var at: Int64 = 0
    @Coded public var since: Int64 = 0
    /// The programs that have a connection, or that have changed since the reader's last report.
    public var programs: [ProgramReport] = []
    /// The numbers of all programs. One that is missing was added to the row for the others.
    public var numbers: [Int] = []
    public var authors: [WriteAuthor] = []
    /// The last keys of locks that were deleted. nil: none, or the ledger is of an earlier version.
    public var releases: [LockRelease]?
}

/// The author and time of a revision.
public struct WriteAuthor: Hashable, Codable, Sendable {
    @Coded public var revision = Revision.zero
    @Coded public var at: Int64 = 0
    public var program: ProgramIdentity
    /// Empty if the call had no known user.
    public var user: String
}

/// The facts that distinguish a program. All texts come from clients, and may contain any character.
public struct ProgramIdentity: Hashable, Codable, Sendable {
    /// The name of its process. Empty if that is not known.
    @Masked public var name = ""
    /// 0: not known.
    @Coded public var process = 0
    /// The host that it connects from, without a port.
    public var address = ""
    /// Its `user-agent`.
    @Masked public var library = ""
    /// The common name of its certificate.
    public var certificate = ""

    public init(name: String = "", process: Int = 0, address: String = "") {
        self.name = name
        self.process = process
        self.address = address
    }
}

/// The counts of one program. A call is a unary call, a watch that it opens, or one renewal of a lease.
public struct ProgramReport: Hashable, Codable, Sendable {
    /// Stays the same for the life of the ledger.
    public var number: Int
    public var identity: ProgramIdentity
    public var users: [String] = []
    /// The processes of this name that ran one after another.
    @Coded public var runs = 1
    /// Above 0 in the row for the others: the programs that were added to it.
    @Coded public var summedPrograms = 0
    /// Its process has ended. Always false if the process is not known.
    public var hasEnded = false
    /// The reader itself, or the console of the playground.
    public var isConsole = false
    /// The members that it has a connection to.
    public var members: [MemberID] = []
    @Coded public var connections = 0
    /// All connections so far.
    @Coded public var connects = 0
    @Coded public var firstAt: Int64 = 0
    @Coded public var lastAt: Int64 = 0

    @Coded public var callCount = 0
    @Coded public var failedCount = 0
    @Coded public var receivedBytes = 0
    @Coded public var sentBytes = 0
    public var failures: [FailureCount] = []
    public var usage: [KeyUsage] = []
    /// The seconds with calls, oldest first.
    public var seconds: [SecondCount] = []
    /// The unary calls of the last 30 to 60 seconds.
    public var latency: [LatencyBucket] = []
    /// The unary calls of the complete seconds, oldest first. nil: none, or the ledger is of an earlier version.
    public var times: [CallTimes]?
    /// The start of its oldest call without an answer, if that was 100 ms ago or more.
    @Coded public var waitingSince: Int64 = 0
    /// The time at which a node or a fault closed its last connection, if it has not connected since.
    @Coded public var disconnectedAt: Int64 = 0
    public var stalls: [Stall] = []

    /// All open watches. `watches` has the first of them, and the last that have ended.
    @Coded public var watchCount = 0
    public var watches: [WatchReport] = []
    public var leases: [LeaseReport] = []
    /// It has more leases than `leases` has room for.
    public var hasMoreLeases = false
    /// Its keys that can belong to a lock. Registrations are among them.
    public var locks: [LockReport] = []
    /// Oldest first. nil: none, or the ledger is of an earlier version.
    public var lockSigns: [LockSign]?
    public var listings: [Listing] = []
    /// Since its last successful login.
    @Coded public var refusedLogins = 0
    @Coded public var refusedLoginAt: Int64 = 0

    /// Its newest calls, oldest first.
    public var calls: [CallRecord] = []
    /// Its newest failed calls. A busy program pushes them out of `calls` within milliseconds.
    public var failedCalls: [CallRecord] = []
}

public struct FailureCount: Hashable, Codable, Sendable {
    /// The row for errors that have none of their own.
    public static let others = "other errors"

    public var message: String
    @Coded public var count = 0
}

/// The calls of one operation on one prefix.
public struct KeyUsage: Hashable, Codable, Sendable {
    public var operation: String
    @Coded public var prefix = Key([])
    /// It sums the prefixes that have no row of their own.
    public var isRest = false
    @Coded public var count = 0
    @Coded public var bytes = 0
}

public struct SecondCount: Hashable, Codable, Sendable {
    /// Seconds since 1970.
    @Coded public var second = 0
    @Coded public var calls = 0
    @Coded public var failed = 0
    @Coded public var receivedBytes = 0
    @Coded public var sentBytes = 0
    @Coded public var slowestMicroseconds: Int64 = 0
    @Coded var sequence = 0
}

/// A time in which a program waited.
public struct Stall: Hashable, Codable, Sendable {
    @Coded public var from: Int64 = 0
    @Coded public var to: Int64 = 0
    /// The slow or failed calls that ended within a tenth of a second. 0: the program had no connection.
    @Coded public var calls = 0
    @Coded public var failed = 0
    /// Identifies it, since `from` and `to` grow.
    @Coded public var number = 0
    @Coded var sequence = 0
}

public struct WatchReport: Hashable, Codable, Sendable {
    @Coded public var key = Key([])
    @Coded public var rangeEnd = Key([])
    public var member: MemberID
    @Coded public var openedAt: Int64 = 0
    /// The node has sent all events up to this revision, and no fault holds them back.
    @Coded public var revision = Revision.zero
    @Coded public var events = 0
    /// The time of a write whose event has not left within half a second, and still has not.
    @Coded public var behindSince: Int64 = 0
    /// Then, the revisions from `revision` to the newest one.
    @Coded public var behindRevisions = 0
    /// The least number of events that it lacks then. nil: none, or the ledger is of an earlier version.
    public var behindEvents: Int?
    @Coded public var endedAt: Int64 = 0
    /// Empty if the program itself ended it.
    public var endReason = ""

    public var range: KeyRange { KeyRange(key: key.bytes, rangeEnd: rangeEnd.bytes) }
}

public struct LeaseReport: Hashable, Codable, Sendable {
    public enum State: String, Hashable, Codable, Sendable {
        case granted, revoked
        /// A node has answered that the lease does not exist.
        case gone
    }

    @Coded public var id = LeaseID.none
    @Coded public var ttlSeconds = 0
    /// The time of its first grant or renewal in this ledger.
    @Coded public var grantedAt: Int64 = 0
    /// The time of the grant or of the last renewal.
    @Coded public var renewedAt: Int64 = 0
    @Coded public var renewals = 0
    public var state = State.granted
    @Coded public var endedAt: Int64 = 0
    /// The first keys that the program has put with it.
    public var keys: [Coded<Key>] = []
}

/// A program's claim to a lock or an election.
public struct LockReport: Hashable, Codable, Sendable {
    public enum State: String, Hashable, Codable, Sendable {
        case waits, holds
        /// The program has put its own key, as Go's `concurrency` package does. The lowest revision holds the lock.
        case queued
    }

    @Coded public var name = Key([])
    @Coded public var key = Key([])
    @Coded public var lease = LeaseID.none
    @Coded public var revision = Revision.zero
    @Coded public var since: Int64 = 0
    public var state: State
    /// True if the key was put without a condition. Otherwise nil.
    public var isPlainPut: Bool?
    /// True if the key was put without a value. Otherwise nil.
    public var isEmpty: Bool?

    /// Its rivals try to create this same key, and have no queue.
    package var isSingleKey: Bool { key == name }
}

/// A call that is typical of a lock, and that a registration does not need.
public struct LockSign: Hashable, Codable, Sendable {
    public enum Kind: String, Hashable, Codable, Sendable {
        /// The program tried to create this key with a lease, and it existed.
        case refusal
        /// The program wrote another key on a condition about this one.
        case fence
        /// The program read the keys below this name by their age, or in the transaction that created its own.
        case queueRead = "queue-read"
    }

    public var kind: Kind
    @Coded public var key = Key([])
    /// The time of the last such call.
    @Coded public var at: Int64 = 0

    package init(_ kind: Kind, key: Key, at: Int64) {
        self.kind = kind
        self.key = key
        self.at = at
    }
}

/// The end of a lock's key.
public struct LockRelease: Hashable, Codable, Sendable {
    @Coded public var key = Key([])
    /// Of the deletion, if a watch has shown it. Otherwise 0.
    @Coded public var revision = Revision.zero
    @Coded public var at: Int64 = 0
}

/// A range that a program reads repeatedly, with large answers.
public struct Listing: Hashable, Codable, Sendable {
    @Coded public var key = Key([])
    @Coded public var rangeEnd = Key([])
    @Coded public var count = 0
    @Coded public var bytes = 0
    @Coded public var since: Int64 = 0
    @Coded public var lastAt: Int64 = 0
}

public struct CallRecord: Hashable, Codable, Sendable {
    @Coded public var sequence = 0
    /// Its start.
    @Coded public var at: Int64 = 0
    @Coded public var tookMicroseconds: Int64 = 0
    public var operation: String
    /// The first key of the call. For a lease it is the ID, and for a login the user.
    @Coded public var key = Key([])
    public var isRange = false
    public var member: MemberID
    /// Of request and answer.
    @Coded public var bytes = 0
    /// The revision that it wrote. It is known for a call without an answer if only the answer was lost.
    @Coded public var revision = Revision.zero
    /// nil: it succeeded.
    public var failure: String?
    /// True for a read that found no key. Otherwise nil.
    public var isEmpty: Bool?
    /// nil unless `LedgerQuery.valuesOf` asked for it.
    public var value: Coded<Key>?
    /// Set for a failed write that may have been carried out.
    public var doubt: WriteDoubt?
}

/// The facts with which a reader can find a write in the history of its key.
public struct WriteDoubt: Hashable, Codable, Sendable {
    /// The newest revision that the ledger knew when the call began.
    @Coded public var after = Revision.zero
    public var isDelete: Bool
    /// CRC-32C of the value. nil: the write cannot be recognized.
    public var checksum: UInt32?
}
