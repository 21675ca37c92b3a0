import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The chart of whole calls over time: a heat map on a logarithmic scale, with the present p99 and p50.
extension LatencyScreen {
    /// The columns left of the axis, for the scale.
    private static let labelWidth = 7
    /// The columns right of it, for the percentiles.
    private static let valueWidth = 13
    /// A narrower axis is not drawn.
    private static let leastCells = 12

    /// The chart always has the width of the body. In its first minute it shows less, so that the calls fill it.
    var axis: SecondsAxis {
        let inside = bodyRect.content
        let cells =
            inside.column + Self.labelWidth..<max(inside.column + Self.labelWidth, inside.endColumn - Self.valueWidth)
        let seconds: Int64? = [15, 30].first { state.choices.window == 0 && $0 > rates.perSecond.count + 3 }
        let early: TimeSpan? = seconds.map { .seconds($0) }
        let window = early ?? LatencyState.windows[state.choices.window]
        return SecondsAxis(cells: cells, window: window, newest: Second(now).previous)
    }

    func drawChart(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty, let diagnosis = state.diagnosis else { return }
        let (axis, plot) = (axis, state.plot)
        let title = title(diagnosis, width: rect.content.columns - 4)
        let hasFailures = plot.columns.contains(where: \.hasFailures)
        var facts = hasFailures ? [Span("✕", .bad, .bold), Span(" failed", .dim), Span("  ")] : []
        facts += [Span("█ most calls  ░ few", .dim), Span(" · \(timer(diagnosis))", .faint)]
        if enlargedPanel != nil, showsWorkload {
            facts = workloadLine(width: rect.columns - title.cellWidth - 8)
        }
        let inside = canvas.panel(rect, isFocused: panel == .heat, title: title, right: plot.isEmpty ? [] : facts)
        guard !plot.isEmpty else { return drawLines(emptyLines(diagnosis), &canvas, inside) }
        let area = plotArea(rect)
        drawPercentiles(&canvas, area)
        guard axis.cells.count >= Self.leastCells else { return }
        addCursorButtons(&canvas, inside, axis)
        drawHeat(&canvas, area, axis)
        canvas.labels(inside.column..<inside.endColumn, area.endRow, axisLabels(axis, end: inside.endColumn))
        guard let column = state.cursor.flatMap({ axis.column(of: Second($0)) }) else { return }
        canvas.background(
            Rect(column: axis.cell(of: column), row: area.row, columns: axis.width, rows: area.rows), .select)
    }

    /// The rows of the heat map. The time axis is in the frame, or else in the last row.
    func plotArea(_ panel: Rect) -> Rect {
        var area = panel.content
        if isSmall { _ = area.takeBottom(1) }
        return area
    }

    private func timer(_ diagnosis: LatencyDiagnosis) -> String {
        switch (diagnosis.scope.subject, diagnosis.source) {
        case (.ownReads, _): "timed by this console"
        case (.calls, .workload): "timed by the workload"
        case (.calls, .store): "only the store's part"
        default: "timed by the \(cluster.kind == .playground ? "nodes" : "members")"
        }
    }

    /// A click puts the cursor on a column, and a second one removes it.
    private func addCursorButtons(_ canvas: inout Canvas, _ inside: Rect, _ axis: SecondsAxis) {
        canvas.columnButtons(inside) { cell in
            let start = axis.column(at: cell).map(axis.start)
            return Self.button { screen in
                screen.panel = .heat
                screen.state.cursor = screen.state.cursor == start ? nil : start
            }
        }
    }

    /// The kinds of calls. The one that is shown is in brackets, with its rate.
    private func title(_ diagnosis: LatencyDiagnosis, width: Int) -> [Span] {
        let scope = diagnosis.scope
        func tab(_ subject: LatencyScope.Subject) -> Span {
            let name =
                switch subject {
                case .members(let figure): figure.title
                case .ownReads: "own reads"
                case .calls(let kind): kind.rawValue
                }
            let choose = Self.button { screen in
                screen.state.choices.subject = subject
                screen.panel = .heat
            }
            guard subject == scope.subject else { return Span(" \(name) ", .dim).with(choose) }
            return Span("[\(name)\(state.rate.map { " \(Format.short($0))/s" } ?? "")]", .title, .bold)
        }
        let chosen = [scope.program.map { " of \($0)" }, scope.node.map { " on \(name(of: $0))" }].compactMap(\.self)
        let filter = chosen.map { Span($0, .accent) }
        var shown = state.subjects.filter { if case .members = $0 { false } else { true } }
        if !shown.contains(scope.subject) { shown.append(scope.subject) }
        let head = [Span("Duration ", .title, .bold)]
        let own = [tab(scope.subject)] + filter
        return [head + shown.map(tab) + filter, head + own].first { $0.cellWidth <= width } ?? own
    }

