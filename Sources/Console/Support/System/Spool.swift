import QuarterdeckPlatform

/// Holds bytes until their owner reads them again: the latest in memory, the others in a file without a name.
package final class Spool {
    private let folder: String
    private var file: Int32?
    private var fileBytes: UInt64 = 0
    private var buffer: [UInt8] = []

    /// Most jobs stay below this, and do not need a writable folder.
    private static let maxBufferBytes: Int = 16 << 20

    package init(in folder: String) { self.folder = folder }
    deinit { if let file { close(file) } }

    /// - Returns: the offset for `read`.
    package func append(_ bytes: [UInt8]) throws(FileFailure) -> UInt64 {
        if buffer.count >= Self.maxBufferBytes {
            if file == nil { file = try Self.makeUnnamedFile(in: folder) }
            let number: Int32 = Descriptor.write(buffer, to: file!)
            guard number == 0 else { throw FileFailure(path: folder, number: number) }
            fileBytes += UInt64(buffer.count)
            buffer.removeAll(keepingCapacity: true)
        }
        defer { buffer += bytes }
        return fileBytes + UInt64(buffer.count)
    }

    /// The bytes of one `append`. nil: the file cannot be read.
    package func read(at offset: UInt64, count: Int) -> [UInt8]? {
        guard offset < fileBytes, let file else { return Array(buffer[Int(offset - fileBytes)...].prefix(count)) }
        var bytes = [UInt8](repeating: 0, count: count)
        return pread(file, &bytes, count, off_t(offset)) == count ? bytes : nil
    }

    /// A file that only this process can reach, and that ends with its descriptor.
    package static func makeUnnamedFile(in folder: String) throws(FileFailure) -> Int32 {
        var template = Array(folder.joined(path: ".quarterdeck-XXXXXX").utf8CString)
        let file: Int32 = mkstemp(&template)
        guard file >= 0 else { throw FileFailure(path: folder, number: errno) }
        unlink(template)
        _ = fcntl(file, F_SETFD, FD_CLOEXEC)
        return file
    }
}
