import QuarterdeckModel

extension FatalLine {
    /// The texts of etcd and its Raft library for a member that starts without its log.
    private static let lossPhrases = [
        "has already been bootstrapped", "Was the raft log corrupted, truncated, or lost",
    ]

    /// nil: the line is not fatal, or is part of a stack trace.
    package init?(_ line: LogLine) {
        guard line.level == .critical, !line.text.hasPrefix("goroutine ") else { return nil }
        var shown = line.text
        if let start = shown.firstRange(of: "  stacktrace=")?.lowerBound {
            let end = shown[start...].firstRange(of: "  error=")?.lowerBound ?? shown.endIndex
            shown.removeSubrange(start..<end)
        }
        let hasLostData = Self.lossPhrases.contains { line.text.contains($0) }
        self.init(text: shown, cause: LogSign(line) == .diskFull ? .diskFull : hasLostData ? .dataLost : nil)
    }

    /// Whether the line shows a successful start, which makes earlier fatal lines obsolete.
    package static func isCleared(by line: LogLine) -> Bool { line.text.hasPrefix("ready to serve client requests") }
}
