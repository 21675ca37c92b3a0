import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Routes keys and events between the parts of the Keys view, and sends their commands. The parts are `TreeBrowser`,
/// `KeySearch`, `KeyComparison`, `DirectoryPane`, `ValuePane` and `KeyEditor`. Each has a view that draws it.
package struct KeysScreen: Screen {
    package var state: KeysState
    package let world: World
    package let others: ScreenStates
    package var console: Console

    package init(state: KeysState, world: World, others: ScreenStates, console: Console) {
        self.state = state
        self.world = world
        self.others = others
        self.console = console
    }

    package static let id = ViewID.keys
    package static let panels: [Panel] = [.tree, .value, .history]
    package static let contexts: [Context] = [.tree, .value, .history, .keys]
    package static let lists: [Panel: PanelList<KeysScreen>] = [
        .tree: PanelList(\.state.list, head: 0, hasFilter: true, order: .sorted),
        .value: PanelList(\.state.page, head: 0, hasFilter: true),
        .history: PanelList(\.state.history.list.cursor, head: 0, order: .reversible),
    ]
    package static let initial = KeysState(separator: UInt8(ascii: "/"))

    package static let entries: [CatalogueEntry] = [
        CatalogueEntry(.open, "open-key", .tree, KeyPress(.enter), "open", rank: 10),
        CatalogueEntry(.open, "fold", .value, KeyPress(.enter), "fold", rank: 10),
        KeysVerb.row(.foldAll, "fold-all", .value, "z", "fold all", rank: 13),
        KeysVerb.row(.openAll, "open-all", .tree, "z", nil),
        KeysVerb.row(.nextMatch, "next-match", .value, "n", nil),
        KeysVerb.row(.previousMatch, "previous-match", .value, "N", nil),
        KeysVerb.row(.edit, "edit-key", .keys, "e", "edit", rank: 12),
        KeysVerb.row(.externalEdit, "edit-in-editor", .keys, "v", "$EDITOR", rank: 30),
        KeysVerb.row(.history, "history", .keys, "t", "history", rank: 26),
        KeysVerb.row(.watch, "watch-key", .keys, "w", "watch", rank: 21),
        KeysVerb.row(.valueMode, "value-mode", .keys, "m", "mode", rank: 40),
        ReadingVerb.uncoverRow(in: .keys),
        ReadingVerb.sizeRow,
        KeysVerb.row(.flatList, "flat-list", .keys, "s", "tree/flat", rank: 41),
        KeysVerb.row(.separator, "next-separator", .keys, ";", nil),
        KeysVerb.row(.copy, "copy-key", .keys, "y", "copy", rank: 42),
        KeysVerb.row(.export, "export-keys", .keys, "x", "export"),
        KeysVerb.row(.load, "import-keys", .keys, "I", nil, rank: 46),
        KeysVerb.row(.copyPart, "copy-part", .keys, "c", nil),
        KeysVerb.row(.rights, "who-may", .keys, "p", nil),
        KeysVerb.row(.oldReads, "read-old", .keys, "o", nil),
        KeysVerb.row(.mark, "mark", .tree, " ", "mark", rank: 44),
        KeysVerb.row(.markDown, "mark-down", .tree, KeyPress(.down, .shift), nil),
        KeysVerb.row(.markUp, "mark-up", .tree, KeyPress(.up, .shift), nil),
        KeysVerb.row(.markAll, "mark-all", .tree, "a", "mark all"),
        KeysVerb.row(.clearMarks, "clear-marks", .tree, "*", nil),
        KeysVerb.row(.past, "go-back", .keys, "b", "past", rank: 27),
        KeysVerb.row(.deleted, "deleted-keys", .keys, "i", nil),
        KeysVerb.row(.older, "older-keys", .keys, "[", nil),
        KeysVerb.row(.newer, "newer-keys", .keys, "]", nil),
        KeysVerb.row(.compare, "compare-keys", .keys, "=", "compare", rank: 28),
        KeysVerb.row(.beside, "side-by-side", .keys, "d", "diff", rank: 29),
        KeysVerb.row(.bookmarks, "bookmarks", .keys, "'", nil),
        KeysVerb.row(.together, "edit-together", .keys, "E", nil, rank: 46),
        KeysVerb.row(.setValue, "set-value", .keys, "S", "set", rank: 46),
        KeysVerb.row(.bringBack, "bring-back", .keys, "B", nil, rank: 46),
        KeysVerb.row(.add, "add-key", .keys, "A", "add", rank: 15),
        KeysVerb.row(.delete, "delete", .keys, "D", "delete", rank: 16),
        KeysVerb.row(.rename, "rename-key", .tree, "R", "rename", rank: 19),
        KeysVerb.row(.duplicate, "duplicate", .tree, "C", nil, rank: 47),
        KeysVerb.row(.rename, "rename-key", .value, "R", "rename", rank: 19),
        KeysVerb.row(.restoreVersion, "restore-version", .history, "R", "restore", rank: 20),
        CatalogueEntry(.open, "show-version", .history, KeyPress(.enter), "show", rank: 10),
        KeysVerb.row(.lease, "lease-of-key", .keys, "L", "TTL", rank: 45),
        KeysVerb.row(.undo, "undo", .keys, "U", "undo", rank: 18),
        KeysVerb.row(.redo, "redo", .keys, "O", nil),
        EditorVerb.row(.save, "editor-save", .editor, .control("s"), "save", rank: 1),
        EditorVerb.row(.external, "editor-external", .editor, .control("o"), "$EDITOR", rank: 6),
        EditorVerb.row(.clearValue, "editor-clear", .editor, .control("x"), "clear", rank: 3),
        EditorVerb.row(.clearAll, "editor-clear-all", .editor, KeyPress(.function(8)), "empty", rank: 7),
        CatalogueEntry(
            // Most terminals send ^/ as ^_.
            verb: .own(OwnVerb(EditorVerb.find)), name: "editor-find", context: .editor,
            keys: [.control("/"), .control("_"), KeyPress(.function(4))], hint: "find", rank: 4, changes: false),
        EditorVerb.row(.undo, "editor-undo", .editor, .control("u"), "undo", rank: 5),
        EditorVerb.row(.redo, "editor-redo", .editor, .control("r"), "redo", rank: 8),
        EditorVerb.row(.format, "editor-format", .editor, KeyPress(.function(2)), "format", rank: 9),
        EditorVerb.row(.copyPath, "editor-path", .editor, KeyPress(.function(3)), "path", rank: 10),
        EditorVerb.row(.keepMine, "editor-keep-mine", .editor, .control("y"), nil),
        EditorVerb.row(.keepTheirs, "editor-keep-theirs", .editor, .control("t"), nil),
        EditorVerb.row(.cancel, "editor-cancel", .editor, KeyPress(.escape), "cancel", rank: 2),
    ]

    package var activeContexts: [Context] { state.editor == nil ? Self.contexts.filter { $0.panels.isEmpty || $0.panels.contains(panel) } + [.everywhere] : [.editor] }

    package func obstacle(to verb: Verb) -> String? {
        guard case .own(let own) = verb else { return nil }
        if let verb = own.verb as? EditorVerb { return state.editor?.obstacle(to: verb) }
        return (own.verb as? KeysVerb).flatMap { obstacle(to: $0) }
    }

    package func hint(of verb: Verb) -> String? {
        if verb == .open, panel == .value, state.directory != nil { return "open" }
        if verb == .own(OwnVerb(KeysVerb.valueMode)), state.directory == nil, state.value.offersBase64 { return "decode base64" }
        if verb == .own(OwnVerb(KeysVerb.setValue)), state.focusedTable != nil { return "set column" }
        if verb == .own(OwnVerb(KeysVerb.markAll)), state.search?.results.isEmpty == false { return "mark all" }
        if verb == .own(OwnVerb(KeysVerb.bringBack)), state.listsDeleted || pastObstacle != nil { return "restore" }
        return pastObstacle != nil && obstacle(to: verb) == pastObstacle ? "" : nil
    }

    private func obstacle(to verb: KeysVerb) -> String? {
        let isNothing = state.selectedRow.map(\.isGap) ?? true
        if [
            .edit, .externalEdit, .add, .rename, .duplicate, .delete, .lease, .restoreVersion, .load, .together,
            .setValue,
        ].contains(verb), let pastObstacle {
            return pastObstacle
        }
        if awaited(by: .own(OwnVerb(verb))) != nil { return nil }
        if let reason = lossObstacle(to: verb) ?? obstacle(amongDeletedTo: verb) { return reason }
        switch verb {
        case .lease where !state.marks.isEmpty || state.selectedRow?.isDirectory == true, .rename, .delete:
            return state.selectionObstacle
        case .duplicate where state.marks.isEmpty && state.value.version != nil:
            return "this is an earlier version: Esc shows the present one"
        case .duplicate: return state.selectionObstacle
        case .export: return exportObstacle
        case .copyPart where !state.marks.isEmpty, .separator: return nil
        case .deleted: return deletionsObstacle
        case .bringBack where state.listsDeleted:
            return isNothing ? "no deleted key is listed" : state.selectionObstacle
        case .openAll:
            let isTree =
                state.comparison.map { !$0.tree.isFlat } ?? state.search.map { $0.tree != nil } ?? !state.isFlat
            return isTree ? nil : "this list has no directories"
        case .edit where missingCell != nil: return nil
        case .edit, .externalEdit, .lease: return state.editObstacle
        case .foldAll:
            return state.directory == nil && state.value.document.canFold ? nil : "only blocks of JSON and YAML fold"
        case .nextMatch, .previousMatch:
            if let directory = state.directory { return directory.oddCount == 0 ? "no value stands out here" : nil }
            return state.value.document.matches.isEmpty ? "no match: / searches this value" : nil
        case .setValue:
            let hasColumn = state.focusedTable != nil && state.directory?.selectedColumn != nil
            return hasColumn || !state.marks.isEmpty ? nil : "select a column of a table with Tab, or mark keys"
        case .markAll:
            if let failure = state.comparison?.failure ?? state.search?.failure { return "not complete: \(failure)" }
            if let mistake = state.comparison?.cursor.applied.mistake { return "not applied: \(mistake)" }
            return state.comparison == nil && state.search == nil ? "nothing to mark: / searches, = compares" : nil
        case .history:
            guard case .revision = state.point else { return "the other side's history is not available" }
            return state.selectedKey == nil ? "a directory has no history: select a key" : nil
        case .copy, .copyPart: return isNothing ? "select a key" : nil
        case .oldReads: return hasLeader && !state.isOld ? "not needed: the cluster has a leader" : nil
        case .valueMode: return state.value.current == nil ? "no value to show" : nil
        case .restoreVersion:
            guard let version = state.historyVersion else { return "no earlier version selected" }
            if state.history.list.selection == 0 { return "that is the current value" }
            return version.version == 0 ? "that is a deletion: D deletes" : state.history.list.obstacle(at: now)
        case .undo: return undoObstacle
        case .redo: return redoObstacle
        case .watch, .rights: return obstacle(toSeeing: verb == .watch ? .watch : .access) ?? (isNothing ? "select a key or a directory" : nil)
        case .mark, .markUp, .markDown: return isNothing ? "select a key or a directory" : nil
        case .bringBack:
            if state.past == nil, state.comparison == nil, panel == .history { return "R restores the selected version" }
            if state.past == nil, state.comparison == nil {
                return "nothing to restore: i lists deleted keys, b goes back"
            }
            return state.selectionObstacle
        case .older, .newer: return cluster.revision == nil ? "the revision is not known yet" : nil
        case .beside: return sideBySideObstacle
        case .together: return state.edited == nil ? state.selectionObstacle : nil
        case .add, .clearMarks, .flatList, .past, .compare, .load, .bookmarks: return nil
        }
    }

    package var keyboard: KeyboardUse {
        state.editor?.savingRequest != nil || textRequest != nil ? .waiting : state.editor == nil ? .commands : .text
    }

    package var keepsFilter: Bool { state.search != nil && panel != .tree && !state.page.showsFilter }

    package mutating func stepBack() -> Bool {
        if panel == .tree, state.formerSearch != nil {
            returnToResults()
        } else if panel == .tree, state.comparison != nil {
            endComparison()
        } else if panel == .tree, state.past != nil {
            returnToNow()
        } else if state.value.version != nil {
            state.value.version = nil
        } else if panel != .tree {
            panel = .tree
        } else {
            return false
        }
        return true
    }

    package mutating func type(_ key: KeyPress) -> Bool {
        if let textRequest, key.code == .escape {
            cancelText(textRequest)
            return true
        }
        guard state.editor != nil else { return false }
        edit { $0.handle(key) }
        return true
    }

    package mutating func paste(_ text: String) -> Bool {
        guard let editor = state.editor, editor.savingRequest == nil else { return false }
        edit { $0.paste(text) }
        return true
    }

    package static func hears(_ event: DataEvent) -> Bool {
        switch event {
        case .names, .preview, .value, .decoded, .history, .search, .keysBehind, .changes, .following, .access,
            .keysStale, .editorClosed, .past, .differences, .bookmarks, .separator, .newHistory:
            true
        default: false
        }
    }

    package mutating func hear(_ event: DataEvent) {
        switch event {
        case .names(let id, let response): receive(id, response)
        case .preview(let news): receive(news)
        case .value(let request, let key, let value, let failure):
            if var pair = overlay as? SideBySide, pair.receive(request, value, failure) { overlay = pair } else { receiveValue(request, key, value, failure) }
        case .decoded(let decoded): receive(decoded)
        case .history(let request, let key, let versions, let isComplete, let compactRevision, let failure):
            if state.deletedRequest == request { return receiveDeleted(key, versions) }
            guard state.history.request == request else { return }
            state.history.receive(
                versions, of: key, isComplete: isComplete, compactRevision: compactRevision, failure: failure,
                at: world.now)
            refreshHistory()
        case .search(let id, let news): receive(id, news)
        case .past(.kept(let revision)): state.keptFrom = revision
        case .bookmarks(let keys): state.bookmarks = keys
        case .separator(let byte): if !state.isSeparatorChosen { divide(at: byte) }
        case .differences(let request, let news): state.comparison?.receive(request, news)
        case .changes(let changes, _): receive(changes)
        case .following(let following): state.following = following
        case .access(let access): receive(access)
        case .newHistory: forgetHistory()
        case .keysStale: if state.watch.phase != .off { reload() }
        case .keysBehind: watchIsBehind()
        case .editorClosed(let request, let content, let message):
            if !receiveEditedKeys(request, content, message) { edit { $0.receiveExternal(request, content, message) } }
        default: break
        }
    }

    package mutating func advance() {
        if let due = state.previewDue, due <= now { loadPreview() }
        if let due = state.ownWrite?.until, due <= now { state.ownWrite = nil }
        if let due = state.retry.due, due <= now { retry() }
        refreshLease()
    }

    package var due: Moment? {
        let times = [
            state.previewDue, state.search?.askAt, state.editor?.judgeAt, state.listed.due, state.directory?.due,
            state.ownWrite?.until, state.watch.narrowing?.due,
        ]
        return times.compactMap(\.self).min()
    }

    /// The clock was set back. Reads that wait for the old time are due now.
    package mutating func clockWasSet(to time: Moment) {
        if state.previewDue != nil { state.previewDue = time }
        if state.search?.askAt != nil { state.search!.askAt = time }
        state.retry.clockWasSet(to: time)
        state.listed = ListedValues()
        state.directory?.readAgain(at: time)
        state.watch.narrowing?.since = time
        state.watch.narrowing?.due = nil
        state.ownWrite = nil
    }
}

enum KeysVerb: ScreenVerb {
    case add, edit, externalEdit, delete, rename, undo, redo
    case mark, markAll, setValue, clearMarks, valueMode, flatList, history, watch, copy, restoreVersion, oldReads,
        lease, rights
    case past, older, newer, compare, bringBack, copyPart, export, load, duplicate
    case beside, together, bookmarks, foldAll, nextMatch, previousMatch
    case markUp, markDown, separator, deleted, openAll

    /// It acts on `KeysState.selected`.
    var takesSelection: Bool { [.delete, .together, .export, .bringBack, .rename, .duplicate, .lease].contains(self) }
}

enum EditorVerb: ScreenVerb {
    case save, external, undo, redo, format, copyPath, cancel
    case find, clearValue, clearAll, keepMine, keepTheirs
}

extension Panel {
    package static let tree = Panel("tree")
    package static let value = Panel("value")
    package static let history = Panel("history")
}

extension Context {
    package static let keys = Context(screen: .keys)
    package static let tree = Context(screen: .keys, panels: [.tree])
    package static let value = Context(screen: .keys, panels: [.value])
    package static let history = Context(screen: .keys, panels: [.history])
    package static let editor = Context(screen: .keys, mode: "editor")
}
