import Base

/// The answer to a keepalive.
public enum LeaseRenewal: Hashable, Sendable {
    /// Extended to now + granted time. `clearsCheckpoint`: a checkpointed rest is on record, and the keepalive may only be
    /// answered once an applied checkpoint of 0 took it back; otherwise the next leader would expire the lease early.
    case renewed(ttlSeconds: Int64, clearsCheckpoint: Bool)
    /// Answer TTL 0.
    case unknown
    /// Its revoke is on the way and may or may not be applied: answer when the outcome is known.
    case revoking
    /// This member is no promoted leader.
    case notPrimary
}

extension LeaseTable {
    /// Expiries due within a second after a promotion, at most; see `promote`. (etcd: three quarters of 1000 a second)
    static let spreadPerSecond: Int64 = 750
    static let spreadFromCount = 1_000

    public var isPrimary: Bool { clock != nil }

    /// This member leads and has applied everything of earlier terms. Every lease gets its whole time and `extension` (the
    /// election timeout) from now on, since nobody could renew it while there was no leader. One that an earlier leader took
    /// over and saw no renewal of goes on from what is on record as left, but has `extension` at least: so long a client may need
    /// to find the new leader.
    /// With 1000 leases or more, later expiries are pushed back so that at most 750 fall into a second.
    /// - Parameter retryAfter: how long a proposed revoke may take before `takeExpired` names the lease again.
    public mutating func promote(now: Instant, extension: TimeSpan, retryAfter: TimeSpan = .seconds(7)) {
        var starts: [(expiry: Instant, id: LeaseID)] = []
        for id in ids {
            let record = record(of: id)!
            let rest = TimeSpan.seconds(planted(.newLeaderForgetsTimes) ? 1 : record.restSeconds)
            starts.append((now + (record.remainingTTLSeconds > 0 ? max(rest, `extension`) : rest + `extension`), id))
        }
        if starts.count >= LeaseTable.spreadFromCount {
            starts.sort { $0 < $1 }
            let gap = TimeSpan(nanoseconds: 1_000_000_000 / LeaseTable.spreadPerSecond + 1)
            for at in 1..<starts.count { starts[at].expiry = max(starts[at].expiry, starts[at - 1].expiry + gap) }
        }
        var clock = LeaseClock(retryAfter: retryAfter, startedAt: now)
        for start in starts { clock.start(start.id, expiry: start.expiry, takenOverSeconds: record(of: start.id)!.restSeconds) }
        self.clock = clock
    }

    /// No longer leader: the clock is forgotten, the leases stay.
    public mutating func demote() { clock = nil }

    /// A keepalive, on a leader whose leadership was confirmed after the request arrived.
    public mutating func renew(_ id: LeaseID, now: Instant) -> LeaseRenewal {
        guard clock != nil else { return .notPrimary }
        guard let record = record(of: id) else { return .unknown }
        guard clock!.renew(id, expiry: now + .seconds(record.grantedTTLSeconds)) else { return .revoking }
        return .renewed(ttlSeconds: record.grantedTTLSeconds, clearsCheckpoint: record.remainingTTLSeconds > 0)
    }

    /// Leases that this leader took over and that were not renewed since, by id: the time that passes under it has to be written
    /// down, or the next leader would give it to them once more.
    public var idsTakenOver: [LeaseID] { clock?.takenOver.sorted() ?? [] }
    public var countTakenOver: Int { clock?.takenOver.count ?? 0 }

    /// What to write down as left of such a lease, in whole seconds and one at the least; nil when what is on record will do. A
    /// second counts at once, later a quarter of what has passed: few records, and three quarters of the time are never lost.
    public func restToRecord(_ id: LeaseID, now: Instant) -> Int64? {
        guard let record = record(of: id), let clock, let taken = clock.takenOverSeconds(id) else { return nil }
        let passed = (now - clock.startedAt).nanoseconds / 1_000_000_000
        let rest = max(1, taken - passed)
        return record.restSeconds - rest >= max(1, passed / 4) ? rest : nil
    }

    /// What is left until expiry, zero at the least; nil for an unknown lease or on a member that is no promoted leader.
    public func remaining(_ id: LeaseID, now: Instant) -> TimeSpan? {
        guard let expiry = clock?.expiry(of: id) else { return nil }
        return max(expiry - now, .zero)
    }

    /// Up to `max` leases whose time is up, by due time and id, to propose revokes for. They count as being revoked from now
    /// on: keepalives wait, and the lease is named again after `retryAfter` if it still exists then.
    public mutating func takeExpired(now: Instant, max: Int) -> [LeaseID] {
        guard clock != nil else { return [] }
        return clock!.takeExpired(now: now, max: max)
    }

    /// Leases whose revoke is proposed and not yet applied.
    public var revokingCount: Int { clock?.revokingCount ?? 0 }

    /// When `takeExpired` has something to do next; nil on a member that is no promoted leader or without leases.
    public mutating func nextExpiry() -> Instant? { clock?.nextDue() }
}

