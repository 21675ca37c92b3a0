import Base
import Logging
import NIOCore
import QuarterdeckGRPC

/// What a client knows about one of its endpoints.
public struct EndpointState: Sendable, Hashable {
    /// What becomes of the connection to an endpoint.
    public enum Phase: Sendable, Hashable {
        /// No connection and no reason to make one.
        case idle
        /// A connection is being made.
        case connecting
        /// Calls can be made.
        case ready
        /// The last attempt failed; the next one follows by itself when a call needs it.
        case failed(String)
    }
    /// The endpoint as it was configured, or named by a call.
    public var endpoint: Endpoint
    /// How its connection is doing.
    public var phase: Phase
    /// The latest unary call's time from sending to answer.
    public var lastLatency: TimeSpan?
    /// Moving average of that (an eighth of each new value).
    public var averageLatency: TimeSpan?
    /// Calls and streams that are under way.
    public var openCalls: Int
}

/// The client's connections, one per endpoint, and more where calls that stay open need room (`Annex`). Confined to the client's loop.
///
/// Connections are made when a call needs one and none is ready. After a failure an endpoint rests for a doubling time;
/// a call that waits goes to whichever endpoint is ready first.
final class EndpointPool {
    /// Connection state of one endpoint.
    private enum Link {
        case idle
        case connecting(ClientConnection?)
        case ready(ClientConnection)
        case resting(until: NIODeadline, reason: String)
    }

    /// Why a member is asked only when no other one can be.
    enum Weakness {
        /// It serves next to nothing until it is promoted.
        case learner
        /// It knows no leader, or it stops. As a rule that passes soon.
        case unavailable
        /// It did not answer in time.
        case silent

        /// After this time it is asked again like the others.
        fileprivate var lasts: TimeAmount {
            switch self {
            case .learner, .silent: .seconds(10)
            case .unavailable: .seconds(2)
            }
        }

        fileprivate var text: String {
            switch self {
            case .learner: ServiceError.notSupportedForLearner.message
            case .unavailable: "the member cannot serve now"
            case .silent: "the member gave no answer in time"
            }
        }
    }

    private final class Slot {
        let endpoint: Endpoint
        let isTLS: Bool
        /// Only pinned calls use it.
        let isApart: Bool
        var link = Link.idle
        /// Failures since the last success; sets the rest.
        var failures = 0
        /// Handshakes since then that failed for a certificate, without another failure in between, and when the last one was.
        var refusals = 0
        var refusedAt = NIODeadline.uptimeNanoseconds(0)
        var hasConnected = false
        var lastLatency: TimeSpan?
        var averageLatency: TimeSpan?
        private var noted: (weakness: Weakness, until: NIODeadline)?
        /// nil: its member is as good as any other.
        var weakness: Weakness? {
            get { noted.flatMap { NIODeadline.now() < $0.until ? $0.weakness : nil } }
            set { noted = newValue.map { ($0, NIODeadline.now() + $0.lasts) } }
        }
        /// Callers that want this endpoint and no other.
        var waiters: [Waiter] = []
        let annex: Annex
        init(endpoint: Endpoint, isTLS: Bool, isApart: Bool, annex: Annex) {
            self.isApart = isApart
            self.endpoint = endpoint
            self.isTLS = isTLS
            self.annex = annex
        }
    }

    /// A caller that waits for a connection; called at most once.
    final class Waiter {
        var answer: ((Result<ClientConnection, EtcdError>) -> Void)?
        /// Endpoints whose failure this waiter has seen.
        fileprivate var failed: Set<Int> = []
        fileprivate var reasons: [String] = []
        init(_ answer: @escaping (Result<ClientConnection, EtcdError>) -> Void) { self.answer = answer }
        func cancel() { answer = nil }
        func resolve(_ result: Result<ClientConnection, EtcdError>) {
            let answer = self.answer
            self.answer = nil
            answer?(result)
        }
    }

    private let loop: any EventLoop
    private let configuration: ClientConfiguration
    private let dialer: Dialer
    private let metrics: ClientMetrics?
    private var slots: [Slot] = []
    /// Callers that take any endpoint.
    private var waiters: [Waiter] = []
    /// Counts the working connections that have broken, or that their server has ended.
    private(set) var lostConnections = 0
    private(set) var isClosed = false
    /// At least once, with anybody.
    var hasConnected: Bool { slots.contains(where: \.hasConnected) }

    init(loop: any EventLoop, configuration: ClientConfiguration, dialer: Dialer, metrics: ClientMetrics?) {
        self.loop = loop
        self.metrics = metrics
        self.configuration = configuration
        self.dialer = dialer
        setMembers(configuration.endpoints)
    }

