import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The new name for a rename or a copy of a key or a directory.
struct NewPlace: FormContent {
    let from: Key
    let isDirectory: Bool
    let keepsOld: Bool
    var to: FormField

    var title: String { keepsOld ? "Copy" : isDirectory ? "Rename the directory" : "Rename" }
    var action: String { keepsOld || isDirectory ? "shows the changes" : "renames it" }
    var fields: [FieldPath] { [\.to] }

    init(_ row: KeyRow, keepsOld: Bool, separator: UInt8?) {
        (from, isDirectory, self.keepsOld) = (row.path, row.isDirectory, keepsOld)
        let hint =
            isDirectory
            ? "the new beginning of its keys; Tab completes" : "the lease stays; asks if the name is taken"
        let label = keepsOld || isDirectory ? "to" : "new name"
        to = .key(label, from.bytes, hint: hint, completion: separator.map { [$0] })
    }

    func submit(in model: inout Model) throws(Refusal) {
        let state = model.screens[KeysScreen.self]
        var new = try to.key()
        // A directory's name without its separator would glue the names together.
        if isDirectory, let separator = state.separator, from.bytes.last == separator, new.bytes.last != separator {
            new.bytes.append(separator)
        }
        if new == from { throw to.refusal("this is its name now") }
        if isDirectory, new.hasPrefix(from) || from.hasPrefix(new) {
            throw to.refusal("one of the two would be in the other: take another name")
        }
        let write = KeyWrite(.move(isDirectory ? .folder(from) : .keys([from]), to: new, keepsOld: keepsOld))
        guard !keepsOld, !isDirectory, let current = state.value.current, current.path == from else {
            return model.review(write)
        }
        model.start(write, seeing: [current])
    }
}
