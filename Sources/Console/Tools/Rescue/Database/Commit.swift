import Algorithms
import Base
import QuarterdeckAuth
import Raft
import Replica
import Store

/// The state below one root, as far as its pages can be read. Even a whole one may be wrong, because a disk that loses
/// a write keeps an older page that looks valid. `RescuePlan` therefore compares it with the log.
struct Commit {
    typealias Row = (key: [UInt8], value: [UInt8])

    /// The last entry that it has applied. etcd 3.4 does not store the term.
    private(set) var applied = LogPosition.zero
    /// A meta page names its root.
    private(set) var isNamed = false
    private(set) var compacted = Revision.zero
    /// No record is left that the compaction removes.
    private(set) var isCompactionFinished = false
    private(set) var tables: [Table: [Row]] = [:]
    /// The tables that have lost rows.
    private(set) var damagedTables: Set<Table> = []
    /// The key table, ascending.
    private(set) var ids: [Record.ID] = []
    /// The revision of the last record.
    private(set) var newest = Revision.first
    /// The revisions in which records are or may be missing.
    private(set) var holes: [ClosedRange<Revision>] = []
    /// The records that the tree may have lost: the first of each lost or damaged page, and those of damaged cells.
    private(set) var missingPositions: [Record.Position] = []
    private var roots: [Table: TableRoot] = [:]

    static let authTables: [Table: AuthTable] = [.auth: .settings, .authUsers: .users, .authRoles: .roles]
    /// These tables decide, together with the keys, what an entry does.
    static let ruleTables: [Table] = [.lease, .alarm, .auth, .authUsers, .authRoles]

    /// etcd writes it from 3.6 on.
    var hasStorageVersion: Bool { tables[.meta]?.contains { $0.key == MetaKey.storageVersion } == true }
    var revision: Revision { max(newest, compacted) }
    var members: [Member] {
        let list = (tables[.members] ?? []).map { [UInt8(ascii: "[")] + $0.value + [UInt8(ascii: "]")] }
        return list.flatMap { (try? Member.decodeList($0)) ?? [] }
    }

    /// The state of a new member.
    init() {}

    /// Stands in when no root is left. Without a compaction in the log, the last gap before the log counts as one.
    init(withoutRootIn scan: DatabaseScan, _ survey: LogSurvey) {
        damagedTables = Set(Self.ruleTables)
        holes = [Revision.first...Revision.limit]
        let last = scan.records.last?.position.revision ?? .zero
        let firstLogged = survey.anchors.first?.revision ?? .limit
        let gap = scan.records.lazy.map(\.position).gaps(above: .zero).last { $0.upperBound < firstLogged }
        compacted = max(
            .zero, survey.compactions.map(\.revision).filter { $0 <= last }.max() ?? gap?.upperBound ?? .zero)
    }

    /// Reads the list of tables and the table `meta`. `loadTables` reads the rest.
    init?(root: UInt64, in pages: any PageFormat) {
        for cell in pages.cells(of: TableRoot(page: root)).cells {
            guard let table = Table.allCases.first(where: { $0.name.utf8.elementsEqual(cell.key) }) else { continue }
            roots[table] = cell.table
        }
        guard roots[.key] != nil, roots[.meta] != nil else { return nil }
        isNamed = pages.namedRoots.contains(root)
        load(.meta, pages)
        guard damagedTables.isEmpty else { return nil }
        let known =
            [MetaKey.consistentIndex, MetaKey.term, MetaKey.confState, MetaKey.stateHash] + MetaKey.ofCompaction
        let rows = tables[.meta] ?? []
        // A stale page of another table can be in the place of this one.
        guard rows.isEmpty || rows.contains(where: { known.contains($0.key) }) else { return nil }
        func value(_ key: [UInt8]) -> [UInt8] { rows.first { $0.key == key }?.value ?? [] }
        let numbers = [MetaKey.consistentIndex, MetaKey.term].map {
            value($0).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        }
        guard numbers.allSatisfy({ $0 < Revision.limit.rawValue }) else { return nil }
        applied = LogPosition(index: LogIndex(numbers[0]), term: Term(numbers[1]))
        let marks = MetaKey.ofCompaction.map { Record.Position(tableKey: value($0))?.revision ?? .zero }
        compacted = max(marks[0], marks[1])
        isCompactionFinished = marks[0] == marks[1]
    }

    mutating func loadTables(from scan: DatabaseScan, _ survey: LogSurvey) {
        guard let pages = scan.pages else { return }
        for table in Self.ruleTables + [.members] { load(table, pages) }
        if let root = roots[.key] { loadKeys(root, scan, pages) }
        holes += ids.lazy.map { scan[$0].position }.cuts(before: survey.impliedPositions, above: compacted)
    }

    func contains(_ id: Record.ID) -> Bool {
        let place = ids.partitioningIndex { $0 >= id }
        return place < ids.count && ids[place] == id
    }

