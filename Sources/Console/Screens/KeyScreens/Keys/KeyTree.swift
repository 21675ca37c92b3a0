import Algorithms
import Base
import QuarterdeckModel

package struct KeyRow: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case directory(isExpanded: Bool, keyCount: Int64?)
        case key(KeySummary)
        /// Children not loaded: those after `after` (exclusive) and before `before` (exclusive) below `prefix`.
        case gap(KeyGap)
    }

    /// The key, the directory's prefix with its separator, or the place of a gap: the smallest key it may contain.
    package var path: Key
    var depth: Int
    package var kind: Kind
    /// When a change was last seen here; drawn as Δ.
    var changedAt: Moment?
    /// The revision the row was read at: changes up to it are in its count already.
    package var revision: Revision = 0

    /// Order among rows of the same path: a directory before the gap at its start, before the key that is called like it.
    package var rank: Int {
        switch kind {
        case .directory: 0
        case .gap: 1
        case .key: 2
        }
    }

    var isGap: Bool { rank == 1 }
    var isDirectory: Bool { rank == 0 }
}

package struct KeyGap: Hashable, Sendable {
    package var prefix: Key
    package var after: Key?
    var before: Key?
    var loading: DirectoryRequest?
    /// The child that the page under way ends at, when it ends inside the gap.
    var loadingUpTo: Key?
    /// Why the last page did not come; stays until one comes.
    package var failure: String?
    /// The failed page is requested again: by the person, or after a pause.
    var isDue = false

    var mayLoad: Bool { loading == nil && (failure == nil || isDue) }
}

