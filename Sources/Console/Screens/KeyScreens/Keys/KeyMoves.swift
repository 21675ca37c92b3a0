import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Renames all keys of a directory, or copies a key or a directory.
struct MoveKeys: Request, Question {
    var move: KeyMove
    var count: Int64?

    var verb: String { move.keepsOld ? "copy" : "rename" }
    func command(_ id: RequestID) -> Command { .cluster(.move(id, move)) }

    func done(_ answer: Answer, in model: inout Model) {
        model.say((answer.detail ?? "\(verb) ok") + answer.receipt)
        KeysScreen.act(in: &model) { $0.wrote(move.to) }
    }

    func text(_ model: Model) -> QuestionText {
        let what = move.isPrefix ? count.map { Format.plural($0, "key") } ?? "all keys below it" : "the key"
        var lines = QuestionText.names(move.from, move.to) + [[Span("\(what), with the leases. A key whose new name is taken stays as it is.", .text)]]
        if move.isPrefix { lines.append([Span("50 keys at a time, so other clients may see some keys under the old name and some under the new one.", .dim)]) }
        return QuestionText(move.keepsOld ? "Copy?" : "Rename the directory?", lines)
    }
}

struct NewPlace: FormContent {
    let from: Key
    /// The key to rename. nil: a directory or a copy.
    var key: KeyValue?
    var isPrefix = false
    var keepsOld = false
    var count: Int64?
    var to: FormField

    var title: String { keepsOld ? "Copy" : key == nil ? "Rename the directory" : "Rename" }
    var action: String { keepsOld ? "copies it" : "renames it" }
    var fields: [FieldPath] { [\.to] }

    init(_ key: KeyValue) {
        (from, self.key) = (key.path, key)
        to = .key("new name", key.key, hint: "one transaction; the lease stays; refused if the name is taken")
    }

    init(_ from: Key, isPrefix: Bool, keepsOld: Bool, count: Int64?, separator: UInt8?) {
        (self.from, self.isPrefix, self.keepsOld, self.count) = (from, isPrefix, keepsOld, count)
        let hint = isPrefix ? "the new beginning of its keys; Tab adds the separator" : "the name of the copy; refused if it is taken"
        to = .key("to", from.bytes, hint: hint, completion: separator.map { [$0] })
    }

    func submit(in model: inout Model) throws(Refusal) {
        var new = try to.key()
        // A directory's name without its separator would glue the names together.
        if isPrefix, let separator = model.screens[KeysScreen.self].separator, from.bytes.last == separator, new.bytes.last != separator { new.bytes.append(separator) }
        if new == from { throw to.refusal("this is its name now") }
        if let key {
            model.propose(RenameKey(old: key, name: new))
            return
        }
        if isPrefix, new.hasPrefix(from) || from.hasPrefix(new) { throw to.refusal("one of the two would be in the other: take another name") }
        model.overlay = Confirmation(MoveKeys(move: KeyMove(from: from, to: new, isPrefix: isPrefix, keepsOld: keepsOld), count: count))
    }
}

extension KeysScreen {
    mutating func askForPlace(keepsOld: Bool) {
        guard let row = state.selectedRow else { return }
        let count: Int64? = if case .directory(_, let count) = row.kind { count } else { nil }
        overlay = Form(NewPlace(row.path, isPrefix: row.isDirectory, keepsOld: keepsOld, count: count, separator: state.separator))
    }
}
