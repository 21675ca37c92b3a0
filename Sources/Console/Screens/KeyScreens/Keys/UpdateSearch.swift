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
            state.search?.askAt = now.later(by: .milliseconds(KeysState.restMilliseconds))
        } else if isDue || search.isOutdated(by: state.loader, isFilling: state.fillsIndex) {
            runSearch()
        }
        if let revision = cluster.compactRevision, let lost = state.search?.dropDeletions(compactedAt: revision),
            !lost.isEmpty
        {
            state.marks.removeAll(where: Set(lost).contains)
            lostSelection()
        }
        state.search?.settle()
    }

    mutating func runSearch() {
        guard var search = state.search.take() else { return }
        let usesIndex = state.past != nil || state.isWhollyWatched || !hasLeader
        let (id, listedDeleted) = (newRequest(), search.listsDeleted)
        var command = search.start(
            id, state.loader, usesIndex: usesIndex, isFilling: state.fillsIndex, separator: state.separator)
        if search.listsDeleted, let reason = deletionsObstacle {
            search.fail(reason.description)
            command = .cancelSearch
        }
        if let command { ask(command) }
        // Marks of deleted keys and of present ones must not mix.
        if search.listsDeleted != listedDeleted { state.marks = [] }
        (state.search, state.lostAt) = (search, nil)
    }

    mutating func closeSearch() {
        if state.search != nil {
            ask(.cancelSearch)
            state.pendingMarks = nil
        }
        if state.listsDeleted { state.marks = [] }
        if state.comparison == nil { state.listing = .tree(formerSearch: nil) }
    }

    /// Goes to a key in the tree of all keys, from where Esc returns to the results.
    mutating func showResult(_ key: Key) {
        let search = if case .tree(let former) = state.listing { former } else { state.search }
        show(key)
        if state.showsTree { state.listing = .tree(formerSearch: search) }
    }

    mutating func returnTo(_ search: KeySearch) {
        state.listing = .search(search)
        state.reveal = nil
        runSearch()
        state.search?.isRevisited = true
    }

    mutating func receive(_ id: RequestID, _ news: SearchNews) {
        guard state.search?.request == id else { return }
        switch news {
        case .changed(let keys): changeResults { $0.apply(judged: keys) }
        case .deleted(let keys, let progress): receive(deleted: keys, progress)
        case .failed(let reason): state.search?.fail(reason)
        case .found(let matches, let scanned, let isFinished):
            // Better matches may still come. The cursor follows the best one until the user turns to a key.
            let isInUse = state.list.selection > 0 || panel != .tree || state.editor != nil || overlay != nil
            let selected = state.search?.isRevisited == true ? state.selectedKey : nil
            state.search?.show(matches, scanned: scanned, isFinished: isFinished, keepsSelection: isInUse)
            if let selected, state.selectedKey != selected { lostSelection() }
        }
    }

    /// Notes when another client takes the selected key out of the list.
    mutating func changeResults(_ change: (inout KeySearch) -> Void) {
        guard var search = state.search.take() else { return }
        let selected = search.selectedRow?.summary?.key
        change(&search)
        state.search = search
        if let selected, search.results.rank(of: selected) == nil, search.isFinished { lostSelection() }
    }

    mutating func lostSelection() {
        let isOwn = state.ownWrite != nil || console.pending.contains { $0.request is WriteKeys }
        if !isOwn, screen == .keys, state.reveal == nil { state.lostAt = world.now }
    }

    /// A key that is pressed just after the cursor has jumped was meant for the row before the jump.
    func lossObstacle(to verb: KeysVerb) -> Obstacle? {
        guard let lostAt = state.lostAt, (0..<700).contains(now.since(lostAt).milliseconds), actsOnRow(verb),
            state.list.count > 0
        else { return nil }
        return "the selected key has just left the list, and this is the next one: press again"
    }

    private func actsOnRow(_ verb: KeysVerb) -> Bool {
        verb.takesSelection ? state.marks.isEmpty : verb == .edit || verb == .externalEdit
    }

    /// `s` in a search.
    mutating func toggleResultTree() {
        guard let search = state.search, let separator = state.separator else { return }
        guard !search.isBySize else { return say("a tree has no order by size", .warn) }
        state.filtersTree = search.tree == nil
        let shown = state.filtersTree ? separator : nil
        if state.search?.show(asTreeOn: shown) == false { runSearch() }
        say(state.filtersTree ? "matches as a tree" : "matches as a list", .dim)
    }
}
