import Base
import QuarterdeckModel

/// Rows that the user sees or waits for. The index reads their names first, and keeps them when it is full.
package struct Sight: Sendable {
    package let tree: KeyTree
    let rows: Range<Int>
    /// Gaps above this row are needed from their end.
    let focus: Int
    let showsCounts: Bool

    package init(_ tree: KeyTree, rows: Range<Int>? = nil, focus: Int = 0, showsCounts: Bool = true) {
        (self.tree, self.rows) = (tree, rows?.clamped(to: tree.indices) ?? tree.indices)
        (self.focus, self.showsCounts) = (focus, showsCounts)
    }

    /// The keys of the rows, and all that could appear between them.
    var bounds: KeyBounds {
        var bounds = KeyBounds(prefix: tree.root)
        guard let first = rows.first, let last = rows.last else { return bounds }
        if first > 0 { bounds.start = tree[first].path.bytes }
        if last + 1 < tree.count {
            bounds.end = tree[last + 1].path.bytes
        } else if tree.isCut {
            bounds.end = tree[last].bounds.end
        }
        return bounds
    }

    package var isComplete: Bool { gapRows.isEmpty && tree.index.old(in: bounds).isEmpty }

    /// The nearest to the focus first.
    var gapRows: [Int] {
        tree.hasGaps ? rows.filter { tree[$0].isGap }.sorted { abs($0 - focus) < abs($1 - focus) } : []
    }

    /// The ranges whose counts are shown. A directory comes before those around it, whose counts are sums.
    var counted: [KeyBounds] {
        guard showsCounts else { return [] }
        return tree[rows].filter(\.isDirectory).reversed().map(\.bounds) + [KeyBounds(prefix: tree.root)]
    }

    /// The names without which these rows would be gaps. A closed directory needs one key.
    var needed: [KeyBounds] {
        let unneeded = tree[rows].filter { $0.isDirectory && !$0.isOpen }.compactMap { row in
            tree.index.keys.positions(in: row.bounds).dropFirst().first.map {
                KeyBounds(start: tree.index.keys[$0].key.bytes, end: row.bounds.end)
            }
        }
        return bounds.subtracting(unneeded)
    }

    /// About the number of keys for each row of a gap, judged by the two rows before it.
    func keysPerRow(before gap: Int) -> Int64 {
        let siblings = tree[max(0, gap - 2)..<gap].filter { $0.depth == tree[gap].depth }
        return siblings.map { $0.keyCount ?? Int64(tree.index.keys.positions(in: $0.bounds).count) }.max() ?? 1
    }
}
