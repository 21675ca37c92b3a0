import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The places of the Elections view's panels: the nodes, their lanes, and below them the steps. They depend on the
/// window and the number of nodes, and never on the focus or the speed. Panels without room for a place of their own
/// share one, as tabs.
struct ElectionsLayout: Hashable {
    /// From this width on, the steps have the cost beside them.
    static let wideColumns = 110
    /// From this size on, the diagram has the lanes beside it, and no panel is a tab.
    private static let large: Size = Size(columns: 170, rows: 44)
    private static let largeDiagramColumns: Int = 86
    /// Six steps, with their frame.
    private static let stepRows = 8
    /// The further rows of the panel with the nodes' lanes: its frame, the times, and one lane of programs.
    static let laneRows: Int = 4

    private var places: [Panel: Rect] = [:]
    /// The panels that share a place, in the order of Tab.
    private(set) var tabs: [Panel] = []
    /// nil: the diagram does not fit, so the nodes are a table.
    private(set) var boxHeight: DiagramLayout.BoxHeight?

    /// Empty for a panel that is not part of this layout.
    subscript(panel: Panel) -> Rect { places[panel] ?? .empty }

    /// One panel has the whole window.
    init(body: Rect, enlarged: Panel, nodes: Int) {
        places[enlarged] = body
        guard enlarged == .nodes else { return }
        boxHeight = Self.diagrams(nodes: nodes, in: body, [.tall, .full, .low]).first { $0.rows <= body.rows }?.height
    }

    /// - Parameter steps: those of the longest election so far.
    init(body: Rect, nodes: Int, steps: Int = 0) {
        if body.columns >= Self.large.columns, body.rows >= Self.large.rows {
            placeLarge(in: body, nodes: nodes, steps: steps)
        } else {
            placeStacked(in: body, nodes: nodes)
        }
    }

    /// The shapes of the diagram with the rows of its panel, the preferred one first.
    private static func diagrams(nodes: Int, in rect: Rect, _ heights: [DiagramLayout.BoxHeight])
        -> [(height: DiagramLayout.BoxHeight, rows: Int)]
    {
        guard nodes <= DiagramLayout.nodeLimit, rect.content.columns >= DiagramLayout.leastColumns else { return [] }
        // The first frame expects three members.
        let count: Int = nodes == 0 ? 3 : nodes
        return heights.flatMap { height in
            [DiagramLayout.rows(nodes: count, height), DiagramLayout.leastRows(nodes: count, height)]
                .map { (height, $0 + 2) }
        }
    }

    private mutating func placeStacked(in body: Rect, nodes: Int) {
        var rest = body
        let lanes: Int = max(1, nodes) + Self.laneRows
        let shapes = Self.diagrams(nodes: nodes, in: body, [.full, .low])
        // Below the diagram: both the lanes and the steps, or the lanes with three steps in them, or one of the two.
        let shape = [lanes + Self.stepRows, lanes + 3, lanes - 1, 6].lazy.compactMap { below in
            shapes.first { $0.rows + below <= body.rows }
        }.first
        boxHeight = shape?.height
        places[.nodes] = rest.takeTop(shape?.rows ?? min(max(1, nodes) + 4, max(6, body.rows - lanes + 2)))
        guard rest.rows >= lanes + Self.stepRows else {
            return share(rest, [.timeline, .steps, .votes, .messages, .cost, .elections])
        }
        let spare: Int = rest.rows - lanes - Self.stepRows
        places[.timeline] = rest.takeTop(lanes + min(7, spare - (spare + 2) / 4))
        guard body.columns >= Self.wideColumns else {
            return share(rest, [.steps, .votes, .messages, .cost, .elections])
        }
        places[.cost] = rest.takeRight(body.columns * 4 / 10)
        share(rest, [.steps, .votes, .messages, .elections])
    }

    private mutating func placeLarge(in body: Rect, nodes: Int, steps: Int) {
        var rest = body
        let shape = Self.diagrams(nodes: nodes, in: body, [.tall]).first
        boxHeight = shape?.height
        var top: Rect = rest.takeTop(max(shape?.rows ?? 0, nodes + Self.laneRows + 10))
        places[.nodes] = top.takeLeft(Self.largeDiagramColumns)
        places[.timeline] = top
        var story: Rect = rest.takeTop((steps + 2).clamped(to: 14...max(14, rest.rows - 16)))
        places[.cost] = story.takeRight(body.columns * 4 / 10)
        places[.steps] = story
        var details: Rect = rest.takeTop(rest.rows / 2)
        places[.messages] = details.takeRight(body.columns / 2)
        places[.votes] = details
        places[.elections] = rest
    }

    private mutating func share(_ rect: Rect, _ panels: [Panel]) {
        tabs = panels
        for panel in panels { places[panel] = rect }
    }
}
