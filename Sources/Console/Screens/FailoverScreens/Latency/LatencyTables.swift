import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The figures of each program and of each member, for the seconds that the chart judges.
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
    }

    /// The calls of the chart come first. Otherwise the rows are in the order of their names, so that they stand still.
    func callerRows(first subject: LatencyScope.Subject) -> [Caller] {
        let kinds = CallKind.allCases.map(LatencyScope.Subject.calls)
        let programs = latency.programs.keys.sorted().map(Optional.some) + (latency.source == .server ? [nil] : [])
        let all = programs.flatMap { program in kinds.map { Caller.ID(program: program, subject: $0) } }
        let seconds = judgedSeconds
        let rows: [Caller] = (all + [Caller.ID(subject: .ownReads)]).compactMap { id in
            let keys = latencyKeys(LatencyScope(id.subject, program: id.program, node: state.choices.node))
            return latency.sum(keys, seconds).map {
                Caller(id: id, perSecond: rate(of: keys), sum: $0)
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
        ]
        if panelTabs(bodyRect) == nil {
            columns.insert(Column("SLOWEST", 9, .right, rank: 4) { .spans([Self.time($0.sum.maximum)]) }, at: 5)
        }
        var facts = [Span(judgedText, .dim)]
        if let crowded = latency.crowdedAt, crowded >= judgedSeconds.lowerBound {
            facts.insert(Span("only \(LatencyHistory.programLimit) programs · ", .warn), at: 0)
        }
        let keys = panel == .callers ? [Span("↵", .key, .bold), Span(" its calls", .dim)] : []
        let table = Table(state.callerRows, columns, empty: [[Span("No program has made a call.", .faint)]])
        drawList(&canvas, rect, .callers, title: [Span("Programs", .title, .bold)], right: facts, keys: keys, table)
    }

    func drawMembers(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        var area = canvas.panel(rect, title: [Span("Nodes", .title, .bold)], right: [Span("p99, \(judgedText)", .dim)])
        _ = area.takeTop(1)
        func column(_ title: String, _ keys: @escaping (MemberID) -> [LatencyKey]) -> Column<MemberState> {
            Column(title, 10, .right, rank: 1) { .spans([Self.time(latency.sum(keys($0.id), judgedSeconds), 0.99)]) }
        }
        let columns: [Column<MemberState>] = [
            Column("NODE", 10, rank: 0, isFlexible: true) { .text($0.name, .text, $0.role == .leader ? .bold : []) },
            column("ROUND TRIP") { [LatencyKey(.trip, node: $0)] },
            column("LOG FSYNC") { latency.keys(.walFsync, nodes: [$0]) },
            column("APPLY") { [LatencyKey(.stage(.apply), node: $0)] },
            column("COMMIT") { latency.keys(.backendCommit, nodes: [$0]) },
        ]
        canvas.list(Table(cluster.members, columns), ListCursor(isPage: true), area)
    }
}
