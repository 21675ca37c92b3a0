import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Edits one value, here or in $EDITOR, and starts its write. It knows nothing else of the Keys view.
struct KeyEditor: ConsoleUser {
    var editor: EditorState?
    var external: ExternalEdit?
    /// The panel of the editor.
    let place: Rect
    let world: World
    var console: Console

    mutating func settle() {
        let now = now
        editor?.judge(at: now)
        guard let editor else { return }
        let rows = EditorView.rows(in: place)
        let wrap = LineWrap(editor.text.lines, columns: columns)
        let visible = wrap.rows(from: editor.scroll, count: rows)
        let cursor = editor.text.cursor
        guard !visible.contains(where: { $0.contains(cursor) }) else {
            self.editor?.scroll = visible[0].start
            return
        }
        // A match is shown with the rows around it.
        let above = editor.search != nil ? rows / 2 : cursor < visible[0].start ? 0 : rows - 1
        self.editor?.scroll = wrap.row(wrap.row(at: cursor), movedBy: -above).start
    }

    /// The width at which lines wrap.
    private var columns: Int { EditorView.columns(in: place, lineCount: editor?.text.lines.count ?? 1) }

    mutating func handle(_ key: KeyPress) {
        if editor?.search != nil, handleSearch(key) { return }
        if let entry = KeysScreen.entries.entry(for: key, in: [.editor]), case .own(let own) = entry.verb,
            let verb = own.verb as? EditorVerb
        {
            if entry.changes, let obstacle = readOnlyObstacle ?? editor?.saveObstacle { return refuse(obstacle) }
            return perform(verb)
        }
        switch key {
        case .control("c"): overlay = Confirmation(Quit()); return
        case .control("z"): ask(.suspend); return
        case .control("l"): ask(.redraw); return
        default: break
        }
        guard editor?.savingRequest == nil else { return }
        let rows = EditorView.rows(in: place)
        let columns = columns
        _ = editor?.handle(key, pageRows: rows, columns: columns)
    }

    /// Returns false for a key of the editor, which also ends the search.
    private mutating func handleSearch(_ key: KeyPress) -> Bool {
        let command = KeysScreen.entries.entry(for: key, in: [.editor])?.verb
        if key.code == .down || command == .own(OwnVerb(EditorVerb.find)) {
            editor?.changeSearch { $0.move(by: 1, in: $1) }
        } else if key.code == .up {
            editor?.changeSearch { $0.move(by: -1, in: $1) }
        } else if key.code == .enter || key.code == .escape {
            editor?.search = nil
        } else if command != nil && key != .control("u") || key.passesFilters {
            editor?.search = nil
            return false
        } else {
            editor?.changeSearch { $0.type(key, in: $1) }
        }
        return true
    }

    mutating func paste(_ text: String) {
        if editor?.search != nil { return editor?.changeSearch { $0.paste(text, in: $1) } ?? () }
        guard let size = editor?.text.byteCount, size + text.utf8.count <= EditorState.sizeLimit else {
            return say(
                "\(Format.bytes(text.utf8.count)) more is too much for this editor: not pasted, ^O opens $EDITOR", .warn
            )
        }
        if editor?.paste(text) == true { say("pasted as one JSON string, with \\n for each line end", .dim) }
    }

    mutating func scroll(by rows: Int) {
        let columns = columns
        editor?.search = nil
        editor?.text.move(rows: rows, columns: columns)
    }

    mutating func moveCursor(to place: TextEditor.Place) {
        editor?.search = nil
        editor?.text.place(at: place)
    }

    private mutating func perform(_ verb: EditorVerb) {
        // In place, since a copy of the editor would make them copy the text.
        switch verb {
        case .undo: editor?.text.undo()
        case .redo: editor?.text.redo()
        case .find: editor?.beginSearch()
        case .clearValue:
            let start = editor?.clearValue() == true ? "^U restores the value ·" : "this line has no value:"
            say(start + (editor?.text.isEmpty == true ? " type the new one" : " ^X again clears all"), .dim)
        case .keepMine, .keepTheirs:
            guard editor?.conflicts.isEmpty == false else { return say("this text has no conflict", .dim) }
            editor?.decide(for: verb == .keepMine ? .mine : .theirs)
            console.toast = nil
        default: performOnWhole(verb)
        }
    }

