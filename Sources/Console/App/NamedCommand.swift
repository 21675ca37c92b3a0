import ArgumentParser
import QuarterdeckConsoleCommands

/// The program with only the subcommand that the command line names. ArgumentParser inspects every subcommand before it reads an argument, which takes a
/// quarter of the time to the console's first frame.
struct NamedCommand: ParsableCommand {
    static let configuration: CommandConfiguration = {
        var configuration = Quarterdeck.configuration
        let name = CommandLine.arguments.dropFirst().first
        configuration.subcommands.removeAll { $0 != PlaygroundCommand.self && $0.configuration.commandName != name }
        return configuration
    }()

    /// false: the arguments may ask for the list of all subcommands, or have a mistake.
    static func suffices(for arguments: [String]) -> Bool { arguments.isEmpty || configuration.subcommands.contains { $0.configuration.commandName == arguments[0] } }
}
