import ArgumentParser
import QuarterdeckConsoleCommands
import QuarterdeckServe

/// The program as shells and the manual see it: `Quarterdeck`, and what ArgumentParser cannot see there. `serve` has its flags, and the top has
/// those of the playground, which starts when no command is named.
struct Synopsis: ParsableCommand {
    static let configuration: CommandConfiguration = {
        var configuration = Quarterdeck.configuration
        configuration.subcommands = configuration.subcommands.map { $0 == ServeCommand.self ? ServeSynopsis.self : $0 }
        return configuration
    }()

    // The playground's command is left out: a shell would take the name of a subcommand for its first word.
    @OptionGroup var playground: PlaygroundFlags
    @OptionGroup var services: ProcfileFlag
    @OptionGroup var seed: SeedFlags
    @OptionGroup var console: ConsoleFlags

    /// Whether these are questions of a shell, or of whoever makes scripts or pages.
    static func isAsked(by arguments: [String]) -> Bool {
        guard let first = arguments.first else { return false }
        return ["---completion", "--generate-completion-script", "--experimental-dump-help"].contains { first.hasPrefix($0) }
    }
}
