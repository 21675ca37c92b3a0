import Base
import QuarterdeckWire

// The Observer service of Quarterdeck's own nodes. Real etcd does not have it: the stream ends with an error that
// `isUnimplemented`.

/// What one member tells of its consensus, in one message.
public struct MemberObservation: Sendable, Hashable {
    /// The member that tells.
    public var member: MemberID
    /// Events that came before those of this update and were lost because the reader did not keep up.
    public var missed: Int
    /// In the order in which they happened.
    public var events: [ObservedEvent]
    /// As of after the events; nil when only events are told.
    public var state: ObservedState?
    /// Where a later stream goes on, so that it tells no event twice and names those that are lost.
    public var position: ObserverPosition
    /// The encoded frames of a stream of `EtcdClient.frames`.
    package var frames: [[UInt8]] = []
}

/// How far the events of a member have been read. Means nothing to another life of the member's process, which begins anew.
public struct ObserverPosition: Sendable, Hashable {
    var life: UInt64
    var sequence: UInt64
}

/// The state of a member's consensus.
public struct ObservedState: Sendable, Hashable {
    /// How far another member is, as its leader sees it.
    public struct Peer: Sendable, Hashable {
        /// `probe`: the leader finds out what the member has. `replicate`: it sends entries. `snapshot`: it sends the whole store.
        public enum Phase: Sendable, Hashable { case probe, replicate, snapshot }
        /// The other member.
        public var id: MemberID
        /// How it is being sent to.
        public var phase: Phase
        /// What it has on its disk as far as the leader knows, and what it is sent next.
        public var match: LogIndex
        /// The entry that it is sent next.
        public var next: LogIndex
        /// Messages that it has not answered.
        public var inFlightMessages: Int
        /// Size of the entries in them.
        public var inFlightBytes: Int
        /// Heard of within the election timeout.
        public var isActive: Bool
        /// Of the latest heartbeat that it answered; nil before the first.
        public var roundTrip: TimeSpan?
    }

    /// A part of a request's way.
    public enum Stage: Sendable, Hashable, CaseIterable {
        /// From the client's connection until consensus took it.
        case queue
        /// Log write and fsync.
        case logWrite
        /// From sending entries to a follower until it has them on its disk.
        case replicate
        /// From proposing until a quorum has it.
        case quorumWait
        /// From commit until applied and answered.
        case apply
        /// One commit of the store to its file.
        case backendCommit
    }

    /// How long requests spent in a stage since the state before.
    public struct StageLatency: Sendable, Hashable {
        /// The part of the way.
        public var stage: Stage
        /// Those of the buckets that hold something, ascending. Bucket b holds latencies up to 62.5 us * 2^(b/4), rounded down, above those
        /// of bucket b-1; bucket 76 has no bound.
        public var buckets: [(bucket: Int, count: Int)] { zip(places, counts).map { ($0, $1) } }
        /// All latencies added.
        public var sumMicroseconds: Int64
        var places: [Int]
        var counts: [Int]
    }

    /// When the state was so.
    public var time: ObservedTime
    /// What the member is.
    public var role: ObservedRole
    /// The term that it is in.
    public var term: Term
    /// `.none`: it has not voted in this term.
    public var vote: MemberID
    /// `.none`: it knows none.
    public var leader: MemberID
    /// The last entry that it knows to be committed.
    public var commit: LogIndex
    /// The last entry that is in its store.
    public var applied: LogIndex
    /// The last entry of its log.
    public var last: LogIndex
    /// The last entry that is on its disk.
    public var durable: LogIndex
    /// Until the election timer fires, and its whole length; nil where none runs (leaders, learners).
    public var timerLeft: TimeSpan?
    /// The whole length of the election timer.
    public var timerLength: TimeSpan?
    /// Size of the entries that wait for a quorum.
    public var uncommittedBytes: Int
    /// Entries that are committed and not applied.
    public var unappliedEntries: Int
    /// Log writes that wait for the disk or are under way.
    public var diskQueue: Int
    /// Requests that wait for a leader, a read round or their commit.
    public var pendingRequests: Int
    /// Only at a leader.
    public var peers: [Peer]
    /// Where requests spent their time.
    public var stages: [StageLatency]
    /// nil: the node's version has no memory budget.
    public var memory: Memory?
    /// The slowest writes and reads since the state before.
    package var ways: [ObservedWay] = []
    /// From the confirmation of a read until its answer. Its `stage` has no meaning.
    package var reading: StageLatency?

