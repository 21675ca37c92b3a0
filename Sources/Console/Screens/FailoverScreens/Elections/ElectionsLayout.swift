import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The places of the Elections view's panels. They depend on the window, the kind and the number of nodes, and never on
/// the focus. Panels without room for a place of their own share one, as tabs.
struct ElectionsLayout: Hashable {
    enum Kind: CaseIterable {
        /// At normal speed: the lanes and the steps.
        case story
        /// In slow motion, hold and replay: timers, logs and messages.
        case closeUp
    }

    /// From this width on, two panels lie side by side.
    static let wideColumns = 110
    /// The eight lines of an ordinary election, with the title and the blank row below them.
    private static let stepRows = 10

    private var places: [Panel: Rect] = [:]
    /// The panels that share a place, in the order of Tab.
    private(set) var tabs: [Panel] = []

    /// Empty for a panel that is not part of this layout.
    subscript(panel: Panel) -> Rect { places[panel] ?? .empty }

    /// One panel has the whole window.
    init(body: Rect, enlarged: Panel) { places[enlarged] = body }

    /// - Parameter rows: those of the longest election so far, and those of the list of all.
    init(body: Rect, _ kind: Kind, nodes: Int, rows: (steps: Int, elections: Int) = (0, 0)) {
        let rest = body
        // The nodes and their lanes both need a title, a head, a foot and a blank row.
        let band = min(max(1, nodes) + 4, rest.rows - 8)
        switch kind {
        case .story: placeStory(in: rest, band: band, SizeClass(body), rows: rows)
        case .closeUp: placeCloseUp(in: rest, band: band, SizeClass(body))
        }
    }

    private mutating func placeStory(in body: Rect, band: Int, _ size: SizeClass, rows: (steps: Int, elections: Int)) {
        var rest = body
        let spare = rest.rows - 2 * band - Self.stepRows
        guard spare >= 0 else {
            places[.timeline] = rest.takeTop(band + max(0, min(rest.rows - band - Self.stepRows - 1, 6)))
            return share(rest, [.nodes, .steps, .cost, .elections])
        }
        let hasList = size == .large && spare >= 18
        places[.timeline] = rest.takeTop(band + min(spare, hasList ? 11 : 7))
        let usual = Self.stepRows + min(4, spare - 18)
        var steps =
            hasList
            ? rest.takeTop(usual, wanted: max(usual, rows.steps + 2), below: band + max(1, rows.elections) + 3)
            : rest.takeTop(rest.rows - band)
        let isWide = body.columns >= Self.wideColumns
        if isWide { places[.cost] = steps.takeRight(body.columns * 4 / 10) }
        places[.steps] = steps
        guard hasList else { return share(rest, isWide ? [.nodes, .elections] : [.nodes, .cost, .elections]) }
        places[.nodes] = rest.takeTop(band)
        places[.elections] = rest
    }

    private mutating func placeCloseUp(in body: Rect, band: Int, _ size: SizeClass) {
        var rest = body
        places[.nodes] = rest.takeTop(band)
        if rest.rows - band >= 15 {
            places[.timeline] = rest.takeBottom(band + (size == .large ? min(11, rest.rows - band - 15) : 0))
        }
        var messages = rest.takeTop(rest.rows / 2)
        if body.columns >= Self.wideColumns {
            places[.votes] = messages.takeRight(body.columns * 4 / 10)
            places[.steps] = rest
        } else {
            share(rest, [.votes, .steps])
        }
        places[.messages] = messages
    }

    private mutating func share(_ rect: Rect, _ panels: [Panel]) {
        tabs = panels
        for panel in panels { places[panel] = rect }
    }
}
