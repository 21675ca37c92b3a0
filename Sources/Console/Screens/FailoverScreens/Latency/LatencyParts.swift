import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The parts of a call's time, as bars on one scale: their shares of a slowdown, or else their own times.
extension LatencyScreen {
    private struct Part {
        var name: String
        var value: Int
        var figure: String
        var owner = ""
        var slot = Slot.series1
        /// It replaces the bar and the figures.
        var gap: String?
    }

    /// A smaller rest is within the error of the figures.
    private static let leastUnexplainedPercent = 10

    func drawParts(_ canvas: inout Canvas, _ layout: ChartLayout, _ diagnosis: LatencyDiagnosis) {
        var rest = layout.parts
        guard !rest.isEmpty else { return }
        var hasShares = diagnosis.isSlower
        if case .members = diagnosis.scope.subject { hasShares = false }
        let parts = hasShares ? Array(shares(diagnosis).prefix(rest.rows)) : times(diagnosis, count: rest.rows)
        let top = hasShares ? 100 : ChartScale.top(for: max(state.plot.top, parts.map(\.value).max() ?? 0))
        canvas.panel(
            layout.partsTitle.inset(columns: -Rect.marginColumns, rows: 0),
            title: [Span(hasShares ? "Where the added time goes" : "Where the time goes", .title, .bold)],
            right: [Span(hasShares ? "share · before → now" : "0 to \(LatencyBands.label(top))", .faint)])
        // Fixed widths keep the bars still while the figures change.
        let (nameWidth, figureWidth) = (12, rest.columns >= 60 ? 24 : 9)
        let ownerWidth = rest.columns >= 100 ? 24 : rest.columns >= 70 ? 15 : 0
        let barWidth = min(80, rest.columns - nameWidth - figureWidth - ownerWidth - 2)
        for part in parts {
            let row = rest.takeTop(1)
            let start = row.column + nameWidth
            if part.slot == .warn { canvas.glyph("!", row.column - Rect.marginColumns, row.row, .ink(.warn, .bold)) }
            canvas.text(part.name, row.column, row.row, part.slot == .warn ? .ink(.warn, .bold) : .ink(.text))
            if let gap = part.gap {
                canvas.text(gap, start, row.row, width: row.endColumn - start, .ink(.faint))
                continue
            }
            canvas.bar(part.value, of: top, start, row.row, width: barWidth, .ink(part.slot))
            let figure = part.figure.cellWidth <= figureWidth || !hasShares ? part.figure : Self.percent(part.value)
            canvas.text(figure, start + barWidth + 2, row.row, width: figureWidth, .ink(hasShares ? .text : .dim))
            guard ownerWidth > 0 else { continue }
            let end = start + barWidth + 2 + figureWidth
            canvas.text(Format.fittedMiddle(part.owner, ownerWidth - 1), end + 1, row.row, .ink(.dim))
        }
    }

    private static func percent(_ value: Int) -> String { "\(value) %".leftPadded(5) }

    /// Only the parts that have grown, and the unexplained rest.
    private func shares(_ diagnosis: LatencyDiagnosis) -> [Part] {
        let causes = diagnosis.causes.map { cause in
            let change = "\(LatencyText.number(cause.before ?? .zero)) → \(Self.time(cause.now).text)"
            return Part(
                name: cause.kind.rawValue, value: cause.percent, figure: "\(Self.percent(cause.percent))  \(change)",
                owner: cause.owner, slot: isHarmful(diagnosis) ? .warn : .series1)
        }
        let rest = diagnosis.unexplainedPercent
        guard rest >= Self.leastUnexplainedPercent else { return causes }
        return causes + [Part(name: "unexplained", value: rest, figure: Self.percent(rest), slot: .dim)]
    }

    /// The longest parts that this kind of call has, in a fixed order.
    private func times(_ diagnosis: LatencyDiagnosis, count: Int) -> [Part] {
        let isRead = diagnosis.scope.subject == .calls(.get) || diagnosis.scope.subject == .ownReads
        let kinds: [LatencySuspect.Kind] = isRead ? [.network, .read, .process] : [.network, .disk, .apply, .process]
        let parts = diagnosis.suspects.filter { kinds.contains($0.kind) || $0.kind == .link }.map { suspect in
            Part(
                name: suspect.kind.rawValue, value: suspect.gap == nil ? suspect.now?.chartValue ?? 0 : 0,
                figure: Self.time(suspect.now).text.leftPadded(8), owner: suspect.owner, gap: suspect.gap)
        }
        // Whole milliseconds, so that noise does not exchange the rows.
        let longest = parts.indices.sorted { (parts[$0].value / 1_000, $1) > (parts[$1].value / 1_000, $0) }
        return longest.prefix(count).sorted().map { parts[$0] }
    }
}
