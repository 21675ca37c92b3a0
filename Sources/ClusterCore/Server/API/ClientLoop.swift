import Base
import Logging
import NIOCore
import QuarterdeckAuth
import QuarterdeckGRPC
import QuarterdeckWire
import Replica
import Store
import Synchronization

/// Everything between client connections of one event loop and one member: the table of calls that wait, the events that go
/// to the member in one batch per turn, the reads on granted snapshots.
///
/// Confined to `eventLoop`, hence @unchecked Sendable: other threads only hold the reference and schedule work on the loop.
public final class ClientLoop: ClientLoopPort, @unchecked Sendable {
    public let number: UInt8
    public let eventLoop: any EventLoop
    let port: any ReplicaPort
    let identity: NodeIdentity
    let bounds: ClientBounds
    let budget: MemoryBudget
    let auth: AuthDesk
    let logger: Logger
    /// `life.isClosed`, for other threads.
    let isRetired = Mutex<Bool>(false)
    /// What the port serves.
    var surface = ClientSurface.all
    var access = HTTPAccess()
    var rejections: RejectionLog?
    var clients: ClientMonitor?
    /// The loops whose calls `/metrics` adds up: those of the same port, and for one without calls all others of the node.
    var siblings: [ClientLoop] = []
    /// Runs a step of a long read on another thread. A deterministic test runs it on its own.
    var runLongRead: (@escaping @Sendable () -> Void) -> Void = LongReads.run

    var calls = CallTable()
    var outgoing = Outgoing()
    var member = MemberView()
    var start = Start()
    var reads = Reads()
    var watches = Watches()
    var memory: Memory
    var flow = Flow()
    var writes = WriteQueue()
    var warnings = ThrottledLog()
    var deadlines = Deadlines()
    var connections: Connections
    var life = Life()
    /// Calls of Observe streams.
    private var observers: [Int] = []
    var counters = CallCounters()
    var traffic = Traffic()

    /// When the batch at hand came: calls that begin and end in it share one look at the clock. nil: between batches.
    var batchTime: NIODeadline?
    var time: NIODeadline { batchTime ?? .now() }

    init(number: UInt8, eventLoop: any EventLoop, port: any ReplicaPort, bounds: ClientBounds, budget: MemoryBudget,
         auth: AuthDesk, logger: Logger) {
        self.number = number
        self.eventLoop = eventLoop
        self.port = port
        self.bounds = bounds
        self.budget = budget
        memory = Memory(budget)
        if port.published?.isReady == false { start.progress = StartProgress(stage: .starting) }
        connections = Connections(maintenance: Maintenance(bounds))
        self.auth = auth
        self.logger = logger
        identity = port.identity
        memory.waiter = MemoryBudget.Waiter { [weak self] in
            if let self { handBack { self.flushTouched() } }
        }
    }

    // MARK: Calls

    func open(_ connection: GRPCConnection?, _ stream: StreamID, _ method: MethodID, _ work: ClientCall.Work, requiresLeader: Bool = false,
              credential: Credential = .none, deadline: NIODeadline = .distantFuture) -> Int {
        let began = time
        let place = calls.insert { call in
            call.stream = stream
            call.method = method
            call.requiresLeader = requiresLeader
            call.credential = credential
            call.began = began
            call.deadline = deadline
            call.connection = connection
            call.work = work
        }
        count(place, 1)
        if deadline < deadlines.earliest { watchDeadline(deadline) }
        return place
    }

    func close(_ place: Int) {
        count(place, -1)
        endWrite(place)
        calls.remove(place)
    }

    /// Adds a call to the memory budget, or takes it out.
    @inline(__always)
    private func count(_ place: Int, _ sign: Int) {
        var isStream = calls[place].method == .watch || calls[place].method == .leaseKeepAlive
        if isStream, case .renewal = calls[place].work {
            isStream = false
            memory.renewals += sign
        }
        let streamBytes = isStream ? sign * ClientLoop.bytesPerStream : 0
        let requestBytes = sign * (calls[place].heldBytes + (isStream ? 0 : ClientLoop.bytesPerCall))
        if isStream { memory.streams.add(streamBytes) }
        memory.requests.add(requestBytes)
        connection(place)?.requests.callBytes += streamBytes + requestBytes
    }

