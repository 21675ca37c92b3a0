import Base
import DequeModule
import QuarterdeckAuth
import Raft
import Store

/// One member of a cluster as a deterministic machine: events in, effects out. Consensus, store, watches, leases and
/// membership live inside; clocks, randomness, disks and sockets outside.
///
/// Confined to the replica loop. `handle` takes a batch of events, then one `flush` turns what gathered into effects: one
/// log write, one append message a peer, one read round, one snapshot for all reads of the batch.
public final class Replica {
    public let id: MemberID
    public let cluster: ClusterID
    public let options: ReplicaOptions

    var raft: RaftCore
    /// nil while a job has it.
    var keyspace: Keyspace?
    /// Only while no job runs.
    var store: KeyValueStore { keyspace!.store }
    var hub: WatchHub { keyspace!.hub }
    var backend: any Backend
    /// Without their keys, which `keyspace` has.
    var leases: LeaseTable
    var membership: Membership
    var alarms: [Alarm]
    /// nil: none is under way.
    var downgrade: Downgrade?
    var auth: AuthStore
    /// This member's own; nothing that is applied depends on it.
    var tokens: TokenTable
    var generator: SeededGenerator

    /// The configuration as of `applied`; consensus itself goes by the one in its log. Written together with `applied`.
    public internal(set) var appliedConfiguration: Configuration
    /// The last entry whose effect is in the store.
    public internal(set) var applied: LogPosition
    /// Of the state at `applied`: equal on every member that has applied as much.
    public internal(set) var stateHash: StateHash

    var backlog = Backlog()
    var jobs = Jobs()
    var watches = Watches()
    var readiness = Readiness()
    var proposals: Proposals
    var callers = Callers()
    var reads = Reads()
    var leadership: Leadership
    var leaseDuties = LeaseDuties()
    var leaseKeyLists = LeaseKeyLists()
    var changes = MembershipChanges()
    var disk: DiskState
    var upkeep: Upkeep
    var spaceAlarm = SpaceAlarm()
    var checks: StateChecks

    public internal(set) var counters = ReplicaCounters()
    var raftEffects: [RaftEffect] = []
    /// Always empty between two calls of `carryOut`, which reuses its capacity.
    var spareRaftEffects: [RaftEffect] = []
    /// Set when a committed entry could not be applied or this member's state is not the cluster's: it does nothing any more.
    var isHalted = false
    /// This member is not part of the cluster any more: it answers nothing and says nothing.
    public internal(set) var isRemoved = false
    /// Whom a joining member was told of; empty once it has found itself in the table.
    var contacts: [Member]

    /// - Parameters:
    ///   - state: what was loaded from the backend (`ReplicaState.load`).
    ///   - incarnation: a number that no earlier run of this member used, so that its commands are told from theirs.
    public init(id: MemberID, cluster: ClusterID, options: ReplicaOptions, state: ReplicaState, restart: RaftRestart,
                backend: any Backend, reader: any BackendReader, incarnation: UInt32, generator: SeededGenerator, now: Instant) {
        self.id = id
        self.cluster = cluster
        self.options = options
        self.backend = backend
        self.generator = generator.split("replica")
        var restart = restart
        if restart.start == .zero, restart.entries.isEmpty, !state.membership.members.isEmpty {
            restart.foundingContext = MembershipEntry(change: .found(state.membership.members)).encoded()
        }
        raft = RaftCore(id: id, options: options.raft, restart: restart, generator: generator.split("raft"), now: now)
        leases = state.leases
        membership = state.membership
        contacts = state.contacts
        isRemoved = state.membership.isRemoved(id)
        alarms = state.alarms
        downgrade = state.downgrade
        auth = state.auth
        tokens = TokenTable(timeToLive: options.authTokenTimeToLive)
        appliedConfiguration = state.configuration
        applied = state.applied
        stateHash = state.stateHash
        checks = StateChecks(comparison: StateComparison(at: state.applied.index, state.stateHash))
        let appliedBytes = restart.entries.reduce(0) { $1.index <= state.applied.index ? $0 + $1.cost : $0 }
        disk = DiskState(
            written: state.applied.index, size: backend.size, compactedLogBytes: -appliedBytes,
            compactedThrough: restart.start.index)
        upkeep = Upkeep(nextReview: now + options.diskBudget.interval)
        let hub = WatchHub(
            currentRevision: state.store.revision, compactRevision: state.store.compactRevision,
            limits: options.watchLimits, progressInterval: options.effectiveWatchProgressInterval,
            generator: generator.split("watch"))
        keyspace = Keyspace(
            store: state.store, leaseKeys: leases.takeKeys(), reader: reader, hub: hub,
            maxListedEvents: options.watchLimits.eventsPerRevision)
        proposals = Proposals(nextNumber: UInt64(incarnation) << 32 | 1)
        leadership = Leadership(nextCheck: now + options.raft.electionTimeout)
        sizeChanged(to: disk.size)
        beginReadiness(log: restart.entries)
    }

