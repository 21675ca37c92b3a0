import Algorithms
import Base
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// A value laid out in the rows of a panel. Only the rows in sight are turned into text.
struct ValueDocument: Hashable, Sendable {
    struct Row: Hashable, Sendable {
        /// From 1. nil: the row continues a line, or lines are not counted.
        var line: Int?
        var spans: [Span]
    }

    struct Rows: RandomAccessCollection {
        fileprivate let document: ValueDocument

        var startIndex: Int { 0 }
        var endIndex: Int { document.rowCount }
        subscript(index: Int) -> Row { document.row(index) }
    }

    /// A row: its line, counted from 0, and its bytes.
    private struct Place: Hashable, Sendable {
        var line: Int
        var range: Range<Int>
    }

    private var text = ColouredText()
    private var places: [Place] = []
    private var columns = 0
    private var hex: HexRows?
    /// The lines whose children are hidden, counted from 0.
    private var folded: Set<Int> = []
    /// The places of the searched text, ascending.
    private(set) var matches: [Range<Int>] = []
    /// Only the beginning was laid out.
    var isCut = false

    static let empty = ValueDocument()

    private init() {}

    /// - Parameter columns: the width of the rows.
    init(_ value: [UInt8], mode: ValueMode, columns: Int) {
        self.columns = columns
        switch mode {
        case .hex where !value.isEmpty: hex = HexRows(value, columns: columns)
        case .json: text = ColouredText(json: value) ?? ColouredText(text: value)
        case .yaml, .protobuf: text = ColouredText(yaml: value)
        case .text, .decoded, .base64, .hex: text = ColouredText(text: value)
        }
        layOut()
    }

    var rows: Rows { Rows(document: self) }
    var lineCount: Int { text.lines.count }
    /// All lines end with CR LF. The title says so once.
    var endsWithCRLF: Bool { text.endsWithCRLF }
    private var rowCount: Int { hex?.count ?? places.count }

    /// The number of the line that a row belongs to, from 1.
    func line(ofRow row: Int) -> Int? { places.indices.contains(row) ? places[row].line + 1 : nil }

    // MARK: Rows

    private func indent(of line: ColouredText.Line) -> Int { min(line.indent, columns / 2) }

    private mutating func layOut() {
        places = []
        var index = 0
        while index < text.lines.count {
            let line = text.lines[index]
            var start = line.range.lowerBound
            for end in breaks(line) + [line.range.upperBound] {
                places.append(Place(line: index, range: start..<end))
                start = end
            }
            index += 1 + (folded.contains(index) ? line.children : 0)
        }
    }

