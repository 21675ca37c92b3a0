import Algorithms
import Base

/// The rows that an index has as a tree or a flat list. It has no names of its own: a row is a position in the index.
///
/// Rows ascend by their paths, because a directory `a/` sorts before its content and after its smaller siblings. A
/// change of the names costs one pass over the rows. Closed directories cost a search each.
package struct KeyTree: RandomAccessCollection, Hashable, Sendable {
    private struct Slot: Hashable, Sendable {
        enum Kind: UInt8 { case key, directory, top, gap }

        /// In the index, in `tops` or in `gaps`.
        var position: Int32
        /// Of a directory's prefix.
        var length: Int32 = 0
        var depth: UInt8
        var kind: Kind
        var isOpen = false
    }

    /// The state of one pass over the index.
    private struct Walk {
        var hint = 0
        /// The first of `toggled` that the pass has not left behind.
        var toggle = 0
        /// The positions in the index that have a gap before them, ascending.
        var gapPositions: ArraySlice<Int>
    }

    /// Deeper keys are listed flat. It bounds the recursion.
    private static let depthLimit: UInt8 = 100

    package let root: Key
    /// nil: a flat list.
    package let separator: UInt8?
    /// The directories at the top, where only some keys may be read. They are shown even without keys.
    package let tops: [Key]
    package private(set) var index: KeyIndex
    /// There are more rows than the limit.
    package private(set) var isCut = false
    private let limit: Int
    private var opensAll: Bool
    /// The open directories, or with `opensAll` the closed ones. Ascending.
    private var toggled: [Key] = []
    private var slots: [Slot] = []
    private var gaps: [KeyRow] = []

    /// - Parameter root: any beginning of keys.
    package init(
        _ index: KeyIndex, root: Key = Key([]), separator: UInt8?, tops: [Key] = [], limit: Int = .max,
        opensAll: Bool = false
    ) {
        (self.index, self.root, self.separator, self.tops) = (index, root, separator, tops)
        (self.limit, self.opensAll) = (limit, opensAll)
        layOut()
    }

    // MARK: Reading

    package var startIndex: Int { 0 }
    package var endIndex: Int { slots.count }

    package subscript(row: Int) -> KeyRow {
        let slot = slots[row]
        if slot.kind == .gap { return gaps[Int(slot.position)] }
        let path = path(of: slot)
        let kind: KeyRow.Kind =
            slot.kind == .key
            ? .key(index.keys[Int(slot.position)])
            : .directory(isExpanded: slot.isOpen, keyCount: index.count(in: KeyBounds(prefix: path)))
        return KeyRow(path: path, depth: Int(slot.depth), kind: kind)
    }

    private func path(of slot: Slot) -> Key {
        switch slot.kind {
        case .key: index.keys[Int(slot.position)].key
        case .directory: Key(Array(index.keys[Int(slot.position)].key.bytes[..<Int(slot.length)]))
        case .top: tops[Int(slot.position)]
        case .gap: gaps[Int(slot.position)].path
        }
    }

    package var hasGaps: Bool { !gaps.isEmpty }

    /// The row that is now at the place of an earlier one, or the next.
    package func place(of row: KeyRow) -> Int {
        slots.partitioningIndex { slot in
            let order = compareBytes(path(of: slot).bytes, row.path.bytes)
            return order > 0 || order == 0 && Int(slot.depth) >= row.depth
        }
    }

    /// The row of a key or a directory. A directory comes before the key that has its name.
    package func row(of path: Key) -> Int? {
        let row = slots.partitioningIndex { self.path(of: $0) >= path }
        return row < count && slots[row].kind != .gap && self.path(of: slots[row]) == path ? row : nil
    }

    package func parent(of row: Int) -> Int? { slots[..<row].lastIndex { $0.depth < slots[row].depth } }

    /// The directories that contain a path, the outermost first. A directory contains itself.
    package func directories(around path: Key) -> [Key] {
        let start = tops.first(where: path.hasPrefix).map { $0.bytes.count - 1 } ?? root.bytes.count
        let cuts = path.bytes.indices.dropFirst(start).lazy.filter { path.bytes[$0] == separator }
        return cuts.prefix(Int(Self.depthLimit)).map { Key(Array(path.bytes[...$0])) }
    }

    /// The path of the row that shows a key: the key itself, or a closed directory.
    package func shownPath(of key: Key) -> Key { directories(around: key).first { !isOpen($0) } ?? key }

    /// All rows are in one open directory at the top.
    package var hasOneTop: Bool {
        guard let first = slots.first, first.isOpen, let last = slots.last else { return false }
        return count == 1 || last.depth > 0 && path(of: last).hasPrefix(path(of: first))
    }

    /// The range around a row that has no closed directory.
    package func openRange(around row: Int) -> KeyBounds {
        func isClosed(_ slot: Slot) -> Bool { slot.kind != .key && slot.kind != .gap && !slot.isOpen }
        let start = slots[..<row].last(where: isClosed).flatMap { path(of: $0).prefixEnd }
        return KeyBounds(
            start: start?.bytes ?? [], end: slots[row...].first(where: isClosed).map { path(of: $0).bytes })
    }

    /// The first children of a directory, whether it is open or not.
    package func children(of prefix: Key, limit: Int) -> KeyTree {
        KeyTree(index, root: prefix, separator: separator, tops: prefix == root ? tops : [], limit: limit)
    }

    // MARK: Changing

    /// - Parameter newer: a later state of the same index.
    package mutating func show(_ newer: KeyIndex) {
        if exchange(&index, with: newer).shape != newer.shape { layOut() }
    }

    /// Shows another index, with the same directories open.
    package mutating func replaceIndex(with other: KeyIndex) {
        index = other
        layOut()
    }

    package mutating func open(_ directories: [Key]) {
        let closed = directories.filter { !isOpen($0) }
        guard !closed.isEmpty else { return }
        toggled = opensAll ? toggled.filter { !closed.contains($0) } : (toggled + closed).sorted()
        layOut()
    }

    package mutating func close(_ directory: Key) {
        toggled = (toggled.filter { !$0.hasPrefix(directory) } + (opensAll ? [directory] : [])).sorted()
        layOut()
    }

    /// Opens all directories, or closes them if all are open.
    /// - Returns: whether they are open now.
    @discardableResult
    package mutating func toggleAll() -> Bool {
        opensAll = slots.contains { ($0.kind == .directory || $0.kind == .top) && !$0.isOpen }
        toggled = []
        layOut()
        return opensAll
    }

    private func isOpen(_ directory: Key) -> Bool {
        (toggled.dropFirst(toggled.partitioningIndex { $0 >= directory }).first == directory) != opensAll
    }

    // MARK: Layout

    private mutating func layOut() {
        slots.removeAll(keepingCapacity: true)
        (gaps, isCut) = ([], false)
        let unread = index.unread(in: KeyBounds(prefix: root))
        var walk = Walk(gapPositions: unread.map { index.keys.position(of: $0.start) }[...])
        if tops.isEmpty { list(root, depth: 0, &walk) }
        for (number, top) in tops.enumerated() {
            slots.append(Slot(position: Int32(number), depth: 0, kind: .top, isOpen: isOpen(top)))
            if isOpen(top) { list(top, depth: 1, &walk) }
        }
    }

    private mutating func list(_ prefix: Key, depth: UInt8, _ walk: inout Walk) {
        let range = index.keys.positions(in: KeyBounds(prefix: prefix))
        var position = range.lowerBound
        var previous: Slot?
        while true {
            let next = position < range.upperBound ? child(at: position, of: prefix, depth: depth, &walk) : nil
            while walk.gapPositions.first ?? .max < position { walk.gapPositions.removeFirst() }
            let gap = walk.gapPositions.first == position ? gap(between: previous, and: next, in: prefix) : nil
            if slots.count >= limit { return isCut = next != nil || gap != nil }
            if let gap {
                slots.append(Slot(position: Int32(gaps.count), depth: depth, kind: .gap))
                gaps.append(KeyRow(path: Key(gap.start), depth: Int(depth), kind: .gap(gap, directory: prefix)))
            }
            guard let next else { return }
            slots.append(next)
            previous = next
            if next.isOpen { list(path(of: next), depth: depth + 1, &walk) }
            position = next.kind == .key ? position + 1 : end(of: next, before: range.upperBound, hint: walk.hint)
        }
    }

    private func child(at position: Int, of prefix: Key, depth: UInt8, _ walk: inout Walk) -> Slot {
        var slot = Slot(position: Int32(position), depth: depth, kind: .key)
        guard let separator, depth < Self.depthLimit else { return slot }
        var toggle = walk.toggle
        index.keys.withName(at: position, hint: &walk.hint) { name in
            guard let cut = name[prefix.bytes.count...].firstIndex(of: separator) else { return }
            func order() -> Int {
                guard toggle < toggled.count else { return 1 }
                return toggled[toggle].bytes.withUnsafeBytes { compareBytes($0, .init(rebasing: name[...cut])) }
            }
            while order() < 0 { toggle += 1 }
            (slot.kind, slot.length, slot.isOpen) = (.directory, Int32(cut + 1), (order() == 0) != opensAll)
        }
        walk.toggle = toggle
        return slot
    }

    /// The position after a directory's last key. The steps double, because most directories are small.
    private func end(of directory: Slot, before limit: Int, hint: Int) -> Int {
        let (start, length) = (Int(directory.position), Int(directory.length))
        var (own, other) = (hint, hint)
        return index.keys.withName(at: start, hint: &own) { first in
            func isOutside(_ position: Int) -> Bool {
                index.keys.withName(at: position, hint: &other) {
                    compareBytes(.init(rebasing: $0.prefix(length)), .init(rebasing: first[..<length])) != 0
                }
            }
            var step = 1
            while start + step < limit, !isOutside(start + step) { step *= 2 }
            return (start + step / 2 + 1..<Swift.min(limit, start + step)).partitioningIndex(where: isOutside)
        }
    }

    private func gap(between previous: Slot?, and next: Slot?, in prefix: Key) -> KeyBounds? {
        var bounds = KeyBounds(prefix: prefix)
        if let previous {
            let path = path(of: previous)
            guard let end = previous.kind == .key ? path.bytes + [0] : path.prefixEnd?.bytes else { return nil }
            bounds.start = end
        }
        if let next { bounds.end = path(of: next).bytes }
        let parts = index.unread(in: bounds)
        return parts.last.map { KeyBounds(start: parts[0].start, end: $0.end) }
    }
}
