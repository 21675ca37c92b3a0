import Base
import NIOCore
import QuarterdeckGRPC
import QuarterdeckWire

/// One unary call with its attempts. Created anywhere, used on the loop.
///
/// An attempt fails, and the call continues with the next one, when: the server has not looked at it, or has no leader; or the method only reads and
/// the answer was UNAVAILABLE; or the refusal has a `Remedy`. Otherwise the failure is the caller's. A pinned call has
/// one attempt.
///
/// When an answer is overdue, a `HealthCheck` finds out whether the member can serve. If it cannot, a call that only reads continues elsewhere. During a wait for
/// a lock or an election the member is checked as well.
final class UnaryCall: CallReceiver, @unchecked Sendable {
    // Sendable because it is used on the core's loop only.
    private let core: ClientCore
    private let method: MethodID
    private let request: [UInt8]
    private let options: CallOptions
    private let asksForLeader: Bool
    /// Goes with each attempt. Set before the start.
    var metadata: [MetadataField] = []
    /// Whom the last attempt asked. May be read once the call has ended.
    private(set) var endpoint: Endpoint?
    private var completion: ((Result<[UInt8], any Error>) -> Void)?
    private var timer: Scheduled<Void>?
    private var retryTimer: Scheduled<Void>?
    private var began = NIODeadline.uptimeNanoseconds(0)
    /// On `core.clock`. All other times are real.
    private var deadline = NIODeadline.distantFuture
    /// The traffic at the start of the attempt, or at its last extension. nil: the deadline is fixed.
    private var traffic: (all: InboundTraffic.Mark, connectionBytes: Int, ownBytes: Int)?
    /// The deadline moves in these steps while other responses fill the link, up to the limit.
    private static let extensionStep = TimeAmount.seconds(1)
    private static let extensionLimit = TimeSpan.seconds(120)
    private var attempt = 0
    /// Refusals that were not believed.
    private var remedies = 0
    private static let maxRemedies = 3
    private var usedToken: MetadataField?
    private var lastFailure: EtcdError?
    private var waiter: EndpointPool.Waiter?
    private var running: (connection: ClientConnection, stream: StreamID, since: NIODeadline)?
    /// Of a call that connects anew.
    private var ownConnection: ClientConnection?
    private var sentinel: LeaderSentinel?
    private var answer: [UInt8]?
    /// Also set before the start, when the task was cancelled early.
    private var isCancelled = false

    init(core: ClientCore, _ method: MethodID, _ request: [UInt8], _ options: CallOptions) {
        self.core = core
        self.method = method
        self.request = request
        self.options = options
        // A call that names its endpoint is about that member, as it is.
        asksForLeader = options.requiresLeader || options.endpoint == nil && method.needsLeader(request)
    }

    func start(_ completion: @escaping (Result<[UInt8], any Error>) -> Void) {
        guard !isCancelled else { return completion(.failure(CancellationError())) }
        self.completion = completion
        began = .now()
        if let timeout = options.timeout ?? (method.stays ? nil : core.configuration.requestTimeout) {
            deadline = (core.clock.isReal ? began : core.clock.now()) + .nanoseconds(timeout.nanoseconds)
        }
        scheduleTimer()
        beginAttempt()
    }

    /// One timer for the time limit and for overdue answers. Most calls end before it fires.
    private func scheduleTimer() {
        var next = deadline
        if options.endpoint == nil, core.pool.memberCount > 1, !method.stays || options.endsWithoutLeader {
            next = min(next, core.clock.now() + (method.stays ? UnaryCall.checkInterval : HealthCheck.patience))
        }
        guard next < .distantFuture else { return }
        let bound = NIOLoopBound(self, eventLoop: core.loop)
        timer = core.clock.schedule(at: next, on: core.loop) {
            let call = bound.value
            guard call.core.clock.now() < call.deadline || call.extendDeadline() else { return call.timeUp() }
            call.checkMember()
            call.scheduleTimer()
        }
    }

    /// Returns false unless the response is arriving, or waits behind other responses.
    private func extendDeadline() -> Bool {
        guard let before = traffic, let running else { return false }
        let (received, own) = (running.connection.receivedBytes, running.connection.receivedBytes(of: running.stream))
        traffic = (core.traffic.mark, received, own)
        guard own == before.ownBytes else {
            // The timeout measures silence, so a response of any size can arrive.
            deadline = core.clock.now() + .nanoseconds((options.timeout ?? core.configuration.requestTimeout).nanoseconds)
            return true
        }
        // A probe shares its connection only with small streams, which say nothing about its own response.
        let isBehind = options.endpoint == nil && received - before.connectionBytes >= InboundTraffic.bulkBytes
        guard isBehind || core.traffic.hasDelayedCall(since: before.all),
            (NIODeadline.now() - began).nanoseconds < Self.extensionLimit.nanoseconds
        else { return false }
        deadline = core.clock.now() + Self.extensionStep
        return true
    }

    /// Of calls that wait for others. Short enough for another turn before a lease of 10 s ends.
    private static let checkInterval = TimeAmount.seconds(3)