    private func slot(_ endpoint: Endpoint, isPinned: Bool = true) -> Int {
        let isApart = isPinned && configuration.separatesPinnedCalls
        if let known = slots.firstIndex(where: { $0.endpoint == endpoint && $0.isApart == isApart }) { return known }
        let isTLS = endpoint.isTLS ?? (configuration.tls != nil)
        let annex = Annex(loop: loop) { [dialer] in dialer.dial(endpoint, isTLS: isTLS, $0) }
        slots.append(Slot(endpoint: endpoint, isTLS: isTLS, isApart: isApart, annex: annex))
        return slots.count - 1
    }

    /// The slots of unpinned calls, in the order in which they are tried.
    private var members: [Int] = []
    var memberCount: Int { members.count }

    /// Sets the endpoints of unpinned calls. Open calls stay where they are, unless that is one of `strangers`.
    func setMembers(_ endpoints: [Endpoint], strangers: [Endpoint] = [], onLeave: () -> Void = {}) {
        let before: [Int] = members
        var wanted: [Int] = []
        for endpoint in endpoints {
            let index = slot(endpoint, isPinned: false)
            if !wanted.contains(index) { wanted.append(index) }
        }
        members = members.filter(wanted.contains) + wanted.filter { !members.contains($0) }
        for index in before where strangers.contains(slots[index].endpoint) {
            guard case .ready(let connection) = slots[index].link else { continue }
            if index == before.first { onLeave() }
            connection.close("it leads to another cluster")
        }
        guard !waiters.isEmpty else { return }
        for waiter in exchange(&waiters, with: []) where waiter.answer != nil {
            (waiter.failed, waiter.reasons) = ([], [])
            serve(waiter, at: nil)
        }
    }

    /// Makes a member the first to be tried, or the last. The others keep their cyclic order.
    private func prefer(_ index: Int, isLast: Bool = false) {
        guard let place = members.firstIndex(of: index) else { return }
        for _ in 0..<place + (isLast ? 1 : 0) { members.append(members.removeFirst()) }
    }

    // MARK: Getting a connection

    /// A ready connection right now, if there is one.
    func ready(_ endpoint: Endpoint?) -> ClientConnection? {
        if let endpoint {
            if case .ready(let connection) = slots[slot(endpoint)].link, connection.takesCalls { return connection }
            return nil
        }
        var second: ClientConnection?
        var mayComeUp = false
        for index in members {
            if case .ready(let connection) = slots[index].link, connection.takesCalls {
                if slots[index].weakness != nil {
                    second = second ?? connection
                    continue
                }
                prefer(index, isLast: configuration.balancing == .roundRobin)
                return connection
            }
            if case .resting(let until, _) = slots[index].link, NIODeadline.now() < until { continue }
            mayComeUp = true
        }
        return mayComeUp ? nil : second
    }

    /// A connection to a member that was to be left alone, now that no better one can be reached.
    private func lastResort() -> ClientConnection? {
        var learner: ClientConnection?
        for index in members {
            let slot = slots[index]
            guard case .ready(let connection) = slot.link, connection.takesCalls else { continue }
            if slot.weakness == .learner {
                learner = learner ?? connection
            } else {
                // Else the next call would look for a better one again.
                slot.weakness = nil
                return connection
            }
        }
        return learner
    }

    /// Calls `answer` with a connection, at once or later; with an error when every endpoint has failed.
    func connection(_ endpoint: Endpoint?, _ answer: @escaping (Result<ClientConnection, EtcdError>) -> Void) -> Waiter {
        let waiter = Waiter(answer)
        serve(waiter, at: endpoint)
        return waiter
    }

    private func serve(_ waiter: Waiter, at endpoint: Endpoint?) {
        if isClosed {
            waiter.resolve(.failure(.closed))
        } else if let connection = ready(endpoint) {
            waiter.resolve(.success(connection))
        } else if let endpoint {
            let index = slot(endpoint)
            slots[index].waiters.append(waiter)
            // A pinned call is a question about this endpoint: it tries at once, whatever the rest.
            connect(index, evenIfResting: true)
        } else if members.isEmpty {
            waiter.resolve(.failure(.configuration("no endpoints")))
        } else {
            waiters.append(waiter)
            for index in members { connect(index, evenIfResting: false) }
            for index in members {
                switch slots[index].link {
                case .resting(_, let reason): noteFailure(index, reason, of: waiter)
                case .ready: if let weakness = slots[index].weakness { noteFailure(index, weakness.text, of: waiter) }
                default: break
                }
            }
            settleForLess(waiter)
        }
    }

