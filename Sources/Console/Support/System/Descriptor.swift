import CQuarterdeckProcesses
import QuarterdeckPlatform

/// Writes to open files, pipes and terminals.
package enum Descriptor {
    /// Writes all bytes, and waits for a reader that is slow.
    /// - Returns: 0, or the system's number for the error that ended it (`ENOSPC`, `EPIPE`).
    package static func write(_ bytes: [UInt8], to descriptor: Int32) -> Int32 {
        var done = 0
        while done < bytes.count {
            let moved = bytes.withUnsafeBytes { Glibc.write(descriptor, $0.baseAddress! + done, bytes.count - done) }
            if moved < 0, errno == EINTR { continue }
            if moved < 0, errno == EAGAIN {
                // Another program shares the terminal or pipe, and has set it to non-blocking.
                var room = pollfd(fd: descriptor, events: Int16(POLLOUT), revents: 0)
                _ = poll(&room, 1, -1)
                continue
            }
            guard moved > 0 else { return moved < 0 ? errno : ENOSPC }
            done += moved
        }
        return 0
    }

    /// Makes all files of a folder's file system durable. For many small files this is far faster than a sync of each.
    /// - Returns: 0, or the system's number for the error.
    package static func syncFileSystem(of folder: String) -> Int32 {
        let descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard descriptor >= 0 else { return errno }
        defer { close(descriptor) }
        return qd_sync_file_system(descriptor) == 0 ? 0 : errno
    }

    /// Opens standard input, output and error if the parent process has closed them. Otherwise the next file that is opened gets one of their numbers, and
    /// messages are written into it.
    package static func reserveStandardStreams() {
        for descriptor in [STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO] where fcntl(descriptor, F_GETFD) < 0 && errno == EBADF { _ = open("/dev/null", O_RDWR) }
    }
}
