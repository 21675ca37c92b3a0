import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The layout that is in use, and its tabs.
extension ElectionsScreen {
    var layout: ElectionsLayout {
        let nodes: Int = world.elections.lanes.count
        return enlargedPanel.map { ElectionsLayout(body: bodyRect, enlarged: $0, nodes: nodes) }
            ?? ElectionsLayout(body: bodyRect, nodes: nodes, steps: state.mostSteps)
    }

    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout
        let front = panelTabs(body)?.shown
        return Self.panels.filter { !layout[$0].isEmpty && ($0 == front || !layout.tabs.contains($0)) }
            .map { ($0, layout[$0]) }
    }

    /// The diagram has no rows.
    func listPart(of panel: Panel, _ inside: Rect) -> Rect {
        panel == .nodes && diagramLayout != nil ? .empty : inside
    }

    // MARK: Tabs

    private func tabName(_ panel: Panel) -> String {
        switch panel {
        case .timeline: "Time"
        case .votes: state.entry == nil ? "Votes" : "Entry"
        case .messages: "Messages"
        case .steps: "Steps"
        case .cost: "Cost"
        default: "All elections"
        }
    }

    /// In front is the panel with the focus, or else the one that the next key is about, or else the story.
    func panelTabs(_ body: Rect) -> PanelTabs? {
        let layout = layout
        guard let first = layout.tabs.first else { return nil }
        let hasLanes: Bool = layout[first].rows >= world.elections.lanes.count + ElectionsLayout.laneRows
        let story: Panel =
            first == .timeline && (hasLanes || shown?.cause ?? .firstLeader == .firstLeader) ? first : .steps
        let detail: Panel? = state.entry != nil ? .votes : isHeld && moment == nil ? .messages : nil
        let front: Panel = layout.tabs.contains(panel) ? panel : detail ?? story
        return PanelTabs(layout.tabs.map { PanelTabs.Tab($0, tabName($0)) }, in: layout[first], focus: front)
    }
}
