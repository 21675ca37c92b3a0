import Base
import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// A chart never hides its event.
@Suite struct ChartTests {
    /// The rows of the Overview's chart after these writes a second.
    private func chart(_ rates: [Int64]) -> String {
        var session = Session()
        for rate in [0] + rates {
            var state = session.model.cluster
            state.revision = state.revision.map { $0 + rate }
            session.tell(.cluster(state))
            session.wait(1_000)
        }
        return session.grid.lines.drop { !$0.contains("4 Terms") }.prefix { !$0.hasPrefix("╰") }.joined(separator: "\n")
    }

    @Test(arguments: [(Int64(50), "50"), (107, "200")]) func theScaleFollowsALastingRise(rate: Int64, top: String) {
        let text = chart(Array(repeating: 1, count: 50) + Array(repeating: rate, count: 5))
        #expect(text.contains("0–\(top) ") && !text.contains("↑"), "\(text)")
    }

    @Test func aSinglePeakIsMarkedWithItsValueAndFlattensNothing() {
        // The columns of a minute are a little wider than a second, so one second touches two at most.
        let text = chart(Array(repeating: 5, count: 30) + [900] + Array(repeating: 5, count: 25))
        #expect(text.contains("0–10 ") && text.contains("↑") && text.contains("900"), "\(text)")
    }

    @Test(arguments: 0..<20 as Range<UInt64>) func everyKindOfChartMarksTheValuesAboveItsScale(seed: UInt64) {
        var random = Seeded(seed)
        let values: [Int?] = (0..<40).map { _ in
            Int.random(in: 0..<12, using: &random) == 0 ? .random(in: 0...100_000, using: &random) : 3
        }
        let top = ChartScale.top(of: values, atLeast: 1)
        let above = values.indices.filter { values[$0] ?? 0 > top }
        #expect(above.count <= 2)
        var canvas = Canvas(size: Size(columns: 40, rows: 3))
        canvas.sparkline(values, 0, 0, width: 40, maximum: top) { _ in .slot(.series1) }
        let axis = TimeAxis(column: 0, columns: 40, start: .epoch, perColumn: .microseconds(10))
        let end = Moment(microseconds: 400)
        canvas.curve(axis, Rect(column: 0, row: 1, columns: 40, rows: 1), maximum: top, until: end) { start, _ in
            values[Int(start.microseconds / 10)]
        }
        for (column, value) in values.enumerated() {
            canvas.column(value ?? 0, of: top, Rect(column: column, row: 2, columns: 1, rows: 1), .plain)
        }
        for row in 0..<3 {
            #expect(values.indices.filter { canvas.grid[$0, row].scalar == ChartScale.cutMark.value } == above)
        }
    }
}
