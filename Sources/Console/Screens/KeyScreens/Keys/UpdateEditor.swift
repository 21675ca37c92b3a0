import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension KeysScreen {
    package mutating func openEditor(_ editor: EditorState) {
        state.editor = editor
        isEnlarged = false
    }

    var editorRows: Int { max(1, bodyRect.rows - 3) }

    mutating func settleEditor() {
        let now = now
        state.editor?.judge(at: now)
        guard let editor = state.editor else { return }
        let rows = editorRows
        let line = editor.text.cursor.line
        if editor.search != nil, !(editor.scroll..<editor.scroll + rows).contains(line) {
            // A match is shown with the lines around it.
            state.editor!.scroll = max(0, line - rows / 2)
            return
        }
        if line < editor.scroll { state.editor!.scroll = line }
        if line >= editor.scroll + rows { state.editor!.scroll = line - rows + 1 }
    }

    mutating func handleEditor(_ key: KeyPress) {
        if state.editor?.search != nil, handleSearch(key) { return }
        if let entry = Self.entries.entry(for: key, in: [.editor]), case .own(let own) = entry.verb, let verb = own.verb as? EditorVerb {
            if let reason = (entry.changes ? readOnlyReason : nil) ?? obstacle(to: entry.verb) { return say(reason, .warn) }
            return perform(verb)
        }
        switch key {
        case .control("c"): overlay = Confirmation(Quit()); return
        case .control("z"): ask(.suspend); return
        case .control("l"): ask(.redraw); return
        default: break
        }
        guard state.editor?.savingRequest == nil else { return }
        let rows = editorRows
        _ = state.editor!.handle(key, pageRows: rows)
    }

    /// Returns false for a key of the editor, which also ends the search.
    private mutating func handleSearch(_ key: KeyPress) -> Bool {
        let command = Self.entries.entry(for: key, in: [.editor])?.verb
        if key.code == .down || command == .own(OwnVerb(EditorVerb.find)) {
            state.editor?.changeSearch { $0.move(by: 1, in: $1) }
        } else if key.code == .up {
            state.editor?.changeSearch { $0.move(by: -1, in: $1) }
        } else if key.code == .enter || key.code == .escape {
            state.editor?.search = nil
        } else if command != nil && key != .control("u") || key.passesFilters {
            state.editor?.search = nil
            return false
        } else {
            state.editor?.changeSearch { $0.type(key, in: $1) }
        }
        return true
    }

    mutating func pasteIntoEditor(_ text: String) {
        if state.editor?.search != nil { return state.editor!.changeSearch { $0.paste(text, in: $1) } }
        guard let size = state.editor?.text.byteCount, size + text.utf8.count <= EditorState.sizeLimit else {
            return say("\(Format.bytes(text.utf8.count)) more is too much for this editor: not pasted, ^O opens $EDITOR", .warn)
        }
        if state.editor!.paste(text) { say("pasted as one JSON string, with \\n for each line end", .dim) }
    }

    private mutating func perform(_ verb: EditorVerb) {
        // In place, since a copy of the editor would make them copy the text.
        switch verb {
        case .undo: state.editor?.text.undo()
        case .redo: state.editor?.text.redo()
        case .find: state.editor?.beginSearch()
        case .clearValue:
            let start = state.editor?.clearValue() == true ? "^U brings the value back ·" : "this line has no value:"
            say(start + (state.editor?.text.isEmpty == true ? " type the new one" : " F8 clears all"), .dim)
        case .clearAll: state.editor?.text.replaceAll("")
        case .keepMine, .keepTheirs:
            guard state.editor?.conflicts.isEmpty == false else { return say("this text has no conflict", .dim) }
            state.editor?.decide(for: verb == .keepMine ? .mine : .theirs)
            console.toast = nil
        default: performOnWhole(verb)
        }
    }

    private mutating func performOnWhole(_ verb: EditorVerb) {
        guard let editor = state.editor else { return }
        switch verb {
        case .save: save()
        case .external: openExternal(editor)
        case .format:
            let text = editor.text.text
            do throws(JSON.Problem) {
                var formatted = try JSON.formatted(Array(text.utf8))
                // Only the blanks between members change. The line ends stay, and so does a missing one at the end.
                if editor.text.lines.count > 1, editor.text.lines.last == [] { formatted += "\n" }
                if editor.text.lineEnd == .crlf { formatted = formatted.replacing("\n", with: "\r\n") }
                if formatted == text { say("laid out already", .dim) } else { state.editor!.text.replaceAll(formatted) }
            } catch {
                say("not JSON: \(error.message), line \(text.utf8.prefix(error.offset).count { $0 == 0x0a } + 1)", .warn)
            }
        case .copyPath:
            let text = editor.text.utf8
            guard ValueDocument.looksLikeJSON(text), let path = JSONPath.of(offset: editor.text.cursorOffset, in: text) else { return say("only JSON has paths", .warn) }
            send(.copy(path))
        case .cancel:
            if editor.hasEdit { overlay = Confirmation(DiscardEdit()) } else { state.editor = nil }
        case .undo, .redo, .find, .clearValue, .clearAll, .keepMine, .keepTheirs: break
        }
    }

    private mutating func save() {
        guard let editor = state.editor else { return }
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
        state.external = ExternalEdit(request: request, key: editor.key, base: editor.base, content: content, fileExtension: kind)
        ask(.openEditor(request, content: content, fileExtension: kind, line: editor.format == .hex ? 1 : editor.text.cursor.line + 1))
    }

    mutating func receiveEditor(_ request: RequestID, _ content: [UInt8]?, _ message: String?) {
        guard let edit = state.external, edit.request == request else { return }
        state.external = nil
        guard let saved = content else { return say(message ?? "the editor was left without saving", .dim) }
        let content = EditedFile.value(before: edit.content, after: saved)
        if content == edit.content {
            let rest = saved == edit.content ? "" : " but for the end of the last line, which editors add"
            return say("unchanged\(rest): nothing written", .dim)
        }
        if mode == .readOnly { return say("read-only: the edit was not written", .warn) }
        if state.editor?.key == edit.key, state.editor!.load(content) { return }
        // The edit stays in the inline editor until it is written, so that a conflict does not lose it.
        state.editor = EditorState(key: edit.key, base: edit.base, externalContent: content)
        save()
    }

    mutating func take(_ merge: ValueMerge, over theirs: KeyValue) {
        state.editor?.take(merge, over: theirs)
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
