import Base
import QuarterdeckWire

/// A time of the monotonic clock, in milliseconds.
typealias Milliseconds = Int64
/// 0: the process behind a connection was not found.
typealias ProcessID = Int

/// All that the tested program has sent and received since its start. It is the only evidence of the judges.
struct CallTrace: Codable {
    /// About 100 MB. Beyond this the older half is dropped.
    static let callLimit = 300_000
    static let watchLimit = 100_000
    static let leaseLimit = 100_000
    static let processLimit = 100_000

    /// Unary calls that have ended, in the order of their ends.
    private(set) var calls: [TracedCall] = []
    /// Unary calls without an answer, by their numbers.
    private(set) var waiting: [Int: TracedCall] = [:]
    /// In the order of their requests.
    var watches: [TracedWatch] = []
    var leases: [LeaseID: TracedLease] = [:]
    /// The LeaseKeepAlive streams that are open, by their numbers.
    var renewalStreams: Set<Int> = []
    /// The rows of the ledger that belong to the program.
    var programs: Set<Int> = []
    private(set) var processes: [ProcessID: TracedProcess] = [:]
    private(set) var running: Set<ProcessID> = []
    /// The runs of `--drive`, one after another. There are at most five a second.
    var runs: [DriveRun] = []
    /// The keys with a lease that the program has given up itself, by their `TracedLease.topic`.
    private(set) var releases: [Key: Releases] = [:]
    private var leaseOfKey: [Key: LeaseID] = [:]
    var firstCallAt: Milliseconds?
    private(set) var hasLoggedIn = false
    /// Evidence up to this time was dropped at a limit.
    var droppedUntil: Milliseconds?

    mutating func begin(_ number: Int, _ call: TracedCall) { waiting[number] = call }

    mutating func end(_ number: Int, at now: Milliseconds, _ complete: (inout TracedCall) -> Void) {
        guard var call = waiting.removeValue(forKey: number) else { return }
        call.ended = now
        complete(&call)
        if call.method == .authenticate { hasLoggedIn = true }
        if call.failure == nil { noteLeases(of: call) }
        if calls.count == Self.callLimit {
            droppedUntil = calls[Self.callLimit / 2].ended
            calls.removeFirst(Self.callLimit / 2)
        }
        calls.append(call)
    }

    /// The calls that have ended at this time or later.
    func calls(endedSince time: Milliseconds) -> ArraySlice<TracedCall> {
        calls[(calls.lastIndex { $0.ended < time }.map { $0 + 1 } ?? 0)...]
    }

    /// The calls and watches of some processes.
    func only(_ isIncluded: (ProcessID) -> Bool) -> CallTrace {
        var part = self
        part.calls = calls.filter { isIncluded($0.process) }
        part.waiting = waiting.filter { isIncluded($0.value.process) }
        part.watches = watches.filter { isIncluded($0.process) }
        return part
    }

    // MARK: Processes

    mutating func meet(_ process: ProcessID, name: String, at now: Milliseconds) {
        guard running.insert(process).inserted else { return }
        if processes.count == Self.processLimit {
            (processes, droppedUntil) = (processes.filter { $0.value.endedAt == nil }, now)
        }
        processes[process] = TracedProcess(name: name, firstCallAt: now)
    }

    mutating func noteEnd(of process: ProcessID, at now: Milliseconds) {
        if running.remove(process) != nil { processes[process]?.endedAt = now }
    }

    func hasEnded(_ process: ProcessID) -> Bool { processes[process]?.endedAt != nil }

    // MARK: Leases

    mutating func change(lease id: LeaseID, at now: Milliseconds, _ change: (inout TracedLease) -> Void) {
        if leases.count == Self.leaseLimit, leases[id] == nil {
            leases = leases.filter { $0.value.renewedAt != nil && !$0.value.isGone }
            if leases.count > Self.leaseLimit / 2 { (leases, droppedUntil) = ([:], now) }
        }
        change(&leases[id, default: TracedLease(id: id, grantedAt: now)])
    }

