import Base
import DequeModule
import QuarterdeckAuth
import Raft
import Store

// Committed entries, from consensus to the state: which are applied on the loop, which by a job, and which wait.
extension Replica {
    /// The entries that consensus has handed out and that are not applied yet. `RaftOptions.maxUnappliedBytes` limits
    /// them.
    struct Backlog {
        /// Those of a running job stay here until it is finished.
        var entries = Deque<Entry>()
        /// The first entry waits for a job.
        var needsJob = false
        /// A job has done the long part of the first entry.
        var prepared: Prepared?
        /// The steps that entries have taken in this turn.
        var steps = 0
        /// Since when the entries wait for a commit of the backend.
        var blockedSince: Instant?
        /// What these entries do to leases. nil until a renewal asks.
        var leaseChanges: LeaseChanges?
    }

    enum Prepared {
        /// The lease table of a new leader, with its clock.
        case promoted(LeaseTable)
        case accounts(AccountChange)
    }

    /// A transaction of this size takes a tenth of a millisecond to decode and to judge.
    private static let maxTxnBytesOnLoop = 64 << 10
    /// A write of this size takes some milliseconds to copy.
    private static let maxWriteBytesOnLoop = 8 << 20
    /// Decoding or making this many bytes takes as long as a step.
    private static let bytesPerStep = 4 << 10
    /// Checking or encoding an account takes about as long as this many steps.
    private static let stepsPerAccountChange = 64

    /// Applied changes wait for the disk, and memory may not take more of them.
    var isStoreBehind: Bool { roomForChanges < 0 }

    /// The bytes that the next commit may still take. An entry is atomic, so the last one may go beyond them, and the
    /// commit after it then gets that much less. Entries count too, because a start loads all that the store lacks.
    private var roomForChanges: Int {
        let excess = max(0, disk.bytesInFlight - options.maxUnwrittenBytes)
        return options.maxUnwrittenBytes - excess - max(unwrittenBytes, disk.appliedLogBytes - disk.takenLogBytes)
    }

    var unwrittenBytes: Int { (jobs.running?.figures.unwrittenBytes ?? store.pendingBytes) + disk.smallChanges.bytes }

    /// Entries wait for the next turn only.
    var canApplyMore: Bool { !backlog.entries.isEmpty && !backlog.needsJob && !isStoreBehind && !isRemoved }

    /// Applies entries until one needs a job, the store is behind, or the turn has done its part.
    func applyBacklog(at now: Instant, into effects: inout ReplicaEffects) {
        let before = applied.index
        while !isHalted, keyspace != nil, !backlog.needsJob, let entry = backlog.entries.first {
            // What the backend already holds is not applied twice; the log may begin before it.
            guard entry.index > applied.index else {
                backlog.entries.removeFirst()
                raft.handle(.applied(entry.index), at: now, wall: .unknown, into: &raftEffects)
                continue
            }
            guard !isStoreBehind else {
                backlog.blockedSince = backlog.blockedSince ?? now
                break
            }
            backlog.blockedSince = nil
            guard backlog.steps < options.stepsPerTurn else { break }
            if !applyOnLoop(entry, at: now, into: &effects) { backlog.needsJob = true }
        }
        if applied.index > before { reportApplied(at: now) }
    }

    private func reportApplied(at now: Instant) {
        guard !isHalted else { return }
        if backlog.entries.isEmpty { backlog.leaseChanges = nil }
        markDirty(at: now)
        raft.handle(.applied(applied.index), at: now, wall: .unknown, into: &raftEffects)
    }

