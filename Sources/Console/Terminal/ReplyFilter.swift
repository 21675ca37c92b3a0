import CQuarterdeckNcurses
import QuarterdeckWidgets

/// Takes the terminal's colour reports out of its input, and finds the beginnings of its other reports, however a
/// network has split them. It holds input back while that may begin a report, and passes it on unchanged if not.
struct ReplyFilter {
    typealias Raw = InputDecoder.Raw

    /// With all reports so far.
    var colors = TerminalColors()
    /// A reply is on its way, so even a lone Escape may be its beginning.
    var expectsReplies = false
    /// With the pauses, which distinguish Escape and a key from Alt with that key.
    private var held: [Raw] = []
    /// The held characters after the Escape.
    private var text = ""
    /// A report has ended with the Escape of ST, whose backslash is still to come.
    private var awaitsBackslash = false
    /// An Escape has been passed on as a key, since that must not wait. The rest of a report may still follow.
    private var followsEscape = false

    /// ncurses recognizes these only if they arrive in one piece.
    private static let beginnings: [String: Int] = [
        "[?": QD_REPORT_PRIVATE, "[<": QD_REPORT_MOUSE, "[M": QD_REPORT_OLD_MOUSE,
    ]

    /// Whether the held input may be typed keys. The caller then calls `release` after a short time.
    var mayHoldKeys: Bool { followsEscape || !held.isEmpty && !text.contains(";") }

    /// - Returns: the input that is not part of a report.
    mutating func feed(_ raw: Raw) -> [Raw] {
        if awaitsBackslash, raw != .pause {
            awaitsBackslash = false
            if raw == .character(0x5c) { return [] }
        }
        guard !held.isEmpty else {
            if raw != .pause, exchange(&followsEscape, with: false), raw == .character(0x5b) {
                (held, text) = ([raw], "[")
                return []
            }
            guard raw == .character(27) else { return [raw] }
            held = [raw]
            return []
        }
        switch raw {
        case .pause:
            if held.last != .pause { held.append(.pause) }
            if expectsReplies || text == "[" || text.count > 1 { return [] }
            let isEscape: Bool = text.isEmpty
            defer { followsEscape = isEscape }
            return release()
        case .character(let value): return feed(character: value)
        case .key: return giveUp(at: raw)
        }
    }

    /// Ends the wait for the rest of a reply, and returns the held input.
    mutating func release() -> [Raw] {
        defer { (held, text, followsEscape) = ([], "", false) }
        return held
    }

    private mutating func feed(character value: UInt32) -> [Raw] {
        // BEL, or ST in its two forms.
        if [7, 27, 0x9c].contains(value), let report = ColorReport(text), let color = report.color {
            report.subject?.store(color, in: &colors)
            awaitsBackslash = value == 27
            _ = release()
            // An Escape before the report was a key of its own.
            return [.pause]
        }
        guard value < 0x7f else { return giveUp(at: .character(value)) }
        let longer = text + String(UnicodeScalar(UInt8(value)))
        if let report = Self.beginnings[longer] {
            _ = release()
            return [.key(UInt32(report))]
        }
        guard longer == "[" || ColorReport(longer) != nil else { return giveUp(at: .character(value)) }
        held.append(.character(value))
        text = longer
        return []
    }

    /// The held input does not continue as a report.
    private mutating func giveUp(at raw: Raw) -> [Raw] {
        if mayHoldKeys { return release() + feed(raw) }
        // After a pause, the report was cut off and this is a key. Otherwise the decoder drops the unknown sequence.
        let sequence = release()
        return (sequence.last == .pause ? [] : sequence.filter { $0 != .pause }) + feed(raw)
    }
}
