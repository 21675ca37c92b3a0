import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The time axis of the chart, with marks for faults, elections and compactions.
extension LatencyScreen {
    private struct Mark {
        var at: Moment
        var glyph: Unicode.Scalar
        var slot: Slot
        var label: String
    }

    /// Those that explain most come first, and among these the newest.
    private func marks(since start: Moment) -> [Mark] {
        var marks: [Mark] = []
        for event in events.reversed() where event.at >= start {
            switch event.kind {
            case .elected(let leader, .some, _, _, _, _):
                let wait = event.outage.map { " after \($0.shortText)" } ?? ""
                marks.append(Mark(at: event.at, glyph: "↑", slot: .leader, label: "♛ \(leader)\(wait)"))
            case .memberDown(let member, _, _, _):
                marks.append(Mark(at: event.at, glyph: "✕", slot: .down, label: "\(member) down"))
            default: break
            }
        }
        let faults = latency.faults.reversed()
        marks += faults.map { span in
            // One phrase can start a fault on each node, and the axis has room for one label.
            let others = faults.count { $0.fault.since.since(span.fault.since).magnitude < .seconds(1) } - 1
            let label = faultLine(span.fault.fault) + (others > 0 ? " and \(others) more" : "")
            return Mark(at: span.fault.since, glyph: "▲", slot: .warn, label: label)
        }
        marks += latency.compactions.reversed().map { Mark(at: $0, glyph: "◆", slot: .dim, label: "compaction") }
        return marks + faults.compactMap(\.until).map { Mark(at: $0, glyph: "▽", slot: .ok, label: "healed") }
    }

    /// Every mark has its glyph. Labels and times go where there is room.
    func drawEvents(_ canvas: inout Canvas, _ rect: Rect, _ axis: SecondsAxis) {
        guard !rect.isEmpty else { return }
        var isFree = (0..<axis.cells.upperBound + Self.labelWidth).map { $0 >= rect.column }
        func put(_ text: String, at starts: [Int], _ style: Style) {
            let places = starts.map { $0..<$0 + text.cellWidth }
            let free = places.first {
                $0.lowerBound >= 0 && $0.upperBound <= isFree.count && !isFree[$0].contains(false)
            }
            guard let free else { return }
            canvas.text(text, free.lowerBound, rect.row, style)
            for cell in free { isFree[cell] = false }
        }
        let placed = marks(since: axis.start(of: 0)).compactMap { mark in
            axis.column(of: min(Second(mark.at), Second(now).previous)).map { (mark, axis.cell(of: $0)) }
        }
        for (mark, cell) in placed { put(String(mark.glyph), at: [cell], .ink(mark.slot, .bold)) }
        let age = "-\(Format.age(axis.seconds.length)) "
        put(age, at: [axis.cells.lowerBound, axis.cells.lowerBound - age.cellWidth], .ink(.faint))
        for (index, (mark, cell)) in placed.enumerated() {
            // Several faults may be healed at once.
            if placed[..<index].contains(where: { $0.0.label == mark.label && abs($0.1 - cell) <= 1 }) { continue }
            put(" \(mark.label) ", at: [cell + 1, cell - mark.label.cellWidth - 2], .ink(.dim))
        }
        if let cursor = state.cursor, let column = axis.column(of: Second(cursor)) {
            let clock = Format.clock(cursor, zone: timeZone)
            put(" \(clock) ", at: [axis.cell(of: column) - 5, axis.cell(of: column) - 10], .ink(.faint))
        }
        put(" now", at: [axis.cells.upperBound - 4, axis.cells.upperBound], .ink(.faint))
    }
}
