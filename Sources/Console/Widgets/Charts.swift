/// Charts made of characters. Values come oldest first; the newest is drawn at the right edge.
extension Canvas {
    /// One row of eighth blocks, one value a cell; nil is a blank. The highest one leaves a gap below the row above.
    package mutating func sparkline(_ values: [Int?], _ column: Int, _ row: Int, width: Int, maximum: Int, color: (Int) -> Color) {
        guard width > 0 else { return }
        let shown = values.suffix(width)
        var x = column + width - shown.count
        for value in shown {
            if let value {
                let level = maximum <= 0 ? 0 : min(6, max(0, min(value, maximum) * 7 / (maximum + 1)))
                let block: Unicode.Scalar = Unicode.Scalar(0x2581 + UInt32(level))!
                glyph(value > maximum ? ChartScale.cutMark : block, x, row, Style(foreground: color(value)))
            }
            x += 1
        }
    }

    /// A vertical bar of eighth blocks, from the bottom of `rect`. One that is above the scale ends in an arrow.
    package mutating func column(_ value: Int, of maximum: Int, _ rect: Rect, _ style: Style) {
        guard maximum > 0, !rect.isEmpty else { return }
        let eighths = max(1, Int((Double(min(value, maximum)) * Double(rect.rows * 8) / Double(maximum)).rounded()))
        for level in 0..<(eighths + 7) / 8 {
            let block = Unicode.Scalar(0x2580 + UInt32(min(8, eighths - level * 8)))!
            let isCut = value > maximum && level == rect.rows - 1
            for x in rect.column..<rect.endColumn {
                glyph(isCut ? ChartScale.cutMark : block, x, rect.endRow - 1 - level, style)
            }
        }
    }

    /// A horizontal bar, as a stroke in halves of a cell: strokes in neighbouring rows do not touch.
    package mutating func bar(_ value: Int, of maximum: Int, _ column: Int, _ row: Int, width: Int, _ style: Style) {
        guard width > 0, maximum > 0, value > 0 else { return }
        let halves = max(1, Int(min(Double(width * 2), Double(value) * Double(width * 2) / Double(maximum))))
        for index in 0..<halves / 2 { glyph("━", column + index, row, style) }
        if halves % 2 > 0 { glyph("╸", column + halves / 2, row, style) }
    }

    /// A bar on a thin line, which shows how long it may become.
    package mutating func gauge(_ value: Int, of maximum: Int, _ column: Int, _ row: Int, width: Int, _ style: Style) {
        line(column, row, width: width)
        bar(value, of: maximum, column, row, width: width, style)
    }
}
