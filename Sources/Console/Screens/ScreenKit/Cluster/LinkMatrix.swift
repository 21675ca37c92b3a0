import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// Where the cells of a matrix of links are.
package struct MatrixPlaces {
    package var inside: Rect
    var labelWidth: Int
    package var cellWidth: Int
    package var count: Int

    package init(inside: Rect, names: [String]) {
        self.inside = inside
        count = names.count
        labelWidth = min(16, max(8, (names.map(\.cellWidth).max() ?? 2) + 4))
        cellWidth = min(11, max(4, (inside.columns - labelWidth) / max(1, count)))
    }

    package func column(_ index: Int) -> Int { inside.column + labelWidth + index * cellWidth }
    package func row(_ index: Int) -> Int { inside.row + 1 + index }
    /// Nodes that find place to the right and below.
    package var shownColumns: Int { min(count, max(0, (inside.columns - labelWidth + 1) / cellWidth)) }
}

extension ClusterReader {
    package func drawMatrix(
        _ canvas: inout Canvas, _ places: MatrixPlaces, selection: (row: Int, column: Int?)?, focused: Bool,
        button: (_ row: Int, _ column: Int?) -> Button
    ) {
        let inside = places.inside
        for index in 0..<places.shownColumns {
            let isChosen = selection?.column == index
            canvas.text(cluster.members[index].name, places.column(index), inside.row, width: places.cellWidth - 1, .ink(isChosen ? .accent : .dim, isChosen ? .bold : []))
        }
        for (row, member) in cluster.members.enumerated() {
            let y = places.row(row)
            guard y < inside.endRow else { break }
            canvas.button(Rect(column: inside.column, row: y, columns: inside.columns, rows: 1), button(row, nil))
            let state = standing(of: member)
            let role = RoleLanes.text(state)
            canvas.text(role.glyph, inside.column, y, .ink(role.slot))
            canvas.text(member.name, inside.column + 2, y, width: places.labelWidth - 3, .ink(state == .down ? .dim : .text, state == .leader ? .bold : []))
            for column in 0..<places.shownColumns {
                let cell = Rect(column: places.column(column), row: y, columns: places.cellWidth, rows: 1)
                canvas.button(cell, button(row, column))
                let (text, style) = linkText(link(member, cluster.members[column]), places.cellWidth - 1)
                canvas.text(text, places.column(column), y, width: places.cellWidth - 1, style)
            }
            guard let selection, selection.row == row else { continue }
            if let column = selection.column {
                canvas.background(Rect(column: places.column(column), row: y, columns: places.cellWidth - 1, rows: 1), .select)
                canvas.text("▸", places.column(column) - 1, y, .ink(focused ? .accent : .dim))
            } else {
                canvas.select(row: y, in: inside, focused: focused, .marked)
            }
        }
    }

    /// The state of a link in `width` cells. Narrow ones lose precision, never the order of magnitude.
    private func linkText(_ link: LinkState, _ width: Int) -> (String, Style) {
        func fitting(_ texts: [String]) -> String { texts.first { $0.cellWidth <= width } ?? texts[texts.count - 1] }
        switch link {
        case .none: return ("·", .ink(.faint))
        case .down: return (fitting(["down", "—"]), .ink(.faint))
        case .cut: return ("✕", .ink(.bad, .bold))
        case .worse(let wire):
            let text = FaultText.cell(wire)
            return (fitting([text, String(text.prefix { $0 != " " }), "▲"]), .ink(.warn))
        case .open(let trip?):
            let text = fitting([Format.milliseconds(trip), FaultText.number(Double(trip) / 1_000), String(trip / 1_000)])
            return (text, .ofPart(trip))
        case .open(nil): return ("ok", .ink(.dim))
        }
    }
}
