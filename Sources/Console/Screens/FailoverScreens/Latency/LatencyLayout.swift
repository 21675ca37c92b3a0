import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Latency view's panels; an empty rectangle is a panel that found no place.
struct LatencyLayout: Hashable {
    var heat = Rect.empty
    /// A second heat map, of the same width: gets below puts.
    var companion = Rect.empty
    /// A third one, where no workload runs: its list of slow requests needs no room.
    var third = Rect.empty
    var stages = Rect.empty
    var fsync = Rect.empty
    var rates = Rect.empty
    var slow = Rect.empty
    /// The user's programs, above all others.
    var programs = Rect.empty
    /// One row without a border: the workload and the verdict about it. Always there.
    var verdict: Rect

    /// - Parameters:
    ///   - members: rows of the tables by node.
    ///   - focus: the panel that has the keyboard; where there is room for few, it is one of them.
    ///   - hasSlow: something is in the list of slow requests.
    ///   - hasWorkload: requests are measured, so that some may be slow.
    ///   - isEnlarged: the focused panel fills the body.
    init(body: Rect, members: Int, focus: Panel, hasSlow: Bool, hasWorkload: Bool = true, isEnlarged: Bool = false) {
        var rest = body
        verdict = rest.takeBottom(1)
        if isEnlarged {
            switch focus {
            case .stages: stages = rest
            case .fsync: fsync = rest
            case .rates: rates = rest
            case .slow: slow = rest
            default: heat = rest
            }
            return
        }
        let rows = max(1, members), showsSlow = hasSlow || hasWorkload || focus == .slow
        switch SizeClass(body) {
        case .small:
            // The lower part depends on the focus: two tables, or the list.
            var lower = rest.takeBottom(min(7, rest.rows - 10))
            heat = rest
            switch focus {
            case .slow: slow = lower
            case .rates:
                stages = lower.takeLeft(lower.columns / 2)
                rates = lower
            case .fsync, .stages:
                stages = lower.takeLeft(lower.columns / 2)
                fsync = lower
            default:
                if hasSlow { slow = lower } else {
                    stages = lower.takeLeft(lower.columns / 2)
                    fsync = lower
                }
            }
        case .medium:
            let room = rest.rows
            if showsSlow { slow = rest.takeBottom(min(8, room / 4)) }
            // All stages have room where there is no list of slow requests.
            var middle = rest.takeBottom(showsSlow ? min(max(rows + 4, 9), room / 3) : min(max(rows + 4, 13), room / 2))
            fsync = middle.takeLeft(middle.columns / 2)
            rates = middle
            stages = rest.takeRight(min(46, max(38, rest.columns / 3)))
            heat = rest
        case .large:
            if showsSlow { slow = rest.takeBottom(min(14, rest.rows / 4)) }
            var right = rest.takeRight(min(76, rest.columns * 38 / 100))
            stages = right.takeTop(min(14, right.rows / 3))
            rates = right.takeBottom(min(14, max(10, right.rows - rows - 5)))
            fsync = right
            heat = rest.takeTop(showsSlow ? (rest.rows + 1) / 2 : (rest.rows + 2) / 3)
            if !showsSlow { third = rest.takeBottom(rest.rows / 2) }
            companion = rest
        }
    }
}
