import LMDBBackend
import Store

/// The pages of a node's store, in LMDB's data format 1. LMDB itself cannot read them: it trusts every page.
struct LMDBPages: PageFormat {
    let file: SourceFile
    let pageSize: Int
    let namedRoots: [UInt64]
    let hasExactSeparators = false

    private static let headerBytes = 16
    private static let nodeHeaderBytes = 8
    private static let maxKeyBytes = 511

    private enum Kind: UInt16 { case branch = 1, leaf = 2 }
    private enum NodeKind: UInt16 { case plain = 0, overflow = 1, table = 2 }
    /// Offsets in a meta page.
    private enum Meta { static let magic = 16, root = 128, transaction = 144, end = 152 }
    /// Offsets in `MDB_db`, which describes a table.
    private enum TableHeader { static let count = 32, root = 40, end = 48 }

    /// `MDB_node`. In a branch, `size` and `flags` together are the child.
    private struct Node {
        var key: [UInt8]
        var size: UInt32
        var flags: UInt16
        /// In the page.
        var valueStart: Int
    }

    init(_ file: SourceFile) {
        // The meta pages do not have a checksum, so their page size is not trusted.
        let pageSize = file.likelyPageSize
        self.file = file
        self.pageSize = pageSize
        namedRoots = [0, pageSize].compactMap { file.read(at: UInt64($0), count: Meta.end) }
            .filter { $0.number(UInt32.self, at: Meta.magic) == 0xbeef_c0de }
            .sorted { $0.number(UInt64.self, at: Meta.transaction) > $1.number(UInt64.self, at: Meta.transaction) }
            .map { $0.number(UInt64.self, at: Meta.root) }
    }

    func leaf(_ number: UInt64) -> Leaf? {
        guard let page = load(number, .leaf), let nodes = nodes(of: page) else { return nil }
        var leaf = Leaf()
        for node in nodes { leaf.add(node.flatMap { cell($0, page, start: number * UInt64(pageSize)) }) }
        return leaf
    }

    func branch(_ number: UInt64) -> [Branch]? {
        guard let page = load(number, .branch), let nodes = nodes(of: page), !nodes.contains(where: { $0 == nil })
        else {
            return nil
        }
        return nodes.compactMap(\.self).enumerated().map { index, node in
            Branch(key: index == 0 ? nil : node.key, child: UInt64(node.size) | UInt64(node.flags) << 32)
        }
    }

    func value(of cell: Leaf.Cell, in table: Table) -> [UInt8]? {
        guard var sealed = file.read(at: cell.offset, count: cell.length) else { return nil }
        let length = cell.key.withUnsafeBytes { key in sealed.withUnsafeBytes { RecordSeal.open(table, key, $0)?.count }
        }
        guard let length else { return nil }
        sealed.removeLast(sealed.count - length)
        return sealed
    }

    private func load(_ number: UInt64, _ kind: Kind) -> [UInt8]? {
        let dirtyFlag: UInt16 = 0x10
        guard number < file.size / UInt64(pageSize),
            let page = file.read(at: number * UInt64(pageSize), count: pageSize),
            page.number(UInt64.self, at: 0) == number, page.number(UInt16.self, at: 10) & ~dirtyFlag == kind.rawValue
        else { return nil }
        return page
    }

    private func nodes(of page: [UInt8]) -> [Node?]? {
        let end = Int(page.number(UInt16.self, at: 12))
        guard end > Self.headerBytes, end <= pageSize, end.isMultiple(of: 2) else { return nil }
        return stride(from: Self.headerBytes, to: end, by: 2).map { pointer in
            let start = Int(page.number(UInt16.self, at: pointer))
            let keyStart = start + Self.nodeHeaderBytes
            guard start >= end, keyStart <= pageSize, case let length = Int(page.number(UInt16.self, at: start + 6)),
                length <= Self.maxKeyBytes, keyStart + length <= pageSize
            else { return nil }
            return Node(
                key: Array(page[keyStart..<keyStart + length]), size: page.number(UInt32.self, at: start),
                flags: page.number(UInt16.self, at: start + 4), valueStart: keyStart + length)
        }
    }

    private func cell(_ node: Node, _ page: [UInt8], start: UInt64) -> Leaf.Cell? {
        var cell = Leaf.Cell(key: node.key, offset: start + UInt64(node.valueStart), length: Int(node.size))
        let room = pageSize - node.valueStart
        switch NodeKind(rawValue: node.flags) {
        case .plain where cell.length <= room: break
        case .overflow where room >= 8 && cell.length <= Leaf.maxBytes:
            let first = page.number(UInt64.self, at: node.valueStart)
            guard first < file.size / UInt64(pageSize) else { return nil }
            cell.offset = first * UInt64(pageSize) + UInt64(Self.headerBytes)
        case .table where room >= TableHeader.end:
            let root = page.number(UInt64.self, at: node.valueStart + TableHeader.root)
            let count = page.number(UInt64.self, at: node.valueStart + TableHeader.count)
            cell.table = TableRoot(page: root == .max ? nil : root, count: count)
            cell.length = TableHeader.end
        default: return nil
        }
        return cell
    }
}
