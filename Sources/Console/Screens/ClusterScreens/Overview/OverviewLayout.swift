import Base
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Overview's panels. An empty rectangle is a panel that has no place.
///
/// From the top: the nodes, the charts over time, and then keys and stream. These places depend only on the size and
/// the number of members. The other panels are beside the nodes, or else behind the stream as tabs.
struct OverviewLayout: Hashable {
    /// The facts that decide about the panels, together with the size.
    struct Content: Hashable {
        var members: Int
        /// The user has chosen the table in the place of the diagram.
        var prefersTable = false
        /// Rows of the limits of an attached cluster. 0: there is no such panel.
        var limits = 0
        /// Rows of the steps of an election that is under way, or has just ended. 0: there is none.
        var steps = 0
        /// The panels that may be tabs, with the stream among them. The first is in front without the focus.
        var tabs: [PanelTabs.Tab] = []
        var focus = Panel.nodes
    }

    var diagram = Rect.empty
    var boxHeight = DiagramLayout.BoxHeight.full
    var table = Rect.empty
    var course = Rect.empty
    var tree = Rect.empty
    var stream = Rect.empty
    var election = Rect.empty
    var events = Rect.empty
    var limits = Rect.empty
    /// The members that a cluster without any response should have.
    var expected = Rect.empty
    var tabs: PanelTabs?

    /// The panels beside the diagram need this width.
    private static let sideColumns = 40

    /// No member has responded, so nothing else has data.
    /// - Parameter lines: of the expected members and the advice.
    init(silentBody body: Rect, lines: Int) {
        var rest = body
        expected = rest.takeTop(body.rows - lines >= 7 ? lines + 2 : body.rows)
        events = rest
    }

    /// A small window: the nodes directly below the sentence, and the events below them where they have room.
    /// - Parameter problems: rows below the table.
    init(smallBody body: Rect, _ content: Content, problems: Int) {
        var rest = body
        // The last row of the body is not visible.
        if !takeDiagram(from: &rest, content, [(.full, 1), (.low, 0)]) {
            let used = 1 + max(1, content.members) + problems
            // The table's title is behind the sentence.
            let rows = body.rows - used >= 3 ? used + 2 : body.rows + 1
            table = Rect(column: body.column, row: body.row - 1, columns: body.columns, rows: rows)
            _ = rest.takeTop(used)
        }
        if rest.rows >= 3 { events = rest }
    }

    /// - Parameter enlarged: the panel that fills the body, if one does.
    init(body: Rect, _ content: Content, enlarged: Panel? = nil) {
        switch enlarged {
        case .nodes?: placeEnlargedNodes(in: body, content)
        case let panel?: place(panel, in: body)
        case nil: placeAll(in: body, content)
        }
    }

    private mutating func place(_ panel: Panel, in rect: Rect) {
        switch panel {
        case .course: course = rect
        case .keyTree: tree = rect
        case .keyStream: stream = rect
        case .election: election = rect
        case .limits: limits = rect
        default: events = rect
        }
    }

    private mutating func placeAll(in body: Rect, _ content: Content) {
        var rest = body
        let side = takeNodes(from: &rest, content)
        course = rest.takeTop(((rest.rows + 1) * 45 / 100).clamped(to: 3...18))
        tree = rest.takeLeft(rest.columns * 35 / 100)
        guard side.isEmpty else {
            stream = rest
            return placeSide(in: side, content)
        }
        if content.tabs.count > 1 { tabs = PanelTabs(content.tabs, in: rest, focus: content.focus) }
        place(tabs?.shown ?? .keyStream, in: rest)
    }

    /// The steps come first, since they pass. A long election leaves rows to the events that happen during it.
    private mutating func placeSide(in side: Rect, _ content: Content) {
        var rest = side
        let wanted = content.steps + 2
        let isLong = wanted > side.rows && side.rows >= 18
        if content.steps > 0 { election = rest.takeTop(side.rows - (isLong ? 5 : 0), wanted: wanted) }
        if content.limits > 0 { limits = rest.takeTop(rest.rows - 4, wanted: content.limits + 2) }
        events = rest
    }

    /// Takes the diagram, or else the table. The user's choice between them does not move the other panels.
    /// - Returns: the room beside it.
    private mutating func takeNodes(from rest: inout Rect, _ content: Content) -> Rect {
        var drawn = content
        drawn.prefersTable = false
        let columns = rest.columns
        var least = Self.tableColumns
        if takeDiagram(from: &rest, drawn, [(.tallest, 26), (.tall, 16), (.full, 13), (.low, 7)]) {
            least = content.prefersTable ? least : DiagramLayout.panelColumns(nodes: content.members, boxHeight)
        } else {
            diagram = rest.takeTop(min(Self.tableRows(content), max(6, rest.rows - 9)))
            drawn.prefersTable = true
        }
        let sideColumns = min(columns * 42 / 100, columns - least)
        let side = diagram.takeRight(sideColumns >= Self.sideColumns ? sideColumns : 0)
        if content.prefersTable || drawn.prefersTable { table = exchange(&diagram, with: .empty) }
        return side
    }

    /// The table has all its usual columns in this width.
    private static let tableColumns = 90

    /// The table is below the diagram, if both fit.
    private mutating func placeEnlargedNodes(in body: Rect, _ content: Content) {
        var rest = body
        let hasDiagram = takeDiagram(from: &rest, content, [(.full, 1), (.low, 0)])
        if !hasDiagram || rest.rows >= Self.tableRows(content) { table = rest }
    }

    /// The heights of boxes, the preferred one first. Each has the rows that it must leave to the other panels.
    private typealias Heights = [(height: DiagramLayout.BoxHeight, leaving: Int)]

    /// - Returns: false if the cluster does not fit, or the user prefers the table.
    private mutating func takeDiagram(from rest: inout Rect, _ content: Content, _ heights: Heights) -> Bool {
        guard !content.prefersTable, content.members <= DiagramLayout.nodeLimit,
            rest.content.columns >= DiagramLayout.leastColumns
        else { return false }
        for (height, leaving) in heights {
            // With its frame. The first frame expects three members.
            let needed = DiagramLayout.rows(nodes: content.members == 0 ? 3 : content.members, height) + 2
            guard rest.rows - needed >= leaving else { continue }
            diagram = rest.takeTop(needed)
            boxHeight = height
            return true
        }
        return false
    }

    /// With its title, the titles of the columns, and its last row.
    private static func tableRows(_ content: Content) -> Int { max(1, content.members) + 3 }
}
