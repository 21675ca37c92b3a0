import QuarterdeckModel
import QuarterdeckMonitoring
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
        return ElectionsLayout(
            body: body, layoutKind, nodes: world.elections.lanes.count, rows: (state.mostSteps, state.list.count))
    }

    var layout: ElectionsLayout { enlargedPanel.map { ElectionsLayout(body: bodyRect, enlarged: $0) } ?? fullLayout }

    func canFocus(_ panel: Panel) -> Bool { !fullLayout[panel].isEmpty }

    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout
        let front = panelTabs(body)?.shown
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

    /// In front is the panel with the focus, or else the one with most to show.
    func panelTabs(_ body: Rect) -> PanelTabs? {
        let layout = layout
        guard let first = layout.tabs.first else { return nil }
        let front = layout.tabs.contains(panel) ? panel : layout.tabs.contains(.votes) && hasDetail ? .votes : .steps
        return PanelTabs(layout.tabs.map { PanelTabs.Tab($0, tabName($0)) }, in: layout[first], focus: front)
    }
}