    private mutating func performOnWhole(_ verb: EditorVerb) {
        guard let editor else { return }
        switch verb {
        case .save: save()
        case .external: openExternal(editor)
        case .format:
            if let obstacle = editor.jsonObstacle { return refuse(obstacle) }
            let text = editor.text.text
            do throws(JSON.Problem) {
                var formatted = try JSON.formatted(Array(text.utf8))
                // Only the blanks between members change. The line ends stay, and so does a missing one at the end.
                if editor.text.lines.count > 1, editor.text.lines.last == [] { formatted += "\n" }
                if editor.text.lineEnd == .crlf { formatted = formatted.replacing("\n", with: "\r\n") }
                if formatted == text { say("already formatted", .dim) } else { self.editor?.text.replaceAll(formatted) }
            } catch {
                say(
                    "not JSON: \(error.message), line \(text.utf8.prefix(error.offset).count { $0 == 0x0a } + 1)", .warn
                )
            }
        case .cancel:
            if editor.hasEdit { overlay = Confirmation(DiscardEdit()) } else { self.editor = nil }
        case .undo, .redo, .find, .clearValue, .keepMine, .keepTheirs: break
        }
    }

    private mutating func save() {
        guard let editor else { return }
        guard let bytes = editor.bytes else { return say(editor.fault, .warn) }
        if bytes == editor.base?.value { return say("nothing changed: nothing written", .dim) }
        let edit = KeyWrite(.put(editor.key, bytes, over: editor.base), from: .editor)
        // If the key is known to have changed, the review must show that.
        if editor.change == nil { write(edit) } else { ask(toWrite: edit) }
    }

    mutating func openExternal(_ editor: EditorState) {
        guard let content = editor.externalContent else { return say(editor.fault, .warn) }
        let request = newRequest()
        let kind = editor.fileExtension
        external = ExternalEdit(
            request: request, key: editor.key, base: editor.base, content: content, fileExtension: kind)
        ask(
            .openEditor(
                request, content: content, fileExtension: kind,
                line: editor.format == .hex ? 1 : editor.text.cursor.line + 1))
    }

    mutating func receiveExternal(_ request: RequestID, _ content: [UInt8]?, _ message: String?) {
        guard let edit = external, edit.request == request else { return }
        external = nil
        guard let saved = content else { return say(message ?? "the editor was left without saving", .dim) }
        let content = EditedFile.value(before: edit.content, after: saved)
        if content == edit.content {
            let rest = saved == edit.content ? "" : " but for the end of the last line, which editors add"
            return say("unchanged\(rest): nothing written", .dim)
        }
        if mode == .readOnly { return say("read-only: the edit was not written", .warn) }
        if editor?.key == edit.key, editor?.load(content) == true { return }
        // The edit stays in the inline editor until it is written, so that a conflict does not lose it.
        editor = EditorState(key: edit.key, base: edit.base, externalContent: content)
        save()
    }

    mutating func take(_ merge: ValueMerge, over theirs: KeyValue) {
        editor?.take(merge, over: theirs)
        let next = merge.conflicts > 0 ? "decide each conflict, then" : "look it over,"
        say("merged: \(next) ^S writes on rev \(Format.count(theirs.modRevision))", .warn)
    }
}

extension EditorState {
    /// An editor with a text that was changed outside of it.
    init(key: Key, base: KeyValue?, externalContent: [UInt8]) {
        self.init(key: key, base: base)
        if !load(externalContent) { self = EditorState(key: key, base: base, value: externalContent) }
    }

    var saveObstacle: Obstacle? { savingRequest != nil ? "being written" : nil }

    fileprivate mutating func beginSearch() {
        search = EditorSearch(proposal: searched, in: text)
        changeSearch { _, _ in }
    }

    /// The cursor follows the match.
    fileprivate mutating func changeSearch(_ change: (inout EditorSearch, TextEditor) -> Void) {
        guard var changed = search else { return }
        change(&changed, text)
        if let found = changed.found { text.place(at: found.lowerBound) }
        (search, searched) = (changed, changed.field.text)
    }
}

struct ExternalEdit: Hashable, Sendable {
    var request: RequestID
    var key: Key
    var base: KeyValue?
    var content: [UInt8]
    var fileExtension: String
}
