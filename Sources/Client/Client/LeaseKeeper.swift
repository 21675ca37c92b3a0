import Base
import NIOCore
import QuarterdeckGRPC
import QuarterdeckWire

func encodedKeepAlive(_ id: LeaseID) -> [UInt8] {
    var request = PBLeaseKeepAliveRequest()
    request.id = id.rawValue
    return request.encoded()
}

/// Renews all the leases of a client over one stream, and asks another member when one gives no answer. Confined to the client's loop.
///
/// A lease is renewed after a third of its time. Another member is asked after half of it, so that there is time for an election.
final class LeaseKeeper {
    /// One lease that is kept. Confined to the loop, apart from `buffer`.
    final class Entry: @unchecked Sendable {
        // Sendable because tasks touch only `buffer`.
        let id: LeaseID
        private(set) var buffer: StreamBuffer<LeaseRenewal>!
        fileprivate var timer: Scheduled<Void>?
        /// When the lease is lost unless renewed; before the first renewal only its owner can know.
        fileprivate var deadline: NIODeadline
        /// When the member that is asked now was asked first; nil: it has answered.
        fileprivate var askedAt: NIODeadline?
        /// How long an answer may take before another member is asked.
        fileprivate var patience: TimeAmount
        fileprivate var isRemoved = false

        init(
            id: LeaseID, deadline: NIODeadline = .distantFuture, clock: ClientClock = .real, loop: any EventLoop,
            onAbandoned: @escaping @Sendable (Entry) -> Void
        ) {
            self.id = id
            self.deadline = deadline
            patience = deadline == .distantFuture ? .seconds(1) : Entry.patience(lasting: deadline - clock.now())
            buffer = StreamBuffer(
                limit: .max, onRoom: {},
                onAbandoned: { [weak self] in
                    loop.execute { [weak self] in if let self { onAbandoned(self) } }
                })
        }

        fileprivate static func patience(lasting time: TimeAmount) -> TimeAmount { min(max(.nanoseconds(time.nanoseconds / 6), .milliseconds(200)), .seconds(2)) }

        fileprivate func isRenewed(for time: TimeAmount, at now: NIODeadline) {
            deadline = now + time
            askedAt = nil
            patience = Entry.patience(lasting: time)
        }
    }

    /// A year. Servers may say anything, etcd's longest lease is of 285.
    static let maxSeconds: Int64 = 366 * 86_400

    private unowned let core: ClientCore
    private var entries: [LeaseID: [Entry]] = [:]
    private var call: StreamCall?
    /// Streams to members that gave no answer in time. It still counts when it comes: a cluster that is slow everywhere must not lose its leases.
    private var formerCalls: [StreamCall] = []
    private static let maxFormerCalls = 3
    private var isOpen = false
    private var reconnect: Scheduled<Void>?
    private var failures = 0

    init(core: ClientCore) { self.core = core }

    func add(_ entry: Entry) {
        guard !entry.isRemoved else { return }
        guard !core.isClosed else { return entry.buffer.finish(EtcdError.closed) }
        entries[entry.id, default: []].append(entry)
        ask(entry)
        if call == nil, reconnect == nil { connect() }
    }

    func remove(_ entry: Entry) {
        entry.isRemoved = true
        entry.timer?.cancel()
        guard var same = entries[entry.id] else { return }
        same.removeAll { $0 === entry }
        entries[entry.id] = same.isEmpty ? nil : same
        if entries.isEmpty { disconnect() }
    }

    func close() {
        let all = entries.keys.sorted().flatMap { entries[$0] ?? [] }
        entries.removeAll()
        disconnect()
        for entry in all { end(entry, EtcdError.closed) }
    }

    private func end(_ entry: Entry, _ error: any Error) {
        entry.isRemoved = true
        entry.timer?.cancel()
        entry.buffer.finish(error)
    }

    private func disconnect() {
        reconnect?.cancel()
        reconnect = nil
        call?.cancel()
        call = nil
        isOpen = false
        forgetFormerCalls()
    }

    private func forgetFormerCalls() {
        for former in formerCalls { former.cancel() }
        formerCalls.removeAll()
    }

    private func connect() {
        let call = StreamCall(core: core, .leaseKeepAlive, CallOptions())
        self.call = call
        call.onOpen = { [unowned self] _ in
            isOpen = true
            for id in entries.keys.sorted() {
                for entry in entries[id] ?? [] {
                    entry.askedAt = nil
                    ask(entry)
                }
            }
        }
        call.onMessage = { [unowned self, unowned call] in
            // Whoever answers now is the one to stay with.
            if call === self.call { forgetFormerCalls() }
            received($0)
        }
        call.onEnd = { [unowned self, unowned call] in ended(call, $0) }
        call.start()
    }

