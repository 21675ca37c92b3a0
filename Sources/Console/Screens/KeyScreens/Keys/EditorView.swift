import QuarterdeckModel
import QuarterdeckWidgets

/// Draws the editor.
struct EditorView {
    let editor: EditorState
    /// False under an overlay.
    var showsCursor = true
    /// In the narrow panel of the value, the facts have the first row, and the cursor's position is left out.
    var isInPlace: Bool = false

    /// The number of rows of text in sight.
    static func rows(in body: Rect) -> Int { max(1, body.rows - 3) }

    /// The width at which lines wrap. It leaves a cell for the cursor after a full row.
    static func columns(in body: Rect, lineCount: Int) -> Int { body.content.columns - gutter(lineCount) - 1 }

    func draw(_ canvas: inout Canvas, _ rect: Rect) {
        let key = Format.fittedTail(Format.text(editor.key), max(10, rect.columns - (isInPlace ? 14 : 50)))
        let title: [Span] = [Span("Edit ", .title, .bold), Span(key, .text, .bold)]
        var inside: Rect = canvas.panel(rect, isFocused: true, title: title, right: isInPlace ? [] : facts)
        if isInPlace { Self.draw(facts, &canvas, inside.takeTop(1)) }
        guard inside.rows > 1 else { return }
        drawText(&canvas, inside, columns: Self.columns(in: rect, lineCount: editor.text.lines.count))
    }

    /// The numbered lines, the status line below them, and the cursor. Costs only the text in sight.
    private func drawText(_ canvas: inout Canvas, _ inside: Rect, columns: Int) {
        let lines = editor.text.lines
        let cursor = editor.text.cursor
        let start = inside.column + Self.gutter(lines.count)
        let rows = LineWrap(lines, columns: columns).rows(from: editor.scroll, count: inside.rows - 1)
        for (index, row) in rows.enumerated() {
            let y = inside.row + index
            canvas.button(Self.cells(inside.column, y, in: inside), Self.button(row.start))
            // The top row names its line, even if the line begins above it.
            if row.characters.lowerBound == 0 || index == 0 {
                let style: Style = .ink(row.line == cursor.line ? .dim : .faint)
                canvas.textRight(String(row.line + 1), endingAt: start - 1, y, style)
            }
            if row.characters.lowerBound > 0 { canvas.text("…", start - 1, y, .ink(.faint)) }
            drawRow(&canvas, row, Self.cells(start, y, in: inside))
        }
        let end = TextEditor.Place(line: lines.count - 1, column: lines[lines.count - 1].count)
        for y in inside.row + rows.count..<inside.endRow - 1 {
            canvas.button(Self.cells(inside.column, y, in: inside), Self.button(end))
            canvas.text("~", start - 2, y, .ink(.faint))
        }
        if let search = editor.search { return drawSearch(&canvas, search, inside) }
        if isInPlace { return Self.draw(status, &canvas, Self.cells(inside.column, inside.endRow - 1, in: inside)) }
        canvas.spans(status, inside.column, inside.endRow - 1, width: inside.columns - 18)
        canvas.textRight("line \(cursor.line + 1), column \(cursor.column + 1)", endingAt: inside.endColumn, inside.endRow - 1, .ink(.faint))
    }

    /// Leaves out the last facts if they do not fit.
    private static func draw(_ facts: [Span], _ canvas: inout Canvas, _ row: Rect) {
        var facts: [Span] = facts
        while facts.count > 1, facts.cellWidth > row.columns { facts.removeLast() }
        canvas.spans(facts, row.column, row.row, width: row.columns)
    }

    private func drawRow(_ canvas: inout Canvas, _ row: LineWrap.Row, _ area: Rect) {
        let line = editor.text.lines[row.line]
        let isMarker = editor.markers?.isMarker(line) ?? false
        var x = area.column
        for column in row.characters.lowerBound...row.lastColumn {
            let place = TextEditor.Place(line: row.line, column: column)
            canvas.button(Self.cells(x, area.row, in: area), Self.button(place))
            if place == editor.text.cursor, showsCursor { canvas.grid.cursor = Position(column: x, row: area.row) }
            guard column < line.count else { break }
            let (text, look) = ValueText.look(line[column])
            let slot = look == .plain ? Self.editorSlot(line[column]) : look == .tab ? .faint : .change
            let isFound = editor.search?.found?.contains(place) ?? false
            let style: Style = isMarker ? .ink(.warn, .bold) : isFound ? .ink(.match, [.bold, .underline]) : .ink(slot)
            x += canvas.text(text, x, area.row, width: area.endColumn - 1 - x, style)
        }
    }

