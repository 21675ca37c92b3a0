import QuarterdeckModel

extension Canvas {
    private static let shortestLine: Int = 2

    /// Draws a panel: a frame with its title, and facts at the end of the title's line. The frame is heavy for the
    /// panel that has the keyboard. Every panel of every view is drawn here.
    /// - Parameters:
    ///   - right: facts, the most important first. The last ones are left out where there is no room.
    ///   - keys: keys that act in this panel: behind the facts, or below the content where that line has no room.
    /// - Returns: the place of the content. Text begins at its left edge.
    @discardableResult
    package mutating func panel(
        _ rect: Rect, isFocused: Bool = false, title: [Span], right: [Span] = [], keys: [Span] = []
    ) -> Rect {
        guard !rect.isEmpty else { return .empty }
        let place: Rect = rect.content
        let width: Int = min(title.cellWidth, place.columns)
        let ink: Style = .ink(isFocused ? .focus : .border)
        auditPanel(rect)
        if hasFrames, rect.rows > 1 { frame(rect, isFocused ? .heavy : .light, ink, hasTop: false) }
        spans(title, place.column, rect.row, width: width)
        let start: Int = place.column + width + (width > 0 ? 1 : -1)
        let room: Int = place.endColumn - start - Self.shortestLine - 1
        let all: [Span] = right + (right.cellWidth == 0 || keys.isEmpty ? [] : [Span("  ")]) + keys
        let facts: [Span] = all.cellWidth <= room ? all : Self.shortened(right, room)
        if all.cellWidth > room { caption(keys, below: rect) }
        let end: Int = place.endColumn - (facts.cellWidth == 0 ? -1 : facts.cellWidth + 1)
        line(start, rect.row, width: end - start, ink, isHeavy: isFocused)
        spans(facts, end + 1, rect.row, width: facts.cellWidth)
        return place
    }

    /// A panel that is drawn over a screen, such as a form. Its corners differ from those of other panels.
    /// - Returns: all of the inside of its frame.
    package mutating func overlay(_ rect: Rect, title: String, right: [Span] = []) -> Rect {
        fill(rect)
        panel(rect, isFocused: true, title: [Span(title, .title, .bold)], right: right)
        if hasFrames { frame(rect, .overlay, .ink(.focus), hasTop: false) }
        background(rect, .overlay)
        return rect.inset()
    }

    /// As many facts as fit. Only a single one is cut.
    private static func shortened(_ all: [Span], _ room: Int) -> [Span] {
        var facts: [Span] = all
        while !facts.isEmpty, facts.cellWidth > room { facts.removeLast() }
        if facts.isEmpty, let first = all.first, room >= 12 {
            return [first.with(text: Format.fitted(first.text, room))]
        }
        // The sign before a fact goes with it.
        while let last = facts.last, facts.count < all.count, last.text.allSatisfy({ $0 == " " || $0 == "·" }) {
            facts.removeLast()
        }
        return facts
    }
}
