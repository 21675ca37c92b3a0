import Base
import Log
import Logging
import NIOConcurrencyHelpers
import NIOCore
import Raft
import Replica
import Store

/// Runs one member's machine on its event loop: collects events, carries out effects, keeps the one timer.
///
/// Everything but the mailbox and what is under a lock is confined to `loop`, hence @unchecked Sendable.
final class ReplicaDriver: WatchReturnPort, @unchecked Sendable {
    /// The parts of the node that carry out the member's effects.
    struct Outlets {
        let threads: MemberThreads
        let peers: PeerTransport
        let snapshots: SnapshotSender
        let ending: NodeEnding
        /// Called on the loop for each note, with the time at which it happened.
        let observe: (@Sendable (ReplicaNote, WallTime) -> Void)?
        let onReady: (@Sendable () -> Void)?
    }

    let identity: NodeIdentity
    let metrics: NodeMetrics
    let snapshotDesk: SnapshotDesk?
    let defragmenter: Defragmenter
    let succession: StoreSuccession
    let loop: any EventLoop
    let mailbox: ReplicaMailbox
    let outlets: Outlets
    let memory: MemberMemory
    private var pace = TurnPace()
    var survey: AccountSurvey
    /// As the client loops know it.
    var startProgress = StartProgress(stage: .starting)
    let clock: any NodeClock
    let logger: Logger
    private var warnings = ThrottledLog()
    let replica: Replica
    var effects = ReplicaEffects()
    private lazy var timer = LoopTimer(on: loop)
    private var timerDeadline = Instant.distantFuture
    var ports: [(any ClientLoopPort)?] = []
    var deliveries: [ReplicaDelivery] = []
    private var isPaused = false
    private var loggedMembers: [Member] = []
    var isStopped = false

    private let publishedStatus = NIOLockedValueBox<ReplicaStatus?>(nil)
    private let standing = StandingGrant()
    private var spareEvents: [ReplicaEvent] = []

    // For observers.
    var publisher: ObserverPublisher
    var meter = StageMeter()
    var ways = WayMeter()
    /// What the transport saw while the node stood still.
    private var pausedNotes: [ReplicaNote] = []

    var backend: any Backend
    /// Applying is slow if a turn or a job takes longer than this.
    private let slowApply: TimeSpan
    /// nil: this member has seen an election, or is not to hasten the first one.
    private var firstElection: FirstElection?
    private var lastSlowApplyTold: Instant?
    private var jobBegan = Instant.zero
    private var heartbeats = HeartbeatMeter()
    /// Requests of this process itself, by the slot of their token.
    var localRequests: [UInt64: EventLoopPromise<Answer>] = [:]
    var nextLocalRequest: UInt64 = 1
    /// Waits for the backend commit and the job in flight, then runs once on the loop.
    private var waitingForRest: [(ReplicaDriver) -> Void] = []
    /// Asked after each turn until they say true.
    private var waitingForTurn: [(ReplicaDriver) -> Bool] = []

    init(
        _ member: OpenedMember, replica: Replica, mailbox: ReplicaMailbox, outlets: Outlets,
        in environment: NodeEnvironment, life: UInt64
    ) {
        self.replica = replica
        self.mailbox = mailbox
        self.outlets = outlets
        identity = member.identity
        backend = member.files.backend
        metrics = member.metrics
        logger = member.logger
        loop = mailbox.loop
        clock = environment.clock
        slowApply = member.configuration.slowApply
        firstElection = member.firstElection
        snapshotDesk = SnapshotDesk(
            directory: member.configuration.effectiveDataDirectory + "/member", disk: environment.disk,
            room: member.room, logger: logger)
        succession = member.succession
        defragmenter = Defragmenter(loop: loop, logger: logger)
        publisher = ObserverPublisher(life: life, membership: replica.memberList)
        memory = MemberMemory(member.budget) { mailbox.fill { _ in } }
        survey = AccountSurvey(peers: replica.peers.map(\.id))
        // Client loops start before the first turn, and must know that the member is not ready.
        publishedStatus.withLockedValue { $0 = replica.status() }
    }

