import Base
import QuarterdeckModel

/// Tests and ranks keys for a search. The scan and each later change use it, so a list stays what a new search finds.
package struct KeyMatcher: Sendable {
    private let prefix: Key
    private let pattern: KeyPattern
    private let filter: Filter
    private let words: WordSearch?
    /// The ranking keeps the case of all words if one has a capital. These follow the rule of the filter.
    private let mixedCaseWords: [TextSearch]

    package init(_ pattern: KeyPattern, below prefix: Key) throws {
        (self.prefix, self.pattern) = (prefix, pattern)
        filter = try Filter(pattern)
        words = pattern.kind == .words ? WordSearch(pattern) : nil
        let isMixed = Set(pattern.words.map(CaseFolding.isExact)).count > 1
        mixedCaseWords = isMixed ? pattern.words.map(TextSearch.init) : []
    }

    /// Each match is in it. nil: no key can match.
    package var bounds: KeyBounds? { filter.bounds?.intersection(KeyBounds(prefix: prefix)) }

    /// The matches are in the order of their names, so a scan can end when it has enough.
    package var isAscending: Bool { !isRanked && !pattern.isReversed }
    private var isRanked: Bool { pattern.kind == .words || pattern.kind == .largest }

    package func emptyMatches(limit: Int) -> KeyMatches {
        KeyMatches(limit: limit, isDescending: !isRanked && pattern.isReversed)
    }

    /// Whether the key can match, with the right value.
    package func mayMatch(_ key: Key) -> Bool { key.hasPrefix(prefix) && filter.mayPass(key) }

    /// nil: the key does not match.
    package func rank(_ summary: KeySummary, value: [UInt8] = []) -> Int? {
        let key = summary.key
        guard key.hasPrefix(prefix), filter.passes(FilterRow(key: key.bytes, value: value, lease: summary.lease))
        else { return nil }
        var rank: Int? = if let words { words.rank(key.bytes) } else { pattern.kind == .largest ? value.count : 0 }
        if rank == nil, !mixedCaseWords.isEmpty, mixedCaseWords.allSatisfy({ $0.occurs(in: key.bytes) }) { rank = 0 }
        return rank.map { pattern.isReversed ? -$0 : $0 }
    }

    /// nil: the key is outside of the search.
    package func judge(_ change: KeyChange, value: [UInt8] = []) -> RankedKey? {
        guard change.summary.key.hasPrefix(prefix) else { return nil }
        return RankedKey(change.summary, rank: change.isDelete ? nil : rank(change.summary, value: value))
    }
}
