import Base
import Dispatch
import Logging
import QuarterdeckConnections
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import Synchronization

/// Collects the log lines of all nodes for the Log view. Adding a line never waits. Lines are delivered ten times a second. Lines beyond the limit are counted
/// and dropped, since a person could not read them.
package final class LogFunnel: Sendable {
    private struct State {
        var lines: [LogLine] = []
        var dropped = 0
        var isScheduled = false
    }

    private static let periodMilliseconds = 100
    /// The limit for one period. A node that logs more than 5,000 lines a second repeats one problem.
    private let limit: Int

    private let state = Mutex(State())
    private let deliver: @Sendable ([LogLine]) -> Void

    /// - Parameter deliver: called on a separate thread, never twice at the same time.
    package init(limit: Int = 500, deliver: @escaping @Sendable ([LogLine]) -> Void) {
        self.limit = limit
        self.deliver = deliver
    }

    package func add(_ line: LogLine) {
        let mustSchedule = state.withLock { state in
            // The lines about an election must survive a flood of others.
            if state.lines.count < (line.consensus.isEmpty ? limit : 2 * limit) { state.lines.append(line) } else { state.dropped += 1 }
            defer { state.isScheduled = true }
            return !state.isScheduled
        }
        if mustSchedule { LogFunnel.queue.asyncAfter(deadline: .now() + .milliseconds(LogFunnel.periodMilliseconds)) { self.flush() } }
    }

    private static let queue = DispatchQueue(label: "logs")

    private func flush() {
        let (lines, dropped) = state.withLock { state in
            defer { state = State() }
            return (state.lines, state.dropped)
        }
        guard dropped > 0 else { return deliver(lines) }
        deliver(lines + [LogLine(at: Clock.now(), node: 0, level: .warning, part: "console", text: "\(dropped) log lines dropped: too many at once")])
    }
}

