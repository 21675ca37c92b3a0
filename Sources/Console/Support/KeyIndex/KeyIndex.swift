import Algorithms
import Base

/// The names of a cluster's keys, and the ranges whose names are still missing. Pages fill it, and changes keep it
/// current. Both may arrive in any order: revisions decide.
public struct KeyIndex: Hashable, Sendable {
    /// A range that has to be read.
    struct Gap: Hashable, Sendable {
        var bounds: KeyBounds
        /// It was read before, and has the names of that time. Any other gap has no names.
        var isOld = false
        var count: Int64?
        /// The changes up to this revision are in `count`.
        var revision = Revision.zero
    }

    package private(set) var keys = SortedKeys()
    /// Ascending and disjoint.
    private(set) var gaps: [Gap]
    private let readable: KeyRangeSet
    /// Changes whenever names or gaps come or go.
    private(set) var shape = 0

    /// An index in which all keys are missing.
    package init(readable: KeyRangeSet) {
        // etcd has no empty key.
        let parts = readable.intervals.compactMap { $0.intersection(KeyBounds(start: [0], end: nil)) }
        self.readable = KeyRangeSet(bounds: parts)
        gaps = parts.map { Gap(bounds: $0) }
    }

    /// A complete index of these keys.
    init(_ keys: SortedKeys, shape: Int) {
        self.init(readable: KeyRangeSet())
        (self.keys, self.shape) = (keys, shape)
    }

    // MARK: Reading

    package var isComplete: Bool { gaps.isEmpty }

    /// - Parameter other: an earlier or later state of this index.
    package func hasSameNames(as other: KeyIndex) -> Bool { shape == other.shape }

    /// The ranges in `bounds` that have to be read, ascending.
    package func missing(in bounds: KeyBounds) -> [KeyBounds] { parts(of: bounds) { _ in true } }
    /// Those of them that have the names of an earlier read.
    package func old(in bounds: KeyBounds) -> [KeyBounds] { parts(of: bounds, where: \.isOld) }
    func unread(in bounds: KeyBounds) -> [KeyBounds] { parts(of: bounds) { !$0.isOld } }

    /// The ranges that have to be counted before `count(in:)` is exact.
    package func uncounted(in bounds: KeyBounds) -> [KeyBounds] {
        gaps[places(in: bounds)].filter { $0.count == nil || !bounds.includes($0.bounds) }
            .compactMap { $0.bounds.intersection(bounds) }
    }

    /// nil: a part was neither read nor counted.
    package func count(in bounds: KeyBounds) -> Int64? {
        var sum = Int64(keys.positions(in: bounds).count)
        for gap in gaps[places(in: bounds)] {
            if let count = gap.count, bounds.includes(gap.bounds) {
                sum += count - Int64(gap.isOld ? keys.positions(in: gap.bounds).count : 0)
            } else if !gap.isOld {
                return nil
            }
        }
        return sum
    }

    /// The number of unread keys in the counted gaps that touch `bounds`.
    package func unreadCount(around bounds: KeyBounds) -> Int64 {
        gaps[places(in: bounds)].reduce(0) { $0 + ($1.isOld ? 0 : $1.count ?? 0) }
    }

    private func parts(of bounds: KeyBounds, where isWanted: (Gap) -> Bool) -> [KeyBounds] {
        let parts = gaps[places(in: bounds)].filter(isWanted).compactMap { $0.bounds.intersection(bounds) }
        return KeyRangeSet(bounds: parts).intervals
    }

    private func places(in bounds: KeyBounds) -> Range<Int> {
        let first = gaps.partitioningIndex { !$0.bounds.ends(atOrBefore: bounds.start) }
        return first..<max(first, gaps.partitioningIndex { bounds.ends(atOrBefore: $0.bounds.start) })
    }

    // MARK: Changing

    /// - Parameter missed: the changes that were applied since the page was requested.
    package mutating func insert(_ page: NamePage, missed: [KeyChange]) {
        var replaced: [KeyBounds] = []
        if let covered = page.covered {
            keys.replace(keys.positions(in: covered), with: page.keys)
            replaceGaps(in: covered, with: nil)
            replaced.append(covered)
        }
        // If another page has filled a part of the rest, the count is of no use.
        if let rest = page.rest, case let isOld = old(in: rest) == [rest], isOld || unread(in: rest) == [rest] {
            let gap = Gap(bounds: rest, isOld: isOld, count: page.restCount, revision: page.revision)
            replaceGaps(in: rest, with: gap)
            replaced.append(rest)
        }
        for change in missed where change.summary.modRevision > page.revision {
            if replaced.contains(where: { $0.contains(change.summary.key.bytes) }) { apply(change) }
        }
    }

    package mutating func apply(_ changes: [KeyChange]) {
        for change in changes where readable.contains(change.summary.key.bytes) { apply(change) }
    }

    private mutating func apply(_ change: KeyChange) {
        let (summary, bounds) = (change.summary, KeyBounds(key: change.summary.key))
        if let place = places(in: bounds).first {
            if summary.modRevision > gaps[place].revision, let count = gaps[place].count {
                gaps[place].count = max(0, count + (change.isDelete ? -1 : summary.version == 1 ? 1 : 0))
            }
            guard gaps[place].isOld else { return }
        }
        let known = keys[summary.key]
        guard known?.modRevision ?? .zero <= summary.modRevision else { return }
        if change.isDelete { keys.remove(bounds) } else { keys.put(summary) }
        if change.isDelete || known == nil { shape += 1 }
    }

    /// Changes may have been missed in `bounds`. Its names stay until they are read again.
    package mutating func invalidate(_ bounds: KeyBounds) {
        for part in readable.intervals.compactMap(bounds.intersection) {
            let unread = unread(in: part)
            replaceGaps(in: part, with: Gap(bounds: part, isOld: true))
            for gap in unread { replaceGaps(in: gap, with: Gap(bounds: gap)) }
        }
    }

    /// Drops the names in `bounds`. The first one stays as an old name, so that its directory keeps its row.
    package mutating func forget(_ bounds: KeyBounds) {
        invalidate(bounds)
        guard let second = keys.positions(in: bounds).dropFirst().first else { return }
        let rest = KeyBounds(start: keys[second].key.bytes, end: bounds.end)
        keep(only: KeyRangeSet(bounds: KeyBounds.everything.subtracting(rest)))
    }

    /// Drops all other names.
    package mutating func keep(only kept: KeyRangeSet) {
        for part in readable.intervals.flatMap({ $0.subtracting(kept.intervals) }) {
            guard !keys.positions(in: part).isEmpty else { continue }
            keys.remove(part)
            replaceGaps(in: part, with: Gap(bounds: part))
        }
    }

    /// A gap that is cut loses its count.
    private mutating func replaceGaps(in bounds: KeyBounds, with new: Gap?) {
        let range = places(in: bounds)
        var parts = gaps[range].flatMap { gap in
            gap.bounds.subtracting(bounds).map { Gap(bounds: $0, isOld: gap.isOld) }
        }
        if let new { parts.insert(new, at: parts.count { $0.bounds.ends(atOrBefore: bounds.start) }) }
        gaps.replaceSubrange(range, with: parts)
        shape += 1
    }
}
