import QuarterdeckMemberLogs
import QuarterdeckModel

/// Groups the lines of the logs by their pattern, and reports those that are not routine.
struct LogWatch {
    private struct Past {
        var firstAt: Moment
        var lastAt: Moment
        /// The periods with such lines, and their lines. Both fade.
        var periods = 0.0
        var lines = 0.0
    }

    private struct Row: Hashable {
        var id: UInt32
        var source: String
    }

    private struct Source {
        var isUnderstood = false
        var strangeCount = 0
        /// The last complaint of the program that reads it, if no line has followed.
        var failure: String?
    }

    private static let memoryMilliseconds = 3_600_000.0
    /// A pattern is routine after so many periods, which are ten minutes if they follow each other.
    private static let routinePeriods = 120.0
    private static let surgeFactor = 5.0
    private static let patternLimit = 4_000
    private static let rowLimit = 500
    /// The stacks of a crash have many lines without a format. More than these in a row are another format.
    private static let strangeLimit = 5_000
    private static let exampleCells = 240

    /// Older lines only show what is not new.
    private let start: Moment
    private var pasts: [UInt32: Past] = [:]
    private var rows: [Row: LogPattern] = [:]
    private var sources: [String: Source]
    private var omittedCount = 0

    /// - Parameter sources: the logs that should give lines.
    init(from start: Moment, sources: [String]) {
        self.start = start
        self.sources = Dictionary(sources.map { ($0, Source()) }) { first, _ in first }
    }

    mutating func add(_ line: LogLine, of name: String) {
        guard line.source == nil || isOfMember(line, name), line.level > .debug else { return }
        // The recorder's own reads are slow in any trouble.
        guard line.request?.key.hasPrefix("quarterdeck/") != true, line.trace?.isProbe != true else { return }
        let parts = LogText(line.text)
        let id = Self.pattern(of: line, parts)
        if pasts[id] == nil {
            guard pasts.count < Self.patternLimit else { return omittedCount += 1 }
            pasts[id] = Past(firstAt: line.at, lastAt: line.at)
        }
        let firstAt = min(line.at, pasts[id]?.firstAt ?? line.at)
        pasts[id]?.firstAt = firstAt
        guard line.at >= start else { return }
        let row = Row(id: id, source: name)
        if let old = rows[row] {
            rows[row]?.count += 1
            rows[row]?.until = max(old.until, line.at)
        } else if rows.count < Self.rowLimit {
            let example = Format.fittedMiddle(Self.example(of: line, parts), Self.exampleCells)
            rows[row] = LogPattern(
                id: id, source: name, level: line.level, example: example, at: line.at, firstAt: firstAt)
        } else {
            omittedCount += 1
        }
    }

    /// Notes the state of the source.
    /// - Returns: false for a message of the program that reads it, and for the lines of a stack.
    private mutating func isOfMember(_ line: LogLine, _ name: String) -> Bool {
        var source = sources[name] ?? Source()
        defer { sources[name] = source }
        let isStrange = line.part == "process"
        if line.part == "console" || isStrange && line.text.hasPrefix("tail: ") {
            // tail also reports that it has found the file again.
            let isGood = line.text.contains("following new file") || line.text.hasSuffix("file truncated")
            source.failure = isGood ? nil : Format.fittedMiddle(line.text, Self.exampleCells)
            return false
        }
        if !isStrange { source.failure = nil }
        source.strangeCount = isStrange ? source.strangeCount + 1 : 0
        source.isUnderstood = !isStrange || source.isUnderstood && source.strangeCount < Self.strangeLimit
        return !isStrange || !source.isUnderstood || line.level >= .warning && !line.text.hasPrefix("goroutine ")
    }

    /// By name: the reason why a log gives no lines that can be used.
    var unread: [String: String] {
        sources.compactMapValues { source in
            if let failure = source.failure { return "cannot be read (\(failure))" }
            if source.isUnderstood { return nil }
            return source.strangeCount == 0
                ? "has not given a line" : "is not understood: its lines have none of etcd's formats"
        }
    }

