@testable import QuarterdeckWidgets

/// Checks that room follows content, and that all content is in whole frames. It reads the finished cells, so it
/// shares no rule with the layouts.
struct RoomAudit {
    private(set) var faults: [String] = []

    /// So many blanks separate two columns.
    private static let gapColumns = 3
    /// Less free room would show too little to count.
    private static let least = Size(columns: 4, rows: 3)
    /// An ellipsis after one of these stands for a wait, a range or a list, and not for a cut.
    private static let phrases = ["ing", "metrics", "nodes", "defragment", " "]

    init(_ audit: DrawingAudit) {
        if let grid = audit.body {
            if audit.hasFrames { checkFrames(audit.panels, grid) }
            let panels: [Rect] = audit.panels.map(\.content)
            for panel in panels {
                checkColumns(of: panel, grid)
                guard audit.shortLists.contains(where: { !$0.intersection(panel).isEmpty }) else { continue }
                checkRows(around: panel, among: panels, grid)
            }
        }
        for (text, row, grid) in audit.omissions { omitted(text, from: row, grid) }
    }

    /// - Parameter row: the place from which it was left out.
    private mutating func omitted(_ text: String, from row: Rect, _ grid: CellGrid) {
        guard Self.blankRuns(in: row, grid).contains(where: { $0 >= text.cellWidth + 2 * Self.gapColumns }) else {
            return
        }
        faults.append("\"\(text)\" is left out beside free room: \(grid.text(row: row.row))")
    }

    private mutating func checkFrames(_ panels: [Rect], _ grid: CellGrid) {
        let corners: Set<UInt32> = Set((FrameLines.light.corners + FrameLines.heavy.corners).map(\.value))
        for (index, panel) in panels.enumerated() {
            let ends: [UInt32] = [panel.row, panel.endRow - 1].flatMap { row in
                [grid[panel.column, row].scalar, grid[panel.endColumn - 1, row].scalar]
            }
            let isApart: Bool = panels[..<index].allSatisfy { $0.intersection(panel).isEmpty }
            let hasSides: Bool = (panel.row..<panel.endRow).allSatisfy { row in
                grid[panel.column, row].scalar != 0x20 && grid[panel.endColumn - 1, row].scalar != 0x20
            }
            if isApart, hasSides, corners.isSuperset(of: ends) { continue }
            faults.append("a frame is broken: \(grid.text(row: panel.row, from: panel.column, to: panel.endColumn))")
        }
        for row in 0..<grid.size.rows {
            let isStray: Bool = (0..<grid.size.columns).contains { column in
                grid[column, row].scalar != 0x20 && !panels.contains { $0.contains(Position(column: column, row: row)) }
            }
            if isStray { faults.append("text is outside of the panels: \(grid.text(row: row))") }
        }
    }

    private mutating func checkColumns(of panel: Rect, _ grid: CellGrid) {
        let cut = Self.lines(of: panel, grid).first { line in
            line.split(separator: "…", omittingEmptySubsequences: false).dropLast().contains { before in
                !Self.phrases.contains(where: before.hasSuffix)
            }
        }
        guard let cut else { return }
        let free = Self.blankRuns(in: panel, grid).reduce(0) { $0 + max(0, $1 - Self.gapColumns) }
        if free >= Self.least.columns { faults.append("text is cut beside \(free) free columns: \(cut)") }
    }

    /// The panels above one, or below it, can give it the rows that all of them leave blank.
    private mutating func checkRows(around panel: Rect, among panels: [Rect], _ grid: CellGrid) {
        let stacked = panels.filter { $0.column < panel.endColumn && panel.column < $0.endColumn }
        // Two contents have a last row and a title between them.
        for side in [stacked.filter { $0.endRow + 2 == panel.row }, stacked.filter { panel.endRow + 2 == $0.row }] {
            let blank = side.map { Self.lines(of: $0, grid).reversed().prefix { $0.allSatisfy { $0 == " " } }.count }
            guard let rows = blank.min(), rows >= Self.least.rows else { continue }
            let title = grid.text(row: panel.row - 1, from: panel.column, to: min(panel.endColumn, panel.column + 30))
            faults.append("\"\(title)\" lacks rows beside \(rows) blank ones")
        }
    }

    private static func lines(of rect: Rect, _ grid: CellGrid) -> [String] {
        (rect.row..<rect.endRow).map { grid.text(row: $0, from: rect.column, to: rect.endColumn) }
    }

    /// The widths of the runs of columns that are blank in every row.
    private static func blankRuns(in rect: Rect, _ grid: CellGrid) -> [Int] {
        (rect.column..<rect.endColumn).split { column in
            (rect.row..<rect.endRow).contains { grid[column, $0].scalar != 0x20 }
        }.map(\.count)
    }
}

extension DrawingAudit {
    var room: RoomAudit { RoomAudit(self) }
}
