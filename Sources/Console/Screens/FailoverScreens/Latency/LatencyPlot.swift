import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The chart's data, by column. It is computed with the diagnosis, so that a frame does not read the history.
struct LatencyPlot: Hashable, Sendable {
    struct HeatMap: Hashable, Sendable {
        /// The upper bound of each row in microseconds, from the lowest row up.
        var edges: [Int]
        /// For each column, the calls a second in each row.
        var counts: [[Int]]
    }

    /// The calls of a typical column from which a heat map shows more than their mean, and below which it no longer
    /// does. They differ so that the chart does not change its form at every second.
    private static let heatMapCalls = (start: 40, stop: 20)

    /// In microseconds. nil: no call ended in the column.
    var means: [Int?] = []
    /// The upper end of their scale.
    var top = ChartScale.calmMicroseconds
    var hasManyCalls = false
    /// nil: the chart shows the means.
    var heatMap: HeatMap?

    var isEmpty: Bool { means.allSatisfy { $0 == nil } }

    init() {}

    /// - Parameters:
    ///   - hadManyCalls: `hasManyCalls` of the plot before.
    ///   - wantsHeatMap: however few calls there are.
    init(
        _ columns: [LatencySeries.Slot?], _ diagnosis: LatencyDiagnosis, rows: Int, hadManyCalls: Bool,
        wantsHeatMap: Bool
    ) {
        means = columns.map { $0?.histogram.mean?.chartValue }
        // The usual level takes the lowest quarter, unless it is slow itself.
        let usual = min((diagnosis.meanBefore ?? diagnosis.meanNow ?? .zero) * 4, Thresholds().call).chartValue
        let present = diagnosis.meanNow?.chartValue ?? 0
        top = ChartScale.top(of: means, atLeast: max(usual, present, ChartScale.calmMicroseconds))
        let counts = columns.compactMap { $0?.histogram.total }.sorted()
        guard !isEmpty else { return }
        hasManyCalls = counts[counts.count / 2] >= (hadManyCalls ? Self.heatMapCalls.stop : Self.heatMapCalls.start)
        guard hasManyCalls || wantsHeatMap else { return }
        var whole: LatencySeries.Slot?
        for case let slot? in columns where whole?.add(slot) == nil { whole = slot }
        guard let whole else { return }
        let bands = LatencyBands(whole.histogram, rows: rows, reaching: max(usual, ChartScale.calmMicroseconds))
        let rates = columns.map { slot in
            slot.map { slot in bands.counts(slot.histogram).map { $0 > 0 ? max(1, slot.perSecond($0)) : 0 } } ?? []
        }
        heatMap = HeatMap(edges: bands.edges, counts: rates)
    }
}

extension TimeSpan {
    /// The charts' scales are in microseconds.
    var chartValue: Int { Int(microseconds) }
}
