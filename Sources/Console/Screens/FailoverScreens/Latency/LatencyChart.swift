import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The heat map, the events and the suspects, on one time axis. Each row ends with its figure before and now.
extension LatencyScreen {
    private static let labelWidth = 8
    private static let figureWidth = 10
    /// A narrower axis is not drawn.
    private static let leastCells = 12

    private func ownerWidth(in inside: Rect) -> Int {
        inside.columns >= 100 ? 18 : min(14, inside.columns - 29)
    }

    /// The chart always has the width of the body.
    var axis: SecondsAxis {
        let inside = bodyRect.content
        let start = inside.column + Self.labelWidth
        let end = max(start, inside.endColumn - 2 * Self.figureWidth - ownerWidth(in: inside) - 1)
        return SecondsAxis(
            cells: start..<end, windowSeconds: LatencyState.windows[state.choices.window], newest: now.second - 1)
    }

    func drawChart(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty, let diagnosis = state.diagnosis else { return }
        let heads = [state.choices.baseline == nil ? "BEFORE" : "BASELINE", state.cursor == nil ? "NOW" : "CURSOR"]
        let right = heads[0] + heads[1].leftPadded(Self.figureWidth)
        let title = tabs(diagnosis, width: rect.content.columns - right.cellWidth - 4)
        var rest = canvas.panel(rect, isFocused: panel == .heat, title: title, right: [Span(right, .faint)])
        let axis = axis
        let hasAxis = axis.cells.count >= Self.leastCells
        // Where rows are few, the suspects come first.
        let spare = rest.rows - diagnosis.suspects.count
        let source = spare >= 2 ? rest.takeBottom(1) : .empty
        let heat = spare >= 5 ? rest.takeTop(spare - 2) : .empty
        let events = spare >= 1 && hasAxis ? rest.takeTop(1) : .empty
        let plot = Rect(column: rest.column, row: rect.row + 1, columns: rest.columns, rows: rest.endRow - rect.row - 1)
        if hasAxis { drawHeatMap(&canvas, heat, diagnosis, axis) }
        drawPercentiles(&canvas, heat, diagnosis)
        if !events.isEmpty { drawEvents(&canvas, events, diagnosis, axis) }
        for suspect in diagnosis.suspects where rest.rows > 0 {
            draw(suspect, &canvas, rest.takeTop(1), hasAxis ? axis : nil)
        }
        let texts = sourceTexts(diagnosis)
        if !source.isEmpty, let text = texts.first(where: { $0.cellWidth <= source.columns }) ?? texts.last {
            canvas.text(text, source.column, source.row, width: source.columns, .ink(.faint))
        }
        guard hasAxis, let column = state.cursor.flatMap({ axis.column(of: $0.second) }) else { return }
        canvas.background(
            Rect(column: axis.cell(of: column), row: plot.row, columns: axis.width, rows: plot.rows), .select)
    }

    /// The kinds of calls with their rates. The one that is shown is in brackets.
    private func tabs(_ diagnosis: LatencyDiagnosis, width: Int) -> [Span] {
        let scope = diagnosis.scope
        func tab(_ subject: LatencyScope.Subject) -> Span {
            var text: String
            switch subject {
            case .members(let figure): text = figure.title
            case .ownReads: text = "own reads"
            case .calls(let kind):
                let keys = latencyKeys(LatencyScope(subject, program: scope.program, node: scope.node))
                // Every member applies every write.
                let counted = diagnosis.source == .store && kind != .get ? keys.map { [$0] } : [keys]
                let rate = counted.compactMap { self.rate(of: $0) }.max()
                text = kind.rawValue + (rate.map { " \(Format.short($0))/s" } ?? "")
            }
            return subject == scope.subject ? Span("[\(text)] ", .title, .bold) : Span(" \(text)  ", .dim)
        }
        let chosen = [scope.program.map { "of \($0)" }, scope.node.map { "on \(name(of: $0))" }].compactMap(\.self)
        let filter = chosen.isEmpty ? [] : [Span(chosen.joined(separator: " "), .accent)]
        var shown = subjects.filter { if case .members = $0 { false } else { true } }
        if !shown.contains(scope.subject) { shown.append(scope.subject) }
        let all = shown.map(tab) + filter
        return all.cellWidth <= width ? all : [tab(scope.subject)] + filter
    }

    // MARK: The heat map

