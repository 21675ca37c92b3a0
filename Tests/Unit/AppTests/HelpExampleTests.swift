import ArgumentParser
import Testing

@testable import QuarterdeckApp
@testable import QuarterdeckServe
@testable import QuarterdeckToolCommands

/// The groups and examples of `--help`.
@Suite struct HelpExampleTests {
    private static func paths(below type: any ParsableCommand.Type, _ path: [String]) -> [[String]] {
        type.configuration.subcommands.filter { $0.configuration.shouldDisplay }.flatMap { child in
            [path + [child._commandName]] + paths(below: child, path + [child._commandName])
        }
    }

    private static func command(at path: [String]) throws -> any ParsableCommand.Type {
        var type: any ParsableCommand.Type = Quarterdeck.self
        for name in path { type = try #require(type.configuration.subcommands.first { $0._commandName == name }) }
        return type
    }

    /// The last paragraph of the discussion: its title, and the arguments of each command line below it.
    private static func examples(of type: any ParsableCommand.Type) throws -> (title: String, lines: [[String]]) {
        let paragraph = type.configuration.discussion.split(separator: "\n\n").last ?? ""
        let title = paragraph.split(separator: "\n").first ?? ""
        let help = Quarterdeck.helpMessage(for: type, columns: 80)
        var lines: [[String]] = []
        for line in paragraph.split(separator: "\n").dropFirst() {
            try #require(line.hasPrefix("  quarterdeck "), "\(line)")
            #expect(help.contains("\n\(line)\n"), "80 columns break this line: \(line)")
            #expect(!line.contains(#/['"\\$|<>]/#), "this test does not read a shell's syntax: \(line)")
            lines.append(line.prefix { $0 != "#" }.split(separator: " ").dropFirst().map(String.init))
        }
        return (String(title), lines)
    }

    /// Parses and validates the arguments as the program does, without running the command.
    private static func parse(_ words: [String]) throws {
        if let serve = ServeCommand.command(of: words) {
            #expect(try serve.options(environment: [:]) != nil)
        } else {
            _ = try Quarterdeck.parseAsRoot(RunCommand.rewritten(words))
        }
    }

    @Test(arguments: paths(below: Quarterdeck.self, []))
    func everyCommandHasOneExampleThatParses(_ path: [String]) throws {
        let examples = try Self.examples(of: Self.command(at: path))
        try #require(examples.title == "Example:" && examples.lines.count == 1)
        #expect(examples.lines[0].starts(with: path))
        try Self.parse(examples.lines[0])
    }

    @Test func theProgramHasAnExampleForEachOfItsFirstThreeGroups() throws {
        let examples = try Self.examples(of: Quarterdeck.self)
        try #require(examples.title == "Examples:" && examples.lines.count == 3)
        for (words, group) in zip(examples.lines, Quarterdeck.configuration.groupedSubcommands) {
            #expect(group.subcommands.contains { $0._commandName == words.first })
            try Self.parse(words)
        }
    }

    @Test func everyCommandIsInAGroupAndTheMainUsesComeFirst() {
        let help = Quarterdeck.helpMessage(columns: 80)
        let groups = help.split(separator: "\n").filter { $0.hasSuffix("SUBCOMMANDS:") }.map { $0.dropLast(13) }
        #expect(groups == ["PLAYGROUND", "CLUSTER AND KEY", "FAILOVER", "BACKUP", "SERVER"])
        #expect(help.contains("See 'quarterdeck help <subcommand>'"))
    }

    @Test func theManualPageHasEveryExampleOnItsOwnLine() throws {
        let page = try Manual.page().replacing("\\-", with: "-")
        for path in Self.paths(below: Quarterdeck.self, []) {
            let configuration = try Self.command(at: path).configuration
            guard configuration.subcommands.isEmpty else { continue }
            let example = configuration.discussion.split(separator: "\n").last ?? ""
            #expect(page.contains(".PP\nExample:\n.nf\n\(example)\n.fi\n"), "\(path)")
        }
    }
}
