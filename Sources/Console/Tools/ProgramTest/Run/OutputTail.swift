/// The last lines of a process. It keeps only the top of a stack trace, which would otherwise push out the error.
struct OutputTail {
    private static let lineLimit = 40
    private static let stackLineLimit = 12

    /// Tells the stack traces of Go, Python, Java, Node, Rust and Swift from messages.
    private struct StackFilter {
        private static let headings = [
            "goroutine ", "created by ", "panic(", "Traceback (", "stack backtrace:", "Current stack trace:",
        ]
        private var isInCrashReport = false

        static func endsCrashReport(_ line: String) -> Bool { line.hasPrefix("Backtrace took") }

        mutating func isStack(_ line: String) -> Bool {
            if line.hasPrefix("*** Signal") || line.hasPrefix("*** Program crashed") { isInCrashReport = true }
            if isInCrashReport {
                isInCrashReport = !Self.endsCrashReport(line)
                return true
            }
            guard let first = line.first, !first.isWhitespace else { return true }
            let name = line.prefix { $0 != "(" }
            let isGoFunction = line.hasSuffix(")") && name.contains(".") && !name.contains(" ")
            let isNumberedFrame = first.isNumber && line.contains(" 0x0000")
            return isGoFunction || isNumberedFrame || Self.headings.contains(where: line.hasPrefix)
        }
    }

    private(set) var lines: [String] = []
    private var filter = StackFilter()
    /// The lines of stack since the last message.
    private var depth = 0

    mutating func add(_ line: String) {
        depth = filter.isStack(line) && !StackFilter.endsCrashReport(line) ? depth + 1 : 0
        guard depth <= Self.stackLineLimit + 1 else { return }
        lines = lines.suffix(Self.lineLimit - 1) + [depth > Self.stackLineLimit ? "  ..." : line]
    }

    /// These lines without their stack traces, or all that are not empty if there is nothing else.
    static func messages(in lines: [String]) -> [String] {
        var filter = StackFilter()
        let messages = lines.filter { !filter.isStack($0) }
        return messages.isEmpty ? lines.filter { !$0.isEmpty } : messages
    }
}
