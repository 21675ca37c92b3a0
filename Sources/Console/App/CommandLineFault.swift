import ArgumentParser
import Base
import QuarterdeckConsoleCommands
import QuarterdeckCtl
import QuarterdeckServe
import QuarterdeckSystem

/// Reports a command line that cannot be parsed: names the mistake, the likely word, and the help to read.
struct CommandLineFault {
    /// The deepest command that the words name.
    private let command: any ParsableCommand.Type
    /// As a person types it: `quarterdeck clusters`, or `./run clusters` from a clone.
    private let path: String
    /// The same with the default command, which has the flags.
    private let pathOfFlags: String
    /// The word after it, unless it is a flag.
    private let next: String?
    private let isTop: Bool

    init(_ arguments: [String], in root: any ParsableCommand.Type) {
        var command = root, path = OwnExecutable.calledAs, words = arguments[...]
        while let word = words.first, let found = command.configuration.subcommands.first(where: { CommandLineFault.names(of: $0).contains(word) }) {
            command = found
            path += " " + found._commandName
            words.removeFirst()
        }
        self.command = command
        isTop = words.count == arguments.count
        self.path = path
        pathOfFlags = command.configuration.defaultSubcommand.map { "\(path) \($0._commandName)" } ?? path
        next = words.first.flatMap { $0.hasPrefix("-") ? nil : $0 }
    }

    /// `quarterdeck help WORD` for a command that does not exist. ArgumentParser prints the help of the program then.
    static func ofHelp(_ arguments: [String], in root: any ParsableCommand.Type) -> String? {
        guard arguments.first == "help" else { return nil }
        return CommandLineFault(Array(arguments.dropFirst()), in: root).unknownCommand
    }

    /// - Parameter message: ArgumentParser's. Where a command is expected, it passes the word to the default command and calls it an unexpected argument.
    func line(_ message: String) -> String {
        if let next, message.contains("nexpected argument"), message.contains("'\(next)'"), let line = unknownCommand { return line }
        if isTop || command is PlaygroundCommand.Type || command is TestCommand.Type,
            let name = FlagTable.names.first(where: { message.hasPrefix("Unknown option '--\($0)'") })
        {
            return "--\(name) is a flag of etcd: " + FlagTable.playgroundAdvice(for: name)
        }
        return "\(message)  (\(pathOfFlags) --help shows the usage)"
    }

    private var unknownCommand: String? {
        let subcommands = command.configuration.subcommands
        guard let next, !subcommands.isEmpty else { return nil }
        var line = isTop ? "there is no command \(next)" : "\(path) has no command \(next)"
        if let near = Spelling.nearest(to: next, in: subcommands.filter { $0.configuration.shouldDisplay }.flatMap { CommandLineFault.names(of: $0) }) {
            line += ". Did you mean \(near)?"
        } else if isTop, Ctl.control().hasCommand(next) {
            line += ". Did you mean \(path) ctl \(next)?"
        }
        return "\(line)  (\(path) --help lists the commands)"
    }

    private static func names(of command: any ParsableCommand.Type) -> [String] { [command._commandName] + command.configuration.aliases }
}
