import QuarterdeckWidgets

/// A sign of a picture, with its meaning.
package struct LegendEntry: Hashable {
    package var sign: String
    package var slot: Slot
    package var word: String

    package init(_ sign: String, _ slot: Slot, _ word: String) {
        (self.sign, self.slot, self.word) = (sign, slot, word)
    }
}

extension Canvas {
    /// Writes the first entries into the lower border of a panel, as many as fit.
    package mutating func legend(_ entries: [LegendEntry], below rect: Rect) {
        var line: [Span] = []
        for entry in entries {
            let part: [Span] = [
                Span((line.isEmpty ? "" : "  ") + entry.sign, entry.slot), Span(" " + entry.word, .dim),
            ]
            guard (line + part).cellWidth <= rect.content.columns else { break }
            line += part
        }
        caption(line, below: rect)
    }
}
