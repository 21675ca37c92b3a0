import Base
import NIOCore

/// A lock that is held.
public struct HeldLock: Hashable, Sendable {
    /// The key that holds it.
    public var key: [UInt8]
    /// Fences: whoever holds the lock later has a later one.
    public var revision: Revision
    /// The lock ends with it.
    public var lease: LeaseID
    /// Lets a transaction succeed only while the lock is held.
    public var isHeld: Comparison { Comparison(.single(Key(key)), .equal, .createRevision(revision)) }
}

// What is held for the time of a closure, and given back at its end whatever happens: also after an error, and when the task is cancelled, as services are
// at their shutdown. Nobody has to wait for a lease to run out, unless this process dies.
extension EtcdClient {
    /// Runs `body` with a lease that is kept alive, and revokes it afterwards, which deletes its keys.
    ///
    ///     try await client.withLease { lease in
    ///         try await client.put("services/web/10.0.0.7", "ready", lease: lease)
    ///         try await serve()
    ///     }
    ///
    /// When the lease is lost, `body` is cancelled and this throws `leaseExpired`.
    /// - Parameter ttlSeconds: after this time the lease ends if this process dies or reaches no server.
    public func withLease<Result: Sendable>(
        ttlSeconds: Int64 = 10, @_inheritActorContext _ body: @escaping @Sendable (LeaseID) async throws -> Result
    ) async throws -> Result {
        // From before the question, since the server counts from before its answer.
        var asked = core.clock.now()
        let grant: LeaseGrant
        do {
            grant = try await grantLease(ttlSeconds: ttlSeconds, options: CallOptions(timeout: configuration.requestTimeout / 3))
        } catch let error as EtcdError where error.isTimeout {
            // The member may be one that never answers, and the next call goes to another. A lease that nobody knows of runs out.
            asked = core.clock.now()
            grant = try await grantLease(ttlSeconds: ttlSeconds)
        }
        let lease = grant.id
        do {
            let result = try await whileKept(lease, until: asked + .seconds(min(grant.ttlSeconds, LeaseKeeper.maxSeconds)), body)
            await giveBack(lease)
            return result
        } catch {
            await giveBack(lease)
            throw error
        }
    }

    /// Waits for the lock, runs `body` and unlocks.
    ///
    ///     try await client.withLock("jobs/daily") { lock in try await report(fence: lock.revision) }
    ///
    /// When the lock is lost, `body` is cancelled and this throws `leaseExpired`.
    public func withLock<Result: Sendable>(
        _ name: String, ttlSeconds: Int64 = 10, @_inheritActorContext _ body: @escaping @Sendable (HeldLock) async throws -> Result
    ) async throws -> Result {
        try await queueing(ttlSeconds: ttlSeconds) { [self] lease, options in
            let key = try await turn { try await lock(Array(name.utf8), lease: lease, options: options) }
            return try await body(try await held(key, lease))
        }
    }

    /// Waits for the lock for a limited time. Returns nil, without running `body`, when another owner has the lock during all of it. `.zero` only tries.
    ///
    ///     let report = try await client.withLock("jobs/daily", waitingAtMost: .seconds(3)) { lock in try await report(fence: lock.revision) }
    ///     if report == nil { print("another machine is at it") }
    ///
    /// Throws when the cluster cannot say in that time who has the lock.
    public func withLock<Result: Sendable>(
        _ name: String, waitingAtMost limit: Duration, ttlSeconds: Int64 = 10,
        @_inheritActorContext _ body: @escaping @Sendable (HeldLock) async throws -> Result
    ) async throws -> Result? {
        let end = ContinuousClock.now + limit
        do {
            return try await queueing(ttlSeconds: ttlSeconds) { [self] lease, options in
                let key = try await turn(until: end) { try await lock(name, lease: lease, until: end, options: options) }
                return try await body(try await held(key, lease))
            }
        } catch is Taken {
            return nil
        }
    }

    /// Somebody else has the lock, and there is no time left.
    private struct Taken: Error {}

    private func lock(_ name: String, lease: LeaseID, until end: ContinuousClock.Instant, options: CallOptions) async throws -> [UInt8] {
        // The keys of those who have the lock or wait for it, the first of which has it. The lease is part of a key's name.
        // etcd 3.7 omits the leases from a keys-only response.
        let queue = RangeQuery(.prefix(Key(name + "/")), limit: 2)
        func isTaken() async throws -> Bool { try await range(queue).kvs.contains { $0.lease != lease } }
        let rest = end - ContinuousClock.now
        if rest <= .zero, try await isTaken() { throw Taken() }
        var options = options
        // A free lock comes at once.
        options.timeout = rest > .zero ? TimeSpan(rest) : configuration.requestTimeout
        do {
            return try await lock(Array(name.utf8), lease: lease, options: options)
        } catch let error as EtcdError {
            guard error.isTimeLimit, try await isTaken() else { throw error }
            throw Taken()
        }
    }