    public var isLeader: Bool { raft.isLeader }
    public var leader: MemberID { raft.leader }
    public var term: Term { raft.term }
    public var revision: Revision { jobs.running?.figures.revision ?? store.revision }

    /// As the table of members says: one that is to vote and still catches up serves clients like any other.
    public var isLearner: Bool { (membership.member(id) ?? contacts.first { $0.id == id })?.isLearner ?? false }
    public var memberList: Membership { membership }

    // MARK: Events

    public func handle(_ event: ReplicaEvent, at now: Instant, wall: WallTime, into effects: inout ReplicaEffects) {
        guard !isHalted else {
            // The shell waits for the write under way before it closes the files.
            if case .backendCommitted(let token, _) = event, disk.commitInFlight?.token == token { disk.commitInFlight = nil }
            return
        }
        switch event {
        case .request(let token, let request, let requiresLeader, let credential):
            if isRemoved {
                effects.answers.append((token, .failed(.stopped)))
            } else if requiresLeader && refusesForLackOfLeader {
                effects.answers.append((token, .failed(.noLeader)))
            } else {
                take(request, token, from: credential, at: now, into: &effects)
            }
        case .cancel(let token):
            if !callers.ofRequests.isEmpty { callers.ofRequests.removeValue(forKey: token) }
            if let number = proposals.numberOfToken.removeValue(forKey: token) {
                proposals.pending[number]?.token = nil
                proposals.pending[number]?.isAbandoned = true
            }
            changes.pending.removeAll { $0.token == token }
        case .watch(let stream, let control):
            takeWatch(control, on: stream, at: now, into: &effects)
        case .peer(let message):
            takePeer(message, at: now, wall: wall, into: &effects)
        case .persisted(let ticket):
            raft.handle(.persisted(ticket), at: now, wall: wall, into: &raftEffects)
        case .backendCommitted(let token, let size):
            backendCommitted(token, size, at: now, wall: wall, into: &effects)
        case .snapshotSent(let peer, let succeeded):
            raft.handle(.snapshotSent(to: peer, succeeded: succeeded), at: now, wall: wall, into: &raftEffects)
            effects.notes.append(.snapshotSent(to: peer, succeeded: succeeded))
        case .peerUnreachable(let peer):
            raft.handle(.peerUnreachable(peer), at: now, wall: wall, into: &raftEffects)
        case .peerGone(let peer):
            raft.handle(.peerGone(peer), at: now, wall: wall, into: &raftEffects)
        case .resign:
            if raft.isLeader, let heir = raft.bestHeir(at: now) {
                raft.handle(.transferLeadership(to: heir), at: now, wall: wall, into: &raftEffects)
            }
        case .transferLeadership(let heir):
            raft.handle(.transferLeadership(to: heir), at: now, wall: wall, into: &raftEffects)
        case .campaign:
            raft.handle(.campaign, at: now, wall: wall, into: &raftEffects)
        case .timer:
            raft.handle(.timer, at: now, wall: wall, into: &raftEffects)
        }
    }

    /// Turns everything that gathered into effects. Call once after each batch of events.
    public func flush(at now: Instant, wall: WallTime, into effects: inout ReplicaEffects) {
        guard !isHalted else { return }
        defer { (backlog.steps, watches.steps, leaseDuties.steps) = (0, 0, 0) }
        if isRemoved {
            refuseEverything(into: &effects)
            return maintain(at: now, into: &effects)
        }
        if !backlog.entries.isEmpty { applyBacklog(at: now, into: &effects) }
        guard !isHalted else { return }
        leaveStuckStore(at: now, wall: wall)
        expireRequests(at: now, into: &effects)
        publishOwnAttributes(at: now)
        confirmExpiries(at: now)
        proposeLeaseCheckpoints(at: now)
        proposeStateCheck(at: now)
        proposeEndOfNoSpace(at: now)
        giveToConsensus(at: now, wall: wall, into: &effects)
        // Applying can free consensus to hand out more (unapplied bound), and a read round can let a request go on that waited for its token,
        // so go on until nothing new comes. What a new leader is asked again goes out at once: the next event may be a heartbeat away.
        repeat {
            leadership.mustAskAgain = false
            raft.flush(at: now, into: &raftEffects)
            carryOut(at: now, wall: wall, into: &effects)
            if raftEffects.isEmpty && !isHalted {
                compareStates(at: now, into: &effects)
                if !isHalted { serveReads(at: now, into: &effects) }
            }
            if leadership.mustAskAgain { giveToConsensus(at: now, wall: wall, into: &effects) }
        } while (leadership.mustAskAgain || !raftEffects.isEmpty) && !isHalted
        guard !isHalted else { return }
        if planted(.heartbeatsWaitForJobs), jobs.running != nil { effects.messages = [] }
        if isRemoved { refuseEverything(into: &effects) }
        checkLeader(at: now, into: &effects)
        maintain(at: now, into: &effects)
        counters.proposalsPending = proposals.pending.count
    }