    // MARK: Any thread

    var published: ReplicaStatus? { publishedStatus.withLockedValue { $0 } }

    var standingGrant: ReadGrant? { standing.current }

    func post(_ events: [ReplicaEvent], _ arrival: RequestArrival? = nil) {
        mailbox.fill { box in
            box.events.append(contentsOf: events)
            if let arrival { box.arrivals.append(arrival) }
        }
    }

    func post(_ event: ReplicaEvent) { mailbox.post(event) }

    func takeBack(_ returned: [(stream: WatchStreamID, responses: ReturnedResponses)]) {
        mailbox.fill { $0.returned += returned }
    }

    func defragment(_ reply: @escaping Defragmenter.Reply) { onLoop { $0.defragmenter.request(on: $0, reply) } }

    func onLoop(_ body: @escaping @Sendable (ReplicaDriver) -> Void) {
        if loop.inEventLoop { body(self) } else { loop.execute { body(self) } }
    }

    // MARK: The loop

    func start() {
        loop.preconditionInEventLoop()
        mailbox.driver = self
        clock.observe { [weak self] in
            guard let self else { return }
            self.loop.execute { self.clockChanged() }
        }
        beginSurvey()
        turn()
    }

    private func clockChanged() {
        guard !isStopped else { return }
        timer.cancel()
        turn()
    }

    func pacedTurn() {
        guard pace.mustLookAtSockets(at: SystemClock().now()) else { return turn(isScheduled: true) }
        loop.scheduleTask(in: TurnPace.pause) { self.turn(isScheduled: true) }
    }

    /// One batch: everything that waits goes in, everything that came of it goes out.
    /// - Parameter isScheduled: the mailbox has asked for this turn. Only then may it ask for another one. Two series
    ///   of turns would fill each other's pauses, and the loop would not read its sockets.
    private func turn(isScheduled: Bool = false) {
        var returned: [(stream: WatchStreamID, responses: ReturnedResponses)] = []
        var hasJobRun = false
        var hasSideJobRun = false
        var (events, arrivals) = mailbox.content.withLockedValue { box in
            if isScheduled { box.isTurnDue = false }
            if isPaused || isStopped { return ([ReplicaEvent](), [RequestArrival]()) }
            let batch = (exchange(&box.events, with: exchange(&spareEvents, with: [])), box.arrivals)
            if !box.arrivals.isEmpty { box.arrivals.removeAll(keepingCapacity: true) }
            swap(&returned, &box.returned)
            swap(&hasJobRun, &box.hasJobRun)
            swap(&hasSideJobRun, &box.hasSideJobRun)
            return batch
        }
        guard !isPaused, !isStopped else { return }
        standing.withdraw()
        let now = clock.now()
        let wall = clock.wall()
        let start = metrics.stages.now()
        if let start { meterArrivals(arrivals, events, at: start) }
        let appliedBefore = replica.progress.applied
        let began = SystemClock().now()
        if hasJobRun { replica.finishJob(at: now, wall: wall, into: &effects) }
        if hasSideJobRun { replica.finishSideJob(at: now, into: &effects) }
        memory.giveRoom(to: replica, after: effects.watch)
        for (stream, responses) in returned { replica.takeBack(responses, on: stream, into: &effects) }
        for event in events { replica.handle(event, at: now, wall: wall, into: &effects) }
        if replica.nextDeadline <= now { replica.handle(.timer, at: now, wall: wall, into: &effects) }
        replica.flush(at: now, wall: wall, into: &effects)
        noteSlowApply(since: hasJobRun ? jobBegan : began, from: appliedBefore)
        var isBusy = false
        // Jobs may follow each other without a gap, and then the member would never be at rest.
        if replica.hasBackgroundWork, waitingForRest.isEmpty || replica.isCommittingBackend {
            replica.work(at: now, into: &effects)
            isBusy = replica.hasBackgroundWork
        }
        if publisher.frames != nil { sendFrame(of: events, at: now) }
        // The events' payloads are released here, off the other threads; the array is used again.
        if !events.isEmpty { events.removeAll(keepingCapacity: true) }
        spareEvents = events
        if let start { meterOutputs(arrivals, at: start) } else { ways.forget() }
        if let grant = effects.grants.last, !isBusy, startProgress.stage == .ready {
            standing.offer(grant, of: replica, appliedBefore: appliedBefore)
        }
        carryOut(at: now, wall: wall)
        memory.count(replica)
        if let start { meter.handled(replica.progress, from: start, to: SystemClock().now(), into: metrics.stages) }
        tellObservers(at: now)
        publish(at: now)
        arm(now: now)
        if !waitingForRest.isEmpty && replica.isAtRest {
            for body in exchange(&waitingForRest, with: []) { body(self) }
            isBusy = true
        }
        if !waitingForTurn.isEmpty { waitingForTurn.removeAll { $0(self) } }
        if isBusy { scheduleTurn() }
        pace.turnEnded(at: SystemClock().now())
    }