/// Converts a node's output, in any format, to log lines.
package struct NodeLogReader: Sendable {
    /// Limits for long fields and lines, which would be unreadable on a screen.
    private static let fieldLimit = 60, fieldCountLimit = 6, textLimit = 400

    /// Names by member ID. The nodes write IDs in hexadecimal.
    package var names: [MemberID: String]

    package init(names: [MemberID: String]) { self.names = names }

    /// - Parameter text: a line of a node's standard error: JSON as etcd and `quarterdeck serve` write it, or any text (a crash).
    /// - Parameter writer: the member whose log it is, if that is not `node`.
    package func line(_ text: String, of node: MemberID, writer: MemberID? = nil, at now: Moment) -> LogLine {
        guard let fields = FlatJSON.fields(text), let message = fields.first(where: { $0.key == "msg" })?.value else {
            let isCrash = ["panic:", "fatal error:", "Fatal error:", "goroutine ", "SIG"].contains { text.hasPrefix($0) }
            let shown = Format.fittedMiddle(ForeignText.masked(line: text), NodeLogReader.textLimit)
            return LogLine(at: now, node: node, level: isCrash ? .critical : .warning, part: "process", text: shown)
        }
        var level = LogLine.Level.info, at = now, part: String?
        var rest: [(key: String, value: String)] = []
        for field in fields {
            switch field.key {
            case "msg", "member": break
            case "level":
                level = switch field.value {
                case "debug": .debug
                case "warn": .warning
                case "error": .error
                case "dpanic", "panic", "fatal": .critical
                default: .info
                }
            case "ts": at = NodeLogReader.moment(field.value) ?? now
            // etcd has this field for Raft, and the source file for all lines.
            case "logger": part = field.value
            case "caller": part = part ?? field.value.split(separator: "/").first.map(String.init)
            default: rest.append(field)
            }
        }
        let named = part ?? NodeLogReader.part(of: message, isRaft: rest.contains { $0.key == "term" })
        var line = LogLine(at: at, node: node, level: level, part: named, text: self.text(message, rest))
        if LoggedRequest.isSubject(of: message) {
            line.request = LoggedRequest(rest.map { "\($0.key)=\($0.value)" }.joined(separator: " "))
        }
        line.trace = LoggedTrace(message: message, fields: rest)
        if let time = fields.first(where: { $0.key == "ts" }).flatMap({ NodeLogReader.microseconds($0.value) }) {
            let origin = RaftEvent.Origin(writtenAt: time)
            let writer = writer ?? node
            let remark = RemarkLog.event(in: line, message: message, fields: rest, writer: writer, origin: origin)
            line.consensus = ConsensusLog.events(in: message, fields: rest, writer: writer, origin: origin)
            if let remark { line.consensus.append(remark) }
        }
        return line
    }

    /// An error ends with its cause, so it comes last and keeps its end.
    package func text(_ message: String, _ fields: [(key: String, value: String)]) -> String {
        var text = named(ForeignText.masked(line: message))
        let fields = ForeignText.masked(fields: fields)
        let others = fields.filter { $0.key != "error" }
        for field in others.prefix(NodeLogReader.fieldCountLimit) where !field.value.isEmpty {
            let value = named(field.value)
            text += "  \(field.key)=\(value.count > NodeLogReader.fieldLimit ? value.prefix(NodeLogReader.fieldLimit) + "…" : value)"
        }
        if others.count > NodeLogReader.fieldCountLimit { text += "  …" }
        for field in fields where field.key == "error" && !field.value.isEmpty {
            text += "  error=" + Format.fittedMiddle(named(field.value), NodeLogReader.textLimit / 2)
        }
        return Format.fittedMiddle(text, NodeLogReader.textLimit)
    }

    /// Replaces member IDs by names.
    private func named(_ text: String) -> String {
        var result = "", word = ""
        func finish() {
            if word.utf8.count >= 12, let id = Hexadecimal.number(word.utf8), let name = names[MemberID(id)] { result += name } else { result += word }
            word = ""
        }
        for character in text {
            if character.isHexDigit { word.append(character) } else {
                finish()
                result.append(character)
            }
        }
        finish()
        return result
    }

    /// The part of our own node that wrote a message.
    package static func part(of message: String, isRaft: Bool) -> String {
        if isRaft { return "raft" }
        let first = message.prefix { $0 != " " }.lowercased()
        return switch first {
        case "snapshot": "snapshot"
        case "peer": "peers"
        case "client": "clients"
        case "compacted", "lease", "alarms", "membership": "store"
        default: "node"
        }
    }

    /// ISO 8601 with a time zone: 2026-11-26T19:12:01.123Z, …+0200, …+02:00.
    package static func moment(_ text: String) -> Moment? { microseconds(text).map { Moment(microseconds: $0).wholeMilliseconds } }

    private static func microseconds(_ text: String) -> Int64? {
        // zap's own default is the seconds since 1970.
        if !text.contains("-"), let seconds = Double(text), (1e9..<1e10).contains(seconds) { return Int64(seconds * 1e6) }
        let bytes = Array(text.utf8)
        func number(_ range: Range<Int>) -> Int64? {
            guard range.upperBound <= bytes.count else { return nil }
            var value: Int64 = 0
            for byte in bytes[range] {
                guard byte >= 48, byte < 58 else { return nil }
                value = value * 10 + Int64(byte - 48)
            }
            return value
        }
        guard let year = number(0..<4), let month = number(5..<7), let day = number(8..<10), let hour = number(11..<13), let minute = number(14..<16),
              let second = number(17..<19), let date = CivilDate(year: year, month: month, day: day) else { return nil }
        var at = 19, fraction: Int64 = 0
        if at < bytes.count, bytes[at] == UInt8(ascii: ".") {
            var digits = 0
            at += 1
            while at < bytes.count, bytes[at] >= 48, bytes[at] < 58 {
                if digits < 6 { fraction = fraction * 10 + Int64(bytes[at] - 48) }
                digits += 1
                at += 1
            }
            while digits < 6 {
                fraction *= 10
                digits += 1
            }
        }
        var offsetMinutes: Int64 = 0
        if at < bytes.count, bytes[at] == UInt8(ascii: "+") || bytes[at] == UInt8(ascii: "-"), let hours = number(at + 1..<at + 3) {
            let minutesAt = at + 3 < bytes.count && bytes[at + 3] == UInt8(ascii: ":") ? at + 4 : at + 3
            offsetMinutes = (hours * 60 + (number(minutesAt..<minutesAt + 2) ?? 0)) * (bytes[at] == UInt8(ascii: "-") ? -1 : 1)
        }
        let seconds = date.unixSeconds + (hour * 60 + minute - offsetMinutes) * 60 + second
        return seconds * 1_000_000 + fraction
    }
}

/// Passes the logs of nodes in this process to the Log view. `member` in the metadata is the name of the node.
package struct FunnelLogHandler: LogHandler {
    package var metadata: Logger.Metadata = [:]
    package var logLevel = Logger.Level.info
    private let funnel: LogFunnel
    private let names: @Sendable () -> [MemberID: String]

    package init(_ funnel: LogFunnel, names: @escaping @Sendable () -> [MemberID: String]) {
        self.funnel = funnel
        self.names = names
    }

    package subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    package func log(event: LogEvent) {
        var fields = metadata.merging(event.metadata ?? [:]) { $1 }
        let reader = NodeLogReader(names: names())
        let member = fields.removeValue(forKey: "member").map { "\($0)" }
        let node = reader.names.first { $0.value == member }?.key ?? 0
        let level: LogLine.Level = switch event.level {
        case .trace, .debug: .debug
        case .info, .notice: .info
        case .warning: .warning
        case .error: .error
        case .critical: .critical
        }
        let message = "\(event.message)"
        let part = NodeLogReader.part(of: message, isRaft: fields["term"] != nil)
        let sorted = fields.map { (key: $0.key, value: "\($0.value)") }.sorted { $0.key < $1.key }
        funnel.add(LogLine(at: Clock.now(), node: node, level: level, part: part, text: reader.text(message, sorted)))
    }
}
