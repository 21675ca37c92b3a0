import QuarterdeckBoltFile
import QuarterdeckPlatform
import Server

/// A file of the member, open for reading. It is never mapped: a map counts as resident memory, and a bad sector in it
/// would end the process. Confined to one thread at a time.
final class SourceFile: BoltSource {
    let path: String
    let size: UInt64
    /// Bytes that the device refused. They read as zeros.
    private(set) var unreadableBytes = 0
    /// All bytes that `read` has returned.
    private(set) var deliveredBytes: UInt64 = 0
    private let descriptor: Int32
    private let stamp: FileStamp?
    private var window: [UInt8] = []
    private var windowStart: UInt64 = 0

    private static let blockBytes = 4_096
    /// The window doubles up to this size while reads are sequential.
    private static let maxWindowBytes = 256 << 10

    init(_ path: String) throws(SnapshotError) {
        // Without O_NONBLOCK, a named pipe would block the call.
        let descriptor = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard descriptor >= 0 else { throw .cannotRead(path, errno) }
        var info = stat()
        guard fstat(descriptor, &info) == 0, info.st_mode & S_IFMT == S_IFREG else {
            close(descriptor)
            throw SnapshotError("\(path) is not a regular file: move it away in a copy of the directory")
        }
        self.path = path
        self.descriptor = descriptor
        size = UInt64(info.st_size)
        stamp = FileStamp(of: path)
    }

    deinit { close(descriptor) }

    var hasChanged: Bool { FileStamp(of: path) != stamp }

    /// - Returns: nil if the file ends before the last of these bytes.
    func read(at offset: UInt64, count: Int) -> [UInt8]? {
        guard offset <= size, UInt64(count) <= size - offset else { return nil }
        deliveredBytes += UInt64(count)
        guard count <= Self.maxWindowBytes else { return load(at: offset, count: count) }
        let (end, windowEnd) = (offset + UInt64(count), windowStart + UInt64(window.count))
        if offset < windowStart || end > windowEnd {
            let isSequential = offset >= windowStart && offset <= windowEnd + UInt64(Self.blockBytes)
            let ahead = isSequential ? min(2 * window.count, Self.maxWindowBytes) : 0
            windowStart = offset - offset % UInt64(Self.blockBytes)
            let wanted = max(end - windowStart, UInt64(max(ahead, Self.blockBytes)))
            window = load(at: windowStart, count: Int(min(wanted, size - windowStart)))
        }
        let start = Int(offset - windowStart)
        return window.withUnsafeBytes { [UInt8](UnsafeRawBufferPointer(rebasing: $0[start..<start + count])) }
    }

    func read(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) {
        load(at: offset, count: buffer.count).withUnsafeBytes { buffer.copyMemory(from: $0) }
    }

    private func load(at offset: UInt64, count: Int) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            var limit = count
            while filled < count {
                let wanted = min(limit, count - filled)
                let moved = pread(descriptor, buffer.baseAddress! + filled, wanted, off_t(offset) + off_t(filled))
                if moved > 0 {
                    filled += moved
                } else if moved < 0, errno == EINTR {
                    continue
                } else if limit > Self.blockBytes {
                    // Only the bad blocks are given up.
                    limit = Self.blockBytes
                } else {
                    memset(buffer.baseAddress! + filled, 0, wanted)
                    unreadableBytes += wanted
                    filled += wanted
                }
            }
        }
    }
}

extension SnapshotError {
    static func cannotRead(_ path: String, _ code: Int32) -> SnapshotError {
        let advice = code == EACCES ? "run this as root, or as the user that the member runs as" : "check the path"
        return SnapshotError("cannot read \(path): \(String(cString: strerror(code)).lowercased()): \(advice)")
    }
}

extension [UInt8] {
    /// The little-endian number at this offset, which must be in the array.
    @inline(__always)
    func number<Number: FixedWidthInteger & BitwiseCopyable>(_: Number.Type, at offset: Int) -> Number {
        precondition(offset + MemoryLayout<Number>.size <= count, "a number at \(offset) of \(count) bytes")
        return withUnsafeBytes { Number(littleEndian: $0.loadUnaligned(fromByteOffset: offset, as: Number.self)) }
    }
}
