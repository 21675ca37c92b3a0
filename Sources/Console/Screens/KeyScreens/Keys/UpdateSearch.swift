import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// Starts and ends the search, and gives it its results.
extension KeysScreen {
    mutating func settleSearch() {
        guard let search = state.search else { return }
        let now = now
        // The watch must report each change after the search's revision.
        let awaitsWatch = state.watch.phase == .awaitingPage && state.fillsIndex && !state.loader.index.isComplete
        let isDue = search.askAt.map { $0 <= now || console.typeAhead != nil } ?? false
        if isDue, awaitsWatch {
            state.search?.askAt = now.advanced(byMilliseconds: KeysState.restMilliseconds)
        } else if isDue || search.isOutdated(by: state.loader, isFilling: state.fillsIndex) {
            runSearch()
        }
        state.search?.settle()
    }

    mutating func runSearch() {
        guard var search = state.search.take() else { return }
        let usesIndex = state.past != nil || state.isWhollyWatched || !hasLeader
        let id = newRequest()
        ask(
            search.start(
                id, state.loader, usesIndex: usesIndex, isFilling: state.fillsIndex, separator: state.separator))
        state.search = search
    }

    mutating func closeSearch() {
        if state.search?.request != nil { ask(.cancelSearch) }
        state.search = nil
    }

    mutating func receive(_ id: RequestID, _ news: SearchNews) {
        guard state.search?.request == id else { return }
        switch news {
        case .changed(let keys): changeResults { $0.apply(keys) }
        case .failed(let reason): state.search?.fail(reason)
        case .found(let matches, let scanned, let isFinished):
            // Better matches may still come. The cursor follows the best one until the user turns to a key.
            let isInUse = state.list.selection > 0 || panel != .tree || state.editor != nil || overlay != nil
            state.search?.show(matches, scanned: scanned, isFinished: isFinished, keepsSelection: isInUse)
        }
    }

    /// Notes when another client takes the selected key out of the list.
    mutating func changeResults(_ change: (inout KeySearch) -> Void) {
        guard var search = state.search.take() else { return }
        let selected = search.selectedRow?.summary?.key
        change(&search)
        let isOwn = state.ownWrite != nil || console.pending.contains { $0.request is WriteKeys }
        if let selected, search.results.rank(of: selected) == nil, !isOwn { search.lostAt = now }
        state.search = search
    }

    /// `s` in a search.
    mutating func toggleResultTree() {
        guard let search = state.search, let separator = state.separator else { return }
        guard !search.isBySize else { return say("a tree has no order by size", .warn) }
        state.filtersTree = search.tree == nil
        let shown = state.filtersTree ? separator : nil
        state.search?.showAsTree(on: shown)
        runSearch()
        say(state.filtersTree ? "matches as a tree" : "matches as a list", .dim)
    }

    /// A filtered tree hides keys of its directories, and these actions would include them.
    func filterObstacle(to verb: KeysVerb) -> String? {
        guard let search = state.search else { return nil }
        let takesMarks = [.delete, .together, .export, .bringBack].contains(verb)
        if takesMarks, !state.marks.isEmpty { return nil }
        guard takesMarks || [.rename, .duplicate, .edit, .externalEdit, .lease].contains(verb) else { return nil }
        if let lostAt = search.lostAt, (0..<500).contains(now - lostAt), !search.results.isEmpty {
            return "the selected key has just left the list, and this is the next one: press again"
        }
        let isDirectory = state.selectedRow?.isDirectory == true
        return isDirectory ? "the filter hides keys of this directory: a marks the matches, Esc shows all" : nil
    }
}
