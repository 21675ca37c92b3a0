import Base
import QuarterdeckModel
import QuarterdeckMonitoring

/// How whole seconds fall on the columns of the chart. The heat map and the sparklines share it.
struct SecondsAxis: Hashable {
    /// The cells of the screen that it covers.
    let cells: Range<Int>
    /// The seconds of a column, and its cells.
    let step: TimeSpan
    let width: Int
    let count: Int
    private let first: Second

    /// - Parameter newest: the last complete second.
    init(cells: Range<Int>, window: TimeSpan, newest: Second) {
        let room = Int64(max(1, cells.count))
        // An axis that is a tenth short is better than one of twice the length.
        let window = window - window / 10
        /// The shortest multiple of the unit with which the window fits.
        func shortestStep(in unit: TimeSpan) -> TimeSpan {
            unit * Int64((window - .seconds(1)).count(of: unit * room) + 1)
        }
        let fine = shortestStep(in: .seconds(1))
        step = fine * room > LatencySeries.fineSpan ? shortestStep(in: LatencySeries.coarseStep) : fine
        width = max(1, (step * room + window / 4).count(of: window))
        count = max(1, cells.count / width)
        self.cells = max(cells.lowerBound, cells.upperBound - count * width)..<cells.upperBound
        first = newest.aligned(to: step).earlier(by: step * Int64(count - 1))
    }

    var seconds: Range<Second> { first..<first.later(by: step * Int64(count)) }

    func second(of column: Int) -> Second { first.later(by: step * Int64(column)) }
    func start(of column: Int) -> Moment { second(of: column).start }
    func cell(of column: Int) -> Int { cells.lowerBound + column * width }
    func column(of second: Second) -> Int? { seconds.contains(second) ? second.since(first).count(of: step) : nil }
    func column(at cell: Int) -> Int? { cells.contains(cell) ? (cell - cells.lowerBound) / width : nil }

    /// The sum of each column. A slot that covers several seconds also fills the empty columns of these.
    func columns(_ slots: [LatencySeries.Slot]) -> [LatencySeries.Slot?] {
        var columns = [LatencySeries.Slot?](repeating: nil, count: count)
        for slot in slots {
            guard let last = column(of: slot.second) else { continue }
            let span = slot.span.adding(columns[last]?.span ?? .zero)
            if columns[last]?.add(slot) == nil { columns[last] = slot }
            columns[last]?.span = max(span, step)
            let start = column(of: slot.firstSecond) ?? 0
            for column in start..<last where columns[column] == nil { columns[column] = slot }
        }
        return columns
    }
}