    private func checkMember() {
        // An attempt that has just begun is not overdue.
        guard let running, NIODeadline.now() - running.since > .milliseconds(500) else { return }
        // A lock or a campaign checks as long as it waits, and the cluster would count each refusal as a failed call.
        // Other calls may be overdue because of their token (`doubtToken`), which would hold up the check as well.
        HealthCheck.run(on: running.connection, core: core, token: method.stays ? core.presentToken : nil) {
            [weak self] isWell in
            guard !isWell, let self, let now = self.running, now.connection === running.connection, now.stream == running.stream else { return }
            // A write waits on: it may have been carried out.
            guard method.isRepeatable || options.endsWithoutLeader else { return }
            abandonAttempt()
            failed(.transport(endpoint: running.connection.endpoint.text, reason: "the member cannot serve now", wasSent: true), mayRepeat: method.isRepeatable)
        }
    }

    func cancel() {
        isCancelled = true
        guard completion != nil else { return }
        abandonAttempt()
        complete(.failure(CancellationError()))
    }

    private func timeUp() {
        guard completion != nil else { return }
        if let ownConnection, !ownConnection.isReady {
            let (endpoint, reason) = (ownConnection.endpoint.text, ConnectionTimeout.dial)
            return complete(.failure(EtcdError.transport(endpoint: endpoint, reason: reason, wasSent: false)))
        }
        // Before the call is taken back: servers count probes of connections without calls.
        if let running, !method.stays { core.pool.gaveNoAnswer(running.connection, within: NIODeadline.now() - running.since) }
        if endpoint != nil { core.doubtToken(usedToken) }
        let silent = core.configuration.waitsForFullLink ? running?.connection.endpoint : nil
        abandonAttempt()
        var last = lastFailure?.description ?? silent.map { "\($0.text) did not respond" }
        if core.configuration.waitsForFullLink { last = last.map { "\($0) (\(method.name))" } }
        complete(.failure(EtcdError.deadlineExceeded(last: last)))
    }

    private func abandonAttempt() {
        waiter?.cancel()
        waiter = nil
        if let running { running.connection.cancel(running.stream) }
        running = nil
        dismissSentinel()
    }

    private func dismissSentinel() {
        sentinel?.end()
        sentinel = nil
    }

    private func complete(_ result: Result<[UInt8], any Error>) {
        timer?.cancel()
        retryTimer?.cancel()
        let completion = self.completion
        self.completion = nil
        // Later, because the connection may be calling us.
        if let connection = ownConnection.take() {
            core.loop.assumeIsolated().execute { connection.close("the call has ended") }
        }
        if completion != nil {
            options.onAttempts?(attempt)
            core.metrics?.ended(method, StatusCode(result), after: NIODeadline.now() - began, attempts: attempt)
        }
        completion?(result)
    }

    private func beginAttempt() {
        guard completion != nil else { return }
        guard !core.isClosed else { return complete(.failure(EtcdError.closed)) }
        attempt += 1
        if method == .authenticate { return findConnection(nil) }
        if options.skipsLogin { return findConnection(core.presentToken) }
        core.withToken { [self] result in
            guard completion != nil else { return }
            switch result {
            case .success(let field): findConnection(field)
            case .failure(let error): complete(.failure(error))
            }
        }
    }

    private func findConnection(_ token: MetadataField?) {
        usedToken = token
        if options.connectsAnew, let endpoint = options.endpoint { return connect(to: endpoint) }
        if let connection = core.pool.ready(options.endpoint) { return findRoom(on: connection) }
        waiter = core.pool.connection(options.endpoint) { [self] result in
            waiter = nil
            guard completion != nil else { return }
            switch result {
            case .success(let connection): findRoom(on: connection)
            case .failure(let error): failed(error, mayRepeat: true)
            }
        }
    }

    private func connect(to endpoint: Endpoint) {
        core.pool.dialOutside(endpoint) { connection in
            ownConnection = connection
            connection.onReady = { [self] in if $0 === ownConnection { run(on: $0) } }
            connection.onClosed = { [self] closed, reason in
                // A call that has begun gets its own end from the connection.
                guard closed === ownConnection, self.endpoint == nil else { return }
                complete(.failure(EtcdError.transport(endpoint: endpoint.text, reason: reason, wasSent: false)))
            }
        }
    }

    private func findRoom(on connection: ClientConnection) {
        if connection.hasRoom(stays: method.stays) { return run(on: connection) }
        waiter = core.pool.room(on: connection, stays: method.stays) { [self] result in
            waiter = nil
            guard completion != nil else { return }
            switch result {
            case .success(let connection): run(on: connection)
            case .failure(let error): failed(error, mayRepeat: true)
            }
        }
    }

