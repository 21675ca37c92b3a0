import QuarterdeckPlatform

/// Tells whether a file is still the one that was read.
package struct FileStamp: Hashable, Sendable {
    private var device: UInt64
    private var inode: UInt64
    private var size: Int64
    private var modified: [Int]

    /// nil: there is no such file.
    package init?(of path: String) {
        var info = stat()
        guard stat(path, &info) == 0 else { return nil }
        device = UInt64(truncatingIfNeeded: info.st_dev)
        inode = UInt64(truncatingIfNeeded: info.st_ino)
        size = Int64(info.st_size)
        modified = [info.st_mtim, info.st_ctim].flatMap { [Int($0.tv_sec), Int($0.tv_nsec)] }
    }

    /// Whatever became of its contents.
    func isSameFile(as other: FileStamp) -> Bool { device == other.device && inode == other.inode }
}