    private mutating func noteLeases(of call: TracedCall) {
        if call.method == .leaseGrant { change(lease: call.lease, at: call.ended) { $0.ttlSeconds = call.ttlSeconds } }
        if call.method == .leaseRevoke, let lease = leases[call.lease] {
            for key in lease.keys { noteRelease(of: key, from: lease, at: call.ended) }
            leases[call.lease]?.isGone = true
        }
        for write in call.writes {
            let key = write.range.start
            if write.lease != .none {
                change(lease: write.lease, at: call.ended) { $0.attach(key, lock: call.lock(for: write), by: call) }
                if leaseOfKey.count == Self.leaseLimit { leaseOfKey = leaseOfKey.filter { isRenewed($0.value) } }
                if leases[write.lease]?.keys.contains(key) == true { leaseOfKey[key] = write.lease }
            } else if !write.isDelete {
                // A put without a lease takes the key from its lease, as Patroni does at the end of its bootstrap.
                if let id = leaseOfKey.removeValue(forKey: key) { leases[id]?.detach(key) }
            } else {
                for key in write.range.isSingle ? [key] : leaseOfKey.keys.filter(write.range.contains) {
                    guard let id = leaseOfKey.removeValue(forKey: key), let lease = leases[id] else { continue }
                    noteRelease(of: key, from: lease, at: call.ended)
                    leases[id]?.detach(key)
                }
            }
        }
    }

    private func isRenewed(_ lease: LeaseID) -> Bool { leases[lease]?.renewedAt != nil }

    private mutating func noteRelease(of key: Key, from lease: TracedLease, at now: Milliseconds) {
        guard !lease.isGone, releases.count < Self.leaseLimit else { return }
        let topic = lease.topic(of: key)
        releases[topic] = Releases(count: (releases[topic]?.count ?? 0) + 1, lastAt: now)
    }
}

struct Releases: Codable {
    var count: Int
    var lastAt: Milliseconds
}

struct TracedProcess: Codable {
    var name: String
    var firstCallAt: Milliseconds
    var endedAt: Milliseconds?
}

/// One run of `--drive`.
struct DriveRun: Codable {
    var began: Milliseconds
    var ended: Milliseconds?
    /// Such as `ended with status 7`, with its last line.
    var failure: String?
}

struct TracedWatch: Codable {
    var range: KeyRange
    var member: MemberID
    var requestedAt: Milliseconds
    /// 0: from the newest revision.
    var start: Revision
    var process: ProcessID = 0
    /// The member's revision when it created the watch. nil: it has not.
    var createdRevision: Revision?
    /// The newest revision that the member has named in an answer with events or progress.
    var progress = Revision.zero
    var endedAt: Milliseconds?
    /// nil: it is open, or the program has ended it.
    var endReason: String?
    var isCompacted = false

    var isOpen: Bool { createdRevision != nil && endedAt == nil }

    /// It starts at a revision that the cluster had not reached, and misses all changes until then.
    var startsInFuture: Bool { createdRevision.map { start.rawValue > $0.rawValue + 1 } ?? false }

    /// The program has all events of this watch up to here.
    var reached: Revision { max(progress, start > .zero ? Revision(start.rawValue - 1) : createdRevision ?? .zero) }
}

struct TracedLease: Codable {
    /// Further keys say nothing new about the lease.
    private static let keyLimit = 64

    var id: LeaseID
    var grantedAt: Milliseconds
    var ttlSeconds: Int64 = 0
    var renewedAt: Milliseconds?
    /// The process, the member and the stream of its last renewal. Before that, the process that has put its key.
    var process: ProcessID = 0
    var member = MemberID.none
    var stream = 0
    /// The program has revoked it, or has been answered that it does not exist.
    var isGone = false
    private(set) var keys: [Key] = []
    /// Its keys that can belong to a lock. `TracedLocks` decides which of them do.
    private(set) var locks: [HeldKey] = []

    mutating func attach(_ key: Key, lock: HeldKey?, by call: TracedCall) {
        guard keys.count < Self.keyLimit else { return }
        if renewedAt == nil { process = call.process }
        if !keys.contains(key) { keys.append(key) }
        guard var lock, !locks.contains(where: { $0.key == key }) else { return }
        (lock.revision, lock.takenAt) = (call.revision, call.ended)
        locks.append(lock)
    }

    mutating func detach(_ key: Key) {
        keys.removeAll { $0 == key }
        locks.removeAll { $0.key == key }
    }

    /// The purpose of one of its keys. It stays the same when the key gets another ID or another owner.
    func topic(of key: Key) -> Key { (locks.first { $0.key == key }?.name ?? key.family).pattern }
}

/// A key that only one program can have: a lock, or the leadership of an election.
struct HeldKey: Hashable, Codable {
    var key: Key
    /// The name of the queue in which each rival has a key. nil: rivals try to create this same key.
    var queue: Key?
    /// The write of `key`.
    var revision = Revision.zero
    var takenAt: Milliseconds = 0

    /// The keys with which rivals compete.
    var range: KeyRange { queue.map { .prefix(Key($0.bytes + [UInt8(ascii: "/")])) } ?? .single(key) }
    var name: Key { queue ?? key }
}