    /// false: the entry needs a job.
    private func applyOnLoop(_ entry: Entry, at now: Instant, into effects: inout ReplicaEffects) -> Bool {
        if promotes(entry), leases.count > options.stepsPerTurn, backlog.prepared == nil { return false }
        guard let command = KeyCommand(entry, by: self) else {
            if AccountChange.isLong(entry), backlog.prepared == nil { return false }
            backlog.steps += AccountChange.isOfAccounts(entry) ? Replica.stepsPerAccountChange : 1
            applyOther(backlog.entries.removeFirst(), at: now, into: &effects)
            return true
        }
        let maxBytes = command.header.kind == .txn ? Replica.maxTxnBytesOnLoop : Replica.maxWriteBytesOnLoop
        guard entry.payload.count <= maxBytes else { return false }
        guard let keyspace else { preconditionFailure("a job has the keys") }
        let result: Keyspace.Applied
        var hash = stateHash
        do throws(DecodingFault) {
            let (write, rules) = (try command.decode(), rules)
            let cost = keyspace.cost(of: write, rules)
            guard !cost.readsBackend, cost.steps <= options.stepsPerTurn else { return false }
            let (outputs, before) = (effects.watch.count, keyspace.store.pendingBytes)
            command.fold(into: &hash)
            result = keyspace.apply(write, rules, stateHash: &hash, into: &effects.watch)
            let bytes = entry.payload.count + keyspace.store.pendingBytes - before
            backlog.steps += cost.steps + bytes / Replica.bytesPerStep + (effects.watch.count - outputs) / 8
        } catch {
            halt(entry.index, "\(error)", into: &effects)
            return true
        }
        finish(command, result, hash, at: now, into: &effects)
        return true
    }

    var rules: Keyspace.Rules {
        Keyspace.Rules(
            auth: auth.isEnabled ? auth : nil, isCorrupt: hasAlarm(Alarm.corrupt), isFull: hasAlarm(Alarm.noSpace),
            leases: leases.granted)
    }

    /// The lease clock starts when a leader applies the first entry of its term.
    func promotes(_ entry: Entry) -> Bool { entry.term != applied.term && raft.isLeader && entry.term == raft.term }

    // MARK: Jobs

    func startApplyJob(at now: Instant, into effects: inout ReplicaEffects) {
        backlog.needsJob = false
        guard let entry = backlog.entries.first else { return }
        if promotes(entry), backlog.prepared == nil, leases.count > options.stepsPerTurn {
            let (leases, options) = (leases, options)
            runJob(at: now, into: &effects) { _ in
                leases.promoted(at: now, options)
            } then: { replica, table, _, _ in
                replica.backlog.prepared = .promoted(table)
            }
        } else if AccountChange.isLong(entry) {
            let auth = auth
            runJob(at: now, into: &effects) { _ in
                AccountChange(entry, on: auth)
            } then: { replica, change, _, _ in
                replica.backlog.prepared = .accounts(change)
            }
        } else {
            startWriteJob(at: now, into: &effects)
        }
    }

    /// Applies the first entry, and the small writes behind it: under load, most would need a job of their own.
    private func startWriteJob(at now: Instant, into effects: inout ReplicaEffects) {
        var commands: [KeyCommand] = []
        let room = roomForChanges
        var entryBytes = 0
        for entry in backlog.entries.prefix(256) {
            guard let command = KeyCommand(entry, by: self) else { break }
            commands.append(command)
            entryBytes += entry.cost
            // The end of a lease changes the rules.
            if command.endsLease || entryBytes > room { break }
        }
        // The job was for the promotion, and the member has lost leadership since.
        guard !commands.isEmpty else { return }
        let (rules, hash, limit) = (rules, stateHash, options.stepsPerTurn)
        runJob(at: now, into: &effects) { keyspace in
            WriteRun(commands, on: keyspace, rules, hash: hash, steps: limit, room: room)
        } then: { replica, run, now, effects in
            effects.watch += run.outputs
            for (command, done) in zip(commands, run.results) where !replica.isHalted {
                replica.finish(command, done.applied, done.hash, at: now, into: &effects)
            }
            replica.reportApplied(at: now)
        }
    }

    /// The commands that one job has applied.
    private struct WriteRun {
        var results: [(applied: Keyspace.Applied, hash: StateHash)] = []
        var outputs: [WatchOutput] = []