    private func drawHeatMap(_ canvas: inout Canvas, _ rect: Rect, _ diagnosis: LatencyDiagnosis, _ axis: SecondsAxis) {
        guard !rect.isEmpty else { return }
        guard let whole = latency.sum(diagnosis.keys, axis.seconds), whole.histogram.total > 0 else {
            return drawLines(emptyLines(diagnosis), &canvas, rect)
        }
        let bands = LatencyBands(whole.histogram, rows: rect.rows)
        let columns = axis.columns(latency.slots(diagnosis.keys, axis.seconds)).map { slot in
            slot.map { slot in bands.counts(slot.histogram).map { $0 > 0 ? max(1, $0 / Int(slot.span)) : 0 } } ?? []
        }
        let most = columns.joined().max() ?? 1
        let since = diagnosis.slowdown.flatMap { axis.column(of: $0.seconds.lowerBound - axis.step) }
        for (index, edge) in bands.edges.enumerated() {
            let row = rect.endRow - 1 - index
            canvas.textRight(LatencyBands.label(edge), endingAt: rect.column + Self.labelWidth - 1, row, .ink(.faint))
            for (column, counts) in columns.enumerated() {
                guard index < counts.count, counts[index] > 0 else {
                    if column == since { canvas.glyph("│", axis.cell(of: column) + axis.width - 1, row, .ink(.border)) }
                    continue
                }
                let (shade, level) = Self.shade(counts[index], of: most)
                let ink: Color =
                    edge > 130_000 ? .gradient(.latency, 55 + level * 45 / 100) : .gradient(.heat, 25 + level * 3 / 4)
                let cells = Rect(column: axis.cell(of: column), row: row, columns: axis.width, rows: 1)
                canvas.fill(cells, shade, Style(foreground: ink))
            }
        }
    }

    /// Four shades on a logarithmic scale, so that one slow call shows beside thousands of quick ones.
    private static func shade(_ count: Int, of most: Int) -> (Unicode.Scalar, percent: Int) {
        // From the bits, so that the result is the same on every machine.
        func log(_ value: Int) -> Int {
            let power = Int.bitWidth - 1 - value.leadingZeroBitCount
            return power * 16 + (value << 4) >> power - 16
        }
        let level = most <= 1 ? 100 : min(100, log(count) * 100 / max(1, log(most)))
        return (level < 35 ? "░" : level < 62 ? "▒" : level < 88 ? "▓" : "█", level)
    }