    /// An endpoint that does not even refuse must not cost a call its time when a member that was slow once could answer.
    private func settleForLess(_ waiter: Waiter) {
        let isHopeful = members.contains { index in if case .ready = slots[index].link { slots[index].weakness != .learner } else { false } }
        guard waiter.answer != nil, isHopeful else { return }
        let bound = NIOLoopBound((self, waiter), eventLoop: loop)
        loop.scheduleTask(in: EndpointPool.timeForBetter) {
            let (pool, waiter) = bound.value
            guard waiter.answer != nil, let connection = pool.lastResort() else { return }
            pool.waiters.removeAll { $0 === waiter }
            waiter.resolve(.success(connection))
        }
    }

    /// Enough for a handshake with TLS to another continent.
    private static let timeForBetter = TimeAmount.seconds(1)

    /// Where a call that was to begin on `connection` finds room: there, or on another connection to the same endpoint. Calls `answer` at once or later.
    /// - Parameter stays: the call is open until somebody ends it, so it may not take the streams that others need to come and go.
    func room(on connection: ClientConnection, stays: Bool, _ answer: @escaping (Result<ClientConnection, EtcdError>) -> Void) -> Waiter? {
        if !connection.hasRoom(stays: stays), !isClosed { return slots[slot(connection.endpoint)].annex.connection(stays: stays, answer) }
        answer(.success(connection))
        return nil
    }

    /// The endpoint's member cannot serve: calls go to the others from now on.
    func avoid(_ endpoint: Endpoint, _ weakness: Weakness) {
        guard let index = members.first(where: { slots[$0].endpoint == endpoint }), members.count > 1 else { return }
        slots[index].weakness = weakness
        guard members.first == index else { return }
        prefer(index, isLast: true)
        // Have the alternative at hand.
        connect(members[0], evenIfResting: false)
    }

    /// A call on `connection` has waited this long for nothing: perhaps the server is gone, perhaps it has lost the cluster.
    func gaveNoAnswer(_ connection: ClientConnection, within time: TimeAmount) {
        for slot in slots where slot.endpoint == connection.endpoint {
            if case .ready(let first) = slot.link { first.probe() }
            slot.annex.probe()
        }
        // Callers in a greater hurry than this would leave healthy members.
        if time >= .milliseconds(200) { avoid(connection.endpoint, .silent) }
    }

    /// Every endpoint's handshake has failed for a certificate, again since `start`. Another server may be behind the same address, so the first
    /// refusals do not count.
    func refusesCertificates(since start: NIODeadline) -> Bool {
        !members.isEmpty && members.allSatisfy { slots[$0].refusals >= 3 && slots[$0].refusedAt >= start }
    }

    func noteLatency(_ endpoint: Endpoint, _ span: TimeSpan) {
        guard let index = slots.firstIndex(where: { $0.endpoint == endpoint }) else { return }
        let slot = slots[index]
        slot.lastLatency = span
        slot.averageLatency = slot.averageLatency.map { TimeSpan(nanoseconds: $0.nanoseconds + (span.nanoseconds - $0.nanoseconds) / 8) } ?? span
    }

    func states() -> [EndpointState] {
        slots.map { slot in
            let phase: EndpointState.Phase = switch slot.link {
            case .idle: .idle
            case .connecting: .connecting
            case .ready: .ready
            case .resting(_, let reason): .failed(reason)
            }
            var calls = slot.annex.openCalls
            if case .ready(let connection) = slot.link { calls += connection.openCalls }
            return EndpointState(endpoint: slot.endpoint, phase: phase, lastLatency: slot.lastLatency,
                                 averageLatency: slot.averageLatency, openCalls: calls)
        }
    }

    func close() {
        guard !isClosed else { return }
        isClosed = true
        let waiting = waiters + slots.flatMap(\.waiters)
        waiters.removeAll()
        for slot in slots {
            slot.waiters.removeAll()
            slot.link = .idle
        }
        dialer.close()
        for waiter in waiting { waiter.resolve(.failure(.closed)) }
    }

    // MARK: Connecting

    private func connect(_ index: Int, evenIfResting: Bool) {
        // The end of the calls that were open looks like a reason to have another connection.
        guard !isClosed else { return }
        let slot = slots[index]
        switch slot.link {
        case .connecting, .ready: return
        case .resting(let until, _): guard evenIfResting || NIODeadline.now() >= until else { return }
        case .idle: break
        }
        slot.link = .connecting(nil)
        dialer.dial(slot.endpoint, isTLS: slot.isTLS) { connection in
            connection.onReady = { [weak self] in self?.becameReady(index, $0) }
            connection.onClosed = { [weak self] in self?.closed(index, $0, $1) }
            connection.onGoAway = { [weak self] in self?.saidGoodbye(index, $0) }
            slot.link = .connecting(connection)
        }
    }

