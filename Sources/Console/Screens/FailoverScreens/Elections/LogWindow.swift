import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// The log indexes that have a column in the table of the nodes. It marks the gaps between them.
struct LogWindow {
    /// Ascending.
    let indexes: [UInt64]
    private let cellWidth: Int
    private let label: String

    private static let termSlots: [Slot] = [.accent, .leader, .text, .ok, .candidate]
    /// Longer indexes show only their last digits.
    private static let indexDigits = 4

    init(_ picture: ClusterPicture, open: UInt64?, width: Int) {
        let frames = picture.nodes.compactMap(\.frame)
        let last = frames.map(\.lastIndex).max() ?? 0
        let termDigits = frames.map { "\($0.term)".count }.max() ?? 1
        cellWidth = max(min("\(last)".count, Self.indexDigits), termDigits + 2)
        label = width >= 28 ? "LOG" : ""
        let count = min(24, max(0, width - label.count) / (cellWidth + 1))
        indexes = picture.logIndexes(count: count, open: open)
    }

    var title: String {
        indexes.indices.reduce(label) { title, place in
            let digits = "\(indexes[place])"
            let text = digits.count > Self.indexDigits ? "…" + digits.suffix(Self.indexDigits - 1) : digits
            return title + (hasGap(before: place) ? "╎" : " ") + text.leftPadded(cellWidth)
        }
    }

    private func hasGap(before place: Int) -> Bool { place > 0 && indexes[place] > indexes[place - 1] + 1 }

    /// - Parameter open: the entry to mark.
    func cells(of node: ClusterPicture.Node, open: EntryID?) -> [Span] {
        guard let frame = node.frame else { return [] }
        var spans = [Span(String(repeating: " ", count: label.count))]
        for (place, index) in indexes.enumerated() where index <= frame.lastIndex {
            let term = frame.term(at: index)
            let isOpen = open?.index == index && open?.term == term
            let name = term.map { "\($0)" } ?? "·"
            let text = index > frame.commit ? "[\(name)]" : name + " "
            let slot = term.map { Self.termSlots[Int($0.rawValue % UInt64(Self.termSlots.count))] } ?? .faint
            spans.append(isOpen ? Span("›", .accent, .bold) : Span(hasGap(before: place) ? "╎" : " ", .faint))
            spans.append(Span(text.leftPadded(cellWidth), node.isOld ? .faint : slot, isOpen ? .bold : []))
        }
        return spans
    }
}
