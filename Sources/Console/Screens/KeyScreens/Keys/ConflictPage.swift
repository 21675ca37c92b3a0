import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Another client changed the key while it was edited. The page offers three ways out.
struct ConflictPage: Overlay {
    /// The present value. nil: the key was deleted.
    var theirs: KeyValue?
    var merge: ThreeWayMerge
    private(set) var cursor = ListCursor()

    /// - Parameter base: empty if the key is new.
    init(base: [UInt8], mine: [UInt8], theirs: KeyValue?) {
        self.theirs = theirs
        merge = ConflictPage.merge(base: base, mine: mine, theirs: theirs?.value ?? [])
        cursor.resize(to: 3)
    }

    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        let choice: Int
        switch key.code {
        case .escape: return false
        case .character("m"): choice = 0
        case .character("t"): choice = 1
        case .character("o"): choice = 2
        case .enter: choice = cursor.selection
        default:
            cursor.move(key)
            return true
        }
        KeysScreen.act(in: &model) { [self] in $0.resolve(choice, self) }
        return false
    }

    func draw(_ canvas: inout Canvas, _ model: Model) {
        let layout = ScreenLayout(model.size)
        canvas.within(layout.window) { canvas in KeysScreen.seen(in: model).drawConflict(self, &canvas, layout.body) }
    }

    /// JSON is merged with a line for each member, even if it is stored on one line.
    static func merge(base: [UInt8], mine: [UInt8], theirs: [UInt8]) -> ThreeWayMerge {
        if let merge = StoredObject.merge(base: base, mine: mine, theirs: theirs) { return merge }
        func lines(_ bytes: [UInt8], _ asJSON: Bool) -> [String] {
            let text = asJSON ? (try? JSON.formatted(bytes)) ?? "" : String(decoding: bytes, as: UTF8.self)
            return text.unicodeScalars.split(separator: "\n", omittingEmptySubsequences: false).map { String($0) }
        }
        let asJSON = ValueDocument.isJSON(mine) && ValueDocument.isJSON(theirs) && (base.isEmpty || ValueDocument.isJSON(base))
        var merge = ThreeWayMerge(base: base.isEmpty ? [] : lines(base, asJSON), mine: lines(mine, asJSON), theirs: lines(theirs, asJSON))
        merge.isLaidOut = asJSON
        return merge
    }
}

extension KeysScreen {
    func drawConflict(_ page: ConflictPage, _ canvas: inout Canvas, _ body: Rect) {
        let rows = conflictRows, rect = Rect(column: body.column, row: body.endRow - rows, columns: body.columns, rows: rows)
        let now = page.theirs.map { "refused: now rev \(Format.count($0.summary.modRevision))" } ?? "refused: it was deleted"
        let inside = canvas.panel(rect, title: [Span("Changed while you were editing", .warn, .bold)], right: [Span(now, .warn)])
        guard inside.rows > 6 else { return }
        func trimmed(_ line: String) -> String { ValueText.plain(line.drop { $0 == " " }.utf8) }
        func removed(_ diff: [LineDiff.Line]) -> [String] { diff.compactMap { if case .removed(let line) = $0 { trimmed(line) } else { nil } } }
        /// The lines that one side added, or else those that it removed.
        func changes(_ diff: [LineDiff.Line]) -> [(String, Slot)] {
            let added = diff.compactMap { if case .added(let line) = $0 { trimmed(line) } else { nil } }
            return added.isEmpty ? removed(diff).map { ("- " + $0, .delete) } : added.map { ("+ " + $0, .add) }
        }
        let mine = LineDiff.diff(page.merge.base, page.merge.mine), theirs = LineDiff.diff(page.merge.base, page.merge.theirs)
        var seen: Set<String> = []
        let gone = (removed(mine) + removed(theirs)).filter { seen.insert($0).inserted }
        let base = state.editor?.base.map { Format.count($0.summary.modRevision) } ?? "none", other = page.theirs.map { Format.count($0.summary.modRevision) } ?? "deleted"
        let columns: [(head: String, lines: [(String, Slot)])] = [("BASE \(base)", gone.map { ($0, .text) }), ("YOURS", changes(mine)), ("THEIRS \(other)", changes(theirs))]
        let third = (inside.columns - 2) / 3, room = max(1, inside.rows - 7)
        for (index, column) in columns.enumerated() {
            let x = inside.column + index * (third + 2)
            canvas.text(column.head, x, inside.row, width: third, .ink(.dim, .bold))
            for (line, item) in column.lines.prefix(room).enumerated() { canvas.text(item.0, x, inside.row + 1 + line, width: third, .ink(item.1)) }
            if index > 0 { for row in inside.row...inside.row + room { canvas.glyph("│", x - 2, row, .ink(.border)) } }
        }
        let foot = inside.endRow - 5
        let conflicts = page.merge.conflicts, clean = page.merge.clean
        let verdict =
            page.theirs == nil
            ? "The key is gone: keeping mine creates it again."
            : "\(conflicts == 0 ? "No conflict" : Format.plural(Int64(conflicts), "conflict")), \(Format.plural(Int64(clean), "change")) of theirs merge\(clean == 1 ? "s" : "") cleanly."
        canvas.text(verdict, inside.column, foot, width: inside.columns, .ink(.text))
        let choices: [(String, String)] = [
            ("m", conflicts == 0 ? "merge: take both, review, save on theirs" : "merge: keep mine where both changed, theirs elsewhere; review, then ^S"),
            ("t", "take theirs and drop my edit"),
            ("o", "overwrite theirs with mine (asks again)"),
            ("Esc", "back to the editor; nothing has been written"),
        ]
        for (index, choice) in choices.enumerated() {
            canvas.spans(
                [Span(index == page.cursor.selection ? "▸ " : "  ", .accent), Span(choice.0.padded(4), .key, .bold), Span(choice.1, .text)], inside.column, foot + 1 + index,
                width: inside.columns)
        }
    }
}
