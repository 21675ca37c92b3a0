import QuarterdeckModel
import QuarterdeckWidgets

/// Asks for the file of the page for a ticket.
private struct PageForm: FormContent {
    let title: String = "Save a page for a ticket"
    let action: String = "writes it"
    let patience: Int64? = 1_000
    let topic: Report.Topic
    var file: FormField
    var content: FormField
    let hasElections: Bool

    var fields: [FieldPath] { hasElections ? [\.file, \.content] : [\.file] }

    func submit(in model: inout Model) throws(Refusal) {
        if file.text.isEmpty { throw file.refusal("a file name is missing") }
        guard content.choice == 0, !file.text.hasSuffix(".json") else {
            if file.text.hasSuffix(".md") { throw file.refusal("this is JSON: give a name such as elections.json") }
            return model.send(.export(file.text, to: file.text, Array(model.electionsDocument.utf8)))
        }
        model.console.pageFile = (topic, file.text)
        model.ask(.report(topic))
    }
}

extension ConsoleUser {
    /// - Parameter topic: nil: the latest faults, or those at the time of a replay.
    package mutating func openPageForm(_ topic: Report.Topic? = nil) {
        let name: String = "report-\(clockDigits).md"
        let contents: [FormField.Option] = [
            .init("page", "Markdown: what was done, what each program suffered, and which keys changed."),
            .init("elections", "JSON: all elections with their phases, steps and cost."),
        ]
        let form = PageForm(
            topic: topic ?? (replay == nil ? .now : .moment(now)), file: .file("file", name, hint: "A new file."),
            content: .choice("content", contents), hasElections: !elections.elections.isEmpty)
        overlay = Form(form)
    }
}

extension Model {
    /// Writes the page that the form has asked for.
    package mutating func receive(_ report: Report, about topic: Report.Topic) {
        guard let (wanted, path) = console.pageFile, wanted == topic else { return }
        console.pageFile = nil
        send(.export(path, to: path, Array(report.markdown.utf8)))
    }
}

extension CatalogueEntry {
    package static func savePage(in context: Context, rank: Int, menu: Int) -> CatalogueEntry {
        Model.action(
            Verb.savePage, "save-report", "Save report",
            "Save a page for a ticket: what happened, and what programs suffered.",
            phrases: "export report, export elections, ticket, markdown", keys: ["o"], in: context, hint: "report",
            rank: rank, menu: menu, group: .save)
    }
}