/// The loaded part of a key space, as the list of rows that a person sees.
///
/// Rows in the order of the tree are rows in the order of their bytes (a directory `a/` sorts before everything in it and after its
/// smaller siblings), so the whole tree is one sorted array: finding a key is a binary search, drawing a page is a slice.
/// Keys that are not loaded are a gap row, which requests a page when it comes into sight.
///
/// Invariant: rows are strictly ascending by (path, rank); no row lies inside the range of a gap; at most about `rowLimit` rows.
package struct KeyTree: Hashable, Sendable {
    static let pageSize = 200
    /// More rows than this become gaps again, far from the selection.
    static let rowLimit = 20_000
    /// Changes kept to correct pages that were read before them.
    static let recentLimit = 4_096

    let root: Key
    /// nil: a flat list.
    package let separator: UInt8?
    /// The directories at the top where not all keys may be read (`KeyAccess.tops`); empty: the first parts of all keys are.
    let tops: [Key]
    /// The keys were read from one member, and may be old.
    package let isOld: Bool
    /// The revision of the keys. 0: the present keys, which follow changes.
    package let revision: Revision
    package private(set) var rows: [KeyRow]
    private var recent: [KeyChange] = []

    init(root: Key, separator: UInt8?, tops: [Key] = [], isOld: Bool = false, revision: Revision = 0) {
        self.root = root
        self.separator = separator
        self.tops = tops
        self.isOld = isOld
        self.revision = revision
        rows = [KeyRow(path: root, depth: 0, kind: .gap(KeyGap(prefix: root)))]
    }

    /// Index of the first row not before (path, rank).
    package func position(of path: Key, rank: Int) -> Int {
        rows.partitioningIndex { path < $0.path || (path == $0.path && $0.rank >= rank) }
    }

    package func index(ofKey key: Key) -> Int? { index(of: key, rank: 2) }
    package func index(ofDirectory prefix: Key) -> Int? { index(of: prefix, rank: 0) }

    private func index(of path: Key, rank: Int) -> Int? {
        let index = position(of: path, rank: rank)
        return index < rows.count && rows[index].path == path && rows[index].rank == rank ? index : nil
    }

    /// The gap below `prefix` that contains `path`, if any: it is the row just before the place of `path`.
    private func gap(containing path: Key, prefix: Key) -> Int? {
        let index = position(of: path, rank: 2) - 1
        guard index >= 0, case .gap(let gap) = rows[index].kind, gap.prefix == prefix else { return nil }
        if let before = gap.before, !(path < before) { return nil }
        return index
    }

    /// The directory or key row that `key` belongs to directly below `prefix`.
    func child(of prefix: Key, towards key: Key) -> (path: Key, isDirectory: Bool) {
        if prefix == root, let top = tops.first(where: { key.hasPrefix($0) }) { return (top, true) }
        if let separator {
            let start = prefix.bytes.count
            if let cut = key.bytes[start...].firstIndex(of: separator) { return (Key(Array(key.bytes[...cut])), true) }
        }
        return (key, false)
    }

    /// One past the last row below the directory at `index`.
    func endOfDirectory(_ index: Int) -> Int {
        let depth = rows[index].depth
        guard case .directory(isExpanded: true, _) = rows[index].kind else { return index + 1 }
        guard let end = rows[index].path.prefixEnd else { return rows.count }
        var last = position(of: end, rank: 0)
        // A gap that follows the directory has the directory's end as its place.
        while last > index + 1, rows[last - 1].depth <= depth { last -= 1 }
        return last
    }

    func parent(of index: Int) -> Int? { rows[..<index].lastIndex { $0.depth < rows[index].depth } }

    /// All rows are in one open directory at the top.
    var hasOneTop: Bool {
        guard let first = rows.first, case .directory(isExpanded: true, _) = first.kind else { return false }
        return endOfDirectory(0) == rows.count
    }

    /// Whether `key` has a place here: where only some directories may be read, others have none.
    func hasPlace(for key: Key) -> Bool { tops.isEmpty || tops.contains { key.hasPrefix($0) } }

    /// All keys here; nil while something at the top is not loaded or not counted. Costs the rows at the top.
    package var keyCount: Int64? {
        var sum: Int64 = 0
        var index = 0
        while index < rows.count {
            switch rows[index].kind {
            case .gap, .directory(_, nil): return nil
            case .key: sum += 1
            case .directory(_, let count?): sum += count
            }
            index = endOfDirectory(index)
        }
        return sum
    }

    mutating func expand(_ index: Int) {
        guard case .directory(isExpanded: false, let count) = rows[index].kind else { return }
        rows[index].kind = .directory(isExpanded: true, keyCount: count)
        let prefix = rows[index].path
        rows.insert(KeyRow(path: prefix, depth: rows[index].depth + 1, kind: .gap(KeyGap(prefix: prefix))), at: index + 1)
    }

    mutating func collapse(_ index: Int) {
        guard case .directory(isExpanded: true, let count) = rows[index].kind else { return }
        rows.removeSubrange(index + 1..<endOfDirectory(index))
        rows[index].kind = .directory(isExpanded: false, keyCount: count)
    }

    /// The request that fills a gap from the side that the person looks from. nil: one is under way.
    package mutating func load(gap index: Int, fromEnd: Bool) -> DirectoryRequest? {
        guard case .gap(let gap) = rows[index].kind else { return nil }
        return load(gap, at: index, fromEnd ? .backward : .forward, before: gap.before)
    }

    /// Like `load(gap:fromEnd:)`, but the page ends at `path`, which may be in the middle of the gap.
    package mutating func load(gap index: Int, upTo path: Key, isDirectory: Bool) -> DirectoryRequest? {
        guard case .gap(var gap) = rows[index].kind else { return nil }
        var end = isDirectory ? path.prefixEnd : Key(path.bytes + [0])
        if let before = gap.before, end.map({ before < $0 }) ?? true { end = before }
        gap.loadingUpTo = path
        return load(gap, at: index, .backward, before: end)
    }

    private mutating func load(_ gap: KeyGap, at index: Int, _ direction: DirectoryRequest.Direction, before: Key?) -> DirectoryRequest? {
        guard gap.mayLoad else { return nil }
        var gap = gap, request = DirectoryRequest(prefix: gap.prefix, separator: separator, direction: direction, after: gap.after, before: before, limit: KeyTree.pageSize)
        request.mayBeOld = isOld
        request.revision = revision
        gap.loading = request
        gap.isDue = false
        rows[index].kind = .gap(gap)
        return request
    }

    /// Lets a failed gap be requested again.
    mutating func retry(gap index: Int) {
        guard case .gap(var gap) = rows[index].kind, gap.failure != nil else { return }
        gap.isDue = true
        rows[index].kind = .gap(gap)
    }

    mutating func retryFailed() {
        for index in rows.indices where rows[index].isGap { retry(gap: index) }
    }

    /// Replaces a gap with its page. A page whose directory was closed is dropped.
    /// - Returns: false if it was dropped.
    package mutating func insert(_ page: DirectoryPage) -> Bool {
        guard page.request.separator == separator,
              let index = rows.firstIndex(where: { if case .gap(let gap) = $0.kind { gap.loading == page.request } else { false } }),
              case .gap(var gap) = rows[index].kind else { return false }
        if let failure = page.failure {
            gap.loading = nil
            gap.failure = failure
            rows[index].kind = .gap(gap)
            return true
        }
        let depth = rows[index].depth
        var fresh: [KeyRow] = []
        fresh.reserveCapacity(page.entries.count + 2)
        func leftover(_ after: Key?, _ before: Key?) { fresh.append(gapRow(gap.prefix, after: after, before: before, depth: depth)) }
        let isForward = page.request.direction == .forward
        if !isForward, !page.isComplete { leftover(gap.after, page.entries.first?.path ?? page.request.before) }
        for entry in page.entries {
            switch entry {
            case .key(let summary): fresh.append(KeyRow(path: summary.key, depth: depth, kind: .key(summary), revision: page.revision))
            case .directory(let prefix, let count): fresh.append(KeyRow(path: prefix, depth: depth, kind: .directory(isExpanded: false, keyCount: count), revision: page.revision))
            }
        }
        // An empty page that is not complete would request itself forever.
        if isForward, !page.isComplete, let last = page.entries.last { leftover(last.path, gap.before) }
        // The gap behind the page starts after the child that the page was to end at, whether that child exists or not.
        if !isForward, page.request.before != gap.before { leftover(gap.loadingUpTo ?? page.entries.last?.path ?? gap.after, gap.before) }
        rows.replaceSubrange(index...index, with: fresh)
        // Apply the changes since the page was read to its rows.
        // Rows outside of the page have these changes already.
        let lower: Key = if isForward || page.isComplete { KeyTree.place(prefix: gap.prefix, after: gap.after, separator: separator) }
            else { page.entries.first?.path ?? page.request.before ?? gap.prefix }
        let upper: Key? = if isForward, !page.isComplete, let last = page.entries.last { KeyTree.place(prefix: gap.prefix, after: last.path, separator: separator) }
            else { page.request.before }
        let missed = recent.filter { change in
            let key = change.summary.key
            return change.summary.modRevision > page.revision && key.hasPrefix(gap.prefix) && !(key < lower) && upper.map { key < $0 } ?? true
        }
        if !missed.isEmpty { merge(missed, now: nil, below: gap.prefix, depth: depth) }
        return true
    }

    private func gapRow(_ prefix: Key, after: Key?, before: Key?, depth: Int) -> KeyRow {
        KeyRow(path: KeyTree.place(prefix: prefix, after: after, separator: separator), depth: depth, kind: .gap(KeyGap(prefix: prefix, after: after, before: before)))
    }

    /// The smallest key a gap after `after` can contain.
    private static func place(prefix: Key, after: Key?, separator: UInt8?) -> Key {
        guard let after else { return prefix }
        if let separator, after.bytes.last == separator, after.bytes.count > prefix.bytes.count { return after.prefixEnd ?? Key(after.bytes + [0xff]) }
        return Key(after.bytes + [0])
    }

    /// Replaces siblings far from `keep` with gaps if there are too many rows.
    /// - Returns: by how much the row at `keep` moved up.
    mutating func trim(around keep: Int) -> Int {
        guard rows.count > KeyTree.rowLimit, rows.indices.contains(keep) else { return 0 }
        let depth = rows[keep].depth, reach = KeyTree.rowLimit / 4, parent = self.parent(of: keep)
        let prefix = parent.map { rows[$0].path } ?? root, first = parent.map { $0 + 1 } ?? 0, end = parent.map { endOfDirectory($0) } ?? rows.count
        var removed = 0
        if end - keep > reach, let cut = (keep + reach..<end).first(where: { rows[$0].depth == depth && !rows[$0].isGap }) {
            // The last sibling that stays begins before the cut.
            let sibling = (keep..<cut).last { rows[$0].depth == depth } ?? keep
            var before: Key?
            if case .gap(let gap) = rows[end - 1].kind, gap.prefix == prefix { before = gap.before }
            rows.replaceSubrange(cut..<end, with: [gapRow(prefix, after: rows[sibling].path, before: before, depth: depth)])
        }
        if keep - first > reach, let cut = (keep - reach..<keep).first(where: { rows[$0].depth == depth && !rows[$0].isGap }) {
            rows.replaceSubrange(first..<cut, with: [gapRow(prefix, after: nil, before: rows[cut].path, depth: depth)])
            removed = cut - first - 1
        }
        return removed
    }

    /// Follows changes of the key space in the loaded parts. Costs O(changes · log rows), and one pass over the rows when some of
    /// them add or remove rows.
    mutating func apply(_ changes: [KeyChange], now: Moment) {
        guard revision == 0 else { return }
        recent.append(contentsOf: changes.suffix(KeyTree.recentLimit))
        if recent.count > 2 * KeyTree.recentLimit { recent.removeFirst(recent.count - KeyTree.recentLimit) }
        merge(changes, now: now, below: root, depth: 0)
    }

    private mutating func merge(_ changes: [KeyChange], now: Moment?, below top: Key, depth topDepth: Int) {
        var inserted: [KeyRow] = []
        var insertedAt: [Key: Int] = [:]
        var removed: [Int] = []
        for change in changes {
            let summary = change.summary
            guard summary.key.hasPrefix(top), hasPlace(for: summary.key) else { continue }
            // Version 0 marks a key as deleted within the batch.
            let tombstone = KeySummary(key: summary.key, createRevision: 0, modRevision: summary.modRevision, version: 0)
            let delta: Int64 = change.isDelete ? -1 : summary.version == 1 ? 1 : 0
            var prefix = top
            var depth = topDepth
            walk: while true {
                let (path, isDirectory) = child(of: prefix, towards: summary.key)
                guard isDirectory else {
                    if let index = index(ofKey: path) {
                        guard case .key(let known) = rows[index].kind, known.modRevision < summary.modRevision else { break walk }
                        if change.isDelete {
                            removed.append(index)
                            // Kept until the pass below, so that a later put in the same batch finds and revives it.
                            rows[index].kind = .key(tombstone)
                        } else {
                            var fresh = summary
                            if fresh.valueSizeBytes == nil, fresh.modRevision == known.modRevision { fresh.valueSizeBytes = known.valueSizeBytes }
                            rows[index].kind = .key(fresh)
                            if let now { rows[index].changedAt = now }
                        }
                    } else if let slot = insertedAt[path] {
                        inserted[slot].kind = .key(change.isDelete ? tombstone : summary)
                    } else if !change.isDelete, gap(containing: path, prefix: prefix) == nil {
                        insertedAt[path] = inserted.count
                        inserted.append(KeyRow(path: path, depth: depth, kind: .key(summary), changedAt: now, revision: summary.modRevision))
                    }
                    break walk
                }
                if let index = index(ofDirectory: path) {
                    guard case .directory(let isExpanded, let count) = rows[index].kind else { break walk }
                    if rows[index].revision < summary.modRevision {
                        let left = count.map { max(0, $0 + delta) }
                        rows[index].kind = .directory(isExpanded: isExpanded, keyCount: left)
                        if let now { rows[index].changedAt = now }
                        if left == 0, change.isDelete, !tops.contains(path) { removed.append(index) }
                    }
                    if !isExpanded { break walk }
                    prefix = path
                    depth += 1
                } else if let slot = insertedAt[path], case .directory(_, let count?) = inserted[slot].kind {
                    inserted[slot].kind = .directory(isExpanded: false, keyCount: max(0, count + delta))
                    break walk
                } else {
                    if delta > 0, gap(containing: path, prefix: prefix) == nil {
                        insertedAt[path] = inserted.count
                        inserted.append(KeyRow(path: path, depth: depth, kind: .directory(isExpanded: false, keyCount: 1), changedAt: now, revision: summary.modRevision))
                    }
                    break walk
                }
            }
        }
        rebuild(inserted: inserted, removed: removed)
    }

    private mutating func rebuild(inserted: [KeyRow], removed: [Int]) {
        // Rows that really go: a key still deleted at the end of the batch, a directory still empty, with everything below it.
        var gone: [Range<Int>] = []
        for index in Set(removed).sorted() {
            if let last = gone.last, last.contains(index) { continue }
            switch rows[index].kind {
            case .key(let summary) where summary.version == 0: gone.append(index..<index + 1)
            case .directory(_, 0): gone.append(index..<endOfDirectory(index))
            default: break
            }
        }
        let fresh = inserted.filter { row in
            switch row.kind {
            case .key(let summary): summary.version != 0
            case .directory(_, let count): count != 0
            case .gap: false
            }
        }
        guard !gone.isEmpty || !fresh.isEmpty else { return }
        var kept: [KeyRow] = [], next = 0
        for range in gone {
            kept += rows[next..<range.lowerBound]
            next = range.upperBound
        }
        // Almost sorted already, so this costs little more than one pass.
        rows = (kept + rows[next...] + fresh).sorted { $0.path == $1.path ? $0.rank < $1.rank : $0.path < $1.path }
    }

    package mutating func learn(_ summary: KeySummary) {
        guard let index = index(ofKey: summary.key), case .key(let known) = rows[index].kind, known.modRevision <= summary.modRevision else { return }
        rows[index].kind = .key(summary)
    }
}
