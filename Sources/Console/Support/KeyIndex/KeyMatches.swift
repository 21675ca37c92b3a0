import Algorithms
import Base

/// The keys that match a filter: the highest rank first, and then in the order of their names.
///
/// Invariant: the list is a beginning of all matches. After a key has not fitted, no later one enters.
public struct KeyMatches: RandomAccessCollection, Hashable, Sendable {
    private struct Place: Hashable, Sendable {
        var rank: Int
        var key: Key
    }

    package let limit: Int
    private let isDescending: Bool
    private var order: [Place] = []
    private var ranks: [Key: Int] = [:]
    private var keys = SortedKeys()
    private var shape = 0
    /// The first match that has not fitted.
    private var cut: Place?
    /// The updates that have not fitted. After a scan, which gives each key once, this is the number of their keys.
    package private(set) var overflowCount = 0

    /// The known sizes of the listed values, and of those that `overflowCount` counts.
    package private(set) var listedBytes = 0
    package private(set) var overflowBytes = 0

    /// - Parameter isDescending: the last name comes first among keys of one rank.
    package init(limit: Int, isDescending: Bool = false) { (self.limit, self.isDescending) = (limit, isDescending) }

    public var startIndex: Int { 0 }
    public var endIndex: Int { order.count }
    public subscript(row: Int) -> KeySummary { keys[keys.position(of: order[row].key.bytes)] }

    /// More keys have matched than the limit allows.
    package var isCut: Bool { cut != nil }
    /// The same keys, for a `KeyTree`.
    package var index: KeyIndex { KeyIndex(keys, shape: shape) }

    /// No match with this prefix is left out.
    package func hasAll(below prefix: Key) -> Bool {
        guard let cut else { return true }
        let isInOrderOfNames = !isDescending && cut.rank == 0 && order.first?.rank == 0
        return isInOrderOfNames && cut.key > prefix && !cut.key.hasPrefix(prefix)
    }

    /// The same matches with another limit, and with `isReversed` in the opposite order.
    /// - Precondition: the list is not cut.
    package func rebuilt(limit: Int, isReversed: Bool, isRanked: Bool) -> KeyMatches {
        precondition(!isCut, "the matches past the limit are not known")
        var other = KeyMatches(limit: limit, isDescending: isReversed && !isRanked ? !isDescending : isDescending)
        other.shape = shape + 1
        for row in isReversed ? Array(indices.reversed()) : Array(indices) {
            other.update(self[row], rank: isReversed ? -order[row].rank : order[row].rank)
        }
        return other
    }

    package func rank(of key: Key) -> Int? { ranks[key] }
    package func row(of key: Key) -> Int? { ranks[key].map { row(of: Place(rank: $0, key: key)) } }

    /// Takes the newest version of a key.
    /// - Parameter rank: nil: it does not match, or was deleted.
    package mutating func update(_ summary: KeySummary, rank: Int?) {
        if let old = ranks[summary.key] {
            if old == rank {
                listedBytes += (summary.valueSizeBytes ?? 0) - (keys[summary.key]?.valueSizeBytes ?? 0)
                return keys.put(summary)
            }
            remove(at: row(of: Place(rank: old, key: summary.key)))
        }
        guard let place = rank.map({ Place(rank: $0, key: summary.key) }) else { return }
        guard cut.map({ precedes(place, $0) }) ?? true else { return overflow(summary) }
        order.insert(place, at: row(of: place))
        ranks[summary.key] = rank
        keys.put(summary)
        listedBytes += summary.valueSizeBytes ?? 0
        shape += 1
        guard count > limit else { return }
        overflow(self[limit])
        cut = remove(at: limit)
    }

    private mutating func overflow(_ summary: KeySummary) {
        overflowCount += 1
        overflowBytes += summary.valueSizeBytes ?? 0
    }

    @discardableResult
    private mutating func remove(at row: Int) -> Place {
        let place = order.remove(at: row)
        ranks[place.key] = nil
        listedBytes -= keys[place.key]?.valueSizeBytes ?? 0
        keys.remove(KeyBounds(key: place.key))
        shape += 1
        return place
    }

    private func row(of place: Place) -> Int { order.partitioningIndex { !precedes($0, place) } }

    private func precedes(_ a: Place, _ b: Place) -> Bool {
        a.rank != b.rank ? a.rank > b.rank : isDescending ? b.key < a.key : a.key < b.key
    }
}
