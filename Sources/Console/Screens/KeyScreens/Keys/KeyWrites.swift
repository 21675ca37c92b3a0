import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension KeysScreen {
    /// - Parameter key: the cursor goes to it.
    mutating func wrote(_ key: Key? = nil) {
        // The value on the screen is read again after our own write, even if no watch follows the keys.
        if let key, state.selectedKey != key, state.focusedTable == nil || state.directory?.selectedPath != key,
            screen == .keys, state.search == nil, !lacksRight(toRead: key)
        {
            state.reveal = key
        }
        if let key, state.selectedKey == key { state.search?.written = key }
        state.history.key = nil
        state.value.version = nil
        schedulePreview()
    }
}

/// A write of the Keys screen. If another client changed the key, its value is read again.
private protocol KeyWrite: Request {}

extension KeyWrite {
    package func conflicted(with current: KeyValue?, in model: inout Model) {
        model.say(conflictText, .warn)
        KeysScreen.act(in: &model) { $0.schedulePreview() }
    }
}

extension QuestionText {
    /// The first keys, and the number of the others.
    package static func keys(_ keys: [Key], limit: Int = 1) -> [[Span]] {
        let more = keys.count > limit ? [[Span("… and \(Format.count(keys.count - limit)) more", .dim)]] : []
        return keys.prefix(limit).map { [Span(Format.fittedTail(Format.text($0), 66), .text, .bold)] } + more
    }

    package static func names(_ old: Key, _ new: Key) -> [[Span]] {
        [[Span("from  ", .dim), Span(Format.fittedTail(Format.text(old), 60), .text)], [Span("to    ", .dim), Span(Format.fittedTail(Format.text(new), 60), .text, .bold)]]
    }
}

struct PutKey: KeyWrite {
    var key: Key
    var value: [UInt8]
    var lease: LeaseID
    var expecting: Expectation
    var isFromEditor = false

    let verb = "put"
    func command(_ id: RequestID) -> Command { .cluster(.put(id, key: key, value: value, lease: lease, expecting: expecting)) }

    func done(_ answer: Answer, in model: inout Model) {
        model.say("put ok\(answer.receipt)")
        KeysScreen.act(in: &model) { screen in
            // Another key may be in the editor by now.
            if isFromEditor, screen.state.editor?.savingRequest == answer.result.request { screen.state.editor = nil }
            screen.wrote(key)
        }
    }

    func failed(_ message: String, in model: inout Model) {
        model.say("put failed: \(message)", .bad)
        settleEditor(in: &model, mayBeWritten: false)
    }

    func unanswered(_ reason: String, in model: inout Model) {
        guard isFromEditor else { return }
        KeysScreen.act(in: &model) { if $0.state.editor?.key == key { $0.state.editor?.mayBeWritten = true } }
    }

    func unknown(_ message: String, in model: inout Model) {
        model.say("put: \(Format.text(key)) may or may not be written: \(message)", .bad)
        settleEditor(in: &model, mayBeWritten: true)
        KeysScreen.act(in: &model) { $0.schedulePreview() }
    }

    /// The text can be changed and sent again.
    private func settleEditor(in model: inout Model, mayBeWritten: Bool) {
        guard isFromEditor else { return }
        KeysScreen.act(in: &model) {
            if $0.state.editor?.key == key { $0.state.editor?.sent(nil, mayBeWritten: mayBeWritten) }
        }
    }

    var conflictText: String { "\(Format.text(key)) was changed by another client: nothing was written" }

    func conflicted(with current: KeyValue?, in model: inout Model) {
        KeysScreen.act(in: &model) { screen in
            screen.schedulePreview()
            guard isFromEditor, screen.state.editor?.key == key else { return screen.say(conflictText, .warn) }
            screen.state.editor?.sent(nil)
            // A new key that another client created has no base: it is compared with the present value.
            let base = screen.state.editor?.base
            screen.overlay = ConflictPage(base: base?.value ?? [], mine: value, theirs: current)
            if base == nil { screen.say("\(Format.text(key)) exists by now: nothing was written", .warn) }
        }
    }
}

/// Deletes the selected or marked keys, each only if it has not changed since it was shown.
struct DeleteKeys: KeyWrite, Question {
    var list: [KeySummary]
    /// The selected key, not the marked ones.
    var isOne: Bool

    let verb = "delete"

    func command(_ id: RequestID) -> Command {
        guard isOne else { return .cluster(.deleteKeys(id, list)) }
        return .cluster(.delete(id, key: list[0].key, expecting: list[0].modRevision > 0 ? .modRevision(list[0].modRevision) : .none))
    }

