import Base
import QuarterdeckModel

/// Tests and ranks keys for a search. The scan and each later change use it, so a list stays what a new search finds.
package struct KeyMatcher: Sendable {
    private let prefix: Key
    private let pattern: KeyPattern
    private let filter: Filter
    private let words: WordSearch?

    package init(_ pattern: KeyPattern, below prefix: Key) throws {
        (self.prefix, self.pattern) = (prefix, pattern)
        filter = try Filter(pattern)
        words = pattern.kind == .words ? WordSearch(pattern) : nil
    }

    /// The matches are in the order of their names, so a scan can end when it has enough.
    package var isAscending: Bool { !isRanked && !pattern.isReversed }
    private var isRanked: Bool { pattern.kind == .words || pattern.kind == .largest }

    package func emptyMatches(limit: Int) -> KeyMatches {
        KeyMatches(limit: limit, isDescending: !isRanked && pattern.isReversed)
    }

    /// nil: the key does not match.
    package func rank(_ key: Key, value: [UInt8] = []) -> Int? {
        guard key.hasPrefix(prefix), filter.passes(FilterRow(keys: [key.bytes], value: value)) else { return nil }
        let rank: Int? = if let words { words.rank(key.bytes) } else { pattern.kind == .largest ? value.count : 0 }
        return rank.map { pattern.isReversed ? -$0 : $0 }
    }

    /// nil: the key is outside of the search.
    package func judge(_ change: KeyChange, value: [UInt8] = []) -> RankedKey? {
        guard change.summary.key.hasPrefix(prefix) else { return nil }
        return RankedKey(change.summary, rank: change.isDelete ? nil : rank(change.summary.key, value: value))
    }
}
