import QuarterdeckScreenKit
import QuarterdeckWidgets

struct MembersLayout: Hashable {
    var bench = Rect.empty
    var table = Rect.empty
    /// The selected member. On large screens all members have their place in it, side by side.
    var detail = Rect.empty
    var events = Rect.empty

    private static let detailRows = 12

    /// - Parameter bench: the number of its lines. The other panels come first where there is little room.
    init(body: Rect, members: Int, bench lines: Int, enlarged: Panel? = nil) {
        if let enlarged {
            if enlarged == .bench { bench = body } else { table = body }
            return
        }
        var rest = body
        // Its title, the titles of the columns, and the blank row below.
        let rows = max(1, members) + 3
        bench = rest.takeTop(min(max(1, lines) + 2, max(4, body.rows - min(rows, 6) - 4)))
        table = rest.takeTop(min(rows, rest.rows - 4))
        if SizeClass(body) == .large, rest.rows >= MembersLayout.detailRows + 8 {
            detail = rest.takeTop(MembersLayout.detailRows + 2)
            events = rest
        } else {
            if rest.columns >= 110 { events = rest.takeRight(rest.columns * 2 / 5) }
            detail = rest
        }
    }
}
