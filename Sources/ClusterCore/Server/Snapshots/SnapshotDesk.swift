import Base
import Log
import Logging
import NIOCore
import QuarterdeckPlatform
import Store

/// Makes the copies of the store that Snapshot calls read, one at a time on a thread of its own. All calls that wait
/// share the next copy. Thread-safe.
public final class SnapshotDesk: @unchecked Sendable {
    // @unchecked: what changes is under `condition`'s lock.
    static let maxCopies = 16
    /// What a copy must leave free: a full disk would end the node.
    static let reservedBytes = 128 << 20

    /// A call that waits for a copy.
    struct Order: Sendable {
        /// Its latest commit has all that the client may expect.
        let backend: any Backend
        /// The call is refused if there is no room for a copy by then.
        let deadline: NIODeadline
        /// A copy that no client has read for this long gives way to the call.
        let patience: TimeAmount
        let isCancelled: @Sendable () -> Bool
        let completion: @Sendable (Result<SnapshotCopy, ServiceError>) -> Void
    }

    private let directory: String
    private let disk: any Disk
    private let room: DiskRoom
    private let logger: Logger
    private let startWorker: (@escaping @Sendable () -> Void) -> Void
    private let condition = ThreadCondition()
    private var orders: [Order] = []
    private var spools: [SnapshotSpool] = []
    private var isWorking = false
    private var hasEnded = false
    /// Confined to the thread that works.
    private var number = 0

    /// - Parameter directory: the member's; must exist. What a crash left there is removed.
    init(
        directory: String, disk: any Disk, room: DiskRoom, logger: Logger,
        startWorker: @escaping (@escaping @Sendable () -> Void) -> Void = SnapshotDesk.onOwnThread
    ) {
        self.startWorker = startWorker
        self.directory = directory
        self.disk = disk
        self.room = room
        self.logger = logger
        for name in (try? disk.list(directory)) ?? [] where name.hasPrefix("snapshot-") && name.hasSuffix(".spool") {
            try? disk.remove(directory + "/" + name)
        }
        room.whenShort { [weak self] in self?.dropCopies() }
    }

    private static func onOwnThread(_ work: @escaping @Sendable () -> Void) {
        startThread(name: "snapshot") {
            LongReads.yieldToLoops()
            work()
        }
    }

    func add(_ order: Order) {
        let wasWorking: Bool? = condition.withLock {
            guard !hasEnded else { return nil }
            orders.append(order)
            return exchange(&isWorking, with: true)
        }
        guard let wasWorking else { return order.completion(.failure(.stopped)) }
        guard !wasWorking else { return }
        startWorker { [self] in
            while let first = firstOrder() { if makeRoom(for: first) { serveOrders(of: first.backend) } }
        }
    }

    /// The node ends, and the copy that is being written is given up. Returns when the thread has ended.
    func stop() {
        condition.withLock {
            hasEnded = true
            condition.broadcast()
            while isWorking { condition.wait() }
        }
    }

    // MARK: Orders

    /// nil ends the thread.
    private func firstOrder() -> Order? {
        if condition.withLock({ hasEnded }) { refuse(with: .stopped) { _ in true } }
        return condition.withLock {
            orders.removeAll { $0.isCancelled() }
            isWorking = !orders.isEmpty
            condition.broadcast()
            return orders.first
        }
    }

    private func takeOrders(where isTaken: (Order) -> Bool) -> [Order] {
        condition.withLock {
            let all = exchange(&orders, with: [])
            var taken: [Order] = []
            for order in all { if isTaken(order) { taken.append(order) } else { orders.append(order) } }
            return taken
        }
    }

    private func refuse(with error: ServiceError, where isRefused: (Order) -> Bool) {
        for order in takeOrders(where: isRefused) { order.completion(.failure(error)) }
    }

    private func serveOrders(of backend: any Backend) {
        // The member has a new backend after it installed a snapshot.
        let served = takeOrders { $0.backend === backend }
        var wanted = served[...]
        let result = copy(backend) {
            while wanted.first?.isCancelled() == true { wanted.removeFirst() }
            return wanted.isEmpty || condition.withLock { hasEnded }
        }
        for order in served { order.completion(result) }
    }

    // MARK: Room

    /// Waits once for room, drops a copy that no client reads, or refuses calls.
    /// - Returns: true if a copy can be made now.
    private func makeRoom(for order: Order) -> Bool {
        let used = Int(max(0, order.backend.size.usedBytes))
        let needed = used + used / 8 + SnapshotDesk.reservedBytes
        room.trimLog(for: needed)
        let held = condition.withLock { spools }
        let free = disk.space(of: directory)?.freeBytes ?? .max
        guard let idlest = held.min(by: { $0.readAt < $1.readAt }) else {
            guard free < needed else { return true }
            let facts = "the data directory's disk has \(free >> 20) MiB left, \(needed >> 20) are needed"
            let error = ServiceError(.resourceExhausted, "etcdserver: no space for a snapshot: \(facts)")
            refuse(with: error) { _ in true }
            return false
        }
        // The copies leave at least as much space as they take.
        if held.count < SnapshotDesk.maxCopies, free - needed >= held.reduce(0, { $0 + Int($1.size) }) { return true }
        let now = NIODeadline.now()
        if idlest.readAt + order.patience <= now {
            drop(idlest, because: "the client does not read its snapshot, and another one waits for the room")
        } else if order.deadline <= now {
            refuse(with: .requestTooManyRequests) { $0.deadline <= now }
        } else {
            let seconds = Double((min(idlest.readAt + order.patience, order.deadline) - now).nanoseconds) / 1e9
            condition.withLock {
                guard spools.count == held.count, !hasEnded else { return }
                _ = condition.wait(until: Date(timeIntervalSinceNow: seconds))
            }
        }
        return false
    }

    private func dropCopies() {
        for spool in condition.withLock({ spools }) {
            drop(spool, because: "the member needs the disk space of its copy for the snapshot")
        }
    }

    private func drop(_ spool: SnapshotSpool, because reason: String) {
        logger.warning("snapshot given up", metadata: ["reason": "\(reason)"])
        close(spool, because: reason)
    }

    private func close(_ spool: SnapshotSpool, because reason: String) {
        spool.close(because: reason)
        condition.withLock {
            spools.removeAll { $0 === spool }
            condition.broadcast()
        }
    }

    // MARK: Copies

    /// Writes the backend's latest commit into a file that has no name.
    private func copy(_ backend: any Backend, isCancelled: () -> Bool) -> Result<SnapshotCopy, ServiceError> {
        number += 1
        let path = "\(directory)/snapshot-\(number).spool"
        do {
            let file = try disk.open(path, .new)
            defer { try? disk.remove(path) }
            let reader = try backend.makeReader()
            defer { reader.release() }
            let size = try SnapshotExport.write(reader, to: DiskFileSink(file), isCancelled: isCancelled)
            let spool = SnapshotSpool(file, size: size)
            condition.withLock { spools.append(spool) }
            // Freeing a large file takes long, and the last call ends on a client loop.
            let copy = SnapshotCopy(spool) { LongReads.run { self.close(spool, because: "its calls have ended") } }
            return .success(copy)
        } catch is SnapshotExport.Cancelled {
            return .failure(.stopped)
        } catch {
            logger.error("a snapshot could not be made", metadata: ["reason": "\(error)"])
            return .failure(ServiceError(.internal, "etcdserver: snapshot: \(error)"))
        }
    }
}
