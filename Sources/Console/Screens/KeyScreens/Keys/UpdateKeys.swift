import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

extension KeysScreen {
    package mutating func enter() {
        state.watch.unseenBytes = 0
        state.wasOpened = true
        if state.watch.phase == .off {
            ask(.bookmarks(.list))
            reload()
        }
        schedulePreview()
    }

    /// Goes to a key, however far from here.
    package mutating func show(_ key: Key) {
        panel = .tree
        closeSearch()
        (state.reveal, state.lostAt) = (key, nil)
        refreshNames(in: state.browser.bounds(of: key))
    }

    /// Reads all names again, and watches all keys. The rows stay on the screen during the read.
    mutating func reload() {
        state.watch.narrowing = nil
        restartWatch()
        if state.past != nil { state.loader.retry() }
        state.retry.worked()
        rereadValues()
    }

    /// Shows the keys of another revision, or with nil the present ones.
    mutating func showKeys(of past: Past?) {
        let selected = selectedPath
        state.show(past)
        if state.showsTree { state.listing = .tree(formerSearch: nil) }
        state.pendingMarks = nil
        let index = state.loader.index
        state.browser.replaceIndex(with: index)
        (state.reveal, state.value, state.directory, state.watch.unseenBytes) = (selected, ValuePane(), nil, 0)
        if past == nil, state.watch.phase == .off { reload() } else { rereadValues() }
    }

    /// Makes the tree for another separator or other permissions, and returns to the selected key.
    mutating func replaceTree() {
        let (selected, separator) = (selectedPath, state.isFlat ? nil : state.separator)
        let tree = KeyTree(state.loader.index, separator: separator, tops: state.access.tops(separator: separator))
        state.browser = TreeBrowser(tree: tree)
        (state.reveal, state.directory) = (selected, nil)
    }

    private var selectedPath: Key? {
        let path = state.reveal ?? state.directory?.prefix ?? state.selectedKey ?? state.currentDirectory
        return path.bytes.isEmpty ? nil : path
    }

    private mutating func rereadValues() {
        let now = now
        (state.listed, state.history.key) = (ListedValues(), nil)
        state.directory?.readAgain(at: now)
        state.search?.askAt = now
        schedulePreview()
    }

