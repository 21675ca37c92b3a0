/// The frame that all views share.
package struct ScreenLayout: Hashable {
    /// In less nothing can be read.
    package static let minimum = Size(columns: 40, rows: 10)
    /// From here on all panels of a screen have room; in less, one of them has the window.
    package static let full = Size(columns: 80, rows: 24)

    package static func isSmall(_ size: Size) -> Bool { size.columns < full.columns || size.rows < full.rows }

    package var header: Rect
    package var tabs: Rect
    /// The headline: one row, or two while it has a second line.
    package var sentence: Rect
    /// Where screens draw their panels. Its last row, below the content of every panel, is also the one for the last action.
    package var body: Rect
    /// The visible part of it. A small window shows no blank row below its panel, and no margin to the right of it.
    package var window: Rect
    /// Above the hints: the result of the last key, or the progress of a recording or scenario. Empty in a small window, where it covers the end of the list.
    package var news: Rect
    package var hints: Rect

    /// The row where the body begins below a headline of two lines.
    package static let lowestBodyRow = 4

    /// - Parameter isReplay: the bar of a replay is always there, so it gets a row below the body.
    package init(_ size: Size, hasSecondLine: Bool = true, isReplay: Bool = false) {
        var rest = Rect(column: 0, row: 0, columns: size.columns, rows: size.rows)
        let isSmall = ScreenLayout.isSmall(size)
        header = rest.takeTop(1)
        tabs = !isSmall || size.columns >= ScreenLayout.full.columns && size.rows >= 16 ? rest.takeTop(1) : .empty
        sentence = rest.takeTop(isSmall || !hasSecondLine ? 1 : 2)
        hints = rest.takeBottom(1)
        window = rest
        body = isSmall ? Rect(column: rest.column, row: rest.row, columns: rest.columns + 1, rows: rest.rows + 1) : rest
        news = isSmall ? .empty : Rect(column: rest.column, row: rest.endRow - 1, columns: rest.columns, rows: 1)
        if isReplay, !isSmall { body.rows -= 1 }
    }
}

/// A screen has a layout for each of these: 80×24, 120×36 and 200×60.
package enum SizeClass {
    case small, medium, large

    package init(_ body: Rect) {
        // The headline's second line comes and goes, and must not change the class.
        let rows = body.rows - max(0, ScreenLayout.lowestBodyRow - body.row)
        let isMedium = body.columns >= 110 && rows >= 31
        self = body.columns >= 160 && rows >= 45 ? .large : isMedium ? .medium : .small
    }
}
