import QuarterdeckModel

/// One cell of the screen: a grapheme cluster (or the right half of a wide one) and how it looks.
public struct Cell: Hashable, Sendable {
    /// First code point of the cluster; 0 in the right half of a wide character.
    public var scalar: UInt32
    public var foreground: Color
    public var background: Color
    /// 0: the cluster is `scalar` alone; else 1 + index into the grid's table of longer clusters.
    package var cluster: UInt16
    public var attributes: Attributes

    public var isContinuation: Bool { scalar == 0 }
    /// Whether `scalar` is all of its text.
    public var isSingleScalar: Bool { cluster == 0 && scalar != 0 }
    public var style: Style { Style(foreground: foreground, background: background, attributes: attributes) }

    package init(scalar: UInt32, style: Style, cluster: UInt16 = 0) {
        self.scalar = scalar
        foreground = style.foreground
        background = style.background
        self.cluster = cluster
        attributes = style.attributes
    }
}

/// Neighbouring cells of a row that share a style and have changed on the terminal.
public struct CellRun: Hashable, Sendable {
    public var row: Int
    public var column: Int
    /// Cells covered; wide characters are covered whole.
    public var columns: Int
    public var style: Style
}

/// A screen as a value. `view` makes one; the backend shows the difference to the one before.
///
/// Invariant: a wide character's left cell is always followed by its continuation cell, in the same row.
public struct CellGrid: Sendable {
    public let size: Size
    public private(set) var cells: [Cell]
    /// Clusters of more than one code point, named by `Cell.cluster`.
    private var clusters: [[Unicode.Scalar]] = []
    /// Where the text cursor is shown; nil: hidden.
    public var cursor: Position?

    public init(size: Size, style: Style = Style()) {
        self.size = Size(columns: max(0, size.columns), rows: max(0, size.rows))
        cells = Array(repeating: Cell(scalar: 0x20, style: style), count: self.size.columns * self.size.rows)
    }

    public subscript(_ column: Int, _ row: Int) -> Cell { cells[row * size.columns + column] }

    /// The code points of a cell; empty for the right half of a wide character.
    public func scalars(_ column: Int, _ row: Int) -> [Unicode.Scalar] {
        let cell = cells[row * size.columns + column]
        if cell.cluster > 0 { return clusters[Int(cell.cluster) - 1] }
        return cell.scalar == 0 ? [] : [Unicode.Scalar(cell.scalar)!]
    }

    /// Writes one narrow code point. Out of bounds is ignored.
    mutating func set(_ column: Int, _ row: Int, scalar: UInt32, style: Style) {
        guard column >= 0, row >= 0, column < size.columns, row < size.rows else { return }
        let index = row * size.columns + column
        breakWide(index, column)
        cells[index] = Cell(scalar: scalar, style: style)
    }

    /// Writes narrow code points into neighbouring cells, all of which must be inside.
    @inline(__always)
    mutating func set(_ columns: Range<Int>, _ row: Int, style: Style, next: () -> UInt32) {
        guard let last = columns.last else { return }
        let start = row * size.columns
        // Only the cells at the two ends can be halves of wide characters that remain.
        breakWide(start + columns.lowerBound, columns.lowerBound)
        breakWide(start + last, last)
        cells.withUnsafeMutableBufferPointer { cells in
            for column in columns { cells[start + column] = Cell(scalar: next(), style: style) }
        }
    }

    /// Writes a cluster of `width` cells; both halves must be inside.
    mutating func set(_ column: Int, _ row: Int, character: Character, width: Int, style: Style) {
        guard column >= 0, row >= 0, column + width <= size.columns, row < size.rows else { return }
        let index = row * size.columns + column
        breakWide(index, column)
        let scalars = character.unicodeScalars
        let first = scalars.first!
        var cell = Cell(scalar: first.value, style: style)
        if scalars.count > 1 {
            if scalars.count > CharacterWidth.longestCluster || clusters.count >= 0xfffe {
                cell.scalar = 0xfffd
            } else {
                clusters.append(Array(scalars))
                cell.cluster = UInt16(clusters.count)
            }
        }
        cells[index] = cell
        if width == 2 {
            breakWide(index + 1, column + 1)
            cells[index + 1] = Cell(scalar: 0, style: style)
        }
    }

    /// Changes the look of cells without touching their text (selection bars). Cells outside are ignored.
    package mutating func restyle(_ rect: Rect, _ change: (inout Cell) -> Void) {
        let area = rect.intersection(Rect(column: 0, row: 0, columns: size.columns, rows: size.rows))
        guard !area.isEmpty else { return }
        for row in area.row..<area.endRow {
            for column in area.column..<area.endColumn { change(&cells[row * size.columns + column]) }
        }
    }

