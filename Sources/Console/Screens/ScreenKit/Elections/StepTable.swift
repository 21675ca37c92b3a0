import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

extension ClusterReader {
    /// The time since the loss of the leader. It is that of the nodes' clocks, as their timers are.
    package func elapsed(_ at: Moment, in election: Election) -> TimeSpan {
        guard election.isSlowed, at > election.lostAt else { return at.since(election.lostAt) }
        return world.elections.time.nodeTime(from: election.lostAt, to: at)
    }

    /// The time of each step, since the loss of the leader.
    package func times(of steps: [Election.Step], in election: Election) -> [String] {
        let sign = election.isOutline || election.hasWholeSeconds ? "≈" : ""
        return steps.map { sign + Format.relative(elapsed($0.at, in: election)) }
    }

    /// One row for each step of an election.
    package func stepTable(_ steps: [Election.Step], of election: Election?) -> Table<Range<Int>> {
        let times = election.map { self.times(of: steps, in: $0) } ?? []
        let columns: [Column<Int>] = [
            Column("", times.map(\.cellWidth).max() ?? 0, .right, rank: 0) { .text(times[$0], .dim) },
            Column("", 3, rank: 0) { .spans([Span(" "), Span(String(steps[$0].glyph), steps[$0].slot, .bold)]) },
            Column("", 8, rank: 0, isFlexible: true) { index in
                let step = steps[index]
                return .fitted { width in
                    let text = step.text.cellWidth <= width ? step.text : step.shortText ?? step.text
                    return [Span(text, step.slot == .dim ? .dim : .text)]
                }
            },
        ]
        return Table(steps.indices, columns)
    }
}
