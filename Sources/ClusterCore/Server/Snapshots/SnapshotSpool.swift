import Base
import Log
import NIOCore
import QuarterdeckBoltFile
import QuarterdeckCrypto
import QuarterdeckPlatform
import Synchronization

/// A whole snapshot in a file without a name. Thread-safe.
final class SnapshotSpool: @unchecked Sendable {
    // @unchecked: what changes is under `lock`.
    let size: UInt64
    private let lock = ThreadLock()
    private var file: Result<any DiskFile, ServiceError>
    /// The call that is furthest ahead hashes for all.
    private var digest = Digest(.sha256)
    private var hashedBytes: UInt64 = 0
    private var finalHash: [UInt8] = []
    private let readAtNanoseconds = Atomic(NIODeadline.now().uptimeNanoseconds)

    init(_ file: any DiskFile, size: UInt64) {
        self.file = .success(file)
        self.size = size
    }

    /// The time of the last read by any call.
    var readAt: NIODeadline { .uptimeNanoseconds(readAtNanoseconds.load(ordering: .relaxed)) }

    /// Frees the disk space. Later reads fail with the reason.
    func close(because reason: String) {
        lock.withLock {
            guard case .success(let open) = file else { return }
            file = .failure(ServiceError(.unavailable, "etcdserver: \(reason); save the snapshot again"))
            open.close()
        }
    }

    fileprivate func read(at offset: UInt64, count: Int) throws -> [UInt8] {
        readAtNanoseconds.store(NIODeadline.now().uptimeNanoseconds, ordering: .relaxed)
        return try lock.withLock {
            let bytes = try file.get().read(at: offset, count: count)
            guard bytes.count == count else {
                let message = "it ends at \(offset + UInt64(bytes.count)) of \(size) bytes"
                throw DiskError(operation: "read", path: "the snapshot's spool", code: EIO, message: message)
            }
            guard offset == hashedBytes else { return bytes }
            digest.update(bytes)
            hashedBytes += UInt64(count)
            if hashedBytes == size { finalHash = digest.value() }
            return bytes
        }
    }

    /// Empty until one call has read everything.
    fileprivate var hash: [UInt8] { lock.withLock { finalHash } }
}

/// The calls' common hold on a spool, which ends with the last of them.
final class SnapshotCopy: Sendable {
    fileprivate let spool: SnapshotSpool
    private let end: @Sendable () -> Void

    init(_ spool: SnapshotSpool, end: @escaping @Sendable () -> Void) {
        self.spool = spool
        self.end = end
    }

    deinit { end() }
}

/// Reads a copy from front to back for one call.
final class SnapshotCursor: @unchecked Sendable {
    // @unchecked: one job reads at a time.
    /// etcd's size of a blob.
    static let blobBytes = 32 << 10

    struct Piece: Sendable {
        var bytes: [UInt8]
        /// What follows it, without the hash.
        var remaining: UInt64
        var isHash: Bool
    }

    private let copy: SnapshotCopy
    private var offset: UInt64 = 0

    init(_ copy: SnapshotCopy) { self.copy = copy }

    /// The next blobs, until they have `bytes`. The last piece of all is the hash.
    func read(_ bytes: Int) throws -> [Piece] {
        var pieces: [Piece] = []
        let size = copy.spool.size
        let end = min(size, offset + UInt64(bytes))
        while offset < end {
            let blob = try copy.spool.read(at: offset, count: min(SnapshotCursor.blobBytes, Int(size - offset)))
            offset += UInt64(blob.count)
            pieces.append(Piece(bytes: blob, remaining: size - offset, isHash: false))
        }
        if offset == size { pieces.append(Piece(bytes: copy.spool.hash, remaining: 0, isHash: true)) }
        return pieces
    }
}

/// A file as the bulk writer's end.
struct DiskFileSink: BoltSink {
    let file: any DiskFile
    init(_ file: any DiskFile) { self.file = file }
    func write(_ bytes: UnsafeRawBufferPointer, at offset: UInt64) throws(BoltFault) {
        do { try file.write(bytes, at: offset) } catch { throw .io("\(error)") }
    }
}
