import Algorithms
import Base
import Store

/// All records and roots in the pages of one database, whether a tree reaches them or not. It takes one pass over the
/// file, and about 50 bytes of memory for each record.
struct DatabaseScan {
    /// A leaf of the key table.
    struct KeyLeaf {
        fileprivate var members: Range<Int>
        var isWhole: Bool
        /// The positions that its damaged cells may have had, if they continued a transaction.
        var damaged: [Record.Position]
    }

    /// nil: the member does not have a database.
    private(set) var pages: (any PageFormat)?
    /// Distinct, by position. Two have the same position only after damage, or if the history has forked.
    private(set) var records: [Record] = []
    private(set) var keyLeaves: [UInt64: KeyLeaf] = [:]
    /// The pages that look like the root of a commit.
    private(set) var roots: [UInt64] = []
    /// The leases that any record names, each with the lowest revision of those records.
    private(set) var leases: [LeaseID: Revision] = [:]
    /// The records of all leaves, one leaf after the other.
    private var members: [Record.ID] = []

    /// The pages of a sound file are read about three times. Damaged ones can claim the same bytes again and again.
    private static let maxPasses: UInt64 = 16
    private static let firstTable = Array(Table.alarm.name.utf8)

    init() {}

    init(_ pages: any PageFormat, _ meter: Meter) {
        self.pages = pages
        let count = pages.file.size / UInt64(pages.pageSize)
        for page in 2..<max(2, count) where isWithinBudget {
            meter.show("reading the database", page * UInt64(pages.pageSize), of: pages.file.size)
            guard let leaf = pages.leaf(page) else {
                if pages.branch(page)?.first?.key == Self.firstTable { roots.append(page) }
                continue
            }
            if leaf.cells.first?.key == Self.firstTable, leaf.cells[0].table != nil { roots.append(page) }
            take(leaf, as: page, pages)
            // A small key table lies inside of the root.
            let table = leaf.cells.first { $0.table != nil && $0.key.elementsEqual(Table.key.name.utf8) }?.table
            if let inline = table?.page, inline >= count, let leaf = pages.leaf(inline) {
                take(leaf, as: inline, pages)
            }
        }
        sortRecords()
    }

    subscript(id: Record.ID) -> Record { records[Int(id)] }
    func ids(of leaf: KeyLeaf) -> ArraySlice<Record.ID> { members[leaf.members] }

    /// The first record at or after this revision.
    func firstID(from revision: Revision) -> Record.ID {
        Record.ID(records.partitioningIndex { $0.position.revision >= revision })
    }

    /// Whether another record has the same position.
    func hasRival(_ id: Record.ID) -> Bool {
        [id - 1, id + 1].contains { records.indices.contains(Int($0)) && self[$0].position == self[id].position }
    }

    /// Whether a record of another key has the same position.
    func isAtFork(_ id: Record.ID) -> Bool {
        [id - 1, id + 1].contains {
            records.indices.contains(Int($0)) && self[$0].position == self[id].position
                && self[$0].fingerprint.key != self[id].fingerprint.key
        }
    }

    /// For each record, whether a compaction has provably removed it: a leaf has its neighbours, and nothing between.
    func removedRecords() -> [Bool] {
        var changes = [Int32](repeating: 0, count: records.count + 1)
        for leaf in keyLeaves.values where leaf.isWhole {
            // A leaf from a fork of the history proves nothing about the other branch.
            for (low, high) in ids(of: leaf).adjacentPairs() where high - low > 1 && !hasRival(high) {
                changes[Int(low) + 1] += 1
                changes[Int(high)] -= 1
            }
        }
        return changes.dropLast().reductions(+).map { $0 > 0 }
    }

    private var isWithinBudget: Bool {
        pages.map { $0.file.deliveredBytes / Self.maxPasses <= $0.file.size } == true
            && records.count < Record.ID.max / 2
    }

    private mutating func take(_ leaf: Leaf, as page: UInt64, _ pages: any PageFormat) {
        let start = records.count
        var isWhole = leaf.isWhole
        var damaged: [Record.Position] = []
        for cell in leaf.cells {
            var lease = LeaseID.none
            guard cell.key.count == 17 || cell.key.count == 18, isWithinBudget,
                let value = pages.value(of: cell, in: .key),
                let record = Record(key: cell.key, value: value, offset: cell.offset, lease: &lease),
                records.count == start || records[records.count - 1].position < record.position
            else {
                isWhole = false
                if Record.Position(tableKey: cell.key)?.sub != 0, let last = records[start...].last {
                    damaged.append(last.position.next)
                }
                continue
            }
            records.append(record)
            if lease != .none { leases[lease] = min(leases[lease] ?? .limit, record.position.revision) }
        }
        // The cells that the page has dropped may have followed any record.
        if !leaf.isWhole { damaged = records[start...].map(\.position.next) }
        guard records.count > start || isWhole else { return }
        keyLeaves[page] = KeyLeaf(members: start..<records.count, isWhole: isWhole, damaged: damaged)
    }

    private mutating func sortRecords() {
        let found = records
        let order = (0..<Record.ID(found.count)).sorted {
            let (a, b) = (found[Int($0)], found[Int($1)])
            return a.position == b.position ? a.checksum < b.checksum : a.position < b.position
        }
        records = []
        records.reserveCapacity(found.count)
        members = Array(repeating: 0, count: found.count)
        for place in order {
            let record = found[Int(place)]
            if records.last?.hasSameBytes(as: record) != true { records.append(record) }
            members[Int(place)] = Record.ID(records.count - 1)
        }
    }
}
