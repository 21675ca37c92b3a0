import Base
import Log
import Replica
import Store

/// A member's stores on a `MemoryDisk`: the shipped names and directory, with a `MemoryBackend` behind each file. A file holds nothing but the
/// number of its backend, so that everything about names (not durable before `sync`, lost or kept by a power cut) is the disk's own doing.
/// Commits are atomic calls of the disk (`MemoryDisk.Operation.commit`): its faults, its power cut and its count of calls hold for them too.
///
/// Used by one thread at a time, hence `@unchecked Sendable`.
public final class SimulatedStores: StoreFiles, @unchecked Sendable {
    public let disk: MemoryDisk
    /// By the number that a file holds, from 1 on. Those whose file is gone stay; they cost nothing.
    private var backends: [MemoryBackend]
    /// The size of each backend's file.
    private var files: [FileSize]
    private let dataDirectory: String
    private static let copySuffix = ".defrag"
    // The closure that opens a file needs `self`, unowned: the directory lives no longer than this.
    private var directory: StoreDirectory!

    /// No store yet.
    public convenience init(disk: MemoryDisk, dataDirectory: String) { self.init(disk, dataDirectory, [], []) }

    private init(_ disk: MemoryDisk, _ dataDirectory: String, _ backends: [MemoryBackend], _ files: [FileSize]) {
        self.disk = disk
        self.dataDirectory = dataDirectory
        self.backends = backends
        self.files = files
        directory = StoreDirectory(
            StoreDirectory.directory(in: dataDirectory), on: disk, suffix: ".memory", companions: [Self.copySuffix]
        ) { [unowned self] path in try self.openFile(path) }
    }

    /// The same stores on another disk: what a power cut left of this one's (`MemoryDisk.crash`), or a fork of it. Cheap: the tables are shared
    /// until one side changes them. Which of the files exist there is that disk's affair. After the death of a process alone, the same object
    /// goes on being used with the same disk.
    public func moved(to survivor: MemoryDisk) -> SimulatedStores {
        SimulatedStores(
            survivor, dataDirectory, backends.map { MemoryBackend(copying: $0) }, files.map { FileSize($0.bytes) })
    }

    public func numbers() throws -> [UInt64] { try directory.numbers() }
    public func open(_ number: UInt64) throws -> any Backend { try directory.open(number) }
    public func openExisting(_ number: UInt64) throws -> any Backend { try directory.openExisting(number) }
    public func remove(_ number: UInt64) { directory.remove(number) }
    public func removeLeftovers(of number: UInt64) { directory.removeLeftovers(of: number) }
    public func sync() throws { try directory.sync() }

    /// Writes the copy of a store. Commits continue, and reach both files.
    func beginDefragmentation(of number: UInt64) throws {
        let path = directory.path(number)
        let file = try disk.open(path + Self.copySuffix, .createIfMissing)
        defer { file.close() }
        try (disk.bytes(of: path) ?? []).withUnsafeBytes { try file.write($0, at: 0) }
    }

    /// Renames the copy over the store.
    /// - Returns: false if that has failed, and the store is as it was.
    /// - Throws: the new name may not be durable, so the node must stop.
    func finishDefragmentation(of number: UInt64) throws -> Bool {
        let path = directory.path(number)
        guard let bytes = disk.bytes(of: path), disk.bytes(of: path + Self.copySuffix) == bytes,
            let id = Self.identifier(bytes)
        else { return false }
        do {
            let copy = try disk.open(path + Self.copySuffix, .existing)
            defer { copy.close() }
            try copy.sync()
            try disk.rename(path + Self.copySuffix, to: path)
        } catch {
            return false
        }
        try directory.sync()
        files[id - 1].bytes = 0
        return true
    }

    /// nil: the file was never written to the end, which counts as missing.
    private static func identifier(_ bytes: [UInt8]) -> Int? {
        guard bytes.count == 8 else { return nil }
        let id = bytes.reversed().reduce(0) { $0 << 8 | Int($1) }
        return id == 0 ? nil : id
    }

    private func openFile(_ path: String) throws(DiskError) -> any Backend {
        let file = try disk.open(path, .createIfMissing)
        defer { file.close() }
        if let id = Self.identifier(try file.read(at: 0, count: 8)) {
            return SimulatedBackend(backends[id - 1], files[id - 1], disk, path)
        }
        let backend = MemoryBackend()
        // Before the file names it: the power may go at any of the calls below, and what they wrote may survive.
        backends.append(backend)
        files.append(FileSize(0))
        var writer = ByteWriter(capacity: 8)
        writer.write(UInt64(backends.count))
        var failure: DiskError?
        writer.bytes.withUnsafeBytes { raw in
            do throws(DiskError) { try file.write(raw, at: 0) } catch { failure = error }
        }
        if let failure { throw failure }
        // From here on the file is whole, but its name is not durable yet.
        try file.sync()
        return SimulatedBackend(backend, files[files.count - 1], disk, path)
    }
}

/// A store's file keeps its greatest size until it is defragmented.
private final class FileSize {
    var bytes: Int64

    init(_ bytes: Int64) { self.bytes = bytes }
}

/// A `MemoryBackend` whose commits are calls of a disk.
private final class SimulatedBackend: Backend, @unchecked Sendable {
    // @unchecked: one thread at a time, like the disk.
    private let memory: MemoryBackend
    private let file: FileSize
    private let disk: MemoryDisk
    private let path: String

    init(_ memory: MemoryBackend, _ file: FileSize, _ disk: MemoryDisk, _ path: String) {
        self.file = file
        self.memory = memory
        self.disk = disk
        self.path = path
    }

    /// A commit that fails leaves the tables as they were: LMDB writes beside what is in use.
    func commit(_ batch: BackendBatch) throws(BackendError) {
        do throws(DiskError) {
            try disk.call(.commit, path)
        } catch {
            throw BackendError(operation: "commit", code: error.code, message: error.message)
        }
        file.bytes = size.allocatedBytes
        try memory.commit(batch)
    }
    func makeReader() throws(BackendError) -> any BackendReader { try memory.makeReader() }
    var size: BackendSize {
        let used = memory.size.usedBytes
        return BackendSize(allocatedBytes: max(file.bytes, used), usedBytes: used)
    }
}
