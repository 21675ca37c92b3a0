import Base
import Log
import QuarterdeckAuth
import Raft
import Store

// What goes on besides requests: the backend's commits, the log's compaction, the wait for a leader.
extension Replica {
    // MARK: Leader watch

    /// How long no leader may be known before streams that need one end and calls that need one are refused. (etcd: three looks, one election timeout
    /// apart; it forgets a dead leader only after an election timeout, this member at once, when the leader's process is gone.)
    var patienceWithoutLeader: TimeSpan { options.raft.electionTimeout * 3 }

    /// Whether new calls and streams that need a leader are refused. etcd takes no call before its first leader, so
    /// those wait.
    package var refusesForLackOfLeader: Bool {
        leadership.isAbsent || options.failsLikeEtcd && raft.leader == .none && leadership.lastChange != nil
    }

    func checkLeader(at now: Instant, into effects: inout ReplicaEffects) {
        leadership.absentSince = raft.leader == .none ? leadership.absentSince ?? now : nil
        leadership.isAbsent = leadership.absentSince.map { now - $0 >= patienceWithoutLeader } ?? false
        if leadership.isAbsent, !leadership.streams.isEmpty {
            let streams = leadership.streams.sorted { $0.value < $1.value }.map(\.key)
            effects.leaderlessStreams += streams
            for stream in streams { closeWatchStream(stream, into: &effects) }
        }
        guard now >= leadership.nextCheck else { return }
        leadership.nextCheck = now + options.raft.electionTimeout
        askStanding(at: now, into: &effects)
        askForAnswers(into: &effects)
    }

    // MARK: Backend and log

    /// Starts a commit of the backend when one is due, and compacts the log behind what is durable there.
    func maintain(at now: Instant, into effects: inout ReplicaEffects) {
        keyspace?.tick(now, into: &effects)
        tokens.expire(at: now)
        leaseDuties.nextExpiry = leases.nextExpiry()
        serveDurableReads(at: now, into: &effects)
        // The end of a long read frees a compaction's deletions without an event.
        if keyspace?.store.hasReadyDeletions == true { markDirty(at: now) }
        if disk.commitInFlight == nil, let backendCommitDue,
           backendCommitDue <= now || store.pendingBytes >= options.backendCommitBytes || isStoreBehind
               || !reads.durable.isEmpty {
            startBackendCommit(into: &effects)
        }
        let entries = disk.written.rawValue - min(disk.written.rawValue, disk.compactedThrough.rawValue)
        if entries > 0,
           entries >= options.snapshotCount || disk.appliedLogBytes - disk.compactedLogBytes >= options.maxLogBytes {
            (disk.compactedThrough, disk.compactedLogBytes) = (disk.written, disk.writtenLogBytes)
            raft.handle(.compact(upTo: disk.written), at: now, wall: .unknown, into: &raftEffects)
        }
        // The files may lose what consensus no longer keeps for slow followers.
        if let index = raft.takeLogRelease() { effects.compactLog = index }
        keepDiskBudget(at: now, into: &effects)
    }

    /// A leader whose store does not take its changes any more would stop all writes. It hands over to a follower.
    /// The wait is long, because a follower's disk may be just as slow.
    func leaveStuckStore(at now: Instant, wall: WallTime) {
        guard let since = backlog.blockedSince, now - since > options.requestTimeout * 2, now >= leadership.nextCheck,
              raft.isLeader, let heir = raft.bestHeir(at: now) else { return }
        raft.handle(.transferLeadership(to: heir), at: now, wall: wall, into: &raftEffects)
    }

    /// When what changed is to be written at the latest; nil when there is nothing to write, or a job has the store.
    var backendCommitDue: Instant? {
        guard keyspace != nil, let since = disk.dirtySince else { return nil }
        guard store.hasReadyDeletions else { return since + options.backendCommitInterval }
        return since + min(options.compactionCommitInterval, options.backendCommitInterval)
    }

    private func serveDurableReads(at now: Instant, into effects: inout ReplicaEffects) {
        guard !reads.durable.isEmpty else { return }
        var tokens = reads.durable.filter { $0.applied <= disk.written }.map(\.token)
        guard !tokens.isEmpty else { return }
        reads.durable.removeAll { $0.applied <= disk.written }
        let callers = takeCallers(of: &tokens, at: now, into: &effects)
        guard !tokens.isEmpty else { return }
        effects.grants.append(ReadGrant(tokens: tokens, callers: callers, auth: auth, snapshot: snapshot,
            backend: backend, term: raft.term))
    }

    /// Everything applied so far and the index it reflects, in one batch: never one without the other.
    private func startBackendCommit(into effects: inout ReplicaEffects) {
        (disk.bytesInFlight, disk.takenLogBytes) = (unwrittenBytes, disk.appliedLogBytes)
        var batch = disk.smallChanges
        disk.smallChanges = BackendBatch()
        let storeToken = store.takeBatch(into: &batch)
        ReplicaState.writeMeta(applied: applied, configuration: appliedConfiguration, stateHash: stateHash, into: &batch)
        if planted(.writesAppliedIndexFirst) {
            var early = BackendBatch()
            ReplicaState.writeMeta(applied: applied, configuration: appliedConfiguration, stateHash: stateHash, into: &early)
            // Number zero: nobody waits for it.
            effects.backendCommits.append(BackendCommit(token: BackendCommitToken(rawValue: 0), batch: early))
        }
        let token = BackendCommitToken(rawValue: disk.nextToken)
        disk.nextToken += 1
        disk.commitInFlight = (token, storeToken, applied.index)
        disk.dirtySince = nil
        effects.backendCommits.append(BackendCommit(token: token, batch: batch))
    }

