import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The panels of the Latency screen. An empty rectangle has no place.
struct LatencyLayout: Hashable {
    /// The chart of whole calls, and below it the parts.
    var chart = Rect.empty
    var callers = Rect.empty
    /// The slowest calls, and beside them the way of the selected one.
    var slow = Rect.empty
    var members = Rect.empty
    /// One row.
    var workload = Rect.empty
    /// Except on large screens, the two lists share one place.
    var tabs: PanelTabs?

    /// - Parameters:
    ///   - isEnlarged: the focused panel fills the body.
    ///   - rows: those of the programs or the nodes, whichever are more, and those of the slowest calls.
    init(body: Rect, focus: Panel, isEnlarged: Bool, hasWorkload: Bool, rows: (upper: Int, slow: Int) = (0, 0)) {
        var rest = body
        // Above the row for the last action, which is also the blank row of the lowest panels.
        if hasWorkload { workload = Rect(column: body.column, row: body.endRow - 2, columns: body.columns, rows: 1) }
        rest.rows -= hasWorkload ? 1 : 0
        if isEnlarged {
            switch focus {
            case .callers: callers = rest
            case .slow: slow = rest
            default: chart = rest
            }
            return
        }
        chart = rest.takeTop(min(24, max(12, body.rows * 57 / 100)))
        if SizeClass(body) == .large {
            callers = rest.takeTop(rest.rows / 2, wanted: max(3, rows.upper) + 3, below: rows.slow + 4)
            members = callers.takeRight(body.columns * 42 / 100)
            slow = rest
        } else {
            let tabs = PanelTabs([.init(.callers, "Programs"), .init(.slow, "Slowest calls")], in: rest, focus: focus)
            (callers, slow, self.tabs) = (tabs.place(of: .callers), tabs.place(of: .slow), tabs)
        }
    }
}

/// The rows inside the chart's panel.
struct ChartLayout: Hashable {
    var plot = Rect.empty
    /// The time axis, with its events.
    var events = Rect.empty
    var partsTitle = Rect.empty
    var parts = Rect.empty
    var source = Rect.empty

    /// - Parameters:
    ///   - suspects: their number, if all figures are shown. They come first where rows are few.
    ///   - count: the parts that there are to show.
    init(_ panel: Rect, suspects: Int?, parts count: Int) {
        var rest = panel.content
        if let suspects {
            let spare = rest.rows - suspects
            source = spare >= 2 ? rest.takeBottom(1) : .empty
            plot = spare >= 5 ? rest.takeTop(spare - 2) : .empty
            events = spare >= 1 ? rest.takeTop(1) : .empty
            parts = rest
            return
        }
        let isRoomy = rest.rows >= 10
        parts = rest.takeBottom(min(rest.rows >= 14 ? 4 : 3, (rest.rows - 1) / 2, max(3, count)))
        if isRoomy {
            partsTitle = rest.takeBottom(1)
            _ = rest.takeBottom(1)
        }
        events = rest.takeBottom(1)
        plot = rest
    }
}