    /// The machine has no clock, and what else is in a turn is little: its time stands for that of applying.
    private func noteSlowApply(since began: Instant, from before: LogIndex) {
        let applied = replica.progress.applied
        guard applied > before else { return }
        let now = SystemClock().now()
        guard now - began > slowApply else { return }
        metrics.slowApplies.add(1, ordering: .relaxed)
        // A member that is always slow would have nothing else in its log.
        if let last = lastSlowApplyTold, now < last + .seconds(1) { return }
        lastSlowApplyTold = now
        logger.warning(
            "applying took too long",
            metadata: [
                "took": "\((now - began).milliseconds)ms", "expected-duration": "\(slowApply.milliseconds)ms",
                "entries": "\(before.distance(to: applied))",
            ])
    }

    /// etcd counts one failure for each follower. The text is etcd's, since operators search for it.
    private func noteLateHeartbeat(after pause: TimeSpan) {
        metrics.lateHeartbeats.add(UInt64(replica.peers.count { $0.id != identity.member }), ordering: .relaxed)
        logger.warning(
            "leader failed to send out heartbeat on time",
            metadata: [
                "took": "\(pause.milliseconds)ms",
                "heartbeat-interval": "\(identity.options.raft.heartbeatInterval.milliseconds)ms",
            ])
    }

    func finishLogRead(_ read: LogRead, entries: [Entry]) {
        replica.finishLogRead(read, entries: entries)
        scheduleTurn()
    }

    func logWasCut(through index: LogIndex) {
        logger.debug("the log dropped old entries to free space", metadata: ["index": "\(index.rawValue)"])
        replica.logWasCut(through: index)
        scheduleTurn()
    }

    func scheduleTurn() { mailbox.fill { _ in } }

