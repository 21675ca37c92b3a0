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
        }
        state.list.move(by: 1)
    }

    /// Shift with an arrow marks the row that it leaves and the one that it reaches, except open directories.
    mutating func extendMarks(step: Int) {
        for move in [step, 0] where state.pendingMarks == nil {
            if let row = state.selectedRow, !row.isOpen, !row.isGap { mark(row) }
            state.list.move(by: move)
        }
    }

    private mutating func mark(_ row: KeyRow) {
        if let key = row.summary { return state.mark([key]) }
        if let comparison = state.comparison {
            return state.mark(
                comparison.tree.shown.filter { $0.key.hasPrefix(row.path) }.compactMap { $0.old ?? $0.new })
        }
        state.pendingMarks = .directory(row.path)
        settleMarks()
    }

    mutating func settleMarks() {
        switch state.pendingMarks {
        case .allMatches where !state.isListGrowing:
            state.pendingMarks = nil
            if state.search?.wantsAll == true, state.search?.failure == nil { markAll() }
        case .directory(let prefix):
            let (index, bounds) = (state.search?.results.index ?? state.loader.index, KeyBounds(prefix: prefix))
            if index.count(in: bounds) ?? 0 > Self.markLimit - state.marks.count {
                say("not marked: the limit is \(Format.count(Self.markLimit)) keys", .warn)
            } else if index.missing(in: bounds).isEmpty {
                state.mark(index.keys.positions(in: bounds).map { index.keys[$0] })
            } else if let failure = state.loader.failure {
                say("not marked: \(failure)", .warn)
            } else {
                return
            }
            state.pendingMarks = nil
        default: break
        }
    }

    /// Marks the results of a search, or the differences of a comparison.
    mutating func markAll() {
        if let search = state.search, search.results.isCut, !search.wantsAll, !search.listsDeleted, !search.isBySize {
            state.search?.wantsAll = true
            state.pendingMarks = .allMatches
            return runSearch()
        }
        var all = state.comparison?.tree.shown.map(\.key) ?? state.search?.results.map(\.key) ?? []
        // Marks of an earlier search would be written unseen.
        let (kept, hiddenCount) = (all.filter(state.isMarked), state.hiddenMarkCount)
        var remark = ""
        if let search = state.search { (all, remark) = search.toMark(of: all, isMarked: state.isMarked) }
        state.noteRevisions(of: state.search.map { Array($0.results) } ?? [])
        state.marks = Set(kept + all).sorted()
        state.unmarkedCount =
            state.comparison.map { max(0, Int($0.counts.sum) - Int($0.tree.listed)) } ?? state.search?.leftOutCount ?? 0
        if let leftOut = state.leftOutText { remark += " · " + leftOut }
        if hiddenCount > 0 { remark += " · \(Format.plural(Int64(hiddenCount), "hidden mark")) taken off" }
        say("\(Format.count(state.marks.count)) marked" + remark)
    }
}

extension KeysState {
    /// `6 marked keys`.
    var marksText: String { Format.plural(Int64(marks.count), "marked key") }

    var leftOutText: String? {
        unmarkedCount == 0 ? nil : "\(Format.count(unmarkedCount)) more did not fit in the list, and are left out"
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
