import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The nodes where the diagram does not fit: a row for each, with its role, term, vote, timer and the end of its log.
extension ElectionsScreen {
    private typealias Node = ClusterPicture.Node

    func drawNodeTable(_ canvas: inout Canvas, _ rect: Rect) {
        var rect = rect
        // An enlarged panel shows the open entry below the nodes.
        if enlargedPanel != nil, state.entry != nil { drawDetail(&canvas, rect.takeBottom(5)) }
        let width = rect.content.columns
        var columns = nodeColumns(width: width)
        if picture.hasFrames {
            let used = columns.reduce(0) { $0 + $1.width + 1 }
            let window = LogWindow(picture, open: state.entry?.index, width: width - used)
            columns.append(
                Column(window.title, max(1, width - used), rank: 0, isFlexible: true) { node in
                    .spans(window.cells(of: node, open: node.id == selectedMember?.id ? state.entry : nil))
                })
        } else {
            columns += indexColumns
        }
        let foot = nodesFoot.map(Self.marked)
        drawList(
            &canvas, rect, .nodes, title: nodesTitle("Nodes"),
            hint: foot.first { $0.cellWidth <= width } ?? foot.last ?? [],
            Table(picture.nodes, columns, empty: [[Span(connectionText, .dim)]]))
    }

    private func nodeColumns(width: Int) -> [Column<Node>] {
        let names = min(width < 60 ? 6 : 14, picture.nodes.map(\.name.cellWidth).max() ?? 2)
        let terms = picture.nodes.compactMap(\.term).max().map { "\($0)".count } ?? 1
        var columns: [Column<Node>] = [
            Column("", names, rank: 0) { .tail($0.name, .ink(.text, $0.state == .leader ? .bold : [])) },
            Column("", 11, rank: 0) { node in
                let (glyph, label, slot) = RoleLanes.text(node.state)
                return .spans([Span("\(glyph) \(label)", slot)])
            },
            Column("TERM", max(4, terms), .right, rank: 0) {
                .text($0.term.map { "\($0)" }, $0.isOld ? .faint : .text)
            },
        ]
        if width >= 60, picture.nodes.contains(where: { $0.vote != nil }) {
            columns.append(
                Column("VOTE", max(4, names), rank: 2) { node in
                    guard let vote = node.vote, vote != .none else { return .empty }
                    return .tail(name(of: vote), .ink(node.isOld ? .faint : .text))
                })
        }
        guard picture.hasFrames, width >= 44 else { return columns }
        let bar = width >= 150 ? 24 : width >= 100 ? 16 : width >= 70 ? 8 : 0
        return columns + [Column("TIMER", bar + (bar > 0 ? 10 : 9), rank: 1) { timer(of: $0, bar: bar) }]
    }

    private func timer(of node: Node, bar: Int) -> TableCell {
        guard let frame = node.frame else { return .text("no report", .faint) }
        func fitting(_ slot: Slot, _ texts: String...) -> TableCell {
            .fitted { width in [Span(texts.first { $0.cellWidth < width } ?? "", slot)] }
        }
        if node.isOld {
            let age = Format.age(picture.at.since(frame.at))
            return fitting(.faint, "last report \(age) ago", "as of \(age) ago", "\(age) ago")
        }
        guard let timer = node.timer else {
            guard frame.role == .leader else { return .empty }
            if picture.leader?.id == node.id { return fitting(.faint, "sends heartbeats") }
            return fitting(.warn, "still believes it leads", "thinks it leads", "\"leads\"")
        }
        // All bars have one scale, so that the shortest one runs out first.
        let longest = picture.nodes.compactMap(\.timer?.lengthMicroseconds).max() ?? 1
        let isLate = (timer.lengthMicroseconds - timer.leftMicroseconds) * 3 > timer.lengthMicroseconds
        let text = Format.span(milliseconds: timer.leftMicroseconds / 1_000)
        return .drawing { canvas, place in
            canvas.gauge(
                Int(timer.leftMicroseconds), of: Int(longest), place.column, place.row, width: bar,
                .ink(isLate ? .warn : .dim))
            canvas.textRight(text, endingAt: place.endColumn - 1, place.row, .ink(isLate ? .warn : .dim))
        }
    }

    /// The indexes of a cluster without frames, as far as it gives them.
    private var indexColumns: [Column<Node>] {
        let all: [(title: String, index: (Node) -> UInt64?)] = [
            ("LAST ENTRY", \.lastIndex), ("COMMITTED", \.commit), ("APPLIED", \.applied),
        ]
        let known = all.filter { column in picture.nodes.contains { column.index($0) != nil } }
        let columns = known.map { title, index in
            Column<Node>(title, 13, .right, rank: 3) { .text(index($0).map(Format.count), $0.isOld ? .faint : .text) }
        }
        let remark = Column<Node>("", 14, rank: 4, isFlexible: true) { node in
            node.isOld && node.term != nil ? .text("  last report", .faint) : .empty
        }
        return columns + [remark]
    }

    /// The row below the nodes, from the longest text to the shortest.
    private var nodesFoot: [String] {
        guard picture.hasFrames else {
            if replay != nil { return ["This recording has no logs, timers or messages.", "No logs were recorded."] }
            if moment != nil { return ["The logs, timers and messages of this moment are not kept.", "Only roles."] }
            guard hasClusterData, samples.isEmpty, !elections.hasTime else { return [] }
            return [
                "These members report terms and indexes, but no votes, timers or entries.", "Only terms and indexes.",
            ]
        }
        return ["A cell of a log is an entry, and shows its term. [ ] is not committed.", "[ ] is not committed."]
    }

    /// Backticks mark the keys in a text.
    static func marked(_ text: String) -> [Span] {
        text.split(separator: "`", omittingEmptySubsequences: false).enumerated().map { place, part in
            place.isMultiple(of: 2) ? Span(String(part), .dim) : Span(String(part), .key, .bold)
        }
    }
}
