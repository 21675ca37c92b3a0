import Algorithms

/// The newest lines of a log, as a list. It follows its newest line until the person moves or holds it still.
/// While it is held, newer lines are kept, but not shown.
///
/// A new line costs O(1), and a frame costs the rows in sight. Only a change of the filter looks at all lines.
package struct LineBuffer<Line: Hashable & Sendable>: Hashable, Sendable {
    /// The lines that pass the filter, in the order of the screen.
    package struct Rows: RandomAccessCollection {
        fileprivate var ring: [Line]
        fileprivate var numbers: Range<Int>
        /// Index `n` of `numbers` is the line `passing[n]`. nil: the line `n`.
        fileprivate var passing: [Int]?

        package var startIndex: Int { 0 }
        package var endIndex: Int { numbers.count }
        package subscript(row: Int) -> Line { ring[number(row) % ring.count] }

        fileprivate func number(_ row: Int) -> Int {
            let index = numbers.lowerBound + row
            return passing.map { $0[index] } ?? index
        }
    }

    package let limit: Int
    /// Line `n`, counted from 0, is at `n % limit`.
    private var ring: [Line] = []
    package private(set) var appended = 0
    /// Lines before this number are overwritten or cleared.
    package private(set) var oldest = 0
    /// While the list is held: the number of the first line that is not shown.
    package private(set) var end: Int?
    /// Numbers of the lines that pass the filter, ascending. nil: all of them pass.
    private var passing: [Int]?
    package var cursor = ListCursor()

    package init(limit: Int) {
        self.limit = limit
        cursor.isUnmarked = true
    }

    package subscript(number: Int) -> Line { ring[number % limit] }

    package var count: Int { appended - oldest }
    /// The number of lines that pass the filter, also those that are not shown yet.
    package var passingCount: Int { all.count }
    private var all: Range<Int> { place(of: oldest)..<place(of: appended) }
    private var numbers: Range<Int> { place(of: oldest)..<max(place(of: oldest), place(of: end ?? appended)) }
    private func place(of number: Int) -> Int { passing.map { passing in passing.partitioningIndex { $0 >= number } } ?? number }
    package var rows: Rows { Rows(ring: ring, numbers: numbers, passing: passing) }
    /// All lines that pass, oldest first.
    package var kept: [Line] { all.map { self[passing?[$0] ?? $0] } }
    private var newestNumber: Int? { all.last.map { passing?[$0] ?? $0 } }
    package var newest: Line? { newestNumber.map { self[$0] } }

    /// - Parameters:
    ///   - selected: the new number of the selected line, if it has changed.
    ///   - end: the new value of `end`, if it has changed.
    package mutating func append(_ lines: some Collection<Line>, selected: Int? = nil, end: Int? = nil, passes: (Line) -> Bool) {
        let chosen = selected ?? selectedNumber
        for line in lines {
            if ring.count < limit { ring.append(line) } else { ring[appended % limit] = line }
            if passing != nil, passes(line) { passing!.append(appended) }
            appended += 1
        }
        oldest = max(oldest, appended - limit)
        if passing?.count ?? 0 > 2 * limit { passing!.removeFirst(numbers.lowerBound) }
        // When all lines that are shown are overwritten, the next ones take their place.
        if let held = end ?? self.end { self.end = held > oldest ? held : min(appended, oldest + cursor.visible) }
        settle(on: chosen)
    }

    /// Takes the newest lines out again, from a number on. The caller appends them again, behind older lines that came late.
    package mutating func takeBack(from number: Int) -> [Line] {
        let lines = (number..<appended).map { self[$0] }
        appended = number
        passing?.removeAll { $0 >= number }
        // The next line goes where the first of these was.
        if ring.count < limit { ring.removeSubrange(min(number, ring.count)...) }
        return lines
    }

    /// - Parameter isOn: false lets all lines pass.
    package mutating func filter(isOn: Bool, _ passes: (Line) -> Bool) {
        let chosen = selectedNumber
        passing = isOn ? (oldest..<appended).filter { passes(self[$0]) } : nil
        settle(on: chosen)
    }

    package mutating func clear() {
        oldest = appended
        if passing != nil { passing = [] }
        follow()
    }

    /// Cleared lines are still in the ring.
    package var hasCleared: Bool { oldest > max(0, appended - limit) }

    /// Takes all clearing back. The caller must filter again.
    package mutating func restore() { oldest = max(0, appended - limit) }

    package var selectedNumber: Int? { numbers.isEmpty ? nil : rows.number(min(cursor.selection, rows.count - 1)) }
    /// nil while the list follows its newest line.
    package var selected: Line? { isHeld ? selectedNumber.map { self[$0] } : nil }
    package var isHeld: Bool { !cursor.isUnmarked }
    /// The number of rows that are newer than those in sight.
    package var newer: Int {
        let first = cursor.first(of: cursor.visible), hidden = all.count - numbers.count
        return hidden + max(0, numbers.count - first - cursor.visible)
    }

    private var newestRow: Int { max(0, numbers.count - 1) }

    /// Keeps the selected line at its place on the screen, or the newest one in sight.
    private mutating func settle(on number: Int?) {
        if !isHeld { end = nil } else if end == nil { end = appended }
        guard isHeld, let number else { return cursor.resize(to: numbers.count, selecting: newestRow) }
        let row = min(max(0, place(of: number) - numbers.lowerBound), max(0, numbers.count - 1))
        cursor.resize(to: numbers.count, selecting: row)
    }

    /// Selects the newest line, and holds it still.
    package mutating func hold() {
        guard count > 0 else { return }
        let number = newestNumber
        cursor.isUnmarked = false
        settle(on: number)
    }

    /// Shows the lines that came since the list is held.
    package mutating func showNewer() {
        let number = selectedNumber
        end = nil
        settle(on: number)
    }

    package mutating func follow() {
        cursor.isUnmarked = true
        settle(on: nil)
    }

    /// Called after the person moved. Beyond its newest row, the list follows again.
    package mutating func moved() {
        if cursor.isUnmarked || cursor.beyond == 1 { follow() } else { settle(on: selectedNumber) }
    }
}
