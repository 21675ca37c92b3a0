/// The lines of a frame.
package struct FrameLines: Hashable, Sendable {
    /// From the top left, clockwise.
    let corners: [Unicode.Scalar]
    let horizontal: Unicode.Scalar
    let vertical: Unicode.Scalar

    package static let light = FrameLines(corners: ["╭", "╮", "╯", "╰"], horizontal: "─", vertical: "│")
    package static let heavy = FrameLines(corners: ["┏", "┓", "┛", "┗"], horizontal: "━", vertical: "┃")
    static let overlay = FrameLines(corners: ["┍", "┑", "╯", "╰"], horizontal: "─", vertical: "│")
    package static let dashed = FrameLines(corners: light.corners, horizontal: "┄", vertical: "╎")
}

extension Canvas {
    /// - Parameter hasTop: false leaves the top row to the caller, except for its corners.
    package mutating func frame(_ rect: Rect, _ lines: FrameLines, _ style: Style, hasTop: Bool = true) {
        let right = rect.endColumn - 1
        let bottom = rect.endRow - 1
        for row in hasTop ? [rect.row, bottom] : [bottom] {
            fill(Rect(column: rect.column + 1, row: row, columns: rect.columns - 2, rows: 1), lines.horizontal, style)
        }
        for column in [rect.column, right] {
            fill(Rect(column: column, row: rect.row + 1, columns: 1, rows: rect.rows - 2), lines.vertical, style)
        }
        glyph(lines.corners[0], rect.column, rect.row, style)
        glyph(lines.corners[1], right, rect.row, style)
        glyph(lines.corners[2], right, bottom, style)
        glyph(lines.corners[3], rect.column, bottom, style)
    }

    /// Empties a row. If it is the lower side of frames, its line continues after the text.
    package mutating func clear(_ row: Rect, forText columns: Int) {
        let first = grid.text(row: row.row, from: row.column, to: row.column + 1).unicodeScalars.first
        let isFrame = [FrameLines.light, .heavy].contains { $0.corners[3] == first }
        guard isFrame else { return fill(row) }
        let end = row.column + Rect.marginColumns + columns + 1
        let signs = Set("─━┄╰╯┗┛".unicodeScalars)
        fill(Rect(column: row.column + 1, row: row.row, columns: end - row.column - 1, rows: 1))
        let isHeavy = first == FrameLines.heavy.corners[3]
        for column in end..<max(end, row.endColumn) {
            let sign = grid.text(row: row.row, from: column, to: column + 1).unicodeScalars.first
            guard sign.map(signs.contains) != true else { continue }
            // A caption is removed whole.
            fill(Rect(column: column, row: row.row, columns: 1, rows: 1))
            line(column, row.row, width: 1, .ink(isHeavy ? .focus : .border), isHeavy: isHeavy)
        }
    }

    /// Writes a text in the last row of a panel, where its frame may be.
    package mutating func caption(_ text: [Span], below rect: Rect) {
        let place = rect.content
        let width = min(text.cellWidth, place.columns)
        guard width > 0 else { return }
        fill(Rect(column: place.column - 1, row: place.endRow, columns: width + 2, rows: 1))
        spans(text, place.column, place.endRow, width: place.columns)
    }
}
