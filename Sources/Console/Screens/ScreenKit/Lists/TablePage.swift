import QuarterdeckModel
import QuarterdeckWidgets

/// The cells of one row, and the remark that replaces the others.
struct TableLine {
    var cells: [TableCell]
    var remark: [Span]
}

/// The rows of a table that are in sight. A column whose text would be cut gets the room that the others do not use.
struct TablePage<Row> {
    private(set) var columns: [Column<Row>]
    private(set) var lines: [TableLine] = []

    init<Rows>(_ table: Table<Rows>, from first: Int, rows: Int, room: Int) where Rows.Element == Row {
        columns = Column.fit(table.columns, room: room)
        for row in table.rows.dropFirst(first).prefix(max(0, rows)) {
            let remark = table.remark(row)
            let cells = columns.prefix(remark?.column ?? columns.count).map { $0.cell(row) }
            lines.append(TableLine(cells: cells, remark: remark?.text ?? []))
        }
        if columns.count > 1 { shareRoom() }
    }

    private mutating func shareRoom() {
        var spare: [Int] = []
        var cut: [Int] = []
        for index in columns.indices {
            let used = settleCells(in: index)
            if used == nil { cut.append(index) }
            // Two blanks stay between the texts.
            spare.append(max(0, columns[index].width - 1 - max(used ?? .max, columns[index].title.cellWidth)))
        }
        // Names come before the long text of a flexible column.
        for index in cut.filter({ !columns[$0].isFlexible }) + cut.filter({ columns[$0].isFlexible }) {
            let most = columns[index].width + spare.reduce(0, +)
            guard most > columns[index].width else { return }
            let wanted = lines.map { $0.cells.dropFirst(index).first?.width(within: most) ?? 0 }.max() ?? 0
            while columns[index].width < min(wanted, most), let giver = spare.firstIndex(of: spare.max() ?? 0) {
                spare[giver] -= 1
                columns[giver].width -= 1
                columns[index].width += 1
            }
        }
    }

    /// Replaces the texts that depend on the room by their results, where these are whole.
    /// - Returns: the widest cell of a column. nil: a cell is cut.
    private mutating func settleCells(in index: Int) -> Int? {
        let width = columns[index].width
        var widest = 0
        for line in lines.indices where index < lines[line].cells.count {
            if case .fitted(let text) = lines[line].cells[index] {
                let spans = text(width)
                for span in spans where span.text.contains("…" as Character) { return nil }
                if spans.cellWidth > width { return nil }
                if columns[index].side == .left { lines[line].cells[index] = .spans(spans) }
            }
            widest = max(widest, lines[line].cells[index].width(within: width))
        }
        return widest > width ? nil : widest
    }
}

extension TableCell {
    /// The columns that it wants. Only a text that cannot adapt itself exceeds `room`.
    fileprivate func width(within room: Int) -> Int {
        switch self {
        case .spans(let spans): spans.cellWidth
        case .tail(let text, _): text.cellWidth
        case .fitted(let text): text(room).cellWidth
        case .drawing: room
        }
    }
}
