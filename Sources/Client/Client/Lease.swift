import Base
import NIOCore
import QuarterdeckGRPC
import QuarterdeckWire

/// A new lease.
public struct LeaseGrant: Hashable, Sendable {
    /// Who answered.
    public var header: ResponseHeader
    /// The name of the lease, to give to keys.
    public var id: LeaseID
    /// Seconds, perhaps more than asked for.
    public var ttlSeconds: Int64
}

/// What is known of a lease.
public struct LeaseInfo: Hashable, Sendable {
    /// Who answered.
    public var header: ResponseHeader
    /// The lease that was asked about.
    public var id: LeaseID
    /// Seconds left; -1: there is no such lease.
    public var remainingSeconds: Int64
    /// What it lasts after each renewal.
    public var grantedSeconds: Int64
    /// Attached keys, if asked for, in no particular order.
    public var keys: [[UInt8]]
}

/// The server renewed a lease.
public struct LeaseRenewal: Hashable, Sendable {
    /// Who answered.
    public var header: ResponseHeader
    /// The lease that was renewed.
    public var id: LeaseID
    /// What it lasts from now on.
    public var ttlSeconds: Int64
}

extension EtcdClient {
    /// - Parameter id: `.none`: the server picks one.
    public func grantLease(ttlSeconds: Int64, id: LeaseID = .none, options: CallOptions = CallOptions()) async throws -> LeaseGrant {
        var request = PBLeaseGrantRequest()
        request.ttl = ttlSeconds
        request.id = id.rawValue
        let answer = try await call(.leaseGrant, request, PBLeaseGrantResponse.self, options)
        return LeaseGrant(header: ResponseHeader(answer.header), id: LeaseID(answer.id), ttlSeconds: answer.ttl)
    }

    /// Ends a lease and deletes its keys.
    @discardableResult
    public func revokeLease(_ id: LeaseID, options: CallOptions = CallOptions()) async throws -> ResponseHeader {
        var request = PBLeaseRevokeRequest()
        request.id = id.rawValue
        return ResponseHeader(try await call(.leaseRevoke, request, PBLeaseRevokeResponse.self, options).header)
    }

    /// What is left of a lease, and its keys if wanted. A lease that is gone is no error: it has -1 seconds left.
    public func lease(_ id: LeaseID, withKeys: Bool = false, options: CallOptions = CallOptions()) async throws -> LeaseInfo {
        var request = PBLeaseTimeToLiveRequest()
        request.id = id.rawValue
        request.keys = withKeys
        let answer = try await call(.leaseTimeToLive, request, PBLeaseTimeToLiveResponse.self, options)
        return LeaseInfo(header: ResponseHeader(answer.header), id: LeaseID(answer.id), remainingSeconds: answer.ttl,
                         grantedSeconds: answer.grantedTtl, keys: answer.keys.map { [UInt8]($0) })
    }

    /// All leases of the cluster.
    public func leases(options: CallOptions = CallOptions()) async throws -> [LeaseID] {
        try await call(.leaseLeases, PBLeaseLeasesRequest(), PBLeaseLeasesResponse.self, options).leases.map { LeaseID($0.id) }
    }

    /// Renews a lease once. Throws `leaseExpired` when there is no such lease.
    public func keepLeaseAliveOnce(_ id: LeaseID, options: CallOptions = CallOptions()) async throws -> LeaseRenewal {
        let result = OneShot<LeaseRenewal>()
        let core = self.core
        let single = LeaseSingle(core: core, id: id, options: options, result: result)
        core.loop.execute { single.start() }
        return try await withTaskCancellationHandler {
            try await result.wait()
        } onCancel: {
            core.loop.execute { single.finish(.failure(CancellationError())) }
        }
    }

    /// Renews a lease every third of its time, until `cancel` is called on the result, the lease is gone or the client closes.
    ///
    /// Nobody has to keep the result, or to read it. Whoever does gets the renewals, the latest few if they are slow, and the error when the lease is gone
    /// (`leaseExpired`), also for lack of an answer. A reader that leaves its loop, lets go of the result or is cancelled ends the renewal, too.
    ///
    /// `withLease` also grants the lease and revokes it at the end.
    @discardableResult
    public func renewLease(_ id: LeaseID) -> LeaseKeepAlive { keepLeaseAlive(id, until: .distantFuture, worksUnread: true) }

