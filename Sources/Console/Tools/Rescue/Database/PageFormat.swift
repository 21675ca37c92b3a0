import Base
import Store

/// The pages of a database. bbolt and LMDB both keep copy-on-write B+trees: a commit writes new pages and a new root,
/// which lists the tables, and the pages of earlier commits stay until they are reused.
///
/// No byte is trusted. A page that is not what the caller asks for gives nil.
protocol PageFormat {
    var file: SourceFile { get }
    var pageSize: Int { get }
    /// The roots that the valid meta pages name, the newest first.
    var namedRoots: [UInt64] { get }
    /// A branch has the first key of each child, and not only a lower bound for it.
    var hasExactSeparators: Bool { get }

    func leaf(_ page: UInt64) -> Leaf?
    func branch(_ page: UInt64) -> [Branch]?
    /// nil if the value is cut off, or fails the checksum that the format has.
    func value(of cell: Leaf.Cell, in table: Table) -> [UInt8]?
}

struct Leaf {
    struct Cell {
        var key: [UInt8]
        /// Of the value in the file.
        var offset: UInt64
        var length: Int
        /// Set in the list of tables.
        var table: TableRoot?
    }

    var cells: [Cell] = []
    /// False: damaged cells were left out.
    var isWhole = true

    /// etcd's requests end at some megabytes. The limit only bounds the memory for a damaged length.
    static let maxBytes = 128 << 20

    mutating func add(_ cell: Cell?) {
        if let cell, cells.last.map({ compareBytes($0.key, cell.key) < 0 }) ?? true {
            cells.append(cell)
        } else {
            isWhole = false
        }
    }
}

struct Branch {
    /// nil: the bound of the branch itself.
    var key: [UInt8]?
    var child: UInt64
}

struct TableRoot {
    /// nil: the table is empty.
    var page: UInt64?
    /// nil: the format does not count records.
    var count: UInt64?
}

/// The keys that the branches above a page assign to it. nil is open.
struct PageBounds {
    var lower: [UInt8]?
    var upper: [UInt8]?
}

extension PageFormat {
    func fits(first: [UInt8]?, last: [UInt8]?, _ bounds: PageBounds, isWhole: Bool = true) -> Bool {
        if let first, let lower = bounds.lower {
            guard hasExactSeparators && isWhole ? first == lower : compareBytes(first, lower) >= 0 else { return false }
        }
        guard let last, let upper = bounds.upper else { return true }
        return compareBytes(last, upper) < 0
    }

    /// Visits the pages below the branches of a tree in order. Each page is visited once at most.
    /// - Parameter take: returns false if the page is not a leaf that fits its bounds.
    /// - Returns: the bounds of the pages that are damaged or do not belong there.
    func walk(from root: UInt64, take: (UInt64, PageBounds) -> Bool) -> [PageBounds] {
        var seen: Set<UInt64> = []
        var holes: [PageBounds] = []
        var pending = [(page: root, bounds: PageBounds())]
        while let (page, bounds) = pending.popLast() {
            let isNew = seen.insert(page).inserted
            if isNew, take(page, bounds) { continue }
            guard isNew, let children = branch(page), case let keys = children.compactMap(\.key),
                zip(keys, keys.dropFirst()).allSatisfy({ compareBytes($0, $1) < 0 }),
                fits(first: keys.first, last: keys.last, bounds)
            else {
                holes.append(bounds)
                continue
            }
            var upper = bounds.upper
            for branch in children.reversed() {
                pending.append((branch.child, PageBounds(lower: branch.key ?? bounds.lower, upper: upper)))
                upper = branch.key
            }
        }
        return holes
    }

    /// All cells of a small table.
    func cells(of table: TableRoot) -> Leaf {
        var all = Leaf()
        guard let root = table.page else { return all }
        let holes = walk(from: root) { page, bounds in
            guard let leaf = leaf(page), !leaf.cells.isEmpty || page == root,
                fits(first: leaf.cells.first?.key, last: leaf.cells.last?.key, bounds, isWhole: leaf.isWhole)
            else { return false }
            all.cells += leaf.cells
            if !leaf.isWhole { all.isWhole = false }
            return true
        }
        if !holes.isEmpty || table.count.map({ $0 != all.cells.count }) == true { all.isWhole = false }
        return all
    }
}
