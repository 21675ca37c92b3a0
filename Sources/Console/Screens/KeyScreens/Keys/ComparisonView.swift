import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Draws the differences of a comparison.
struct ComparisonView {
    let screen: KeysScreen
    let comparison: KeyComparison

    func draw(_ canvas: inout Canvas, _ rect: Rect) {
        let facts =
            comparison.isFinished || comparison.counts.sum > 0
            ? Self.spans(comparison.counts)
            : [Span(comparison.preparation ?? "compared \(Format.count(comparison.scanned))…", .warn)]
        let isMarked = !screen.state.marks.isEmpty
        var footer: [Span] = [
            Span(key: "B", isOff: screen.mode == .readOnly),
            Span(isMarked ? " restore \(screen.state.marks.count)  " : " restore  ", .faint),
            Span("x", .key, .bold), Span(" save diff", .faint),
        ]
        if comparison.isPart { footer += [Span("  "), Span("=", .key, .bold), Span(" all keys", .faint)] }
        if !comparison.isFinished {
            footer = [
                Span("compared \(Format.count(comparison.scanned))…  ", .warn), Span("Esc", .key, .bold),
                Span(" stops", .faint),
            ]
        }
        if comparison.counts.sum > Int64(comparison.tree.listed), comparison.isFinished {
            footer.insert(Span("the first \(Format.count(comparison.tree.listed))  ", .warn), at: 0)
        }
        let isPlace = if case .place = comparison.from { true } else { false }
        let room: Int = max(8, (rect.columns - facts.cellWidth - 18) / 2)
        let isAll: Bool = !comparison.isPart && screen.state.access.isAll
        var title: [Span] = [
            Span(isAll ? "All keys" : Format.fittedTail(screen.scope(of: comparison), room), .title, .bold),
            Span(isPlace ? " against " : " since ", .dim),
            Span(Format.fitted(comparison.fromText, isPlace ? room : .max), .warn, .bold),
        ]
        if let own = comparison.tree.flatBelow {
            let names = [comparison.fromText, Format.text(own)].map {
                Format.fittedTail($0, max(8, rect.columns / 2 - 8))
            }
            // In the order of the values in a row.
            title = [Span(names[1], .title, .bold), Span(" vs ", .dim), Span(names[0], .warn, .bold)]
            let keys = [
                ("B", isMarked ? "copy \(screen.state.marks.count)" : "copy"), ("a", "all"), ("d", "diff"),
                ("=", "swap"), ("x", "save"),
            ]
            if comparison.isFinished { footer = keys.flatMap { [Span($0, .key, .bold), Span(" \($1)  ", .faint)] } }
        }
        let none = comparison.tree.listed > 0 ? "no difference passes the filter" : "no difference"
        let progress = comparison.isFinished ? none : comparison.preparation ?? "comparing…"
        let empty = comparison.failure.map { Span($0, .bad) } ?? Span(progress, .dim)
        let cursor = comparison.cursor
        let widths = comparison.tree.rows.dropFirst(cursor.first(of: cursor.visible)).prefix(cursor.visible).map {
            2 * $0.depth + ownName($0.path, isDirectory: false).cellWidth
        }
        let names = KeyCells.nameColumns(widths, in: rect, share: 50)
        let column = Column<DifferenceTree.Row>("", 10, rank: 0, isFlexible: true) { row in
            .drawing { draw(&$0, row, $1, names: names) }
        }
        screen.drawList(
            &canvas, rect, .tree, title: title,
            right: comparison.tree.flatBelow != nil && comparison.isFinished ? [] : facts, keys: footer,
            Table(comparison.failure == nil ? comparison.tree.rows : [], [column], empty: [[empty]]))
    }

    private static func spans(_ counts: DifferenceCounts) -> [Span] {
        var spans: [Span] = []
        if counts.added > 0 { spans.append(Span(" +\(Format.count(counts.added))", .ok)) }
        if counts.changed > 0 { spans.append(Span(" ~\(Format.count(counts.changed))", .warn)) }
        if counts.removed > 0 { spans.append(Span(" −\(Format.count(counts.removed))", .bad)) }
        return spans
    }

    private func draw(_ canvas: inout Canvas, _ row: DifferenceTree.Row, _ place: Rect, names: Int) {
        let x = place.column + min(row.depth * 2, place.columns / 2), end = place.endColumn, y = place.row
        switch row.kind {
        case .directory(let isExpanded, let counts):
            let facts = Self.spans(counts)
            canvas.text(isExpanded ? "▾" : "›", x, y, .ink(.accent))
            canvas.text(
                ownName(row.path, isDirectory: true), x + 2, y, width: end - x - 2 - facts.cellWidth, .ink(.text))
            canvas.spans(facts, end - facts.cellWidth, y)
        case .key(let difference):
            var (mark, slot): (String, Slot) =
                switch difference.kind {
                case .added: ("+", .ok)
                case .changed: ("~", .warn)
                case .removed: ("−", .bad)
                }
            if screen.state.isMarked(row.path) { canvas.text("•", x + 1, y, .ink(.match, .bold)) }
            var text = [difference.old, difference.new].map { $0.map { "v\($0.version)" } ?? "·" }.joined(
                separator: " → ")
            if comparison.tree.flatBelow != nil {
                // The signs say what a copy would do.
                (mark, slot, text) =
                    switch difference.kind {
                    case .added: ("−", .bad, "extra")
                    case .changed: ("~", .warn, "differs")
                    case .removed: ("+", .ok, "missing")
                    }
            }
            canvas.text(mark, x, y, .ink(slot, .bold))
            let start = min(end, max(x + 8, place.column + names))
            let name = Format.fitted(key: ownName(row.path, isDirectory: false), max(1, start - x - 3))
            canvas.text(name, x + 2, y, width: start - x - 3, .ink(slot))
            let change = comparison.values[row.path]?.spans(
                width: end - start, now: screen.now, showsSecrets: screen.console.showsSecrets)
            canvas.summary(change ?? [Span(text, .dim)], start, y, width: end - start)
        }
    }

    /// The part of the path that the row above does not have.
    private func ownName(_ path: Key, isDirectory: Bool) -> String {
        if let own = comparison.tree.flatBelow {
            return KeyNotation.drawn(path.bytes.dropFirst(own.bytes.count))
        }
        guard let separator = comparison.tree.separator, !comparison.tree.isFlat,
            !isDirectory || path != comparison.prefix
        else {
            return Format.text(path)
        }
        let body = isDirectory ? path.bytes.dropLast() : path.bytes[...]
        let own = body[(body.lastIndex(of: separator).map { $0 + 1 } ?? 0)...]
        return KeyNotation.drawn(own) + (isDirectory ? Format.text([separator]) : "")
    }

}