    /// Overwriting one half of a wide character blanks the other.
    private mutating func breakWide(_ index: Int, _ column: Int) {
        if cells[index].scalar == 0, column > 0 {
            cells[index - 1].scalar = 0x20
            cells[index - 1].cluster = 0
        }
        if column + 1 < size.columns, cells[index + 1].scalar == 0 { cells[index + 1].scalar = 0x20 }
    }

    /// The changes that turn a screen with `previous` into this one. All cells if the sizes differ or `previous` is nil.
    /// Runs are in row order; unchanged single cells between changes of one style are included when that keeps a run whole.
    public func runs(changedFrom previous: CellGrid?) -> [CellRun] {
        var result: [CellRun] = []
        let old = previous?.size == size ? previous : nil
        for row in 0..<size.rows {
            let changed = old.map { changedColumns(from: $0, in: row) } ?? 0..<size.columns
            var column = changed.lowerBound
            while column < changed.upperBound {
                if let old, isSame(as: old, column, row) { column += 1; continue }
                var start = column
                if self[start, row].isContinuation, start > 0 { start -= 1 }
                let style = self[start, row].style
                var end = column + 1
                while end < size.columns, self[end, row].style == style || self[end, row].isContinuation {
                    if let old, !self[end, row].isContinuation, isSame(as: old, end, row),
                       end + 1 >= size.columns || isSame(as: old, end + 1, row) { break }
                    end += 1
                }
                result.append(CellRun(row: row, column: start, columns: end - start, style: style))
                column = end
            }
        }
        return result
    }

    /// Outside of these columns the row has not changed. Most cells are unchanged, and comparing their memory is several
    /// times as quick as comparing cells.
    private func changedColumns(from other: CellGrid, in row: Int) -> Range<Int> {
        guard size.columns > 0, clusters == other.clusters else { return 0..<size.columns }
        return cells.withUnsafeBytes { ownBytes in
            other.cells.withUnsafeBytes { otherBytes in
                let (own, theirs) = (ownBytes.baseAddress!, otherBytes.baseAddress!)
                let stride = MemoryLayout<Cell>.stride
                let start = row * size.columns * stride
                var (from, to) = (start, start + size.columns * stride)
                func isEqual(at offset: Int) -> Bool {
                    own.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                        == theirs.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                }
                while from + 8 <= to, isEqual(at: from) { from += 8 }
                while to - 8 >= from, isEqual(at: to - 8) { to -= 8 }
                return (from - start) / stride..<(to - start + stride - 1) / stride
            }
        }
    }

    private func isSame(as other: CellGrid, _ column: Int, _ row: Int) -> Bool {
        let a = self[column, row], b = other[column, row]
        guard a.foreground.raw == b.foreground.raw, a.background.raw == b.background.raw,
            a.attributes.rawValue == b.attributes.rawValue
        else { return false }
        if a.cluster == 0 && b.cluster == 0 { return a.scalar == b.scalar }
        return scalars(column, row) == other.scalars(column, row)
    }

    /// The text of part of a row, wide characters once.
    public func text(row: Int, from start: Int = 0, to end: Int? = nil) -> String {
        var line = String.UnicodeScalarView()
        for column in start..<(end ?? size.columns) {
            let cell = self[column, row]
            if cell.cluster > 0 { line.append(contentsOf: scalars(column, row)) } else if cell.scalar != 0 { line.append(Unicode.Scalar(cell.scalar)!) }
        }
        return String(line)
    }

    public func text(of run: CellRun) -> String { text(row: run.row, from: run.column, to: run.column + run.columns) }

    public var lines: [String] {
        (0..<size.rows).map { row in
            var end = size.columns
            while end > 0, case let cell = self[end - 1, row], cell.scalar == 0x20, cell.cluster == 0 { end -= 1 }
            return text(row: row, to: end)
        }
    }

    public func shown(in glyphs: GlyphSet) -> CellGrid {
        switch glyphs {
        case .unicode: self
        case .ascii: translated { $0 > 0x7e ? Glyphs.ascii(for: $0) : $0 }
        case .console: translated(Glyphs.console)
        }
    }

    /// Every cell with one narrow sign; of a letter with marks the letter.
    private func translated(_ glyph: (UInt32) -> UInt32) -> CellGrid {
        var copy = self
        for index in copy.cells.indices where copy.cells[index].scalar > 0x7e || copy.cells[index].cluster > 0 {
            copy.cells[index].scalar = glyph(copy.cells[index].scalar)
            copy.cells[index].cluster = 0
        }
        // A wide character became one narrow one: its right half is a blank now.
        for index in copy.cells.indices where copy.cells[index].scalar == 0 { copy.cells[index].scalar = 0x20 }
        copy.clusters = []
        return copy
    }
}
