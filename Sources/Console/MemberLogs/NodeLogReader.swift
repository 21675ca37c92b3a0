import Base
import QuarterdeckLedger
import QuarterdeckModel

/// Converts a node's output, in any format, to log lines.
package struct NodeLogReader: Sendable {
    /// Limits for long fields and lines, which would be unreadable on a screen.
    private static let fieldLimit = 60
    private static let fieldCountLimit = 6
    private static let textLimit = 400

    /// Names by member ID. The nodes write IDs in hexadecimal.
    package var names: [MemberID: String]

    package init(names: [MemberID: String]) { self.names = names }

    /// - Parameter text: a line of a node's standard error: JSON as etcd and `quarterdeck serve` write it, or any text.
    package func line(_ text: String, of node: MemberID, at now: Moment) -> LogLine {
        FlatJSON.fields(text).flatMap { line($0, of: node, writer: node, at: now) }
            ?? plainLine(text, of: node, at: now)
    }

    func plainLine(_ text: String, of node: MemberID, at now: Moment) -> LogLine {
        let isCrash = ["panic:", "fatal error:", "Fatal error:", "goroutine ", "SIG"].contains { text.hasPrefix($0) }
        let shown = Format.fittedMiddle(ForeignText.masked(line: text), NodeLogReader.textLimit)
        return LogLine(at: now, node: node, level: isCrash ? .critical : .warning, part: "process", text: shown)
    }

    /// nil: the fields have no message.
    /// - Parameter writer: the member whose log it is.
    func line(_ fields: LogFields, of node: MemberID, writer: MemberID, at now: Moment) -> LogLine? {
        guard let message = fields["msg"] else { return nil }
        let rest = fields.filter { !["msg", "member", "level", "ts", "logger", "caller"].contains($0.key) }
        let level: LogLine.Level =
            switch fields["level"] {
            case "debug": .debug
            case "warn": .warning
            case "error": .error
            case "dpanic", "panic", "fatal": .critical
            default: .info
            }
        // etcd names a logger for Raft, and the source file for all lines.
        let part: String =
            fields["logger"] ?? fields["caller"]?.split(separator: "/").first.map(String.init)
            ?? NodeLogReader.part(of: message, isRaft: rest["term"] != nil)
        let time = fields.time
        var line = LogLine(
            at: time?.wholeMilliseconds ?? now, node: node, level: level, part: part, text: text(message, rest))
        line.request = LoggedRequest(message: message, rest.map { "\($0.key)=\($0.value)" }.joined(separator: " "))
        line.trace = LoggedTrace(message: message, fields: rest)
        guard let origin = time.map(RaftEvent.Origin.init) else { return line }
        let remark = RemarkLog.entry(in: line, message: message, fields: rest, writer: writer, origin: origin)
        line.consensus = ConsensusLog.entries(in: message, fields: rest, writer: writer, origin: origin)
        if let remark { line.consensus.append(remark) }
        return line
    }

    /// An error ends with its cause, so it comes last and keeps its end.
    package func text(_ message: String, _ fields: LogFields) -> String {
        var text = named(ForeignText.masked(line: message))
        let fields = ForeignText.masked(fields: fields)
        let others = fields.filter { $0.key != "error" }
        for field in others.prefix(NodeLogReader.fieldCountLimit) where !field.value.isEmpty {
            let value = named(field.value)
            text += "  \(field.key)=\(value.prefix(Self.fieldLimit))" + (value.count > Self.fieldLimit ? "…" : "")
        }
        if others.count > NodeLogReader.fieldCountLimit { text += "  …" }
        for field in fields where field.key == "error" && !field.value.isEmpty {
            text += "  error=" + Format.fittedMiddle(named(field.value), NodeLogReader.textLimit / 2)
        }
        return Format.fittedMiddle(text, NodeLogReader.textLimit)
    }

    /// Replaces member IDs by names.
    private func named(_ text: String) -> String {
        var result = ""
        var word = ""
        func finish() {
            let id = word.utf8.count >= 12 ? Hexadecimal.number(word.utf8) : nil
            result += id.flatMap { names[MemberID($0)] } ?? word
            word = ""
        }
        for character in text {
            if character.isHexDigit {
                word.append(character)
            } else {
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
}
