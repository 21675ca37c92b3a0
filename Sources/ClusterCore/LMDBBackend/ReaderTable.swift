import QuarterdeckPlatform

/// Puts LMDB's table of readers into memory, away from the store's file system.
///
/// LMDB keeps the table in a shared, writable map of `<file>-lock`, and each reader writes to it. After the kernel has
/// written such a page back, the next write faults and waits for the file system: forever, if that is frozen. LMDB has
/// no option for the place of the lock file, so it opens the store through a link in a private directory of `/dev/shm`.
struct ReaderTable {
    private static let slotBytes = 64
    /// LMDB's header takes the room of two slots.
    private static let headerSlots = 2

    private let directory: String
    /// The name to give to LMDB.
    var path: String { directory + "/store" }

    /// nil: the system has no usable `/dev/shm`, so the lock file has to be beside the store.
    /// - Parameter file: an absolute path.
    init?(for file: String, readers: Int) {
        var template = Array("/dev/shm/quarterdeck-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { return nil }
        directory = template.withUnsafeBufferPointer { String(cString: $0.baseAddress!) }
        guard symlink(file, path) == 0, allocate(bytes: (readers + Self.headerSlots) * Self.slotBytes) else {
            removeNames()
            return nil
        }
    }

    /// LMDB would make a sparse file, and a reader would get SIGBUS once `/dev/shm` is full.
    private func allocate(bytes: Int) -> Bool {
        let descriptor = open(path + "-lock", O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return write(descriptor, [UInt8](repeating: 0, count: bytes), bytes) == bytes
    }

    /// LMDB needs the names only while it opens the files.
    func removeNames() {
        unlink(path)
        unlink(path + "-lock")
        rmdir(directory)
    }
}
