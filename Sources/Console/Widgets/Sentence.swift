import QuarterdeckModel

/// The first lines of every screen: how the cluster is, or its clients.
package struct Sentence: Hashable, Sendable {
    package enum Tone: Hashable, Sendable { case good, neutral, warning, bad }

    package struct Line: Hashable, Sendable {
        package var tone: Tone
        /// The same from the longest to the shortest text. The first one that fits is shown.
        package var texts: [String]
        /// Says how to dismiss the line, and is never left out. The button of its last span takes the whole row.
        package var hint: [Span] = []

        package init(tone: Tone, texts: [String]) {
            self.tone = tone
            self.texts = texts
        }

        /// A narrow window has only the key.
        fileprivate func shownHint(in columns: Int) -> [Span] { columns < 50 ? Array(hint.prefix(1)) : hint }

        /// The columns that are left for the text.
        fileprivate func room(in columns: Int) -> Int {
            columns - (hint.isEmpty ? 0 : shownHint(in: columns).cellWidth + 2)
        }
    }

    package var line: Line
    /// At the end of the line, where it has room: the same from the longest to the shortest.
    package var facts: [[Span]] = []
    /// The next problem, or more about the same. It is quiet unless it has a tone.
    package var next: Line?
    /// A second row without other text has the first of these that fits.
    package var offers: [[Span]] = []

    package init(line: Line, facts: [[Span]] = [], next: Line? = nil) {
        self.line = line
        self.facts = facts
        self.next = next
    }

    package var tone: Tone { line.tone }

    /// It has a second line, or its first one is too long for a screen of that width.
    package func needsTwoRows(columns: Int) -> Bool {
        next != nil || !line.texts.contains { $0.cellWidth <= line.room(in: columns - 2 * Rect.marginColumns) }
    }
}

extension Sentence {
    package init(_ tone: Tone, _ texts: String..., facts: [[Span]] = [], next: Line? = nil) { (line, self.facts, self.next) = (Line(tone: tone, texts: texts), facts, next) }
}

extension Sentence.Tone {
    fileprivate var look: (mark: Span, slot: Slot) {
        switch self {
        case .good: (Span("✓", .ok, .bold), .title)
        case .neutral: (Span(" "), .title)
        case .warning: (Span("!", .warn, .bold), .warn)
        case .bad: (Span("✕", .bad, .bold), .bad)
        }
    }
}

extension Canvas {
    /// - Returns: the place of the line's text.
    private mutating func drawHint(of line: Sentence.Line, _ rect: Rect, _ row: Int) -> Rect {
        let place: Rect = rect.inset(columns: Rect.marginColumns, rows: 0)
        if let click = line.hint.last?.button { button(Rect(column: rect.column, row: row, columns: rect.columns, rows: 1), click) }
        let hint: [Span] = line.shownHint(in: place.columns)
        spans(hint, place.endColumn - hint.cellWidth, row)
        return Rect(column: place.column, row: row, columns: line.room(in: place.columns), rows: 1)
    }

    /// - Parameter rect: one row, or two. A text that is too long for the first one is continued in the second.
    package mutating func sentence(_ sentence: Sentence, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let place = drawHint(of: sentence.line, rect, rect.row), line = sentence.line, style = Style.ink(line.tone.look.slot, .bold)
        let fitting = line.texts.first { $0.cellWidth <= place.columns }
        // Two rows have room for the remedy, which is often at the end.
        let long = line.texts.first { Format.wrapped($0, place.columns).count <= rect.rows } ?? line.texts.last ?? ""
        spans([line.tone.look.mark], rect.column, rect.row)
        var rest = fitting == nil && rect.rows > 1 ? Format.wrapped(long, place.columns) : []
        let text = fitting ?? (rest.isEmpty ? Format.fitted(long, place.columns) : rest.removeFirst())
        let used = self.text(text, place.column, rect.row, style)
        if let facts = sentence.facts.first(where: { used + 3 + $0.cellWidth <= place.columns }) { spans(facts, place.endColumn - facts.cellWidth, rect.row) }
        guard rect.rows > 1 else { return }
        if !rest.isEmpty {
            self.text(rest.joined(separator: " "), place.column, rect.row + 1, width: place.columns, style)
        } else if let next = sentence.next {
            let place = drawHint(of: next, rect, rect.row + 1)
            let look = next.tone.look, text = next.texts.first { $0.cellWidth <= place.columns } ?? next.texts.last ?? ""
            spans([look.mark], rect.column, rect.row + 1)
            self.text(text, place.column, rect.row + 1, width: place.columns, .ink(next.tone == .neutral ? .dim : look.slot))
        } else if let offers = sentence.offers.first(where: { $0.cellWidth <= place.columns }) {
            spans(offers, place.column, rect.row + 1)
        }
    }
}
