import Base
import Replica
import Synchronization

/// The memory that a node's queues and buffers may take together. `DESIGN.md` lists them. The index of keys, the leases
/// and the accounts are data, and are not in it.
///
/// Each use has a fixed part, so that one kind of load cannot take the room of another. The budget only counts: each
/// queue asks it, and then waits, refuses or gives something back. Thread-safe.
final class MemoryBudget: Sendable {
    enum Use: String, CaseIterable {
        /// Answers that are being made, or wait for their clients.
        case answers
        /// Watch events on their way to clients.
        case watchEvents = "watch_events"
        /// Watchers, and open streams.
        case watchers
        /// Calls that wait for their answer.
        case requests
        /// Large requests, from the grant of their window until their answer.
        case partialRequests = "partial_requests"
        /// Applied changes that the store's file does not have yet.
        case unwritten
        /// The log in memory, and what is on its way to and from peers.
        case log
        /// Memory held for clients that read or send slowly, or wait for a window.
        case slowClients = "slow_clients"

        /// Its part of the budget, in 32nds.
        fileprivate var share: Int {
            switch self {
            // A third of the leader's room for uncommitted entries: three members fit into it.
            case .partialRequests: 1
            case .answers, .watchEvents, .requests, .unwritten: 3
            case .watchers: 4
            case .log: 6
            case .slowClients: 8
            }
        }

        fileprivate var place: Int {
            switch self {
            case .answers: 0
            case .watchEvents: 1
            case .watchers: 2
            case .requests: 3
            case .partialRequests: 4
            case .unwritten: 5
            case .log: 6
            case .slowClients: 7
            }
        }
    }

    /// With this much, the largest response is the 2 GiB that gRPC allows. No use needs more.
    private static let mostBytes = 32 * (Int(Int32.max) / Use.slowClients.share + 1)
    /// The large requests of five members fit into the leader's default limit on uncommitted entries.
    private static let mostLargeRequestBytes = 48 << 20
    /// A stream that does not read gives its events back, so more would only be held longer.
    private static let mostWatchEventBytes = 32 << 20

    /// A third of what the process may use. The rest is for the index, and for what the allocator keeps.
    static var automaticBytes: Int { min(MemoryLimit.bytes / 3, mostBytes) }

    let totalBytes: Int
    /// The largest response to one revision. It is made as a whole, and may exceed the part for answers.
    let largestAnswerBytes: Int
    private let limits: [Int]
    private let counters = Use.allCases.map { _ in Counter() }
    /// One for each client loop at most. A thread that frees room sees the flag, or the waiter sees the room.
    private let waiters = Mutex<[@Sendable () -> Void]>([])
    private let hasWaiters = Atomic(false)

    private final class Counter: Sendable { let bytes = Atomic<Int>(0) }

    /// - Parameter bounds: its totals hold where they are lower than the parts.
    init(bytes: Int = MemoryBudget.automaticBytes, bounds: ClientBounds, maxRequestBytes: Int) {
        totalBytes = bytes
        // Any legal request must fit, and so must the answer with its value.
        let least = 2 * (maxRequestBytes + bounds.requestOverheadBytes)
        largestAnswerBytes = max(bytes / 32 * Use.slowClients.share, least)
        limits = Use.allCases.map { use in
            let part = bytes / 32 * use.share
            return switch use {
            case .answers: min(part, bounds.maxTotalResponseBytes)
            case .partialRequests: min(part, MemoryBudget.mostLargeRequestBytes, bounds.maxTotalPartialRequestBytes)
            case .slowClients: max(part, least)
            case .watchEvents: min(part, MemoryBudget.mostWatchEventBytes)
            case .watchers, .requests, .unwritten, .log: part
            }
        }
    }

    func limit(_ use: Use) -> Int { limits[use.place] }
    func used(_ use: Use) -> Int { counters[use.place].bytes.load(ordering: .sequentiallyConsistent) }
    func room(_ use: Use) -> Int { limit(use) - used(use) }
    func isFull(_ use: Use) -> Bool { room(use) <= 0 }