    private func carryOut(at now: Instant, wall: WallTime) {
        // Before anything leaves: what a peer does about a message comes after what this member says of sending it.
        let stamp = effects.notes.isEmpty ? 0 : clock.wallMicroseconds()
        let threads = outlets.threads
        for batch in effects.persist { threads.disk.submit(.persist(batch)) }
        if let job = effects.job {
            jobBegan = SystemClock().now()
            threads.apply.run(job) { [mailbox] in mailbox.fill { $0.hasJobRun = true } }
        }
        if let job = effects.sideJob {
            threads.apply.runBeside(job) { [mailbox] in mailbox.fill { $0.hasSideJobRun = true } }
        }
        for discarded in effects.discarded { threads.apply.free(discarded) }
        // Without new entries the messages mostly carry the commit index, and the answer to a write should not wait
        // for that.
        let answersFirst = effects.persist.isEmpty && effects.notes.isEmpty && !effects.answers.isEmpty
        if !answersFirst { sendMessages(at: now) }
        for commit in effects.backendCommits { threads.backend.submit(.commit(commit, backend)) }
        if let index = effects.compactLog { threads.disk.submit(.compact(upTo: index)) }
        for chore in effects.logChores { threads.disk.submit(chore) }
        if effects.removesOlderStores { removeOlderStores() }
        // The defragmenter logs a failure.
        if effects.defragments { defragmenter.request(on: self) { _ in } }
        for read in replica.takeLogReads() { threads.logReads.submit(read) }
        for peer in effects.snapshots { sendSnapshot(to: peer) }
        // Whoever has the answer may ask for `/health` next, which goes by what is published.
        if effects.notes.contains(where: \.isWaitedFor) {
            publishesAtOnce = true
            publish(at: now)
        }
        reportStartProgress()
        deliver()
        if answersFirst { sendMessages(at: now) }
        for note in effects.notes {
            take(note, at: now, wall: wall, wallMicroseconds: stamp)
            switch note {
            case .cannotApply(let index, let reason):
                outlets.ending.fail(
                    "entry \(index.rawValue) of the log cannot be applied (\(reason)); "
                        + "a newer version may be able to")
            case .diverged(let divergence): outlets.ending.fail(divergence.description)
            case .membershipChanged:
                heartbeats.peersChanged()
                connectPeers()
            case .removed: outlets.ending.leave()
            default: break
            }
        }
        for limit in effects.reachedLimits { warnings.warn("refusing requests: \(limit.rawValue)", to: logger) }
        effects.removeAll()
    }

    func connectPeers() { outlets.peers.setPeers(PeerAddress.all(of: replica.peers, logger: logger)) }

    private func sendMessages(at now: Instant) {
        guard !effects.messages.isEmpty else { return }
        outlets.peers.send(effects.messages)
        if let pause = heartbeats.sent(
            at: now, isLeader: replica.isLeader, interval: identity.options.raft.heartbeatInterval)
        {
            noteLateHeartbeat(after: pause)
        }
    }

    /// Each member publishes its name and client URLs when it starts. That is not a change of the membership.
    private func isNews(_ note: ReplicaNote) -> Bool {
        guard case .membershipChanged(let membership) = note else { return true }
        let members = membership.members.map { Member(id: $0.id, peerURLs: $0.peerURLs, isLearner: $0.isLearner) }
        return exchange(&loggedMembers, with: members) != members
    }

    private func take(_ note: ReplicaNote, at now: Instant, wall: WallTime, wallMicroseconds: Int64) {
        if isNews(note) { note.log(to: logger, term: replica.term) }
        if case .snapshotSent(let peer, succeeded: false) = note { logSnapshotPause(for: peer) }
        metrics.count(note, unixSeconds: wallMicroseconds / 1_000_000)
        publisher.take(
            note, term: replica.term, isLearner: replica.isLearner, at: now, wallMicroseconds: wallMicroseconds)
        outlets.observe?(note, wall)
    }

    /// News of the transport's. On the loop.
    func note(_ note: ReplicaNote) {
        loop.preconditionInEventLoop()
        guard !isStopped else { return }
        guard !isPaused else { return pausedNotes.append(note) }
        take(note, at: clock.now(), wall: clock.wall(), wallMicroseconds: clock.wallMicroseconds())
        if publisher.isObserved { scheduleTurn() }
        if case .peerFound(let peer) = note, let delay = firstElection?.connected(to: peer) {
            campaignFirst(after: delay)
        }
    }

    private func campaignFirst(after delay: TimeSpan) {
        loop.scheduleTask(in: .nanoseconds(clock.realTime(for: delay).nanoseconds)) { [weak self] in
            guard let self, !isStopped, replica.term == .zero else { return }
            post(.campaign)
            if let delay = firstElection?.nextAttempt() { campaignFirst(after: delay) }
        }
    }