    /// The memory budget of a node's queues and buffers.
    public struct Memory: Hashable, Sendable {
        /// Their limit, in bytes.
        public var budgetBytes: Int
        /// Their current use, in bytes.
        public var usedBytes: Int
        /// The uses that have reached their part, as `/metrics` names them.
        public var fullUses: [String]
    }
}

/// What a member tells, from one connection. Ends with an `EtcdError`: of `isUnimplemented` where the server is not one of ours, else
/// of a broken connection or a stopped server; call `observe` again with the last position then. A slow reader never slows the member:
/// it misses events, and states in between are left out. One reader at a time.
public struct ObserverStream: AsyncSequence, Sendable {
    /// One message of the member.
    public typealias Element = MemberObservation
    fileprivate let handle: StreamHandle<MemberObservation>

    /// Begins to read. All iterators of a stream take from the same messages.
    public func makeAsyncIterator() -> Iterator { Iterator(handle: handle) }

    /// Reads the stream.
    public struct Iterator: AsyncIteratorProtocol, Sendable {
        fileprivate let handle: StreamHandle<MemberObservation>
        /// Waits for the next message. Throws when the connection ends.
        public mutating func next() async throws -> MemberObservation? { try await handle.buffer.next() }
    }
}

extension EtcdClient {
    /// Follows the consensus of the member at `endpoint` as it happens: its events at once, its state when it changed (about ten times a
    /// second) and at least once a second. The first update holds the state and the events that the member still remembers.
    ///
    /// Only Quarterdeck's own nodes offer this.
    /// - Parameter position: where an earlier stream from the same member ended.
    public func observe(_ endpoint: Endpoint, after position: ObserverPosition? = nil, options: CallOptions = CallOptions()) -> ObserverStream {
        var options = options
        options.endpoint = endpoint
        options.timeout = nil
        let receiver = ObserverReceiver(core: core, options: options, position: position)
        core.loop.execute { receiver.start() }
        return ObserverStream(handle: StreamHandle(receiver.buffer, of: self))
    }

    /// The member's frames, in place of its events and states. A member of an older version sends those.
    /// - Parameter withKeys: needs the root role.
    package func frames(_ endpoint: Endpoint, withKeys: Bool) -> ObserverStream {
        var options = CallOptions()
        (options.endpoint, options.timeout) = (endpoint, nil)
        var request = PBObserveRequest()
        (request.frames, request.keys) = (true, withKeys)
        let receiver = ObserverReceiver(core: core, options: options, position: nil, request: request)
        core.loop.execute { receiver.start() }
        return ObserverStream(handle: StreamHandle(receiver.buffer, of: self))
    }
}

/// Confined to the client's loop, apart from `buffer`.
private final class ObserverReceiver: StreamSource, @unchecked Sendable {
    // Sendable because tasks touch only `buffer`.
    let core: ClientCore
    private let options: CallOptions
    private let request: PBObserveRequest
    private var position: ObserverPosition
    private(set) var buffer: StreamBuffer<MemberObservation>!
    private(set) var call: StreamCall?
    private var isStopped = false

    /// Unread updates, in bytes of their messages, above which the server is no longer read from: it then drops what is old.
    private static let bufferBytes = 256 << 10

