import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues

/// A filter over the keys, typed after `/`. The session finds the matches, and changes then enter and leave them.
package struct KeySearch: Hashable, Sendable {
    package var cursor = ListCursor(holdsKey: true, facts: .search)
    /// The text that the results are for, or will be.
    package var text = ""
    /// The search starts after a pause in typing.
    var askAt: Moment?
    package private(set) var request: RequestID?
    private(set) var results = KeyMatches(limit: limit)
    /// The results as a tree. nil: they are a list.
    private(set) var tree: KeyTree?
    private(set) var scanned: Int64 = 0
    package private(set) var failure: String?
    /// The last key that the user changed. The cursor goes there when the search ends.
    var written: Key?
    /// The user has marked all matches. So the list has no fuzzy ones, and is as long as a tree.
    var wantsAll = false
    /// The matches that did not fit when the scan ended. It is complete only with `wantsAll`.
    private(set) var leftOutCount = 0
    /// The sizes of all matches when the scan ended.
    private var scannedBytes = 0
    /// For `is:del`. It applies to the next start only.
    var deletionDepth = DeletionDepth.usual
    private(set) var deletions: DeletionProgress?
    /// The results are deleted keys.
    private(set) var listsDeleted = false
    /// The last values of keys that were deleted up to this revision are gone.
    private var compacted = Revision.zero
    private(set) var isReversed = false
    /// The list was reversed without a new search, so the session still ranks in the other order.
    private var isFlipped = false
    /// The user has returned to these rows. They are usable while the search runs again.
    var isRevisited = false
    /// Without its index, which would keep old names in memory.
    private var running: SearchRequest?
    /// The changes since the scan began, which its reports may lack. nil: it has ended.
    private var changed: [Key: RankedKey]?
    /// The pages that the index had at that time.
    private var pageCount = 0
    /// The same search runs again, and its earlier results stay until it ends.
    private var isRepeat = false

    package static let limit = 1_000
    /// A tree has no best matches, and shows far more.
    static let treeLimit = 50_000
    private static let changedLimit = 100_000

    init() { cursor.startFilter() }

    /// The keys of a directory, the last one first. The keyboard stays in the list.
    init(lastBelow prefix: Key) {
        cursor.paste(Filter.text(selecting: prefix, isWhole: false) + "*")
        isReversed = true
    }

    /// The keyboard stays in the list.
    init(_ text: String) { cursor.paste(text) }

    /// nil unless the key is listed as deleted.
    func deletion(of key: Key) -> Revision? {
        listsDeleted ? results.rank(of: key).map { Revision(Int64(abs($0))) } : nil
    }

    var isBySize: Bool { text.hasPrefix(">") }

    /// The results are all matches, or the first of them.
    var isFinished: Bool { changed == nil && awaitedPrefix == nil }
    /// The index has yet to read names that begin with this.
    var awaitedPrefix: Key? { running.flatMap { $0.skipsGaps ? $0.prefix : nil } }
    var isRanked: Bool { running?.pattern.kind == .words }
    /// The sum of the matches' sizes. nil: the search has not read their values.
    var sizeBytes: Int? {
        guard running?.pattern.isInValues == true, !listsDeleted else { return nil }
        return results.isCut && isBySize ? scannedBytes : results.listedBytes
    }
    /// The results that the filter selects. A ranked list also has keys with only the letters of a word.
    var exactMatches: [Key] {
        let filter = isRanked ? filter : Filter()
        return results.map(\.key).filter { filter.passes(FilterRow(keys: [$0.bytes])) }
    }
    var hasFuzzyMatches: Bool { isRanked && exactMatches.count < results.count }
    var rowCount: Int { tree?.count ?? results.count }
    var selectedRow: KeyRow? { cursor.selection < rowCount ? self[cursor.selection] : nil }

    subscript(row: Int) -> KeyRow { tree?[row] ?? KeyRow(path: results[row].key, depth: 0, kind: .key(results[row])) }

    /// The index has more names by now, or most of a cut list has left it.
    func isOutdated(by loader: IndexLoader, isFilling: Bool) -> Bool {
        guard changed == nil, askAt == nil, running != nil else { return false }
        if awaitedPrefix != nil { return loader.pageCount != pageCount || !isFilling }
        return results.isCut && results.count < results.limit / 2
    }

    // MARK: Results

    /// - Parameter keepsSelection: the cursor stays on its key. Otherwise it goes to the first one.
    mutating func show(_ matches: KeyMatches, scanned: Int64, isFinished: Bool, keepsSelection: Bool) {
        guard let changed else { return }
        (self.scanned, leftOutCount) = (scanned, matches.overflowCount)
        scannedBytes = matches.listedBytes + matches.overflowBytes
        if isFinished { self.changed = nil } else if isRepeat { return }
        var matches = matches
        for key in changed.values.sorted(by: { $0.summary.key < $1.summary.key }) {
            matches.update(key.summary, rank: key.rank)
        }
        let selected = keepsSelection || isRevisited ? selectedRow?.path : nil
        results = matches
        tree?.replaceIndex(with: matches.index)
        let row = selected.flatMap { tree == nil ? matches.row(of: $0) : tree?.row(of: $0) }
        cursor.resize(to: rowCount, selecting: row ?? tree?.firstIndex { !$0.isDirectory })
    }

    /// - Parameter present: a key that was written again after its deletion is not listed.
    mutating func show(deleted keys: [RankedKey], _ progress: DeletionProgress, present: KeyIndex) {
        guard running != nil else { return }
        let staysAtTop = cursor.selection == 0 && !isFinished
        changed = nil
        apply(
            keys.map { key in
                let written = Int(present.keys[key.summary.key]?.modRevision.rawValue ?? 0)
                let rank = key.rank.flatMap { $0 < written || $0 <= compacted.rawValue ? nil : $0 }
                return RankedKey(key.summary, rank: rank.map { isReversed ? -$0 : $0 })
            })
        deletions = progress.compacted(at: compacted)
        changed = progress.isFinished ? nil : [:]
        leftOutCount = results.overflowCount
        if staysAtTop { cursor.select(0) }
    }

    /// Drops the deleted keys whose last values are compacted.
    /// - Returns: those keys.
    mutating func dropDeletions(compactedAt revision: Revision) -> [Key] {
        guard let progress = deletions, progress.oldest < revision else { return [] }
        compacted = revision
        deletions = progress.compacted(at: revision)
        let lost = results.filter { deletion(of: $0.key).map { $0 <= revision } == true }
        apply(lost.map { RankedKey($0, rank: nil) })
        return lost.map(\.key)
    }

    /// Takes the session's verdicts on changed values.
    mutating func apply(judged keys: [RankedKey]) {
        apply(keys.map { RankedKey($0.summary, rank: $0.rank.map { isFlipped ? -$0 : $0 }) })
    }

    mutating func fail(_ reason: String) {
        (failure, changed, running) = (reason, nil, nil)
        clear()
    }

    /// Tests the changes against a filter of names. The session does that for a filter of values.
    mutating func apply(_ changes: [KeyChange]) {
        if listsDeleted {
            let again = changes.map(\.summary).filter { key in
                key.version > 0 && deletion(of: key.key).map { $0 < key.modRevision } == true
            }
            return apply(again.map { RankedKey($0, rank: nil) })
        }
        let created = Set(changes.lazy.filter { $0.summary.version == 1 }.map(\.summary.key))
        guard let running, !running.pattern.isInValues,
            let matcher = try? KeyMatcher(running.pattern, below: running.prefix)
        else { return }
        apply(
            changes.compactMap { change in
                // A new value does not change the rank of a name.
                guard changed == nil, !change.isDelete, change.summary.version > 1, !created.contains(change.summary.key)
                else { return matcher.judge(change) }
                return results.rank(of: change.summary.key).map { RankedKey(change.summary, rank: $0) }
            })
    }

    private mutating func apply(_ keys: [RankedKey]) {
        guard running != nil else { return }
        let selected = selectedRow?.path
        for key in keys {
            changed?[key.summary.key] = key
            results.update(key.summary, rank: key.rank)
        }
        if tree == nil { cursor.resize(to: results.count, selecting: selected.flatMap(results.row)) }
        if changed?.count ?? 0 > Self.changedLimit { fail("too many keys have changed during the search: F5 repeats it") }
    }

    mutating func settle() {
        let index = results.index
        tree?.change(keeping: &cursor) { $0.show(index) }
        cursor.resize(to: rowCount)
    }

    /// - Parameter separator: nil shows a list.
    /// - Returns: false if the results do not suffice for that form, so that the search must run again.
    @discardableResult
    mutating func show(asTreeOn separator: UInt8?, isReversed: Bool = false) -> Bool {
        let selected = selectedRow?.path
        let flips = isReversed != exchange(&self.isReversed, with: isReversed)
        tree = separator.map { KeyTree(results.index, separator: $0, opensAll: true) }
        var wanted = try? pattern
        wanted?.isReversed = running?.pattern.isReversed ?? false
        let suffices = isFinished && askAt == nil && !results.isCut && wanted != nil && wanted == running?.pattern
        if suffices {
            let isRanked = isRanked || isBySize || listsDeleted
            results = results.rebuilt(limit: max(results.limit, limit), isReversed: flips, isRanked: isRanked)
            tree?.replaceIndex(with: results.index)
            running?.pattern.isReversed = isReversed
            isFlipped = isFlipped != flips
        }
        cursor.resize(to: rowCount)
        cursor.select(selected.flatMap { tree?.row(of: $0) ?? results.row(of: $0) } ?? 0)
        return suffices
    }

    mutating func toggleAll() {
        let selected = selectedRow?.path
        tree?.toggleAll()
        if let selected { tree?.reveal(selected, with: &cursor) }
    }

    private var limit: Int { tree == nil && !wantsAll ? Self.limit : Self.treeLimit }

    mutating func toggle(_ row: KeyRow) { tree?.change(keeping: &cursor) { $0.toggle(row) } }

    private mutating func clear() {
        results = KeyMatches(limit: listsDeleted ? Self.treeLimit : Self.limit)
        tree?.replaceIndex(with: results.index)
    }

    // MARK: The pattern

    var filter: Filter { Filter(text, for: .search) }

    /// Plain words are ranked as in fzf, unless the search reads values, fills a tree or is for marks.
    var pattern: KeyPattern {
        get throws {
            let filter = filter
            if let mistake = filter.mistake { throw mistake }
            var pattern = KeyPattern([], isInValues: filter.needsValues)
            pattern.isReversed = isReversed
            if let prefix = filter.sizePrefix { (pattern.bytes, pattern.kind, pattern.isInValues) = (prefix, .largest, true) }
            let isExact = pattern.isInValues || tree != nil || wantsAll || filter.listsDeleted
            let plain = isExact ? [] : filter.terms.filter(\.isPlain).map(\.word)
            pattern.filter = filter.terms.map(\.word).filter { !plain.contains($0) }.joined(separator: " ")
            guard !plain.isEmpty else { return pattern }
            pattern.kind = .words
            pattern.bytes = try KeyNotation.read(plain.joined(separator: " "), isPart: true)
            pattern.words = try plain.map { try KeyNotation.read($0, isPart: true) }
            return pattern
        }
    }

    /// Called after each key of the filter. A changed text is searched for after a pause.
    mutating func followFilter(at now: Moment) {
        guard cursor.filter.text != text else { return }
        (text, wantsAll, isRevisited) = (cursor.filter.text, false, false)
        askAt = now.later(by: .milliseconds(2 * KeysState.restMilliseconds))
        if isBySize || cursor.applied.listsDeleted && !listsDeleted { tree = nil }
        cursor.select(0)
    }

    /// - Returns: the command that searches for the text, or that ends the search if there is nothing to find.
    ///   nil: the session keeps the deletions that it has read, while the user completes a word.
    mutating func start(
        _ id: RequestID, _ loader: IndexLoader, usesIndex: Bool, isFilling: Bool, separator: UInt8?
    ) -> ClusterCommand? {
        var pattern = KeyPattern([])
        (failure, isRevisited) = (nil, false)
        isFlipped = false
        do {
            if let ambiguity = filter.ambiguity(separator: separator) { throw ambiguity }
            pattern = try self.pattern
        } catch {
            failure = "\(error)"
        }
        let listedDeleted = listsDeleted
        (listsDeleted, deletions) = (failure == nil && filter.listsDeleted, nil)
        let isEmpty = pattern.bytes.isEmpty && pattern.filter.isEmpty && pattern.kind != .largest && !listsDeleted
        let prefix = Key(pattern.kind == .largest ? pattern.bytes : filter.keyPrefix)
        var next = SearchRequest(prefix: prefix, pattern: pattern, limit: limit)
        next.countsAll = wantsAll
        next.deletions = listsDeleted ? exchange(&deletionDepth, with: .usual) : nil
        let readsIndex = usesIndex && !pattern.isInValues && !listsDeleted
        next.revision = loader.revision
        next.skipsGaps = readsIndex && isFilling && !loader.index.missing(in: KeyBounds(prefix: prefix)).isEmpty
        isRepeat = running.map { ($0.prefix, $0.pattern, $0.revision) == (prefix, pattern, next.revision) } ?? false
        // The index answers within a frame or two, so its list does not blink.
        if isEmpty || listsDeleted || listedDeleted || !isRepeat && !readsIndex { clear() }
        (askAt, scanned, pageCount) = (nil, 0, loader.pageCount)
        (request, running, changed) = isEmpty ? (nil, nil, nil) : (id, next, [:])
        if readsIndex || usesIndex && listsDeleted { next.index = loader.index }
        guard isEmpty else { return .search(id, next) }
        return filter.listsDeleted ? nil : .cancelSearch
    }
}
