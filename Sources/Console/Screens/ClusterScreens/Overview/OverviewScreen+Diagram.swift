import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The panel with the diagram, and the selection in it.
extension OverviewScreen {
    /// nil: the layout has no diagram.
    func diagramLayout(_ layout: OverviewLayout) -> DiagramLayout? {
        let members: [MemberState] = cluster.members
        guard !layout.diagram.isEmpty, !members.isEmpty else { return nil }
        // The frames of a partition have no links for the votes.
        let sides: [[Int]] = (state.scene == nil ? verdict.sides(in: cluster) : []).map { side in
            members.indices.filter { side.contains(members[$0].id) }
        }
        let stopped: [Int] = members.indices.filter { !sides.joined().contains($0) }
        // The last column of a small window's body is not visible.
        var panel: Rect = layout.diagram
        if isSmall { panel.columns -= 1 }
        let groups: [[Int]] = stopped.isEmpty ? sides : sides + [stopped]
        if !sides.isEmpty, let split = DiagramLayout(in: panel, sides: groups, layout.boxHeight) { return split }
        let longest: Int = members.map { max($0.name.cellWidth + 2, $0.endpoint.cellWidth) }.max() ?? 0
        return DiagramLayout(in: layout.diagram.content, nodes: members.count, layout.boxHeight, textColumns: longest)
    }

    /// The next step of the dot that stands for the heartbeats. Only members with a stream report them.
    var heartbeatDue: Moment? {
        guard state.showsDiagram, replay == nil, world.leader != nil, world.samples.count > 1 else { return nil }
        let stepMilliseconds: Int64 = 250
        return now.later(by: .milliseconds(stepMilliseconds - now.milliseconds % stepMilliseconds))
    }

    func drawDiagram(_ canvas: inout Canvas, _ layout: OverviewLayout) {
        guard !layout.diagram.isEmpty else { return }
        let diagram = ClusterDiagram(world, scene: state.scene)
        let places: DiagramLayout? = diagramLayout(layout)
        let frames: [Rect] = places?.sides ?? []
        if frames.isEmpty { drawPanel(&canvas, layout, summary: diagram.summary) }
        for (index, frame) in frames.enumerated() {
            drawSide(&canvas, frame, diagram.sides.dropFirst(index).first, isFirst: index == 0)
        }
        guard let places else { return }
        canvas.diagram(diagram, places, selected: console.members.selected) { label in
            ClientsScreen.button { $0.select(labelled: label) }
        }
        for (node, box) in places.boxes.enumerated() { canvas.button(box, button(forRow: node, in: .nodes)) }
        if dataAge != nil, state.scene?.isReplay != true { canvas.quiet(layout.diagram.content) }
        let frame: Rect = frames.first ?? layout.diagram
        canvas.caption(Self.joined(diagram.remarks, width: frame.content.columns), below: frame)
    }

    private func drawPanel(_ canvas: inout Canvas, _ layout: OverviewLayout, summary: [Span]) {
        // Old figures do not show that the cluster can write now.
        var facts: [Span] = dataAge.map { [$0] } ?? summary
        let key: [Span] = [Span("  t", .key, .bold), Span(" table", .dim)]
        // The title and a short line come before them.
        if layout.table.isEmpty, (facts + key).cellWidth + 12 <= layout.diagram.content.columns { facts += key }
        // The leader's box is the heavy one, so only the title shows this panel's focus.
        canvas.panel(layout.diagram, title: [Span("Cluster", panel == .nodes ? .accent : .title, .bold)], right: facts)
    }

    /// - Parameter side: nil: the frame has the nodes that do not run.
    private func drawSide(_ canvas: inout Canvas, _ frame: Rect, _ side: ClusterDiagram.Side?, isFirst: Bool) {
        let hasQuorum: Bool = side?.hasQuorum == true
        canvas.frame(frame, hasQuorum ? .heavy : .dashed, .ink(hasQuorum ? .ok : side == nil ? .border : .bad))
        let all: [Span] = dataAge.map { [$0] } ?? side?.title ?? [Span("not running", .dim)]
        let title: [Span] = all.cellWidth <= frame.content.columns ? all : Array(all.prefix(1))
        let padded: [Span] = [Span(" ")] + title + [Span(" ")]
        canvas.spans(padded, frame.column + 1, frame.row, width: frame.columns - 2)
        if !isFirst, side != nil { canvas.text("✕", frame.column - 1, frame.row + frame.rows / 2, .ink(.bad, .bold)) }
    }

    /// As many remarks as fit, and the number of the others.
    private static func joined(_ remarks: [Span], width: Int) -> [Span] {
        for count in stride(from: remarks.count, to: 0, by: -1) {
            var line: [Span] = Array(remarks.prefix(count).flatMap { [Span(" · ", .dim), $0] }.dropFirst())
            if count < remarks.count { line.append(Span(" · \(remarks.count - count) more", .dim)) }
            if line.cellWidth <= width || count == 1 { return line }
        }
        return []
    }
}