    init(core: ClientCore, options: CallOptions, position: ObserverPosition?, request: PBObserveRequest = .init()) {
        self.core = core
        self.request = request
        self.options = options
        self.position = position ?? ObserverPosition(life: 0, sequence: 0)
        buffer = makeBuffer(limit: ObserverReceiver.bufferBytes)
    }

    func start() {
        guard !isStopped else { return }
        let call = StreamCall(core: core, .observeMember, options)
        self.call = call
        var request = request
        request.life = position.life
        request.sequence = position.sequence
        let bytes = request.encoded()
        call.onOpen = { $0.send(bytes, endsStream: true) }
        call.onMessage = { [self] in received($0) }
        call.onEnd = { [self] error in
            self.call = nil
            let endpoint = options.endpoint?.text ?? ""
            buffer.finish(error ?? EtcdError.transport(endpoint: endpoint, reason: "the stream ended", wasSent: true))
        }
        call.start()
    }

    func stop() {
        isStopped = true
        call?.cancel()
        call = nil
    }

    private func received(_ message: UnsafeRawBufferPointer) {
        let response: PBObserveResponse
        do {
            response = try PBObserveResponse(decoding: message)
        } catch {
            stop()
            return buffer.finish(EtcdError.malformedResponse("observe: \(error)"))
        }
        if response.life != position.life { position = ObserverPosition(life: response.life, sequence: 0) }
        if let last = response.events.last { position.sequence = last.sequence }
        if buffer.push(MemberObservation(response, position: position), cost: message.count + 64) { call?.pause() }
    }
}

// MARK: From the wire

extension MemberObservation {
    /// A report that did not come through a stream, so that nothing can be resumed after it.
    package init(_ response: PBObserveResponse) { self.init(response, position: ObserverPosition(life: 0, sequence: 0)) }

    init(_ response: PBObserveResponse, position: ObserverPosition) {
        member = MemberID(response.memberID)
        missed = Int(clamping: response.missed)
        events = response.events.compactMap(ObservedEvent.init)
        state = response.hasState ? ObservedState(response.state) : nil
        frames = response.frames.map { [UInt8]($0) }
        self.position = position
    }
}

extension ObservedRole {
    init(_ role: PBObservedRole) {
        self = switch role {
        case .follower, .UNRECOGNIZED: .follower
        case .preCandidate: .preCandidate
        case .candidate: .candidate
        case .leader: .leader
        case .learner: .learner
        }
    }
}

extension ObservedEvent {
    /// nil for a kind that a newer server tells and this client does not know.
    init?(_ event: PBObservedEvent) {
        guard let kind = event.kind.map(Kind.init) else { return nil }
        self.init(time: ObservedTime(monotonicNanoseconds: event.monotonicNanoseconds, wallMicroseconds: event.wallMicroseconds), term: Term(event.term), kind: kind)
    }
}

