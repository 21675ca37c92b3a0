import QuarterdeckModel

/// Drawing on a grid, clipped to a rectangle. Coordinates are those of the whole grid.
package struct Canvas {
    package var grid: CellGrid
    package private(set) var clip: Rect
    /// False in a small window, which has one panel and no room for its sides.
    package var hasFrames = true
    /// Only a frame that is drawn to resolve a click has them.
    package var buttons: ButtonMap?
    let audit: DrawingAudit?

    package init(size: Size, audit: DrawingAudit? = nil) {
        self.audit = audit
        grid = CellGrid(size: size)
        clip = Rect(column: 0, row: 0, columns: grid.size.columns, rows: grid.size.rows)
    }

    package mutating func within(_ rect: Rect, _ body: (inout Canvas) -> Void) {
        let saved = clip
        clip = clip.intersection(rect)
        body(&self)
        clip = saved
    }

    /// Writes text on one row and returns the columns it took (also those clipped away). Control characters become `�`.
    @discardableResult
    package mutating func text(_ text: String, _ column: Int, _ row: Int, _ style: Style = .plain) -> Int {
        guard row >= clip.row, row < clip.endRow else { return text.cellWidth }
        if let audit { report(text, column, row, to: audit) }
        var x = column
        let end = clip.endColumn
        if let count = CharacterWidth.plainCount(text) {
            let first = max(column, clip.column), columns = first..<max(first, min(column + count, end))
            var scalars = text.unicodeScalars.makeIterator()
            for _ in 0..<min(count, first - column) { _ = scalars.next() }
            grid.set(columns, row, style: style) {
                guard let value = scalars.next()?.value, value >= 0x20, value != 0x7f else { return 0xfffd }
                return value
            }
            return count
        }
        for character in text {
            let width = CharacterWidth.of(character)
            if x >= clip.column, x + width <= end {
                let first = character.unicodeScalars.first!
                if first.value < 0x20 || first.value == 0x7f {
                    grid.set(x, row, scalar: 0xfffd, style: style)
                } else if width == 1, character.unicodeScalars.count == 1 {
                    grid.set(x, row, scalar: first.value, style: style)
                } else {
                    grid.set(x, row, character: character, width: width, style: style)
                }
            } else if x < end, x + width > end {
                grid.set(x, row, scalar: 0x20, style: style)
            }
            x += width
        }
        return x - column
    }

    private func report(_ text: String, _ column: Int, _ row: Int, to audit: DrawingAudit) {
        let all = column..<column + text.cellWidth, shown = all.clamped(to: clip.column..<clip.endColumn)
        guard !shown.isEmpty else { return }
        audit.willWrite(text, shown, row, in: grid)
        if shown != all { audit.clipped(text, to: shown.lowerBound - column..<shown.upperBound - column, row) }
    }

    @discardableResult
    package mutating func text(_ text: String, _ column: Int, _ row: Int, width: Int, _ style: Style = .plain) -> Int {
        self.text(Format.fitted(text, width), column, row, style)
    }

    package mutating func textRight(_ text: String, endingAt column: Int, _ row: Int, _ style: Style = .plain) {
        self.text(text, column - text.cellWidth, row, style)
    }

    @discardableResult
    package mutating func spans(_ spans: [Span], _ column: Int, _ row: Int, width: Int = .max) -> Int {
        var x = column
        let end = width == .max ? Int.max : column + width
        for span in spans {
            if x >= end { break }
            let w = span.text.cellWidth
            if x + w > end {
                x += text(Format.fitted(span.text, end - x), x, row, span.style)
                break
            }
            x += text(span.text, x, row, span.style)
        }
        if buttons != nil { addButtons(of: spans, in: Rect(column: column, row: row, columns: x - column, rows: 1)) }
        return x - column
    }

    package mutating func glyph(_ scalar: Unicode.Scalar, _ column: Int, _ row: Int, _ style: Style) {
        guard clip.contains(Position(column: column, row: row)) else { return }
        audit?.willWrite(String(scalar), column..<column + 1, row, in: grid)
        grid.set(column, row, scalar: scalar.value, style: style)
    }

    package mutating func fill(_ rect: Rect, _ scalar: Unicode.Scalar = " ", _ style: Style = .plain) {
        let area = rect.intersection(clip)
        guard !area.isEmpty else { return }
        if scalar == " " { button(area, nil) }
        if let audit, scalar != " " {
            for row in area.row..<area.endRow {
                audit.willWrite(String(scalar), area.column..<area.endColumn, row, in: grid)
            }
        }
        for row in area.row..<area.endRow { grid.set(area.column..<area.endColumn, row, style: style) { scalar.value } }
    }

    /// Gives cells another background and keeps their text.
    package mutating func background(_ rect: Rect, _ slot: Slot) {
        grid.restyle(rect.intersection(clip)) { cell in
            cell.background = .slot(slot)
            // The quietest text is made for the page, and would be hard to read here.
            if slot == .select, cell.foreground == .slot(.faint) { cell.foreground = .slot(.dim) }
        }
    }

    /// Makes everything in the rectangle quiet: shown behind an overlay.
    package mutating func quiet(_ rect: Rect) {
        grid.restyle(rect.intersection(clip)) { cell in
            cell.foreground = .slot(.faint)
            cell.attributes = []
        }
    }

    package mutating func line(_ column: Int, _ row: Int, width: Int, _ style: Style = .ink(.border), isHeavy: Bool = false) {
        fill(Rect(column: column, row: row, columns: max(0, width), rows: 1), isHeavy ? "━" : "─", style)
    }

    /// A scroll mark at a panel's right edge: which part of `total` rows is visible.
    package mutating func scrollMark(_ rect: Rect, offset: Int, visible: Int, total: Int, focused: Bool) {
        guard total > visible, visible > 0, rect.rows > 4 else { return }
        let track = rect.rows - 2
        let length = max(1, track * visible / total)
        let place = min(track - length, max(0, (track - length) * offset / max(1, total - visible)))
        for row in 0..<length {
            glyph("┃", rect.endColumn - 1, rect.row + 1 + place + row, .ink(focused ? .focus : .border))
        }
    }
}
