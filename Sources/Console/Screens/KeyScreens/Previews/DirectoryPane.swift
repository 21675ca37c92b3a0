import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues

/// The content of the selected directory: its children, or a table of its directories or documents.
struct DirectoryPane: Hashable, Sendable {
    /// Its first children, from the index.
    private(set) var children: KeyTree
    private(set) var table: DirectoryTable?
    private(set) var request: RequestID?
    /// When its values are read, or read again.
    private(set) var due: Moment?
    /// The cursor has stayed on the directory, so its names are worth a request.
    private(set) var hasRested = false
    private var needsValues = false
    /// It is known whether there is a table.
    private var isDecided = false
    var cursor = ListCursor()
    /// An index into `columns`.
    var column = 0
    var hasKeyboard = false
    /// Keys of the table that have changed, with their newest versions.
    private var changed: [Key: KeySummary] = [:]
    /// The number of values in the last read.
    private var keyCount = 0

    /// No panel has more rows.
    static let childLimit = 60
    /// Past this number of changed keys, one read of the directory is cheaper than a read of each.
    private static let changedLimit = 50

    init(_ children: KeyTree, due: Moment) { (self.children, self.due) = (children, due) }

    var prefix: Key { children.root }
    var rowCount: Int { table?.rows.count ?? children.count }
    /// Responses no longer move its rows.
    var isSettled: Bool { isDecided && !children.hasGaps }
    /// It may be a table, which needs all names below it.
    var awaitsNames: Bool { needsValues && totalCount ?? .max <= AlikeDirectories.keyLimit }
    private var totalCount: Int64? { children.index.count(in: KeyBounds(prefix: prefix)) }

    /// The columns whose names pass the filter.
    var columns: [DirectoryTable.Column] {
        table?.columns.filter { cursor.applied.passes(FilterRow(keys: [Array($0.name)])) } ?? []
    }

    var selectedColumn: DirectoryTable.Column? { columns.dropFirst(column).first }

    /// The key of the selected cell, which may not exist.
    var selectedPath: Key? {
        guard let table, table.rows.indices.contains(cursor.selection) else { return nil }
        return selectedColumn.map { table.key(row: cursor.selection, $0) }
    }

    /// The selected child, or the key of the selected cell.
    var selectedRow: KeyRow? {
        guard let table else { return children.dropFirst(cursor.selection).first }
        return selectedPath.flatMap { table[$0]?.key }.map { KeyRow(path: $0.key, depth: 0, kind: .key($0)) }
    }

    private var rowPaths: [Key] { table?.rows ?? children.map(\.path) }

    func isOld(_ cell: KeyPreview) -> Bool { changed[cell.key.key] != nil }

    /// The keys whose values it needs from `ListedValues`.
    func wanted(rows: Int) -> [KeySummary] {
        guard table == nil else { return changed.values.sorted { $0.key < $1.key } }
        return children.dropFirst(cursor.first(of: rows)).prefix(rows).compactMap(\.summary)
    }

    mutating func show(_ newer: KeyTree) {
        if table == nil { children.change(keeping: &cursor) { $0 = newer } } else { children = newer }
    }

    mutating func readAgain(at now: Moment) { due = now }

    /// - Parameter isWhole: no filter hides keys of the directory.
    /// - Returns: its names, if their values are to be read now. The caller must then call `begin`.
    mutating func plan(isWhole: Bool, at now: Moment) -> [Key]? {
        if let time = due, time <= now { (due, hasRested, needsValues) = (nil, true, true) }
        guard needsValues, request == nil else { return nil }
        let (index, bounds) = (children.index, KeyBounds(prefix: prefix))
        let known = index.keys.positions(in: bounds)
        guard isWhole, totalCount ?? 2 >= 2, totalCount ?? Int64(known.count) <= AlikeDirectories.keyLimit else {
            needsValues = false
            receive(table: [])
            return nil
        }
        return index.missing(in: bounds).isEmpty ? index.keys[known].map(\.key) : nil
    }

    mutating func begin(_ id: RequestID) { (request, needsValues) = (id, false) }

    mutating func receive(table keys: [KeyPreview]) {
        let (former, selected) = (table, rowPaths.dropFirst(cursor.selection).first)
        let name = selectedColumn?.name
        (request, isDecided, keyCount) = (nil, true, keys.count)
        table = children.separator.flatMap { DirectoryTable(keys, below: prefix, separator: $0, replacing: former) }
        receive([])
        cursor.resize(to: rowCount, selecting: rowPaths.firstIndex { $0 == selected })
        column = columns.firstIndex { $0.name == name } ?? 0
        if former == nil, table != nil { goToFirstOddCell() }
    }

    mutating func receive(_ previews: [KeyPreview]) {
        table?.update(previews)
        changed = changed.filter { key, newest in table?[key].map { $0.key.modRevision < newest.modRevision } ?? false }
    }

    mutating func apply(_ changes: [KeyChange], at now: Moment) {
        for change in changes where change.summary.key.hasPrefix(prefix) {
            let key = change.summary.key
            if table?[key] != nil, changed.count < Self.changedLimit {
                changed[key] = change.summary
                if !change.isDelete { continue }
            }
            guard due == nil, isAffected(by: change) else { continue }
            // A larger table is read less often.
            due = now.later(by: .milliseconds(500 + 2 * min(totalCount ?? 0, Int64(AlikeDirectories.keyLimit))))
        }
    }

    /// Without a table, only other names or a child's value can bring one.
    private func isAffected(by change: KeyChange) -> Bool {
        guard request == nil, keyCount == 0, !change.isDelete, change.summary.version > 1 else { return true }
        return children.row(of: change.summary.key) != nil
    }

    /// Returns false if there is no column on that side.
    mutating func moveColumn(by step: Int) -> Bool {
        guard columns.indices.contains(column + step) else { return false }
        column += step
        return true
    }

    private var oddCells: [(column: Int, row: Int)] {
        columns.enumerated().flatMap { index, column in column.oddRows.map { (index, $0) } }
    }

    var oddCount: Int { columns.reduce(0) { $0 + $1.oddRows.count } }

    mutating func goToFirstOddCell() { select(oddCells.first ?? (0, cursor.selection)) }

    /// After the last one comes the first.
    mutating func goToOddCell(by step: Int) {
        let (cells, here) = (oddCells, (column, cursor.selection))
        let next = step > 0 ? cells.first { $0 > here } ?? cells.first : cells.last { $0 < here } ?? cells.last
        if let next { select(next) }
    }

    private mutating func select(_ cell: (column: Int, row: Int)) {
        column = cell.column
        cursor.reveal(cell.row)
    }
}
