import QuarterdeckModel
import QuarterdeckWidgets

/// Drawn over the screen, with the keyboard. There is at most one.
package protocol Overlay: Sendable {
    /// The page asks nothing and takes no text, so that the keys of the views leave it.
    var isPage: Bool { get }
    /// It asks before it changes the cluster, so a small window need not ask again.
    var isQuestion: Bool { get }
    /// It has sent a write, whose answer will close it or not.
    var isWaiting: Bool { get }
    /// Replaces the hints of the screen below.
    var hints: [Span]? { get }
    /// Lays its content out after every change.
    mutating func settle(in model: Model)
    /// Returns false to close it. An overlay that it opens takes its place.
    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool
    mutating func paste(_ text: String)
    /// The start of a key before the cursor, which Tab completes.
    func typedPath(separator: UInt8?) -> String?
    /// The keys that the typed text selects.
    func typedKeys(in model: Model) -> TypedKeys?
    /// The answer to any request. Returns false to close.
    mutating func hear(_ result: CommandResult) -> Bool
    func draw(_ canvas: inout Canvas, _ model: Model)
}

extension Overlay {
    package var isPage: Bool { false }
    package var isQuestion: Bool { false }
    package var isWaiting: Bool { false }
    package var hints: [Span]? { nil }
    package mutating func settle(in model: Model) {}
    package mutating func paste(_ text: String) {}
    package func typedPath(separator: UInt8?) -> String? { nil }
    package func typedKeys(in model: Model) -> TypedKeys? { nil }
    package mutating func hear(_ result: CommandResult) -> Bool { true }
}

extension ClusterReader {
    /// The inner width of an `overlayBox` of so many columns.
    package func overlayColumns(_ wanted: Int) -> Int { isSmall ? size.columns : min(size.columns - 4, wanted) - 2 }

    /// A box in the middle of the screen.
    package func overlayBox(_ canvas: inout Canvas, columns: Int, rows: Int, title: String, right: [Span]) -> Rect {
        // In a small window only the header stays visible, since it names the cluster. The borders are outside of the screen.
        var rect = Rect(column: -1, row: 1, columns: size.columns + 2, rows: size.rows)
        if !isSmall {
            canvas.quiet(Rect(column: 0, row: 1, columns: size.columns, rows: size.rows - 1))
            let width = min(size.columns - 4, columns), height = min(size.rows - 4, rows)
            rect = Rect(column: (size.columns - width) / 2, row: max(2, (size.rows - height) / 2), columns: width, rows: height)
        }
        return canvas.overlay(rect, title: title, right: right)
    }
}

extension Canvas {
    /// A mark that more text follows, at the end of a row. Words in its way are removed whole.
    /// - Parameter key: it shows that text.
    package mutating func moreMark(_ text: String, endingAt end: Int, _ row: Int, _ style: Style, key: KeyPress? = nil) {
        guard (0..<grid.size.rows).contains(row) else { return }
        var start = min(end - text.cellWidth, grid.size.columns - 1)
        while start > 0, ![start - 1, start].contains(where: { [0x20, 0x2502].contains(grid[$0, row].scalar) }) {
            start -= 1
        }
        fill(Rect(column: start, row: row, columns: end - start, rows: 1), " ", style)
        spans([Span(text, style).with(key.map(Button.key))], end - text.cellWidth, row)
    }

    /// Spans on the background of an overlay.
    package mutating func put(_ spans: [Span], _ column: Int, _ row: Int, width: Int) {
        self.spans(spans.map { $0.on(.overlay) }, column, row, width: width)
    }
}