    /// The text of a chart without figures.
    private func emptyLines(_ diagnosis: LatencyDiagnosis) -> [[Span]] {
        guard cluster.connection == .connected else { return [[Span(connectionText, .dim)]] }
        guard case .calls = diagnosis.scope.subject else {
            let failure = cluster.metricsFailure.map {
                "No member shows its /metrics: \($0). --metrics-endpoints names other addresses."
            }
            return [[Span(failure ?? "Waiting for the figures of the nodes…", .dim)]]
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

    private func drawPercentiles(_ canvas: inout Canvas, _ rect: Rect, _ diagnosis: LatencyDiagnosis) {
        guard !rect.isEmpty, latency.sum(diagnosis.keys, axis.seconds)?.histogram.total ?? 0 > 0 else { return }
        let sums = [diagnosis.before, diagnosis.now].map { latency.sum(diagnosis.keys, $0) }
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
            drawFigures(&canvas, row, owner: title, figures)
        }
    }

    /// A dash for nil. A figure of a server's buckets is an upper bound.
    static func time(_ microseconds: Int?, _ slot: LatencySeries.Slot? = nil) -> Span {
        guard let microseconds else { return Span("—", .faint) }
        let text =
            microseconds >= 10_000_000 ? "\(Format.short(microseconds / 1_000_000)) s" : LatencyText.time(microseconds)
        return Span((slot?.histogram.isRough == true ? "≤" : "") + text, Style.latency(microseconds))
    }

    static func time(_ slot: LatencySeries.Slot?, _ share: Double) -> Span { time(slot?.percentile(share), slot) }

    private func drawFigures(_ canvas: inout Canvas, _ row: Rect, owner: String, _ figures: [Span]) {
        let width = ownerWidth(in: row)
        let end = row.endColumn - 2 * Self.figureWidth
        if width > 0 { canvas.textRight(Format.fittedMiddle(owner, width), endingAt: end, row.row, .ink(.dim)) }
        for (index, figure) in figures.enumerated() {
            canvas.textRight(figure.text, endingAt: end + (index + 1) * Self.figureWidth, row.row, figure.style)
        }
    }

    // MARK: The suspects

    private func draw(_ suspect: LatencySuspect, _ canvas: inout Canvas, _ row: Rect, _ axis: SecondsAxis?) {
        let isCause = suspect.percent > 0
        if isCause { canvas.glyph("!", row.column - Rect.marginColumns, row.row, .ink(.warn, .bold)) }
        canvas.text(suspect.kind.rawValue, row.column, row.row, isCause ? .ink(.warn, .bold) : .ink(.text))
        if let gap = suspect.gap {
            let start = row.column + Self.labelWidth
            canvas.text(gap, start, row.row, width: row.endColumn - start, .ink(.faint))
            return
        }
        var figures = [suspect.before, suspect.now].map { value in
            suspect.kind == .load ? value.map { Span(Format.short($0), .text) } ?? Self.time(nil) : Self.time(value)
        }
        if isCause { figures[1].style = .ink(.warn, .bold) }
        drawFigures(&canvas, row, owner: suspect.owner, figures)
        guard let axis else { return }
        var values = axis.columns(latency.slots(suspect.keys, axis.seconds)).map { $0.flatMap(suspect.value) }
        if suspect.keys.isEmpty {
            values = (0..<axis.count).map { latency.counts[axis.start(of: $0).second]?.proposals }
        }
        if suspect.kind == .load, let since = latency.countedSince(suspect.keys) {
            let end = latency.quietSeconds(suspect.keys, at: now.second) == nil ? now.second - 2 : now.second
            for column in values.indices where values[column] == nil {
                let second = axis.start(of: column).second
                if second >= since, second < end { values[column] = 0 }
            }
        }
        // One high second does not flatten the others, and a quiet figure stays low.
        let sorted = values.compactMap(\.self).sorted()
        let high = sorted.dropLast(min(2, sorted.count / 10)).last ?? 0
        let top = max(high, 3 * (suspect.before ?? 0), suspect.kind == .load ? 1 : 2_000)
        let cells = values.flatMap { repeatElement($0.map { min($0, top) }, count: axis.width) }
        canvas.sparkline(cells, axis.cells.lowerBound, row.row, width: axis.cells.count, maximum: top) { value in
            .slot(isCause && value > 2 * (suspect.before ?? 0) ? .warn : .series1)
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
                "Timed by the ledger, from a call's arrival to its answer. The way to the program is not in it.",
                "Timed by the ledger, from a call's arrival to its answer.",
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

    // MARK: Events

    private struct Mark {
        var at: Moment
        var glyph: Unicode.Scalar
        var slot: Slot
        var label: String
    }

    /// Those that explain most come first, and among these the newest.
    private var marks: [Mark] {
        var marks: [Mark] = []
        for event in events.reversed() {
            switch event.kind {
            case .elected(let leader, .some, _, _, let gap, _):
                let wait = gap.map { " after \(Format.span(milliseconds: $0))" } ?? ""
                marks.append(Mark(at: event.at, glyph: "↑", slot: .leader, label: "♛ \(leader)\(wait)"))
            case .memberDown(let member, _, _, _):
                marks.append(Mark(at: event.at, glyph: "✕", slot: .down, label: "\(member) down"))
            default: break
            }
        }
        let faults = latency.faults.reversed()
        marks += faults.map { Mark(at: $0.fault.since, glyph: "▲", slot: .warn, label: faultLine($0.fault.fault)) }
        marks += latency.compactions.reversed().map { Mark(at: $0, glyph: "◆", slot: .dim, label: "compaction") }
        return marks + faults.compactMap(\.until).map { Mark(at: $0, glyph: "▽", slot: .ok, label: "healed") }
    }

    /// Every mark has its glyph. Labels and times go where there is room.
    private func drawEvents(_ canvas: inout Canvas, _ rect: Rect, _ diagnosis: LatencyDiagnosis, _ axis: SecondsAxis) {
        canvas.text("events", rect.column, rect.row, .ink(.text))
        var isFree = (0..<rect.endColumn).map { $0 >= axis.cells.lowerBound }
        func put(_ text: String, at starts: [Int], _ style: Style) {
            let places = starts.map { $0..<$0 + text.cellWidth }
            let free = places.first {
                $0.lowerBound >= 0 && $0.upperBound <= isFree.count && !isFree[$0].contains(false)
            }
            guard let free else { return }
            canvas.text(text, free.lowerBound, rect.row, style)
            for cell in free { isFree[cell] = false }
        }
        let placed = marks.compactMap { mark in
            axis.column(of: min(mark.at.second, now.second - 1)).map { (mark, axis.cell(of: $0)) }
        }
        for (mark, cell) in placed { put(String(mark.glyph), at: [cell], .ink(mark.slot, .bold)) }
        for (index, (mark, cell)) in placed.enumerated() {
            // Several faults may be healed at once.
            if placed[..<index].contains(where: { $0.0.label == mark.label && abs($0.1 - cell) <= 1 }) { continue }
            put(" \(mark.label) ", at: [cell + 1, cell - mark.label.cellWidth - 2], .ink(.dim))
        }
        let start = state.cursor?.second ?? diagnosis.slowdown?.seconds.lowerBound
        if let start, let column = axis.column(of: start) {
            let clock = Format.clock(Moment(milliseconds: start * 1_000), zone: timeZoneOffsetSeconds)
            put(" \(clock) ", at: [axis.cell(of: column) - 5, axis.cell(of: column) - 10], .ink(.faint))
        }
        let age = Format.age(milliseconds: Int64(axis.seconds.count) * 1_000)
        put("-\(age) ", at: [axis.cells.lowerBound], .ink(.faint))
        put(" now", at: [axis.cells.upperBound - 4], .ink(.faint))
    }
}
