import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The parts of a call's time, as bars that add up to the whole.
extension LatencyScreen {
    private struct Part {
        var name: String
        /// nil: not measured.
        var time: TimeSpan?
        /// It is a cause of the slowdown.
        var hasGrown = false
        var slot = Slot.series1
        var before: TimeSpan?
        /// Its members, or why it is not measured.
        var remark = ""
    }

    private static let nameWidth = 13
    private static let timeWidth = 9

    private func parts(_ diagnosis: LatencyDiagnosis) -> [Part] {
        let parts = diagnosis.suspects.filter(\.isOnPath).map { suspect in
            let hasGrown = suspect.percent > 0
            return Part(
                name: suspect.kind.rawValue, time: suspect.time, hasGrown: hasGrown,
                slot: hasGrown && isHarmful(diagnosis) ? .warn : .series1, before: hasGrown ? suspect.before : nil,
                remark: suspect.gap ?? suspect.owner)
        }
        guard let rest = diagnosis.unmeasured, let whole = diagnosis.whole else {
            return parts + [Part(name: "the rest")]
        }
        return rest * 100 < whole ? parts : parts + [Part(name: "not measured", time: rest, slot: .dim)]
    }

    private func title(_ diagnosis: LatencyDiagnosis) -> [Span] {
        let call =
            switch diagnosis.scope.subject {
            case .ownReads: "read"
            case .calls(.other), .calls(.lease): "call"
            case .calls(let kind): kind.rawValue
            case .members: "write"
            }
        guard let whole = diagnosis.whole else { return [Span("Parts of a \(call)", .title, .bold)] }
        let time = Self.time(whole)
        let verb = state.cursor == nil ? "takes" : "took"
        return [Span("A \(call) \(verb) ", .title, .bold), Span(time.text, time.style.with(.bold))]
    }

    func drawParts(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty, let diagnosis = state.diagnosis else { return }
        var parts = parts(diagnosis)
        let facts =
            (parts.contains(where: \.hasGrown) ? [Span("↑ grew", .dim), Span(" · ", .dim)] : []) + [
                Span("mean", .faint)
            ]
        var rest = canvas.panel(rect, isFocused: panel == .parts, title: title(diagnosis), right: facts)
        guard diagnosis.meanNow != nil else { return drawLines([[Span("No call was timed.", .faint)]], &canvas, rest) }
        // The smallest parts move into the frame.
        var others: [Span] = []
        while parts.count > rest.rows,
            let least = parts.indices.min(by: { parts[$0].time ?? .zero < parts[$1].time ?? .zero })
        {
            let part = parts.remove(at: least)
            let text = "+ \(part.name) \(part.time.map(LatencyText.time) ?? "not measured")"
            others.insert(Span(text + (others.isEmpty ? "" : " "), .dim), at: 0)
        }
        while others.cellWidth > rest.columns { others.removeLast() }
        canvas.caption(others, below: rect)
        let top = diagnosis.whole ?? parts.compactMap(\.time).reduce(.zero, +)
        for part in parts { draw(part, of: top, &canvas, rest.takeTop(1)) }
    }

    /// Fixed widths keep the bars still while the figures change.
    private func draw(_ part: Part, of whole: TimeSpan, _ canvas: inout Canvas, _ row: Rect) {
        canvas.text(part.name, row.column, row.row, part.hasGrown ? .ink(.title, .bold) : .ink(.text))
        var rest = row
        _ = rest.takeLeft(Self.nameWidth)
        guard let time = part.time else {
            let texts = [part.remark, "not measured"].filter { !$0.isEmpty && $0.cellWidth <= rest.columns }
            canvas.text(texts.first ?? "", rest.column, row.row, .ink(.faint))
            return
        }
        let remark = rest.takeRight(row.columns >= 76 ? 32 : row.columns >= 56 ? 16 : 0)
        let mark = rest.takeRight(2)
        let figure = rest.takeRight(Self.timeWidth)
        canvas.gauge(time.chartValue, of: whole.chartValue, rest.column, row.row, width: rest.columns, .ink(part.slot))
        let style: Style = part.hasGrown ? .ink(part.slot == .warn ? .warn : .title, .bold) : .ink(.text)
        canvas.textRight(Self.time(time).text, endingAt: figure.endColumn, row.row, style)
        if part.hasGrown { canvas.glyph("↑", mark.column + 1, row.row, style) }
        let earlier = part.before.map { "\(part.remark), was \(Self.time($0).text)" }
        let text = [earlier, part.remark].compactMap(\.self).first { $0.cellWidth < remark.columns }
        if let text { canvas.text(text, remark.column + 1, row.row, .ink(.dim)) }
    }
}