    func done(_ answer: Answer, in model: inout Model) { Self.deleted(list, isOne: isOne, answer, &model) }

    var conflictText: String { isOne ? "\(Format.text(list[0].key)) was changed by another client: not deleted" : "delete refused: another client changed the keys" }

    func lackedSpace(in model: inout Model) {
        model.say("delete refused: the cluster has no space left", .bad)
        if model.overlay == nil { model.overlay = Confirmation(DeleteUnguarded(list: list, isOne: isOne)) }
    }

    fileprivate static func deleted(_ list: [KeySummary], isOne: Bool, _ answer: Answer, _ model: inout Model) {
        let count = answer.result.removedCount
        let detail = answer.detail.map { " · \($0)" } ?? ""
        if !isOne {
            model.say("deleted \(Format.count(count)) of \(Format.plural(Int64(list.count), "key"))\(answer.receipt)\(detail)")
        } else if count == 0 {
            model.say("nothing to delete: \(Format.text(list[0].key)) was gone", .warn)
        } else {
            model.say("delete ok\(answer.receipt)\(detail)")
        }
        KeysScreen.act(in: &model) { screen in
            if !isOne { screen.state.marks = [] }
            screen.wrote()
        }
    }

    func text(_ model: Model) -> QuestionText {
        guard isOne, let summary = list.first else {
            let lines = QuestionText.keys(list.map(\.key), limit: 8) + QuestionText.registryWarning(list.first?.key)
            return QuestionText("Delete \(Format.plural(Int64(list.count), "marked key"))?", note: [Span(model.lacksSpace ? "undo needs space first" : "U undoes", .dim)], lines)
        }
        var lines = QuestionText.keys([summary.key]) + [[Span("rev \(Format.count(summary.modRevision))  v\(summary.version)", .dim)]]
        if summary.lease != 0 { lines.append([Span("It is attached to lease \(Format.hex(summary.lease)); undo keeps that if the lease lives.", .dim)]) }
        let undo = model.lacksSpace ? [Span("Undo needs space first.", .warn)] : [Span("U", .key, .bold), Span(" undoes.", .dim)]
        lines += QuestionText.registryWarning(summary.key)
        lines.append([Span("Deleted only if it has not changed. ", .dim)] + undo)
        return QuestionText("Delete key?", lines)
    }
}

/// Without a transaction, for a cluster that has no space left for one. Each key is checked just before it is deleted.
struct DeleteUnguarded: Request, Question {
    var list: [KeySummary]
    var isOne: Bool

    let verb = "delete"
    func command(_ id: RequestID) -> Command { .cluster(.deleteUnguarded(id, list)) }
    func done(_ answer: Answer, in model: inout Model) { DeleteKeys.deleted(list, isOne: isOne, answer, &model) }

    func text(_ model: Model) -> QuestionText {
        let lines =
            QuestionText.keys(list.map(\.key), limit: 4) + [
                [Span("etcd has no space left and refuses deletes that check for changes.", .warn)],
                [Span("Checked just before deleting; a write in between is deleted, too.", .text)],
                [Span("Undo works only when there is space again.", .text)],
            ]
        return QuestionText("Delete all the same?", note: [Span("no space left", .warn)], lines)
    }
}

/// Deletes a directory. Its keys are counted while the question is on the screen, and the proof is accepted only then.
struct DeletePrefix: KeyWrite, Question {
    var prefix: Key
    /// The request that counts the keys.
    var request: RequestID
    var count: Int64?
    var leased: Int?
    var samples: [Key] = []
    var failure: String?

    static let undoLimit = 1_000

    let verb = "delete"
    func command(_ id: RequestID) -> Command { .cluster(.deletePrefix(id, prefix: prefix, undoLimit: Self.undoLimit)) }

    func done(_ answer: Answer, in model: inout Model) {
        let canUndo = answer.result.removedCount == 0 || model.console.undo.last?.reversal != nil
        let undo = !canUndo ? "too many to undo" : model.lacksSpace ? "undo needs space first" : "U undoes"
        model.say("deleted \(Format.plural(answer.result.removedCount, "key"))\(answer.receipt) · \(undo)")
        KeysScreen.act(in: &model) { $0.wrote() }
    }

    var waitsFor: String? { count == nil ? "wait for the count" : nil }

