import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Overview's panels. An empty rectangle is a panel that has no place.
struct OverviewLayout: Hashable {
    /// The facts that decide about the panels, together with the size.
    struct Content: Hashable {
        var members: Int
        /// Rows of the limits of an attached cluster. 0: there is no such panel.
        var limits = 0
        /// Lanes and curves over time.
        var lanes = 1, curves = 1
        /// The guide of a new playground has the place of the curves.
        var hasGuide = false
        var hasRaft = false, hasPuts = false
        /// A panel is there for a watch or for the log only if it has lines.
        var hasWatch = false, hasLog = false
    }

    var nodes = Rect.empty
    var limits = Rect.empty
    /// What happened over time. In a new playground the guide has its place.
    var course = Rect.empty
    var events = Rect.empty
    // Only on large screens.
    /// The members of an attached cluster, side by side.
    var details = Rect.empty
    var watch = Rect.empty
    var log = Rect.empty
    var raft = Rect.empty
    var histogram = Rect.empty

    var panels: [Rect] { [nodes, limits, course, events, details, watch, log, raft, histogram] }

    /// A small window: the nodes directly below the sentence, and the events below them where they have room.
    /// - Parameter problems: rows below the table.
    static func small(body: Rect, members: Int, problems: Int) -> OverviewLayout {
        var layout = OverviewLayout(body: body, Content(members: members), enlarged: .nodes)
        // Its title is behind the sentence.
        layout.nodes = Rect(column: body.column, row: body.row - 1, columns: body.columns, rows: body.rows + 1)
        let used = 1 + max(1, members) + problems
        guard body.rows - used >= 3 else { return layout }
        layout.nodes.rows = used + 2
        layout.events = Rect(column: body.column, row: body.row + used, columns: body.columns, rows: body.rows - used)
        return layout
    }

    /// - Parameter enlarged: the panel that fills the body, if one does.
    init(body: Rect, _ content: Content, enlarged: Panel? = nil) {
        if let enlarged {
            if enlarged == .events { events = body } else { nodes = body }
            return
        }
        var rest = body
        // Its title, the titles of the columns, and the blank row below.
        let nodeRows = max(1, content.members) + 3
        switch SizeClass(body) {
        case .small:
            nodes = rest.takeTop(min(nodeRows, max(6, body.rows - 9)))
            if content.limits > 0, rest.rows >= 13 { limits = rest.takeTop(min(content.limits, 3) + 2) }
            // Two events, where the curves have a row each.
            let least = 1 + content.curves + 3
            course = rest.takeTop(min(rest.rows - 3, max(least, rest.rows - 4), OverviewLayout.courseRows(content, height: 5)))
            events = rest
        case .medium:
            nodes = rest.takeTop(min(nodeRows, body.rows - 18))
            if content.limits > 0, rest.rows >= 16 { limits = rest.takeTop(min(content.limits + 2, rest.rows - 12)) }
            course = rest.takeTop(min(rest.rows - 5, OverviewLayout.courseRows(content, height: content.curves > 1 ? 3 : 5)))
            events = rest
        case .large:
            // The diagram and the histogram are beside the others, where there is something to draw.
            var right = content.hasRaft || content.hasPuts ? rest.takeRight(body.columns * 36 / 100) : .empty
            nodes = rest.takeTop(min(nodeRows, body.rows - 33))
            if content.limits > 0 {
                limits = rest.takeTop(content.limits + 2)
                if right.isEmpty, rest.rows >= 32 { details = rest.takeTop(10) }
            }
            course = rest.takeTop(min(OverviewLayout.courseRows(content, height: details.isEmpty ? 6 : 4), rest.rows - 9))
            let hasStreams = content.hasWatch || content.hasLog
            if content.hasRaft { raft = right.takeTop(content.hasPuts || hasStreams ? 18 : right.rows) }
            if content.hasPuts { histogram = right.takeTop(hasStreams ? 14 : right.rows) }
            guard hasStreams else {
                events = rest
                break
            }
            // The events are beside the streams.
            events = right.isEmpty ? rest.takeLeft(rest.columns / 2) : right
            if content.hasWatch { watch = rest.takeTop(content.hasLog && rest.rows >= 20 ? rest.rows / 2 : rest.rows) }
            log = rest
        }
    }

    /// With curves of this height, a blank row above each, and the axis.
    private static func courseRows(_ content: Content, height: Int) -> Int {
        content.hasGuide ? 19 : content.lanes + content.curves * (height + 1) + 3
    }
}
