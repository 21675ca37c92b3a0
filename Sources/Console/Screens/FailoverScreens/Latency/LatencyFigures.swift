import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// All figures of the enlarged chart: the percentiles, and each suspect over time. Each row ends with its figure before
/// and now.
extension LatencyScreen {
    /// Computed with the diagnosis, while they are shown.
    struct Figures: Hashable, Sendable {
        /// The calls before and now.
        var sums: [LatencySeries.Slot?] = []
        /// By column.
        var curves: [LatencySuspect.Kind: [Int?]] = [:]
        /// The upper end of the scale that all times share, and that of the load.
        var timeTop = 0
        var loadTop = 0
    }

    private static let figureWidth = 10

    private func ownerWidth(in inside: Rect) -> Int { inside.columns >= 100 ? 18 : min(14, inside.columns - 29) }

    /// The columns right of the axis.
    func figuresWidth(in inside: Rect) -> Int { 2 * Self.figureWidth + ownerWidth(in: inside) + 1 }

    var figureTitles: String {
        (state.choices.baseline == nil ? "BEFORE" : "BASELINE")
            + (state.cursor == nil ? "NOW" : "CURSOR").leftPadded(Self.figureWidth)
    }

    func figures(_ diagnosis: LatencyDiagnosis, _ axis: SecondsAxis) -> Figures {
        var figures = Figures(sums: [diagnosis.before, diagnosis.now].map { latency.sum(diagnosis.keys, $0) })
        for suspect in diagnosis.suspects where suspect.gap == nil {
            let values = curve(of: suspect, axis)
            figures.curves[suspect.kind] = values
            if suspect.kind == .load {
                figures.loadTop = ChartScale.top(of: values, atLeast: max(10, 3 * (suspect.rateBefore ?? 0)))
            } else {
                figures.timeTop = ChartScale.top(of: values, atLeast: max(figures.timeTop, state.plot.top))
            }
        }
        return figures
    }

    private func curve(of suspect: LatencySuspect, _ axis: SecondsAxis) -> [Int?] {
        if suspect.keys.isEmpty { return (0..<axis.count).map { latency.counts[axis.second(of: $0)]?.proposals } }
        let slots = axis.columns(latency.slots(suspect.keys, axis.seconds))
        guard suspect.kind == .load else { return slots.map { $0.flatMap(suspect.time)?.chartValue } }
        var values: [Int?] = slots.map { slot in slot.map { $0.perSecond($0.histogram.total) } }
        if let since = latency.countedSince(suspect.keys) {
            let present = Second(now)
            let end = latency.quietSeconds(suspect.keys, at: present) == nil ? present.advanced(by: -2) : present
            for column in values.indices where values[column] == nil {
                let second = axis.second(of: column)
                if second >= since, second < end { values[column] = 0 }
            }
        }
        return values
    }

    func drawFigures(_ canvas: inout Canvas, _ layout: ChartLayout, _ diagnosis: LatencyDiagnosis, _ axis: SecondsAxis)
    {
        drawPercentiles(&canvas, layout.plot, diagnosis)
        let hasAxis = axis.cells.count >= Self.leastCells
        var rest = layout.parts
        for suspect in diagnosis.suspects where rest.rows > 0 {
            draw(suspect, &canvas, rest.takeTop(1), hasAxis ? axis : nil)
        }
        let (source, top) = (layout.source, state.figures.timeTop)
        let texts = sourceTexts(diagnosis)
        if !source.isEmpty, let text = texts.first(where: { $0.cellWidth <= source.columns }) ?? texts.last {
            canvas.text(text, source.column, source.row, width: source.columns, .ink(.faint))
        }
        guard hasAxis, top > 0, !layout.events.isEmpty else { return }
        let scale = "parts: 0 to \(LatencyBands.label(top))"
        canvas.textRight(scale, endingAt: layout.events.endColumn, layout.events.row, .ink(.faint))
    }

