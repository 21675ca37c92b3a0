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
    let identity: NodeIdentity
    let metrics: NodeMetrics
    let snapshotDesk: SnapshotDesk?
    let defragmenter: Defragmenter
    let loop: any EventLoop
    let applyThread: ApplyThread
    private var memory: MemberMemory
    private var pace = TurnPace()
    /// The client loops know that the member is not behind itself.
    private var isBack: Bool
    private let clock: any NodeClock
    private let logger: Logger
    private let replica: Replica
    private var effects = ReplicaEffects()
    private var timer: Scheduled<Void>?
    private var timerDeadline = Instant.distantFuture
    private var ports: [(any ClientLoopPort)?] = []
    private var deliveries: [ReplicaDelivery] = []
    private var isPaused = false
    private var isStopped = false

    private struct Mailbox {
        var events: [ReplicaEvent] = []
        var arrivals: [RequestArrival] = []
        var returned: [(stream: WatchStreamID, responses: ReturnedResponses)] = []
        var hasJobRun = false
        var hasSideJobRun = false
        var isTurnDue = false
    }
    private let mailbox = NIOLockedValueBox(Mailbox())
    private let publishedStatus = NIOLockedValueBox<ReplicaStatus?>(nil)
    private var spareEvents: [ReplicaEvent] = []

    // For observers.
    private var publisher: ObserverPublisher
    private var meter = StageMeter()
    private var ways = WayMeter()
    /// What the transport saw while the node stood still.
    private var pausedNotes: [ReplicaNote] = []

    // Where effects go. Set before `start`.
    var diskThread: DiskThread!
    var logReadThread: LogReadThread?
    var backendThread: BackendThread!
    var backend: any Backend
    var sendToPeers: (([PeerMessage]) -> Void)!
    var sendSnapshot: ((MemberID) -> Void)!
    /// The memory of the peers' queues and of snapshot transfers.
    var peerQueueBytes: () -> Int = { 0 }
    /// A turn or a job that applies something may take so long.
    var slowApply = TimeSpan.milliseconds(100)
    /// nil: this member has seen an election, or is not to hasten the first one.
    var firstElection: FirstElection?
    private var lastSlowApplyTold: Instant?
    private var jobBegan = Instant.zero
    private var heartbeats = HeartbeatMeter()
    /// Called on the loop for each note, with the time at which it happened.
    var observe: ((ReplicaNote, WallTime) -> Void)?
    /// Called on the loop once: the member cannot go on.
    var fail: ((String) -> Void)!
    /// Called on the loop once: the member is not part of the cluster any more, and has said so to whoever waits.
    var removed: () -> Void = {}
    /// Called on the loop with whom the member talks to, after each change.
    var peersChanged: ([Member]) -> Void = { _ in }
    /// Requests of this process itself, by the slot of their token.
    private var localRequests: [UInt64: EventLoopPromise<Answer>] = [:]
    private var nextLocalRequest: UInt64 = 1
    /// No client loop has this number.
    private static let localLoop: UInt8 = 255
    /// Waits for the backend commit and the job in flight, then runs once on the loop.
    private var waitingForRest: [(ReplicaDriver) -> Void] = []
    /// Asked after each turn until they say true.
    private var waitingForTurn: [(ReplicaDriver) -> Bool] = []

    init(identity: NodeIdentity, replica: Replica, backend: any Backend, loop: any EventLoop, clock: any NodeClock, metrics: NodeMetrics,
         budget: MemoryBudget, snapshotDesk: SnapshotDesk?, logger: Logger, life: UInt64) {
        self.identity = identity
        self.snapshotDesk = snapshotDesk
        self.replica = replica
        self.backend = backend
        self.loop = loop
        self.clock = clock
        self.metrics = metrics
        self.logger = logger
        defragmenter = Defragmenter(loop: loop, logger: logger)
        publisher = ObserverPublisher(life: life, membership: replica.memberList)
        applyThread = ApplyThread(name: "\(identity.name)-apply")
        memory = MemberMemory(budget)
        isBack = !replica.mayBeBehindItself
        // Client loops start before the first turn, and must know.
        if !isBack { publishedStatus.withLockedValue { $0 = replica.status() } }
    }

    // MARK: Any thread

    var published: ReplicaStatus? { publishedStatus.withLockedValue { $0 } }

    func post(_ events: [ReplicaEvent], _ arrival: RequestArrival? = nil) {
        fillMailbox { box in
            box.events.append(contentsOf: events)
            if let arrival { box.arrivals.append(arrival) }
        }
    }

    func post(_ event: ReplicaEvent) { fillMailbox { $0.events.append(event) } }

    func takeBack(_ returned: [(stream: WatchStreamID, responses: ReturnedResponses)]) {
        fillMailbox { $0.returned += returned }
    }

    @inline(__always)
    private func fillMailbox(_ fill: (inout Mailbox) -> Void) {
        let wakes = mailbox.withLockedValue { box in
            fill(&box)
            return !exchange(&box.isTurnDue, with: true)
        }
        if wakes { loop.execute { self.pacedTurn() } }
    }

    func attach(_ port: any ClientLoopPort) {
        onLoop { driver in
            while driver.ports.count <= Int(port.number) {
                driver.ports.append(nil)
                driver.deliveries.append(ReplicaDelivery())
            }
            driver.ports[Int(port.number)] = port
            if driver.isBack { driver.tellIsBack(port) }
        }
    }

    func detach(_ port: any ClientLoopPort) {
        onLoop { driver in
            if driver.ports.indices.contains(Int(port.number)) { driver.ports[Int(port.number)] = nil }
            driver.publisher.remove(port.number)
            driver.metrics.stages.setOn(driver.publisher.isObserved)
        }
    }

    func setObserving(_ port: any ClientLoopPort, _ isObserving: Bool) {
        onLoop { driver in
            if isObserving { driver.publisher.add(port.number) } else { driver.publisher.remove(port.number) }
            driver.metrics.stages.setOn(driver.publisher.isObserved)
            if isObserving { driver.scheduleTurn() }
        }
    }

    func finishLogRead(_ read: LogRead, entries: [Entry]) {
        onLoop { driver in
            driver.replica.finishLogRead(read, entries: entries)
            driver.scheduleTurn()
        }
    }

    /// Asks the member from inside this process.
    func ask(_ request: Request) -> EventLoopFuture<Answer> {
        let promise = loop.makePromise(of: Answer.self)
        onLoop { driver in
            guard !driver.isStopped else { return promise.succeed(.failed(.stopped)) }
            let slot = driver.nextLocalRequest
            driver.nextLocalRequest += 1
            driver.localRequests[slot] = promise
            driver.post(.request(RequestToken(loop: ReplicaDriver.localLoop, slot: slot), request, requiresLeader: false))
        }
        return promise.futureResult
    }

    func defragment(_ reply: @escaping Defragmenter.Reply) { onLoop { $0.defragmenter.request(on: $0, reply) } }

    private func onLoop(_ body: @escaping @Sendable (ReplicaDriver) -> Void) {
        if loop.inEventLoop { body(self) } else { loop.execute { body(self) } }
    }

    // MARK: The loop

    func start() {
        loop.preconditionInEventLoop()
        clock.observe { [weak self] in
            guard let self else { return }
            self.loop.execute { self.clockChanged() }
        }
        turn()
    }

    private func clockChanged() {
        guard !isStopped else { return }
        timer?.cancel()
        timer = nil
        timerDeadline = .distantFuture
        turn()
    }

    private func pacedTurn() {
        guard pace.mustLookAtSockets(at: SystemClock().now()) else { return turn() }
        loop.scheduleTask(in: TurnPace.pause) { self.turn() }
    }

    /// One batch: everything that waits goes in, everything that came of it goes out.
    private func turn() {
        var returned: [(stream: WatchStreamID, responses: ReturnedResponses)] = []
        var hasJobRun = false
        var hasSideJobRun = false
        let (events, arrivals) = mailbox.withLockedValue { box in
            box.isTurnDue = false
            if isPaused || isStopped { return ([ReplicaEvent](), [RequestArrival]()) }
            let batch = (box.events, box.arrivals)
            box.events = spareEvents
            if !box.arrivals.isEmpty { box.arrivals.removeAll(keepingCapacity: true) }
            swap(&returned, &box.returned)
            swap(&hasJobRun, &box.hasJobRun)
            swap(&hasSideJobRun, &box.hasSideJobRun)
            return batch
        }
        guard !isPaused, !isStopped else { return }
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
        // The events' payloads are released here, off the other threads; the array is used again.
        spareEvents = events
        spareEvents.removeAll(keepingCapacity: true)
        if let start { meterOutputs(arrivals, at: start) } else { ways.forget() }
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
        logger.warning("applying took too long", metadata: [
            "took": "\((now - began).milliseconds)ms", "expected-duration": "\(slowApply.milliseconds)ms", "entries": "\(before.distance(to: applied))",
        ])
    }

    /// etcd counts one failure for each follower. The text is etcd's, since operators search for it.
    private func noteLateHeartbeat(after pause: TimeSpan) {
        metrics.lateHeartbeats.add(UInt64(replica.peers.count { $0.id != identity.member }), ordering: .relaxed)
        logger.warning("leader failed to send out heartbeat on time", metadata: [
            "took": "\(pause.milliseconds)ms", "heartbeat-interval": "\(identity.options.raft.heartbeatInterval.milliseconds)ms",
        ])
    }

    private func scheduleTurn() { fillMailbox { _ in } }

    private func carryOut(at now: Instant, wall: WallTime) {
        // Before anything leaves: what a peer does about a message comes after what this member says of sending it.
        let stamp = effects.notes.isEmpty ? 0 : clock.wallMicroseconds()
        for batch in effects.persist { diskThread.submit(.persist(batch)) }
        if let job = effects.job {
            jobBegan = SystemClock().now()
            applyThread.run(job) { self.fillMailbox { $0.hasJobRun = true } }
        }
        if let job = effects.sideJob { applyThread.runBeside(job) { self.fillMailbox { $0.hasSideJobRun = true } } }
        for discarded in effects.discarded { applyThread.free(discarded) }
        // Without new entries the messages mostly carry the commit index, and the answer to a write should not wait for that.
        let answersFirst = effects.persist.isEmpty && effects.notes.isEmpty && !effects.answers.isEmpty
        if !answersFirst { sendMessages(at: now) }
        for commit in effects.backendCommits { backendThread.submit(.commit(commit, backend)) }
        if let index = effects.compactLog { diskThread.submit(.compact(upTo: index)) }
        for read in replica.takeLogReads() { logReadThread?.submit(read) }
        for peer in effects.snapshots { sendSnapshot(peer) }
        // Whoever has the answer may ask for `/health` next, which goes by what is published.
        if effects.notes.contains(where: \.isWaitedFor) {
            publishesAtOnce = true
            publish(at: now)
        }
        deliver()
        if !isBack, !replica.mayBeBehindItself {
            (isBack, publishesAtOnce) = (true, true)
            publish(at: now)
            for case let port? in ports { tellIsBack(port) }
        }
        if answersFirst { sendMessages(at: now) }
        for note in effects.notes {
            take(note, at: now, wall: wall, wallMicroseconds: stamp)
            switch note {
            case .cannotApply(let index, let reason):
                fail("entry \(index.rawValue) of the log cannot be applied (\(reason)); a newer version may be able to")
            case .diverged(let divergence): fail(divergence.description)
            case .membershipChanged:
                heartbeats.peersChanged()
                peersChanged(replica.peers)
            case .removed: removed()
            default: break
            }
        }
        effects.removeAll()
    }

    private func sendMessages(at now: Instant) {
        guard !effects.messages.isEmpty else { return }
        sendToPeers(effects.messages)
        if let pause = heartbeats.sent(at: now, isLeader: replica.isLeader, interval: identity.options.raft.heartbeatInterval) { noteLateHeartbeat(after: pause) }
    }

    private func take(_ note: ReplicaNote, at now: Instant, wall: WallTime, wallMicroseconds: Int64) {
        log(note)
        metrics.count(note, unixSeconds: wallMicroseconds / 1_000_000)
        publisher.take(note, term: replica.term, isLearner: replica.isLearner, at: now, wallMicroseconds: wallMicroseconds)
        observe?(note, wall)
    }

    /// News of the transport's. On the loop.
    func note(_ note: ReplicaNote) {
        loop.preconditionInEventLoop()
        guard !isStopped else { return }
        guard !isPaused else { return pausedNotes.append(note) }
        take(note, at: clock.now(), wall: clock.wall(), wallMicroseconds: clock.wallMicroseconds())
        if publisher.isObserved { scheduleTurn() }
        if case .peerFound(let peer) = note, let delay = firstElection?.connected(to: peer) { campaignFirst(after: delay) }
    }

    private func campaignFirst(after delay: TimeSpan) {
        loop.scheduleTask(in: .nanoseconds(clock.realTime(for: delay).nanoseconds)) { [weak self] in
            guard let self, !isStopped, replica.term == .zero else { return }
            post(.campaign)
            if let delay = firstElection?.nextAttempt() { campaignFirst(after: delay) }
        }
    }

    private func meterArrivals(_ arrivals: [RequestArrival], _ events: [ReplicaEvent], at start: Instant) {
        for arrival in arrivals { metrics.stages.record(.queue, start - arrival.since, count: arrival.requests) }
        for event in events {
            ways.take(event, at: start)
            guard case .peer(let message) = event, case .raft(let raft) = message.body, case .appendAccepted(let match) = raft.body else { continue }
            meter.accepted(match, from: message.from, at: start, into: metrics.stages)
        }
    }

    private func meterOutputs(_ arrivals: [RequestArrival], at start: Instant) {
        meter.sends(effects.messages, at: start)
        ways.handled(
            replica.progress, revision: replica.revision, writes: effects.persist, arrival: arrivals.first?.since,
            during: start...max(start, SystemClock().now()), into: metrics.stages)
    }

    /// One hop for each client loop with observers, when there is something to tell.
    private func tellObservers(at now: Instant) {
        guard publisher.isObserved else { return }
        let all = publisher.news(replica.progress, at: now, wallMicroseconds: clock.wallMicroseconds(),
                                 stages: metrics.stages, budget: memory.budget) { replica.status() }
        for (number, news) in all {
            guard ports.indices.contains(Int(number)), let port = ports[Int(number)] else { continue }
            var delivery = ReplicaDelivery()
            delivery.observed = news
            port.eventLoop.execute { [delivery] in port.deliver(delivery) }
        }
    }

    /// One hop per client loop and turn.
    private func deliver() {
        guard !(effects.answers.isEmpty && effects.grants.isEmpty && effects.watch.isEmpty
                && effects.leaderlessStreams.isEmpty && effects.unreadAnswers.isEmpty
                && effects.overloadedStreams.isEmpty) else { return }
        for unread in effects.unreadAnswers where deliveries.indices.contains(Int(unread.token.loop)) {
            deliveries[Int(unread.token.loop)].unreadAnswers.append(unread)
        }
        for stream in effects.overloadedStreams where deliveries.indices.contains(Int(stream.loop)) {
            deliveries[Int(stream.loop)].overloadedStreams.append(stream)
        }
        memory.reserveLargeResponses(effects.watch)
        for (token, answer) in effects.answers where token.loop == ReplicaDriver.localLoop {
            localRequests.removeValue(forKey: token.slot)?.succeed(answer)
        }
        for (token, answer) in effects.answers where deliveries.indices.contains(Int(token.loop)) {
            deliveries[Int(token.loop)].answers.append((token, answer))
        }
        for grant in effects.grants {
            if ports.count == 1 {
                deliveries[0].grants.append(grant)
                continue
            }
            for loop in deliveries.indices {
                let tokens = grant.tokens.filter { Int($0.loop) == loop }
                guard !tokens.isEmpty else { continue }
                deliveries[loop].grants.append(ReadGrant(tokens: tokens, callers: grant.callers, auth: grant.auth, snapshot: grant.snapshot,
                                                           backend: grant.backend, term: grant.term))
            }
        }
        if ports.count == 1 {
            swap(&deliveries[0].watch, &effects.watch)
        } else {
            for output in effects.watch where deliveries.indices.contains(Int(output.stream.loop)) {
                deliveries[Int(output.stream.loop)].watch.append(output)
            }
        }
        for stream in effects.leaderlessStreams where deliveries.indices.contains(Int(stream.loop)) {
            deliveries[Int(stream.loop)].leaderlessStreams.append(stream)
        }
        for number in deliveries.indices where !deliveries[number].isEmpty {
            var delivery = exchange(&deliveries[number], with: ReplicaDelivery())
            delivery.revision = replica.revision
            delivery.reservation = memory.reserve(delivery.watch)
            guard let port = ports[number] else { continue }
            port.eventLoop.execute { [delivery] in port.deliver(delivery) }
        }
    }

    private func tellIsBack(_ port: any ClientLoopPort) {
        var delivery = ReplicaDelivery()
        (delivery.isMemberBack, delivery.revision) = (true, replica.revision)
        port.eventLoop.execute { [delivery] in port.deliver(delivery) }
    }

    /// Keeps one timer. It is only set anew when the machine wants to be woken earlier, so a busy loop sets none.
    private func arm(now: Instant) {
        var deadline = min(replica.nextDeadline, publisher.deadline)
        if memory.keepsWatchersWaiting { deadline = min(deadline, now + ReplicaDriver.publishInterval) }
        if isPublishDue { deadline = min(deadline, lastPublished + ReplicaDriver.publishInterval) }
        guard deadline < timerDeadline || timer == nil, deadline < .distantFuture else { return }
        timer?.cancel()
        timerDeadline = deadline
        let delay = max(0, clock.realTime(for: deadline - now).nanoseconds)
        timer = loop.scheduleTask(in: .nanoseconds(delay)) { [self] in
            timer = nil
            timerDeadline = .distantFuture
            turn()
        }
    }

    private var lastPublished = Instant.zero
    private var isPublishDue = false
    private var publishesAtOnce = true
    /// Must stay the last stored property.
    let remains = Remains()
    /// Between two pictures, unless something changed that people wait for: taking one costs a few microseconds.
    private static let publishInterval = TimeSpan.milliseconds(20)

    private func publish(at now: Instant) {
        guard publishesAtOnce || now - lastPublished >= ReplicaDriver.publishInterval else {
            isPublishDue = true
            return
        }
        lastPublished = now
        isPublishDue = false
        publishesAtOnce = false
        memory.countLog(replica.logBytes + peerQueueBytes())
        let status = replica.status()
        publishedStatus.withLockedValue { $0 = status }
    }

    private func log(_ note: ReplicaNote) {
        switch note {
        case .raft(let note):
            let (level, text) = Self.describe(note)
            logger.log(level: level, "\(text)", metadata: ["term": "\(replica.term.rawValue)"])
        case .membershipChanged(let membership):
            logger.info("membership changed", metadata: ["members": "\(membership.members.map { $0.name.isEmpty ? "\($0.id)" : "\($0.id) (\($0.name))" }.joined(separator: ", "))"])
        case .authSwitched(let isEnabled): logger.notice("authentication \(isEnabled ? "enabled" : "disabled")")
        case .alarmsChanged(let alarms):
            logger.warning("alarms changed", metadata: ["alarms": "\(alarms)"])
        case .compacted(let revision): logger.info("compacted", metadata: ["revision": "\(revision.rawValue)"])
        case .leaseExpired(let lease, let keys): logger.debug("lease expired", metadata: ["lease": "\(String(lease.rawValue, radix: 16))", "keys": "\(keys)"])
        case .snapshotSent(let peer, let succeeded):
            logger.log(level: succeeded ? .info : .warning, "\(succeeded ? "snapshot sent" : "a snapshot did not get through")", metadata: ["peer": "\(peer)"])
        case .peerLost(let peer): logger.info("connection to a peer lost", metadata: ["peer": "\(peer)"])
        case .peerFound(let peer): logger.info("connected to a peer", metadata: ["peer": "\(peer)"])
        case .snapshotInstalled(let position): logger.info("snapshot installed", metadata: ["index": "\(position.index.rawValue)"])
        case .statesDiffer(let index):
            logger.error("the members' states differ and no majority agrees: the CORRUPT alarm is raised", metadata: ["index": "\(index.rawValue)"])
        case .removed:
            logger.warning("the member has been permanently removed from the cluster")
            logger.warning("the data-dir used by this member must be removed")
        case .cannotApply, .diverged: break
        }
    }

    private static func describe(_ note: RaftNote) -> (Logger.Level, String) {
        switch note {
        case .roleChanged(let role, let term, let leader): (.info, "became \(role) in term \(term.rawValue), leader \(leader)")
        case .leaderChanged(let leader, let term):
            (.info, leader == .none ? "lost the leader of term \(term.rawValue)" : "\(leader) leads term \(term.rawValue)")
        case .electionTimeout(let after): (.info, "no leader heard of for \(after.milliseconds) ms")
        case .leaderConnectionLost(let leader, let term): (.info, "leader \(leader) of term \(term.rawValue) is gone: its connections closed, a new one was refused")
        case .preVoteAsked(let term): (.info, "asking for pre-votes of term \(term.rawValue)")
        case .voteAsked(let term): (.info, "asking for votes of term \(term.rawValue)")
        case .voteCast(let candidate, let term, let isPreVote): (.info, "\(isPreVote ? "pre-vote" : "vote") for \(candidate) in term \(term.rawValue)")
        case .voteRefused(let candidate, let term, let isPreVote, let reason):
            (.info, "\(isPreVote ? "pre-vote" : "vote") refused to \(candidate) in term \(term.rawValue): \(reason)")
        case .voteReceived(let voter, let granted, let isPreVote, let term):
            (.debug, "\(voter) \(granted ? "granted" : "refused") its \(isPreVote ? "pre-vote" : "vote") of term \(term.rawValue)")
        case .elected(let term, let votes, let voters): (.info, "elected in term \(term.rawValue) by \(votes) of \(voters)")
        case .steppedDown(let term, let reason): (.warning, "stepped down from term \(term.rawValue): \(reason)")
        case .firstCommit(let term, let index): (.info, "first commit of term \(term.rawValue) at entry \(index.rawValue)")
        case .configurationChanged(let configuration): (.info, "voters \(configuration.voters), learners \(configuration.learners)")
        case .transferStarted(let heir): (.info, "handing leadership to \(heir)")
        case .transferAborted(let heir): (.warning, "\(heir) did not take leadership over")
        case .diskStuck(let after): (.warning, "the log's disk has not finished a write for \(after.milliseconds) ms")
        case .diskRecovered(let after): (.warning, "the log's disk finished a write after \(after.milliseconds) ms")
        case .peerForgot(let peer, let acknowledged, let has):
            (.error, "\(peer) acknowledged entry \(acknowledged.rawValue) and has only \(has.rawValue): its disk lost data or is an old one; it is brought up to date, but check that disk, and replace the member if it is not sound")
        case .messageRefused(let peer, let fault): (.warning, "a message from \(peer) was ignored: \(fault)")
        case .snapshotNeeded(let peer): (.info, "\(peer) is behind the log and gets a snapshot")
        }
    }

    // MARK: Control (on the loop)

    /// Stands still as a stopped process does: nothing is handled, no timer runs. What arrives waits.
    func setPaused(_ paused: Bool) {
        loop.preconditionInEventLoop()
        guard paused != isPaused else { return }
        isPaused = paused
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
        for (_, promise) in localRequests { promise.succeed(.failed(.stopped)) }
        localRequests = [:]
        timer?.cancel()
        timer = nil
        ports = []
        deliveries = []
    }

    /// Lets go of everything around the machine, after `stop` and after the threads have ended: they and the peers know the driver, and
    /// files must close with the last user, so that the same process can open them again.
    func dismantle() {
        loop.preconditionInEventLoop()
        precondition(isStopped, "a running driver needs its parts")
        sendToPeers = { _ in }
        sendSnapshot = { _ in }
        peerQueueBytes = { 0 }
        observe = nil
        fail = { _ in }
        removed = {}
        peersChanged = { _ in }
        waitingForRest = []
        waitingForTurn = []
        effects = ReplicaEffects()
        diskThread = nil
        logReadThread = nil
        backendThread = nil
        mailbox.withLockedValue { $0.events = [] }
    }

    var isLeader: Bool { replica.isLeader }
    var revision: Revision { replica.revision }
    var leader: MemberID { replica.leader }
    /// The members as this one knows them: the table, or what it was told when it joined.
    var knownMembers: [Member] { replica.knownMembers }
    var peers: [Member] { replica.peers }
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
        publishesAtOnce = true
        publish(at: clock.now())
        scheduleTurn()
    }

    func wants(_ snapshot: SnapshotMetadata) -> Bool { replica.wants(snapshot) }

    /// On the loop, at rest.
    func install(_ snapshot: SnapshotMetadata, from peer: MemberID, state: ReplicaState, backend: any Backend,
                 reader: any BackendReader) {
        self.backend = backend
        defragmenter.backendWasReplaced()
        replica.install(snapshot, from: peer, state: state, backend: backend, reader: reader, at: clock.now(), wall: clock.wall(), into: &effects)
        scheduleTurn()
    }
}

extension ReplicaNote {
    /// People and programs act on it at once.
    fileprivate var isWaitedFor: Bool {
        switch self {
        case .raft(.roleChanged), .raft(.leaderChanged), .raft(.elected), .raft(.steppedDown), .membershipChanged, .authSwitched, .alarmsChanged: true
        default: false
        }
    }
}
