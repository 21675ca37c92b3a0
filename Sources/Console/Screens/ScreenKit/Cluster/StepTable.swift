import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

private struct StepRow {
    var step: Int
    var isFirst: Bool
    /// nil: the step has one row.
    var text: String?
}

extension ClusterReader {
    /// The time since the loss of the leader. It is that of the nodes' clocks, as their timers are.
    package func elapsed(_ at: Moment, in election: Election) -> TimeSpan {
        guard election.isSlowed, at > election.lostAt else { return at.since(election.lostAt) }
        return world.elections.time.nodeTime(from: election.lostAt, to: at)
    }

    /// The steps of an election, for Elections and the Overview.
    /// - Parameter room: long steps continue in the rows that it has to spare.
    package func stepTable(
        _ steps: [Election.Step], of election: Election?, wrappedIn room: Rect = .empty
    ) -> Table<Range<Int>> {
        let sign = election.map { $0.isOutline || $0.hasWholeSeconds } == true ? "≈" : ""
        let times =
            election.map { election in steps.map { sign + Format.relative(elapsed($0.at, in: election)) } } ?? []
        let timeColumns = times.map(\.cellWidth).max() ?? 0
        var rows: [StepRow] = []
        for (index, step) in steps.enumerated() {
            let allowed = room.rows - rows.count - (steps.count - index - 1)
            guard allowed > 1 else {
                rows.append(StepRow(step: index, isFirst: true))
                continue
            }
            let lines = Format.wrapped(step.shortText ?? step.text, max(8, room.columns - timeColumns - 5))
            let texts = lines.prefix(allowed - 1) + [lines.dropFirst(allowed - 1).joined(separator: " ")]
            rows += texts.filter { !$0.isEmpty }.enumerated().map { StepRow(step: index, isFirst: $0 == 0, text: $1) }
        }
        let columns: [Column<Int>] = [
            Column("", timeColumns, .right, rank: 0) { rows[$0].isFirst ? .text(times[rows[$0].step], .dim) : .empty },
            Column("", 3, rank: 0) { index in
                let step = steps[rows[index].step]
                return rows[index].isFirst ? .spans([Span(" "), Span(String(step.glyph), step.slot, .bold)]) : .empty
            },
            Column("", 8, rank: 0, isFlexible: true) { index in
                let step = steps[rows[index].step]
                return .fitted { width in
                    let text = step.text.cellWidth <= width ? step.text : step.shortText ?? step.text
                    return [Span(rows[index].text ?? text, step.slot == .dim ? .dim : .text)]
                }
            },
        ]
        return Table(rows.indices, columns)
    }
}
