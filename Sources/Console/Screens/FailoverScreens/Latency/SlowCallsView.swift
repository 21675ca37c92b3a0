import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The slowest calls, and the way of the selected one.
extension LatencyScreen {
    enum SlowRow: Hashable, Sendable {
        enum ID: Hashable, Sendable { case violation(Int), call(Int) }

        case violation(Int, String)
        case call(SlowCall)

        var call: SlowCall? { if case .call(let call) = self { call } else { nil } }

        var id: ID {
            switch self {
            case .violation(let place, _): .violation(place)
            case .call(let call): .call(call.number)
            }
        }
    }

    /// The workload's violations, then the calls of the chart or of the cursor's column, the worst first.
    var slowRows: [SlowRow] {
        let choices = state.choices
        let seconds = state.cursor == nil ? axis.seconds.lowerBound..<Second.distantFuture : judgedSeconds
        let calls = latency.slow.all.filter { call in
            seconds.contains(call.endSecond) && call.program == choices.program ?? call.program
                && call.member == choices.node ?? call.member
                && state.slow.cursor.passes(["\(call.program ?? "") \(title(of: call)) \(reason(of: call))"])
        }
        return violations.enumerated().map { .violation($0, $1) } + calls.sorted(by: SlowCall.isWorse).map(SlowRow.call)
    }

    var selectedCall: SlowCall? { state.slowRows.first { $0.id == state.slow.selected }?.call }

    private func title(of call: SlowCall) -> String { "\(call.operation) \(Format.text(call.key))" }

    private func steps(of call: SlowCall) -> [SlowCall.Step]? {
        call.steps(voters: cluster.members.filter { $0.role != .learner }.map(\.id), name: name(of:))
    }

    /// Its failure, an election that it waited for, or else the longest step of its way.
    func reason(of call: SlowCall) -> String {
        if let failure = call.failure { return failure }
        for event in events.reversed().prefix(while: { $0.at >= call.at }) {
            guard case .elected(let leader, _, _, _, let gap?, _) = event.kind else { continue }
            let lostAt = event.election?.lostAt
            if lostAt ?? event.at.earlier(by: .milliseconds(gap)) <= call.end {
                return "no leader until \(leader) was elected"
            }
        }
        return steps(of: call)?.max { $0.length ?? .zero < $1.length ?? .zero }?.title ?? ""
    }

    func drawSlow(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let list = rect.content
        let names: Int = list.columns >= 110 ? 20 : list.columns >= 76 ? 12 : 10
        let columns: [Column<SlowRow>] = [
            Column("TIME", 8, rank: 3, of: \.call) {
                .text(Format.clock($0.at, zone: timeZone), .faint)
            },
            Column("TOOK", 9, .right, rank: 0, of: \.call) { .spans([Self.time($0.took)]) },
            Column("PROGRAM", names, rank: 2, of: \.call) {
                .text($0.program.map { Format.fittedMiddle($0, names) }, .dim)
            },
            Column("CALL", 16, rank: 0, isFlexible: true, of: \.call) { call in
                .fitted { [Span(Format.fittedMiddle(title(of: call), $0), call.failure == nil ? .text : .bad)] }
            },
            Column("WHY", list.columns >= 96 ? 32 : 16, rank: 1, of: \.call) {
                .text(reason(of: $0), $0.failure == nil ? .dim : .bad)
            },
        ]
        var table = Table(state.slowRows, columns, empty: [[Span(noSlowCalls, .faint)]])
        table.remark = { row in
            guard case .violation(_, let text) = row else { return nil }
            return (0, [Span("✕ ", .bad, .bold), Span(text, .bad)])
        }
        let keys = [Span("↵", .key, .bold), Span(" key  ", .dim), Span("/", .key, .bold), Span(" filter", .dim)]
        drawList(
            &canvas, rect, .slow, title: [Span("Slowest calls", .title, .bold)],
            right: state.slowRows.isEmpty ? [] : [Span(Format.count(state.slowRows.count), .dim)],
            keys: panel == .slow && rect.columns >= 60 && !state.slowRows.isEmpty ? keys : [], table)
    }

    private var noSlowCalls: String {
        if state.slow.cursor.isFiltered { return "No call matches the filter." }
        if latency.source == .ledger { return "The slowest call of each program and second appears here." }
        return "etcd traces calls of more than 100 ms in its log. They appear here if --logs names that log."
    }

    // MARK: The way

    func drawWay(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty, let call = selectedCall else { return }
        let name = Format.fittedMiddle(title(of: call), max(8, rect.columns - 18))
        var rest = canvas.panel(rect, title: [Span(name, .title, .bold)], right: [Self.time(call.took)])
        guard let steps = steps(of: call) else {
            let unsampled =
                cluster.isPushed
                ? "This call was not traced. A node keeps the slowest reads and writes of each tenth of a second."
                : "No trace was read. etcd logs one only for some calls of more than 100 ms."
            return drawLines([[call.failure.map { Span($0, .bad) } ?? Span(unsampled, .faint)]], &canvas, rest)
        }
        let longest = steps.compactMap(\.length).max()
        let width = min(steps.map(\.title.cellWidth).max() ?? 0, max(8, rest.columns - 16))
        let cells = max(1, rest.columns - width - 11)
        func cellCount(_ time: TimeSpan) -> Int { time.chartValue * cells / max(1, call.took.chartValue) }
        // Where rows are few, the short steps go.
        let order = steps.indices.sorted { (steps[$0].length ?? .zero, $1) > (steps[$1].length ?? .zero, $0) }
        for step in order.prefix(max(0, rest.rows)).sorted().map({ steps[$0] }) {
            let row = rest.takeTop(1)
            let isLongest = step.length == longest
            canvas.text(step.title, row.column, row.row, width: width, .ink(isLongest ? .text : .dim))
            guard let length = step.length else {
                canvas.textRight("not waited for", endingAt: row.endColumn, row.row, .ink(.faint))
                continue
            }
            let start = min(cells - 1, cellCount(step.start))
            let count = min(cells - start, cellCount(length))
            let ink = Style.ink(isLongest ? .series1 : .dim)
            canvas.bar(max(1, 2 * count), of: 2 * cells, row.column + width + 1 + start, row.row, width: cells, ink)
            let figure = Self.time(length)
            canvas.textRight(figure.text, endingAt: row.endColumn, row.row, figure.style)
        }
        if call.isTraced, rest.rows > 0 { drawLines([[Span("From the trace in etcd's log.", .faint)]], &canvas, rest) }
    }
}
