import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The nodes at the moment that is shown: the Overview's diagram, with each node's timer, vote and log.
extension ElectionsScreen {
    /// It holds `term 12, voted for n2`.
    private static let boxTextColumns: Int = 19

    /// nil: the nodes are a table, or not in sight.
    var diagramLayout: DiagramLayout? {
        let layout = layout
        // An enlarged diagram would leave no room for the open entry.
        guard let height = layout.boxHeight, enlargedPanel == nil || state.entry == nil, !cluster.members.isEmpty,
            cluster.members.count == picture.nodes.count
        else { return nil }
        let longest: Int = cluster.members.map { $0.name.cellWidth + 2 }.max() ?? 0
        return DiagramLayout(
            in: layout[.nodes].content, nodes: cluster.members.count, height,
            textColumns: max(longest, Self.boxTextColumns))
    }

    func nodesTitle(_ name: String) -> [Span] {
        let title = Span(name, panel == .nodes && !isSmall ? .accent : .title, .bold)
        guard let moment, let shown else { return [title] }
        return [title, Span(" at \(Format.relative(elapsed(moment, in: shown))) of election \(shown.number)", .accent)]
    }

    func drawNodes(_ canvas: inout Canvas, _ rect: Rect) {
        guard let places = diagramLayout else { return drawNodeTable(&canvas, rect) }
        var diagram = ClusterDiagram(world, scene: state.scene)
        let open = selectedMember.flatMap { member in state.entry.map { (node: member.id, index: $0.index) } }
        diagram.showLogs(of: picture, boxColumns: places.boxes[0].columns, open: open)
        let title: [Span] = nodesTitle("Cluster")
        let age: Span? = moment == nil ? dataAge : nil
        let facts: [Span] = moment != nil ? [] : age.map { [$0] } ?? diagram.summary
        let keys: [[Span]] = nodeKeys.map(Self.marked)
        let room: Int = rect.content.columns - title.cellWidth - 6
        // In held time the keys matter more than the quorum.
        let shownFacts: [Span] = Array(facts.prefix(isHeld && age == nil ? 0 : keys.isEmpty ? facts.count : 1))
        // The leader's box is the heavy one, so only the title shows this panel's focus.
        canvas.panel(
            rect, title: title, right: shownFacts, keys: keys.first { (shownFacts + $0).cellWidth <= room } ?? [])
        canvas.diagram(diagram, places, selected: console.members.selected) { _ in .open(.clients) }
        for (node, box) in places.boxes.enumerated() { canvas.button(box, button(forRow: node, in: .nodes)) }
        if age != nil { canvas.quiet(rect.content) }
        canvas.legend(diagram.legend(for: places), below: rect)
    }

    /// The keys in the title, from the longest list to the shortest.
    private var nodeKeys: [String] {
        if moment != nil { return ["\(isAnimated ? "`p` stop" : "`p` play")  `Esc` back"] }
        guard timeObstacle == nil, mode != .readOnly else { return picture.hasFrames ? ["`↵` entry"] : [] }
        let time: String = isHeld ? "`A` step  `F` run" : "`F` hold"
        return ["\(time)  `T` fire timer  `E` write  `↵` entry", "\(time)  `T` fire timer  `E` write", time]
    }
}
