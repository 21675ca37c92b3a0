import QuarterdeckPlatform
import QuarterdeckSystem

/// What a command prints. Keys and values are any bytes, so lines are bytes. From any thread.
final class Output: @unchecked Sendable {
    // @unchecked: the waiting bytes are touched under the lock only.
    private let lock = ThreadLock(isRecursive: true)
    private var waiting: [UInt8] = []
    /// A person reads along: lines are aligned and coloured.
    let isTerminal: Bool
    let hasColours: Bool
    /// Remedies are for people, and for the logs of our own command; a script that calls `etcdctl` finds what that has always printed.
    let givesHints: Bool
    let hasColouredErrors: Bool
    /// Nothing on standard error: a shell completes a line.
    private let isSilent: Bool

    /// Written at once beyond this.
    private static let bufferBytes = 64 << 10

    init(environment: [String: String], isOwnName: Bool, isSilent: Bool = false) {
        self.isSilent = isSilent
        let knowsColours = (environment["NO_COLOR"] ?? "").isEmpty && !["", "dumb"].contains(environment["TERM"] ?? "")
        isTerminal = isatty(STDOUT_FILENO) == 1
        hasColours = isTerminal && knowsColours
        hasColouredErrors = isatty(STDERR_FILENO) == 1 && knowsColours
        givesHints = isOwnName || isatty(STDERR_FILENO) == 1
    }

    /// Nothing that another task prints comes between the lines of `body`.
    func together<Result>(_ body: () throws -> Result) rethrows -> Result { try lock.withLock(body) }

    func write(_ bytes: some Sequence<UInt8>) {
        together {
            waiting.append(contentsOf: bytes)
            if waiting.count >= Output.bufferBytes { flush() }
        }
    }

    func line(_ text: String = "") { line(Array(text.utf8)) }

    func line(_ bytes: [UInt8]) {
        together {
            write(bytes)
            write(CollectionOfOne(UInt8(ascii: "\n")))
        }
    }

    func flush() {
        together {
            StandardStream.output.write(waiting)
            waiting.removeAll(keepingCapacity: true)
        }
    }

    /// A line on standard error, behind all that was printed before.
    /// - Parameter head: as it is, with its colours. The line itself may quote anything.
    func complain(_ line: String, behind head: String = "") {
        if isSilent { return }
        together {
            flush()
            StandardStream.error.write(head + TerminalText.visible(line) + "\n")
        }
    }

    func hint(_ text: String) { if givesHints { complain("hint: " + text) } }

    /// A remark in the form of etcdctl's own log, which programs that read its standard error know to skip.
    func log(_ level: String, _ message: String, _ name: String, _ value: String) {
        let time = String(printf: "%.6f", Date().timeIntervalSince1970)
        complain("{\"level\":\"\(level)\",\"ts\":\(time),\"msg\":\(GoJSON.quoted(message)),\(GoJSON.quoted(name)):\(GoJSON.quoted(value))}")
    }
}
