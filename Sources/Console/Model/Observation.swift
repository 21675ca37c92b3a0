import Base
import Client
import QuarterdeckLedger

/// A consensus event of a node, with the time at which it happened. Our own nodes report it
/// (`quarterdeck.v1.Observer`), and etcd logs it. The console never guesses one.
/// `ObservedEvent` has the member's own time, and not the member.
public struct RaftEvent: Hashable, Codable, Sendable {
    public var node: MemberID
    /// Wall clock, microseconds since 1970, corrected for a clock fault of the node.
    public var atMicroseconds: Int64
    /// The term the event belongs to.
    public var term: Term
    /// nil: events were dropped because the observer did not keep up.
    public var kind: ObservedEvent.Kind?
    /// How many were dropped.
    public var missed = 0
    /// nil: the node has reported it.
    package var origin: Origin?

    /// The line of etcd's log that an event was read from.
    package struct Origin: Hashable, Sendable {
        /// By the log's own clock.
        package var writtenAt: Moment
        package var hasWholeSeconds = false
        package var lacksZone = false
        /// The log is that of our own engine, which also pushes its events to a console.
        package var isOwnEngine = false
        /// The member that logged it, if that is not `node`.
        package var witness: MemberID?
        /// The leader that the line names as the previous one.
        package var formerLeader: MemberID?

        package init(writtenAt: Moment) { self.writtenAt = writtenAt }
    }

    public init(node: MemberID, atMicroseconds: Int64, term: Term, kind: ObservedEvent.Kind?, missed: Int = 0) {
        self.node = node
        self.atMicroseconds = atMicroseconds
        self.term = term
        self.kind = kind
        self.missed = missed
    }

    public var at: Moment {
        get { Moment(microseconds: atMicroseconds) }
        set { atMicroseconds = newValue.microseconds }
    }
}

/// The consensus state of a node at one time. Only our own nodes report it.
public struct NodeSample: Hashable, Codable, Sendable {
    public struct Peer: Hashable, Codable, Sendable {
        public enum Phase: String, Hashable, Codable, Sendable { case probe, replicate, snapshot }
        public var id: MemberID
        public var phase: Phase
        public var match: UInt64
        public var next: UInt64
        public var inFlightMessages: Int
        public var inFlightBytes: Int
        /// Round trip of the last heartbeat or append, microseconds; nil when none was measured.
        public var roundTripMicroseconds: Int?
        public var isActive: Bool
    }

    public var node: MemberID
    public var atMicroseconds: Int64
    public var role: MemberState.Role
    public var term: Term
    /// 0: has not voted in this term.
    public var vote: MemberID = 0
    /// 0: none known.
    public var leader: MemberID = 0
    public var commit: UInt64 = 0
    public var applied: UInt64 = 0
    public var lastIndex: UInt64 = 0
    /// Last index that is durable on this node.
    public var durable: UInt64 = 0
    /// Until the election timer fires; nil for a leader.
    public var timerLeftMicroseconds: Int64?
    /// The whole length of the timer that is running now.
    public var timerLengthMicroseconds: Int64?
    public var uncommittedBytes = 0
    /// Entries committed, not applied.
    public var unapplied = 0
    /// Log batches that wait for the disk thread or are being written.
    public var diskQueue = 0
    /// Requests that wait for a leader, a read round or their commit.
    public var pendingRequests = 0
    /// Only at the leader.
    public var peers: [Peer] = []
    /// Time requests spent in each stage since the sample before.
    public var stages: [StageLatency] = []
    /// nil: not reported, or not recorded.
    public var memory: Memory?
    /// The slowest writes and reads since the sample before. nil: none, or not recorded.
    package var ways: [ObservedWay]?
    /// From the confirmation of each read until its answer, since the sample before.
    package var reading: LatencyHistogram?

    package var at: Moment { Moment(microseconds: atMicroseconds) }
    package var timerLeft: TimeSpan? { timerLeftMicroseconds.map(TimeSpan.microseconds) }
    package var timerLength: TimeSpan? { timerLengthMicroseconds.map(TimeSpan.microseconds) }

    /// The memory budget of a node's queues and buffers.
    public struct Memory: Hashable, Codable, Sendable {
        public var budgetBytes: Int
        public var usedBytes: Int
        /// The uses that have reached their part, as `/metrics` names them.
        public var fullUses: [String]
    }
}

