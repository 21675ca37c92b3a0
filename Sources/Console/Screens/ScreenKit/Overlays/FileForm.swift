import QuarterdeckModel

private struct FileForm: FormContent {
    let title, action: String
    var file: FormField
    let act: @Sendable (inout Model, String) throws(Refusal) -> Void
    /// A large file takes longer. The last row shows that it is under way.
    let patience: Int64? = 1_000

    var fields: [FieldPath] { [\.file] }

    func submit(in model: inout Model) throws(Refusal) {
        if file.text.isEmpty { throw file.refusal("a file name is missing") }
        try act(&model, file.text)
    }
}

extension Form {
    package init(file: String, title: String, hint: String, action: String = "writes it", act: @escaping @Sendable (inout Model, String) throws(Refusal) -> Void) {
        self.init(FileForm(title: title, action: action, file: .file("file", file, hint: hint), act: act))
    }
}
