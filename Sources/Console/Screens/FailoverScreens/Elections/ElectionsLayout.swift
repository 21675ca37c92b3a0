import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Elections view's panels. An empty rectangle is a panel that has no place.
struct ElectionsLayout: Hashable {
    var timeline: Rect
    var steps = Rect.empty
    var cost = Rect.empty
    var list = Rect.empty

    init(body: Rect, lanes: Int, focused: Panel, enlarged: Panel? = nil) {
        if let enlarged {
            timeline = enlarged == .timeline ? body : .empty
            steps = enlarged == .steps ? body : .empty
            cost = enlarged == .cost ? body : .empty
            list = enlarged == .elections ? body : .empty
            return
        }
        var rest = body
        // With its title, the axis, the clients, and the blank row below.
        let rows = max(lanes, 1) + 4
        switch SizeClass(body) {
        case .small:
            timeline = rest.takeTop(min(rows + 2, body.rows - 7))
            // One of the others has the place below. Tab brings the next.
            if focused == .elections { list = rest } else if focused == .cost { cost = rest } else { steps = rest }
        case .medium:
            // Below the second line of the sentence.
            _ = rest.takeTop(1)
            timeline = rest.takeTop(min(rows + 4, body.rows - 17))
            var middle = rest.takeTop(min(13, max(rest.rows * 2 / 3, rest.rows - 8)))
            list = rest
            steps = middle.takeLeft(middle.columns * 6 / 10)
            cost = middle
        case .large:
            _ = rest.takeTop(1)
            timeline = rest.takeTop(min(rows + 8, body.rows - 28))
            var middle = rest.takeTop(min(18, rest.rows / 2))
            list = rest
            steps = middle.takeLeft(middle.columns * 6 / 10)
            cost = middle
        }
    }
}
