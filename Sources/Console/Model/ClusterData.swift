import Base

/// The writes that this console allows.
public enum WriteMode: Hashable, Codable, Sendable {
    case readWrite
    /// Each write asks for one more confirmation than usual (the default for attached clusters).
    case ask
    /// Actions with capital letters are disabled.
    case readOnly
}

/// The console's connection to the cluster.
public enum ConnectionState: Hashable, Codable, Sendable {
    case connecting
    case connected
    /// No endpoint answers. `reason` is one short line.
    case lost(since: Moment, reason: String)
    /// The cluster answers, but does not accept the login.
    case refused(since: Moment, reason: String)

    /// The reason of `lost` if a learner answers. It refuses the list of members, so nothing else can be asked.
    package static let onlyLearner = "only a learner does, and it does not list the members"

    /// The reason of `lost` if a process responds only to calls that need no disk.
    package static let blocked = "etcd runs, but is blocked"

    /// A clause for the reason of `lost`.
    package static func silence(_ reason: String) -> String {
        "no \(reason == onlyLearner ? "voter" : "endpoint") answers: \(reason)"
    }
}

/// The last known state of a member. Figures that the source does not report are nil and drawn as "—".
public struct MemberState: Hashable, Codable, Sendable {
    public enum Role: String, Hashable, Codable, Sendable {
        case leader, follower, preCandidate, candidate, learner, unknown

        public init(_ role: ObservedRole) {
            self =
                switch role {
                case .follower: .follower
                case .preCandidate: .preCandidate
                case .candidate: .candidate
                case .leader: .leader
                case .learner: .learner
                }
        }
    }

    /// Member ID, which etcd prints in hexadecimal.
    public var id: MemberID
    public var name: String
    /// Client address as shown: `127.0.0.1:2379`.
    public var endpoint: String
    public var role: Role
    package var presence: Presence
    public var term: Term?
    public var commit: UInt64?
    public var applied: UInt64?
    /// Last index in the member's log. nil: not reported (real etcd).
    public var lastIndex: UInt64?
    public var dbSizeBytes: Int64?
    public var dbSizeInUseBytes: Int64?
    /// The version of etcd. Our own nodes report the one whose API they follow.
    public var version: String?
    /// The release of Quarterdeck that it runs. nil: real etcd, or neither its metrics nor a peer's were read.
    package var release: String?
    /// Round trip of the last status request, microseconds.
    public var latencyMicroseconds: Int?
    /// 99th percentile of the log's fsync, microseconds (own nodes and /metrics).
    public var fsyncMicroseconds: Int?
    /// When the member started, if known.
    public var startedAt: Moment?
    /// When these figures were read. Figures older than three periods are drawn dimmed.
    public var sampledAt: Moment?
    /// Committed entries that this member has not applied, by the highest commit index known when `applied` was read.
    public var lag: UInt64?
    /// Whether `fsyncMicroseconds` is an upper bound of the server's own buckets, so that the real value may be lower.
    public var isFsyncBound: Bool?
    /// Whether the member reports a leader, which may be itself. nil: not reported.
    public var hearsLeader: Bool?
    /// The server's reason for refusing to report its figures, though it answers.
    public var refusal: String?
    /// The addresses for its peers, and those that it advertises to clients: none until it has started. nil: not reported.
    public var peerURLs: [String]?
    public var clientURLs: [String]?
    /// The limit of its database size.
    public var quotaBytes: Int64?
    /// True for Quarterdeck's engine: its quota limits the bytes in use. nil: it limits the file, as in etcd.
    public var isQuotaOnUsedBytes: Bool?
    /// The errors that it reports, in its own words.
    public var errors: [String]?
    public var clock: ClockOffset?
    /// Its connections to the other members, from its own metrics. nil: they were not read.
    public var peers: [PeerContact]?
    /// nil: its log is not followed or has no such line, or the member has run since.
    package var fatalLine: FatalLine?
    /// nil: its log is not followed, or shows none.
    package var loggedTrouble: LoggedTrouble?
    /// When it logged that it is shutting down. nil: it has not, or has started since.
    package var stopSignalAt: Moment?
    /// When its process last responded to a call without the disk, while Status did not. nil: Status has responded since.
    package var liveAt: Moment?
    /// Since it last responded. true: its port refused a probe after a peer had reported their connection. false: a
    /// peer has lost that connection, so a later one is that of a new process.
    package var refusesWhileLinked: Bool?
    /// When a poll last timed out behind this console's own traffic. nil: the member has responded since.
    package var queuedAt: Moment?

    private enum CodingKeys: String, CodingKey {
        case id, name, endpoint, role, presence = "health", term, commit, applied, lastIndex, dbSizeBytes
        case dbSizeInUseBytes, version, release, latencyMicroseconds, fsyncMicroseconds, startedAt, sampledAt, lag
        case isFsyncBound, hearsLeader, refusal, peerURLs, clientURLs, quotaBytes, isQuotaOnUsedBytes, errors, clock
        case peers, fatalLine, loggedTrouble, stopSignalAt, liveAt, queuedAt, refusesWhileLinked
    }