    /// Begins a connection that the pool gives to no other call. The caller closes it.
    func dialOutside(_ endpoint: Endpoint, _ prepare: (ClientConnection) -> Void) {
        dialer.dial(endpoint, isTLS: endpoint.isTLS ?? (configuration.tls != nil), prepare)
    }

    private func becameReady(_ index: Int, _ connection: ClientConnection) {
        let slot = slots[index]
        guard case .connecting(let current?) = slot.link, current === connection else { return }
        slot.link = .ready(connection)
        slot.failures = 0
        slot.refusals = 0
        if slot.hasConnected { metrics?.reconnected() }
        slot.hasConnected = true
        configuration.logger.debug("connected", metadata: ["endpoint": "\(slot.endpoint)"])
        let pinned = slot.waiters
        slot.waiters.removeAll()
        for waiter in pinned { waiter.resolve(.success(connection)) }
        guard members.contains(index) else { return }
        if slot.weakness == .learner {
            for waiter in waiters { noteFailure(index, Weakness.learner.text, of: waiter) }
            return waiters.removeAll { $0.answer == nil }
        }
        // The server may be a new one.
        slot.weakness = nil
        let any = waiters
        waiters.removeAll()
        if !any.isEmpty, ready(nil) == nil || configuration.balancing == .sticky { prefer(index) }
        for waiter in any { waiter.resolve(.success(connection)) }
    }

    /// No new calls there; the running ones finish on the old connection.
    private func saidGoodbye(_ index: Int, _ connection: ClientConnection) {
        let slot = slots[index]
        guard case .ready(let current) = slot.link, current === connection else { return }
        slot.link = .idle
        lostConnections += 1
    }

    private func closed(_ index: Int, _ connection: ClientConnection, _ reason: String) {
        let slot = slots[index]
        switch slot.link {
        case .ready(let current) where current === connection: lostConnections += 1
        case .connecting(let current) where current === connection: break
        default: return
        }
        slot.failures += 1
        slot.refusals = connection.hasRefusedCertificate ? slot.refusals + 1 : 0
        slot.refusedAt = .now()
        let shift = min(slot.failures - 1, 16)
        let rest = min(configuration.minimumBackoff * (1 << Int64(shift)), configuration.maximumBackoff)
        slot.link = .resting(until: .now() + .nanoseconds(rest.nanoseconds), reason: reason)
        configuration.logger.debug("connection lost", metadata: ["endpoint": "\(slot.endpoint)", "reason": "\(reason)"])
        if reason == ConnectionTimeout.keepAlive { closeIdleConnections(to: slot.endpoint, reason) }
        let pinned = slot.waiters
        slot.waiters.removeAll()
        for waiter in pinned {
            waiter.resolve(.failure(.transport(endpoint: slot.endpoint.text, reason: reason, wasSent: false)))
        }
        guard members.contains(index) else { return }
        if members.first == index { prefer(index, isLast: true) }
        for waiter in waiters { noteFailure(index, reason, of: waiter) }
        waiters.removeAll { $0.answer == nil }
    }

    /// Idle connections cannot be pinged, so they end with the one whose ping was not answered. Otherwise the next
    /// write would be sent into a dead connection, and its outcome would be unknown.
    private func closeIdleConnections(to endpoint: Endpoint, _ reason: String) {
        for slot in slots where slot.endpoint == endpoint {
            if case .ready(let connection) = slot.link, connection.openCalls == 0 { connection.close(reason) }
        }
    }

    /// A waiter gives up when every endpoint has failed while it waited.
    private func noteFailure(_ index: Int, _ reason: String, of waiter: Waiter) {
        guard waiter.answer != nil, waiter.failed.insert(index).inserted else { return }
        waiter.reasons.append("\(slots[index].endpoint.text): \(reason)")
        guard waiter.failed.count == members.count else { return }
        let endpoint = slots[index].endpoint.text
        let text = waiter.reasons.count == 1 ? reason : "no endpoint answers (\(waiter.reasons.joined(separator: "; ")))"
        waiters.removeAll { $0 === waiter }
        if let connection = lastResort() { return waiter.resolve(.success(connection)) }
        waiter.resolve(.failure(.transport(endpoint: endpoint, reason: text, wasSent: false)))
    }
}
