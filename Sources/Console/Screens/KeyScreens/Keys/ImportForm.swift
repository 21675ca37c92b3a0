import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// Asks for a file of keys, or of one value. The review shows its changes before anything is written.
struct ImportForm: FormContent {
    let title: String = "Import keys from a file"
    let action: String = "reads it"
    var file: FormField = .file(
        "file", "",
        hint: "A dump, a YAML or JSON map, or etcdctl get -w json. For any other file, set content to one value. "
            + "You see the changes first.")
    var nested: FormField = .choice(
        "nested",
        [
            .init("no", "A value that is an object or a list stops the import."),
            .init("keys", "Each value inside an object or a list gets a key, such as /app/db/port."),
            .init("value", "An object or a list is stored as one value."),
        ])
    var content: FormField = .choice(
        "content",
        [
            .init("keys", "The file has the names of keys, and their values."),
            .init("one value", "The whole file becomes the value of the key below, byte for byte."),
        ])
    var key: FormField
    /// A large file takes longer. The last row shows that it is under way.
    let patience: Int64? = 1_000
    /// The proposed directory, which still lacks the name of a key. nil: a key is proposed.
    private let directory: Key?

    init(selected: Key?, in directory: Key, separator: UInt8?) {
        self.directory = selected == nil ? directory : nil
        let hint = "The key that gets the value. It may be new."
        key = .key("key", (selected ?? directory).bytes, hint: hint, completion: separator.map { [$0] })
    }

    private var isOneValue: Bool { content.choice == 1 }
    var fields: [FieldPath] { [\.file, \.nested, \.content, \.key] }
    var unused: [FieldPath] { isOneValue ? [\.nested] : [\.key] }

    func submit(in model: inout Model) throws(Refusal) {
        if file.text.isEmpty { throw file.refusal("a file name is missing") }
        guard isOneValue else {
            let choices: [NestedValues?] = [nil, .keys, .value]
            return model.review(KeyWrite(.load(path: file.text, nested: choices[nested.choice])))
        }
        let target = try key.key()
        if target == directory { throw key.refusal("this is a directory: add the name of the key") }
        model.review(KeyWrite(.loadValue(target, path: file.text)))
    }
}
