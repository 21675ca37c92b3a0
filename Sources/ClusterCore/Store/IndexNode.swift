import Base

/// A node of the index.
///
/// `@unchecked Sendable`: written only while uniquely referenced, by the one owner of the newest `KeyIndex`. For the same reason nobody else can be at its
/// properties, and the checks for that at run time, a twentieth of a write's processor time, are off.
final class IndexNode: @unchecked Sendable {
    let isLeaf: Bool
    /// Leaf: the keys. Inner: separators; child i holds keys >= separator i - 1 and < separator i.
    @exclusivity(unchecked) var keys = KeyList()
    @exclusivity(unchecked) var entries: [KeyEntry] = []
    @exclusivity(unchecked) var children: [IndexNode] = []
    /// Live keys below.
    @exclusivity(unchecked) var live = 0

    init(isLeaf: Bool) { self.isLeaf = isLeaf }

    /// A new root above one that is too full, whose upper part moves into a node beside it.
    convenience init(above old: IndexNode, appended: Bool) {
        self.init(isLeaf: false)
        live = old.live
        children = [old]
        splitChild(0, appended: appended)
    }

    /// The arrays inside are copied when first written.
    func copy() -> IndexNode {
        let node = IndexNode(isLeaf: isLeaf)
        node.keys = keys
        node.entries = entries
        node.children = children
        node.live = live
        return node
    }

    var count: Int { isLeaf ? entries.count : children.count }

    var isOverfull: Bool {
        count > (isLeaf ? KeyIndex.maxLeafCount : KeyIndex.maxInnerCount) || (keys.byteCount > KeyIndex.maxKeyBytes && count >= (isLeaf ? 2 : 8))
    }

    private func uniqueChild(_ at: Int) -> IndexNode {
        if !isKnownUniquelyReferenced(&children[at]) { children[at] = children[at].copy() }
        return children[at]
    }

    /// `delta`: by how much the number of live keys changed. `appended`: the key went in behind all others.
    func modify<R>(_ key: UnsafeRawBufferPointer, _ body: (inout KeyEntry) -> R) -> (result: R, delta: Int, appended: Bool) {
        if isLeaf { return modifyHere(key, body) }
        let at = keys.upperBound(key)
        let child = uniqueChild(at)
        let (result, delta, appended) = child.modify(key, body)
        live += delta
        if child.isOverfull { splitChild(at, appended: appended) }
        return (result, delta, appended && at == children.count - 1)
    }

    /// The same for a leaf.
    @inline(__always)
    func modifyHere<R>(_ key: UnsafeRawBufferPointer, _ body: (inout KeyEntry) -> R) -> (result: R, delta: Int, appended: Bool) {
        let (at, found) = keys.lowerBound(key)
        if found {
            let before = entries[at].isLive ? 1 : 0
            let result = body(&entries[at])
            let delta = (entries[at].isLive ? 1 : 0) - before
            live += delta
            return (result, delta, false)
        }
        var entry = KeyEntry()
        let result = body(&entry)
        keys.insert(key, at: at)
        entries.insert(entry, at: at)
        let delta = entry.isLive ? 1 : 0
        live += delta
        return (result, delta, at == entries.count - 1)
    }

    func splitChild(_ at: Int, appended: Bool) {
        let (separator, right) = children[at].split(appended: appended)
        separator.withUnsafeBytes { keys.insert($0, at: at) }
        children.insert(right, at: at + 1)
    }

    /// Moves the upper part into a new node. When keys arrive in ascending order the left part stays full.
    func split(appended: Bool) -> (separator: [UInt8], right: IndexNode) {
        let right = IndexNode(isLeaf: isLeaf)
        let at = appended ? count - max(1, count / 16) : count / 2
        if isLeaf {
            let separator = keys.withKey(at - 1) { low in
                keys.withKey(at) { high in shortestSeparator(low, high) }
            }
            // Filled in order, it gets as many as this one had: growing step by step would copy them and take more memory.
            right.keys = keys.split(at: at, likeThis: appended)
            if appended { right.entries.reserveCapacity(entries.count) }
            right.entries += entries[at...]
            entries.removeSubrange(at...)
            right.live = right.entries.reduce(0) { $0 + ($1.isLive ? 1 : 0) }
            live -= right.live
            return (separator, right)
        }
        // Separator at - 1 parts the two halves and moves up.
        right.keys = keys.split(at: at)
        let separator = keys.key(at - 1)
        keys.remove(at: at - 1)
        right.children = Array(children[at...])
        children.removeSubrange(at...)
        right.live = right.children.reduce(0) { $0 + $1.live }
        live -= right.live
        return (separator, right)
    }

