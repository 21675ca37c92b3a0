import QuarterdeckClusterScreens
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The row of tabs. A tab has its view's name, or is left out. The places do not depend on the open view.
struct TabBar {
    struct Tab {
        var view: ViewID
        /// It includes the cells of the brackets.
        var rect: Rect

        var text: String { "\(view.keyLabel) \(view.title)" }
    }

    /// The views that keep their tabs longest come first.
    private static let priority: [ViewID] = [
        .overview, .keys, .watch, .elections, .latency, .chaos, .members, .clients, .registry, .leases, .log, .access,
        .incidents, .clusters,
    ]
    /// For `? 8 more views`, or for `[% Kubernetes]`.
    private static let lastPlaceColumns = 15

    private(set) var tabs: [Tab] = []
    /// The end of the row. It names the open view if that has no tab, and opens the menu with all views.
    let lastPlace: Rect

    /// - Parameter views: those that have something to show for this cluster.
    init(_ rect: Rect, views: [ViewID]) {
        var rest = rect
        lastPlace = rest.takeRight(Self.lastPlaceColumns)
        var room = rest.columns
        let shown = Self.priority.filter(views.contains).filter { view in
            guard view.title.count + 4 <= room else { return false }
            room -= view.title.count + 4
            return true
        }
        for view in ViewID.allCases where shown.contains(view) {
            tabs.append(Tab(view: view, rect: rest.takeLeft(view.title.count + 4)))
        }
    }
}

extension Model {
    /// nil: the window has no row of tabs.
    var tabBar: TabBar? {
        var rect = ScreenLayout(size).tabs
        guard !rect.isEmpty else { return nil }
        rect.columns += world.lessonColumns
        return TabBar(rect, views: tabbedViews)
    }

    private var tabbedViews: [ViewID] { ViewID.allCases.filter { obstacle(toSeeing: $0) == nil && hasContent($0) } }

    private func hasContent(_ view: ViewID) -> Bool {
        switch view {
        case .overview, .elections, .latency, .members, .log, .clients: true
        case .keys, .watch, .leases, .access: replay == nil
        case .chaos: cluster.kind == .playground
        case .registry: screens[KeysScreen.self].hasKubernetesKeys
        case .incidents: replay != nil || recorded != nil
        case .clusters: screens[ClustersScreen.self].clusters?.isEmpty == false
        }
    }

    /// The tab of the open view for the top line, in a window without a row of tabs. Its title yields to the leader.
    func loneTab(room: Int) -> String? {
        guard ScreenLayout(size).tabs.isEmpty else { return nil }
        let text = "[\(screen.keyLabel) \(screen.title)] "
        return text.cellWidth <= room ? text : "[\(screen.keyLabel)] "
    }

    func drawTabs(_ canvas: inout Canvas) {
        guard let bar = tabBar else { return }
        let isEditing = contexts.contains(.editor)
        for tab in bar.tabs where tab.view != screen {
            let spans = [Span(tab.view.keyLabel, isEditing ? .faint : .key), Span(" " + tab.view.title, .dim)]
            canvas.spans(spans, tab.rect.column + 1, tab.rect.row)
            canvas.button(tab.rect, KeyPress(label: tab.view.keyLabel).map(Button.key))
        }
        var last = bar.lastPlace
        let open = bar.tabs.first { $0.view == screen }
        let tab = open ?? TabBar.Tab(view: screen, rect: last.takeRight(screen.title.count + 5))
        // The brackets mark it without colours.
        let width = canvas.spans(
            [Span("[", .accent), Span(tab.text, .title, .bold), Span("]", .accent)], tab.rect.column, tab.rect.row)
        canvas.background(Rect(column: tab.rect.column, row: tab.rect.row, columns: width, rows: 1), .select)
        guard open != nil else { return canvas.button(tab.rect, .menu) }
        let omitted = tabbedViews.filter { view in !bar.tabs.contains { $0.view == view } }
        let count = omitted.count
        // In a lesson, ? opens the glossary.
        let key = Span(world.lesson?.isLesson == true ? "F1" : "?", isEditing ? .faint : .key)
        let more = [key, Span(" \(Format.plural(Int64(count), "more view"))", .dim)]
        if count > 0 { canvas.spans(more, last.endColumn - more.cellWidth - (count < 10 ? 1 : 0), last.row) }
        canvas.auditOmitted(omitted.map(\.title), from: Rect(column: 0, row: last.row, columns: last.column, rows: 1))
    }
}

extension Button {
    /// It is on the name of a view that has no tab, since the menu has all views.
    static var menu: Button { .key(KeyPress(.function(1))) }
}