    func text(_ model: Model) -> QuestionText {
        var lines = QuestionText.keys([prefix]) + [[]]
        var undo = ""
        if let failure {
            lines.append([Span("cannot count: \(failure)", .bad)])
        } else if let count {
            let isSmall = count <= Self.undoLimit
            undo = model.lacksSpace ? "undo needs space first" : isSmall ? "U undoes" : "no undo"
            lines.append([Span(Format.plural(count, "key"), .bad, .bold), Span(model.cluster.revision.map { " at rev \(Format.count($0))" } ?? "", .dim)])
            if let leased, leased > 0 { lines.append([Span("\(Format.count(leased)) of them have leases: these are not restored by undo", .warn)]) }
            let covering = model.screens[WatchScreen.self].sessions.count { $0.target.bytes.hasPrefix(prefix) || prefix.hasPrefix($0.target.bytes) }
            if covering > 0 { lines.append([Span(covering == 1 ? "1 watch open here sees it" : "\(covering) watches open here see it", .dim)]) }
            if let first = samples.first { lines.append([Span("first: ", .dim), Span(Format.fittedTail(Format.text(first), 58), .text)]) }
            if !isSmall { lines.append([Span("more than 1,000: undo will not be possible", .warn)]) }
        } else {
            lines.append([Span("counting…", .dim)])
        }
        lines += QuestionText.registryWarning(prefix)
        return QuestionText("Delete everything below", note: [Span(undo, .dim)], lines + [[]])
    }
}

struct RenameKey: KeyWrite, Question {
    var old: KeyValue
    var name: Key

    let verb = "rename"
    func command(_ id: RequestID) -> Command {
        .cluster(.rename(id, from: old.path, to: name, value: old.value, lease: old.lease, modRevision: old.modRevision))
    }

    func done(_ answer: Answer, in model: inout Model) {
        model.say("rename ok\(answer.receipt)")
        KeysScreen.act(in: &model) { $0.wrote(name) }
    }

    var conflictText: String { "not renamed: the key changed, or \(Format.text(name)) exists" }

    func text(_ model: Model) -> QuestionText {
        QuestionText("Rename this key?", note: [Span("ASK mode", .warn)], QuestionText.names(old.path, name))
    }
}

extension KeysScreen {
    mutating func askDelete() {
        if !state.marks.isEmpty {
            let marked = state.marks.map { key -> KeySummary in
                if let index = state.tree.index(ofKey: key), case .key(let summary) = state.tree.rows[index].kind { return summary }
                if let found = state.search?.results.first(where: { $0.key == key }) { return found }
                return KeySummary(key: key, createRevision: 0, modRevision: 0, version: 0)
            }
            overlay = Confirmation(DeleteKeys(list: marked, isOne: false), proof: mode == .ask || marked.count > 50 ? String(marked.count) : nil)
            return
        }
        guard let row = state.selectedRow else { return }
        switch row.kind {
        case .directory:
            let request = newRequest()
            ask(.countPrefix(request, prefix: row.path, samples: 3))
            overlay = Confirmation(DeletePrefix(prefix: row.path, request: request), proof: Self.lastPart(row.path, state.separator))
        case .key(let summary):
            let shown = state.value.current?.summary.key == summary.key ? state.value.current!.summary : summary
            overlay = Confirmation(DeleteKeys(list: [shown], isOne: true), proof: mode == .ask ? Self.lastPart(summary.key, state.separator) : nil)
        case .gap: break
        }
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

    /// - Parameter shown: the newest revision that History listed. The value panel may have read a newer one.
    package mutating func restore(_ version: KeyVersion, over shown: Revision) {
        guard let current = state.value.current else { return }
        send(PutKey(key: current.path, value: version.value, lease: current.lease, expecting: .modRevision(shown)))
    }
}

/// The name of a new key. The editor opens next, for its value.
struct NewKey: FormContent {
    let title = "Add a key", action = "opens the editor for its value"
    var key: FormField
    var fields: [FieldPath] { [\.key] }

    init(in directory: Key, separator: UInt8?) {
        key = .key(
            "key", directory.bytes, hint: directory.bytes.isEmpty ? "Tab adds the separator" : "a path that begins with / replaces this one; Tab adds the separator",
            completion: separator.map { [$0] })
        key.directory = key.text
    }

    func submit(in model: inout Model) throws(Refusal) {
        let new = try key.key()
        if model.screens[KeysScreen.self].tree.index(ofKey: new) != nil { throw key.refusal("this key exists: Esc, then e edits it") }
        KeysScreen.act(in: &model) { $0.openEditor(EditorState(key: new, base: nil)) }
    }
}
