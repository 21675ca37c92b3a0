import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Watch view's panels. An empty rectangle is a panel that has no place.
struct WatchLayout: Hashable {
    var list = Rect.empty
    var stream = Rect.empty
    /// The whole value of an event. Not on small screens.
    var event = Rect.empty

    /// - Parameter enlarged: the panel that fills the body, if one does.
    init(body: Rect, watches: Int, enlarged: Panel? = nil) {
        if let enlarged {
            if enlarged == .watchList { list = body } else { stream = body }
            return
        }
        var rest = body
        // Without a watch, there is nothing to show but how to open one.
        list = watches == 0 ? rest.takeTop(body.rows) : rest.takeTop(min(watches + 3, max(4, body.rows / 3)))
        if SizeClass(body) == .large { event = rest.takeRight(body.columns * 36 / 100) }
        if SizeClass(body) == .medium, watches > 0, rest.rows >= 20 { event = rest.takeBottom(rest.rows / 3) }
        stream = rest
    }
}