    package init(id: MemberID, name: String, endpoint: String, role: Role = .unknown, presence: Presence = .starting) {
        self.id = id
        self.name = name
        self.endpoint = endpoint
        self.role = role
        self.presence = presence
    }

    package var latency: TimeSpan? {
        get { latencyMicroseconds.map { .microseconds(Int64($0)) } }
        set { latencyMicroseconds = newValue.map { Int($0.microseconds) } }
    }

    /// Its last probe has succeeded, or this console runs it. Its figures are current then.
    public var isUp: Bool { presence.state == .answers || presence.state == .cutOff || presence.state == .paused }
    public var isSilent: Bool { presence.state == .unknown }
    /// By this console.
    package var isPaused: Bool { presence.state == .paused }
    package var isCutOff: Bool { presence.state == .cutOff }
    /// A member that was added and never ran has not published any client URLs.
    public var hasStarted: Bool { clientURLs != [] }
}

/// The connection between two members, as the metrics of one of them report it.
public struct PeerContact: Hashable, Codable, Sendable {
    /// The other member.
    public var id: MemberID
    /// nil: not reported.
    public var isConnected: Bool?
    /// For how long nothing has arrived from it. 0: data arrived since the reading before. nil: not measured yet.
    public var quietMilliseconds: Int64?
    /// When the reading before was made. The data that count as new may have arrived at any time since. nil: not recorded.
    public var comparedWith: Moment?
    public var at: Moment

    package var quietTime: TimeSpan? {
        get { quietMilliseconds.map(TimeSpan.milliseconds) }
        set { quietMilliseconds = newValue?.milliseconds }
    }

    public init(id: MemberID, isConnected: Bool?, quietMilliseconds: Int64?, comparedWith: Moment? = nil, at: Moment) {
        self.id = id
        self.isConnected = isConnected
        self.quietMilliseconds = quietMilliseconds
        self.comparedWith = comparedWith
        self.at = at
    }
}

/// How far a member's clock is ahead of the console's.
public struct ClockOffset: Hashable, Codable, Sendable {
    public var milliseconds: Int64
    /// It may be as much more or less.
    public var toleranceMilliseconds: Int64

    package var ahead: TimeSpan { .milliseconds(milliseconds) }
    package var tolerance: TimeSpan { .milliseconds(toleranceMilliseconds) }

    public init(milliseconds: Int64, toleranceMilliseconds: Int64) {
        self.milliseconds = milliseconds
        self.toleranceMilliseconds = toleranceMilliseconds
    }
}

/// The last known state of the whole cluster. The runtime sends a new one after each change (`DataEvent.cluster`).
public struct ClusterState: Hashable, Codable, Sendable {
    public enum Kind: String, Hashable, Codable, Sendable { case playground, attached }

    public struct Alarm: Hashable, Codable, Sendable {
        public var member: String
        /// `NOSPACE` or `CORRUPT`.
        public var kind: String
        /// The member that raised it. 0: the servers do not know.
        public var id: MemberID?

        public init(member: String, kind: String, id: MemberID? = nil) {
            self.member = member
            self.kind = kind
            self.id = id
        }
    }

    public var name: String
    public var kind: Kind
    public var mode: WriteMode
    public var connection: ConnectionState
    /// For the header at large sizes: `quarterdeck 0.1`, `etcd 3.5.16`.
    public var serverVersion: String?
    /// The engine of a playground's nodes, unless they run in this program's own process: `processes`, `etcd 3.5.16`.
    public var engine: String?
    /// In the order to show; keep it stable.
    public var members: [MemberState]
    public var alarms: [Alarm]
    /// The newest revision that is known.
    public var revision: Revision?
    public var compactRevision: Revision?
    /// Total number of keys, if known.
    public var keyCount: Int64?
    /// True if the members are our own nodes and push their Raft state (exact elections). False if the console polls them.
    public var isPushed: Bool
    /// The runtime's polling period. Older figures are stale.
    public var periodMilliseconds: Int64
    /// The reason why no member's `/metrics` can be read. nil: one can, or none was tried yet.
    public var metricsFailure: String?
    /// The colour of a named cluster.
    public var colour: ClusterColour?
    /// The path of a snapshot file whose keys are shown in place of a cluster's.
    public var file: String?
    /// Set if `file` is a member's data directory, once that has been read.
    package var rescue: RescueNotice?
    /// nil: `quarterdeck backup` has not run from here for this cluster.
    public var backup: BackupState?
    /// The directory in which a playground keeps its data after its end. nil: they are deleted, or it is not a playground.
    public var keptDirectory: String?
    /// true: a playground of another process, which continues after this console.
    package var isGuest: Bool?
    /// Changes when the store was restored or replaced, so that terms and revisions may repeat. nil: it never was.
    package var historyNumber: Int?
    /// When the newest leader won. nil: this console has not seen an election.
    package var electedAt: Moment?
    /// nil: no observer runs, as in a simulation or a recording of an earlier version.
    package var checks: ClusterChecks?
    /// The problems that metrics over time show. nil: not assessed, as in a recording of an earlier version.
    package var metricAlerts: [Alert]?
    /// nil: the console knows the cluster only by its endpoints.
    package var survey: Survey?
    /// nil: all members that respond are of one cluster.
    package var split: ClusterSplit?
    /// The TLS settings of this console, for the etcdctl lines that it shows. nil: it does not use TLS.
    package var tls: ClientTLS?
    /// The user of this console, for the same lines. nil: it does not log in with a password.
    package var user: String?

