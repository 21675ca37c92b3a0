import Base
import QuarterdeckFrames
import QuarterdeckLedger
import QuarterdeckWire
import Raft
import Replica

// From the cores' types to those of a frame.

extension NodeFrame {
    mutating func show(_ outline: ConsensusOutline, of replica: Replica, at now: Instant) {
        role =
            switch outline.role {
            case .follower: replica.isLearner ? .learner : .follower
            case .preCandidate: .preCandidate
            case .candidate: .candidate
            case .leader: .leader
            }
        (term, vote, leader) = (outline.hardState.term, outline.hardState.vote, outline.leader)
        (lastIndex, commit, durable) = (outline.last.index.rawValue, outline.commit.rawValue, outline.durable.rawValue)
        timer = outline.electionDeadline.map { deadline in
            let left = max(0, (deadline - now).microseconds)
            return Timer(leftMicroseconds: left, lengthMicroseconds: max(left, outline.electionSpan.microseconds))
        }
        runs = replica.termStarts(limit: Self.maxRuns).map { Run(first: $0.index.rawValue, term: $0.term) }
    }
}

extension FrameEntry {
    /// Only the key of a request on keys is read. Other commands may have names and hashes of passwords.
    init(_ entry: Entry) {
        self.init(index: entry.index.rawValue, operation: entry.kind == .empty ? "new leader" : "membership change")
        guard entry.kind == .command else { return }
        operation = "unknown command"
        guard let (kind, proposer, bodyStart) = entry.commandOutline else { return }
        (operation, self.proposer) = (kind.title, proposer)
        let methods: [Command.Kind: MethodID] = [.put: .put, .deleteRange: .deleteRange, .txn: .txn]
        guard let method = methods[kind] else { return }
        let bytes = entry.payload[bodyStart...].withUnsafeBytes { ClientLedger.key(of: method, request: $0) }
        key = Self.short(String(decoding: bytes, as: UTF8.self))
    }
}

extension Command.Kind {
    fileprivate var title: String {
        switch self {
        case .put: "put"
        case .deleteRange: "delete"
        case .txn: "txn"
        case .compaction: "compaction"
        case .leaseGrant: "lease grant"
        case .leaseRevoke: "lease revoke"
        case .leaseExpire: "lease expiry"
        case .leaseCheckpoint: "lease checkpoint"
        case .alarm: "alarm call"
        case .memberAttributes: "name of a member"
        case .stateCheck: "state check"
        case .downgrade: "downgrade"
        case .authenticate: "login"
        case .authEnable, .authDisable: "auth switch"
        case .userAdd, .userDelete, .userChangePassword, .userGrantRole, .userRevokeRole: "change of a user"
        case .roleAdd, .roleDelete, .roleGrantPermission, .roleRevokePermission: "change of a role"
        }
    }
}

extension Message {
    var concernsElection: Bool {
        switch body {
        case .requestVote, .voteReply, .timeoutNow: true
        default: false
        }
    }
}

extension FrameMessage {
    init(_ message: Message, isLost: Bool = false) {
        self.init(from: message.from, to: message.to, term: message.term, kind: Kind(message.body), isLost: isLost)
    }
}

extension FrameMessage.Kind {
    fileprivate init(_ body: Message.Body) {
        self =
            switch body {
            case .requestVote(let last, let isPreVote, _):
                .voteRequest(isPreVote: isPreVote, lastIndex: last.index.rawValue, lastTerm: last.term)
            case .voteReply(let isGranted, let isPreVote, let refusal):
                .voteReply(isPreVote: isPreVote, refusal: isGranted ? nil : .init(refusal ?? .staleTerm))
            case .append(let previous, let entries, let commit):
                .append(after: previous.index.rawValue, count: entries.count, commit: commit.rawValue)
            case .appendAccepted(let match): .appendAccepted(through: match.rawValue)
            case .appendRejected(let rejected, _): .appendRejected(at: rejected.rawValue)
            case .heartbeat(let commit, _): .heartbeat(commit: commit.rawValue)
            case .heartbeatReply: .heartbeatReply
            case .snapshotReply: .snapshotReply
            case .timeoutNow: .timeoutNow
            case .requestReadIndex: .readRequest
            case .readIndexReply, .readIndexRefused: .readReply
            case .forward(_, _, let payloads): .forward(count: payloads.count)
            case .forwardTaken: .forwardReply
            }
    }
}

extension FrameMessage.Refusal {
    fileprivate init(_ refusal: VoteRefusal) {
        self =
            switch refusal {
            case .staleTerm: .staleTerm
            case .alreadyVoted: .alreadyVoted
            case .logBehind: .logBehind
            case .leaderIsFresh: .leaderIsFresh
            case .notVoter: .notVoter
            }
    }
}
