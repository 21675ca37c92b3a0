import Base
import QuarterdeckModel
import QuarterdeckValues

/// Directories that are alike, with a row for each and a column for each name in them.
struct DirectoryTable: Hashable, Sendable {
    struct Column: Hashable, Sendable {
        var name: [UInt8]
        /// The rows that differ from a value that two thirds of all rows have. A missing key counts as a value.
        var oddRows: [Int] = []
        var hasMajority = false
        /// Most rows do not have this key.
        var isRare = false
        var width = 0
    }

    /// Two directories of 2,500 keys each fit. Many directories with names of their own do not.
    private static let cellLimit = 4 * AlikeDirectories.keyLimit

    let rows: [Key]
    /// Columns with an odd value come first.
    private(set) var columns: [Column]
    private var cells: [Key: KeyPreview]
    /// Keys of the directory that have no cell.
    let otherCount: Int

    /// - Parameter former: the table that this one replaces. Its columns keep their order.
    init?(_ keys: [KeyPreview], below prefix: Key, separator: UInt8, replacing former: DirectoryTable?) {
        guard let alike = AlikeDirectories(keys.map(\.key.key), below: prefix, separator: separator),
            alike.rows.count * alike.names.count <= Self.cellLimit
        else { return nil }
        rows = alike.rows
        let cells = Dictionary(keys.map { ($0.key.key, $0) }) { first, _ in first }
        self.cells = cells
        columns = alike.names.map { Column(name: $0) }
        otherCount = alike.rows.reduce(cells.count) { rest, row in
            rest - alike.names.count { cells[Key(row.bytes + $0)] != nil }
        }
        for index in columns.indices { judge(index) }
        let places = Dictionary(uniqueKeysWithValues: (former?.columns ?? []).enumerated().map { ($1.name, $0) })
        func order(_ column: Column) -> (Int, Int, Int) {
            let group = column.isRare ? 1 : !column.hasMajority ? 2 : column.oddRows.isEmpty ? 3 : 0
            return (places[column.name] ?? .max, group, column.oddRows.count)
        }
        columns.sort { order($0) < order($1) }
    }

    func key(row: Int, _ column: Column) -> Key { Key(rows[row].bytes + column.name) }
    func cell(row: Int, _ column: Column) -> KeyPreview? { cells[key(row: row, column)] }
    subscript(key: Key) -> KeyPreview? { cells[key] }

    private mutating func judge(_ index: Int) {
        let values = rows.indices.map { cell(row: $0, columns[index])?.value }
        let digests = values.map { $0?.digest }
        var counts: [UInt64?: Int] = [:]
        for digest in digests { counts[digest, default: 0] += 1 }
        let usual = counts.first { $0.value * 3 >= rows.count * 2 }
        columns[index].hasMajority = usual != nil
        columns[index].isRare = usual.map { $0.key == nil } ?? false
        columns[index].oddRows = usual.map { usual in rows.indices.filter { digests[$0] != usual.key } } ?? []
        columns[index].width = values.map { $0?.columnWidth ?? 1 }.max() ?? 1
    }

    /// Takes newer values of its keys.
    mutating func update(_ previews: [KeyPreview]) {
        let changed = previews.filter { new in
            cells[new.key.key].map { $0.key.modRevision < new.key.modRevision } ?? false
        }
        for preview in changed { cells[preview.key.key] = preview }
        for index in columns.indices {
            let name = columns[index].name
            if changed.contains(where: { $0.key.key.bytes.suffix(name.count).elementsEqual(name) }) { judge(index) }
        }
    }
}