    /// The offsets at which a line continues in the next row. They are between characters.
    private func breaks(_ line: ColouredText.Line) -> [Int] {
        let bytes = text.bytes[line.range]
        guard columns > 0 else { return [] }
        var used = indent(of: line)
        var offset = bytes.startIndex
        if bytes.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }) {
            return Array(stride(from: offset + columns - used, to: bytes.endIndex, by: columns))
        }
        var breaks: [Int] = []
        func advance(bytes count: Int, cells: Int) {
            if used + cells > columns, used > 0 {
                breaks.append(offset)
                used = 0
            }
            used += cells
            offset += count
        }
        if let string = String(validating: bytes, as: UTF8.self) {
            for character in string {
                advance(bytes: character.utf8.count, cells: ValueText.look(character).text.cellWidth)
            }
        }
        // Not UTF-8: a byte that is not a part of a character is drawn as `\xff`.
        while offset < bytes.endIndex {
            let lead = bytes[offset]
            let piece = bytes[offset...].prefix(lead >= 0xf0 ? 4 : lead >= 0xe0 ? 3 : lead >= 0xc0 ? 2 : 1)
            let character = String(validating: piece, as: UTF8.self)?.first
            advance(
                bytes: character == nil ? 1 : piece.count,
                cells: character.map { ValueText.look($0).text.cellWidth } ?? 4)
        }
        return breaks
    }

    private func row(_ index: Int) -> Row {
        if let hex { return Row(line: nil, spans: hex.spans(index, isMatch: isMatch)) }
        if text.bytes.isEmpty { return Row(line: nil, spans: [Span("(empty)", .faint)]) }
        let place = places[index]
        let line = text.lines[place.line]
        let isFirst = place.range.lowerBound == line.range.lowerBound
        var spans = isFirst && line.indent > 0 ? [Span(String(repeating: " ", count: indent(of: line)), .text)] : []
        for (slot, run) in place.range.chunked(on: { isMatch($0) ? .match : text.slots[$0] }) {
            spans += ValueText.spans(text.bytes[run], slot).map { slot == .match ? Span($0.text, slot, .bold) : $0 }
        }
        if folded.contains(place.line), place.range.upperBound == line.range.upperBound {
            let hidden = line.children - (text.hasBrackets ? 1 : 0)
            spans.append(Span(" › \(Format.plural(Int64(hidden), "line")) ", .accent))
            let closing = text.bytes[text.lines[place.line + line.children].range]
            if text.hasBrackets { spans += ValueText.spans(closing, .jsonPunctuation) }
        }
        return Row(line: isFirst ? place.line + 1 : nil, spans: spans)
    }

    /// The row that shows a byte, or the folded line that hides it.
    func row(ofOffset offset: Int) -> Int {
        hex?.row(ofOffset: offset) ?? max(0, places.partitioningIndex { $0.range.lowerBound > offset } - 1)
    }

    // MARK: Folding

    var canFold: Bool { text.lines.contains { $0.children > 0 } }

    /// Folds or unfolds the block that begins in a row, or else folds the block around it. Returns the block's row.
    mutating func toggleFold(atRow row: Int) -> Int {
        guard places.indices.contains(row) else { return row }
        let line = places[row].line
        let owner = (0...line).last { text.lines[$0].children > 0 && $0 + text.lines[$0].children >= line }
        guard let owner else { return row }
        folded.formSymmetricDifference([owner])
        layOut()
        return self.row(ofOffset: text.lines[owner].range.lowerBound)
    }

    /// Folds all blocks but the outer brackets, or unfolds all. Returns the new place of a row.
    mutating func toggleAllFolds(keeping row: Int) -> Int {
        guard places.indices.contains(row) else { return row }
        let offset = places[row].range.lowerBound
        folded = folded.isEmpty ? Set(blocks) : []
        layOut()
        return self.row(ofOffset: offset)
    }

    enum Folds { case noBlock, some, all }

    var foldedBlocks: Folds { folded.isEmpty ? .noBlock : folded.isSuperset(of: blocks) ? .all : .some }

    /// A folded block has one row.
    func isFolded(atRow row: Int) -> Bool { places.indices.contains(row) && folded.contains(places[row].line) }

    /// The first lines of the blocks, without that of the whole document.
    private var blocks: [Int] {
        text.lines.indices.dropFirst(text.hasBrackets ? 1 : 0).filter { text.lines[$0].children > 0 }
    }

    /// Keeps the folds of an earlier layout, if its blocks were in the same lines.
    mutating func keepFolds(of old: ValueDocument) {
        guard !old.folded.isEmpty, old.text.lines.elementsEqual(text.lines, by: { $0.children == $1.children }) else {
            return
        }
        folded = old.folded
        layOut()
    }

    // MARK: Search

    /// Letters match in either case unless the text has a capital.
    mutating func search(_ needle: [UInt8]) { matches = TextSearch(needle).ranges(in: hex?.bytes ?? text.bytes) }

    private func isMatch(_ offset: Int) -> Bool {
        let next = matches.partitioningIndex { $0.lowerBound > offset }
        return next > 0 && matches[next - 1].contains(offset)
    }

    /// The line that has a byte, counted from 0. Folds do not change it.
    func line(ofOffset offset: Int) -> Int { text.lines.partitioningIndex { $0.range.lowerBound > offset } - 1 }

    /// Unfolds the blocks around a match, and returns its row.
    mutating func reveal(match: Int) -> Int {
        let offset = matches[match].lowerBound
        let line = line(ofOffset: offset)
        let hiding = folded.filter { $0 < line && line <= $0 + text.lines[$0].children }
        if !hiding.isEmpty {
            folded.subtract(hiding)
            layOut()
        }
        return row(ofOffset: offset)
    }

    // MARK: Versions

    /// The text of each line, without the comma that follows a member of JSON.
    private var lines: [String] {
        text.lines.map { line in
            let bytes = text.bytes[line.range]
            let own = bytes.dropLast(text.hasBrackets && bytes.last == UInt8(ascii: ",") ? 1 : 0)
            return String(repeating: " ", count: line.indent) + String(decoding: own, as: UTF8.self)
        }
    }

    /// The numbers of the lines that this and an earlier document do not share.
    func differences(from old: ValueDocument) -> (new: Set<Int>, old: Set<Int>) {
        let parts = SequenceMatch.differences(old.lines, lines)
        return (Set(parts.flatMap(\.new).map { $0 + 1 }), Set(parts.flatMap(\.old).map { $0 + 1 }))
    }

    // MARK: Kinds of text

    /// An object or an array. A lone number or word is text to a person.
    static func isJSON(_ value: [UInt8], limit: Int) -> Bool {
        value.count <= limit && LooseJSON.begins(value) && JSON.check(value) == nil
    }

    /// A line in rows of at most `width` cells, cut between characters. Blanks are data, so they stay.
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
}
