import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The time axis of the chart, which names faults, elections and compactions.
extension LatencyScreen {
    private struct Mark {
        var at: Moment
        var slot: Slot
        /// From the longest to the shortest.
        var texts: [String]
    }

    /// Those that explain most come first, and among these the newest.
    private func marks(since start: Moment) -> [Mark] {
        var marks: [Mark] = []
        let faults = latency.faults.reversed()
        for span in faults {
            // One phrase can start a fault on each node.
            let all = faults.filter { $0.fault.since.since(span.fault.since).magnitude < .seconds(1) }
            guard all.last == span else { continue }
            marks.append(Mark(at: span.fault.since, slot: .warn, texts: texts(of: all.reversed().map(\.fault.fault))))
        }
        for event in events.reversed() where event.at >= start {
            switch event.kind {
            case .elected(let leader, .some, _, _, _, _):
                let wait = event.outage.map { ["\(leader) elected after \($0.shortText)"] } ?? []
                marks.append(Mark(at: event.at, slot: .leader, texts: wait + ["\(leader) elected"]))
            case .memberDown(let member, _, _, _):
                let isFault = faults.contains { event.at.since($0.fault.since).magnitude < .seconds(3) }
                if !isFault { marks.append(Mark(at: event.at, slot: .down, texts: ["\(member) down"])) }
            default: break
            }
        }
        if let diagnosis = state.diagnosis, diagnosis.isSlower, let since = diagnosis.slowdown?.seconds.lowerBound {
            let clock = Format.clock(since.start, zone: timeZone)
            let isNamed = marks.contains { $0.at.since(since.start).magnitude <= .seconds(3) }
            if !isNamed { marks.append(Mark(at: since.start, slot: .warn, texts: ["slower from \(clock)", "slower"])) }
        }
        marks += faults.compactMap(\.until).map { Mark(at: $0, slot: .ok, texts: ["healed"]) }
        marks += latency.compactions.reversed().map { Mark(at: $0, slot: .dim, texts: ["compaction"]) }
        return marks.filter { $0.at >= start }
    }

    private func texts(of faults: [Fault]) -> [String] {
        let first = faultLine(faults[0])
        let word = FaultText.phrase(faults[0]) { _ in "" }.prefix { $0 != " " }
        let kind = word == "wire" ? "links" : String(word)
        let disks = faults.compactMap { if case .disk(_, let disk) = $0 { disk } else { nil } }
        if disks.count > 1, disks.count == faults.count, disks.allSatisfy({ $0 == disks[0] }) {
            return ["\(disks.count) disks: \(FaultText.text(disks[0]))", FaultText.text(disks[0]), kind]
        }
        return (faults.count > 1 ? ["\(first) and \(faults.count - 1) more"] : []) + [first, kind]
    }

    /// The labels in the order of their importance. Events that are too near for a label each share one.
    func axisLabels(_ axis: SecondsAxis, end: Int) -> [AxisLabel] {
        var groups: [(cell: Int, mark: Mark)] = []
        for mark in marks(since: axis.start(of: 0)) {
            guard let column = axis.column(of: min(Second(mark.at), Second(now).previous)) else { continue }
            let cell = axis.cell(of: column)
            guard let near = groups.firstIndex(where: { abs($0.cell - cell) <= 2 }) else {
                groups.append((cell, mark))
                continue
            }
            let (texts, text) = (groups[near].mark.texts, mark.texts[mark.texts.count - 1])
            guard !texts[0].contains(text) else { continue }
            let isLater = mark.at >= groups[near].mark.at
            groups[near].mark.texts = [isLater ? "\(texts[0]), \(text)" : "\(text), \(texts[0])"] + texts
        }
        var labels: [AxisLabel] = []
        if let cursor = state.cursor, let column = axis.column(of: Second(cursor)) {
            labels += .event([Format.clock(cursor, zone: timeZone)], .accent, at: axis.cell(of: column), before: end)
        }
        for (cell, mark) in groups {
            // A label leaves the arrows of the others free.
            let others = groups.map(\.cell).filter { $0 != cell }
            let own = [AxisLabel].event(mark.texts, mark.slot, at: cell, before: end)
            let apart = own.filter { label in
                !others.contains { (label.column - 2..<label.column + label.text.cellWidth + 2).contains($0) }
            }
            labels += apart + own
        }
        labels.append((axis.cells.upperBound - 3, [Span("now", .faint)]))
        return labels
            + [0, axis.count / 2].map { column in
                let age = axis.seconds.upperBound.since(axis.second(of: column))
                return (axis.cell(of: column), [Span("-" + Format.age(age), .faint)])
            }
    }
}
