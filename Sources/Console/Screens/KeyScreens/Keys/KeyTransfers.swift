import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Compares a file with the cluster. A question follows before anything is written.
struct CompareFile: Request {
    var path: String

    let verb = "read"
    func command(_ id: RequestID) -> Command { .cluster(.transfer(TransferCommand(id, .compare(path: path)))) }

    func done(_ answer: Answer, in model: inout Model) {
        guard let preview = answer.result.preview else { return }
        if preview.writes == 0 { return model.say("nothing to import: \(preview.same == 0 ? "the file has no keys" : "all \(Format.count(preview.same)) keys are there already")") }
        // The file waits if something else has the keyboard by now.
        guard model.overlay == nil else { return model.say("\(path) is read: press I again to import it", .warn) }
        let needsProof = preview.changed > 0 && (model.mode == .ask || preview.writes > 50)
        model.overlay = Confirmation(ImportKeys(path: path, preview: preview), proof: needsProof ? String(preview.writes) : nil)
    }

    func failed(_ message: String, in model: inout Model) { model.say("not imported: \(message)", .bad) }
}

struct ImportKeys: Request, Question {
    var path: String
    var preview: TransferPreview

    let verb = "import"
    func command(_ id: RequestID) -> Command { .cluster(.transfer(TransferCommand(id, .load(path: path)))) }

    func done(_ answer: Answer, in model: inout Model) {
        model.say((answer.detail ?? "imported") + answer.receipt)
        KeysScreen.act(in: &model) { screen in
            screen.wrote()
            if screen.state.following != .live { screen.reload() }
        }
    }

    func text(_ model: Model) -> QuestionText {
        var lines = [[Span(Format.fittedTail(path, 66), .text, .bold)], []]
        if preview.added > 0 { lines.append([Span("\(Format.plural(Int64(preview.added), "key")) will be added", .text)]) }
        if preview.changed > 0 { lines.append([Span("\(Format.plural(Int64(preview.changed), "key")) will be changed; U does not undo this", .warn)]) }
        if preview.same > 0 { lines.append([Span("\(Format.count(preview.same)) have their value already", .dim)]) }
        for key in preview.examples { lines.append([Span("  " + Format.fittedTail(Format.text(key), 64), .dim)]) }
        if preview.writes > preview.examples.count { lines.append([Span("  …", .dim)]) }
        if preview.unleased > 0 { lines.append([Span("\(Format.plural(Int64(preview.unleased), "key")) had a lease, and will stay without one", .warn)]) }
        lines += preview.notes.prefix(3).map { [Span($0, .warn)] }
        return QuestionText("Import these keys?", note: preview.changed > 0 ? [Span("no undo", .warn)] : [], lines)
    }
}

extension KeysScreen {
    /// Only one file is read or written at a time. The same key stops it.
    private mutating func stopsTransfer() -> Bool {
        guard console.pending.contains(where: { ["export", "read", "import"].contains($0.request.verb) }) else { return false }
        send(Errand("stop", receipt: "stopping", .warn) { .transfer(TransferCommand($0, .stop)) })
        return true
    }

    mutating func askExport() {
        if stopsTransfer() { return }
        let keys: [Key], folders: [Key], what: String
        var name = "keys"
        if !state.marks.isEmpty {
            (keys, folders, what) = (state.marks.sorted(), [], Format.plural(Int64(state.marks.count), "marked key"))
        } else {
            guard let row = state.selectedRow, !row.isGap else { return say("select a key or a directory", .warn) }
            (keys, folders, what) = (row.isDirectory ? [] : [row.path], row.isDirectory ? [row.path] : [], Format.fittedTail(Format.text(row.path), 50))
            let last = Self.lastPart(row.path, state.separator).filter { $0.isLetter || $0.isNumber || "-_.".contains($0) }
            if !last.isEmpty, !last.hasPrefix(".") { name = String(last.prefix(40)) }
        }
        let hint = "A new file: .jsonl has everything, .yaml is for reading, .sh has etcdctl lines; NAME/ is a folder with a file for each value."
        overlay = Form(file: "~/\(name).jsonl", title: "Export \(what)", hint: hint) { model, path in
            model.send(Errand("export", receipt: "exported") { .transfer(TransferCommand($0, .export(keys: keys, folders: folders, path: path))) })
        }
    }

    mutating func askImport() {
        if stopsTransfer() { return }
        overlay = Form(
            file: "~/", title: "Import keys from a file", hint: "A file from x, quarterdeck dump, or etcdctl get --prefix -w json. You see the changes before they are written.",
            action: "reads it"
        ) { model, path in
            model.send(CompareFile(path: path))
        }
    }
}
