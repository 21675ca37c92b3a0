import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Watch view's panels. An empty rectangle is a panel that has no place. The panel with the keyboard has one.
struct WatchLayout: Hashable {
    var list = Rect.empty
    var busy = Rect.empty
    var stream = Rect.empty
    var change = Rect.empty
    var pins = Rect.empty

    /// The title, the titles of the columns and the blank row of a list.
    private static let frameRows = 3

    init(body: Rect, watches: Int, families: Int, pins pinCount: Int, focus: Panel, isEnlarged: Bool) {
        let size = SizeClass(body)
        if watches == 0 || isEnlarged || size == .small && focus == .change {
            switch watches == 0 ? .watchList : focus {
            case .watchList: list = body
            case .busy: busy = body
            case .change: change = body
            default: stream = body
            }
            return
        }
        var rest = body
        if watches > 1 || focus == .watchList {
            list = rest.takeTop(min(watches + Self.frameRows, max(4, body.rows / (focus == .watchList ? 3 : 5))))
        }
        if size != .small {
            change = rest.takeBottom(focus == .change ? rest.rows / 2 : rest.rows * 3 / 10)
            if pinCount > 0 { pins = change.takeRight(body.columns * 45 / 100) }
        } else if pinCount > 0 {
            pins = rest.takeBottom(min(pinCount + 2, rest.rows / 3))
        }
        if families > 0 || focus == .busy {
            let room = rest.rows * (focus == .busy ? 3 : 2) / 5
            busy = rest.takeTop(min(max(1, families) + Self.frameRows, max(Self.frameRows + 1, room)))
        }
        stream = rest
    }
}

extension WatchScreen {
    func layout(_ body: Rect) -> WatchLayout {
        let session = state.selected
        return WatchLayout(
            body: body, watches: state.sessions.count, families: session?.busy.panel.rows.count ?? 0,
            pins: session?.pins.count ?? 0, focus: panel, isEnlarged: enlargedPanel != nil)
    }

    package func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout(body)
        return [(.watchList, layout.list), (.stream, layout.stream), (.busy, layout.busy), (.change, layout.change)]
    }
}
