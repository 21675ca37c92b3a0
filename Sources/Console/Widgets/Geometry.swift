public struct Size: Hashable, Sendable {
    public var columns: Int
    public var rows: Int

    public init(columns: Int, rows: Int) {
        self.columns = columns
        self.rows = rows
    }
}

/// A cell of the screen; (0, 0) is the top left one.
public struct Position: Hashable, Sendable {
    public var column: Int
    public var row: Int

    public init(column: Int, row: Int) {
        self.column = column
        self.row = row
    }
}

/// A rectangle of cells. An empty one (no columns or no rows) is legal: drawing into it does nothing.
public struct Rect: Hashable, Sendable {
    public var column: Int
    public var row: Int
    public var columns: Int
    public var rows: Int

    public init(column: Int, row: Int, columns: Int, rows: Int) {
        self.column = column
        self.row = row
        self.columns = max(0, columns)
        self.rows = max(0, rows)
    }

    public static let empty = Rect(column: 0, row: 0, columns: 0, rows: 0)

    public var endColumn: Int { column + columns }
    public var endRow: Int { row + rows }
    public var isEmpty: Bool { columns == 0 || rows == 0 }

    public func contains(_ position: Position) -> Bool {
        position.column >= column && position.column < endColumn && position.row >= row && position.row < endRow
    }

    public func intersection(_ other: Rect) -> Rect {
        let left = max(column, other.column), top = max(row, other.row)
        return Rect(column: left, row: top,
                    columns: min(endColumn, other.endColumn) - left, rows: min(endRow, other.endRow) - top)
    }

    public func inset(columns dx: Int = 1, rows dy: Int = 1) -> Rect {
        Rect(column: column + dx, row: row + dy, columns: columns - 2 * dx, rows: rows - 2 * dy)
    }

    /// Columns 1 and 2 of every panel are for marks: the selected row, a state, a change.
    package static let marginColumns = 2

    /// The part of a panel that has its content. The title is above it, a blank row below, and a margin on each side.
    package var content: Rect { inset(columns: Rect.marginColumns, rows: 1) }

    /// Cuts `count` rows off the top and returns them.
    package mutating func takeTop(_ count: Int) -> Rect {
        let n = min(max(0, count), rows)
        defer { row += n; rows -= n }
        return Rect(column: column, row: row, columns: columns, rows: n)
    }

    /// Cuts off the upper of two panels. It has its `usual` rows, unless one of the two lacks rows that the other would
    /// leave blank. A rest that is too low for a panel goes with it.
    /// - Parameters:
    ///   - wanted: the rows that its content fills, with its title and last row.
    ///   - below: the same for the rest. A stream fills any number.
    package mutating func takeTop(_ usual: Int, wanted: Int, below: Int = .max / 2) -> Rect {
        let left = rows - max(below, Rect.leastPanelRows)
        let count = max(Rect.leastPanelRows, min(max(usual, min(wanted, left)), max(wanted, left)))
        return takeTop(rows - count < Rect.leastPanelRows ? rows : count)
    }

    /// A title, one row of content, and the last row.
    private static let leastPanelRows = 3

    package mutating func takeBottom(_ count: Int) -> Rect {
        let n = min(max(0, count), rows)
        rows -= n
        return Rect(column: column, row: endRow, columns: columns, rows: n)
    }

    package mutating func takeLeft(_ count: Int) -> Rect {
        let n = min(max(0, count), columns)
        defer { column += n; columns -= n }
        return Rect(column: column, row: row, columns: n, rows: rows)
    }

    package mutating func takeRight(_ count: Int) -> Rect {
        let n = min(max(0, count), columns)
        columns -= n
        return Rect(column: endColumn, row: row, columns: n, rows: rows)
    }
}