    private func giveToConsensus(at now: Instant, wall: WallTime, into effects: inout ReplicaEffects) {
        askForReadiness(at: now, wall: wall)
        propose(at: now, wall: wall)
        askChanges(at: now, into: &effects)
        startReads(at: now, wall: wall)
        proposeChanges(at: now, wall: wall, into: &effects)
    }

    /// When `handle(.timer)` and `flush` are wanted next at the latest.
    public var nextDeadline: Instant {
        guard !isHalted else { return .distantFuture }
        if isRemoved {
            return disk.commitInFlight == nil ? backendCommitDue ?? .distantFuture : .distantFuture
        }
        var deadline = raft.nextDeadline
        if let leaseExpiryDeadline { deadline = min(deadline, leaseExpiryDeadline) }
        if let leaseCheckpointDeadline { deadline = min(deadline, leaseCheckpointDeadline) }
        if let stateCheckDeadline { deadline = min(deadline, stateCheckDeadline) }
        if let first = proposals.deadlines.first { deadline = min(deadline, first.deadline) }
        if let first = changes.pending.first { deadline = min(deadline, first.deadline) }
        if let first = reads.batches.first { deadline = min(deadline, first.deadline) }
        if let backendCommitDue, disk.commitInFlight == nil { deadline = min(deadline, backendCommitDue) }
        deadline = min(deadline, leadership.nextCheck)
        if let since = leadership.absentSince, !leadership.isAbsent { deadline = min(deadline, since + patienceWithoutLeader) }
        if let keyspace { deadline = min(deadline, keyspace.hub.nextDeadline) }
        return deadline
    }

    /// True when there is work that should not wait for a timer: entries that a turn left over, watchers that catch up,
    /// compacted history to remove.
    public var hasBackgroundWork: Bool {
        !isHalted && !isRemoved && keyspace != nil && (store.hasCompactionWork || hasJobToStart || canApplyMore)
    }

    /// Does a bounded slice of background work, or starts a job. Call after `flush` while `hasBackgroundWork`.
    public func work(at now: Instant, into effects: inout ReplicaEffects) {
        guard !isHalted, keyspace != nil else { return }
        if store.hasCompactionWork {
            store.compactStep(maxKeys: Replica.compactionStepKeys)
            markDirty(at: now)
        }
        maintain(at: now, into: &effects)
        startNextJob(at: now, into: &effects)
    }

    /// Keys looked at in one step of compaction: about 100 us, so that the loop answers in between.
    static let compactionStepKeys = 1000

    public func status(includingPeers: Bool = true) -> ReplicaStatus {
        let keys = jobs.running?.figures ?? keyspace!.figures
        var status = ReplicaStatus(
            raft: raft.status(includingPeers: includingPeers), applied: applied.index, revision: keys.revision,
            compactRevision: keys.compactRevision.rawValue, size: expectedSize, leases: leases.count,
            watchers: keys.watchers, alarms: alarms, isLearner: isLearner, membership: membership, counters: counters,
            store: keys.store, pendingRequests: pendingRequests, isAuthEnabled: auth.isEnabled,
            authRevision: auth.revision, isLeaderless: refusesForLackOfLeader)
        status.isReady = isReady
        return status
    }

    /// The size of the backend with the changes that are on their way to it: etcd's size grows with each write.
    private var expectedSize: BackendSize {
        let used = disk.size.usedBytes + Int64(unwrittenBytes + disk.bytesInFlight)
        return BackendSize(allocatedBytes: max(disk.size.allocatedBytes, used), usedBytes: used)
    }

    package var memory: ReplicaMemory {
        if let hub = keyspace?.hub {
            (watches.watcherBytes, watches.largeResponseBytes) = (hub.watcherBytes, hub.largeResponseBytes)
        }
        var memory = ReplicaMemory()
        memory.unwritten = unwrittenBytes + disk.bytesInFlight
        memory.watchers = watches.watcherBytes + watches.waitingBytes
        memory.largeWatchResponse = watches.largeResponseBytes
        return memory
    }

    private var pendingRequests: Int { proposals.pending.count + changes.pending.count + leadership.questions.count + reads.batches.reduce(0) { $0 + $1.tokens.count + $1.questions.count } }

    /// How far the log has come, for timing: cheap enough for every batch.
    public var progress: ReplicaProgress {
        ReplicaProgress(isLeader: raft.isLeader, last: raft.lastIndex, commit: raft.commit, applied: applied.index)
    }

    func header(revision: Revision? = nil) -> ResponseHeader {
        ResponseHeader(clusterID: cluster, memberID: id, revision: revision ?? self.revision, raftTerm: raft.term)
    }

    func markDirty(at now: Instant) {
        if disk.dirtySince == nil { disk.dirtySince = now }
    }
}
