import QuarterdeckLedger
import QuarterdeckPlatform

/// A named pipe in a recorder's directory, through which consoles on the same machine report their changes. A line is written at once or not at all, and no
/// console waits for the recorder.
final class ConsoleChanges {
    /// Less than `PIPE_BUF`, so that the lines of several consoles do not mix.
    private static let lineBytes = 1_000

    private let path: String
    private let descriptor: Int32

    private static func path(in folder: String) -> String { folder + "/changes.pipe" }

    /// For the recorder. nil: the file system has no named pipes.
    init?(listeningIn folder: String) {
        path = ConsoleChanges.path(in: folder)
        guard mkfifo(path, 0o620) == 0 || errno == EEXIST else { return nil }
        // Open for writing, too, so that it has no end between two consoles.
        descriptor = open(path, O_RDWR | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW)
        guard descriptor >= 0 else { return nil }
    }

    deinit {
        unlink(path)
        close(descriptor)
    }

    /// The lines since the last call.
    func take() -> [String] {
        // The capacity of a pipe, so that no line is read in part.
        let bytes: [UInt8] = (try? FileReader.piece(of: descriptor, limit: 64 << 10)) ?? []
        return bytes.split(separator: 10).map { String(decoding: $0, as: UTF8.self) }
    }

    /// For a console. Does nothing if no recorder runs.
    static func send(_ change: String, to folder: String) {
        let descriptor = open(path(in: folder), O_WRONLY | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        var info = stat()
        guard fstat(descriptor, &info) == 0, info.st_mode & S_IFMT == S_IFIFO else { return }
        let line = "\(person): \(ForeignText.masked(change))".utf8.prefix(lineBytes).map { $0 == 10 ? 32 : $0 } + [10]
        _ = write(descriptor, line, line.count)
    }

    /// `alice`, or `alice as root` behind sudo.
    private static var person: String {
        let name = getpwuid(geteuid()).map { String(cString: $0.pointee.pw_name) } ?? "user \(geteuid())"
        return ProcessInfo.processInfo.environment["SUDO_USER"].map { "\($0) as \(name)" } ?? name
    }
}