    /// The patterns since the last call, in no order, and the number of lines that a limit has cut.
    mutating func take(at now: Moment) -> (patterns: [LogPattern], omittedCount: Int) {
        var found: [LogPattern] = []
        for (id, group) in Dictionary(grouping: exchange(&rows, with: [:]).values, by: \.id) {
            guard var past = pasts[id] else { continue }
            let count = Double(group.reduce(0) { $0 + $1.count })
            let fading = 1 / (1 + Double(max(0, now.since(past.lastAt).milliseconds)) / Self.memoryMilliseconds)
            past.periods *= fading
            past.lines *= fading
            if past.periods < Self.routinePeriods || count * past.periods > Self.surgeFactor * past.lines {
                found += group
            }
            past.periods += 1
            past.lines += count
            past.lastAt = now
            pasts[id] = past
        }
        if pasts.count >= Self.patternLimit {
            let oldest = pasts.sorted { ($0.value.lastAt, $0.key) < ($1.value.lastAt, $1.key) }
            for (id, _) in oldest.prefix(Self.patternLimit / 4) { pasts[id] = nil }
        }
        return (found, exchange(&omittedCount, with: 0))
    }

    /// The fields that matter: the subject of a slow request, or else the error.
    private static func example(of line: LogLine, _ parts: LogText) -> String {
        guard let request = line.request else {
            return parts.error.isEmpty ? line.text : "\(parts.message)  error=\(parts.error)"
        }
        let names = ["took=", "time spent=", "remote=", "response type="]
        let fields = parts.fields.filter { field in names.contains { field.hasPrefix($0) } }
        let subject = "\(request.operation)=\(KeyNotation.drawn(request.keyBytes))"
        return ([parts.message] + fields + [subject[...]]).joined(separator: "  ")
    }

    /// A hash (FNV-1a) of the level, the message and the error. Quoted text, paths and words with a digit do not count.
    /// Slow requests differ by their kind.
    private static func pattern(of line: LogLine, _ parts: LogText) -> UInt32 {
        var hash = 2_166_136_261 &+ UInt32(line.level.rawValue)
        var detail = parts.error
        // Since etcd 3.7 the kind of a trace is not in its message.
        if parts.message == "trace" { detail = parts.fields.first { $0.hasPrefix("operation=") } ?? "" }
        if let request = line.request {
            detail = parts.fields.first { $0.hasPrefix("response type=") }?.split(separator: "/").last ?? ""
            detail += request.operation
        }
        for word in parts.message.utf8.split(separator: 32) + detail.utf8.split(separator: 32) {
            let isFigure = word.contains { (48...57).contains($0) || $0 == UInt8(ascii: "\"") || $0 == 47 }
            for byte in word where !isFigure { hash = (hash ^ UInt32(byte)) &* 16_777_619 }
        }
        return hash
    }
}

/// The parts of a line as the Log view shows it: `message  key=value  error=text`.
struct LogText {
    let message: Substring
    let fields: [Substring]
    /// Empty: it has none.
    let error: Substring

    init(_ text: String) {
        let bytes = text.utf8
        var parts: [Substring] = []
        var start = bytes.startIndex
        var previous: String.Index?
        for index in bytes.indices {
            if bytes[index] == 32, let blank = previous {
                if start < blank { parts.append(Substring(bytes[start..<blank])) }
                start = bytes.index(after: index)
            }
            previous = bytes[index] == 32 ? index : nil
        }
        parts.append(Substring(bytes[start...]))
        message = parts[0]
        error = parts.dropFirst().last { $0.hasPrefix("error=") }?.dropFirst(6) ?? ""
        fields = parts.dropFirst().filter { !$0.hasPrefix("error=") }
    }
}
