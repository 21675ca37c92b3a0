import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// A person's place in a list: the selected row, the rows in sight and the filter. Every list and every page that scrolls uses it, so they all behave the same.
///
/// A key press costs the same in a list of any length.
package struct ListCursor: Hashable, Sendable {
    /// A page has no selected row. Moving scrolls it.
    package let isPage: Bool
    package private(set) var count = 0
    /// On a page: the row that the last jump brought to the top.
    package private(set) var selection = 0
    /// The first row in sight. Drawing calls `first(of:)`.
    package private(set) var top = 0
    /// The place of the rows on the screen, as of the last layout.
    private(set) var area = Rect.empty
    /// Rows at the beginning that the panel's title stands for. They can be selected, and are not drawn with the others.
    package var titleRows = 0
    /// No row is marked yet. The first key that moves by one row only marks the row at `selection`.
    package var isUnmarked = false
    /// The last move was meant to go above the first row (-1) or below the last one (1), or ended at a row (0).
    package private(set) var beyond = 0
    /// The person went to the last row, and has not moved since. Rows that are read later count, too.
    package private(set) var wantsLast = false
    /// The last row is drawn on top. Indexes keep their meaning: only drawing, keys and the mouse are mirrored.
    package private(set) var isReversed = false
    /// The text of the filter. The screen chooses the rows that match it.
    package private(set) var filter = TextField() { didSet { readFilter() } }
    /// The facts that the filter may ask about. nil: its text is searched for as it is.
    var filterFacts: Filter.Facts? { didSet { readFilter() } }
    /// The parsed text of the filter.
    package private(set) var applied = Filter()
    package private(set) var isFiltering = false

    /// - Parameter holdsKey: the text of the filter is a part of a key.
    package init(isPage: Bool = false, holdsKey: Bool = false, facts: Filter.Facts = []) {
        self.isPage = isPage
        filter = TextField(holdsKey: holdsKey)
        filterFacts = facts
    }

    package var visible: Int { area.isEmpty ? 10 : area.rows }

    /// Returns false for a verb that does not move in lists.
    @discardableResult
    package mutating func move(_ verb: Verb) -> Bool {
        switch verb {
        case .down: move(down: 1)
        case .up: move(down: -1)
        case .halfDown: move(down: max(1, visible / 2))
        case .halfUp: move(down: -max(1, visible / 2))
        case .pageDown: move(down: visible)
        case .pageUp: move(down: -visible)
        case .top, .bottom:
            move(down: verb == .top ? -count : count)
            wantsLast = verb == (isReversed ? .top : .bottom)
        default: return false
        }
        return true
    }

    /// For overlays, which get keys instead of verbs.
    @discardableResult
    package mutating func move(_ key: KeyPress) -> Bool { CatalogueEntry.shared.entry(for: key, in: [.everywhere]).map { move($0.verb) } ?? false }

    /// - Parameter lines: in the direction of the screen.
    mutating func move(down lines: Int) { move(by: isReversed ? -lines : lines) }

    /// A selection on the top row stays on top, which shows the other end. Any other selection stays on its row.
    mutating func reverse() {
        let isOnTop = !isPage && !isUnmarked && selection == (isReversed ? count - 1 : 0)
        isReversed.toggle()
        if isOnTop { select(isReversed ? count - 1 : 0) }
    }

    /// Converts the offset of a row from `first(of:)` into its line on the screen, and back.
    package func line(_ offset: Int, of rows: Int) -> Int {
        guard isReversed else { return offset }
        let shown = min(rows, count - first(of: rows))
        return offset < shown ? shown - 1 - offset : offset
    }

    package mutating func move(by rows: Int) {
        (beyond, wantsLast) = (0, false)
        if isUnmarked, abs(rows) == 1 {
            isUnmarked = false
            return
        }
        let old = selection, row = (isPage ? top : selection) + rows
        beyond = row < 0 ? -1 : row >= count ? 1 : 0
        place(at: row)
        if selection != old { isUnmarked = false }
    }

    /// Selects the nearest row that exists and brings it into sight. On a page, that row becomes the first in sight.
    package mutating func select(_ row: Int) {
        place(at: row)
        (isUnmarked, beyond, wantsLast) = (false, 0, false)
    }

    /// Selects a row. If it was out of sight, the rows around it come into sight, too.
    package mutating func reveal(_ row: Int) {
        if !(top..<top + visible).contains(row) { top = max(0, row - visible / 3) }
        select(row)
    }

    /// On a page: brings the next row that is a stop to the top, or the one before, even if no rows follow it to fill the page.
    package mutating func jump(forward: Bool, _ isStop: (Int) -> Bool) {
        let row = forward ? (0..<count).first { $0 > top && isStop($0) } : (0..<count).last { $0 < top && isStop($0) }
        if let row { (top, selection) = (row, row) }
    }

    private mutating func place(at row: Int) {
        if isPage { (top, selection) = (row, 0) } else { selection = min(max(0, row), max(0, count - 1)) }
        scroll()
    }

    /// A list that was never laid out has no rows in sight to keep.
    private mutating func scroll() { if isPage || !area.isEmpty { top = first(of: visible) } }

    /// The first row in sight where there is room for `rows` of them.
    package func first(of rows: Int) -> Int {
        let wanted = isPage ? top : min(max(top, selection - max(1, rows) + 1), selection)
        return max(titleRows, min(wanted, max(count - rows, isPage ? selection : 0)))
    }

    /// The place of the selected row on the screen, or of the visible lines of a page.
    package var selectedPlace: Rect {
        guard count > 0, !area.isEmpty else { return .empty }
        let line = line(max(0, selection - first(of: area.rows)), of: area.rows)
        return isPage ? area : Rect(column: area.column, row: area.row + line, columns: area.columns, rows: 1)
    }

    package mutating func fit(_ area: Rect) {
        self.area = area
        scroll()
    }

    /// Sets the number of rows.
    /// - Parameter row: the new index of the selected row, or of the first row of a page. The row keeps its place on the screen.
    package mutating func resize(to count: Int, selecting row: Int? = nil) {
        self.count = count
        if let row, !isPage { top = max(0, top + row - selection) }
        place(at: row ?? (isPage ? top : selection))
    }

    package var isFiltered: Bool { !filter.isEmpty }
    /// The filter takes a row of the panel.
    package var showsFilter: Bool { isFiltering || isFiltered }

    private mutating func readFilter() {
        let (text, facts) = (filterFacts == nil ? "" : filter.text, filterFacts ?? [])
        if text != applied.text || facts != applied.facts { applied = Filter(text, for: facts) }
    }

    /// Whether a row with these texts passes the filter.
    package func passes(_ texts: @autoclosure () -> [String]) -> Bool {
        applied.passes(FilterRow(texts: texts().map { Array($0.utf8) }))
    }

    package mutating func replaceFilter(with text: String) { filter = TextField(text, holdsKey: filter.holdsKey) }
    package mutating func startFilter() { isFiltering = true }
    package mutating func clearFilter() { (filter, isFiltering) = (TextField(holdsKey: filter.holdsKey), false) }
    package mutating func paste(_ text: String) { filter.insert(text) }

    /// Handles a key while the filter is typed. Returns false for a key that is for the list.
    package mutating func type(_ key: KeyPress) -> Bool {
        guard isFiltering, !key.passesFilters else { return false }
        switch key.code {
        case .escape: clearFilter()
        case .enter: isFiltering = false
        default: _ = filter.handle(key)
        }
        return true
    }
}

