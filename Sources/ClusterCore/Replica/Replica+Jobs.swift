import Base
import DequeModule
import Store

/// Work of a member that takes long or may wait for the disk. Its owner runs it on another thread, and then calls
/// `Replica.finishJob` or `finishSideJob` on the member's loop.
///
/// `@unchecked Sendable`: it has the only reference to what it changes, until it is finished.
package final class ApplyJob: @unchecked Sendable {
    private var work: (() -> Void)?

    fileprivate init(_ work: @escaping () -> Void) { self.work = work }

    /// Frees what the work held before it returns: a copy of a table would otherwise make the loop copy that table.
    package func run() { work.take()?() }
}

// The member's loop does a bounded amount of work in a turn, and never reads the backend. All other work on the keys
// is a job. One job runs at a time, and no entry is applied during it. Consensus, proposals, renewals, status and
// reads of the state before the job continue.
extension Replica {
    typealias Completion = (Replica, Instant, inout ReplicaEffects) -> Void

    struct Jobs {
        var running: RunningJob?
        /// Jobs that answer requests, oldest first.
        var waiting = Deque<WaitingJob>()
        /// The next of them waits until this entry is applied. A queue of long ones would otherwise starve the writes.
        var yieldsThrough = LogIndex.zero
        var runsForRequest = false
        /// Completes the side job that runs.
        var side: Completion?
        /// The kinds take turns, so that none starves.
        var nextKind = 0
        /// A commit of the backend that ended while a job had the store.
        var committed: (token: BackendCommitToken, size: BackendSize)?
    }

    struct RunningJob {
        let keyspace: Keyspace
        /// The keys before the job.
        let snapshot: StoreSnapshot
        let figures: Keyspace.Figures
        let since: Instant
        let complete: Completion
    }

    struct WaitingJob {
        /// The client's request, if the job serves only that.
        var token: RequestToken?
        var start: Completion
    }

    private final class Slot<Value> { var value: Value? }

    /// No job runs, and no commit of the backend is in flight. The store may then be replaced or closed.
    package var isAtRest: Bool { jobs.running == nil && disk.commitInFlight == nil }

    /// The keys as readers see them.
    var snapshot: StoreSnapshot { jobs.running?.snapshot ?? store.snapshot() }

    /// Runs `work` as a job, and then `complete` on the loop. `work` must not use the replica.
    func runJob<Result>(
        at now: Instant, into effects: inout ReplicaEffects, _ work: @escaping (Keyspace) -> Result,
        then complete: @escaping (Replica, Result, Instant, inout ReplicaEffects) -> Void
    ) {
        guard let keyspace else { preconditionFailure("a second job") }
        let result = Slot<Result>()
        jobs.running = RunningJob(
            keyspace: keyspace, snapshot: keyspace.store.snapshot(), figures: keyspace.figures, since: now
        ) { replica, now, effects in
            guard let value = result.value.take() else { preconditionFailure("a job was finished before it ran") }
            complete(replica, value, now, &effects)
        }
        self.keyspace = nil
        effects.job = ApplyJob { result.value = keyspace.readingBackend(work) }
    }

    /// Runs `work` on a third thread, beside jobs and the loop. It must use neither the replica nor the keyspace.
    /// One side job runs at a time.
    func runSideJob<Result>(
        into effects: inout ReplicaEffects, _ work: @escaping () -> Result,
        then complete: @escaping (Replica, Result, Instant, inout ReplicaEffects) -> Void
    ) {
        precondition(jobs.side == nil, "a second side job")
        let result = Slot<Result>()
        jobs.side = { replica, now, effects in
            guard let value = result.value.take() else { preconditionFailure("a side job was finished before it ran") }
            complete(replica, value, now, &effects)
        }
        effects.sideJob = ApplyJob { result.value = work() }
    }

    /// The job of `ReplicaEffects.sideJob` has run. Call `flush` afterwards.
    package func finishSideJob(at now: Instant, into effects: inout ReplicaEffects) {
        guard let complete = jobs.side.take() else { preconditionFailure("no side job runs") }
        if !isHalted { complete(self, now, &effects) }
    }

    /// Starts a job for a request when its turn comes.
    func queueJob(for token: RequestToken?, into effects: inout ReplicaEffects, _ start: @escaping Completion) {
        guard let token, jobs.waiting.count >= Replica.maxWaitingJobs else {
            return jobs.waiting.append(WaitingJob(token: token, start: start))
        }
        effects.refuse(token, at: .jobs)
    }

    /// Clients' requests that wait for a job. Each takes about 200 bytes.
    static let maxWaitingJobs = 65_536

    /// The job of `ReplicaEffects.job` has run. Call `flush` afterwards.
    package func finishJob(at now: Instant, wall: WallTime, into effects: inout ReplicaEffects) {
        guard let job = jobs.running.take() else { preconditionFailure("no job runs") }
        keyspace = job.keyspace
        if exchange(&jobs.runsForRequest, with: false) { jobs.yieldsThrough = raft.commit }
        let took = now - job.since
        if took > options.raft.heartbeatInterval {
            delayExpiries(afterJobOf: took, at: now)
            // After a large deletion, only the snapshot still has the old index.
            effects.discarded.append(Discarded(job.snapshot))
        }
        if !isHalted { job.complete(self, now, &effects) }
        if let (token, size) = jobs.committed.take() {
            handle(.backendCommitted(token, size), at: now, wall: wall, into: &effects)
        }
        if !isHalted { takeWaitingWatchInputs(into: &effects) }
    }

    private var mayStartWaitingJob: Bool {
        !jobs.waiting.isEmpty && (applied.index >= jobs.yieldsThrough || backlog.entries.isEmpty || isStoreBehind)
    }

    var hasJobToStart: Bool {
        mayStartWaitingJob || !watches.waiting.isEmpty || hub.hasCatchUpWork || backlog.needsJob && !isStoreBehind
    }

    func startNextJob(at now: Instant, into effects: inout ReplicaEffects) {
        for _ in 0..<4 where jobs.running == nil && !isHalted {
            jobs.nextKind = (jobs.nextKind + 1) % 4
            switch jobs.nextKind {
            case 0: if backlog.needsJob, !isStoreBehind, !isRemoved { startApplyJob(at: now, into: &effects) }
            case 1: if !watches.waiting.isEmpty { startWatchInputJob(at: now, into: &effects) }
            case 2:
                guard mayStartWaitingJob else { continue }
                jobs.waiting.popFirst()?.start(self, now, &effects)
                jobs.runsForRequest = jobs.running != nil
            default: if hub.hasCatchUpWork { startCatchUpJob(at: now, into: &effects) }
            }
        }
    }
}

/// Memory that takes long to free. The member's owner calls `free` on another thread.
///
/// `@unchecked Sendable`: nothing else uses the contents any more.
package final class Discarded: @unchecked Sendable {
    private var contents: Any?

    init(_ contents: Any) { self.contents = contents }

    package func free() { contents = nil }
}
