import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The panels of the Latency screen. An empty rectangle has no place. The figures never change the layout.
struct LatencyLayout: Hashable {
    /// The chart without its heat map: title, events, six suspects, source, and the blank row.
    static let chartRows = 10

    var chart = Rect.empty
    var callers = Rect.empty
    var slow = Rect.empty
    /// The way of the selected call.
    var way = Rect.empty
    var members = Rect.empty
    /// One row.
    var workload = Rect.empty

    /// - Parameter isEnlarged: the focused panel fills the body.
    init(body: Rect, focus: Panel, isEnlarged: Bool, hasWorkload: Bool) {
        var rest = body
        // Above the row for the last action, which is also the blank row of the lowest panels.
        if hasWorkload { workload = Rect(column: body.column, row: body.endRow - 2, columns: body.columns, rows: 1) }
        rest.rows -= hasWorkload ? 1 : 0
        let size = SizeClass(body)
        if isEnlarged || size == .small {
            if focus == .heat {
                chart = rest.takeTop(isEnlarged ? rest.rows : max(Self.chartRows + 4, rest.rows - 8))
            } else if !isEnlarged {
                // The heat map gives way to the list that has the keyboard. The suspects stay.
                chart = rest.takeTop(max(Self.chartRows - 1, rest.rows - 12))
            }
            guard focus == .slow else {
                callers = rest
                return
            }
            if rest.columns >= 80 { way = rest.takeRight(rest.columns * 46 / 100) }
            slow = rest
            return
        }
        chart = rest.takeTop(min(Self.chartRows + 17, rest.rows * 55 / 100))
        var right = rest.takeRight(rest.columns * 42 / 100)
        callers = rest.takeTop(min(12, rest.rows / 2))
        slow = rest
        way = right.takeTop(size == .large ? 14 : right.rows)
        members = right
    }
}
