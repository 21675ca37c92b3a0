import Algorithms
import DequeModule
import QuarterdeckScreenKit

/// The rows of a stream, newest first, and the person's place in them. The list follows its newest row until the
/// person moves or holds it.
struct StreamList: Sendable {
    struct Row: Hashable, Sendable {
        var line: Int
        /// The index of a change in the opened transaction. nil: the whole line.
        var change: Int?
    }

    /// A fast list moves at most so often. A person cannot read more, and each new row costs a comparison.
    private static let paceMilliseconds: Int64 = 250

    /// The numbers of the listed lines and folds, ascending.
    private(set) var lines = Deque<Int>()
    /// Lines from this number on are not shown yet.
    private(set) var end = 0
    private var movedAtMilliseconds: Int64 = 0
    private(set) var opened: (line: Int, changes: [Int])?
    /// nil while the list follows.
    private(set) var selected: Row?
    var cursor = ListCursor()

    init() { cursor.isUnmarked = true }

    var isHeld: Bool { !cursor.isUnmarked }
    /// The number of listed lines above those in sight.
    var newer: Int { lines.count - shownCount + cursor.top }
    /// When the list will show the lines that wait. nil: it is held, or none waits.
    var dueMilliseconds: Int64? {
        !isHeld && shownCount < lines.count ? movedAtMilliseconds + Self.paceMilliseconds : nil
    }

    // MARK: Lines

    private func place(of line: Int) -> Int { lines.partitioningIndex { $0 >= line } }

    func line(after number: Int) -> Int? { lines.dropFirst(place(of: number + 1)).first }

    mutating func set(_ line: Int, isListed: Bool) {
        let place = place(of: line)
        guard isListed != (place < lines.count && lines[place] == line) else { return }
        if isListed { lines.insert(line, at: place) } else { lines.remove(at: place) }
    }

    mutating func keep(_ isKept: (Int) -> Bool) { lines = Deque(lines.filter(isKept)) }

    mutating func removeAll() { (lines, opened) = ([], nil) }

    // MARK: Rows

    private var shownCount: Int { place(of: end) }
    var count: Int { shownCount + (opened?.changes.count ?? 0) }

    subscript(index: Int) -> Row {
        var index = index
        if let opened, case let child = index - position(of: opened.line) - 1, child >= 0 {
            if child < opened.changes.count { return Row(line: opened.line, change: opened.changes[child]) }
            index -= opened.changes.count
        }
        return Row(line: lines[shownCount - 1 - index])
    }

    /// Among the lines alone. For a line that is not listed, the next newer one.
    private func position(of line: Int) -> Int { max(0, shownCount - 1 - place(of: line)) }

    private func index(of row: Row) -> Int {
        guard let opened, row.line <= opened.line else { return position(of: row.line) }
        guard row.line == opened.line else { return position(of: row.line) + opened.changes.count }
        return position(of: row.line) + (row.change.flatMap(opened.changes.firstIndex).map { $0 + 1 } ?? 0)
    }

    var rowsInSight: [Row] { (min(cursor.top, count)..<min(cursor.top + cursor.visible, count)).map { self[$0] } }

    // MARK: The person's place

    /// Called after the lines have changed. The selected row keeps its place on the screen.
    mutating func arrange(nextLine: Int, atMilliseconds now: Int64) {
        if let line = opened?.line, !lines.dropFirst(place(of: line)).starts(with: [line]) { opened = nil }
        if !isHeld, lines.count - shownCount <= 2 || abs(now - movedAtMilliseconds) >= Self.paceMilliseconds {
            if shownCount < lines.count { movedAtMilliseconds = now }
            end = nextLine
        }
        cursor.resize(to: count, selecting: selected.map(index) ?? 0)
    }

    /// The next `arrange` shows all lines, however many have arrived.
    mutating func showNewLines() { movedAtMilliseconds = 0 }

    /// The row that the screen marks, or else the newest one.
    var current: Row? { count > 0 ? self[min(cursor.selection, count - 1)] : nil }

    /// Called after the person moved. Beyond its newest row, the list follows again.
    mutating func moved() { if cursor.isUnmarked || cursor.beyond == -1 { follow() } else { selected = current } }

    mutating func hold() {
        cursor.isUnmarked = false
        selected = current
    }

    /// Holds the list as it is. A list that is already held keeps its selection.
    mutating func hold(selecting line: Int) {
        guard !isHeld else { return }
        cursor.select(index(of: Row(line: line)))
        selected = current
    }

    /// Holds the list with this line at its top.
    mutating func hold(at line: Int) {
        cursor.isUnmarked = false
        (end, selected) = (line + 1, Row(line: line))
    }

    mutating func follow() {
        cursor.isUnmarked = true
        (selected, opened, movedAtMilliseconds) = (nil, nil, 0)
    }

    mutating func open(_ line: Int, changes: [Int]) { opened = (line, changes) }

    mutating func close() {
        if selected?.line == opened?.line { selected?.change = nil }
        opened = nil
    }
}
