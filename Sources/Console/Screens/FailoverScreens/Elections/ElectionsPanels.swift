import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The layout that is in use, its tabs, and the focus.
extension ElectionsScreen {
    var layoutKind: ElectionsLayout.Kind {
        if timeMode != .normal || state.isReplaying || state.experiment != nil || state.entry != nil { return .closeUp }
        // A lesson plays a simulated run to show its votes and logs.
        return world.replay != nil && world.lesson != nil && picture.hasFrames ? .closeUp : .story
    }

    /// The layout of the whole view, also while one panel is enlarged.
    private var fullLayout: ElectionsLayout {
        let body = isSmall ? ScreenLayout(ScreenLayout.full).body : bodyRect
        return ElectionsLayout(body: body, layoutKind, nodes: world.elections.lanes.count)
    }

    var layout: ElectionsLayout { enlargedPanel.map { ElectionsLayout(body: bodyRect, enlarged: $0) } ?? fullLayout }

    func canFocus(_ panel: Panel) -> Bool { !fullLayout[panel].isEmpty }

    /// The panel in front of those that share a place: the one with the focus, or else the one with most to show.
    private func front(of tabs: [Panel]) -> Panel? {
        if tabs.contains(panel) { return panel }
        if tabs.contains(.votes), hasDetail { return .votes }
        return tabs.contains(.steps) ? .steps : tabs.first
    }

    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout
        let front = front(of: layout.tabs)
        return Self.panels.filter { !layout[$0].isEmpty && ($0 == front || !layout.tabs.contains($0)) }
            .map { ($0, layout[$0]) }
    }

    /// Keeps the focus on a panel of the layout. The close-up begins with the nodes, on which its keys act.
    mutating func settleFocus() {
        let kind = layoutKind
        if kind != state.layoutKind, kind == .closeUp, !state.isReplaying, panel != .messages { panel = .nodes }
        let (all, layout) = (Self.panels, fullLayout)
        if layout[panel].isEmpty, let index = all.firstIndex(of: panel) {
            // Tab and Shift-Tab skip the panels of the other layout.
            let isBackward = all[(index + 1) % all.count] == state.focus
            let order = isBackward ? Array(all[..<index].reversed()) : Array(all[index...])
            panel = order.first { !layout[$0].isEmpty && kind == state.layoutKind } ?? .nodes
        }
        (state.layoutKind, state.focus) = (kind, panel)
    }

    // MARK: Tabs

    private func tabName(_ panel: Panel) -> String {
        switch panel {
        case .nodes: "Nodes"
        case .votes: state.entry == nil ? "Votes" : "Entry"
        case .steps: "Steps"
        case .cost: "Cost"
        default: "All elections"
        }
    }

    /// The title of a panel, or the row of tabs if it shares its place.
    func title(_ own: String, of panel: Panel) -> [Span] {
        let tabs = layout.tabs
        guard tabs.contains(panel) else { return [Span(own, .title, .bold)] }
        return tabs.flatMap { tab in
            tab == panel
                ? [Span("[", .accent), Span(tabName(tab), .title, .bold), Span("]", .accent)]
                : [Span(" \(tabName(tab)) ", .dim)]
        }
    }

    func tab(at position: Position) -> Panel? {
        let layout = layout
        var offset = 0
        return layout.tabs.first { tab in
            let (place, width) = (layout[tab], tabName(tab).cellWidth + 2)
            defer { offset += width }
            return Rect(column: place.content.column + offset, row: place.row, columns: width, rows: 1).contains(
                position)
        }
    }
}
