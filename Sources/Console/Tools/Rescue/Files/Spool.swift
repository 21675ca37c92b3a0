import Log
import PosixDisk
import QuarterdeckPlatform

/// Holds the records that the replay makes: the latest in memory, the others in a file without a name.
final class Spool {
    private let folder: String
    private var file: (any DiskFile)?
    private var fileBytes: UInt64 = 0
    private var buffer: [UInt8] = []

    /// Most rescues stay below this, and do not need a writable folder.
    private static let maxBufferBytes = 16 << 20

    init(in folder: String) { self.folder = folder }
    deinit { file?.close() }

    /// - Returns: the offset for `read`.
    func append(_ bytes: [UInt8]) throws -> UInt64 {
        if buffer.count >= Self.maxBufferBytes {
            let file = try file ?? create()
            try buffer.withUnsafeBytes { try file.write($0, at: fileBytes) }
            fileBytes += UInt64(buffer.count)
            buffer.removeAll(keepingCapacity: true)
        }
        defer { buffer += bytes }
        return fileBytes + UInt64(buffer.count)
    }

    func read(at offset: UInt64, count: Int) -> [UInt8]? {
        guard offset >= fileBytes else { return try? file?.read(at: offset, count: count) }
        return Array(buffer[Int(offset - fileBytes)...].prefix(count))
    }

    private func create() throws -> any DiskFile {
        let path = folder.joined(path: ".quarterdeck-rescue-\(UUID().uuidString)")
        let created = try PosixDisk().open(path, .new)
        file = created
        try PosixDisk().remove(path)
        return created
    }
}
