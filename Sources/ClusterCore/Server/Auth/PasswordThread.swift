import Base
import DequeModule
import NIOCore
import NIOPosix
import Synchronization

/// The threads on which passwords are hashed and compared, for the whole process. One has the normal priority. The
/// others have a lower one, so a flood of logins takes one core and those that are spare.
enum PasswordThread {
    private static let spareThreads = max(0, min(System.coreCount, 16) - 1)

    private struct State {
        var queue = PasswordQueue()
        var isFirstRunning = false
        var runningSpares = 0
    }

    private static let state = Mutex(State())
    private static let first = pool(threads: 1)
    private static let spares = pool(threads: spareThreads)

    private static func pool(threads: Int) -> NIOThreadPool {
        let pool = NIOThreadPool(numberOfThreads: threads)
        pool.start()
        return pool
    }

    /// No job waits or runs.
    static var isIdle: Bool { state.withLock { !$0.isFirstRunning && $0.runningSpares == 0 } }

    /// Runs `job` when it is the turn of its connection.
    /// - Throws: `.requestTooManyRequests` when too many of that connection wait.
    static func run(_ job: PasswordQueue.Job, for owner: PasswordQueue.Owner) throws(ServiceError) {
        let isSpare = try state.withLock { (state: inout State) throws(ServiceError) -> Bool? in
            try state.queue.add(job, for: owner)
            guard exchange(&state.isFirstRunning, with: true) else { return false }
            guard state.runningSpares < spareThreads else { return nil }
            state.runningSpares += 1
            return true
        }
        guard let isSpare else { return }
        (isSpare ? spares : first).submit { _ in work(isSpare: isSpare) }
    }

    private static func work(isSpare: Bool) {
        if isSpare { LongReads.yieldToLoops() }
        func next(_ state: inout State) -> PasswordQueue.Job? {
            if let job = state.queue.next() { return job }
            if isSpare { state.runningSpares -= 1 } else { state.isFirstRunning = false }
            return nil
        }
        while let job = state.withLock({ next(&$0) }) { job.run() }
    }
}

/// The order of password jobs. Connections take turns, and those that have logged in go first: etcd's client logs in
/// again for each stream, and by then its leases are running. Among new connections, users take turns.
struct PasswordQueue {
    /// The jobs that one connection may have waiting. With etcd's cost they are a minute of work.
    static let maxWaiting = 1_024
    /// A new connection has its turn after this many of those that have logged in.
    static let knownInARow = 8

    struct Owner {
        let connection: ObjectIdentifier
        let hasLoggedIn: Bool
        /// The name that logs in.
        var user: [UInt8] = []
    }

    struct Job: Sendable {
        /// Its client has left. It is called under the queue's lock, and only reads a flag.
        var isCancelled: @Sendable () -> Bool = { false }
        let run: @Sendable () -> Void
    }

    private var jobs: [ObjectIdentifier: Deque<Job>] = [:]
    /// Each connection with jobs is in one of these, once.
    private var known = Deque<ObjectIdentifier>()
    private var new: [[UInt8]: Deque<ObjectIdentifier>] = [:]
    /// The keys of `new`, in their order.
    private var users = Deque<[UInt8]>()
    private var knownServed = 0

    mutating func add(_ job: Job, for owner: Owner) throws(ServiceError) {
        let id = owner.connection
        if jobs[id] == nil { if owner.hasLoggedIn { known.append(id) } else { addNew(id, of: owner.user) } }
        if jobs[id]?.count == PasswordQueue.maxWaiting { jobs[id]?.removeAll { $0.isCancelled() } }
        guard jobs[id]?.count != PasswordQueue.maxWaiting else { throw .requestTooManyRequests }
        jobs[id, default: []].append(job)
    }

    mutating func next() -> Job? {
        while true {
            let isKnown = !known.isEmpty && (knownServed < PasswordQueue.knownInARow || new.isEmpty)
            let user = users.first ?? []
            guard let id = isKnown ? known.popFirst() : takeNew(), var own = jobs.removeValue(forKey: id) else {
                return nil
            }
            while own.first?.isCancelled() == true { own.removeFirst() }
            guard let job = own.popFirst() else { continue }
            knownServed = isKnown ? knownServed + 1 : 0
            if !own.isEmpty {
                jobs[id] = own
                if isKnown { known.append(id) } else { addNew(id, of: user) }
            }
            return job
        }
    }

    private mutating func addNew(_ connection: ObjectIdentifier, of user: [UInt8]) {
        if new[user] == nil { users.append(user) }
        new[user, default: []].append(connection)
    }

    private mutating func takeNew() -> ObjectIdentifier? {
        guard let user = users.popFirst(), var connections = new.removeValue(forKey: user) else { return nil }
        let first = connections.removeFirst()
        if !connections.isEmpty {
            new[user] = connections
            users.append(user)
        }
        return first
    }
}
