import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Overview's panels. An empty rectangle is a panel that has no place.
///
/// From the top: the nodes, the charts over time, and then keys and stream. Without those, the guide or the members'
/// figures and the events have their place.
struct OverviewLayout: Hashable {
    /// The facts that decide about the panels, together with the size.
    struct Content: Hashable {
        var members: Int
        /// The user has chosen the table in the place of the diagram.
        var prefersTable = false
        /// Rows of the limits of an attached cluster. 0: there is no such panel.
        var limits = 0
        var curves = 1
        var hasGuide = false
        var hasTree = false
        var hasStream = false
        /// An election is under way, or has just ended.
        var hasElection = false
    }

    var diagram = Rect.empty
    var boxHeight = DiagramLayout.BoxHeight.full
    var table = Rect.empty
    var course = Rect.empty
    var tree = Rect.empty
    var stream = Rect.empty
    var guide = Rect.empty
    var election = Rect.empty
    var events = Rect.empty
    var limits = Rect.empty
    /// The members of an attached cluster, side by side.
    var details = Rect.empty
    /// The members that a cluster without any response should have.
    var expected = Rect.empty
    private var isSmall = false

    var panels: [Rect] { [expected, diagram, table, course, tree, stream, guide, election, events, limits, details] }

    /// The panel beside the diagram needs this width.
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
        isSmall = true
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
        case .course?: course = body
        case .keyTree?: tree = body
        case .keyStream?: stream = body
        case .election?: election = body
        case .some: events = body
        case nil: if SizeClass(body) == .large { placeLarge(in: body, content) } else { placeRows(in: body, content) }
        }
    }

    private mutating func placeRows(in body: Rect, _ content: Content) {
        var rest = body
        let hasKeys = content.hasTree || content.hasStream
        takeNodes(from: &rest, content, [(.tall, 16), (.full, 13), (.low, 7)])
        // Without keys, the events have more room below.
        if body.columns >= DiagramLayout.leastColumns + 4 + Self.sideColumns, !diagram.isEmpty,
            hasKeys || content.hasElection || content.hasGuide
        {
            let side = diagram.takeRight(max(Self.sideColumns, body.columns / 3))
            if content.hasElection { election = side } else { events = side }
        }
        let least = content.hasGuide ? 7 : content.limits > 0 && !hasKeys ? 6 : 4
        let wanted = rest.rows >= 16 ? min(rest.rows * 9 / 20, 3 + 3 * content.curves) : 3 + content.curves
        // A guide needs the room more than a chart without writes.
        let rows = min(content.hasGuide && rest.rows < 16 ? 4 : wanted, rest.rows - least)
        if rows >= 3 { course = rest.takeTop(rows) }
        if content.hasTree {
            tree = content.hasStream || events.isEmpty ? rest.takeLeft(rest.columns * 35 / 100) : rest
        }
        if content.hasStream { stream = rest }
        if !hasKeys { placeFigures(in: rest, content) } else if events.isEmpty, !content.hasStream { events = rest }
    }

    private mutating func placeLarge(in body: Rect, _ content: Content) {
        var rest = body
        if content.hasTree || content.hasStream {
            var right = rest.takeRight(body.columns * 2 / 5)
            if content.hasTree { tree = content.hasStream ? right.takeTop(right.rows * 2 / 5) : right }
            if content.hasStream { stream = right }
        }
        takeNodes(from: &rest, content, [(.tallest, 24), (.tall, 20), (.low, 7)])
        let isWide = rest.columns == body.columns
        if content.limits > 0 {
            limits = rest.takeTop(min(content.limits + 2, rest.rows - 18))
            if isWide, rest.rows >= 28 { details = rest.takeTop(10) }
        }
        course = rest.takeTop(min(3 + 5 * content.curves, rest.rows - (content.hasGuide ? 12 : 9)))
        if content.hasElection { election = rest.takeLeft(min(60, rest.columns * 2 / 5)) }
        if content.hasGuide {
            let wanted = max(90, rest.columns / 2)
            guide = rest.takeLeft(rest.columns - wanted >= Self.sideColumns ? wanted : rest.columns)
        }
        events = rest
    }

    /// The lower part, while there are no keys to show.
    private mutating func placeFigures(in area: Rect, _ content: Content) {
        var rest = area
        if content.hasGuide { return guide = rest }
        if content.limits > 0, rest.rows >= 6 {
            limits = rest.takeTop(min(content.limits + 2, max(3, rest.rows - (rest.rows >= 9 ? 4 : 3))))
        }
        events = rest
    }

    /// The table is below the diagram, if both fit.
    private mutating func placeEnlargedNodes(in body: Rect, _ content: Content) {
        var rest = body
        let hasDiagram = takeDiagram(from: &rest, content, [(.full, 1), (.low, 0)])
        if !hasDiagram || rest.rows >= Self.tableRows(content) { table = rest }
    }

    /// The heights of boxes, the preferred one first. Each has the rows that it must leave to the other panels.
    private typealias Heights = [(height: DiagramLayout.BoxHeight, leaving: Int)]

    /// Takes the diagram, or else the table.
    private mutating func takeNodes(from rest: inout Rect, _ content: Content, _ heights: Heights) {
        guard !takeDiagram(from: &rest, content, heights) else { return }
        table = rest.takeTop(min(Self.tableRows(content), max(6, rest.rows - 9)))
    }

    /// - Returns: false if the cluster does not fit, or the user prefers the table.
    private mutating func takeDiagram(from rest: inout Rect, _ content: Content, _ heights: Heights) -> Bool {
        guard !content.prefersTable, content.members <= DiagramLayout.nodeLimit,
            rest.content.columns >= DiagramLayout.leastColumns
        else { return false }
        // The boxes keep their height when the headline's second line comes and goes.
        let room = rest.rows - (isSmall ? 0 : max(0, ScreenLayout.lowestBodyRow - rest.row))
        for (height, leaving) in heights {
            // With its frame. The first frame expects three members.
            let needed = DiagramLayout.rows(nodes: content.members == 0 ? 3 : content.members, height) + 2
            guard room - needed >= leaving else { continue }
            diagram = rest.takeTop(needed)
            boxHeight = height
            return true
        }
        return false
    }

    /// With its title, the titles of the columns, and its last row.
    private static func tableRows(_ content: Content) -> Int { max(1, content.members) + 3 }
}