    /// From a column to the right edge. The button of each character hides those before it.
    private static func cells(_ x: Int, _ y: Int, in area: Rect) -> Rect {
        Rect(column: x, row: y, columns: area.endColumn - x, rows: 1)
    }

    private func drawSearch(_ canvas: inout Canvas, _ search: EditorSearch, _ inside: Rect) {
        let count = search.matches.count, row = inside.endRow - 1
        var facts = search.field.isEmpty ? [] : [Span("no match", .warn)]
        if count > 0 { facts = [Span("\(Format.count(search.index + 1)) of \(Format.count(count))", .dim)] }
        if count > 0, inside.columns >= 60 {
            facts += [Span("  ↓ ↑", .key, .bold), Span(" next, previous  ", .dim), Span("↵", .key, .bold), Span(" edit here", .dim)]
        }
        canvas.spans(facts, inside.endColumn - facts.cellWidth, row)
        canvas.text("/", inside.column, row, .ink(.accent, .bold))
        if showsCursor { canvas.field(search.field, inside.column + 1, row, width: inside.columns - facts.cellWidth - 2) }
    }

    private static func button(_ place: TextEditor.Place) -> Button {
        KeysScreen.button { $0.edit { $0.moveCursor(to: place) } }
    }

    private static func gutter(_ lineCount: Int) -> Int { max(2, String(lineCount).utf8.count) + 2 }

    private static func editorSlot(_ character: Character) -> Slot {
        "{}[],:\"".contains(character) ? .jsonPunctuation : character.isNumber ? .jsonNumber : .text
    }

    /// The revision that was edited, and the changes of the key since then.
    private var facts: [Span] {
        var facts: [Span] = []
        let base = editor.base.map { "rev \(Format.count($0.summary.modRevision))" }
        if let change = editor.change, editor.savingRequest == nil {
            let now = Format.count(change.summary.modRevision)
            let news =
                change.isDelete
                ? "deleted since, at rev \(now)"
                : base.map { "changed since: \($0) → \(now)" } ?? "created since, at rev \(now)"
            facts.append(Span(news, .warn, .bold))
        } else {
            facts.append(Span(base.map { "based on " + $0 } ?? "new key", .dim))
        }
        let lease: String = isInPlace ? "" : Format.hex(editor.lease) + " "
        if editor.lease != 0 { facts.append(Span(" · lease \(lease)stays", .learner)) }
        if editor.savingRequest != nil { facts.append(Span(editor.mayBeWritten ? " · no answer: may be written" : " · writing…", .warn)) }
        if isInPlace, editor.mayBeWritten { return [Span("no answer: may be written", .warn)] }
        if editor.savingRequest == nil, editor.isModified { facts.append(Span(" · modified", .change)) }
        return facts
    }

    private var status: [Span] {
        let ends = editor.text.lineEnd == .crlf ? [Span(" · CRLF", .dim)] : []
        guard let verdict = editor.verdict, verdict.state == editor.text.state else {
            // A large text is checked in a pause of typing.
            return [Span("…", .faint)] + ends
        }
        let size = verdict.size.map { [Span(" · \(Format.plural(Int64($0), "byte"))", .dim)] } ?? []
        let layout = editor.spacing.map { [Span(" · saving keeps " + ($0.isOneLine ? "it on one line" : "the original spacing"), .dim)] } ?? []
        switch verdict.kind {
        case .text: return [Span("text", .dim)] + size + ends
        case .json: return [Span("valid json", .ok)] + size + ends + layout
        case .brokenJSON(let message, let line): return [Span("not valid json: \(message), line \(line)", .warn)] + size + ends
        case .yaml(.valid): return [Span("valid yaml", .ok)] + size + ends
        case .yaml(.tooLarge): return [Span("yaml, too large to check while typing", .dim)] + size + ends
        // The line comes first, since libyaml's long messages may be cut.
        case .yaml(.broken(let message, let line)): return [Span("not valid yaml, line \(line): \(message)", .warn)]
        case .yaml(.text(let message, let line)): return [Span("text · as yaml, line \(line): \(message)", .dim)]
        case .hex: return [Span("hex · \(Format.bytes(verdict.size ?? 0))", .dim)]
        case .incompleteHex: return [Span("hex digits are not complete", .warn)]
        case .object(let object): return [Span("valid \(object.kind)", .ok), Span(" · \(object.apiVersion) · stored as \(object.encoding.rawValue)", .dim)] + size
        case .brokenObject(let message), .undecided(let message): return [Span(message, .warn)]
        }
    }
}