    /// - Parameters:
    ///   - deadline: when the lease is lost unless renewed, as far as is known.
    ///   - worksUnread: also when nobody holds the result.
    func keepLeaseAlive(_ id: LeaseID, until deadline: NIODeadline, worksUnread: Bool = false) -> LeaseKeepAlive {
        let core = self.core
        let entry = LeaseKeeper.Entry(id: id, deadline: deadline, clock: core.clock, loop: core.loop) { entry in
            core.leases.remove(entry)
        }
        core.loop.execute { core.leases.add(entry) }
        return LeaseKeepAlive(handle: StreamHandle(entry.buffer, of: self, worksUnread: worksUnread))
    }
}

/// The renewals of one lease. See `EtcdClient.renewLease`.
public struct LeaseKeepAlive: AsyncSequence, Sendable {
    /// One renewal.
    public typealias Element = LeaseRenewal
    fileprivate let handle: StreamHandle<LeaseRenewal>

    /// Begins to read. All iterators of a stream take from the same renewals.
    public func makeAsyncIterator() -> Iterator { Iterator(handle: handle) }

    /// Reads the renewals.
    public struct Iterator: AsyncIteratorProtocol, Sendable {
        fileprivate let handle: StreamHandle<LeaseRenewal>
        /// Waits for the next renewal; nil after `cancel`. Throws `EtcdError.leaseExpired` when the lease is gone.
        public mutating func next() async throws -> LeaseRenewal? { try await handle.buffer.next() }
    }

    /// Stops renewing; the lease runs out by itself. A waiting reader gets nil.
    public func cancel() {
        handle.buffer.finish()
        handle.buffer.abandon()
    }
}

/// One renewal on a stream of its own. Confined to the loop.
private final class LeaseSingle: @unchecked Sendable {
    // Sendable because it is used on the core's loop only.
    private let core: ClientCore
    private let id: LeaseID
    private let options: CallOptions
    private let result: OneShot<LeaseRenewal>
    private var call: StreamCall?
    private var askedAt = NIODeadline.now()
    private var timer: Scheduled<Void>?
    private var isOver = false
    private var attempts = 0
    private let began = NIODeadline.now()
    private var last: EtcdError?

    init(core: ClientCore, id: LeaseID, options: CallOptions, result: OneShot<LeaseRenewal>) {
        self.core = core
        self.id = id
        self.options = options
        self.result = result
    }

    func start() {
        let limit = options.timeout ?? core.configuration.requestTimeout
        let bound = NIOLoopBound(self, eventLoop: core.loop)
        timer = core.clock.schedule(in: .nanoseconds(limit.nanoseconds), on: core.loop) {
            let single = bound.value
            if let connection = single.call?.connection { single.core.pool.gaveNoAnswer(connection, within: NIODeadline.now() - single.askedAt) }
            single.finish(.failure(EtcdError.deadlineExceeded(last: single.last?.description)))
        }
        attempt()
    }

    private func attempt() {
        guard !isOver else { return }
        attempts += 1
        let call = StreamCall(core: core, .leaseKeepAlive, options)
        self.call = call
        call.onOpen = { [self] in
            askedAt = .now()
            $0.send(encodedKeepAlive(id), endsStream: true)
        }
        call.onMessage = { [self] bytes in
            guard let answer = try? PBLeaseKeepAliveResponse(decoding: bytes) else {
                return finish(.failure(EtcdError.malformedResponse("lease renewal")))
            }
            guard answer.ttl > 0 else { return finish(.failure(EtcdError.leaseExpired(id))) }
            finish(.success(LeaseRenewal(header: ResponseHeader(answer.header), id: id, ttlSeconds: answer.ttl)))
        }
        call.onEnd = { [self] error in
            // A renewal may be repeated: try on, as with a read.
            var mayStay = error == nil
            switch error {
            case .closed?, .configuration?: return finish(.failure(error!))
            case .service(let service):
                switch core.remedy(for: service) {
                case .newToken:
                    core.discardToken(call.usedToken)
                    mayStay = true
                case .again: mayStay = true
                case .anotherMember: break
                case nil: guard service.isAccidentOfStream else { return finish(.failure(error!)) }
                }
            default: break
            }
            guard options.endpoint == nil || mayStay else { return finish(.failure(error!)) }
            if let error, core.pool.refusesCertificates(since: began) { return finish(.failure(error)) }
            last = error
            let bound = NIOLoopBound(self, eventLoop: core.loop)
            let wait: TimeAmount = core.backoff(attempt: attempts, after: error)
            core.clock.schedule(in: wait, on: core.loop) { bound.value.attempt() }
        }
        call.start()
    }

    func finish(_ outcome: Result<LeaseRenewal, any Error>) {
        guard !isOver else { return }
        isOver = true
        timer?.cancel()
        call?.cancel()
        call = nil
        switch outcome {
        case .success(let value): result.succeed(value)
        case .failure(let error): result.fail(error)
        }
    }
}
