import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Several keys as one text. It is changed in $EDITOR, a page shows the changes, and then it is written.
struct EditedKeys: Hashable, Sendable {
    /// The keys when the text was made.
    var base: [KeyValue]
    var text: [UInt8]
    /// Set while $EDITOR has the text.
    var request: RequestID?
    /// The text was saved in $EDITOR at least once.
    var isSaved = false
}

private struct ReadKeyText: Request {
    var keys: [Key]
    var folder: Key?

    let verb = "edit"
    func command(_ id: RequestID) -> Command { .cluster(.keyText(KeyTextCommand(id, .read(keys: keys, folder: folder)))) }

    func done(_ answer: Answer, in model: inout Model) {
        guard case .text(let text, let base)? = answer.result.keyText else { return }
        KeysScreen.act(in: &model) { $0.openEditor(EditedKeys(base: base, text: text)) }
    }
}

private struct CompareKeyText: Request {
    var edited: EditedKeys

    let verb = "compare"
    func command(_ id: RequestID) -> Command { .cluster(.keyText(KeyTextCommand(id, .compare(text: edited.text, base: edited.base)))) }

    func done(_ answer: Answer, in model: inout Model) {
        guard case .edits(let edits, let leftOut)? = answer.result.keyText else { return }
        if edits.isEmpty {
            model.say("nothing changed: nothing written" + (leftOut > 0 ? "; D deletes keys" : ""), .dim)
            return KeysScreen.act(in: &model) { $0.state.edited = nil }
        }
        show(EditedKeysPage(edits: edits, leftOut: leftOut, problem: nil), &model)
    }

    func failed(_ message: String, in model: inout Model) { show(EditedKeysPage(edits: [], leftOut: 0, problem: message), &model) }

    private func show(_ page: EditedKeysPage, _ model: inout Model) {
        // The text waits if something else has the keyboard by now.
        guard model.overlay == nil else { return model.say("the edited keys are not written: E shows them", .warn) }
        model.overlay = page
        KeysScreen.act(in: &model) { $0.fitOverlay() }
    }
}

struct WriteEditedKeys: Request, Question {
    var edits: [KeyEdit]

    let verb = "edit"
    func command(_ id: RequestID) -> Command { .cluster(.keyText(KeyTextCommand(id, .write(edits)))) }

    func done(_ answer: Answer, in model: inout Model) {
        if let reason = answer.detail {
            guard let written = answer.result.written else { return }
            model.say("\(Format.count(written.count)) of \(Format.plural(Int64(edits.count), "key")) written, then \(reason) · U undoes, E shows the rest", .warn)
            return KeysScreen.act(in: &model) { $0.wrote() }
        }
        model.say("\(Format.plural(Int64(edits.count), "key")) written\(answer.receipt) · U undoes")
        KeysScreen.act(in: &model) { screen in
            screen.state.edited = nil
            screen.state.marks = []
            screen.wrote()
        }
    }

    func failed(_ message: String, in model: inout Model) { model.say("edit failed: \(message) · E shows your text", .bad) }

    func text(_ model: Model) -> QuestionText {
        QuestionText("Write \(Format.plural(Int64(edits.count), "key"))?", note: [Span("ASK mode", .warn)], [[Span("U undoes it, unless another client writes them first.", .dim)]])
    }
}

/// The changes of the text, key by key, as a diff.
struct EditedKeysPage: Overlay {
    private struct Row: Hashable, Sendable {
        var spans: [Span]
        var isHead = false
    }

    var edits: [KeyEdit]
    var leftOut: Int
    /// Why the text cannot be read.
    var problem: String?
    private var rows: [Row] = []
    private var columns = 0
    private var page = ListCursor(isPage: true)

    /// Unchanged lines that are shown around a change.
    private static let contextLines = 2

    init(edits: [KeyEdit], leftOut: Int, problem: String?) {
        self.edits = edits
        self.leftOut = leftOut
        self.problem = problem
    }

    mutating func fit(columns: Int, rows count: Int) {
        page.fit(Rect(column: 0, row: 0, columns: columns, rows: max(1, count - 2)))
        guard columns != self.columns else { return }
        self.columns = columns
        rows = edits.flatMap { Self.rows(of: $0, columns: columns - 2) }
        page.resize(to: rows.count)
    }