    func backendCommitted(_ token: BackendCommitToken, _ size: BackendSize, at now: Instant, wall: WallTime, into effects: inout ReplicaEffects) {
        // A commit to a backend that a snapshot has replaced since tells nothing about the new one.
        guard let inFlight = disk.commitInFlight, inFlight.token == token else { return }
        guard keyspace != nil else { return jobs.committed = (token, size) }
        (disk.commitInFlight, disk.bytesInFlight) = (nil, 0)
        sizeChanged(to: size)
        (disk.written, disk.writtenLogBytes) = (inFlight.applied, disk.takenLogBytes)
        if upkeep.snapshotTicket == nil { effects.logChores.append(.storeHolds(disk.written)) }
        if let storeToken = inFlight.storeToken { store.batchCommitted(storeToken) }
        if store.hasPendingChanges || !disk.smallChanges.isEmpty || applied.index > disk.written { markDirty(at: now) }
        if !disk.compactions.isEmpty, store.finishedCompactRevision >= store.compactRevision {
            for (compaction, answer) in disk.compactions { effects.answers.append((compaction, .encoded(answer))) }
            disk.compactions = []
        }
    }

    /// Writes what is left, for a clean stop. Call when no commit is in flight; nil when there is nothing to write.
    public func finalCommit() -> BackendCommit? {
        precondition(isAtRest, "a commit or a job is in flight")
        guard !isHalted, applied.index > disk.written || store.hasPendingChanges || !disk.smallChanges.isEmpty else { return nil }
        var effects = ReplicaEffects()
        startBackendCommit(into: &effects)
        return effects.backendCommits.first
    }

    public var isCommittingBackend: Bool { disk.commitInFlight != nil }

    // MARK: Snapshots

    /// The time until this leader tries the next snapshot to the peer. nil if it does not pause.
    package func snapshotPause(for peer: MemberID) -> TimeSpan? { raft.snapshotPause(for: peer) }

    /// Whether a streamed snapshot at this position would take the member forward.
    public func wants(_ snapshot: SnapshotMetadata) -> Bool { planted(.installsOldSnapshots) || raft.wantsSnapshot(at: snapshot.position.index) }

    /// The streamed state is durable under the backend's name and loaded: it replaces store, leases and membership. Watchers go
    /// on from where they were; if their history is gone they learn it. Call while no commit is in flight.
    public func install(_ snapshot: SnapshotMetadata, from peer: MemberID, state: ReplicaState, backend: any Backend,
                        reader: any BackendReader, at now: Instant, wall: WallTime, into effects: inout ReplicaEffects) {
        precondition(wants(snapshot), "a snapshot that is behind the commit index must not be installed")
        guard let keyspace else { preconditionFailure("a snapshot must not be installed during a job") }
        let old = (self.backend, leases, backlog)
        (self.backend, leases, backlog) = (backend, state.leases, Backlog())
        let oldKeys = keyspace.replace(store: state.store, leaseKeys: leases.takeKeys(), reader: reader,
                                       into: &effects.watch)
        effects.discarded.append(Discarded((old, oldKeys)))
        membership = state.membership
        if state.membership.member(id) != nil { contacts = [] }
        alarms = state.alarms
        downgrade = state.downgrade
        auth = state.auth
        // What became of their users in the entries that were skipped is not known.
        tokens.removeAll()
        appliedConfiguration = snapshot.configuration
        applied = snapshot.position
        stateHash = state.stateHash
        checks.comparison = StateComparison(at: applied.index, stateHash)
        checks.uncheckedSince = nil
        checks.dueReport = nil
        disk.written = snapshot.position.index
        disk.compactedThrough = snapshot.position.index
        let logBytes = disk.appliedLogBytes
        (disk.takenLogBytes, disk.writtenLogBytes, disk.compactedLogBytes) = (logBytes, logBytes, logBytes)
        sizeChanged(to: backend.size)
        (disk.commitInFlight, disk.bytesInFlight) = (nil, 0)
        disk.smallChanges = BackendBatch()
        disk.dirtySince = nil
        if !contacts.isEmpty {
            // The leader's picture was taken before it knew this member.
            disk.smallChanges.put(.meta, ReplicaState.contactsKey, Member.encodeList(contacts))
            markDirty(at: now)
        }
        // Commands that the snapshot contains are applied without this member having seen them: their outcome is unknown here.
        for number in proposals.pending.keys.sorted() where proposals.pending[number]!.term != .zero { fail(number, .timeout, into: &effects) }
        changes.pending.removeAll { change in
            guard change.term != .zero else { return false }
            effects.answers.append((change.token, .failed(.timeout)))
            return true
        }
        raft.handle(.snapshotInstalled(snapshot, from: peer), at: now, wall: wall, into: &raftEffects)
        upkeep.snapshotTicket = raft.ticketOfWholeLog
        effects.notes.append(.snapshotInstalled(snapshot.position))
        effects.notes.append(.membershipChanged(membership))
        noticeRemoval(into: &effects)
    }
}