    /// Whether the tree has this record, and has not lost its last page.
    func provesEnd(after id: Record.ID) -> Bool { contains(id) && holes.allSatisfy { $0.upperBound < .limit } }

    func isWhole(through revision: Revision = .limit) -> Bool {
        damagedTables.isDisjoint(with: Self.ruleTables) && holes.allSatisfy { $0.lowerBound > revision }
    }

    private mutating func load(_ table: Table, _ pages: any PageFormat) {
        guard let root = roots[table] else {
            // A server creates its tables before it applies the first entry.
            if applied.index > .zero { damagedTables.insert(table) }
            return
        }
        let found = pages.cells(of: root)
        var budget = pages.file.size
        let rows = found.cells.compactMap { cell -> Row? in
            guard cell.length <= budget else { return nil }
            budget -= UInt64(cell.length)
            return pages.value(of: cell, in: table).map { (cell.key, $0) }
        }
        tables[table] = rows.filter { Self.isValid($0, in: table) }
        if !found.isWhole || tables[table]?.count != found.cells.count { damagedTables.insert(table) }
    }

    private static func isValid(_ row: Row, in table: Table) -> Bool {
        guard (1...AuthStore.maxNameBytes).contains(row.key.count) else { return false }
        return row.key.withUnsafeBytes { key in
            row.value.withUnsafeBytes { value in
                guard let part = authTables[table] else { return table.fault(key: key, value: value) == nil }
                var loader = AuthStore.Loader()
                guard (try? loader.take(part, key: key, value: value)) != nil else { return false }
                // A damaged name of the switch must not read as "disabled".
                let isKnown = ["authEnabled", "authRevision"].contains { $0.utf8.elementsEqual(key) }
                return part != .settings || isKnown && loader.finish().revision < Revision.limit.rawValue
            }
        }
    }

    private mutating func loadKeys(_ root: TableRoot, _ scan: DatabaseScan, _ pages: any PageFormat) {
        guard let top = root.page else { return }
        var damaged: [PageBounds] = []
        let missing = pages.walk(from: top) { page, bounds in
            guard let leaf = scan.keyLeaves[page], case let own = scan.ids(of: leaf), !own.isEmpty || page == top,
                pages.fits(
                    first: own.first.map { scan[$0].tableKey }, last: own.last.map { scan[$0].tableKey }, bounds,
                    isWhole: leaf.isWhole)
            else { return false }
            if let last = ids.last, let first = own.first, scan[first].position <= scan[last].position { return false }
            ids += own
            missingPositions += leaf.damaged
            if !leaf.isWhole { damaged.append(bounds) }
            return true
        }
        missingPositions += (missing + damaged).compactMap { $0.lower.flatMap(Record.Position.init) }
        holes = (missing + damaged).map { bounds in
            let (lower, upper) = (
                bounds.lower.flatMap(Record.Position.init), bounds.upper.flatMap(Record.Position.init)
            )
            let start = lower?.revision ?? .first
            return start...max(start, upper.map { $0.sub == 0 ? $0.revision.previous : $0.revision } ?? .limit)
        }
        newest = ids.last.map { scan[$0].position.revision } ?? .first
        let records = ids.lazy.map { scan[$0] }
        let isMiscounted = holes.isEmpty && root.count.map { $0 != ids.count } == true
        let isStale = isCompactionFinished && records.contains { $0.isTombstone && $0.position.revision < compacted }
        if isMiscounted || isStale { holes = [Revision.first...Revision.limit] }
        holes += records.map(\.position).gaps(above: compacted)
    }
}

extension Sequence<Record.Position> {
    /// The revisions that lack changes. Above the compaction, a sound history does not have any.
    func gaps(above compacted: Revision) -> [ClosedRange<Revision>] {
        let floor = Swift.max(compacted, .first)
        var last = Record.Position(revision: floor, sub: 0)
        var gaps: [ClosedRange<Revision>] = []
        for position in self where position.revision > floor {
            if position.revision == last.revision {
                if position.sub > last.sub + 1 { gaps.append(position.revision...position.revision) }
            } else if case let end = position.sub == 0 ? position.revision.previous : position.revision,
                end > last.revision
            {
                gaps.append(last.revision.next...end)
            }
            last = position
        }
        return gaps
    }
}

extension RandomAccessCollection<Record.Position> {
    /// The revisions that lack their last changes. `gaps` cannot show them.
    /// - Parameter expected: positions that the tree or the log names.
    func cuts(before expected: [Record.Position], above compacted: Revision) -> [ClosedRange<Revision>] {
        expected.filter { position in
            let end = partitioningIndex { $0.revision > position.revision }
            guard position.revision > compacted, let last = self[..<end].last else { return false }
            return last.revision == position.revision && last < position
        }.map { $0.revision...$0.revision }
    }
}