        /// Applies the first command, and further ones until they have taken `steps` or made `room` bytes of changes.
        init(
            _ commands: [KeyCommand], on keyspace: Keyspace, _ rules: Keyspace.Rules, hash: StateHash, steps: Int,
            room: Int
        ) {
            var (hash, left) = (hash, steps)
            let before = keyspace.store.pendingBytes
            for command in commands {
                let made = keyspace.store.pendingBytes - before
                guard results.isEmpty || made <= room else { return }
                let write: Keyspace.Write
                do { write = try command.decode() } catch {
                    results.append((Keyspace.Applied(outcome: .failed("\(error)"), revision: .zero), hash))
                    return
                }
                left -= keyspace.cost(of: write, rules).steps
                // The answers so far must not wait for a long write.
                guard results.isEmpty || left >= made / Replica.bytesPerStep + outputs.count / 8 else { return }
                command.fold(into: &hash)
                results.append((keyspace.apply(write, rules, stateHash: &hash, into: &outputs), hash))
                if case .failed = results[results.count - 1].applied.outcome { return }
            }
        }
    }

    // MARK: After a write

    /// The keys have changed: the rest of the member follows, and the client gets its answer.
    func finish(
        _ command: KeyCommand, _ result: Keyspace.Applied, _ hash: StateHash, at now: Instant,
        into effects: inout ReplicaEffects
    ) {
        let entry = backlog.entries.removeFirst()
        begin(entry, at: now)
        let waiting = beginCommand(command.header, at: now)
        stateHash = hash
        var answer: Answer?
        switch result.outcome {
        case .failed(let reason): return halt(entry.index, reason, into: &effects)
        case .refused(let error): refuse(waiting, error, at: now, into: &effects)
        case .nothing: answer = .encoded([])
        case .written(let written, let cost):
            judgeSpace(after: cost, at: now)
            if let token = waiting?.token { respond(token, written, revision: result.revision, into: &effects) }
        case .leaseEnded(let lease, let keys, let isExpiry):
            _ = try? leases.revoke(lease)
            LeaseRecord.addRemoval(of: lease, to: &disk.smallChanges)
            leaseEnded(lease, into: &effects)
            counters.leasesRevoked += 1
            if isExpiry, raft.isLeader { counters.leasesExpired += 1 }
            if isExpiry { effects.notes.append(.leaseExpired(lease, keys: keys)) }
            answer = .encoded(isExpiry ? [] : headerOnly())
        }
        if let answer, let token = waiting?.token { effects.answers.append((token, answer)) }
        checks.comparison.record(entry.index, stateHash)
    }

    private func respond(
        _ token: RequestToken, _ answer: WriteAnswer, revision: Revision, into effects: inout ReplicaEffects
    ) {
        guard let keyspace else { preconditionFailure("a job has the keys") }
        let header = header(revision: revision)
        if !answer.hasReads {
            effects.answers.append((token, keyspace.encode(answer, header: header)))
        } else {
            effects.unreadAnswers.append(UnreadAnswer(token: token, header: header, answer: answer, backend: backend))
        }
    }
}

/// The answer to a write whose ranges and previous values are not read yet. The member's owner reads them.
package struct UnreadAnswer: Sendable {
    package let token: RequestToken
    package let header: ResponseHeader
    package let answer: WriteAnswer
    package let backend: any Backend

    /// Reads the whole answer at once. A node streams it instead.
    package func read() throws -> Answer {
        var buffer = AnswerBuffer()
        let reader: any BackendReader = try backend.makeReader()
        defer { reader.release() }
        try answer.write(header: header, reader: reader, into: &buffer)
        return .encoded(buffer.writer.bytes)
    }
}

extension LeaseTable {
    func promoted(at now: Instant, _ options: ReplicaOptions) -> LeaseTable {
        var table = self
        table.promote(now: now, extension: options.raft.electionTimeout, retryAfter: options.requestTimeout)
        return table
    }
}
