import Base

/// Key -> history, as a copy-on-write B+tree: a copy of this struct is O(1) and stays as it is while the original goes on;
/// a change copies only the nodes on its path that a copy still shares.
///
/// Invariant: of all copies only the newest is written to (the rows inside `KeyEntry` are shared and grow in one line).
struct KeyIndex: Sendable {
    /// Keys in a leaf and children of an inner node. The first put behind a snapshot copies one node per level and touches
    /// the reference count of every child (a cache miss each) and of every key with older changes: hence small nodes.
    static let maxLeafCount = 32
    static let maxInnerCount = 16
    /// Nodes with more key bytes than this split early: huge keys must not make an insertion move megabytes.
    static let maxKeyBytes = 16 << 10

    private(set) var root: IndexNode

    init(root: IndexNode = IndexNode(isLeaf: true)) { self.root = root }

    /// Keys alive in the newest revision.
    var liveCount: Int { root.live }

    func find(_ key: [UInt8]) -> KeyEntry? {
        key.withUnsafeBytes { find($0) }
    }

    func find(_ key: UnsafeRawBufferPointer) -> KeyEntry? {
        var node = root
        while !node.isLeaf { node = node.children[node.keys.upperBound(key)] }
        let (at, found) = node.keys.lowerBound(key)
        return found ? node.entries[at] : nil
    }

    /// Changes the entry of `key`, a new one when there is none. `body` must leave a recorded change in it.
    mutating func modify<R>(_ key: [UInt8], _ body: (inout KeyEntry) -> R) -> R { key.withUnsafeBytes { modify($0, body) } }

    mutating func modify<R>(_ key: UnsafeRawBufferPointer, _ body: (inout KeyEntry) -> R) -> R {
        if !isKnownUniquelyReferenced(&root) { root = root.copy() }
        let (result, _, appended) = root.modify(key, body)
        if root.isOverfull { root = IndexNode(above: root, appended: appended) }
        return result
    }

    /// Takes the key out. Precondition: it is there.
    mutating func remove(_ key: [UInt8]) {
        key.withUnsafeBytes { raw in
            if !isKnownUniquelyReferenced(&root) { root = root.copy() }
            _ = root.remove(raw)
            while !root.isLeaf && root.children.count == 1 {
                let only = root.children[0]
                root = only
            }
            if !root.isLeaf && root.children.isEmpty { root = IndexNode(isLeaf: true) }
        }
    }

    /// Lends keys and entries of `[start, end)` ascending, tombstoned ones included, until `body` returns false.
    /// - Parameter skipsDead: leaves out the nodes that have only tombstones, for a walk at the newest revision.
    func forEach(
        in bounds: KeyBounds, skipsDead: Bool = false, _ body: (UnsafeRawBufferPointer, UnsafePointer<KeyEntry>) -> Bool
    ) {
        bounds.withEnds { _ = root.visit(from: $0, to: $1, skipsDead: skipsDead, body) }
    }

    /// The entries of `[start, end)`, tombstones too. Costs O(limit): any number above `limit` means "more".
    func entryCount(in bounds: KeyBounds, limit: Int) -> Int {
        var left = limit
        bounds.withEnds { root.countEntries(from: $0, to: $1, left: &left) }
        return limit - left
    }

    /// Calls `body` for the first `limit` live keys of `[start, end)`. `body` must record a tombstone in each.
    /// A long key counts once more for each KiB.
    mutating func endLive(in bounds: KeyBounds, limit: Int, _ body: (UnsafeRawBufferPointer, inout KeyEntry) -> Void) {
        if !isKnownUniquelyReferenced(&root) { root = root.copy() }
        var left = limit
        bounds.withEnds { _ = root.endLive(from: $0, to: $1, left: &left, body) }
    }

    /// Keys of `[start, end)` alive in the newest revision. O(log n).
    func liveCount(in bounds: KeyBounds) -> Int {
        if bounds.isEmpty { return 0 }
        let below = bounds.start.withUnsafeBytes { root.rank($0) }
        guard let end = bounds.end else { return root.live - below }
        return end.withUnsafeBytes { root.rank($0) } - below
    }
}

extension KeyBounds {
    /// Lends start and end, unless the range is empty.
    @inline(__always)
    fileprivate func withEnds(_ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer?) -> Void) {
        if isEmpty { return }
        start.withUnsafeBytes { start in
            if let end { end.withUnsafeBytes { body(start, $0) } } else { body(start, nil) }
        }
    }
}
