import Base
import DequeModule
import QuarterdeckAuth
import Raft
import Store

// What a replica keeps besides the cluster's state, by who looks after it.
extension Replica {
    /// Commands given to consensus and not applied yet.
    struct Proposals {
        /// By number. Looked up, and sorted before any walk.
        var pending: [UInt64: PendingProposal] = [:]
        /// In order of arrival; numbers that are no longer in `pending` are skipped.
        var deadlines = Deque<(deadline: Instant, number: UInt64)>()
        /// Numbers of commands that no leader has been given yet, oldest first.
        var unproposed: [UInt64] = []
        var unproposedBytes = 0
        /// About the memory of `pending`.
        private(set) var pendingBytes = 0
        var nextNumber: UInt64
        /// Tokens of proposals, so that a cancelled client's entry is forgotten.
        var numberOfToken: [RequestToken: UInt64] = [:]

        mutating func add(_ number: UInt64, _ proposal: PendingProposal) {
            pending[number] = proposal
            pendingBytes += proposal.heldBytes
            if let token = proposal.token { numberOfToken[token] = number }
            unproposed.append(number)
            unproposedBytes += proposal.payload.count
        }

        mutating func remove(_ number: UInt64) -> PendingProposal? {
            guard let proposal = pending.removeValue(forKey: number) else { return nil }
            pendingBytes -= proposal.heldBytes
            if let token = proposal.token { numberOfToken.removeValue(forKey: token) }
            return proposal
        }
    }

    /// What requests that wait say of their sender; nothing for those that say nothing. Looked up only.
    struct Callers {
        var ofRequests: [RequestToken: Credential] = [:]
        /// For as long as the watch stream is open.
        var ofStreams: [WatchStreamID: WatchCaller] = [:]
    }

    /// Reads, from their arrival until their index is applied.
    struct Reads {
        /// Since the last flush.
        var arrived: [RequestToken] = []
        var questions: [Question] = []
        /// By the id given to consensus, oldest first.
        var batches = Deque<ReadBatch>()
        var nextID: UInt64 = 1
        var local: [RequestToken] = []
        /// Wait until the backend holds what was applied when they came.
        var durable: [(token: RequestToken, applied: LogIndex)] = []
    }

    /// What this member knows of who leads, and what waits for a leader.
    struct Leadership {
        var absentSince: Instant?
        /// No leader is known for three election timeouts: whoever asks for one ("hasleader") is refused. An election is shorter than that.
        var isAbsent = false
        /// When a leader was last seen to change, to explain a timeout.
        var lastChange: Instant?
        var nextCheck: Instant
        /// Commands or reads given to an earlier leader wait to be given to the present one.
        var mustAskAgain = false
        /// The streams that need a leader, each with its place in the order of opening. Sorted before any walk.
        var streams: [WatchStreamID: Int] = [:]
        var openedStreams = 0
        /// That only a leader can answer and that wait for one, or for the leader's answer.
        var questions: [UInt64: LeaderQuestion] = [:]
        /// No question's deadline is earlier.
        var questionsDue = Instant.distantFuture
        var moves: [LeadershipMove] = []

        mutating func add(_ stream: WatchStreamID) {
            openedStreams += 1
            streams[stream] = openedStreams
        }
    }

    /// What a leader does for leases.
    struct LeaseDuties {
        /// When the next lease is due, on a promoted leader.
        var nextExpiry: Instant?
        /// Leases are due, and whether this member still leads is being asked.
        var isConfirmingExpiries = false
        /// Keepalives of leases whose revoke is proposed and not applied yet.
        var renewalsBehindRevoke: [(lease: LeaseID, asker: Asker)] = []
        /// Keepalives of leases whose checkpoint is being taken back.
        var renewalsBehindCheckpoint: [(lease: LeaseID, ttlSeconds: Int64, asker: Asker)] = []
        /// Leases whose checkpoint is proposed and not applied yet.
        var checkpointed: Set<LeaseID> = []
        /// Leases that this round of checkpoints has still to look at, the next one last.
        var toCheckpoint: [LeaseID] = []
        var nextCheckpoint: Instant = .zero
        /// Until then, a lease ends only when it has been due for `span`.
        var grace: (span: TimeSpan, until: Instant) = (.zero, .zero)
        /// The requests that wait for the list of all leases.
        var listers: [(token: RequestToken, caller: Caller?)] = []
        /// The steps that requests for the keys of leases have taken in this turn.
        var steps = 0
    }

    /// Requests to change the membership.
    struct MembershipChanges {
        /// Whose client waits here, oldest first.
        var pending: [PendingChange] = []
        /// Leader: those that wait for their turn, the one that is in the log and not applied yet, and those taken in this term.
        var queued: [QueuedChange] = []
        var open: QueuedChange?
        var taken = Deque<(asker: MemberID, number: UInt64)>()
        /// Leader: the probe for a new voter that has caught up.
        var admission: ContactProbe?
        /// When this member may tell its attributes again.
        var nextPublish: Instant = .zero
    }

