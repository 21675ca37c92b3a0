import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The panels of the Latency screen. An empty rectangle has no place.
struct LatencyLayout: Hashable {
    var chart = Rect.empty
    /// The parts of a call, and beside them the nodes.
    var parts = Rect.empty
    var members = Rect.empty
    var callers = Rect.empty
    var slow = Rect.empty
    /// The way of the selected slow call. Except on large screens, it takes the place of the nodes.
    var way = Rect.empty
    /// Except on large screens, the two lists share one place.
    var tabs: PanelTabs?

    /// A call has at most so many parts that matter.
    private static let partRows = 4

    /// - Parameters:
    ///   - isEnlarged: the focused panel fills the body.
    ///   - rows: those of the three lists.
    ///   - hasWay: a slow call is selected.
    ///   - hasWorkload: a list has a row for it.
    init(
        body: Rect, focus: Panel, isEnlarged: Bool, rows: (members: Int, callers: Int, slow: Int), hasWay: Bool,
        hasWorkload: Bool
    ) {
        var rest = body
        if isEnlarged {
            switch focus {
            case .callers: callers = rest
            case .slow:
                if hasWay, rest.columns >= 80 { way = rest.takeRight(max(40, rest.columns * 45 / 100)) }
                slow = rest
            case .parts: parts = rest
            case .members: members = rest
            default: chart = rest
            }
            return
        }
        let size = SizeClass(body)
        let (least, most) = size == .small ? (Self.partRows, 6) : (Self.partRows + 1, 10)
        let middle = (rows.members + 1).clamped(to: least...most) + 2
        // The lists keep their rows when the headline's second line comes.
        let lowest = max(4, (body.endRow - ScreenLayout.lowestBodyRow - middle) * (size == .large ? 50 : 40) / 100)
        var lists = rest.takeBottom(lowest + (hasWorkload ? 1 : 0))
        parts = rest.takeBottom(middle)
        members = parts.takeRight(body.columns / 2)
        chart = rest
        if size == .large {
            callers = lists.takeTop(
                lists.rows / 2, wanted: max(3, rows.callers) + (hasWorkload ? 4 : 3), below: max(7, rows.slow + 3))
            if hasWay { way = lists.takeRight(body.columns * 45 / 100) }
            slow = lists
        } else {
            let tabs = PanelTabs([.init(.callers, "Programs"), .init(.slow, "Slowest calls")], in: lists, focus: focus)
            (callers, slow, self.tabs) = (tabs.place(of: .callers), tabs.place(of: .slow), tabs)
            if hasWay, focus == .slow { swap(&way, &members) }
        }
    }
}