    private func held(_ key: [UInt8], _ lease: LeaseID) async throws -> HeldLock {
        guard let entry = try await persistently({ try await get(key) }) else { throw EtcdError.leaseExpired(lease) }
        return HeldLock(key: key, revision: entry.createRevision, lease: lease)
    }

    /// Waits until this client leads the election, runs `body` and resigns.
    ///
    ///     try await client.withLeadership(of: "scheduler", as: hostName) { leader in try await schedule(fence: leader.revision) }
    ///
    /// When leadership is lost, `body` is cancelled and this throws `leaseExpired`.
    public func withLeadership<Result: Sendable>(
        of election: String, as value: String, ttlSeconds: Int64 = 10, @_inheritActorContext _ body: @escaping @Sendable (LeaderKey) async throws -> Result
    ) async throws -> Result {
        try await queueing(ttlSeconds: ttlSeconds) { [self] lease, options in
            try await body(try await turn { try await campaign(Array(election.utf8), value: Array(value.utf8), lease: lease, options: options) })
        }
    }

    /// Cancels `body` when the lease is lost.
    private func whileKept<Result: Sendable>(
        _ lease: LeaseID, until deadline: NIODeadline, _ body: @escaping @Sendable (LeaseID) async throws -> Result
    ) async throws -> Result {
        try await withThrowingTaskGroup(of: Result?.self) { group in
            group.addTask { try await body(lease) }
            group.addTask { [self] in
                for try await _ in keepLeaseAlive(lease, until: deadline) {}
                return nil
            }
            defer { group.cancelAll() }
            while let finished = try await group.next() {
                if let result = finished { return result }
            }
            throw CancellationError()
        }
    }

    /// A wait has ended for this client, and perhaps not for the member that was asked.
    private struct Interrupted: Error {}

    /// Begins with a new lease when the wait for the turn is interrupted. The member that was asked takes the key of the wait out of the queue when it notices,
    /// perhaps much later. The key has the name of the lease, so a second wait with the same lease could lose the lock while it holds it.
    private func queueing<Result: Sendable>(
        ttlSeconds: Int64, _ body: @escaping @Sendable (LeaseID, CallOptions) async throws -> Result
    ) async throws -> Result {
        var options = CallOptions()
        options.endsWithoutLeader = true
        var interruptions = 0
        while true {
            do {
                return try await withLease(ttlSeconds: ttlSeconds) { [options] in try await body($0, options) }
            } catch is Interrupted {
                interruptions += 1
                try await pause(after: interruptions)
            }
        }
    }

    /// - Parameter end: no further attempt begins after it; nil: there is no limit.
    private func turn<Result: Sendable>(until end: ContinuousClock.Instant? = nil, _ wait: () async throws -> Result) async throws -> Result {
        try await persistently(until: end) {
            do { return try await wait() } catch let error as EtcdError where error.isAccident {
                if case .transport(_, _, wasSent: false) = error { throw error }
                if let end, ContinuousClock.now >= end { throw error }
                throw Interrupted()
            }
        }
    }

    /// For calls that may be repeated.
    package func persistently<Result: Sendable>(until end: ContinuousClock.Instant? = nil, _ call: () async throws -> Result) async throws -> Result {
        var failures = 0
        while true {
            do { return try await call() } catch let error as EtcdError where error.isAccident && end.map({ ContinuousClock.now < $0 }) ?? true {
                failures += 1
                try await pause(after: failures)
            }
        }
    }

    /// In a task of its own, which nobody cancels.
    private func giveBack(_ lease: LeaseID) async {
        await Task { [self] in
            let limit = configuration.requestTimeout
            let end = core.clock.now() + .nanoseconds(limit.nanoseconds)
            // Several times, since the first member may be one that never answers.
            let options = CallOptions(timeout: limit / 3)
            var failures = 0
            while true {
                do {
                    try await revokeLease(lease, options: options)
                    return
                } catch let error as EtcdError where error.isAccident && core.clock.now() < end {
                    failures += 1
                    try? await pause(after: failures)
                } catch {
                    // Gone already, or it ends by itself.
                    return
                }
            }
        }.value
    }

    func pause(after failures: Int) async throws {
        try await core.clock.sleep(for: .nanoseconds(core.backoff(attempt: failures).nanoseconds))
    }
}

extension EtcdError {
    /// Another attempt may succeed.
    var isAccident: Bool {
        switch self {
        case _ where isTimeLimit: true
        case .transport: true
        case .service(let error): error.isUnavailability
        default: false
        }
    }
}