/// The expiry clock of a promoted leader.
///
/// Every lease has one valid entry in a heap, at or before its due time. A renewal only notes the later expiry; the entry
/// is moved when it surfaces. So a renewal costs one dictionary access however many leases there are.
struct LeaseClock: Sendable {
    private struct State {
        var expiry: Instant
        /// Set while a revoke is proposed: when to name the lease again.
        var retryAt: Instant?
        /// What was on record as left when this leader took the lease over; nil once it is renewed, and for one granted since.
        var takenOverSeconds: Int64?
        /// The time of the valid heap entry, and its number: entries with another number are leftovers.
        var queuedAt: Instant
        var entry: UInt64
        var due: Instant { retryAt ?? expiry }
    }

    private struct Due: Comparable {
        var time: Instant
        var id: LeaseID
        var entry: UInt64
        static func < (a: Due, b: Due) -> Bool {
            a.time != b.time ? a.time < b.time : a.id != b.id ? a.id < b.id : a.entry < b.entry
        }
    }

    private let retryAfter: TimeSpan
    let startedAt: Instant
    /// Leases with `takenOverSeconds`. Sorted before any walk.
    private(set) var takenOver: Set<LeaseID> = []
    /// Sorted after any walk.
    private var states: [LeaseID: State] = [:]
    private var heap: [Due] = []
    private var entriesMade: UInt64 = 0
    var revokingCount: Int { states.values.count { $0.retryAt != nil } }

    init(retryAfter: TimeSpan, startedAt: Instant) {
        self.retryAfter = retryAfter
        self.startedAt = startedAt
    }

    /// For tests.
    var heapCount: Int { heap.count }

    func expiry(of id: LeaseID) -> Instant? { states[id]?.expiry }
    var unorderedExpiries: [(expiry: Instant, id: LeaseID)] { states.map { ($0.value.expiry, $0.key) } }
    func takenOverSeconds(_ id: LeaseID) -> Int64? { states[id]?.takenOverSeconds }

    mutating func start(_ id: LeaseID, expiry: Instant, takenOverSeconds: Int64? = nil) {
        states[id] = State(expiry: expiry, takenOverSeconds: takenOverSeconds, queuedAt: expiry, entry: 0)
        if takenOverSeconds != nil { takenOver.insert(id) }
        enqueue(id, at: expiry)
    }

    mutating func stop(_ id: LeaseID) {
        guard let state = states.removeValue(forKey: id) else { return }
        if state.takenOverSeconds != nil { takenOver.remove(id) }
        dropLeftovers()
    }

    /// False when a revoke is proposed.
    mutating func renew(_ id: LeaseID, expiry: Instant) -> Bool {
        guard let at = states.index(forKey: id) else { preconditionFailure("lease \(id.rawValue) has no clock") }
        var state = states.values[at]
        guard state.retryAt == nil || planted(.renewsLeasesBeingRevoked) else { return false }
        state.expiry = expiry
        if state.takenOverSeconds != nil {
            state.takenOverSeconds = nil
            takenOver.remove(id)
        }
        states.values[at] = state
        // Earlier than before only after a promotion, which had added the extension.
        if expiry < state.queuedAt { enqueue(id, at: expiry) }
        return true
    }

    mutating func takeExpired(now: Instant, max: Int) -> [LeaseID] {
        var result: [LeaseID] = []
        while result.count < max, let due = nextDue(), due <= now {
            let id = heap[0].id
            precondition(states[id] != nil, "lease \(id.rawValue) has no clock")
            states[id]!.retryAt = now + retryAfter
            _ = popFirst()
            enqueue(id, at: now + retryAfter)
            result.append(id)
        }
        return result
    }

    /// The earliest due time; brings the top of the heap up to date.
    mutating func nextDue() -> Instant? {
        while let first = heap.first {
            guard let at = states.index(forKey: first.id), states.values[at].entry == first.entry else {
                _ = popFirst()
                continue
            }
            let due = states.values[at].due
            if due == first.time { return due }
            states.values[at].queuedAt = due
            replaceFirst(with: Due(time: due, id: first.id, entry: first.entry))
        }
        return nil
    }

    /// Gives the lease its valid heap entry; an earlier one becomes a leftover.
    private mutating func enqueue(_ id: LeaseID, at time: Instant) {
        entriesMade += 1
        states[id]!.queuedAt = time
        states[id]!.entry = entriesMade
        push(Due(time: time, id: id, entry: entriesMade))
    }

    /// Leases that come and go long before they expire would leave their heap entries behind for ever: rebuilds the heap
    /// when most of it is leftovers.
    private mutating func dropLeftovers() {
        guard heap.count > 64, heap.count > 2 * states.count else { return }
        heap = heap.filter { states[$0.id]?.entry == $0.entry }.sorted()
    }

    // MARK: binary heap

    private mutating func push(_ due: Due) {
        heap.append(due)
        var at = heap.count - 1
        while at > 0, heap[at] < heap[(at - 1) / 2] {
            heap.swapAt(at, (at - 1) / 2)
            at = (at - 1) / 2
        }
    }

    private mutating func popFirst() -> Due? {
        guard let first = heap.first else { return nil }
        let last = heap.removeLast()
        if !heap.isEmpty { replaceFirst(with: last) }
        return first
    }

    private mutating func replaceFirst(with due: Due) {
        heap.withUnsafeMutableBufferPointer { heap in
            var at = 0
            while case var child = 2 * at + 1, child < heap.count {
                if child + 1 < heap.count, heap[child + 1] < heap[child] { child += 1 }
                guard heap[child] < due else { break }
                heap[at] = heap[child]
                at = child
            }
            heap[at] = due
        }
    }
}