    private func ended(_ ended: StreamCall, _ error: EtcdError?) {
        guard ended === call else { return formerCalls.removeAll { $0 === ended } }
        call = nil
        isOpen = false
        failures += 1
        switch error {
        case .service(let service):
            let remedy = core.remedy(for: service)
            if remedy == .newToken { core.discardToken(ended.usedToken) }
            let refusals: [StatusCode] = [.permissionDenied, .unimplemented, .unauthenticated, .invalidArgument]
            if remedy == nil, refusals.contains(service.code) || service.message == ServiceError.notSupportedForLearner.message {
                let all = entries.keys.sorted().flatMap { entries[$0] ?? [] }
                entries.removeAll()
                for entry in all { end(entry, EtcdError.service(service)) }
                return
            }
        default: break
        }
        guard !entries.isEmpty, !core.isClosed else { return }
        // Leases that expired while no server was reachable are lost.
        let now = core.clock.now()
        for id in entries.keys.sorted() where (entries[id] ?? []).contains(where: { $0.deadline <= now }) { expire(id) }
        guard !entries.isEmpty else { return }
        let bound = NIOLoopBound(self, eventLoop: core.loop)
        // The first failure goes to the next member at once, and the time of a lease is too short for long waits.
        let wait = failures == 1 ? .zero : min(core.backoff(attempt: failures), .milliseconds(500))
        reconnect = core.clock.schedule(in: wait, on: core.loop) {
            bound.value.reconnect = nil
            bound.value.connect()
        }
    }

    private func expire(_ id: LeaseID) {
        for entry in entries.removeValue(forKey: id) ?? [] { end(entry, EtcdError.leaseExpired(id)) }
        if entries.isEmpty { disconnect() }
    }

    /// An answer of any server. Internal for tests.
    func received(_ message: UnsafeRawBufferPointer) {
        guard let answer = try? PBLeaseKeepAliveResponse(decoding: message) else { return }
        failures = 0
        let id = LeaseID(answer.id)
        guard let same = entries[id] else { return }
        guard answer.ttl > 0 else { return expire(id) }
        let renewal = LeaseRenewal(header: ResponseHeader(answer.header), id: id, ttlSeconds: answer.ttl)
        let now = core.clock.now()
        // A longer lease is renewed as if it lasted this long.
        let time = TimeAmount.seconds(min(answer.ttl, LeaseKeeper.maxSeconds))
        for entry in same {
            entry.isRenewed(for: time, at: now)
            entry.buffer.pushLatest(renewal, keeping: 16)
            schedule(entry, max(.nanoseconds(time.nanoseconds / 3), .milliseconds(100)))
        }
    }

    private func schedule(_ entry: Entry, _ delay: TimeAmount) {
        entry.timer?.cancel()
        let bound = NIOLoopBound((self, entry), eventLoop: core.loop)
        entry.timer = core.clock.schedule(in: delay, on: core.loop) {
            let (keeper, entry) = bound.value
            keeper.due(entry)
        }
    }

    private func due(_ entry: Entry) {
        guard !entry.isRemoved else { return }
        let now = core.clock.now()
        if entry.deadline <= now { return expire(entry.id) }
        if let askedAt = entry.askedAt, now - askedAt >= entry.patience {
            askElsewhere(since: askedAt)
            // A connection that was ready has taken all questions.
            if isOpen, entry.askedAt != askedAt { return }
        }
        ask(entry)
    }

    /// Asks as soon as there is a stream, and looks after the answer.
    private func ask(_ entry: Entry) {
        let now = core.clock.now()
        if isOpen, let call {
            call.send(encodedKeepAlive(entry.id))
            entry.askedAt = entry.askedAt ?? now
        }
        schedule(entry, min(entry.deadline - now, entry.patience))
    }

    private func askElsewhere(since start: NIODeadline) {
        guard isOpen, let call, let connection = call.connection else { return }
        core.pool.gaveNoAnswer(connection, within: core.clock.now() - start)
        // A server that is alone is asked again on the same stream.
        guard core.pool.memberCount > 1 else { return }
        formerCalls.append(call)
        if formerCalls.count > LeaseKeeper.maxFormerCalls { formerCalls.removeFirst().cancel() }
        isOpen = false
        connect()
    }
}
