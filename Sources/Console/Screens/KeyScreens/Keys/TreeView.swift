import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Draws the tree of all keys, or the rows of a filtered one.
struct TreeView {
    let screen: KeysScreen
    let cells: KeyCells
    let tree: KeyTree
    /// The first rows, which the title stands for.
    let titleRows: Int

    func draw(_ canvas: inout Canvas, _ rect: Rect) {
        var facts: [Span] = []
        if let count = screen.keyCount { facts.append(Span(Format.plural(count, "key"), .dim)) }
        let loader = screen.state.loader
        if screen.state.fillsIndex, !loader.index.isComplete, loader.index.keys.count < loader.keyCount {
            let percent = 100 * Int64(loader.index.keys.count) / loader.keyCount
            facts.append(Span((facts.isEmpty ? "" : " · ") + "\(percent) % read", .faint))
        }
        if !screen.state.marks.isEmpty { facts = [Span("\(screen.state.marks.count) marked", .match)] }
        let hasTitleRow = screen.state.cursor.titleRows > 0
        var title = [Span("Keys", .title, .bold)]
        if hasTitleRow {
            title.append(Span(" " + name(tree[0]), .title, .bold).with(screen.button(forRow: 0, in: .tree)))
        }
        if let past = screen.state.past { title.append(Span(" at rev \(Format.count(past.revision))", .title)) }
        if screen.state.isFlat {
            title.append(Span(" · flat", .dim))
        } else if screen.state.separator != UInt8(ascii: "/") {
            title.append(Span(" · tree \(screen.separatorText)", .dim))
        }
        var (rows, empty) = (tree[...], screen.emptyTreeLines)
        if rows.count == 1, rows[0].isGap {
            let isConnected = screen.hasClusterData && screen.cluster.connection == .connected
            let waiting = [[Span(isConnected ? "loading…" : screen.connectionText, .dim)]]
            (rows, empty) = (tree[..<0], screen.state.loader.failure.map(screen.failureLines) ?? waiting)
        }
        let cursor = screen.state.cursor
        let visible = Array(rows.dropFirst(cursor.first(of: cursor.visible)).prefix(cursor.visible))
        let (column, listed) = (column(for: visible, in: rect), visible.compactMap(\.summary))
        var keys = screen.slider(room: rect.columns - 8) ?? cells.secretKeys(among: listed)
        if keys.isEmpty, case .tree(formerSearch: _?) = screen.state.listing {
            keys = [Span("Esc", .key, .bold), Span(" results", .faint)]
        }
        let inside = screen.drawList(
            &canvas, rect, .tree, title: title, right: facts, keys: keys, Table(rows, [column], empty: empty))
        guard !rows.isEmpty, !inside.isEmpty else { return }
        if hasTitleRow, screen.state.selection == 0 {
            let isFocused = screen.panel == .tree
            canvas.background(
                Rect(column: rect.column, row: rect.row, columns: Rect.marginColumns + title.cellWidth + 1, rows: 1),
                .select)
            if isFocused { canvas.text("▸", rect.column, rect.row, .ink(.accent).on(.select)) }
        }
        let area = screen.listPart(of: .tree, inside)
        let first = screen.state.cursor.first(of: area.rows)
        if area.row > inside.row, first > titleRows, first < tree.count {
            let top = Rect(column: inside.column, row: inside.row, columns: inside.columns, rows: 1)
            drawParent(&canvas, of: first, top, names: nameColumns(for: visible, in: rect))
        }
        // Rows that changed in the last minute have a mark in the margin. The rows of an open directory have their own.
        for (line, row) in rows.dropFirst(first).prefix(area.rows).enumerated() {
            if case .directory(isExpanded: true, _) = row.kind { continue }
            guard let slot = cells.changeSlot(row) else { continue }
            canvas.text(
                "▎", area.column - 1, area.row + line,
                first + line == screen.state.selection ? .ink(slot).on(.select) : .ink(slot))
        }
    }

    /// Draws the directory of the first row in sight, at its own depth and with its whole path. A row at the top level
    /// has its parent in the title, or has none, so the row before it takes this place.
    private func drawParent(_ canvas: inout Canvas, of first: Int, _ place: Rect, names: Int) {
        let child = tree[first]
        let path = tree.directories(around: child.path).last { !child.isDirectory || $0 != child.path }
        let parent = path.flatMap(tree.row(of:)).flatMap { (titleRows..<first).contains($0) ? $0 : nil }
        let index = parent ?? first - 1
        canvas.button(place, screen.button(forRow: index, in: .tree))
        draw(&canvas, tree[index], place, names: names, isParent: parent != nil)
        if !tree[index].isOpen, let slot = cells.changeSlot(tree[index]) {
            canvas.text("▎", place.column - 1, place.row, .ink(slot))
        }
    }

