import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// Time on the columns of the screen. All that a panel shows over time uses the same axis, so that a cause and its effect are in one column.
///
/// The axis moves by whole columns, so that lanes and curves do not flicker.
package struct TimeAxis: Hashable, Sendable {
    package let column: Int
    package let columns: Int
    package let perColumn: TimeSpan
    /// The time at the left edge of the first column.
    package let start: Moment

    package init(column: Int, columns: Int, start: Moment, perColumn: TimeSpan) {
        self.column = column
        self.columns = max(0, columns)
        self.perColumn = max(.microseconds(1), perColumn)
        self.start = start
    }

    /// Its last column has `now`.
    package init(column: Int, columns: Int, perColumn: TimeSpan, until now: Moment) {
        let start = now.next(multipleOf: perColumn).earlier(by: perColumn * Int64(columns))
        self.init(column: column, columns: columns, start: start, perColumn: perColumn)
    }

    package init(column: Int, columns: Int, lastSeconds seconds: Int, until now: Moment) {
        let perColumn = TimeSpan.microseconds(Int64(seconds) * 1_000_000 / Int64(max(1, columns)))
        self.init(column: column, columns: columns, perColumn: perColumn, until: now)
    }

    package var length: TimeSpan { perColumn * Int64(columns) }
    package var end: Moment { start.later(by: length) }
    package var endColumn: Int { column + columns }
    package var cells: Range<Int> { column..<endColumn }
    package func time(of column: Int) -> Moment { start.later(by: perColumn * Int64(column - self.column)) }

    /// nil: before or after the axis.
    package func column(of time: Moment) -> Int? { time >= start && time < end ? column + time.since(start).count(of: perColumn) : nil }

    /// The columns between two times, as far as they are on the axis. At least one, if any of it is.
    package func columns(from first: Moment, to last: Moment) -> Range<Int>? {
        guard last >= start, first < end, last >= first else { return nil }
        let from = column(of: max(first, start)) ?? column, to = last >= end ? endColumn : column(of: last) ?? column
        return from..<max(from + 1, to)
    }
}

package typealias AxisLabel = (column: Int, text: [Span])

extension [AxisLabel] {
    /// The labels of an event, of which `Canvas.labels` draws the first that has room. Each has an arrow at its column.
    /// - Parameter texts: from the longest to the shortest.
    package static func event(_ texts: [String], _ slot: Slot, at column: Int, before end: Int) -> [AxisLabel] {
        let arrow = Span("↑", slot, .bold)
        return texts.flatMap { (text: String) -> [AxisLabel] in
            let left: AxisLabel = (column - text.cellWidth - 1, [Span("\(text) ", .dim), arrow])
            return column + text.cellWidth + 2 <= end ? [(column, [arrow, Span(" \(text)", .dim)]), left] : [left]
        }
    }
}

extension Moment {
    package func next(multipleOf step: TimeSpan) -> Moment {
        Moment(microseconds: (microseconds / step.microseconds + 1) * step.microseconds)
    }
}

extension Canvas {
    /// A chart of solid bars.
    /// - Parameters:
    ///   - value: the highest between two times. nil: not measured.
    ///   - color: that of a value.
    ///   - height: of a value, in the unit of `maximum`.
    ///   - peak: the text beside the highest value, if that is above the scale.
    package mutating func curve(
        _ axis: TimeAxis, _ rect: Rect, maximum: Int, until now: Moment, color: (Int) -> Color? = { _ in nil },
        height: (Int) -> Int = { $0 }, peak: (Int) -> String = { _ in "" }, value: (Moment, Moment) -> Int?
    ) {
        var cuts: [(column: Int, value: Int)] = []
        for x in axis.column..<axis.endColumn {
            let time: Moment = axis.time(of: x)
            guard time < now, let value = value(time, axis.time(of: x + 1)) else { continue }
            if height(value) > maximum { cuts.append((x, value)) }
            let place = Rect(column: x, row: rect.row, columns: 1, rows: rect.rows)
            let ink: Color = value <= 0 ? .slot(.border) : color(value) ?? .slot(.series1)
            column(max(0, height(value)), of: max(1, maximum), place, Style(foreground: ink))
        }
        mark(cuts, axis, rect.row, peak: peak)
    }

    /// Marks the columns that are above the scale, and writes the highest value where it covers no mark.
    private mutating func mark(
        _ cuts: [(column: Int, value: Int)], _ axis: TimeAxis, _ row: Int, peak: (Int) -> String
    ) {
        guard let highest = cuts.max(by: { $0.value < $1.value }) else { return }
        // Reversed, the mark fills its cell, so that the column is the highest one.
        for cut in cuts { glyph(ChartScale.cutMark, cut.column, row, .ink(.warn, [.bold, .reverse])) }
        let label: String = peak(highest.value)
        let starts: [Int] = (1...3).flatMap { [highest.column + $0, highest.column + 1 - $0 - label.cellWidth] }
        let start: Int? = starts.first { start in
            let cells: Range<Int> = start..<start + label.cellWidth
            return start >= axis.column && cells.upperBound <= axis.endColumn
                && !cuts.contains { cells.contains($0.column) }
        }
        if let start { text(label, start, row, .ink(.warn)) }
    }

    /// Who led, as one line: a name where its time begins.
    /// - Parameter term: the term in which a member led at a time.
    package mutating func leaders(
        _ lanes: [NodeLane], _ axis: TimeAxis, _ row: Int, until end: Moment,
        term: (MemberID, Moment) -> Term? = { _, _ in nil }
    ) {
        var leader: MemberID?, x = axis.column
        while x < axis.endColumn, axis.time(of: x) <= end {
            let time = min(axis.time(of: x + 1).justBefore, end), lane = lanes.first { $0.state(at: time) == .leader }
            guard let lane else {
                // Times with an unknown leader stay blank.
                let states = Set(lanes.compactMap { $0.state(at: time) })
                if states.contains(.noLeader) || !states.isEmpty && states.isDisjoint(with: [.answers, .unreachable, .unknown]) { glyph("┄", x, row, .ink(.warn)) }
                (leader, x) = (nil, x + 1)
                continue
            }
            guard lane.member != leader else {
                glyph("━", x, row, .ink(.leader))
                x += 1
                continue
            }
            leader = lane.member
            let name = [Span("♛ ", .leader), Span(lane.name, .leader, .bold), Span(" ")]
            let full = term(lane.member, time).map { name + [Span("term \($0) ", .dim)] }
            // A short time in office has no room for a name.
            let label = [full ?? name, name].first { label in
                label.cellWidth <= axis.endColumn - x
                    && (1..<label.cellWidth).allSatisfy { lane.state(at: min(axis.time(of: x + $0), end)) == .leader }
            }
            x += spans(label ?? [Span("♛", .leader)], x, row)
        }
    }

    /// Labels below or above an axis, the most important first. One that would touch another is left out.
    package mutating func labels(_ cells: Range<Int>, _ row: Int, _ labels: [AxisLabel]) {
        var taken: [Range<Int>] = []
        for label in labels {
            let width = label.text.cellWidth, column = min(label.column, cells.upperBound - width), place = column..<column + width
            guard column >= cells.lowerBound, !taken.contains(where: { $0.lowerBound - 2 < place.upperBound && place.lowerBound < $0.upperBound + 2 }) else { continue }
            taken.append(place)
            // The row may have the line of a frame.
            fill(Rect(column: column - 1, row: row, columns: width + 2, rows: 1))
            spans(label.text, column, row)
        }
    }
}
