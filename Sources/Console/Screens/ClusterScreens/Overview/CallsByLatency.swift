import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension OverviewScreen {
    /// The calls of the last minute, of the first kind that has any.
    func drawHistogram(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let minute = now.second - 60..<now.second + 1
        let sums = timedKinds.map { ($0, latency.sum(latencyKeys(LatencyScope(.calls($0))), minute)) }
        let (kind, sum) = sums.first { $0.1 != nil } ?? (timedKinds.first ?? .put, nil)
        let count = Format.plural(Int64(sum?.histogram.total ?? 0), kind.rawValue)
        let title = kind.plural.prefix(1).uppercased() + kind.plural.dropFirst() + " by latency"
        let inside = canvas.panel(rect, title: [Span(title, .title, .bold)], right: [Span("\(count) in 60 s", .dim)])
        guard let sum, sum.histogram.total > 0, inside.rows > 2 else { return }
        let bands = LatencyBands(sum.histogram, rows: min(10, inside.rows - 2))
        let counts = bands.counts(sum.histogram)
        for (index, edge) in bands.edges.enumerated() {
            let row = inside.row + index
            canvas.textRight("≤" + LatencyBands.label(edge), endingAt: inside.column + 8, row, .ink(.dim))
            let style = Style.ink(edge > 64_000 ? .warn : .series1)
            canvas.bar(counts[index], of: counts.max() ?? 1, inside.column + 9, row, width: inside.columns - 20, style)
            if counts[index] > 0 {
                canvas.textRight(Format.short(counts[index]), endingAt: inside.endColumn, row, .ink(.text))
            }
        }
        let mark = sum.histogram.isRough ? "≤" : ""
        let figures = [("p50 ", sum.percentile(0.5)), ("  p99 ", sum.percentile(0.99)), ("  max ", sum.maximum)]
        let spans = figures.flatMap { label, value in
            value.map { [Span(label, .dim), Span(mark + Format.milliseconds($0), .text)] } ?? []
        }
        let way = [Span(" ms   ", .dim), Span("5", .key, .bold), Span(" where the time goes", .dim)]
        canvas.spans(spans + way, inside.column, inside.row + bands.edges.count + 1, width: inside.columns)
    }
}