    @inline(__always)
    func token(_ place: Int) -> RequestToken { RequestToken(loop: number, slot: calls.slot(place)) }
    func streamID(_ place: Int) -> WatchStreamID { WatchStreamID(loop: number, slot: calls.slot(place)) }
    /// A call that still waits.
    @inline(__always)
    func find(_ slot: UInt64) -> Int? { calls.find(slot) }

    func work(_ place: Int) -> ClientCall.Work { calls[place].work }
    func setWork(_ place: Int, _ work: ClientCall.Work) { calls[place].work = work }
    func method(_ place: Int) -> MethodID { calls[place].method }
    func requiresLeader(_ place: Int) -> Bool { calls[place].requiresLeader }
    func credential(_ place: Int) -> Credential { calls[place].credential }
    func connection(_ place: Int) -> GRPCConnection? { calls[place].connection }
    func stream(_ place: Int) -> StreamID { calls[place].stream }

    // MARK: To the member

    func post(_ event: ReplicaEvent) {
        outgoing.events.append(event)
        scheduleOutgoing()
    }

    /// Lets `fill` add to the responses that a stream gives back. The member gets them as one event for each batch.
    func giveBack(on call: WatchCall, _ fill: (inout ReturnedResponses) -> Void) {
        let isListed = !call.returned.isEmpty
        fill(&call.returned)
        guard !isListed, !call.returned.isEmpty else { return }
        outgoing.returning.append(call)
        scheduleOutgoing()
    }

    private func scheduleOutgoing() {
        guard !outgoing.isScheduled else { return }
        outgoing.isScheduled = true
        outgoing.since = port.metrics.stages.now()
        // Runs once all sockets of this turn have been read.
        eventLoop.execute { if !self.serveByStandingGrant() { self.flushOutgoing() } }
    }

    func ask(_ place: Int, _ request: Request) {
        if case .propose(_, let body, _) = request, !startWrite(place, request, bytes: body.count) { return }
        askNow(place, request)
    }

    func askNow(_ place: Int, _ request: Request) {
        let event = ReplicaEvent.request(token(place), request, requiresLeader: calls[place].requiresLeader,
                                         from: calls[place].credential)
        outgoing.requests += 1
        post(event)
    }

    func flushOutgoing() {
        outgoing.isScheduled = false
        if !outgoing.returning.isEmpty, !life.isPaused {
            let calls = exchange(&outgoing.returning, with: [])
            (port as? any WatchReturnPort)?.takeBack(calls.map { ($0.id, exchange(&$0.returned, with: .init())) })
        }
        guard !outgoing.events.isEmpty, !life.isPaused else { return }
        guard !life.isClosed else {
            outgoing.events = []
            return
        }
        let arrival = outgoing.requests == 0 ? nil : outgoing.since.map { RequestArrival(requests: outgoing.requests, since: $0) }
        (outgoing.requests, outgoing.plainReads, outgoing.since) = (0, 0, nil)
        let batch = outgoing.events
        outgoing.events = []
        outgoing.events.reserveCapacity(min(batch.count, 1_024))
        port.post(batch, arrival)
        refreshStatus()
        if traffic.received > 0 {
            port.metrics.clientReceivedBytes.add(traffic.received, ordering: .relaxed)
            traffic.received = 0
        }
    }

    /// Reads what the member published, unless that was done a moment ago.
    func refreshStatus(always: Bool = false) {
        let now = NIODeadline.now()
        guard always || now - member.readAt >= MemberView.maxAge, let status = port.published else { return }
        member.readAt = now
        member.revision = max(member.revision, status.revision)
        member.term = status.raft.hardState.term
        member.hasLeader = !status.isLeaderless
        member.isLearner = status.isLearner
        writes.setWindow(identity.options, members: status.membership.members.count, loops: siblings.count)
    }