    private func drawHeat(_ canvas: inout Canvas, _ rect: Rect, _ axis: SecondsAxis) {
        let plot = state.plot
        for label in plot.scale.labels(in: rect.rows) {
            let end = rect.column + Self.labelWidth - 1
            let row = rect.endRow - 1 - label.level
            canvas.textRight(LogScale.text(of: label.time), endingAt: end, row, .ink(.faint))
            // Guides help only where there are rows between them.
            guard rect.rows > 8 else { continue }
            let guide = Rect(column: axis.cells.lowerBound, row: row, columns: axis.cells.count, rows: 1)
            canvas.fill(guide, "┄", .ink(.border))
        }
        for (index, column) in plot.columns.prefix(axis.count).enumerated() {
            let most = column.shares.max() ?? 1
            for (level, share) in column.shares.prefix(rect.rows).enumerated() where share > 0 {
                // One slow call among thousands still has its shade.
                let shade = [0.05, 0.3, 0.7].count { share / most >= $0 }
                let ink = Color.ofCall(column.longest[level]) ?? .gradient(.heat, [55, 60, 65, 70][shade])
                let cells = Rect(
                    column: axis.cell(of: index), row: rect.endRow - 1 - level, columns: axis.width, rows: 1)
                canvas.fill(cells, Self.shades[shade], Style(foreground: ink))
            }
            if column.hasFailures { canvas.glyph("✕", axis.cell(of: index), rect.row, .ink(.bad, .bold)) }
        }
    }

    private static let shades: [Unicode.Scalar] = ["░", "▒", "▓", "█"]

    /// Each is right of the chart, at its height.
    private func drawPercentiles(_ canvas: inout Canvas, _ rect: Rect) {
        guard rect.rows >= 2, let sum = state.sum, let tail = sum.percentile(0.99), let median = sum.percentile(0.5)
        else { return }
        let upper = max(1, state.plot.scale.level(of: tail.chartValue, in: rect.rows))
        let lower = min(upper - 1, state.plot.scale.level(of: median.chartValue, in: rect.rows))
        for (name, time, level) in [("p99", tail, upper), ("p50", median, lower)] {
            let (figure, row) = (Self.time(time, sum), rect.endRow - 1 - level)
            canvas.text(name, rect.endColumn - Self.valueWidth + 1, row, .ink(.dim))
            canvas.textRight(figure.text, endingAt: rect.endColumn, row, figure.style.with(.bold))
        }
    }

    /// The text of a chart without figures.
    private func emptyLines(_ diagnosis: LatencyDiagnosis) -> [[Span]] {
        guard cluster.connection == .connected else { return [[Span(connectionText, .dim)]] }
        guard case .calls = diagnosis.scope.subject else {
            let failure = cluster.metricsFailure.map {
                "No member shows its /metrics: \($0). --metrics-endpoints names other addresses."
            }
            return [[Span(failure ?? "Waiting for the nodes' metrics…", .dim)]]
        }
        if workload.isOn || isSwitchingWorkload { return [[Span("Waiting for the first second of calls…", .dim)]] }
        let waiting = [Span("The calls of your programs appear here, as soon as one connects.", .dim)]
        guard mode != .readOnly else { return [waiting] }
        let (puts, gets) = (
            Format.count(workload.settings.putsPerSecond), Format.count(workload.settings.readsPerSecond)
        )
        return [
            waiting, shopOffer,
            [Span("W", .key, .bold), Span("  starts a workload: \(puts) puts and \(gets) gets a second", .text)],
            [Span("e", .key, .bold), Span("  other rates, keys, sizes, targets", .text)],
        ].compactMap(\.self)
    }

    /// A dash for nil. A figure of a server's buckets is an upper bound.
    static func time(_ time: TimeSpan?, _ slot: LatencySeries.Slot? = nil) -> Span {
        guard let time else { return Span("—", .faint) }
        let isBound = slot?.histogram.isRough == true
        let isLong = time >= .seconds(isBound ? 1 : 10)
        let seconds = isBound ? FaultText.number(time.seconds) : Format.short(time.count(of: .seconds(1)))
        return Span((isBound ? "≤" : "") + (isLong ? "\(seconds) s" : LatencyText.time(time)), .ofCall(time.chartValue))
    }

    /// For the end of a bucket.
    static func bound(_ limit: TimeSpan?) -> [Span] { (limit == nil ? [] : [Span("≤", .faint)]) + [time(limit)] }

    static func time(_ slot: LatencySeries.Slot?, _ share: Double) -> Span { time(slot?.percentile(share), slot) }
}
