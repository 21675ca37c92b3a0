import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Names each sign in the lanes: inside a long stretch of that sign, or else in the legend.
extension ElectionsScreen {
    /// The moments of an election come first, since only the legend can name them.
    private static let nodeSigns: [LegendEntry] = [
        LegendEntry("✕", .down, "dies"), LegendEntry("◌", .candidate, "pre-vote"),
        LegendEntry("◃", .candidate, "agrees"),
        LegendEntry("╌", .candidate, "candidate"), LegendEntry("◂", .ok, "votes"), LegendEntry("♛", .leader, "wins"),
        LegendEntry("▲", .warn, "fault"), LegendEntry("▽", .ok, "healed"), LegendEntry("≠", .warn, "cut off"),
        LegendEntry("‖", .warn, "paused"), LegendEntry("╎", .faint, "down"), LegendEntry("┄", .warn, "no leader"),
        LegendEntry("?", .faint, "unreached"), LegendEntry("·", .faint, "role not known"),
        LegendEntry("━", .leader, "leads"), LegendEntry("─", .follower, "follows"),
    ]
    private static let callerSigns: [LegendEntry] = [
        LegendEntry("~", .warn, "waits"), LegendEntry("●", .ok, "answered"), LegendEntry("✕", .bad, "failed"),
        LegendEntry("?", .warn, "silent"),
    ]

    func nameSigns(_ canvas: inout Canvas, nodes: Rect, callers: Rect, below panel: Rect) {
        var ofNodes: [LegendEntry] = Self.nodeSigns.filter { Self.needsLegend($0, in: nodes, &canvas) }
        var ofCallers: [LegendEntry] = Self.callerSigns.filter { Self.needsLegend($0, in: callers, &canvas) }
        // One entry for both meanings, so that the legend never has only one of them.
        if let node = ofNodes.firstIndex(where: { $0.sign == "✕" }), ofCallers.contains(where: { $0.sign == "✕" }) {
            ofNodes[node].word = "dies, fails"
            ofCallers.removeAll { $0.sign == "✕" }
        }
        let isRest: (LegendEntry) -> Bool = { $0.sign == "━" || $0.sign == "─" }
        canvas.legend(ofNodes.filter { !isRest($0) } + ofCallers + ofNodes.filter(isRest), below: panel)
    }

    /// Writes the word into the newest stretch of the sign that has room for it.
    /// - Returns: true if the lanes have the sign, and no such stretch.
    private static func needsLegend(_ entry: LegendEntry, in lanes: Rect, _ canvas: inout Canvas) -> Bool {
        let text: String = " \(entry.word) "
        let sign: UInt32? = entry.sign.unicodeScalars.first?.value
        var best: Position?
        var isDrawn = false
        for row in lanes.row..<lanes.endRow {
            var length = 0
            for column in lanes.column..<lanes.endColumn {
                length = canvas.grid[column, row].scalar == sign ? length + 1 : 0
                isDrawn = isDrawn || length > 0
                // Two signs stay on each side of the word.
                guard length >= text.count + 4, column - text.count - 1 > best?.column ?? 0 else { continue }
                best = Position(column: column - text.count - 1, row: row)
            }
        }
        guard let best else { return isDrawn }
        canvas.text(text, best.column, best.row, .ink(entry.slot == .faint ? .dim : entry.slot))
        return false
    }
}
