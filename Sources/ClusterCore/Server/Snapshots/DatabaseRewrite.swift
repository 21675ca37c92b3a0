import Base
import Log
import PosixDisk
import QuarterdeckBoltFile
import QuarterdeckCrypto
import QuarterdeckPlatform

/// Writes the database file of a stopped etcd anew, without the pages that are free: `etcdutl defrag`.
public enum DatabaseRewrite {
    private static let remedy =
        "It was not changed, because its free pages may hold the missing data. Keep a copy of the directory, "
        + "and restore a snapshot or replace the member. " + SnapshotError.lastResort

    /// The copy replaces the file when it is durable and has been read back, so an interruption costs nothing.
    /// A damaged file is refused: its free pages may hold the only copy of some records.
    /// - Parameter waiting: called when a running etcd holds the file; then this waits for its end.
    /// - Returns: the sizes before and after, in bytes.
    public static func run(_ path: String, waiting: () -> Void = {}) throws -> (before: UInt64, after: UInt64) {
        let lock = try lock(path, waiting: waiting)
        defer { close(lock) }
        let file = try SnapshotFile(path: path)
        try file.checkForm()
        do {
            let reader = try BoltReader(file)
            if let contradiction = try DatabaseAudit.contradiction(in: reader) {
                throw SnapshotError("\(path) contradicts itself: \(contradiction). \(remedy)")
            }
            // If the path is a link, the data stay on the disk that it points to.
            let copy = try AtomicFile(URL(fileURLWithPath: path).resolvingSymlinksInPath().path)
            try copy.takeOwnerAndMode(of: lock)
            let size = try write(reader, to: copy.temporaryPath)
            try copy.sync()
            guard try digest(BoltReader(SnapshotFile(path: copy.temporaryPath))) == digest(reader) else {
                throw SnapshotError("the copy of \(path) differs from it, so it was not changed: check the disk")
            }
            guard AtomicFile.isFile(lock, at: path) else {
                throw SnapshotError("another process has replaced \(path): stop etcd, and try again")
            }
            try copy.commit()
            return (file.fileSize, size)
        } catch let fault as BoltFault {
            if case .io = fault { throw SnapshotError("\(path): \(fault)") }
            throw SnapshotError("\(path): \(fault). \(remedy)")
        }
    }

    /// Takes the lock that bbolt holds while it has the file open.
    private static func lock(_ path: String, waiting: () -> Void) throws(SnapshotError) -> Int32 {
        func failure(_ what: String) -> SnapshotError {
            SnapshotError("cannot \(what) \(path): \(String(cString: strerror(errno)).lowercased())")
        }
        while true {
            let file = open(path, O_RDWR | O_CLOEXEC)
            guard file >= 0 else { throw failure("open") }
            if flock(file, LOCK_EX | LOCK_NB) != 0 {
                waiting()
                while flock(file, LOCK_EX) != 0 {
                    if errno == EINTR { continue }
                    defer { close(file) }
                    throw failure("lock")
                }
            }
            // A running etcd also releases the lock when its own defragmentation replaces the file.
            if AtomicFile.isFile(file, at: path) { return file }
            close(file)
        }
    }

    private static func write(_ reader: BoltReader, to path: String) throws -> UInt64 {
        let output = try PosixDisk().open(path, .existing)
        defer { output.close() }
        let walk = try BoltWalk(reader)
        var writer = BoltWriter(to: DiskFileSink(output))
        for bucket in walk.buckets {
            try writer.begin(bucket: bucket.name)
            var cursor = walk.cursor(bucket)
            while try cursor.advance() { try writer.put(cursor.key, cursor.value) }
        }
        return try writer.finish()
    }

    /// The SHA-256 of all buckets, keys and values.
    private static func digest(_ reader: BoltReader) throws(BoltFault) -> [UInt8] {
        var digest = Digest(.sha256)
        let walk = try BoltWalk(reader)
        for bucket in walk.buckets {
            withUnsafeBytes(of: (bucket.name.count, -1)) { digest.update($0) }
            digest.update(bucket.name)
            var cursor = walk.cursor(bucket)
            while try cursor.advance() {
                cursor.withEntry { key, value in
                    withUnsafeBytes(of: (key.count, value.count)) { digest.update($0) }
                    digest.update(key)
                    digest.update(value)
                }
            }
        }
        try walk.finish()
        return digest.value()
    }
}