/// The time that requests spent in one stage, as a histogram with logarithmic buckets.
public struct StageLatency: Hashable, Codable, Sendable {
    public enum Stage: String, CaseIterable, Hashable, Codable, Sendable {
        /// From the client's event loop until the consensus thread takes the request.
        case queue
        /// Log write and fsync on this node.
        case logWrite
        /// From sending an entry to a follower until its acknowledgement.
        case replicate
        /// From the proposal until a quorum has it.
        case quorumWait
        case apply
        case backendCommit
    }

    public var stage: Stage
    public var histogram: LatencyHistogram
}

extension NodeSample {
    package init(_ state: ObservedState, node: MemberID, correction: Int64) {
        self.init(
            node: node, atMicroseconds: state.time.wallMicroseconds.clamped(to: Bounds.microseconds) + correction,
            role: MemberState.Role(state.role), term: state.term, vote: state.vote, leader: state.leader,
            commit: state.commit.rawValue, applied: state.applied.rawValue, lastIndex: state.last.rawValue,
            durable: state.durable.rawValue, timerLeftMicroseconds: state.timerLeft.map { $0.nanoseconds / 1_000 },
            timerLengthMicroseconds: state.timerLength.map { $0.nanoseconds / 1_000 },
            uncommittedBytes: state.uncommittedBytes, unapplied: state.unappliedEntries, diskQueue: state.diskQueue,
            pendingRequests: state.pendingRequests, peers: state.peers.map(Peer.init),
            stages: state.stages.map(StageLatency.init))
        memory = state.memory.map {
            Memory(budgetBytes: $0.budgetBytes, usedBytes: $0.usedBytes, fullUses: $0.fullUses)
        }
        ways = state.ways.isEmpty ? nil : state.ways
        reading = state.reading.map { StageLatency($0).histogram }
        self = bounded
    }
}

extension NodeSample.Peer {
    init(_ peer: ObservedState.Peer) {
        let phase: Phase = switch peer.phase {
        case .probe: .probe
        case .replicate: .replicate
        case .snapshot: .snapshot
        }
        self.init(
            id: peer.id, phase: phase, match: peer.match.rawValue, next: peer.next.rawValue,
            inFlightMessages: peer.inFlightMessages, inFlightBytes: peer.inFlightBytes,
            roundTripMicroseconds: peer.roundTrip.map { Int($0.nanoseconds / 1_000) }, isActive: peer.isActive)
    }
}

extension StageLatency {
    init(_ latency: ObservedState.StageLatency) {
        let stage: Stage = switch latency.stage {
        case .queue: .queue
        case .logWrite: .logWrite
        case .replicate: .replicate
        case .quorumWait: .quorumWait
        case .apply: .apply
        case .backendCommit: .backendCommit
        }
        // The service uses the buckets of `fineBounds`.
        var histogram = LatencyHistogram()
        let last = histogram.boundsMicroseconds.count
        histogram.add(pairs: latency.buckets.flatMap { [$0.0.clamped(to: 0...last), $0.1] })
        histogram.sumMicroseconds = latency.sumMicroseconds
        self.init(stage: stage, histogram: histogram.bounded)
    }
}

/// One write of the canary, which makes a small put many times a second to measure the latency and outages that clients experience.
public struct CanaryWrite: Hashable, Codable, Sendable {
    public enum Outcome: String, Hashable, Codable, Sendable {
        case acknowledged
        /// Acknowledged after the client library tried again.
        case retried
        /// An error, or no answer in time. The write may have been carried out.
        case failed
    }

    public var dueMicroseconds: Int64
    public var tookMicroseconds: Int64
    public var outcome: Outcome
    /// 0 unless acknowledged.
    public var revision: Revision

    package var dueAt: Moment { Moment(microseconds: dueMicroseconds) }
    package var endedAt: Moment { Moment(microseconds: dueMicroseconds + tookMicroseconds) }

    public init(dueMicroseconds: Int64, tookMicroseconds: Int64, outcome: Outcome, revision: Revision = 0) {
        self.dueMicroseconds = dueMicroseconds
        self.tookMicroseconds = tookMicroseconds
        self.outcome = outcome
        self.revision = revision
    }
}

/// The result for the canary's acknowledged writes: each must appear in a watch of its key.
public struct CanaryCheck: Hashable, Codable, Sendable {
    public var acknowledged: Int
    /// Received by the watch.
    public var confirmed: Int
    /// The watch has passed their revisions without receiving them.
    public var lost: Int
    /// The revisions of lost writes, at most 20.
    public var lostRevisions: [Revision]

    public init(acknowledged: Int = 0, confirmed: Int = 0, lost: Int = 0, lostRevisions: [Revision] = []) {
        self.acknowledged = acknowledged
        self.confirmed = confirmed
        self.lost = lost
        self.lostRevisions = lostRevisions
    }
}