    public init(name: String, kind: Kind, mode: WriteMode = .readWrite, connection: ConnectionState = .connecting, members: [MemberState] = []) {
        self.name = name
        self.kind = kind
        self.mode = mode
        self.connection = connection
        self.members = members
        alarms = []
        isPushed = kind == .playground
        periodMilliseconds = 1000
    }
}

/// The files with which a client connects. nil: the system's authorities, or no certificate.
package struct ClientTLS: Hashable, Codable, Sendable {
    package var authority: String?
    package var certificate: String?
    package var key: String?
    package var skipsVerification: Bool?

    package init(authority: String?, certificate: String?, key: String?, skipsVerification: Bool? = nil) {
        self.skipsVerification = skipsVerification
        (self.authority, self.certificate, self.key) = (authority, certificate, key)
    }
}

/// One line of the Events panel. Sending the same `id` again replaces the line, for example when the first commit after an election arrives later.
public struct ClusterEvent: Hashable, Codable, Sendable {
    public enum Kind: Hashable, Codable, Sendable {
        /// The two numbers repeat `ElectionRecord.outage`: the middle of its bounds, and half of their distance.
        case elected(leader: String, previous: String?, fromTerm: Term?, term: Term, unavailableMilliseconds: Int64?, toleranceMilliseconds: Int64?)
        case leaderLost(previous: String, term: Term)
        case campaign(member: String, term: Term, isPreVote: Bool)
        case memberDown(member: String, reason: String, byYou: Bool, wasLeader: Bool)
        case memberUp(member: String, afterMilliseconds: Int64?)
        /// It does not answer here any more. Whether it runs is not known.
        case memberUnreachable(member: String, reason: String, wasLeader: Bool)
        case memberReachable(member: String, afterMilliseconds: Int64)
        case paused(member: String)
        case resumed(member: String)
        case isolated(member: String)
        case rejoined(member: String)
        case transferRequested(from: String?, to: String)
        case alarm(member: String, kind: String, isRaised: Bool)
        case compacted(revision: Revision)
        case leaseExpired(lease: LeaseID, keys: Int)
        case workload(isOn: Bool)
        /// A fault other than those above was enabled or has ended. Both carry a line for people: "n5 disk: fsync +20 ms".
        case faultOn(String)
        case faultOff(String)
        /// Any other fact: connection changes of the console, defragmentation ...
        case note(String, isBad: Bool)
    }

    /// 0: the event is final, and no recording has it.
    public var id: UInt64
    public var at: Moment
    public var kind: Kind
    /// The record behind `.elected`. nil in recordings of earlier versions.
    package var election: ElectionRecord?

    public init(id: UInt64, at: Moment, kind: Kind) {
        self.id = id
        self.at = at
        self.kind = kind
    }
}

/// A version of a key in the History panel.
public struct KeyVersion: Hashable, Sendable {
    public var revision: Revision
    /// 0 for a tombstone.
    public var version: Int64
    public var value: [UInt8]
    public var lease: LeaseID
    /// When it was written, if known: from the log of our own nodes, or because this console saw the write.
    public var at: Moment?

    public init(revision: Revision, version: Int64, value: [UInt8], lease: LeaseID = 0, at: Moment? = nil) {
        self.revision = revision
        self.version = version
        self.value = value
        self.lease = lease
        self.at = at
    }
}

/// The keys that a watch covers.
public enum WatchTarget: Hashable, Sendable {
    case key(Key)
    /// An empty prefix is every key.
    case prefix(Key)
    /// The keys below `prefix` that pass this text of the filter language.
    case pattern(String, prefix: Key)

    public var bytes: Key {
        switch self {
        case .key(let key), .prefix(let key), .pattern(_, let key): key
        }
    }
}

/// The figures of a live lease.
public struct LeaseState: Hashable, Sendable {
    public var id: LeaseID
    public var grantedSeconds: Int64
    /// Seconds left at `sampledAt`. Negative: the lease has ended.
    public var leftSeconds: Int64
    public var sampledAt: Moment

    public init(id: LeaseID, grantedSeconds: Int64, leftSeconds: Int64, sampledAt: Moment) {
        self.id = id
        self.grantedSeconds = grantedSeconds
        self.leftSeconds = leftSeconds
        self.sampledAt = sampledAt
    }
}