    /// Keeps one timer. It is only set anew when the machine wants to be woken earlier, so a busy loop sets none.
    private func arm(now: Instant) {
        var deadline = min(replica.nextDeadline, publisher.deadline)
        if isPublishDue { deadline = min(deadline, lastPublished + ReplicaDriver.publishInterval) }
        guard deadline < timerDeadline || !timer.isSet, deadline < .distantFuture else { return }
        timerDeadline = deadline
        let delay = max(0, clock.realTime(for: deadline - now).nanoseconds)
        timer.set(after: .nanoseconds(delay)) { [self] in turn() }
    }

    private var lastPublished = Instant.zero
    private var isPublishDue = false
    private var publishesAtOnce = true
    /// Between two pictures, unless something changed that people wait for: taking one costs a few microseconds.
    private static let publishInterval = TimeSpan.milliseconds(20)

    func publishNow() {
        publishesAtOnce = true
        publish(at: clock.now())
    }

    private func publish(at now: Instant) {
        guard publishesAtOnce || now - lastPublished >= ReplicaDriver.publishInterval || isSlowed else {
            isPublishDue = true
            return
        }
        lastPublished = now
        isPublishDue = false
        publishesAtOnce = false
        let queued = outlets.peers.sendQueueBytes + outlets.peers.receiveQueueBytes + outlets.snapshots.bufferedBytes
        memory.countLog(replica.logBytes + queued)
        let status = replica.status()
        publishedStatus.withLockedValue { $0 = status }
    }

    // MARK: Control (on the loop)

    /// Stands still as a stopped process does: nothing is handled, no timer runs. What arrives waits.
    func setPaused(_ paused: Bool) {
        loop.preconditionInEventLoop()
        guard paused != isPaused else { return }
        isPaused = paused
        standing.withdraw()
        guard !paused else { return }
        let notes = pausedNotes
        pausedNotes = []
        for note in notes { self.note(note) }
        turn()
    }

    /// Nothing is handled any more.
    func stop() {
        loop.preconditionInEventLoop()
        isStopped = true
        standing.withdraw()
        memory.stopWaiting()
        for (_, promise) in localRequests { promise.succeed(.failed(.stopped)) }
        localRequests = [:]
        timer.cancel()
        ports = []
        deliveries = []
    }

    /// Breaks the cycles through the mailbox, after `stop` and after the threads have ended.
    func dismantle() {
        loop.preconditionInEventLoop()
        precondition(isStopped, "a running driver needs its parts")
        mailbox.driver = nil
        waitingForRest = []
        waitingForTurn = []
        effects = ReplicaEffects()
        mailbox.content.withLockedValue { $0.events = [] }
    }

    var isLeader: Bool { replica.isLeader }
    var revision: Revision { replica.revision }
    var leader: MemberID { replica.leader }
    /// The members as this one knows them: the table, or what it was told when it joined.
    var knownMembers: [Member] { replica.knownMembers }
    func takeFinalCommit() -> BackendCommit? { replica.isAtRest ? replica.finalCommit() : nil }

    func whenAtRest(_ body: @escaping (ReplicaDriver) -> Void) {
        loop.preconditionInEventLoop()
        if replica.isAtRest { body(self) } else { waitingForRest.append(body) }
    }

    /// Asks `isDone` now and after each turn until it is true.
    func afterEachTurn(_ isDone: @escaping (ReplicaDriver) -> Bool) {
        loop.preconditionInEventLoop()
        if !isDone(self) { waitingForTurn.append(isDone) }
    }

    var compactRevision: Revision { replica.compactRevision }

    func hasFinishedCompaction(through revision: Revision) -> Bool { replica.finishedCompactRevision >= revision }

    func backendWasDefragmented() {
        replica.backendWasDefragmented(at: clock.now())
        publishNow()
        scheduleTurn()
    }
}

extension ReplicaNote {
    /// People and programs act on it at once.
    fileprivate var isWaitedFor: Bool {
        switch self {
        case .raft(.roleChanged), .raft(.leaderChanged), .raft(.elected), .raft(.steppedDown), .membershipChanged,
            .authSwitched, .alarmsChanged:
            true
        default: false
        }
    }
}
