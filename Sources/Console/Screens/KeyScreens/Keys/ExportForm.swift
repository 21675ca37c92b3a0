import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// Asks for the new file of an export. One key is saved as its bare value, unless the user chooses a dump.
struct ExportForm: FormContent {
    let title: String
    let action: String = "writes it"
    /// A large file takes longer. The last row shows that it is under way.
    let patience: Int64? = 1_000
    var file: FormField
    var content: FormField = .choice(
        "content",
        [
            .init("value", "Only the value, byte for byte."),
            .init("dump", "The key's name and its value. " + Self.formats),
        ])
    private static let formats: String =
        ".jsonl has everything, .yaml is for reading, .sh has etcdctl lines; NAME/ has a file for each value."
    private let keys: KeyChoice
    private let revision: Revision
    /// nil: a directory or several keys are selected.
    private let onlyKey: Key?

    init(_ selected: SelectedKeys, at revision: Revision, title: String, name: String) {
        self.title = title
        self.revision = revision
        keys = selected.keys
        let names = selected.row?.isDirectory == true ? [] : selected.names ?? []
        onlyKey = names.count == 1 ? names[0] : nil
        let hint: String = onlyKey == nil ? "A new file: " + Self.formats : "A new file, with any name."
        file = .file("file", onlyKey == nil ? name + ".jsonl" : name, hint: hint)
    }

    var fields: [FieldPath] { onlyKey == nil ? [\.file] : [\.file, \.content] }

    /// The key whose bare value the file gets. nil: the file gets a dump.
    private var valueKey: Key? { content.choice == 0 ? onlyKey : nil }

    func submit(in model: inout Model) throws(Refusal) {
        let path = file.text
        if path.isEmpty || valueKey != nil && path.hasSuffix("/") { throw file.refusal("a file name is missing") }
        let act: TransferCommand.Act =
            if let valueKey { .saveValue(valueKey, at: revision, path: path) } else {
                .export(keys, at: revision, path: path)
            }
        model.send(Errand("export", receipt: "exported") { .transfer(TransferCommand($0, act)) })
    }
}
