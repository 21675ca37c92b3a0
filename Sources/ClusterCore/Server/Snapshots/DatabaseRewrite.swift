import Base
import Log
import PosixDisk
import QuarterdeckBoltFile
import QuarterdeckPlatform

/// Writes the database file of a stopped etcd anew, without the pages that are free: `etcdutl defrag`.
public enum DatabaseRewrite {
    /// The new file takes the old one's place when it is whole and durable, so that an interruption costs nothing.
    /// - Parameter waiting: called when a running etcd holds the file; then this waits for its end.
    /// - Returns: the sizes before and after, in bytes.
    public static func run(_ path: String, waiting: () -> Void = {}) throws -> (before: UInt64, after: UInt64) {
        func failure(_ what: String) -> SnapshotError { SnapshotError("cannot \(what) \(path): \(String(cString: strerror(errno)).lowercased())") }
        let lock = open(path, O_RDWR | O_CLOEXEC)
        guard lock >= 0 else { throw failure("open") }
        defer { close(lock) }
        // As bbolt does while it has a file open.
        if flock(lock, LOCK_EX | LOCK_NB) != 0 {
            waiting()
            while flock(lock, LOCK_EX) != 0 { guard errno == EINTR else { throw failure("lock") } }
        }
        let file = try SnapshotFile(path: path)
        try file.checkForm()

        let disk = PosixDisk(), part = path + ".defrag"
        // An interrupted attempt left it.
        if try disk.exists(part) { try disk.remove(part) }
        let new = try disk.open(part, .new)
        do {
            defer { new.close() }
            let size = try copy(file, to: DiskFileSink(new))
            try new.sync()
            try disk.rename(part, to: path)
            try disk.syncDirectory(URL(fileURLWithPath: path).deletingLastPathComponent().path)
            return (file.fileSize, size)
        } catch {
            try? disk.remove(part)
            if let fault = error as? BoltFault { throw SnapshotError("\(path): \(fault)") }
            throw error
        }
    }

    private static func copy(_ file: SnapshotFile, to sink: DiskFileSink) throws(BoltFault) -> UInt64 {
        let walk = try BoltWalk(BoltReader(file))
        var writer = BoltWriter(to: sink)
        for bucket in walk.buckets {
            try writer.begin(bucket: bucket.name)
            var cursor = walk.cursor(bucket)
            while try cursor.advance() { try writer.put(cursor.key, cursor.value) }
        }
        try walk.finish()
        return try writer.finish()
    }
}