    /// Whether the member would refuse a call that requires a leader. It reads the status again before it says so.
    func lacksLeader() -> Bool {
        refreshStatus(always: !member.hasLeader)
        return !member.hasLeader
    }

    /// It reads the status again before it says so. Refused calls never reach the member, so nothing else would show
    /// this loop a promotion.
    func isLearner() -> Bool {
        if member.isLearner { refreshStatus(always: true) }
        return member.isLearner
    }

    /// The header for what this loop answers itself, and for answers that come without one.
    func header() -> ResponseHeader {
        ResponseHeader(clusterID: identity.cluster, memberID: identity.member, revision: member.revision, raftTerm: member.term)
    }

    // MARK: From the member

    public func deliver(_ delivery: ReplicaDelivery) {
        guard !life.isClosed else { return }
        if life.isPaused {
            life.held.append(delivery)
            return
        }
        if !delivery.watch.isEmpty || !delivery.answers.isEmpty { refreshStatus() }
        member.revision = max(member.revision, delivery.revision)
        batchTime = .now()
        defer { batchTime = nil }
        for (token, answer) in delivery.answers {
            guard let place = find(token.slot) else { continue }
            endWrite(place)
            take(answer, place)
        }
        if let progress = delivery.startProgress { take(progress) }
        (reads.steps, reads.bytes) = (0, 0)
        if !delivery.unreadAnswers.isEmpty { evaluate(delivery.unreadAnswers) }
        for grant in delivery.grants { evaluate(grant) }
        for output in delivery.watch {
            guard let place = find(output.stream.slot) else { continue }
            switch calls[place].work {
            case .watch(let watch): calls[place].connection?.take(output.response, for: watch)
            case .lockElection(let call): watched(output.response, call, place)
            default: continue
            }
            // Each of ten thousand connections may have room, and their copies must not all be in memory at once.
            if watches.unflushedBytes >= 4 * bounds.writeChunkBytes { flushTouched() }
        }
        for stream in delivery.leaderlessStreams { if let place = find(stream.slot) { fail(place, .noLeader) } }
        for stream in delivery.overloadedStreams {
            if let place = find(stream.slot) { fail(place, .requestTooManyRequests) }
        }
        if let news = delivery.observed { tell(news) }
        flushTouched()
        if !delivery.watch.isEmpty {
            delivery.reservation?.resize(to: 0)
            watches.encoder = WatchEncoder()
            takeEventsBackIfShort()
            flushTouched()
        }
        if traffic.sent > 0 {
            port.metrics.clientSentBytes.add(traffic.sent, ordering: .relaxed)
            traffic.sent = 0
        }
        if outgoing.isScheduled { flushOutgoing() }
    }

    private func take(_ answer: Answer, _ place: Int) {
        switch answer {
        case .encoded(let bytes): return answered(bytes, place)
        case .failed(let error): return failed(error, place)
        case .permitted:
            if case .admission(let admission) = calls[place].work { return go(on: admission, place) }
        case .leaseRenewed(_, let ttl):
            if case .renewal(let call, let index) = calls[place].work { return renewed(place, call, index, .success(ttl)) }
        case .leaseState(let lease, let remaining, let granted, let keys):
            return respond(place, to: .leaseTimeToLive(lease, wantsKeys: true), list: keys, bytesEach: 64) {
                ResponseMessage.leaseTimeToLive(
                    header(), lease: lease, remaining: remaining, granted: granted, into: &$0)
            } row: {
                ResponseMessage.leaseKey($0, into: &$1)
            }
        case .leases(let leases):
            return respond(place, to: .leases, list: leases, bytesEach: 8) {
                ResponseMessage.headerOnly(header(), into: &$0)
            } row: {
                ResponseMessage.lease($0, into: &$1)
            }
        case .members(let members):
            return respond(place) {
                var header = self.header()
                header.revision = .zero
                ResponseMessage.members(header, members, into: &$0)
            }
        case .membershipChanged(let added, let members):
            return respond(place) {
                var header = self.header()
                header.revision = .zero
                ResponseMessage.membershipChanged(header, added: added, members, into: &$0)
            }
        case .status(let status):
            member.revision = max(member.revision, status.revision)
            member.term = status.raft.hardState.term
            return respond(place) {
                ResponseMessage.status(self.header(), status, quota: self.identity.options.effectiveQuotaBytes, into: &$0)
            }
        case .leaderMoved:
            return respond(place, [])
        }
        preconditionFailure("the member answered \(calls[place].method) with \(answer)")
    }