    func add(_ bytes: Int, to use: Use) {
        counters[use.place].bytes.add(bytes, ordering: .sequentiallyConsistent)
        if bytes < 0, hasWaiters.load(ordering: .sequentiallyConsistent) { wakeIfThereIsRoom() }
    }

    var roomForLargeRequests: Int { min(room(.partialRequests), room(.requests)) }

    /// Calls `wake` once, when there is room for large requests. It runs on the thread that makes the room.
    func awaitRoomForLargeRequests(_ wake: @escaping @Sendable () -> Void) {
        waiters.withLock {
            $0.append(wake)
            hasWaiters.store(true, ordering: .sequentiallyConsistent)
        }
        wakeIfThereIsRoom()
    }

    private func wakeIfThereIsRoom() {
        guard roomForLargeRequests > 0 else { return }
        let woken = waiters.withLock {
            hasWaiters.store(false, ordering: .sequentiallyConsistent)
            return exchange(&$0, with: [])
        }
        for wake in woken { wake() }
    }

    struct Figures: Sendable {
        var totalBytes: Int
        var usedBytes: Int
        var full: [Use]
    }

    var figures: Figures {
        let bytes = Use.allCases.reduce(0) { $0 + max(0, used($1)) }
        return Figures(totalBytes: totalBytes, usedBytes: bytes, full: Use.allCases.filter(isFull))
    }

    /// Twice its part is used.
    func isOverrun(_ use: Use) -> Bool { -room(use) > limit(use) }

    /// The room for slow clients, less what a large watch response or the changes of a large entry use beyond their
    /// parts.
    var spareBytes: Int { room(.slowClients) + min(0, room(.answers)) + min(0, room(.unwritten)) }

    /// Lowers the member's own limits to their parts.
    func limit(_ options: inout ReplicaOptions) {
        // One commit is in flight while the next one grows.
        options.maxUnwrittenBytes = min(options.maxUnwrittenBytes, limit(.unwritten) / 2)
        options.maxPendingBytes = min(options.maxPendingBytes, limit(.requests))
        options.watchLimits.watcherBytes = min(options.watchLimits.watcherBytes, limit(.watchers) / 2)
        options.watchLimits.maxRevisionBytes = min(options.watchLimits.maxRevisionBytes, largestAnswerBytes)
        let log = limit(.log)
        options.raft.maxUncommittedBytes = min(options.raft.maxUncommittedBytes, log / 2)
        options.raft.reserveForSmallCommandsBytes = options.raft.maxUncommittedBytes / 8
        options.raft.maxFollowerBacklogBytes = min(options.raft.maxFollowerBacklogBytes, log / 2)
        options.raft.maxUnappliedBytes = min(options.raft.maxUnappliedBytes, log / 8)
        options.raft.maxCachedBytes = min(options.raft.maxCachedBytes, log / 8)
        options.raft.maxTotalInflightBytes = min(options.raft.maxTotalInflightBytes, log / 4)
    }

    /// Bytes that count for as long as this object lives.
    final class Reservation: Sendable {
        private let budget: MemoryBudget
        private let use: Use
        private let bytes: Atomic<Int>

        init(_ bytes: Int, of use: Use, in budget: MemoryBudget) {
            self.budget = budget
            self.use = use
            self.bytes = Atomic(bytes)
            budget.add(bytes, to: use)
        }

        func resize(to new: Int) { budget.add(new - bytes.exchange(new, ordering: .relaxed), to: use) }

        deinit { resize(to: 0) }
    }

    /// One thread's count of one use. It updates the budget in steps, so that small calls cost no atomic operation.
    struct Meter {
        static let stepBytes = 64 << 10

        private let budget: MemoryBudget
        private let use: Use
        private(set) var bytes = 0
        private var published = 0

        init(_ use: Use, in budget: MemoryBudget) {
            self.budget = budget
            self.use = use
        }

        @inline(__always)
        mutating func add(_ change: Int) { set(bytes + change) }

        @inline(__always)
        mutating func set(_ new: Int) {
            bytes = new
            if (bytes - published).magnitude >= Meter.stepBytes { publish() }
        }

        mutating func publish() {
            budget.add(bytes - published, to: use)
            published = bytes
        }
    }
}
