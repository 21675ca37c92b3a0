/// Reads files, pipes and devices. Unlike `FileManager`, it has a limit, and needs no size from the file.
package enum FileReader {
    package struct Failure: Error, CustomStringConvertible {
        /// The value of `errno`.
        package var number: Int32

        package var description: String { String(cString: strerror(number)).lowercased() }
    }

    /// The next bytes, as many as one system call returns. Empty at the end of the file.
    package static func piece(of descriptor: Int32, limit: Int = 64 << 10) throws(Failure) -> [UInt8] {
        var number: Int32 = 0
        let piece = [UInt8](unsafeUninitializedCapacity: limit) { buffer, count in
            repeat { count = read(descriptor, buffer.baseAddress, limit) } while count < 0 && errno == EINTR
            if count < 0 { (number, count) = (errno, 0) }
        }
        guard number == 0 else { throw Failure(number: number) }
        return piece
    }

    /// Reads until the end, or until there are `limit` bytes.
    package static func bytes(of descriptor: Int32, limit: Int = .max) throws(Failure) -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count < limit {
            let next: [UInt8] = try piece(of: descriptor, limit: min(64 << 10, limit - bytes.count))
            if next.isEmpty { break }
            bytes += next
        }
        return bytes
    }

    /// A whole file, or its first `limit` bytes.
    package static func bytes(at path: String, limit: Int = .max) throws(Failure) -> [UInt8] {
        let descriptor: Int32 = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { throw Failure(number: errno) }
        defer { close(descriptor) }
        return try bytes(of: descriptor, limit: limit)
    }
}
