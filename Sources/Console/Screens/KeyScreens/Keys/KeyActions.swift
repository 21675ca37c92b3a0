import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

/// Turns the selection and the marks into the intents of writes.
extension KeysScreen {
    /// Called after a write of this console.
    /// - Parameter key: the cursor goes to it.
    mutating func wrote(_ set: ChangeSet, at revision: Revision?, goingTo key: Key?) {
        let now = now
        if !state.isWhollyWatched {
            // The tree would not show the write.
            let keys = set.edits.map(\.key)
            if let first = keys.min(), let last = keys.max() {
                state.present.invalidate(KeyBounds(start: first.bytes, end: last.bytes + [0]))
            }
            if let prefix = set.directory?.prefix { state.present.invalidate(KeyBounds(prefix: prefix)) }
            state.search?.askAt = now
            state.isRereading = true
        } else if let revision, revision > state.watch.revision {
            let until = now.later(by: Self.ownWriteTime)
            state.ownWrite = KeysState.OwnWrite(revision: revision, until: until)
        }
        state.lostAt = nil
        if state.comparison != nil { return compareAgain() }
        if state.past != nil { return schedulePreview() }
        state.isValueOutdated = set.edits.contains { $0.key == state.value.key }
        if let key, state.selectedKey != key, state.focusedTable == nil || state.directory?.selectedPath != key,
            screen == .keys, state.search == nil, !lacksRight(toRead: key)
        {
            state.reveal = key
        }
        if let key { state.search?.written = key }
        state.history.key = nil
        state.value.version = nil
        schedulePreview()
    }

    /// - Parameter typed: nil: the selected keys.
    package mutating func askDelete(_ typed: KeyChoice? = nil) {
        let selected = typed == nil ? state.selected : nil
        guard let choice = typed ?? selected?.keys else { return }
        var write = selected.map { KeyWrite(.delete(choice), of: $0) } ?? KeyWrite(.delete(choice))
        if let selected { write.listed = selected.listed }
        switch choice {
        case .folder(let prefix): write.proof = Self.lastPart(prefix, state.separator)
        case .keys(let keys): if mode == .ask, keys.count == 1 { write.proof = Self.lastPart(keys[0], state.separator) }
        }
        ask(toWrite: write, seeing: state.value.current.flatMap { choice == .keys([$0.path]) ? [$0] : nil })
    }

    /// The proof to type: the last part of a path, or the end of a long one.
    static func lastPart(_ path: Key, _ separator: UInt8?) -> String {
        var bytes = path.bytes[...]
        if let separator {
            while bytes.last == separator { bytes = bytes.dropLast() }
            if let cut = bytes.lastIndex(of: separator) { bytes = bytes[(cut + 1)...] }
        }
        let text = KeyNotation.write((bytes.isEmpty ? path.bytes[...] : bytes).suffix(200))
        return text.count <= 40 ? text : String(text.suffix(12))
    }

    /// Writes the selected version over the newest one that History lists. The value panel may have read a newer one.
    mutating func restoreVersion() {
        guard let key = state.history.key, let version = state.historyVersion, let newest = state.history.versions.first
        else { return }
        let seen = KeyValue(key: key.bytes, value: newest.value, modRevision: newest.revision, lease: newest.lease)
        write(KeyWrite(.put(key, version.value, over: newest.version == 0 ? nil : seen, lease: version.lease)))
    }

    mutating func askToBringBack() {
        guard let selected = state.selected else { return }
        let isDirectory = selected.row?.isDirectory == true
        var write: KeyWrite
        switch selected.source {
        case .lastVersions(let revisions):
            guard selected.hiddenCount == 0 else {
                return say("the filter hides marked keys: * clears the marks", .warn)
            }
            write = KeyWrite(.restore(revisions), of: selected)
        case .point(let point):
            // A key that is missing there is deleted only if the user has chosen that difference by itself.
            write = KeyWrite(
                .copy(selected.keys, from: point, removing: isDirectory ? [] : selected.absent), of: selected)
            if state.comparison != nil { write.listed = selected.listed }
            if isDirectory, state.comparison == nil || !selected.absent.isEmpty {
                write.note =
                    "New keys stay. To delete them too: Esc, \(state.comparison == nil ? "=, a, B" : "space, B")."
            }
        }
        ask(toWrite: write)
    }

    mutating func askImport() {
        overlay = Form(ImportForm(selected: state.selectedKey, in: state.currentDirectory, separator: state.separator))
    }

    mutating func askForValue() {
        if let table = state.focusedTable, let column = state.directory?.selectedColumn {
            let keys = table.rows.indices.map { table.key(row: $0, column) }
            let title = "Set \(Format.fittedTail(Format.text(column.name), 30)) in all \(Format.count(keys.count)) rows"
            overlay = Form(SharedValue(title: title, keys: keys, field: column.field))
        } else if let selected = state.selected, let keys = selected.names {
            let title = "Set the value of \(selected.title)"
            overlay = Form(SharedValue(title: title, keys: keys, field: nil, selected: selected))
        }
    }
}

/// The name of a new key. The editor opens next, for its value.
struct NewKey: FormContent {
    let title = "Add a key"
    let action = "opens the editor for its value"
    var key: FormField
    var fields: [FieldPath] { [\.key] }

    init(in directory: Key, separator: UInt8?) {
        let hint = (directory.bytes.isEmpty ? "" : "a path that begins with / replaces this one; ")
        key = .key("key", directory.bytes, hint: hint + "Tab completes", completion: separator.map { [$0] })
    }

    func submit(in model: inout Model) throws(Refusal) {
        let new = try key.key()
        let state = model.screens[KeysScreen.self]
        if let refusal = state.access.prefixRefusal(of: new) { throw key.refusal(refusal) }
        if state.isWhollyWatched, state.hasKey(new) {
            throw key.refusal("this key exists: Esc, then e edits it")
        }
        KeysScreen.act(in: &model) { $0.openEditor(EditorState(key: new, base: nil)) }
    }
}

/// One value for a column of the table, or for the marked keys.
private struct SharedValue: FormContent {
    let title: String
    let keys: [Key]
    let field: [String]?
    /// nil: the keys are a column.
    var selected: SelectedKeys?
    let action = "shows the changes"
    var value: FormField = {
        var field = FormField.text("value", ifEmpty: "empty")
        field.keepsLines = true
        return field
    }()
    var fields: [FieldPath] { [\.value] }

    func notes(_ model: Model) -> [[Span]] {
        field == nil ? [] : [[Span("The field keeps its JSON type. Quotes make a string.", .dim)]]
    }

    func submit(in model: inout Model) throws(Refusal) {
        let intent = KeyIntent.set(keys, field: field, to: value.text)
        var write = selected.map { KeyWrite(intent, of: $0) } ?? KeyWrite(intent)
        if let selected { write.listed = selected.listed }
        model.review(write)
    }
}
