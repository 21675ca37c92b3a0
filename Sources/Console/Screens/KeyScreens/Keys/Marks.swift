import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Keys that are marked as soon as their names have been read.
enum PendingMarks: Hashable, Sendable {
    case allMatches
    case directory(Key)
}

/// Sets and removes marks. The mark of a directory is a mark on each key that the list has in it.
extension KeysScreen {
    private static let markLimit = KeySearch.treeLimit

    mutating func toggleMark() {
        guard let row = state.selectedRow, !row.isGap else { return }
        if state.hasMark(row) {
            state.marks.removeAll { row.isDirectory ? $0.hasPrefix(row.path) : $0 == row.path }
        } else {
            mark(row)
            // After a refusal, the next action must not reach the next row.
            guard state.hasMark(row) || state.pendingMarks != nil else { return }
        }
        state.list.move(by: 1)
    }

    private mutating func mark(_ row: KeyRow) {
        if let key = row.summary { return state.mark([key]) }
        state.pendingMarks = .directory(row.path)
        if state.showsTree { refreshNames(in: row.bounds) } else if state.hasStaleResults { runSearch() }
        settleMarks()
    }

    /// Marks the results of a search, or the differences of a comparison.
    mutating func markAll() {
        state.pendingMarks = .allMatches
        if let search = state.search {
            // The list loses its fuzzy matches. Otherwise one of them would be selected if no key is marked.
            let isCut = search.results.isCut && !search.listsDeleted && !search.isBySize
            if search.hasFuzzyMatches || isCut || state.hasStaleResults {
                state.search?.wantsAll = !search.isBySize
                runSearch()
            }
        }
        settleMarks()
    }

    /// Sets the pending marks once their names have been read.
    mutating func settleMarks() {
        guard let pending = state.pendingMarks, !state.isListGrowing else { return }
        if let failure = state.search?.failure ?? state.comparison?.failure {
            say("not marked: \(failure)", .warn)
        } else if case .directory(let prefix) = pending {
            guard markDirectory(prefix) else { return }
        } else {
            markListedKeys()
        }
        state.pendingMarks = nil
    }

    /// Returns false while names are missing.
    private mutating func markDirectory(_ prefix: Key) -> Bool {
        let index = state.loader.index
        let bounds = KeyBounds(prefix: prefix)
        let room = Self.markLimit - state.marks.count
        let limit = "the limit is \(Format.count(Self.markLimit)) keys"
        var refusal = state.obstacle(toListing: prefix)
        if state.showsTree, !index.missing(in: bounds).isEmpty {
            refusal = index.count(in: bounds) ?? 0 > room ? limit : state.loader.failure
            if refusal == nil { return false }
        }
        let keys = refusal == nil ? state.listedKeys(below: prefix) : []
        if let refusal = refusal ?? (keys.count > room && state.comparison == nil ? limit : nil) {
            say("not marked: \(refusal)", .warn)
        } else {
            state.mark(keys)
        }
        return true
    }

    private mutating func markListedKeys() {
        let keys = state.listedKeys(below: Key([]))
        let hiddenCount = state.hiddenMarkCount
        state.noteRevisions(of: keys)
        // Marks of an earlier search would be written unseen.
        state.marks = keys.map(\.key)
        state.unmarkedCount =
            state.comparison.map { max(0, Int($0.counts.sum) - Int($0.tree.listed)) } ?? state.search?.leftOutCount ?? 0
        var remarks = [SelectedKeys.text(leftOut: state.unmarkedCount)].compactMap(\.self)
        if hiddenCount > 0 { remarks.append("\(Format.plural(Int64(hiddenCount), "hidden mark")) taken off") }
        let none = state.search?.wantsAll == true ? "nothing marked: no key has these words" : "nothing marked"
        let count = keys.isEmpty ? none : "\(Format.count(keys.count)) marked"
        say(([count] + remarks).joined(separator: " · "), keys.isEmpty ? .warn : .ok)
    }
}

extension KeysState {
    /// No watch keeps the results of the search current.
    var hasStaleResults: Bool { search != nil && past == nil && !listsDeleted && !isWhollyWatched }

    mutating func clearMarks() {
        marks = []
        pendingMarks = nil
    }

    /// Whether the key, or any key of the directory, is marked.
    func hasMark(_ row: KeyRow) -> Bool {
        let next = marks.dropFirst(marks.partitioningIndex { $0 >= row.path }).first
        return row.isDirectory ? next?.hasPrefix(row.path) == true : next == row.path
    }

    fileprivate mutating func mark(_ keys: [KeySummary]) {
        noteRevisions(of: keys)
        marks = (marks + keys.map(\.key).filter { !isMarked($0) }).sorted()
    }

    /// Called before keys are marked.
    fileprivate mutating func noteRevisions(of keys: [KeySummary]) {
        if marks.isEmpty { markedRevisions = [:] }
        for key in keys where !isMarked(key.key) { markedRevisions[key.key] = key.modRevision }
    }

    func isMarked(_ key: Key) -> Bool { marks.dropFirst(marks.partitioningIndex { $0 >= key }).first == key }

    /// The number of marked keys that the search or the comparison does not list.
    var hiddenMarkCount: Int {
        guard !marks.isEmpty else { return 0 }
        let listed =
            comparison?.tree.shown.count { isMarked($0.key) }
            ?? search.map { search in marks.count { search.results.rank(of: $0) != nil } }
        return marks.count - (listed ?? marks.count)
    }
}
