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

    package var activeContexts: [Context] { state.editor == nil ? Self.contexts.filter { $0.panels.isEmpty || $0.panels.contains(panel) } + [.everywhere] : [.editor] }

    package func hint(of verb: Verb) -> String? {
        if verb == .open, panel == .value, state.directory != nil { return "open" }
        if verb == .own(OwnVerb(KeysVerb.valueMode)), state.directory == nil, state.value.offersBase64 { return "decode base64" }
        if verb == .own(OwnVerb(KeysVerb.setValue)), state.focusedTable != nil { return "set column" }
        if verb == .own(OwnVerb(KeysVerb.markAll)), state.search?.results.isEmpty == false { return "mark all" }
        if verb == .own(OwnVerb(KeysVerb.bringBack)), state.comparison?.from.isDirectory == true { return "copy" }
        if verb == .own(OwnVerb(KeysVerb.bringBack)), state.listsDeleted || pastObstacle != nil { return "restore" }
        return nil
    }

    package var keyboard: KeyboardUse {
        state.editor?.savingRequest != nil || textRequest != nil ? .waiting : state.editor == nil ? .commands : .text
    }

    package var keepsFilter: Bool { state.search != nil && panel != .tree && !state.page.showsFilter }

    package mutating func stepBack() -> Bool {
        if panel == .tree, case .tree(let search?) = state.listing {
            returnTo(search)
        } else if panel == .tree, case .comparison = state.listing {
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
    case separator, deleted, openAll

    /// It acts on `KeysState.selected`.
    var takesSelection: Bool { [.delete, .together, .export, .bringBack, .rename, .duplicate, .lease].contains(self) }
}

enum EditorVerb: ScreenVerb {
    case save, external, undo, redo, format, cancel
    case find, clearValue, keepMine, keepTheirs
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