    private func drawPercentiles(_ canvas: inout Canvas, _ rect: Rect, _ diagnosis: LatencyDiagnosis) {
        guard !rect.isEmpty, !state.plot.isEmpty else { return }
        let sums = state.figures.sums
        var rows = [
            ("p99", sums.map { Self.time($0, 0.99) }), ("p50", sums.map { Self.time($0, 0.5) }),
            ("mean", [diagnosis.meanBefore, diagnosis.meanNow].map { Self.time($0) }),
        ]
        if case .calls = diagnosis.scope.subject, diagnosis.source == .ledger || diagnosis.source == .workload {
            let counts = sums.map { sum in sum.map { Span(Format.short($0.failed), $0.failed > 0 ? .bad : .dim) } }
            rows.append(("failed", counts.map { $0 ?? Self.time(nil) }))
        }
        if rect.rows > rows.count {
            rows.insert(("max", sums.map { Self.time($0?.maximum ?? $0?.percentile(1), $0) }), at: 0)
        }
        for (index, (title, figures)) in rows.prefix(rect.rows).enumerated() {
            let row = Rect(column: rect.column, row: rect.row + index, columns: rect.columns, rows: 1)
            drawRow(&canvas, row, owner: title, figures)
        }
    }

    private func drawRow(_ canvas: inout Canvas, _ row: Rect, owner: String, _ figures: [Span]) {
        let width = ownerWidth(in: row)
        let end = row.endColumn - 2 * Self.figureWidth
        if width > 0 { canvas.textRight(Format.fittedMiddle(owner, width), endingAt: end, row.row, .ink(.dim)) }
        for (index, figure) in figures.enumerated() {
            canvas.textRight(figure.text, endingAt: end + (index + 1) * Self.figureWidth, row.row, figure.style)
        }
    }

    private func draw(_ suspect: LatencySuspect, _ canvas: inout Canvas, _ row: Rect, _ axis: SecondsAxis?) {
        let isCause = suspect.percent > 0
        if isCause { canvas.glyph("!", row.column - Rect.marginColumns, row.row, .ink(.warn, .bold)) }
        canvas.text(suspect.kind.rawValue, row.column, row.row, isCause ? .ink(.warn, .bold) : .ink(.text))
        if let gap = suspect.gap {
            let start = row.column + Self.labelWidth
            canvas.text(gap, start, row.row, width: row.endColumn - start, .ink(.faint))
            return
        }
        let rates = [suspect.rateBefore, suspect.rateNow].map { rate in rate.map { Span(Format.short($0), .text) } }
        var figures = zip(rates, [suspect.before, suspect.now]).map { $0 ?? Self.time($1) }
        if isCause { figures[1].style = .ink(.warn, .bold) }
        let top = suspect.kind == .load ? state.figures.loadTop : state.figures.timeTop
        let scale = suspect.kind == .load && axis != nil ? "0–\(Format.short(top)) " : ""
        drawRow(&canvas, row, owner: scale + suspect.owner, figures)
        guard let axis, let values = state.figures.curves[suspect.kind] else { return }
        let cells = values.flatMap { repeatElement($0, count: axis.width) }
        canvas.sparkline(cells, axis.cells.lowerBound, row.row, width: axis.cells.count, maximum: top) { value in
            .slot(isCause && value > 2 * (suspect.before?.chartValue ?? 0) ? .warn : .series1)
        }
    }

    /// Names who has timed the calls, and what would time more of them.
    private func sourceTexts(_ diagnosis: LatencyDiagnosis) -> [String] {
        let flag = CallSource.advice(forVersions: cluster.members.compactMap(\.version))
        let hasCalls = latency.source == .ledger || latency.source == .server
        switch (diagnosis.scope.subject, diagnosis.source) {
        case (.members, _): return ["Timed by each member." + (hasCalls ? "" : " \(flag)."), "Timed by each member."]
        case (.ownReads, _):
            let fact = "Timed by this console: reads on the leader."
            return hasCalls ? [fact] : ["\(fact) \(flag).", "This console's reads. \(flag)."]
        case (_, .ledger):
            return [
                "Timed by the nodes, from a call's arrival to its answer. Network time is not included.",
                "Timed by the nodes, from a call's arrival to its answer.",
            ]
        case (_, .server):
            return [
                "Timed by the members (whole calls, from /metrics), for all programs together and in wide buckets.",
                "Timed by the members: whole calls, from /metrics.",
            ]
        case (_, .workload): return ["Timed by the workload, without its queue." + (hasCalls ? "" : " \(flag).")]
        case (.calls(let kind), .store):
            let metric = "etcd_server_\(kind == .get ? "range" : "apply")_duration_seconds"
            return [
                "Only the store's part, without consensus (\(metric)). \(flag).", "Only the store's part. \(flag).",
            ]
        case (.calls, nil): return cluster.kind == .attached ? ["No member times its calls. \(flag)."] : []
        }
    }
}
