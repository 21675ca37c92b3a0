import Base
import QuarterdeckModel
import QuarterdeckValues

/// Directories or JSON documents that are alike, with a row for each and a column for each name in them.
struct DirectoryTable: Hashable, Sendable {
    struct Column: Hashable, Sendable {
        var name: [UInt8]
        /// The decoded names that lead to a member of each row's document. nil: the column has keys.
        var field: [String]?
        /// The rows that differ from a value that two thirds of all rows have. A missing key counts as a value.
        var oddRows: [Int] = []
        var hasMajority = false
        /// Most rows do not have this key.
        var isRare = false
        var width = 0
    }

    /// Two directories of 2,500 keys each fit. Many directories with names of their own do not.
    private static let cellLimit = 4 * AlikeDirectories.keyLimit

    /// The directories, or the keys of the documents.
    let rows: [Key]
    /// Columns with an odd value come first.
    private(set) var columns: [Column]
    private var cells: [Key: KeyPreview]
    /// The fields of each row. Empty in a table of directories.
    private var documents: [[[String]: ValueSummary]] = []
    /// Keys of the directory that have no cell.
    let otherCount: Int

    var hasDocuments: Bool { !documents.isEmpty }

    /// - Parameter former: the table that this one replaces. Its columns keep their order.
    init?(_ keys: [KeyPreview], below prefix: Key, separator: UInt8, replacing former: DirectoryTable?) {
        let cells = Dictionary(keys.map { ($0.key.key, $0) }) { first, _ in first }
        self.cells = cells
        let alike = AlikeDirectories(keys.map(\.key.key), below: prefix, separator: separator)
        // Directories with one document each are shown by its fields, too.
        let own = keys.filter {
            alike?.names.count == 1 || !$0.key.key.bytes.dropFirst(prefix.bytes.count).contains(separator)
        }
        if own.count * 2 > keys.count, let fields = AlikeDocuments(own) {
            rows = own.map(\.key.key)
            documents = own.map(Self.fields)
            columns = fields.paths.map(Column.init(field:))
            otherCount = keys.count - own.count
        } else if let alike, alike.rows.count * alike.names.count <= Self.cellLimit {
            rows = alike.rows
            columns = alike.names.map { Column(name: $0) }
            otherCount = alike.rows.reduce(cells.count) { rest, row in
                rest - alike.names.count { cells[Key(row.bytes + $0)] != nil }
            }
        } else {
            return nil
        }
        for index in columns.indices { judge(index) }
        let places = Dictionary((former?.columns ?? []).enumerated().map { ($1.name, $0) }) { first, _ in first }
        func order(_ column: Column) -> (Int, Int, Int) {
            let group = column.isRare ? 1 : !column.hasMajority ? 2 : column.oddRows.isEmpty ? 3 : 0
            return (places[column.name] ?? .max, group, column.oddRows.count)
        }
        columns.sort { order($0) < order($1) }
    }

    private static func fields(of preview: KeyPreview) -> [[String]: ValueSummary] {
        Dictionary(preview.fields.map { ($0.path, $0.value) }) { _, last in last }
    }

    /// For a column of fields, the key of the row's document.
    func key(row: Int, _ column: Column) -> Key { column.field == nil ? Key(rows[row].bytes + column.name) : rows[row] }

    /// nil: the row does not have this key or field.
    func value(row: Int, _ column: Column) -> ValueSummary? {
        guard let field = column.field else { return cells[key(row: row, column)]?.value }
        return documents[row][field]
    }

    /// The cell's key, with the summary of the cell's own value.
    func cell(row: Int, _ column: Column) -> KeyPreview? {
        guard let value = value(row: row, column), let owner = cells[key(row: row, column)] else { return nil }
        return KeyPreview(key: owner.key, value: value)
    }

    subscript(key: Key) -> KeyPreview? { cells[key] }

    private mutating func judge(_ index: Int) {
        let values = rows.indices.map { value(row: $0, columns[index]) }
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
        guard !hasDocuments else { return update(documents: changed) }
        for index in columns.indices {
            let name = columns[index].name
            if changed.contains(where: { $0.key.key.bytes.suffix(name.count).elementsEqual(name) }) { judge(index) }
        }
    }

    /// A new field becomes the last column.
    private mutating func update(documents changed: [KeyPreview]) {
        var touched: Set<[String]> = []
        for preview in changed {
            guard let row = rows.firstIndex(of: preview.key.key) else { continue }
            let (old, new) = (documents[row], Self.fields(of: preview))
            documents[row] = new
            touched.formUnion(Set(old.keys).union(new.keys).filter { old[$0] != new[$0] })
            for field in preview.fields where old[field.path] == nil {
                let hasRoom = rows.count * columns.count < AlikeDocuments.cellLimit
                if hasRoom, !columns.contains(where: { $0.field == field.path }) {
                    columns.append(Column(field: field.path))
                }
            }
        }
        for index in columns.indices where columns[index].field.map(touched.contains) == true { judge(index) }
    }
}

extension DirectoryTable.Column {
    /// A name with a dot has quotes, so that it differs from a nested field.
    fileprivate init(field: [String]) {
        let parts = field.map { $0.isEmpty || $0.contains { $0 == "." || $0 == "\"" } ? JSONString.quoted($0) : $0 }
        self.init(name: Array(parts.joined(separator: ".").utf8), field: field)
    }
}
