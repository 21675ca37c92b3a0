import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// A file that has the bytes of one value, and nothing else.
enum ValueFile {
    static func read(_ path: String) throws -> [UInt8] {
        let full = Paths.expanded(path)
        let name = Paths.abbreviated(full)
        // Without O_NONBLOCK, opening a pipe would wait for its writer.
        let file = open(full, O_RDONLY | O_NONBLOCK | O_CLOEXEC)
        guard file >= 0 else { throw failure(full, errno) }
        defer { close(file) }
        var found = stat()
        guard fstat(file, &found) == 0 else { throw failure(full, errno) }
        guard found.st_mode & S_IFMT == S_IFREG else {
            throw CommandFailure(description: "\(name) is not a regular file")
        }
        do {
            let value: [UInt8] = try FileReader.bytes(of: file, limit: ChangeSet.sizeLimitBytes + 1)
            if value.count <= ChangeSet.sizeLimitBytes { return value }
        } catch { throw failure(full, error.number) }
        throw CommandFailure(
            description: "\(name) is over \(ChangeSet.sizeLimitBytes >> 20) MiB: too large for a value")
    }

    /// Creates a private file, since the value may be a secret. It never replaces a file.
    static func write(_ value: [UInt8], to path: String) throws {
        do throws(FileFailure) {
            try PrivateFile.create(Paths.expanded(path), value)
        } catch {
            guard error.number == EEXIST else { throw failure(error.path, error.number) }
            throw CommandFailure(description: "\(Paths.abbreviated(error.path)) exists already: choose another name")
        }
    }

    private static func failure(_ path: String, _ number: Int32) -> CommandFailure {
        CommandFailure(description: "\(FileFailure(path: path, number: number))")
    }
}