    private static func rows(of edit: KeyEdit, columns: Int) -> [Row] {
        let kind: (String, Slot) = edit.old == nil ? ("+ ", .add) : ("~ ", .change)
        var head = [Span(kind.0, kind.1, .bold), Span(Format.text(edit.key), .text, .bold)]
        if edit.isOvertaken { head.append(Span(edit.old == nil ? "  deleted since: this creates it again" : "  changed since: this overwrites the change", .warn, .bold)) }
        var rows = [Row(spans: head, isHead: true)]
        guard let value = edit.value else { return rows }
        let lines = LineDiff.diff(edit.old.map { LineDiff.lines($0.value) } ?? [], LineDiff.lines(value))
        let changed = lines.indices.filter { !lines[$0].isSame }
        var next = 0, shown = -1
        for index in lines.indices {
            while next < changed.count, changed[next] + contextLines < index { next += 1 }
            guard next < changed.count, changed[next] - contextLines <= index else { continue }
            if shown >= 0, index > shown + 1 { rows.append(Row(spans: [Span("    ⋯", .faint)])) }
            shown = index
            let (sign, line, slot): (String, String, Slot) =
                switch lines[index] {
                case .same(let line): ("    ", line, .dim)
                case .removed(let line): ("  − ", line, .delete)
                case .added(let line): ("  + ", line, .add)
                }
            for (part, spans) in ValueDocument.wrapped(ValueText.spans(line.utf8, slot), max(8, columns - 4)).enumerated() {
                rows.append(Row(spans: [Span(part == 0 ? sign : "    ", slot)] + spans))
            }
        }
        if changed.isEmpty { rows.append(Row(spans: [Span("    only blanks differ", .dim)])) }
        return rows
    }

    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        switch key {
        case KeyPress(.escape), KeyPress("q"):
            model.overlay = Confirmation("Drop this edit?", [[Span("Nothing of it was written.", .text)]], form: self) { model in
                KeysScreen.act(in: &model) { $0.state.edited = nil }
            }
            return false
        case KeyPress("e"):
            KeysScreen.act(in: &model) { if let edited = $0.state.edited { $0.openEditor(edited) } }
            return false
        case KeyPress("y"), .control("s"):
            guard !edits.isEmpty else { return true }
            let write = WriteEditedKeys(edits: edits)
            if model.mode == .ask { model.overlay = Confirmation(write, proof: String(edits.count)) } else { model.send(write) }
            return false
        case KeyPress("n"), KeyPress("N"):
            let rows = rows
            page.jump(forward: key == KeyPress("n")) { rows[$0].isHead }
        default: page.move(key)
        }
        return true
    }

    func draw(_ canvas: inout Canvas, _ model: Model) {
        let body = model.bodyRect
        let added = edits.count { $0.old == nil }, changed = edits.count - added
        var facts: [Span] = []
        if changed > 0 { facts.append(Span("\(Format.count(changed)) changed ", .change)) }
        if added > 0 { facts.append(Span("\(Format.count(added)) added ", .add)) }
        if leftOut > 0 { facts.append(Span("\(Format.count(leftOut)) left out stay", .dim)) }
        var footer = [Span("e", .key, .bold), Span(" edit again  ", .faint), Span("Esc", .key, .bold), Span(" drop", .faint)]
        if problem == nil {
            footer = [Span("y", .key, .bold), Span(" write \(Format.plural(Int64(edits.count), "key"))  ", .text), Span("n", .key, .bold), Span(" next key  ", .faint)] + footer
        }
        canvas.fill(body)
        let inside = canvas.panel(body, isFocused: true, title: [Span("Nothing is written yet", .title, .bold)], right: facts, keys: footer)
        guard !inside.isEmpty else { return }
        if let problem {
            for (index, line) in Format.wrapped("This text cannot be read: \(problem)", max(10, inside.columns)).enumerated() where index < inside.rows {
                canvas.text(line, inside.column, inside.row + index, .ink(.bad))
            }
            return
        }
        canvas.list(Table(rows, [Column("", 10, rank: 0, isFlexible: true) { .spans($0.spans) }]), page, inside)
        canvas.scrollMark(body, offset: page.first(of: inside.rows), visible: inside.rows, total: rows.count, focused: true)
    }
}

extension KeysScreen {
    /// Opens the marked keys, or else the selected key or directory, as one text. A text that was not written comes first.
    mutating func editTogether() {
        if let edited = state.edited {
            if edited.request == nil { send(CompareKeyText(edited: edited)) }
            return
        }
        if !state.marks.isEmpty {
            send(ReadKeyText(keys: state.marks))
        } else if let row = state.selectedRow {
            send(row.isDirectory ? ReadKeyText(keys: [], folder: row.path) : ReadKeyText(keys: [row.path]))
        }
    }

    fileprivate mutating func openEditor(_ edited: EditedKeys) {
        let request = newRequest()
        state.edited = edited
        state.edited?.request = request
        ask(.openEditor(request, content: edited.text, fileExtension: "yaml"))
    }

    /// Returns false if this was not the editor of several keys.
    mutating func receiveEditedKeys(_ request: RequestID, _ content: [UInt8]?, _ message: String?) -> Bool {
        guard var edited = state.edited, edited.request == request else { return false }
        edited.request = nil
        if let content {
            edited.text = content
            edited.isSaved = true
        } else {
            say(message ?? "the editor was left without saving", .dim)
        }
        state.edited = edited.isSaved ? edited : nil
        if edited.isSaved { send(CompareKeyText(edited: edited)) }
        return true
    }
}
