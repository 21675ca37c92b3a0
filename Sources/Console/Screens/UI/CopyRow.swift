import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension Model {
    /// At this width, tables have all their columns and seldom shorten a cell.
    private static let copiedColumns = 400

    /// Copies the selected row as a wide window shows it, or the visible lines of a page.
    mutating func copyRow() {
        var wide = self
        wide.resize(to: Size(columns: Self.copiedColumns, rows: max(36, size.rows)))
        (wide.isEnlarged, wide.console.toast) = (true, nil)
        wide.settle()
        let place = wide.seenScreen.list(wide.panel)?.selectedPlace ?? .empty
        let grid = drawing(of: wide)
        let lines = (place.row..<place.endRow).map { row in
            let text = grid.text(row: row, from: place.column, to: place.endColumn)
            return text.split(separator: "  ").map { String($0).trimmed }.filter { !$0.isEmpty }.joined(separator: "  ")
        }
        let text = lines.filter { !$0.isEmpty }.joined(separator: "\n")
        if text.isEmpty { say("no row is selected", .warn) } else { send(.copy(text, named: "the row")) }
    }
}
