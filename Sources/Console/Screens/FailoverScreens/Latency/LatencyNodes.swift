import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Each node's disk and round trip, now and over the time of the chart.
extension LatencyScreen {
    struct Measure: Hashable, Sendable {
        var now: TimeSpan?
        /// In microseconds, by column of the chart.
        var curve: [Int?] = []
    }

    struct NodeRow: Hashable, Sendable {
        var id: MemberID
        var fsync: Measure
        var trip: Measure
        var commit: TimeSpan?
    }

    /// etcd measures the round trips to its peers every 30 s.
    private static let tripSpan: TimeSpan = .seconds(90)

    func nodeRows(_ diagnosis: LatencyDiagnosis, _ axis: SecondsAxis) -> [NodeRow] {
        func measure(_ keys: [LatencyKey]) -> Measure {
            let curve: [Int?] = axis.columns(latency.slots(keys, axis.seconds)).map { $0?.histogram.mean?.chartValue }
            return Measure(now: latency.level(keys, diagnosis.now), curve: curve)
        }
        return cluster.members.map { member in
            let peers: [LatencyKey] = [LatencyKey(.scraped(.peerRoundTrip), node: member.id)]
            var trip: Measure = measure(cluster.isPushed ? [LatencyKey(.trip, node: member.id)] : peers)
            if !cluster.isPushed, member.isUp {
                trip.now = latency.slots(peers, diagnosis.now.upperBound.preceding(Self.tripSpan)).last?.histogram.mean
            }
            return NodeRow(
                id: member.id, fsync: measure(latency.keys(.walFsync, nodes: [member.id])), trip: trip,
                commit: latency.level(latency.keys(.backendCommit, nodes: [member.id]), diagnosis.now))
        }
    }

    func drawMembers(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        var rows: [NodeRow] = state.nodeRows
        var facts: [Span] = [Span("mean", .faint)]
        if !cluster.isPushed { facts += [Span(" · ", .faint), Span("trips every 30 s", .faint)] }
        let room: Int = max(0, rect.content.rows - 1)
        if rows.count > room {
            func wait(_ row: NodeRow) -> TimeSpan { (row.fsync.now ?? .zero) + (row.trip.now ?? .zero) }
            facts = [Span("the slowest \(room) of \(rows.count)", .dim), Span(" · ", .dim)] + facts
            rows = rows.filter(Set(rows.sorted { wait($0) > wait($1) }.prefix(room)).contains)
        }
        var area: Rect = canvas.panel(
            rect, isFocused: panel == .members, title: [Span("Nodes", .title, .bold)], right: facts)
        _ = area.takeTop(1)
        func figure(_ time: TimeSpan?) -> TableCell {
            .text(time.map { Self.time($0).text }, .ofPart(time?.chartValue ?? 0))
        }
        let names: Int = (rows.map { name(of: $0.id).cellWidth + 2 }.max() ?? 0).clamped(
            to: 4...max(4, area.columns / 4))
        let isWide: Bool = area.columns >= 56
        let hasCommit: Bool = area.columns >= 76
        let spare: Int = area.columns - names - 22 - (hasCommit ? 10 : 0)
        let width: Int = max(0, isWide ? (spare - 2) / 2 : spare - 1)
        var columns: [Column<NodeRow>] = [
            Column("NODE", names, rank: 0) { row in
                let member: MemberState? = cluster.members.first { $0.id == row.id }
                let sign: Span =
                    member?.isUp != true
                    ? Span("✕ ", .down) : member?.role == .leader ? Span("♛ ", .leader) : Span("● ", .follower)
                return .fitted { [sign, Span(Format.fittedMiddle(name(of: row.id), $0 - 2), .text)] }
            },
            Column("", width, rank: 2) { Self.sparkline($0.fsync.curve, Self.partColor) },
            Column("FSYNC", 8, .right, rank: 0) { figure($0.fsync.now) },
        ]
        if isWide { columns.append(Column("", width, rank: 3) { Self.sparkline($0.trip.curve, Self.partColor) }) }
        columns.append(Column("ROUND TRIP", 11, .right, rank: 1) { figure($0.trip.now) })
        if hasCommit { columns.append(Column("COMMIT", 9, .right, rank: 4) { .spans([Self.time($0.commit)]) }) }
        canvas.list(Table(rows, columns), ListCursor(isPage: true), area)
    }

    private static func partColor(_ time: Int) -> Color? { Style.ofPart(time) == .ink(.text) ? nil : .slot(.warn) }

    /// The whole time of the chart. A cell has the longest time of its columns.
    static func sparkline(_ curve: [Int?], _ color: @escaping (Int) -> Color?) -> TableCell {
        .drawing { canvas, rect in
            guard !curve.isEmpty else { return }
            for cell in 0..<rect.columns {
                let start: Int = cell * curve.count / rect.columns
                let part = curve[start..<max(start + 1, (cell + 1) * curve.count / rect.columns)]
                guard let time = part.compactMap(\.self).max() else { continue }
                let level: Int = LogScale.sparkline.level(of: time, in: 7)
                canvas.sparkline([level], rect.column + cell, rect.row, width: 1, maximum: 6) { _ in
                    color(time) ?? .slot(.series1)
                }
            }
        }
    }
}
