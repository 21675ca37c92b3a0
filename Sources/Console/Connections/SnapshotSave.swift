import Base
import Client
import QuarterdeckCrypto
import QuarterdeckPlatform
import QuarterdeckSystem

/// Saves a member's database to a file. The file gets its name only when it is complete and its checksum is right.
package enum SnapshotSave {
    /// - Parameters:
    ///   - endpoint: the member's endpoint. nil: any of the client's.
    ///   - replaces: whether an existing file may be replaced.
    ///   - timeout: nil: no limit.
    ///   - progress: the bytes received, and the total size.
    /// - Returns: the number of bytes written.
    /// - Throws: `CommandFailure` with one line, or `CancellationError`. No file remains.
    package static func run(
        _ client: EtcdClient, of endpoint: Endpoint? = nil, to path: String, replaces: Bool, timeout: TimeSpan?, progress: (_ doneBytes: UInt64, _ totalBytes: UInt64) -> Void
    ) async throws -> UInt64 {
        // Check this before the download.
        if !replaces, access(path, F_OK) == 0 { throw CommandFailure(description: "\(path) exists already") }
        let part = path + ".part"
        let descriptor = open(part, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw failure("open \(part)") }
        // By then the file has its own name, or is not needed.
        defer { unlink(part) }
        var hash = SnapshotDigest(), written: UInt64 = 0
        do {
            defer { close(descriptor) }
            do {
                for try await piece in client.snapshot(of: endpoint, options: CallOptions(timeout: timeout)) {
                    try write(piece.bytes, descriptor, part)
                    hash.update(piece.bytes)
                    written += UInt64(piece.bytes.count)
                    progress(written, written + piece.remainingBytes)
                }
                try Task.checkCancellation()
            } catch let failure as CommandFailure { throw failure } catch let end as CancellationError { throw end } catch {
                throw CommandFailure(description: "snapshot: \(error)")
            }
            guard hash.isValid else {
                let reason = hash.hasHash ? "the snapshot was damaged in transfer: its sha256 checksum is wrong" : "sha256 checksum not found"
                throw CommandFailure(description: "\(reason) [bytes: \(written)]")
            }
            guard fsync(descriptor) == 0 else { throw failure("sync \(part)") }
        }
        try name(part, path, replaces: replaces)
        let directory = open(URL(fileURLWithPath: path).deletingLastPathComponent().path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if directory >= 0 {
            fsync(directory)
            close(directory)
        }
        return written
    }

    private static func name(_ part: String, _ path: String, replaces: Bool) throws {
        if !replaces {
            // Only `link` never replaces a file, but some file systems do not support it.
            if link(part, path) == 0 { return }
            if errno == EEXIST || access(path, F_OK) == 0 { throw CommandFailure(description: "\(path) exists already") }
        }
        guard rename(part, path) == 0 else { throw failure("rename \(part) to \(path)") }
    }

    private static func write(_ bytes: [UInt8], _ descriptor: Int32, _ path: String) throws {
        var done = 0
        while done < bytes.count {
            let moved = bytes.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress! + done, $0.count - done) }
            if moved < 0, errno == EINTR { continue }
            guard moved > 0 else { throw failure("write \(path)") }
            done += moved
        }
    }

    private static func failure(_ what: String) -> CommandFailure { CommandFailure(description: "could not \(what): \(String(cString: strerror(errno)).lowercased())") }
}
