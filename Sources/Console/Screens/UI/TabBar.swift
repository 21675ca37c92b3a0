import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The row of tabs. The open view always has one. If some views have none, the last tab opens the help, which lists
/// them.
struct TabBar {
    struct Tab {
        /// nil: the tab for the other views.
        var view: ViewID?
        var text: String
        /// It includes the cells of the brackets.
        var rect: Rect
    }

    /// The views that keep their tabs longest come first.
    private static let priority: [ViewID] = [
        .overview, .keys, .watch, .elections, .latency, .chaos, .clients, .members, .leases, .log, .access, .incidents,
        .clusters, .registry,
    ]
    private static let moreText = "? more"

    private(set) var tabs: [Tab] = []
    /// The views without a tab, in the order of their keys.
    private(set) var hidden: [ViewID] = []

    /// - Parameter isUsable: false for a view that has nothing to show in this session.
    init(_ rect: Rect, open: ViewID, isUsable: (ViewID) -> Bool) {
        let isWide = rect.columns >= 110
        // Narrow windows have one blank between two tabs. The brackets of the open one take a cell more.
        func width(_ text: String, _ view: ViewID?) -> Int { text.cellWidth + (isWide || view == open ? 2 : 1) }
        func text(_ view: ViewID) -> String { "\(view.keyLabel) \(isWide ? view.title : view.shortTitle)" }
        var x = rect.column + (isWide ? 1 : 0)
        var room = rect.endColumn - x
        if ViewID.allCases.reduce(0, { $0 + width(text($1), $1) }) > room {
            room -= Self.moreText.cellWidth + 1 + width(text(open), open)
            let others = Self.priority.filter { $0 != open }
            for view in others.filter(isUsable) + others.filter({ !isUsable($0) }) {
                let needed = width(text(view), view)
                if needed <= room { room -= needed } else { hidden.append(view) }
            }
            hidden.sort { $0.rawValue < $1.rawValue }
        }
        let shown: [ViewID?] = ViewID.allCases.filter { !hidden.contains($0) }
        for view in shown + (hidden.isEmpty ? [] : [nil]) {
            let label = view.map(text) ?? Self.moreText
            let place = Rect(column: x, row: rect.row, columns: label.cellWidth + 2, rows: 1)
            tabs.append(Tab(view: view, text: label, rect: place))
            x += width(label, view)
        }
    }
}

extension Model {
    /// nil: the window has no row of tabs.
    var tabBar: TabBar? {
        var rect = ScreenLayout(size).tabs
        guard !rect.isEmpty else { return nil }
        rect.columns += world.lessonColumns
        return TabBar(rect, open: screen) {
            obstacle(toSeeing: $0) == nil && ($0 != .chaos || cluster.kind != .attached)
        }
    }

    mutating func clickTab(at position: Position) {
        guard let tab = tabBar?.tabs.first(where: { $0.rect.contains(position) }), !contexts.contains(.editor) else {
            return
        }
        guard let view = tab.view else { return overlay = HelpPage(over: self) }
        if let entry = Catalogue.entry(for: view) { perform(entry) }
    }

    /// The tab of the open view for the top line, in a window without a row of tabs. Its title yields to the leader.
    func loneTab(room: Int) -> String? {
        guard ScreenLayout(size).tabs.isEmpty else { return nil }
        let texts = [screen.title, screen.shortTitle].map { "[\(screen.keyLabel) \($0)] " }
        return texts.first { $0.cellWidth <= room } ?? "[\(screen.keyLabel)] "
    }

    func drawTabs(_ canvas: inout Canvas) {
        for tab in tabBar?.tabs ?? [] {
            let (column, row) = (tab.rect.column, tab.rect.row)
            if tab.view == screen {
                canvas.spans([Span("[", .accent), Span(tab.text, .text, .bold), Span("]", .accent)], column, row)
            } else {
                let isOff = tab.view.flatMap(obstacle(toSeeing:)) != nil
                let key = Span(String(tab.text.prefix(1)), isOff ? .faint : .key)
                canvas.spans([key, Span(String(tab.text.dropFirst()), isOff ? .faint : .dim)], column + 1, row)
            }
        }
    }
}