/// The changes of a node's `/metrics` since the last scrape, for clusters that do not push (real etcd).
public struct MetricsSample: Hashable, Codable, Sendable {
    public var node: MemberID
    public var at: Moment
    /// The time over which the counts grew.
    public var spanMilliseconds: Int64
    public var walFsync: LatencyHistogram?
    public var backendCommit: LatencyHistogram?
    public var peerRoundTrip: LatencyHistogram?
    public var proposalsCommitted: Int
    public var proposalsPending: Int
    public var proposalsFailed: Int
    public var slowApplies: Int
    public var leaderChanges: Int
    /// The limit of its database size.
    public var quotaBytes: Int64?
    /// Unary calls of clients that ended with an error of the server's: no leader, a time limit, no space. nil: none, or not recorded.
    public var failedCalls: Int?
    /// Heartbeats that it sent too late as the leader. nil: none, or not recorded.
    public var lateHeartbeats: Int?
    /// nil: not recorded.
    public var activity: MemberActivity?
    /// The whole calls that ended, by `CallKind`. nil: the member does not time them.
    package var calls: [String: LatencyHistogram]?
    /// The store's part of the calls that ended, by `CallKind`. nil: the member does not time it.
    package var storeWork: [String: LatencyHistogram]?
    /// Recordings do not have it. A recorder keeps the series that moved, as `Facts`.
    package var series: SeriesSample?
    /// Recordings do not have it.
    package var totals: StallTotals?

    private enum CodingKeys: CodingKey {
        case node, at, spanMilliseconds, walFsync, backendCommit, peerRoundTrip, proposalsCommitted, proposalsPending
        case proposalsFailed, slowApplies, leaderChanges, quotaBytes, failedCalls, lateHeartbeats, activity
        case calls, storeWork
    }

    public init(node: MemberID, at: Moment, spanMilliseconds: Int64, walFsync: LatencyHistogram? = nil, backendCommit: LatencyHistogram? = nil, peerRoundTrip: LatencyHistogram? = nil,
                proposalsCommitted: Int = 0, proposalsPending: Int = 0, proposalsFailed: Int = 0, slowApplies: Int = 0, leaderChanges: Int = 0, quotaBytes: Int64? = nil) {
        self.node = node
        self.at = at
        self.spanMilliseconds = spanMilliseconds
        self.walFsync = walFsync
        self.backendCommit = backendCommit
        self.peerRoundTrip = peerRoundTrip
        self.proposalsCommitted = proposalsCommitted
        self.proposalsPending = proposalsPending
        self.proposalsFailed = proposalsFailed
        self.slowApplies = slowApplies
        self.leaderChanges = leaderChanges
        self.quotaBytes = quotaBytes
    }
}

/// A line of a node's log, or of the console's own journal (`node` 0).
public struct LogLine: Hashable, Codable, Sendable {
    public enum Level: Int, CaseIterable, Hashable, Comparable, Codable, Sendable {
        case debug, info, warning, error, critical
        public static func < (a: Level, b: Level) -> Bool { a.rawValue < b.rawValue }
        public var label: String { ["DEBUG", "INFO", "WARN", "ERROR", "FATAL"][rawValue] }
    }

    public var at: Moment
    public var node: MemberID
    public var level: Level
    /// The part of the node: `raft`, `wal`, `process`, `journal`.
    @Masked public var part: String
    @Masked public var text: String
    /// The name of a `LogSource`; `node` is 0 then. nil: a node of the console's own, or the console itself.
    public var source: String?
    /// Set if the line is etcd's warning about a slow request.
    public var request: LoggedRequest?
    /// Set if the line is etcd's trace of a slow request.
    package var trace: LoggedTrace?
    /// Recordings have the steps among them as events.
    package var consensus: [LogEntry] = []
    /// Set in the console's note about the past of a log.
    package var coverage: LogCoverage?

    private enum CodingKeys: CodingKey { case at, node, level, part, text, source, request, trace }

    public init(at: Moment, node: MemberID, level: Level, part: String, text: String, source: String? = nil) {
        self.at = at
        self.node = node
        self.level = level
        self.part = part
        self.text = text
        self.source = source
    }

    /// The form for a recording, which has no values. The journal's etcdctl line for a write has the value.
    package var recorded: LogLine {
        guard part == "journal", text.contains("etcdctl put") || text.contains("etcdctl txn"),
            let call = text.firstRange(of: " · ")
        else { return self }
        var line = self
        line.text = String(text[..<call.lowerBound])
        return line
    }
}