    func column(for visible: [KeyRow], in rect: Rect) -> Column<KeyRow> {
        let names = nameColumns(for: visible, in: rect)
        return Column("", 10, rank: 0, isFlexible: true) { row in .drawing { draw(&$0, row, $1, names: names) } }
    }

    private func nameColumns(for visible: [KeyRow], in rect: Rect) -> Int {
        let widths = visible.map { $0.summary == nil ? 0 : indent($0) + name($0).cellWidth }
        return KeyCells.nameColumns(widths, in: rect, share: 66)
    }

    private func indent(_ row: KeyRow) -> Int { 2 * max(0, row.depth - titleRows) }

    private func draw(_ canvas: inout Canvas, _ row: KeyRow, _ place: Rect, names: Int, isParent: Bool = false) {
        let x = place.column + min(indent(row), place.columns / 2), y = place.row, end = place.endColumn
        let isWide = place.columns >= KeyCells.wideTree
        switch row.kind {
        case .directory(let isExpanded, let count):
            let more = screen.state.search?.results.hasAll(below: row.path) == false ? "+" : ""
            let facts =
                (isWide ? [cells.ageSpan(row)] : []) + [
                    Span(" " + (count.map { Format.count($0) + more } ?? "…").leftPadded(isWide ? 6 : 0), .dim)
                ]
            let width = end - x - 2 - facts.cellWidth
            canvas.text(isExpanded ? "▾" : "›", x, y, .ink(.accent))
            let isMarked = !isExpanded && screen.state.hasMark(row)
            if isMarked { canvas.text("•", x + 1, y, .ink(.match, .bold)) }
            if isParent {
                canvas.text(Format.fittedTail(Format.text(row.path), width), x + 2, y, .ink(.title))
            } else {
                canvas.text(Format.fittedMiddle(name(row), width), x + 2, y, .ink(isMarked ? .match : .text))
            }
            canvas.spans(facts, end - facts.cellWidth, y)
        case .key(let summary):
            // The name has priority: the size is left out first, then the version.
            let text = name(row)
            var facts = cells.keyFacts(summary, row, columns: place.columns)
            while facts.count > 1, end - x - 2 - facts.cellWidth < text.cellWidth {
                facts.remove(at: max(0, facts.count - 2))
            }
            let width = end - x - 2 - facts.cellWidth
            let isMarked = screen.state.isMarked(summary.key)
            if isMarked { canvas.text("•", x, y, .ink(.match, .bold)) }
            cells.drawDoubt(&canvas, about: summary, isMarked ? x + 1 : x, y)
            let used = canvas.text(Format.fittedMiddle(text, width), x + 2, y, .ink(isMarked ? .match : .text))
            cells.drawListedValue(&canvas, summary, place, names: names, used: x + 2 + used, end: end - facts.cellWidth)
            canvas.spans(facts, end - facts.cellWidth, y)
            if isMarked {
                canvas.background(Rect(column: place.column - 1, row: y, columns: place.columns + 2, rows: 1), .mark)
            }
        case .gap:
            let failure = screen.state.loader.failure
            canvas.text(
                failure.map { "! \($0) · ↵ again" } ?? "loading…", x + 2, y, width: end - x - 2,
                .ink(failure == nil ? .faint : .bad))
        }
    }

    private func name(_ row: KeyRow) -> String {
        // The whole path, because a user who may read only some directories needs to know where they are.
        if row.depth == 0, !tree.tops.isEmpty { return Format.text(row.path) }
        guard let separator = tree.separator else { return Format.text(row.path) }
        let body = row.isDirectory ? row.path.bytes.dropLast() : row.path.bytes[...]
        let cut = body.lastIndex(of: separator)
        let own = body[(cut.map { $0 + 1 } ?? 0)...]
        // The separator is drawn apart, so that a blank at the end of the name is visible.
        if row.isDirectory { return KeyNotation.drawn(own) + Format.text([separator]) }
        return own.isEmpty && cut != nil ? "(same name as the directory)" : KeyNotation.drawn(own)
    }
}

extension KeysState {
    /// Once the tree has scrolled, its first row names the directory of the rows below it.
    func hasParentRow(in inside: Rect) -> Bool {
        showsTree && tree.separator != nil && cursor.top > cursor.titleRows && inside.rows >= 4
    }
}
