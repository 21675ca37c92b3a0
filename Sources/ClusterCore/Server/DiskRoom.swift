import Log
import NIOConcurrencyHelpers
import Replica
import Store

/// Gives the member's other files the space of the log that is kept for followers. Thread-safe.
final class DiskRoom: Sendable {
    /// For the next segment, the next commits, and the 128 MiB that copies of the store leave free.
    private static let reserveBytes = 256 << 20
    /// Below this, the member's next segment and commit go before the snapshots of clients.
    private static let lastBytes = 64 << 20

    let logOptions: LogOptions
    private let disk: any Disk
    private let logDirectory: String
    /// Weak, because the thread's reports lead back to the stores.
    private struct Writer { weak var thread: DiskThread? }
    private let writer = NIOLockedValueBox(Writer())
    private let dropCopies = NIOLockedValueBox<@Sendable () -> Void>({})

    init(logDirectory: String, disk: any Disk) {
        self.logDirectory = logDirectory
        self.disk = disk
        var options = LogOptions()
        options.reserveBytes = DiskRoom.reserveBytes
        logOptions = options
    }

    /// Lowers the limits on the entries that the store does not have yet, because the log cannot drop those. Together
    /// they then take about a fifth of its disk.
    static func limit(_ options: inout ReplicaOptions, to space: DiskSpace) {
        options.raft.maxUncommittedBytes = min(options.raft.maxUncommittedBytes, space.totalBytes / 8)
        options.raft.reserveForSmallCommandsBytes = options.raft.maxUncommittedBytes / 8
        options.raft.maxFollowerBacklogBytes = min(options.raft.maxFollowerBacklogBytes, space.totalBytes / 8)
        options.raft.maxUnappliedBytes = min(options.raft.maxUnappliedBytes, space.totalBytes / 64)
        options.maxUnwrittenBytes = min(options.maxUnwrittenBytes, space.totalBytes / 64)
    }

    func connect(to thread: DiskThread) { writer.withLockedValue { $0.thread = thread } }

    /// `drop` frees the copies of the store that clients read.
    func whenShort(_ drop: @escaping @Sendable () -> Void) { dropCopies.withLockedValue { $0 = drop } }

    /// Call it before one of the member's own files grows by so many bytes. It blocks only if space is short.
    func make(for bytes: Int) {
        guard trimLog(for: bytes), let free = disk.space(of: logDirectory)?.freeBytes else { return }
        if free < bytes + DiskRoom.lastBytes { dropCopies.withLockedValue { $0 }() }
    }

    /// Drops the log that is kept for followers, as far as the bytes need its space.
    /// - Returns: whether space was short.
    @discardableResult
    func trimLog(for bytes: Int) -> Bool {
        guard let space = disk.space(of: logDirectory), space.freeBytes < bytes + logOptions.reserve(on: space) else {
            return false
        }
        writer.withLockedValue { $0.thread }?.makeRoom(for: bytes)
        return true
    }

    /// The same backend, but it makes room before it writes.
    func wrap(_ backend: any Backend) -> any Backend { RoomMakingBackend(base: backend, room: self) }
}

private final class RoomMakingBackend: Backend {
    private let base: any Backend
    private let room: DiskRoom

    init(base: any Backend, room: DiskRoom) {
        self.base = base
        self.room = room
    }

    var size: BackendSize { base.size }

    func makeReader() throws(BackendError) -> any BackendReader { try base.makeReader() }

    func commit(_ batch: BackendBatch) throws(BackendError) {
        // A value of just over half a page takes a whole one.
        room.make(for: 2 * batch.bytes)
        try base.commit(batch)
    }

    func defragment(checkpoint: () throws(BackendError) -> Void) throws(BackendError) {
        room.make(for: Int(base.size.usedBytes))
        try base.defragment(checkpoint: checkpoint)
    }
}