    func remove(_ key: UnsafeRawBufferPointer) -> Int {
        if isLeaf {
            let (at, found) = keys.lowerBound(key)
            precondition(found, "removal of a key that the index does not hold")
            let delta = entries[at].isLive ? -1 : 0
            keys.remove(at: at)
            entries.remove(at: at)
            live += delta
            return delta
        }
        let at = keys.upperBound(key)
        let child = uniqueChild(at)
        let delta = child.remove(key)
        live += delta
        if child.count == 0 {
            children.remove(at: at)
            if keys.count > 0 { keys.remove(at: max(0, at - 1)) }
        } else if child.count < (child.isLeaf ? KeyIndex.maxLeafCount : KeyIndex.maxInnerCount) / 4 {
            if at + 1 < children.count { mergeIfSmall(at) } else if at > 0 { mergeIfSmall(at - 1) }
        }
        return delta
    }

    /// Joins children `at` and `at + 1` when the result leaves room to grow.
    private func mergeIfSmall(_ at: Int) {
        let right = children[at + 1]
        guard children[at].count + right.count <= (right.isLeaf ? KeyIndex.maxLeafCount : KeyIndex.maxInnerCount) * 3 / 4,
            children[at].keys.byteCount + right.keys.byteCount <= KeyIndex.maxKeyBytes / 2
        else { return }
        let left = uniqueChild(at)
        if !left.isLeaf { left.keys.append(keys.key(at)) }
        left.keys.append(right.keys)
        left.entries += right.entries
        left.children += right.children
        left.live += right.live
        children.remove(at: at + 1)
        keys.remove(at: at)
    }

    /// `start` empty or `end` nil: no bound on that side. Returns false when `body` stopped the walk.
    func visit(
        from start: UnsafeRawBufferPointer?, to end: UnsafeRawBufferPointer?, skipsDead: Bool,
        _ body: (UnsafeRawBufferPointer, UnsafePointer<KeyEntry>) -> Bool
    ) -> Bool {
        if skipsDead, live == 0 { return true }
        if isLeaf {
            let first = start.map { keys.lowerBound($0).at } ?? 0
            let last = end.map { keys.lowerBound($0).at } ?? entries.count
            // By pointer: passing a copy of each entry would count references up and down.
            return first >= last
                || entries.withUnsafeBufferPointer { entries in
                    keys.forEach(in: first..<last) { at, key in body(key, entries.baseAddress! + at) }
                }
        }
        let first = start.map { keys.upperBound($0) } ?? 0
        let last = end.map { keys.lowerBound($0).at } ?? children.count - 1
        if first > last { return true }
        for at in first...last {
            let (from, to) = (at == first ? start : nil, at == last ? end : nil)
            if !children[at].visit(from: from, to: to, skipsDead: skipsDead, body) { return false }
        }
        return true
    }

    /// The entries of a leaf, or the children of another node, that lie between the bounds. nil: no bound.
    private func places(from start: UnsafeRawBufferPointer?, to end: UnsafeRawBufferPointer?) -> Range<Int> {
        let first = start.map { isLeaf ? keys.lowerBound($0).at : keys.upperBound($0) } ?? 0
        let last = end.map { keys.lowerBound($0).at + (isLeaf ? 0 : 1) } ?? count
        return first..<max(first, last)
    }

    /// Subtracts the entries between the bounds from `left`, tombstones too. Stops when it is below 0.
    func countEntries(from start: UnsafeRawBufferPointer?, to end: UnsafeRawBufferPointer?, left: inout Int) {
        let places = places(from: start, to: end)
        if isLeaf {
            left -= places.count
            return
        }
        for at in places where left >= 0 {
            children[at].countEntries(
                from: at == places.first ? start : nil, to: at == places.last ? end : nil, left: &left)
        }
    }

    /// As `KeyIndex.endLive`.
    func endLive(
        from start: UnsafeRawBufferPointer?, to end: UnsafeRawBufferPointer?, left: inout Int,
        _ body: (UnsafeRawBufferPointer, inout KeyEntry) -> Void
    ) -> Int {
        let places = places(from: start, to: end)
        var ended = 0
        for at in places where left > 0 {
            if isLeaf {
                guard entries[at].isLive else { continue }
                keys.withKey(at) { key in
                    body(key, &entries[at])
                    left -= 1 + key.count >> 10
                }
                ended += 1
            } else if children[at].live > 0 {
                let (from, to) = (at == places.first ? start : nil, at == places.last ? end : nil)
                ended += uniqueChild(at).endLive(from: from, to: to, left: &left, body)
            }
        }
        live -= ended
        return ended
    }

    /// Live keys < `key`.
    func rank(_ key: UnsafeRawBufferPointer) -> Int {
        var sum = 0
        var node = self
        while !node.isLeaf {
            let at = node.keys.upperBound(key)
            for before in 0..<at { sum += node.children[before].live }
            node = node.children[at]
        }
        let at = node.keys.lowerBound(key).at
        for before in 0..<at where node.entries[before].isLive { sum += 1 }
        return sum
    }
}

/// The shortest byte string s with low < s <= high, for low < high.
private func shortestSeparator(_ low: UnsafeRawBufferPointer, _ high: UnsafeRawBufferPointer) -> [UInt8] {
    var common = 0
    while common < low.count && common < high.count && low[common] == high[common] { common += 1 }
    return [UInt8](high[0..<min(common + 1, high.count)])
}
