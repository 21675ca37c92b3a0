import ArgumentParser
import Foundation
import QuarterdeckScreenKit
import QuarterdeckServe
import QuarterdeckTestSupport
import QuarterdeckWidgets
import Testing

@testable import QuarterdeckApp
@testable import QuarterdeckUI

/// The reference's tables of keys and flags are those of the program. Each page has an introduction, and a generated
/// part after `marker`.
@Suite struct GeneratedPageTests {
    private static let command = "DOCS_RECORD=1 Tests/quick AppTests GeneratedPage"
    private static let marker = "<!-- The rest of this page is generated: \(command) -->\n"

    @Test func theKeyBindingsAreThoseOfTheCatalogue() throws {
        var titles = ["All views"]
        for title in Catalogue.entries.map({ title(of: $0.context) }) where !titles.contains(title) {
            titles.append(title)
        }
        let rows = Catalogue.entries.map { row(of: $0) }
        var shared: [[String]] = []
        for row in rows where !shared.contains(row) && rows.count(where: { $0 == row }) > 2 { shared.append(row) }
        let columns = ["key", "action", "effect", "name"]
        let blocks = titles.flatMap { name -> [String] in
            let all = Catalogue.entries.filter { title(of: $0.context) == name }.map { row(of: $0) }
            let own = all.filter { !shared.contains($0) }
            let keys = all.filter(shared.contains).map { $0[0] }
            return ["## \(name)"] + (own.isEmpty ? [] : [table(columns, own)])
                + (keys.isEmpty ? [] : ["[Shared keys](#shared-keys): \(keys.joined(separator: ", "))."])
        }
        try compare("key-bindings.md", with: blocks + ["## Shared keys", table(columns, shared)])
    }

    @Test func theFlagsAreThoseOfTheHelp() throws {
        let program = try JSONDecoder().decode(Described.self, from: Data(Synopsis._dumpHelp().utf8)).command
        let commands = program.shown.filter { $0.name != "quarterdeck serve" }
        let options = commands.flatMap(\.options)
        var shared: [Described.Argument] = []
        for option in options where !shared.contains(option) && options.count(where: { $0 == option }) > 2 {
            // A name has one row among the shared flags. Its other meanings stay with their commands.
            if !shared.contains(where: { $0.name == option.name }) { shared.append(option) }
        }
        var blocks = commands.indices.flatMap { section(of: commands[$0], after: commands[..<$0], shared: shared) }
        blocks += ["## Shared flags", table(of: shared), "## serve"]
        for group in ServeSynopsis.groups {
            let rows = group.flags.map { [code("--\($0.name)"), code($0.standard), escaped($0.text)] }
            blocks += ["### \(group.title)", table(["flag", "default", "meaning"], rows)]
        }
        try compare("commands.md", with: blocks)
    }

    private func compare(_ name: String, with blocks: [String]) throws {
        let path = Checkout.root + "/docs/reference/" + name
        let page = try String(contentsOfFile: path, encoding: .utf8)
        let marker = try #require(page.range(of: Self.marker), "\(name) lacks the line \(Self.marker)")
        let generated = "\(page[..<marker.upperBound])\n\(blocks.joined(separator: "\n\n"))\n"
        if ProcessInfo.processInfo.environment["DOCS_RECORD"] == "1" {
            return try generated.write(toFile: path, atomically: true, encoding: .utf8)
        }
        // A failure would otherwise print both pages.
        let isCurrent = page == generated
        #expect(isCurrent, "docs/reference/\(name) is stale. Run: \(Self.command)")
    }

    // MARK: - Keys

    private func title(of context: Context) -> String {
        guard let mode = context.mode else { return context.screen?.title ?? "All views" }
        return ["course": "In a playground", "recorded": "With a recorder"][mode] ?? mode.capitalized
    }

    private func row(of entry: CatalogueEntry) -> [String] {
        let keys = entry.keys.map { code($0.label(.ascii)) }.joined(separator: " ")
        let panels = entry.context.panels.map { $0.name.replacing(#/[A-Z]/#) { " " + $0.output.lowercased() } }
        let place = panels.isEmpty ? "" : " (in \(panels.joined(separator: ", ")))"
        return [keys, escaped(entry.title) + place, escaped(entry.explanation), code(entry.name)]
    }

    // MARK: - Flags

    /// Refers to the shared flags, and to each earlier command that has described several of its flags.
    private func section(
        of command: Described.Command, after earlier: ArraySlice<Described.Command>, shared: [Described.Argument]
    ) -> [String] {
        var own = command.options
        func references(to page: String, _ described: [Described.Argument]) -> [String] {
            let names = own.filter { described.contains($0) }.map { code($0.name) }
            own.removeAll { described.contains($0) }
            return names.isEmpty ? [] : ["\(page): \(names.joined(separator: ", "))."]
        }
        let sharedLine = references(to: "[Shared flags](#shared-flags)", shared)
        let earlierLines = earlier.flatMap { other -> [String] in
            guard own.count(where: { other.options.contains($0) }) > 1 else { return [] }
            let name = heading(of: other)
            return references(to: "As in [\(name)](#\(name.replacing(" ", with: "-")))", other.options)
        }
        let rows = command.positionals + own
        let blocks = ["## \(heading(of: command))", escaped(command.abstract ?? "")]
        return blocks + (rows.isEmpty ? [] : [table(of: rows)]) + earlierLines + sharedLine
    }

    private func heading(of command: Described.Command) -> String {
        String(command.name.dropFirst("quarterdeck ".count))
    }

    private func table(of arguments: [Described.Argument]) -> String {
        let rows = arguments.map { argument -> [String] in
            var shown = argument
            // The help has the default of the current login, and the page must not depend on that.
            if shown.name == "--escape-delay" { shown.defaultValue = nil }
            return [code(shown.synopsis), escaped(shown.text)]
        }
        return table(["argument", "meaning"], rows)
    }

    // MARK: - Markdown

    private func table(_ titles: [String], _ rows: [[String]]) -> String {
        func line(_ cells: [String]) -> String {
            let texts = cells.map { $0.replacing("|", with: "\\|").replacing("\n", with: " ") }
            return "| \(texts.joined(separator: " | ")) |"
        }
        let rule = String(repeating: "|---", count: titles.count) + "|"
        return ([line(titles), rule] + rows.map(line)).joined(separator: "\n")
    }

    private func code(_ text: String) -> String { text.isEmpty ? "" : "`\(text)`" }

    /// Escapes the signs that Markdown would read as markup, except between backticks.
    private func escaped(_ text: String) -> String {
        text.replacing(#/`[^`]*`|[\\*<~]/#) { $0.output.count == 1 ? "\\\($0.output)" : String($0.output) }
    }
}