    /// The response to what the call asked last.
    @inline(__always)
    func answered(_ bytes: [UInt8], _ place: Int) {
        switch calls[place].work {
        case .lockElection(let call): answered(bytes, call, place)
        case .answeredWith(let more): respond(place, bytes + more)
        default: respond(place, bytes)
        }
    }

    func failed(_ error: ServiceError, _ place: Int) {
        if case .lockElection(let call) = calls[place].work { return refused(error, call, place) }
        if case .login(let call) = calls[place].work, error == .authOldRevision, call.mayTryAgain() {
            return ask(place, .read)
        }
        fail(place, error)
    }

    // MARK: Ends of calls

    /// Answers a call with one message and OK.
    func respond(_ place: Int, _ bytes: [UInt8]) { finish(place) { $0.respond($1, bytes) } }

    func respond(_ place: Int, parts: [[UInt8]]) { finish(place) { $0.respond($1, parts: parts) } }

    @inline(__always)
    private func finish(_ place: Int, _ send: (GRPCConnection, StreamID) -> Void) {
        guard let connection = calls[place].connection else { return close(place) }
        let stream = calls[place].stream
        send(connection, stream)
        counters.send(calls[place].method)
        countEnd(place, .ok)
        connection.table.remove(stream)
        close(place)
    }

    func countEnd(_ place: Int, _ code: StatusCode) {
        counters.handle(calls[place].method, code, after: (time - calls[place].began).nanoseconds)
        guard case let granted = calls[place].granted, granted != .distantPast, code == .ok else { return }
        port.metrics.stages.recordRead(
            consensusMicroseconds: max(0, (granted - calls[place].began).nanoseconds / 1_000),
            workMicroseconds: max(0, (NIODeadline.now() - granted).nanoseconds / 1_000))
    }

    func respond(_ place: Int, _ write: (inout ByteWriter) -> Void) {
        var writer = ByteWriter(capacity: 128)
        write(&writer)
        respond(place, writer.bytes)
    }

    func fail(_ place: Int, _ error: ServiceError) {
        if error == .requestTooManyRequests { logRefusal(of: calls[place].method, on: calls[place].connection) }
        switch calls[place].work {
        case .renewal(let call, let index): return renewed(place, call, index, .failure(error))
        case .probe(let probe):
            close(place)
            return probe.finish(error)
        case .free, .answered, .answeredWith, .range, .readTxn, .weighedTxn, .rangeStream, .hash, .hashKV, .snapshot,
            .watch, .keepAlive, .healthWatch, .observe, .authQuery, .login, .admission, .lockElection, .held:
            break
        }
        let stream = calls[place].stream
        let connection = calls[place].connection
        drop(place, error.code)
        connection?.finish(stream, error.code, error.message)
    }

