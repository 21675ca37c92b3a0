import QuarterdeckModel

/// A line in the default format of etcd before 3.5.
struct TextLogFormat {
    private static let levels: [Substring: LogLine.Level] = [
        "C": .critical, "E": .error, "W": .warning, "N": .info, "I": .info, "D": .debug, "T": .debug,
    ]

    let level: LogLine.Level
    let part: String
    let message: String
    /// It has no zone.
    let at: Moment?

    /// Reads `2026-12-23 02:33:53.123456 W | etcdserver: line`, with or without the time. 3.4 leaves Raft its own
    /// logger, which writes `raft2026/12/23 02:33:53 INFO: line`.
    init?(_ text: String) {
        let words = text.split(separator: " ", maxSplits: 4, omittingEmptySubsequences: false)
        guard words.count > 2 else { return nil }
        at = LogTime.moment(date: words[0].trimmingPrefix("raft"), time: words[1])
        if at != nil, words[0].contains("/"), words.count > 3, let level = Self.levels[words[2].prefix(1)],
            words[2].hasSuffix(":")
        {
            self.level = level
            part = "raft"
            message = String(text[words[3].startIndex...])
            return
        }
        let rest = words.dropFirst(at == nil ? 0 : 2).prefix(3).map(\.self)
        guard rest.count == 3, rest[1] == "|", let level = Self.levels[rest[0]] else { return nil }
        let line = text[rest[2].startIndex...]
        let colon = line.firstRange(of: ": ").flatMap { line[..<$0.lowerBound].contains(" ") ? nil : $0 }
        self.level = level
        part = colon.map { String(line[..<$0.lowerBound]) } ?? "etcd"
        message = String(line[(colon?.upperBound ?? line.startIndex)...])
    }
}
