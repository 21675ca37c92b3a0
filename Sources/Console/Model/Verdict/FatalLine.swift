/// The log line with which a member's process ended.
package struct FatalLine: Hashable, Codable, Sendable {
    /// Causes that a restart alone does not repair.
    package enum Cause: String, Hashable, Codable, Sendable { case diskFull, dataLost }

    /// Two rows of a wide screen.
    private static let limitColumns = 240
    /// The texts of etcd and its Raft library for a member that starts without its log.
    private static let lossPhrases = [
        "has already been bootstrapped", "Was the raft log corrupted, truncated, or lost",
    ]

    package private(set) var text: String
    package private(set) var cause: Cause?

    /// nil: the line is not fatal, or is part of a stack trace.
    package init?(_ line: LogLine) {
        guard line.level == .critical, !line.text.hasPrefix("goroutine ") else { return nil }
        var shown = line.text
        if let start = shown.firstRange(of: "  stacktrace=")?.lowerBound {
            let end = shown[start...].firstRange(of: "  error=")?.lowerBound ?? shown.endIndex
            shown.removeSubrange(start..<end)
        }
        text = FatalLine.fitted(shown)
        if LogSign(line) == .diskFull {
            cause = .diskFull
        } else if FatalLine.lossPhrases.contains(where: { line.text.contains($0) }) {
            cause = .dataLost
        }
    }

    /// Whether the line shows a successful start, which makes earlier fatal lines obsolete.
    package static func isCleared(by line: LogLine) -> Bool { line.text.hasPrefix("ready to serve client requests") }

    private static func fitted(_ text: String) -> String { Format.fittedMiddle(Format.oneLine(text), limitColumns) }

    var bounded: FatalLine {
        var result = self
        result.text = FatalLine.fitted(text)
        return result
    }
}

extension MemberState {
    /// The repair that its fatal line calls for. nil: a restart may be enough.
    /// - Parameter hasQuorum: members can be removed and added only with a quorum.
    package func fatalRemedy(hasQuorum: Bool) -> String? {
        guard let cause = fatalLine?.cause else { return nil }
        switch cause {
        case .diskFull: return "Free space on the disk of \(name), then start it again."
        case .dataLost:
            let repair =
                hasQuorum
                ? "Remove it, and add it again with an empty data directory."
                : "Replace it when the others have a quorum, or restore a snapshot."
            return "\(name) has lost its data, so a restart fails again. \(repair)"
        }
    }
}