    /// What the backend and the log hold, and what they have still to be given.
    struct DiskState {
        /// What the backend holds durably.
        var written: LogIndex
        var size: BackendSize
        var commitInFlight: (token: BackendCommitToken, storeToken: BatchToken?, applied: LogIndex)?
        /// The keys and values that it writes.
        var bytesInFlight = 0
        var nextToken: UInt64 = 1
        var dirtySince: Instant?
        /// Changes of the small tables that the next backend commit carries.
        var smallChanges = BackendBatch()
        /// Compactions whose client waits until they are done on disk.
        var compactions: [(token: RequestToken, answer: [UInt8])] = []
        /// The cost of all entries that this process has applied, and its values at `written`, at the start of the
        /// latest commit, and at `compactedThrough`.
        var appliedLogBytes = 0
        var writtenLogBytes = 0
        var takenLogBytes = 0
        var compactedLogBytes = 0
        var compactedThrough: LogIndex
    }

    /// This member's alarm that the quota is used up.
    struct SpaceAlarm {
        /// The alarm is on its way until then at the latest; a command that found no leader is lost.
        var raisedUntil: Instant = .zero
        /// The store was nearly full, and what follows from there being room again is not done yet.
        var wasNearlyFull = false
        /// When the alarm may be taken back, or be asked about again.
        var nextEnd: Instant = .zero
    }

    /// The comparison of this member's state with the others'.
    struct StateChecks {
        var comparison: StateComparison
        /// The last applied entry that asks for a check, and when the first of those not covered by one was applied.
        var lastUnchecked = LogIndex.zero
        var uncheckedSince: Instant?
        /// What this member's latest proposed check covers, as leader.
        var proposed = LogIndex.zero
        /// This member's own hash, not told to the others yet.
        var dueReport: StateCheck?
    }

    // MARK: What waits

    struct PendingProposal {
        var token: RequestToken?
        var payload: [UInt8]
        /// The term in which consensus was given the command.
        var term: Term
        var startedAt: Instant
        var deadline: Instant
        /// Lets the command be proposed again when the auth revision has moved under it.
        var credential = Credential.none
        /// Its client has given up, so it is not proposed again.
        var isAbandoned = false

        var heldBytes: Int { 512 + payload.count }
    }

    struct ReadBatch {
        var id: ReadID
        var tokens: [RequestToken]
        var questions: [Question]
        var deadline: Instant
        /// nil until consensus has named the index.
        var index: LogIndex?
        /// Refused for want of a leader: asked again when there is one.
        var waitsForLeader = false
        /// Its renewals were offered to `mayRenewEarly`.
        var hasTriedRenewals = false
    }

    /// What a read round answers besides plain reads.
    enum Question {
        case renew(LeaseID, Asker)
        case leaseState(LeaseID, wantsKeys: Bool, Asker)
        /// This member adds the keys of a lease to the leader's answer to the `LeaderQuestion` with this number.
        case leaseKeys(number: UInt64)
        /// The caller of the `LeaderQuestion` with this number is judged again, before its renewal is sent again.
        case renewal(number: UInt64)
        /// The caller of the `PendingChange` with this number is judged again, before a leader gets the change.
        case change(number: UInt64)
        /// A request that is judged behind the round, such as one whose token this member may not have applied yet.
        case request(RequestToken, Request, Credential)
        /// A stream whose watchers wait for the same.
        case stream(WatchStreamID)
        /// This leader's own: whether it may let leases end that were due by then.
        case expiries(dueBy: Instant)
        var clientToken: RequestToken? {
            switch self {
            case .renew(_, .client(let token, _)), .leaseState(_, _, .client(let token, _)), .request(let token, _, _):
                token
            case .renew(_, .peer), .leaseState(_, _, .peer), .leaseKeys, .renewal, .change, .stream, .expiries: nil
            }
        }
    }

    enum Asker {
        case client(RequestToken, Caller?)
        case peer(MemberID, number: UInt64)

        var token: RequestToken? { if case .client(let token, _) = self { token } else { nil } }
    }

    struct LeaderQuestion {
        var token: RequestToken
        var caller: Caller?
        var lease: LeaseID
        /// nil: a renewal.
        var wantsKeys: Bool?
        var askedLeader: MemberID
        var askedTerm = Term.zero
        /// Asked before the last look at those that wait.
        var isOld = false
        /// The read that makes this member's keys current is under way.
        var waitsForKeys = false
        /// The leader's answer, if it has come before that read.
        var state: LeaseState?
        var deadline: Instant
    }

    struct LeadershipMove {
        var token: RequestToken
        var target: MemberID
        var deadline: Instant
    }
}