    /// Ends a call without a word to its client: what runs at the member is called off.
    func drop(_ place: Int, _ code: StatusCode) {
        // What nobody called is not counted either.
        if calls[place].connection != nil { countEnd(place, code) }
        switch calls[place].work {
        case .watch(let call):
            calls[place].connection?.close(call)
            post(.watch(streamID(place), .close))
        case .keepAlive(let call):
            for index in call.head..<call.entries.count {
                guard let token = call.entries[index].running else { continue }
                post(.cancel(token))
                if let place = find(token.slot) { close(place) }
            }
            call.entries = []
            call.head = 0
            call.next = 0
            if calls[place].requiresLeader { post(.watch(streamID(place), .close)) }
        case .observe:
            observers.removeAll { $0 == place }
            if observers.isEmpty { port.setObserving(self, false) }
            updateFraming(of: observers)
        case .snapshot(let call): call.end()
        case .lockElection(let call): closeWatch(of: call, place)
        case .login(let call): call.cancel()
        case .free, .answered, .answeredWith, .range, .readTxn, .weighedTxn, .rangeStream, .hash, .hashKV, .renewal,
            .healthWatch, .probe, .authQuery, .admission, .held: break
        }
        calls[place].connection?.table.remove(calls[place].stream)
        close(place)
    }

    /// The client no longer waits for this call.
    func cancel(_ place: Int, _ code: StatusCode) {
        switch calls[place].work {
        case .watch, .keepAlive, .healthWatch, .observe, .held: break
        case .lockElection(let call): return leave(call, place, code)
        default: post(.cancel(token(place)))
        }
        drop(place, code)
    }

    /// The place goes on without its client, until it is closed.
    func orphan(_ place: Int) {
        calls[place].connection?.table.remove(calls[place].stream)
        count(place, -1)
        calls[place].connection = nil
        count(place, 1)
        calls[place].deadline = .distantFuture
    }

    // MARK: Observers

    /// The call's place tells of the member from now on.
    func observe(_ place: Int) {
        observers.append(place)
        port.setObserving(self, true)
        updateFraming(of: observers)
    }

    private func tell(_ news: ObserverNews) {
        for place in observers {
            guard case .observe(let call) = calls[place].work else { continue }
            if call.frames?.take(news, clients: clients, isReady: start.progress.stage == .ready) == false {
                fail(place, FrameStream.rightsChanged)
                continue
            }
            if call.frames == nil, news.frame == nil { call.take(news) }
            calls[place].connection?.advance(call, on: calls[place].stream)
        }
    }

    // MARK: Keep-alive

    private func renewed(_ place: Int, _ call: KeepAliveCall, _ index: Int, _ result: Result<Int64, ServiceError>) {
        let connection = calls[place].connection
        let stream = calls[place].stream
        close(place)
        let at = index - call.base
        precondition(at >= call.head && at < call.entries.count, "renewal \(index) of a stream at \(call.base)+\(call.head)")
        call.entries[at].running = nil
        call.entries[at].result = result
        call.running -= 1
        connection?.advance(call, on: stream)
    }

    // MARK: Deadlines

    func watchDeadline(_ deadline: NIODeadline) {
        deadlines.earliest = deadline
        guard !life.isPaused else { return }
        deadlines.timer?.cancel()
        deadlines.timer = eventLoop.scheduleTask(deadline: max(deadline, .now() + Deadlines.step)) { self.expire() }
    }

    private func expire() {
        // A cancelled task may still run (see `LoopTimer`), so this need not be the current one.
        deadlines.timer.take()?.cancel()
        guard !life.isPaused, !life.isClosed else { return }
        let now = NIODeadline.now()
        deadlines.earliest = .distantFuture
        var next = NIODeadline.distantFuture
        for place in calls.places where calls[place].deadline != .distantFuture {
            if calls[place].deadline <= now { expire(place) } else { next = min(next, calls[place].deadline) }
        }
        if next < deadlines.earliest { watchDeadline(next) }
        flushTouched()
    }

    /// As Go's contexts say it, which etcd passes on.
    static let timeIsUp = ServiceError(.deadlineExceeded, "context deadline exceeded")

    private func expire(_ place: Int) {
        // etcd answers this one call with its own words. (§8.8)
        let error = calls[place].method == .moveLeader ? ServiceError.leaderTransferTimeout : ClientLoop.timeIsUp
        let stream = calls[place].stream
        let connection = calls[place].connection
        cancel(place, error.code)
        connection?.finish(stream, error.code, error.message)
    }
}
