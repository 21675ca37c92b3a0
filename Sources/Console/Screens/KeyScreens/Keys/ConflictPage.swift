import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Another client changed the key while it was edited. The page offers three ways out.
struct ConflictPage: Overlay {
    /// The present value. nil: the key was deleted.
    var theirs: KeyValue?
    /// nil: the values cannot be merged.
    var merge: ValueMerge?
    /// The lines that each side changed.
    var myChanges: [LineDiff.Line]
    var theirChanges: [LineDiff.Line]
    private(set) var cursor = ListCursor()

    static let cannotMerge = "these values cannot be merged: one is binary, or of another kind"

    /// - Parameter base: empty if the key is new.
    init(base: [UInt8], mine: [UInt8], theirs: KeyValue?) {
        self.theirs = theirs
        merge = theirs.flatMap { ValueMerge(base: base, mine: mine, theirs: $0.value) }
        let old = base.isEmpty ? [] : Self.lines(base)
        myChanges = LineDiff.diff(old, Self.lines(mine))
        theirChanges = LineDiff.diff(old, Self.lines(theirs?.value ?? []))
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

    private static func lines(_ value: [UInt8]) -> [String] {
        StoredObject.editable(value).map { LineDiff.rawLines(Array($0.yaml.text.utf8)) } ?? LineDiff.lines(value)
    }

    var verdict: String {
        if theirs == nil { return "The key is gone: keeping mine creates it again." }
        guard let merge else { return "No merge is possible: one value is binary, or of another kind." }
        let conflicts = merge.conflicts == 0 ? "No conflict" : Format.plural(Int64(merge.conflicts), "conflict")
        let clean = Format.plural(Int64(merge.cleanChanges), "change")
        return "\(conflicts), \(clean) of theirs merge\(merge.cleanChanges == 1 ? "s" : "") cleanly."
    }

    var mergeChoice: String {
        if theirs == nil { return "keep my text; ^S creates the key again" }
        guard let merge else { return "merge: not possible" }
        return merge.conflicts == 0
            ? "merge: take both, review, save on theirs" : "merge: take both, decide each conflict in the editor"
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
        let (mine, theirs) = (page.myChanges, page.theirChanges)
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
        canvas.text(page.verdict, inside.column, foot, width: inside.columns, .ink(.text))
        let choices: [(String, String)] = [
            ("m", page.mergeChoice),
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