/// A list whose rows have identities. The selection stays on its row while other rows come, go and change their order.
@dynamicMemberLookup
package struct ListPanel<ID: Hashable & Sendable>: Hashable, Sendable {
    private struct Loss: Hashable {
        var row: Int
        var at: Moment
    }

    package var cursor = ListCursor()
    package private(set) var rows: [ID] = []
    private var loss: Loss?

    package init() {}

    package subscript<Value>(dynamicMember member: KeyPath<ListCursor, Value>) -> Value { cursor[keyPath: member] }

    package var selected: ID? { rows.indices.contains(cursor.selection) ? rows[cursor.selection] : nil }

    /// Replaces the rows. If the selected one has disappeared, the row in its place is selected. While no row is marked, the selection keeps its index.
    ///
    /// Costs O(1) while the selected row keeps its index, else a search for it.
    package mutating func show(_ rows: [ID], at now: Moment? = nil) {
        let old = selected
        self.rows = rows
        guard let old, old != selected, !cursor.isUnmarked else { return cursor.resize(to: rows.count) }
        let row = rows.firstIndex(of: old)
        cursor.resize(to: rows.count, selecting: row)
        if row == nil { loss = now.map { Loss(row: cursor.selection, at: $0) } }
    }

    /// Replaces the rows before the selected one is acted on. Returns nil if that row has disappeared since it was seen.
    package mutating func choose(in rows: [ID]) -> ID? {
        let seen = selected
        show(rows)
        return seen == nil || seen == selected ? selected : nil
    }

    /// Selects the row and brings it into sight. Returns false if there is no such row.
    @discardableResult
    package mutating func select(_ id: ID) -> Bool {
        guard let row = rows.firstIndex(of: id) else { return false }
        cursor.select(row)
        return true
    }

    /// Why nothing may be done to the selected row now. The row that was selected has just disappeared, and the key was probably meant for it.
    package func obstacle(at now: Moment) -> Obstacle? {
        guard let loss, loss.row == cursor.selection, !rows.isEmpty, now.since(loss.at) < .milliseconds(500) else { return nil }
        return "the selected row has just disappeared, and this is the next one: press again"
    }
}
