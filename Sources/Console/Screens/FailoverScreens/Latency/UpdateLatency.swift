import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Keeps the diagnosis and all that is derived from it up to date.
extension LatencyScreen {
    /// The seconds under the cursor, or else the last ones.
    var judgedSeconds: Range<Second> {
        guard let cursor = state.cursor.map(Second.init) else { return Second(now).preceding(LatencyDiagnosis.nowSpan) }
        return cursor..<cursor.later(by: axis.step)
    }

    mutating func settle() {
        if let node = state.choices.node, !cluster.members.isEmpty, !cluster.members.contains(where: { $0.id == node })
        {
            state.choices.node = nil
        }
        if let cursor = state.cursor { state.cursor = axis.column(of: Second(cursor)).map(axis.start) }
        let inputs = LatencyState.Inputs(
            choices: state.choices, judged: judgedSeconds, second: Second(now), filter: state.slow.cursor.filter.text,
            layout: layout(bodyRect))
        if exchange(&state.inputs, with: inputs) != inputs || isRefreshDue { compute(inputs.layout) }
        // The slowest call is open until the person moves in the list.
        if panel != .slow { state.slow.cursor.select(0) }
        if panel != .callers { state.callers.cursor.select(0) }
        // `/metrics` is read each second while it is looked at. A recording has it already.
        if replay == nil, state.scrapingSince == nil {
            state.scrapingSince = now
            ask(.scrapeMetrics(true))
        }
    }

    /// Nothing waits for a clock that stands still.
    private var isRefreshDue: Bool {
        let age = now.since(state.computedAt)
        return state.version != latency.version
            && (age >= LatencyState.refreshInterval || age <= .zero || replay?.isPlaying == false)
    }

    /// Computes only what the layout shows.
    private mutating func compute(_ layout: LatencyLayout) {
        (state.computedAt, state.version) = (now, latency.version)
        let axis = axis
        let diagnosis = diagnose(axis)
        let calls = latency.subjects(
            program: state.choices.program, members: cluster.members.map(\.id), at: Second(now))
        state.subjects = (calls.isEmpty ? [.calls(.put)] : calls) + LatencySource.allCases.map { .members($0) }
        state.rate = rate(of: diagnosis)
        if !layout.chart.isEmpty {
            let slots = axis.columns(latency.slots(diagnosis.keys, axis.seconds))
            state.plot = LatencyPlot(slots, rows: plotArea(layout.chart).rows)
        }
        state.sum = latency.sum(diagnosis.keys, diagnosis.now)
        if !layout.members.isEmpty { state.nodeRows = nodeRows(diagnosis, axis) }
        if !layout.callers.isEmpty {
            state.callerRows = callerRows(first: diagnosis.scope.subject, axis)
            state.callers.show(state.callerRows.map(\.id))
        }
        if !layout.slow.isEmpty {
            state.slowRows = slowRows
            state.slow.show(state.slowRows.map(\.id))
        }
    }

    private mutating func diagnose(_ axis: SecondsAxis) -> LatencyDiagnosis {
        let cursor = state.cursor.map { _ in judgedSeconds }
        // The chart keeps its subject while the cursor moves.
        let subject = state.choices.subject ?? (cursor == nil ? nil : state.diagnosis?.scope.subject)
        let diagnosis = judge(subject, cursor)
        let ended = diagnosis.earlier.flatMap { $0.seconds.upperBound > axis.seconds.lowerBound ? $0.seconds : nil }
        if state.earlier?.scope != diagnosis.scope || state.earlier?.now != ended {
            let earlier = ended.map { judge(diagnosis.scope.subject, $0) }
            state.earlier = earlier?.isSlower == true ? earlier : nil
        }
        state.diagnosis = diagnosis
        return diagnosis
    }

    private func judge(_ subject: LatencyScope.Subject?, _ cursor: Range<Second>?) -> LatencyDiagnosis {
        let (program, node) = (state.choices.program, state.choices.node)
        guard let subject else {
            return .foremost(
                latency, program: program, node: node, cluster: cluster, at: Second(now), cursor: cursor)
        }
        let scope = LatencyScope(subject, program: program, node: node)
        return LatencyDiagnosis(latency, scope, cluster: cluster, at: Second(now), cursor: cursor)
    }

    private func rate(of diagnosis: LatencyDiagnosis) -> Int? {
        guard case .calls(let kind) = diagnosis.scope.subject else { return nil }
        // Every member applies every write.
        let counted = diagnosis.source == .store && kind != .get ? diagnosis.keys.map { [$0] } : [diagnosis.keys]
        return counted.compactMap { rate(of: $0) }.max()
    }

    mutating func forget() { (state.inputs, state.cursor, state.earlier) = (nil, nil, nil) }

    mutating func leave() {
        guard state.scrapingSince.take() != nil else { return }
        ask(.scrapeMetrics(false))
    }
}
