import Base
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Watch view's panels. An empty rectangle is a panel that has no place.
struct WatchLayout: Hashable {
    var list = Rect.empty
    var busy = Rect.empty
    var stream = Rect.empty
    var change = Rect.empty
    var pins = Rect.empty
    /// The panels without a place of their own share that of the changes.
    var tabs: PanelTabs?

    /// The title, the titles of the columns and the blank row of a list.
    private static let frameRows = 3

    /// The details grow with the window, and within these bounds with their content.
    static func detailRows(in body: Rect) -> ClosedRange<Int> { body.rows / 4...body.rows * 2 / 5 }

    /// - Parameters:
    ///   - detailRows: those of the longest change so far.
    ///   - title: of the list of changes.
    init(
        body: Rect, watches: Int, families: Int, pins pinCount: Int, detailRows: Int = 0, title: String, focus: Panel,
        isEnlarged: Bool
    ) {
        if watches == 0 || isEnlarged {
            place(watches == 0 ? .watchList : focus, in: body)
            return
        }
        var rest = body
        if watches > 1 { list = rest.takeTop(min(watches + Self.frameRows, max(5, body.rows / 4))) }
        if SizeClass(body) != .small {
            change = rest.takeBottom((max(detailRows, 4 * pinCount) + 2).clamped(to: Self.detailRows(in: body)))
            if pinCount > 0 { pins = change.takeRight(body.columns * 45 / 100) }
        } else if pinCount > 0 {
            pins = rest.takeBottom(min(pinCount + 2, rest.rows / 3))
        }
        if families > 0 {
            busy = rest.takeTop(min(families + Self.frameRows, max(Self.frameRows + 1, rest.rows * 2 / 5)))
        }
        var shared = [PanelTabs.Tab(.stream, title)]
        if busy.isEmpty { shared.append(PanelTabs.Tab(.busy, "Busiest")) }
        if change.isEmpty { shared.append(PanelTabs.Tab(.change, "Details")) }
        if list.isEmpty { shared.append(PanelTabs.Tab(.watchList, "Watches")) }
        if shared.count > 1 { tabs = PanelTabs(shared, in: rest, focus: focus) }
        place(tabs?.shown ?? .stream, in: rest)
    }

    private mutating func place(_ panel: Panel, in rect: Rect) {
        switch panel {
        case .watchList: list = rect
        case .busy: busy = rect
        case .change: change = rect
        default: stream = rect
        }
    }
}

extension WatchScreen {
    func layout(_ body: Rect) -> WatchLayout {
        let session = state.selected
        let title = session.map { streamTitle(of: $0).map(\.text).joined() }
        return WatchLayout(
            body: body, watches: state.sessions.count, families: session?.busy.busyCount ?? 0,
            pins: session?.pins.count ?? 0, detailRows: session?.mostDetailRows ?? 0, title: title ?? "",
            focus: panel, isEnlarged: enlargedPanel != nil)
    }

    package func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout(body)
        return [(.watchList, layout.list), (.stream, layout.stream), (.busy, layout.busy), (.change, layout.change)]
    }

    package func panelTabs(_ body: Rect) -> PanelTabs? { layout(body).tabs }
}
