import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The figures of each program, for the seconds that the chart judges.
extension LatencyScreen {
    /// One kind of call of one program.
    struct Caller: Hashable, Sendable {
        struct ID: Hashable, Sendable {
            /// nil: all programs together, or the observer.
            var program: String?
            var subject: LatencyScope.Subject
        }

        var id: ID
        var perSecond: Int?
        var sum: LatencySeries.Slot
        /// The p99 in microseconds, by column of the chart.
        var curve: [Int?]
    }

    /// The calls of the chart come first. Otherwise the rows are in the order of their names, so that they stand still.
    func callerRows(first subject: LatencyScope.Subject, _ axis: SecondsAxis) -> [Caller] {
        let kinds = CallKind.allCases.map(LatencyScope.Subject.calls)
        let programs = latency.programs.keys.sorted().map(Optional.some) + (latency.source == .server ? [nil] : [])
        let all = programs.flatMap { program in kinds.map { Caller.ID(program: program, subject: $0) } }
        let seconds = judgedSeconds
        let rows: [Caller] = (all + [Caller.ID(subject: .ownReads)]).compactMap { id in
            let keys = latencyKeys(LatencyScope(id.subject, program: id.program, node: state.choices.node))
            return latency.sum(keys, seconds).map { sum in
                let curve = axis.columns(latency.slots(keys, axis.seconds)).map { $0?.percentile(0.99)?.chartValue }
                return Caller(id: id, perSecond: rate(of: keys), sum: sum, curve: curve)
            }
        }
        return rows.filter { $0.id.subject == subject } + rows.filter { $0.id.subject != subject }
    }

    /// Calls a second. Once they have stopped, those before do not count.
    func rate(of keys: [LatencyKey]) -> Int? {
        let quiet = state.cursor == nil ? latency.quietSeconds(keys, at: Second(now)) : nil
        return latency.rate(keys, quiet ?? judgedSeconds)
    }

    private var judgedText: String {
        state.cursor.map { "at \(Format.clock($0, zone: timeZone))" }
            ?? "last \(Format.period(LatencyDiagnosis.nowSpan))"
    }

    func drawCallers(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        func name(_ id: Caller.ID) -> String {
            id.program ?? (id.subject == .ownReads ? "this console" : "all programs")
        }
        let longest = state.callerRows.map { name($0.id).cellWidth }.max() ?? 0
        var columns: [Column<Caller>] = [
            Column("PROGRAM", longest.clamped(to: 12...max(12, rect.columns / 4)), rank: 0) { row in
                .fitted { [Span(Format.fittedMiddle(name(row.id), $0), row.id.program == nil ? .dim : .text)] }
            },
            Column("CALL", 5, rank: 0) {
                if case .calls(let kind) = $0.id.subject { .text(kind.rawValue) } else { .text("get") }
            },
            Column("/S", 5, .right, rank: 3) { .text($0.perSecond.map { Format.short($0) }, .dim) },
            Column("p50", 9, .right, rank: 2) { .spans([Self.time($0.sum, 0.5)]) },
            Column("p99", 9, .right, rank: 0) { .spans([Self.time($0.sum, 0.99)]) },
            Column("FAILED", 6, .right, rank: 1) { row in
                // The other sources do not count failures.
                .text(row.id.program == nil ? nil : Format.short(row.sum.failed), row.sum.failed > 0 ? .bad : .dim)
            },
            Column("p99 OVER TIME", 13, .right, rank: 5, isFlexible: true) { Self.sparkline($0.curve, Color.ofCall) },
        ]
        if panelTabs(bodyRect) == nil {
            columns.insert(Column("SLOWEST", 10, .right, rank: 4) { .spans(Self.bound($0.sum.maximum)) }, at: 5)
        }
        var facts = [Span(judgedText, .dim)]
        if let crowded = latency.crowdedAt, crowded >= judgedSeconds.lowerBound {
            facts.insert(Span("only \(LatencyHistory.programLimit) programs · ", .warn), at: 0)
        }
        let keys = panel == .callers ? [Span("↵", .key, .bold), Span(" its calls", .dim)] : []
        let table = Table(state.callerRows, columns, empty: [[Span("No program has made a call.", .faint)]])
        drawList(&canvas, rect, .callers, title: [Span("Programs", .title, .bold)], right: facts, keys: keys, table)
    }

    /// How to get the times of whole calls. Empty if they are there.
    private var advice: [Span] {
        guard cluster.kind == .attached, latency.source != .ledger, latency.source != .server else { return [] }
        return [Span(CallSource.advice(forVersions: cluster.members.compactMap(\.version)), .faint)]
    }

    /// A list has the workload's result in its last row, and that advice in its frame.
    func drawNotes(_ canvas: inout Canvas, in rect: Rect) {
        guard !rect.isEmpty else { return }
        canvas.caption(advice, below: rect)
        let inside = rect.content
        guard showsWorkload else { return }
        let row = inside.endRow - (rect == layout(bodyRect).slow && state.slow.cursor.showsFilter ? 2 : 1)
        canvas.spans(workloadLine(width: inside.columns), inside.column, row, width: inside.columns)
    }
}
