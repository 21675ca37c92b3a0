import Base
import QuarterdeckBoltFile
import QuarterdeckCrypto
import QuarterdeckPlatform

/// Why a snapshot file is of no use, or cannot become a member: one line that says what to do.
public struct SnapshotError: Error, CustomStringConvertible, Sendable {
    public var description: String
    public init(_ description: String) { self.description = description }

    /// The end of a refusal of a damaged database.
    package static let lastResort =
        "If there is no other copy, `quarterdeck snapshot rescue` saves the keys that are left in this file, or better "
        + "in the member's whole data directory"
}

/// How far a long step has come, in bytes.
public struct SnapshotProgress: Sendable {
    public var step: String
    public var doneBytes: UInt64
    public var totalBytes: UInt64
    public init(step: String, doneBytes: UInt64, totalBytes: UInt64) {
        self.step = step
        self.doneBytes = doneBytes
        self.totalBytes = totalBytes
    }
}

/// A snapshot, or a member's `snap/db`, open for reading.
final class SnapshotFile: BoltSource {
    let path: String
    /// Of the file, hash included.
    let fileSize: UInt64
    private let descriptor: Int32
    /// Read so far by `read`, for progress.
    private(set) var readBytes: UInt64 = 0

    static let hashBytes = 32

    init(path: String) throws(SnapshotError) {
        descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw SnapshotError("cannot open \(path): \(String(cString: strerror(errno)).lowercased())") }
        var info = stat()
        guard fstat(descriptor, &info) == 0, info.st_mode & S_IFMT == S_IFREG else {
            let isDirectory = info.st_mode & S_IFMT == S_IFDIR
            close(descriptor)
            throw SnapshotError(isDirectory ? "\(path) is a directory, not a snapshot's file" : "\(path) is no file")
        }
        self.path = path
        fileSize = UInt64(info.st_size)
    }
    deinit { close(descriptor) }

    /// Pages are multiples of 512 bytes; what is over is the hash. (etcd)
    var hasHash: Bool { fileSize % 512 == UInt64(SnapshotFile.hashBytes) }
    /// Of the database.
    var size: UInt64 { hasHash ? fileSize - UInt64(SnapshotFile.hashBytes) : fileSize }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) throws(BoltFault) {
        var filled = 0
        while filled < buffer.count {
            let moved = pread(descriptor, buffer.baseAddress! + filled, min(buffer.count - filled, 1 << 30), off_t(offset) + off_t(filled))
            if moved < 0, errno == EINTR { continue }
            guard moved > 0 else { throw .io("cannot read \(path): \(moved == 0 ? "it became shorter" : String(cString: strerror(errno)).lowercased())") }
            filled += moved
        }
        readBytes += UInt64(buffer.count)
    }

    /// Says of a file that is no whole database what it is; its checksum could only say that something is wrong.
    func checkForm() throws(SnapshotError) {
        do throws(BoltFault) { _ = try BoltReader(self) } catch {
            switch error {
            case .noMeta:
                throw SnapshotError("\(path) is no snapshot: \(kind()); "
                    + "expected a file that etcdctl snapshot save or quarterdeck snapshot save has written")
            case .truncated:
                throw SnapshotError("\(path): \(error): copy it again, or save a new one. \(SnapshotError.lastResort)")
            default: throw SnapshotError("\(path): \(error)")
            }
        }
    }

    /// What people take for a snapshot, by its first bytes.
    private func kind() -> String {
        guard fileSize > 0 else { return "it is empty" }
        var start = [UInt8](repeating: 0, count: Int(min(fileSize, 512)))
        guard (try? fill(&start, at: 0)) != nil else { return "it cannot be read" }
        let packers: [(magic: [UInt8], name: String)] = [
            ([0x1f, 0x8b], "gzip"), ([0x50, 0x4b, 3, 4], "zip, as k3s does it"), ([0x28, 0xb5, 0x2f, 0xfd], "zstd"), ([0xfd, 0x37, 0x7a, 0x58, 0x5a], "xz"), ([0x42, 0x5a, 0x68], "bzip2"),
        ]
        if let packer = packers.first(where: { start.starts(with: $0.magic) }) { return "it is compressed (\(packer.name)): unpack it first" }
        if start.count >= 262, Array(start[257..<262]) == Array("ustar".utf8) { return "it is a tar archive: unpack it first" }
        // LMDB's mark, behind the head of the first page.
        if start.count >= 20, Array(start[16..<20]) == [0xde, 0xc0, 0xef, 0xbe] { return "it is the store of a quarterdeck node itself" }
        return "it is no bbolt database"
    }

    /// Compares the hash at the end with what is before it.
    func verifyHash(_ progress: (SnapshotProgress) throws -> Void) throws {
        guard hasHash else {
            throw SnapshotError("\(path): snapshot missing hash but --skip-hash-check=false (a file copied from a data directory has none: check it otherwise, then skip)")
        }
        var hash = Digest(.sha256)
        var buffer = [UInt8](repeating: 0, count: 1 << 20)
        var offset: UInt64 = 0
        while offset < size {
            let count = Int(min(UInt64(buffer.count), size - offset))
            try buffer.withUnsafeMutableBytes { raw in
                let piece = UnsafeMutableRawBufferPointer(rebasing: raw[..<count])
                try read(into: piece, at: offset)
                hash.update(UnsafeRawBufferPointer(piece))
            }
            offset += UInt64(count)
            try progress(SnapshotProgress(step: "checking", doneBytes: offset, totalBytes: size))
        }
        var expected = [UInt8](repeating: 0, count: SnapshotFile.hashBytes)
        try expected.withUnsafeMutableBytes { try read(into: $0, at: size) }
        let found = hash.value()
        guard found == expected else {
            throw SnapshotError("\(path) is damaged: expected sha256 \(Hexadecimal.text(expected)), got \(Hexadecimal.text(found))")
        }
    }
}