extension ObservedEvent.Kind {
    init(_ kind: PBObservedEvent.OneOf_Kind) {
        self = switch kind {
        case .electionTimeout(let microseconds): .electionTimeout(after: .microseconds(microseconds))
        case .leaderConnectionLost(let leader): .leaderConnectionLost(leader: MemberID(leader))
        case .preVoteAsked: .preVoteAsked
        case .voteAsked: .voteAsked
        case .voteCast(let vote): .voteCast(for: MemberID(vote.member), isPreVote: vote.preVote)
        case .voteRefused(let vote): .voteRefused(to: MemberID(vote.member), isPreVote: vote.preVote, reason: vote.reason)
        case .voteReceived(let vote): .voteReceived(from: MemberID(vote.member), isGranted: vote.granted, isPreVote: vote.preVote)
        case .roleChanged(let role): .roleChanged(ObservedRole(role))
        case .leaderChanged(let leader): .leaderChanged(MemberID(leader))
        case .elected(let elected): .elected(votes: Int(elected.votes), voters: Int(elected.voters))
        case .steppedDown(let reason): .steppedDown(reason: reason)
        case .firstCommit(let index): .firstCommit(LogIndex(index))
        case .transferStarted(let heir): .transferStarted(to: MemberID(heir))
        case .transferAborted(let heir): .transferAborted(to: MemberID(heir))
        case .snapshotSent(let snapshot):
            switch snapshot.phase {
            case .started, .UNRECOGNIZED: .snapshotSent(to: MemberID(snapshot.member), .started)
            case .complete: .snapshotSent(to: MemberID(snapshot.member), .complete)
            case .failed: .snapshotSent(to: MemberID(snapshot.member), .failed)
            }
        case .snapshotInstalled(let index): .snapshotInstalled(LogIndex(index))
        case .peerLost(let peer): .peerLost(MemberID(peer))
        case .peerFound(let peer): .peerFound(MemberID(peer))
        case .membershipChanged(let text): .membershipChanged(text)
        case .diskStuck(let microseconds): .diskStuck(after: .microseconds(microseconds))
        case .diskRecovered(let microseconds): .diskRecovered(after: .microseconds(microseconds))
        }
    }
}

extension ObservedState {
    init(_ state: PBObservedState) {
        time = ObservedTime(monotonicNanoseconds: state.monotonicNanoseconds, wallMicroseconds: state.wallMicroseconds)
        role = ObservedRole(state.role)
        term = Term(state.term)
        vote = MemberID(state.vote)
        leader = MemberID(state.leader)
        commit = LogIndex(state.commit)
        applied = LogIndex(state.applied)
        last = LogIndex(state.last)
        durable = LogIndex(state.durable)
        timerLeft = state.hasTimerLeftMicroseconds ? .microseconds(state.timerLeftMicroseconds) : nil
        timerLength = state.hasTimerLengthMicroseconds ? .microseconds(state.timerLengthMicroseconds) : nil
        uncommittedBytes = Int(clamping: state.uncommittedBytes)
        unappliedEntries = Int(clamping: state.unappliedEntries)
        diskQueue = Int(clamping: state.diskQueue)
        pendingRequests = Int(clamping: state.pendingRequests)
        peers = state.peers.map(Peer.init)
        stages = state.stages.compactMap(StageLatency.init)
        ways = state.ways.map(ObservedWay.init)
        reading = state.hasReading ? StageLatency(state.reading) : nil
        guard state.hasMemory else { return }
        memory = Memory(budgetBytes: Int(clamping: state.memory.budgetBytes),
                        usedBytes: Int(clamping: state.memory.usedBytes), fullUses: state.memory.fullUses)
    }
}

extension ObservedState.Peer {
    init(_ peer: PBObservedPeer) {
        id = MemberID(peer.memberID)
        phase = switch peer.phase {
        case .probe, .UNRECOGNIZED: .probe
        case .replicate: .replicate
        case .snapshot: .snapshot
        }
        match = LogIndex(peer.match)
        next = LogIndex(peer.next)
        inFlightMessages = Int(clamping: peer.inFlightMessages)
        inFlightBytes = Int(clamping: peer.inFlightBytes)
        isActive = peer.active
        roundTrip = peer.roundTripMicroseconds > 0 ? .microseconds(peer.roundTripMicroseconds) : nil
    }
}

extension ObservedState.StageLatency {
    init?(_ message: PBObservedStage) {
        guard message.buckets.count == message.counts.count else { return nil }
        switch message.stage {
        case .queue: stage = .queue
        case .logWrite: stage = .logWrite
        case .replicate: stage = .replicate
        case .quorumWait: stage = .quorumWait
        case .apply: stage = .apply
        case .backendCommit: stage = .backendCommit
        case .UNRECOGNIZED: return nil
        }
        places = message.buckets.map(Int.init)
        counts = message.counts.map { Int(clamping: $0) }
        sumMicroseconds = message.sumMicroseconds
    }
}