    private func run(on connection: ClientConnection) {
        endpoint = connection.endpoint
        var metadata = self.metadata
        if let usedToken { metadata.append(usedToken) }
        if asksForLeader { if metadata.isEmpty { metadata = ClientCore.onlyHasLeader } else { metadata.append(ClientCore.hasLeader) } }
        let now = NIODeadline.now()
        let rest: TimeAmount = deadline - (core.clock.isReal ? now : core.clock.now())
        var left: TimeSpan? = deadline == .distantFuture ? nil : TimeSpan(nanoseconds: rest.nanoseconds)
        if let left, left.nanoseconds <= 0 { return timeUp() }
        if core.configuration.waitsForFullLink, method.isRepeatable {
            traffic = (core.traffic.mark, connection.receivedBytes, 0)
            left = nil
        }
        answer = nil
        guard let stream = connection.start(ClientCore.path(method), metadata: metadata, timeout: left, stays: method.stays, receiver: self) else {
            return failed(.transport(endpoint: connection.endpoint.text, reason: "connection takes no new calls", wasSent: false), mayRepeat: true)
        }
        running = (connection, stream, now)
        connection.send(stream, request, endsStream: true)
        guard options.endsWithoutLeader else { return }
        sentinel = LeaderSentinel(connection, metadata: metadata) { [unowned self] in
            core.pool.avoid(connection.endpoint, .unavailable)
            abandonAttempt()
            complete(.failure(EtcdError.transport(endpoint: connection.endpoint.text, reason: "the member lost its leader", wasSent: true)))
        }
    }

    override func received(_ message: UnsafeRawBufferPointer) { answer = [UInt8](message) }

    override func finished(_ status: CallStatus, from connection: ClientConnection) {
        guard let running, completion != nil else { return }
        self.running = nil
        dismissSentinel()
        if status.code == .ok {
            if options.endpoint != nil { core.traffic.answered(sentAt: running.since) }
            guard let answer else {
                return complete(.failure(EtcdError.malformedResponse("status OK without a message")))
            }
            if !method.stays { core.pool.noteLatency(connection.endpoint, TimeSpan(nanoseconds: (NIODeadline.now() - running.since).nanoseconds)) }
            return complete(.success(answer))
        }
        if status.isUnprocessed {
            return failed(.transport(endpoint: connection.endpoint.text, reason: status.message, wasSent: false), mayRepeat: true)
        }
        var error = ServiceError(status)
        if !method.isRepeatable {
            let limit = core.configuration.maximumAnswerBytes
            error = error.markingLargeResponse(requestBytes: request.count, responseLimitBytes: limit)
        }
        let serverDeadline: NIODeadline = core.clock.isReal ? deadline : .distantFuture
        if serverDeadline.mayHavePassedAtServer { core.doubtToken(usedToken) }
        if status.isReset(at: serverDeadline) {
            return complete(.failure(EtcdError.deadlineExceeded(last: lastFailure?.description)))
        }
        if status.isNoLeader {
            // Nothing was done, so a write may be repeated, too.
            core.pool.avoid(connection.endpoint, .unavailable)
            return failed(.service(error), mayRepeat: true)
        }
        if EtcdError.service(error).isService(.userEmpty), core.configuration.endpoints.contains(connection.endpoint) {
            core.loginEndpoint = connection.endpoint
        }
        switch core.remedy(for: error) {
        case .anotherMember where options.endpoint == nil:
            core.pool.avoid(connection.endpoint, .learner)
            return failed(.service(error), mayRepeat: true)
        case .newToken where method != .authenticate && !options.skipsLogin && remedies < UnaryCall.maxRemedies:
            core.discardToken(usedToken)
            return meet(error)
        case .again where !options.connectsAnew && remedies < UnaryCall.maxRemedies: return meet(error)
        default: break
        }
        if error.isUnavailability {
            core.pool.avoid(connection.endpoint, .unavailable)
            // If the server did not send this status, the connection broke.
            let failure: EtcdError =
                connection.takesCalls
                ? .service(error) : .transport(endpoint: connection.endpoint.text, reason: status.message, wasSent: true)
            return failed(failure, mayRepeat: method.isRepeatable)
        }
        complete(.failure(EtcdError.service(error)))
    }

    /// Asks again after a refusal that is not the last word: at once, then after a pause, since a member may not have applied the newest token yet.
    private func meet(_ error: ServiceError) {
        remedies += 1
        lastFailure = .service(error)
        retry(after: remedies == 1 ? .zero : core.backoff(attempt: remedies))
    }

    private func failed(_ error: EtcdError, mayRepeat: Bool) {
        guard mayRepeat, options.endpoint == nil, !core.isClosed else { return complete(.failure(error)) }
        if case .configuration = error { return complete(.failure(error)) }
        // Nobody has to wait for the time limit to learn of a certificate that is refused.
        if core.pool.refusesCertificates(since: began) { return complete(.failure(error)) }
        lastFailure = error
        // The first failure of several endpoints goes to the next one at once.
        let count = core.pool.memberCount
        retry(after: attempt < count ? .zero : core.backoff(attempt: attempt - count, after: error))
    }

    private func retry(after wait: TimeAmount) {
        guard core.clock.now() + wait < deadline else { return }
        let bound = NIOLoopBound(self, eventLoop: core.loop)
        retryTimer = core.clock.schedule(in: wait, on: core.loop) { bound.value.beginAttempt() }
    }
}
