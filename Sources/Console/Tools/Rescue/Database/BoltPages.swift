import QuarterdeckBoltFile
import Store

/// The pages of etcd's database. (docs/internals/etcd-storage.md §2)
struct BoltPages: PageFormat {
    let file: SourceFile
    let pageSize: Int
    let namedRoots: [UInt64]
    let hasExactSeparators = true

    /// Of a page, an element and a bucket alike.
    private static let headerBytes = 16
    /// An inline bucket does not have a page. Its number is its offset in the file, with this bit.
    private static let inlineBit: UInt64 = 1 << 63

    init(_ file: SourceFile) {
        let metas = ((try? BoltReader.validMetas(of: file)) ?? []).sorted { $0.transaction > $1.transaction }
        self.file = file
        namedRoots = metas.map(\.root)
        pageSize = metas.first?.pageSize ?? file.likelyPageSize
    }

    func leaf(_ number: UInt64) -> Leaf? {
        guard let (page, start, intactBytes) = load(number), page.isLeaf else { return nil }
        var leaf = Leaf()
        // bbolt packs the cells in their order.
        var end = Self.headerBytes * (1 + page.count)
        for index in 0..<page.count {
            guard let element = try? page.element(index), element.key.lowerBound >= end,
                element.value.upperBound <= intactBytes
            else {
                leaf.add(nil)
                continue
            }
            if element.key.lowerBound > end { leaf.isWhole = false }
            end = element.value.upperBound
            var cell = Leaf.Cell(
                key: Array(page.bytes[element.key]), offset: start + UInt64(element.value.lowerBound),
                length: element.value.count)
            if element.isBucket, cell.length >= Self.headerBytes {
                let root = page.bytes.number(UInt64.self, at: element.value.lowerBound)
                let inline = Self.inlineBit | (cell.offset + UInt64(Self.headerBytes))
                cell.table = TableRoot(page: root == 0 ? inline : root & ~Self.inlineBit)
            }
            leaf.add(cell)
        }
        return leaf
    }

    func branch(_ number: UInt64) -> [Branch]? {
        guard let (page, _, _) = load(number), page.isBranch, page.count > 0 else { return nil }
        var end = Self.headerBytes * (1 + page.count)
        var children: [Branch] = []
        for index in 0..<page.count {
            guard let (key, child) = try? page.branch(index), key.lowerBound == end else { return nil }
            end = key.upperBound
            children.append(Branch(key: Array(page.bytes[key]), child: child & ~Self.inlineBit))
        }
        return children
    }

    func value(of cell: Leaf.Cell, in table: Table) -> [UInt8]? { file.read(at: cell.offset, count: cell.length) }

    /// `intactBytes` ends where a later commit has reused a page of the overflow.
    private func load(_ number: UInt64) -> (page: BoltPage, start: UInt64, intactBytes: Int)? {
        if number & Self.inlineBit != 0 {
            let start = number & ~Self.inlineBit
            guard let bytes = file.read(at: start, count: Int(min(UInt64(pageSize), file.size - start))) else {
                return nil
            }
            return (try? BoltPage(0, bytes)).map { ($0, start, bytes.count) }
        }
        guard number < file.size / UInt64(pageSize) else { return nil }
        let start = number * UInt64(pageSize)
        guard let header = file.read(at: start, count: Self.headerBytes), Self.isHeader(header, at: 0, of: number),
            case let size = (1 + Int(header.number(UInt32.self, at: 12))) * pageSize, size <= Leaf.maxBytes,
            let bytes = file.read(at: start, count: Int(min(UInt64(size), file.size - start))),
            let page = try? BoltPage(number, bytes)
        else { return nil }
        let reused = (1..<bytes.count / pageSize).first {
            Self.isHeader(bytes, at: $0 * pageSize, of: number + UInt64($0))
        }
        return (page, start, reused.map { $0 * pageSize } ?? bytes.count)
    }

    /// Whether a branch, a leaf or a free list of this number begins here.
    private static func isHeader(_ bytes: [UInt8], at offset: Int, of number: UInt64) -> Bool {
        bytes.number(UInt64.self, at: offset) == number
            && [1, 2, 16].contains(bytes.number(UInt16.self, at: offset + 8))
    }
}

extension SourceFile {
    /// For a file without a valid meta page. In both formats a page begins with its number.
    var likelyPageSize: Int {
        func matches(_ size: Int) -> Int {
            (2..<256 as Range<UInt64>).count { read(at: $0 * UInt64(size), count: 8)?.number(UInt64.self, at: 0) == $0 }
        }
        return [4_096, 8_192, 16_384, 65_536].max { matches($0) < matches($1) } ?? 4_096
    }
}
