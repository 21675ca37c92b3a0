import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues

/// A search over the key space, typed after `/`.
package struct KeySearch: Hashable, Sendable {
    package var cursor = ListCursor(holdsKey: true, facts: .search)
    /// The text that the results are for, or will be.
    package var text = ""
    /// The search starts after a pause in typing.
    var askAt: Moment?
    package var request: RequestID?
    private(set) var results: [KeySummary] = []
    /// For a search in values: the revisions that matched. `results` follows later changes, which may not match.
    private(set) var matchedRevisions: [Key: Revision] = [:]
    var scanned: Int64 = 0
    var isFinished = true
    package var failure: String?
    /// The last result that the user changed. The cursor goes there when the search ends.
    var written: Key?
    /// The pattern that ranks the results. nil: they are in the order of their keys.
    private var ranking: KeyPattern?
    private var testsValues = false
    var isReversed = false

    package static let limit = 1_000

    init() { cursor.startFilter() }

    /// The keyboard stays in the list.
    init(largestBelow prefix: Key) { cursor.paste(">" + Filter.word(prefix.bytes)) }

    /// The keys of a directory, the last one first. The keyboard stays in the list.
    init(lastBelow prefix: Key) {
        cursor.paste(Filter.word(prefix.bytes) + "*")
        isReversed = true
    }

    var isBySize: Bool { text.hasPrefix(">") }

    /// - Parameter request: nil if there is nothing to search for.
    package mutating func begin(_ request: RequestID?, _ pattern: KeyPattern? = nil) {
        self.request = request
        ranking = pattern?.kind == .words || pattern?.kind == .largest ? pattern : nil
        testsValues = pattern.map { $0.isInValues && !$0.filter.isEmpty } ?? false
        askAt = nil
        results = []
        matchedRevisions = [:]
        scanned = 0
        isFinished = request == nil
    }

    /// - Parameter keepsSelection: the cursor stays on its key. Otherwise it stays on its row.
    mutating func add(_ found: [KeySummary], keepsSelection: Bool) {
        if testsValues { for key in found { matchedRevisions[key.key] = key.modRevision } }
        guard let ranking, !found.isEmpty else {
            results += found.prefix(max(0, Self.limit - results.count))
            return
        }
        let selected = keepsSelection ? results.dropFirst(cursor.selection).first?.key : nil
        results += found
        rank(by: ranking)
        cursor.resize(to: results.count, selecting: results.firstIndex { $0.key == selected })
    }

    /// Filters the results in sight at once. The answer replaces them.
    mutating func narrow(to pattern: KeyPattern) { if pattern.kind == .words { rank(by: pattern) } }

    private mutating func rank(by pattern: KeyPattern) {
        let search = WordSearch(pattern)
        let ranked = results.compactMap { summary in
            let rank = pattern.kind == .largest ? summary.valueSizeBytes ?? 0 : search.rank(summary.key.bytes)
            return rank.map { (summary, rank: pattern.isReversed ? -$0 : $0) }
        }
        results = ranked.sorted { $0.rank > $1.rank }.prefix(Self.limit).map(\.0)
    }

    /// Follows changes of the results, so that the list does not show an old value.
    mutating func apply(_ changes: [KeyChange]) {
        let places = Dictionary(results.enumerated().map { ($0.element.key, $0.offset) }) { first, _ in first }
        for change in changes {
            guard let index = places[change.summary.key] else { continue }
            if results[index].modRevision < change.summary.modRevision { results[index] = change.summary }
        }
    }

    var filter: Filter { Filter(text, for: .search) }

    /// Plain words are ranked as in fzf, unless the search reads values. The session applies the other words.
    var pattern: KeyPattern {
        get throws {
            let filter = filter
            if let mistake = filter.mistake { throw mistake }
            var pattern = KeyPattern([], isInValues: filter.needsValues)
            pattern.isReversed = isReversed
            if let prefix = filter.sizePrefix { (pattern.bytes, pattern.kind, pattern.isInValues) = (prefix, .largest, true) }
            let plain = pattern.isInValues ? [] : filter.terms.filter(\.isPlain).map(\.word)
            pattern.filter = filter.terms.map(\.word).filter { !plain.contains($0) }.joined(separator: " ")
            guard !plain.isEmpty else { return pattern }
            pattern.kind = .words
            pattern.bytes = try KeyNotation.read(plain.joined(separator: " "), isPart: true)
            pattern.words = try plain.map { try KeyNotation.read($0, isPart: true) }
            return pattern
        }
    }
}
