import Base
import QuarterdeckModel
import QuarterdeckWidgets

/// A value laid out in rows of a panel, ready to draw.
struct ValueDocument: Hashable, Sendable {
    struct Row: Hashable, Sendable {
        /// From 1. nil: the row continues a line, or lines are not counted.
        var line: Int?
        var spans: [Span]
    }

    private(set) var rows: [Row] = []
    /// Only the beginning was laid out.
    private(set) var isCut = false
    /// All lines end with CR LF. The title says so once.
    private(set) var endsWithCRLF = false

    static let empty = ValueDocument()

    private init() {}

    /// - Parameter columns: the width of the rows.
    init(_ value: [UInt8], mode: ValueMode, limit: Int, columns: Int) {
        isCut = value.count > limit
        let shown = isCut ? Array(value.prefix(limit)) : value
        if shown.isEmpty {
            rows = [Row(line: nil, spans: [Span("(empty)", .faint)])]
            return
        }
        if mode == .hex {
            rows = ValueDocument.hexRows(shown, columns: columns)
            return
        }
        var lines: [[Span]] = []
        if mode == .json, !isCut, let layout = try? JSON.layout(shown) {
            lines = layout.map { line in line.flatMap { piece in ValueText.spans(piece.text.utf8, piece.kind?.slot ?? .text) } }
        } else {
            endsWithCRLF = LineEnd(of: shown) == .crlf
            var rest = shown.split(separator: 0x0a, omittingEmptySubsequences: false)
            if endsWithCRLF { for index in rest.indices.dropLast() { rest[index].removeLast() } }
            lines = rest.map { ValueText.spans($0) }
        }
        lay(lines, columns: columns)
    }

    /// - Parameter isCut: the value has more lines than these.
    init(lines: [[Span]], isCut: Bool, columns: Int) {
        self.isCut = isCut
        lay(lines, columns: columns)
    }

    private mutating func lay(_ lines: [[Span]], columns: Int) {
        for (index, line) in lines.enumerated() {
            for (part, spans) in ValueDocument.wrapped(line, columns).enumerated() { rows.append(Row(line: part == 0 ? index + 1 : nil, spans: spans)) }
        }
    }

    /// The text of each line, without the comma that follows a member of JSON.
    private var lines: [String] {
        var lines: [String] = []
        for row in rows {
            let text = row.spans.map(\.text).joined()
            if row.line != nil { lines.append(text) } else if !lines.isEmpty { lines[lines.count - 1] += text }
        }
        return lines.map { $0.last == "," ? String($0.dropLast()) : $0 }
    }

    /// The numbers of the lines that this and an earlier document do not share.
    func differences(from old: ValueDocument) -> (new: Set<Int>, old: Set<Int>) {
        let former = old.lines, lines = lines, matches = LineDiff.matches(former, lines)
        return (Set(lines.indices.map { $0 + 1 }).subtracting(matches.map { $0.new + 1 }), Set(former.indices.map { $0 + 1 }).subtracting(matches.map { $0.old + 1 }))
    }

    /// An object or an array. A lone number or word is text to a person.
    static func isJSON(_ value: [UInt8], limit: Int = ValuePane.previewLimit) -> Bool { value.count <= limit && looksLikeJSON(value) && JSON.check(value) == nil }

    static func looksLikeJSON(_ value: [UInt8]) -> Bool {
        value.first { $0 > 0x20 }.map { $0 == UInt8(ascii: "{") || $0 == UInt8(ascii: "[") } ?? false
    }

    /// A line in rows of at most `width` cells, cut between characters: these are data, and blanks in them count.
    static func wrapped(_ line: [Span], _ width: Int) -> [[Span]] {
        guard width > 0, line.cellWidth > width else { return [line] }
        var rows: [[Span]] = [[]]
        var used = 0
        for span in line {
            var piece = ""
            for character in span.text {
                let cells = CharacterWidth.of(character)
                if used + cells > width, used > 0 {
                    if !piece.isEmpty { rows[rows.count - 1].append(Span(piece, span.style)) }
                    piece = ""
                    rows.append([])
                    used = 0
                }
                piece.append(character)
                used += cells
            }
            if !piece.isEmpty { rows[rows.count - 1].append(Span(piece, span.style)) }
        }
        return rows
    }

    /// Offset, bytes and their text; as many bytes a row as there is room for, sixteen or eight.
    private static func hexRows(_ bytes: [UInt8], columns: Int) -> [Row] {
        let digits = max(4, Format.hex(UInt64(bytes.count - 1)).utf8.count)
        func width(_ count: Int) -> Int { count * 3 + (count == 16 ? 1 : 0) }
        let count = columns > 0 && digits + 2 + width(16) + 16 > columns ? 8 : 16
        return stride(from: 0, to: bytes.count, by: count).map { start in
            let row = bytes[start..<min(start + count, bytes.count)]
            var hex = ""
            for (index, byte) in row.enumerated() {
                hex += Format.hexByte(byte) + (index == 7 && count == 16 ? "  " : " ")
            }
            let text = String(decoding: row.map { $0 >= 0x20 && $0 < 0x7f ? $0 : UInt8(ascii: ".") }, as: UTF8.self)
            let offset = Format.hex(UInt64(start))
            let zeros = String(repeating: "0", count: digits - offset.utf8.count)
            return Row(line: nil, spans: [Span(zeros + offset + "  ", .faint), Span(hex.padded(width(count)), .text), Span(text, .dim)])
        }
    }
}

/// The line end of a text.
enum LineEnd: Hashable, Sendable {
    case lf, crlf

    /// CR LF only where every line has it, as editors judge it; any other CR is a character of its line.
    init(of bytes: some Collection<UInt8>) {
        var before: UInt8 = 0
        var hasLines = false
        for byte in bytes {
            if byte == 0x0a {
                if before != 0x0d { self = .lf; return }
                hasLines = true
            }
            before = byte
        }
        self = hasLines ? .crlf : .lf
    }

    var text: String { self == .lf ? "\n" : "\r\n" }
}

/// Bytes as editable hexadecimal text.
enum HexText {
    static func dump(_ bytes: [UInt8]) -> String {
        var text: [UInt8] = []
        text.reserveCapacity(bytes.count * 3)
        for (index, byte) in bytes.enumerated() {
            if index > 0 { text.append(index % 16 == 0 ? 0x0a : 0x20) }
            Hexadecimal.append(byte, to: &text)
        }
        return String(decoding: text, as: UTF8.self)
    }

    /// nil: the text is not made of pairs of hexadecimal digits.
    static func parse(_ text: String) -> [UInt8]? {
        var bytes: [UInt8] = []
        for word in text.split(whereSeparator: \.isWhitespace) {
            let digits = word.compactMap(\.hexDigitValue)
            guard digits.count == word.count, digits.count % 2 == 0 else { return nil }
            for index in stride(from: 0, to: digits.count, by: 2) { bytes.append(UInt8(digits[index] << 4 | digits[index + 1])) }
        }
        return bytes
    }
}
