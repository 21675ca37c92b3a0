import QuarterdeckModel
import QuarterdeckMonitoring

/// How whole seconds fall on the columns of the chart. The heat map and all suspects share it.
struct SecondsAxis: Hashable {
    /// The cells of the screen that it covers.
    let cells: Range<Int>
    /// The seconds of a column, and its cells.
    let step: Int64
    let width: Int
    let count: Int
    private let first: Int64

    /// - Parameter newest: the last complete second.
    init(cells: Range<Int>, windowSeconds: Int64, newest: Int64) {
        let room = Int64(max(1, cells.count))
        var step = (windowSeconds + room - 1) / room
        let coarse = LatencySeries.coarseStep
        if step * room > LatencySeries.fineSeconds { step = (step + coarse - 1) / coarse * coarse }
        self.step = step
        width = Int(max(1, room * step / windowSeconds))
        count = max(1, cells.count / width)
        self.cells = max(cells.lowerBound, cells.upperBound - count * width)..<cells.upperBound
        first = newest - newest % step - Int64(count - 1) * step
    }

    var seconds: Range<Int64> { first..<first + Int64(count) * step }

    func start(of column: Int) -> Moment { Moment(milliseconds: (first + Int64(column) * step) * 1_000) }
    func cell(of column: Int) -> Int { cells.lowerBound + column * width }
    func column(of second: Int64) -> Int? { seconds.contains(second) ? Int((second - first) / step) : nil }
    func column(at cell: Int) -> Int? { cells.contains(cell) ? (cell - cells.lowerBound) / width : nil }

    /// The sum of each column. A slot that covers several seconds also fills the empty columns of these.
    func columns(_ slots: [LatencySeries.Slot]) -> [LatencySeries.Slot?] {
        var columns = [LatencySeries.Slot?](repeating: nil, count: count)
        for slot in slots {
            guard let last = column(of: slot.second) else { continue }
            let span = (columns[last]?.span ?? 0) + slot.span
            if columns[last]?.add(slot) == nil { columns[last] = slot }
            columns[last]?.span = max(span, step)
            let start = column(of: slot.second - slot.span + 1) ?? 0
            for column in start..<last where columns[column] == nil { columns[column] = slot }
        }
        return columns
    }
}