    package func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = panels(in: body)
        return state.editor == nil ? [(.tree, layout.tree), (.value, layout.value), (.history, layout.history)] : []
    }

    /// Above a value are its version and its lease, with a blank row below them where there is room.
    package func listPart(of panel: Panel, _ inside: Rect) -> Rect {
        var part = inside
        if panel == .value { _ = part.takeTop(inside.rows >= 10 ? 2 : 1) }
        if panel == .tree, state.hasParentRow(in: inside) { _ = part.takeTop(1) }
        return part
    }

    /// Derives the rows from the index, and loads the names and values in sight.
    package mutating func settle() {
        fitLists()
        let index = state.loader.index
        state.browser.show(index)
        if let target = resolveReveal() { step(towards: target) }
        state.cursor.titleRows = state.tree.hasOneTop ? 1 : 0
        state.cursor.resize(to: state.tree.count)
        if state.isRereading { state.isRereading = !index.old(in: state.browser.sight.bounds).isEmpty }
        if let rows = state.comparison?.tree.rows.count { state.list.resize(to: rows) }
        settleSearch()
        settleMarks()
        let hasPartialRows = state.isListGrowing && state.list.count > 0 && state.search?.askAt == nil
        state.growingSince = hasPartialRows ? state.growingSince ?? now : nil
        settleDirectory()
        settleWatch()
        loadNames()
        // The newest version stays selected until the person moves in the list.
        state.history.list.cursor.isUnmarked = panel != .history && state.value.version == nil
        if state.value.key != state.selectedKey {
            state.value = ValuePane(key: state.selectedKey)
            (state.history, state.isValueOutdated) = (HistoryPane(), false)
            state.previewDue = state.selectedKey == nil ? nil : now.later(by: .milliseconds(KeysState.restMilliseconds))
        }
        // An action waits for this value, so the selection need not rest first.
        if console.typeAhead != nil, state.value.current == nil || state.isValueOutdated, state.previewDue != nil {
            loadPreview()
        }
        settleHistory()
        if let shown = state.value.version?.revision ?? state.value.current?.modRevision, state.history.versions.contains(where: { $0.revision == shown }) {
            state.value.former = state.history.version(before: shown)
        }
        state.value.showsSecrets = console.showsSecrets
        state.value.fit(columns: panels(in: bodyRect).value.content.columns)
        state.value.follow(listSearch: state.searchedValueText)
        settleListedValues()
        findAuthors(of: state.history.versions.dropFirst(state.history.list.top).prefix(60).map(\.revision))
        if overlay == nil, state.editor == nil, state.external == nil { console.hasOldDraft = false }
        if state.editor != nil { edit { $0.settle() } }
        fitOverlay()
    }

    private mutating func step(towards target: Key) {
        if lacksRight(toRead: target) { return refuseReveal(target) }
        // A directory above those that this user may read has no row.
        if let top = state.tree.tops.first(where: { $0 != target && $0.hasPrefix(target) }) {
            state.reveal = top
            return step(towards: top)
        }
        guard state.browser.step(towards: target, at: world.now) else { return }
        say("\(Format.fittedTail(Format.text(target), 40)) is not there", .dim)
        lookForDeleted(target)
    }

    package mutating func receive(_ all: [KeyChange]) {
        let (changes, tree) = (applyToIndex(all), state.preview?.tree ?? state.search?.tree ?? state.tree)
        if state.past == nil {
            state.changes.note(changes, in: tree, at: world.now)
            changeResults { $0.apply(changes) }
            followDeletions(in: changes)
        }
        if state.ownWrite?.revision ?? 0 <= state.watch.revision { state.ownWrite = nil }
        state.editor?.heard(changes)
        followChanges(inPreviews: changes)
        guard state.point == .now, let selected = state.value.key else { return }
        if let change = changes.last(where: { $0.summary.key == selected }) {
            if change.isDelete {
                state.value.content = .missing
                state.value.current = nil
            } else if state.value.current.map({ $0.summary.modRevision < change.summary.modRevision }) ?? true {
                schedulePreview()
            }
        }
    }

    private mutating func followDeletions(in changes: [KeyChange]) {
        guard state.comparison == nil else { return }
        // A list of deleted keys loses a key when it is written.
        let gone = Set(changes.filter { $0.isDelete != state.listsDeleted }.map(\.summary.key))
        guard !gone.isEmpty else { return }
        state.marks.removeAll(where: gone.contains)
        if state.search == nil, let key = state.value.key, gone.contains(key), !state.hasKey(key) { lostSelection() }
    }

    mutating func schedulePreview() {
        guard screen == .keys else { return }
        // Not postponed, so that a key that changes all the time is still read, ten times a second.
        if state.previewDue == nil { state.previewDue = now.later(by: .milliseconds(state.value.current == nil ? KeysState.restMilliseconds : 100)) }
    }

    mutating func loadPreview() {
        state.previewDue = nil
        guard let key = state.selectedKey, state.value.key == key else { return }
        if case .loading(_, let since) = state.value.content, now.since(since) < .seconds(15) {
            state.previewDue = now.later(by: .milliseconds(100))
            return
        }
        let request = newRequest()
        state.value.content = .loading(request, since: now)
        ask(.loadValue(request, key: key, at: state.point))
    }

    mutating func receiveValue(_ request: RequestID, _ key: Key, _ value: KeyValue?, _ failure: String?) {
        guard case .loading(request, let since) = state.value.content, state.value.key == key else { return }
        if state.previewDue == nil || value?.modRevision != state.value.current?.modRevision {
            state.isValueOutdated = false
        }
        state.value.wasSlow = now.since(since) > .milliseconds(500) && value?.value.count ?? 0 > 64 << 10
        if let failure {
            state.value.content = .failed(failure)
            state.retry.failed(at: now)
            return
        }
        guard let value else {
            state.value.content = .missing
            state.value.current = nil
            return
        }
        state.value.content = .loaded
        state.value.current = value
        // The revisions of another cluster mean nothing in this one.
        guard case .revision = state.point else { return }
        if state.comparison == nil {
            let preview = KeyPreview(value), now = now
            state.listed.learn(preview, at: now)
            state.directory?.receive([preview])
        }
        if state.point == .now { state.editor?.heard([KeyChange(summary: value.summary, isDelete: false)]) }
        refreshLease()
        refreshHistory()
    }

    /// Reads the lease of the selected key again before its sample runs out.
    mutating func refreshLease() {
        guard let id = state.value.current?.lease, id != 0, case .revision = state.point else { return }
        let known = leases.first { $0.id == id }
        let interval = known.map { $0.leftSeconds < 0 ? 60_000 : min(5_000, $0.halfLifeMilliseconds) } ?? 5_000
        let last = [known?.sampledAt, state.leaseAskedAt[id]].compactMap(\.self).max()
        guard last.map({ now.since($0).magnitude.milliseconds >= interval }) ?? true else { return }
        state.leaseAskedAt = [id: now]
        ask(.loadLease(id))
    }

    package mutating func perform(_ verb: Verb) {
        switch verb {
        case .left: left()
        case .right: right()
        case .open: open()
        case .reverse: reverse()
        case .refresh: if panel == .tree, state.comparison != nil { compareAgain() } else { reload() }
        case .own(let own):
            if let verb = own.verb as? KeysVerb { perform(verb) }
            if let verb = own.verb as? ReadingVerb { perform(verb) }
        default: break
        }
    }

    private mutating func perform(_ verb: KeysVerb) {
        switch verb {
        case .edit:
            if mode == .readOnly { say("read-only: look with Enter, nothing can be written", .warn); return }
            if let key = missingCell { return openEditor(EditorState(key: key, base: nil)) }
            guard let current = state.value.current else { return }
            if current.value.count > EditorState.inlineLimit {
                let limit = EditorState.inlineLimit >> 20
            return say("over \(limit) MiB: too large to edit here; v opens it in $EDITOR", .warn, keys: ["v"])
            }
            if let reason = objectObstacle { return say(reason, .warn) }
            openEditor(editorAtSelection(of: current))
        case .externalEdit:
            guard let current = state.value.current else { return }
            if let reason = objectObstacle { return say(reason, .warn) }
            let editor = editorAtSelection(of: current)
            edit { $0.openExternal(editor) }
        case .add:
            overlay = Form(NewKey(in: state.currentDirectory, separator: state.separator))
        case .rename, .duplicate:
            guard let selected = state.selected else { return }
            guard let row = selected.row else {
                return overlay = Form(NewNames(selected, keepsOld: verb == .duplicate, separator: state.separator))
            }
            overlay = Form(NewPlace(row, keepsOld: verb == .duplicate, separator: state.separator))
        case .delete: askDelete()
        case .undo: undo()
        case .redo: redo()
        case .mark: toggleMark()
        case .separator: nextSeparator()
        case .deleted: listDeleted()
        case .older where state.listsDeleted: readOlderDeletions()
        case .markAll: markAll()
        case .clearMarks: state.clearMarks()
        case .openAll: toggleAllDirectories()
        case .valueMode: state.value.changeMode()
        case .foldAll: state.value.toggleAllFolds()
        case .nextMatch, .previousMatch:
            let step = verb == .nextMatch ? 1 : -1
            if state.directory != nil {
                state.directory?.goToOddCell(by: step)
            } else {
                state.value.goToMatch(by: step)
            }
        case .flatList where state.search != nil: toggleResultTree()
        case .flatList:
            let selected = state.selectedKey
            state.isFlat.toggle()
            replaceTree()
            state.reveal = selected
            say(state.isFlat ? "flat list" : "tree on \(separatorText)", .dim)
        case .history:
            if state.selectedKey == nil { return say("a directory has no history: select a key", .warn) }
            panel = .history
        case .restoreVersion: restoreVersion()
        case .watch:
            guard let row = state.selectedRow else { return }
            let target: WatchTarget = row.isDirectory ? .prefix(row.path) : .key(row.path)
            open(WatchScreen.self) { $0.openWatch(target, from: nil) }
        case .export: askExport()
        case .load: askImport()
        case .oldReads: toggleOldReads()
        case .rights: if let row = state.selectedRow { open(AccessScreen.self) { $0.test(row.path) } }
        case .lease where !state.marks.isEmpty || state.selectedKey == nil:
            if let selected = state.selected { overlay = Form(LeaseForKeys(selected: selected)) }
        case .lease:
            guard let current = state.value.current else { return }
            overlay = Form(LeaseForKey(current, selected: others[LeasesScreen.self].selected))
        case .copyPart: askWhatToCopy()
        case .setValue: askForValue()
        case .past: askForPast()
        case .older: slide(-1)
        case .newer: slide(1)
        case .compare: askForComparison()
        case .bringBack: askToBringBack()
        case .beside: showSideBySide()
        case .together: editTogether()
        case .bookmarks: overlay = BookmarkList(here: state.selectedRow.flatMap { $0.isGap ? nil : $0.path }, bookmarks: state.bookmarks)
        case .copy: if let row = state.selectedRow { send(.copy(state.etcdctlLine(row, isInHistory: panel == .history))) }
        }
    }

    /// The key of the table's selected cell, if that directory does not have it.
    var missingCell: Key? {
        state.focusedTable != nil && state.selectedRow == nil ? state.directory?.selectedPath : nil
    }

    package mutating func moved(in panel: Panel) { if panel == .tree { (state.reveal, state.lostAt) = (nil, nil) } }

    private mutating func toggleDirectory() {
        guard let row = state.listedRow else { return }
        if let place = state.comparison?.cursor.selection {
            state.comparison?.tree.toggle(place)
        } else if state.search != nil {
            state.search?.toggle(row)
        } else {
            state.browser.toggle(row)
            guard !row.isOpen, state.isPartlyWatched else { return }
            refreshNames(in: row.bounds)
            state.isRereading = true
        }
    }

    private mutating func toggleAllDirectories() {
        if var comparison = state.comparison {
            let selected = comparison.selectedRow?.path ?? Key([])
            comparison.tree.toggleAll()
            comparison.cursor.resize(to: comparison.tree.rows.count)
            comparison.cursor.reveal(comparison.tree.rows.lastIndex { selected.hasPrefix($0.path) } ?? 0)
            state.comparison = comparison
        } else if state.search != nil {
            state.search?.toggleAll()
        } else {
            state.browser.toggleAll()
        }
    }

    private mutating func left() {
        if panel == .value, state.directory?.moveColumn(by: -1) == true { return }
        if panel != .tree {
            panel = .tree
        } else if case .directory(isExpanded: true, _)? = state.selectedRow?.kind {
            toggleDirectory()
        } else if let tree = state.search == nil ? state.tree : state.search?.tree, state.selectedRow != nil {
            let row = state.list.selection
            if let parent = state.comparison.map({ $0.tree.parent(of: row) }) ?? tree.parent(of: row) { state.list.reveal(parent) }
        }
    }

    private mutating func right() {
        if panel == .value { _ = state.directory?.moveColumn(by: 1) }
        guard panel == .tree, let row = state.selectedRow else { return }
        switch row.kind {
        case .directory(isExpanded: false, _): toggleDirectory()
        case .directory(isExpanded: true, _):
            state.list.move(by: 1)
            state.reveal = nil
        case .key: panel = .value
        case .gap: break
        }
    }

    private mutating func open() {
        if panel == .value { return openInPage() }
        if panel == .history {
            guard let version = state.historyVersion else { return }
            state.value.version = state.history.list.selection == 0 ? nil : version
            if version.version == 0 { say("deleted at rev \(Format.count(version.revision))", .dim) }
            return
        }
        guard panel == .tree, let row = state.selectedRow else { return }
        if state.search != nil, !state.listsDeleted, !row.isDirectory { return showResult(row.path) }
        switch row.kind {
        case .directory: toggleDirectory()
        case .key: panel = .value
        case .gap: retry()
        }
    }

    package mutating func filtered(_ panel: Panel) {
        if panel == .value {
            return state.directory == nil ? state.value.search() : state.directory!.goToFirstOddCell()
        }
        if let filter = state.comparison?.cursor.applied {
            guard state.comparison?.tree.show(filter) == true else { return }
            return filter.needsValues ? compareAgain() : state.list.select(0)
        }
        guard state.list.showsFilter else {
            if let written = state.search?.written { state.reveal = written }
            return closeSearch()
        }
        if state.search == nil {
            state.cursor.clearFilter()
            let separator = state.filtersTree ? state.separator : nil
            state.listing = .search(KeySearch())
            state.search?.show(asTreeOn: separator)
        }
        let now = now
        // They were meant for another list.
        if state.list.filter.text != state.search?.text { state.pendingMarks = nil }
        state.search?.followFilter(at: now)
    }

    package func filterFacts(of panel: Panel) -> Filter.Facts? {
        if panel == .value { return state.directory == nil ? nil : Filter.Facts() }
        return state.comparison == nil ? .search : .differences
    }

    /// The tree has one order, so its selected directory becomes a list.
    private mutating func reverse() {
        panel = .tree
        if state.comparison != nil {
            state.comparison?.tree.reverse()
        } else if let isReversed = state.search?.isReversed {
            if state.search?.show(asTreeOn: nil, isReversed: !isReversed) == false { runSearch() }
        } else {
            state.listing = .search(KeySearch(lastBelow: state.currentDirectory))
            filtered(.tree)
        }
        state.list.select(0)
    }

    package mutating func openEditor(_ editor: EditorState) {
        state.editor = editor
        isEnlarged = false
    }

    /// The editor's state is taken out meanwhile, so that its text is changed in place.
    mutating func edit(_ act: (inout KeyEditor) -> Void) {
        var place: Rect = bodyRect
        if editsInPlace {
            place = panels(in: bodyRect).value
            _ = place.takeTop(1)
        }
        var part: KeyEditor = KeyEditor(
            editor: state.editor.take(), external: state.external, place: place, world: world, console: console)
        act(&part)
        (state.editor, state.external) = (part.editor, part.external)
        console = part.console
    }

    private func editorAtSelection(of current: KeyValue) -> EditorState {
        EditorStart(state: state, body: bodyRect).editor(of: current)
    }

    package mutating func scroll(_ panel: Panel?, by rows: Int) {
        edit { $0.scroll(by: rows) }
    }
}
