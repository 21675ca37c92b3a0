import Base

/// A node of the tree of commands, as etcdctl's (spf13/cobra).
struct Command: Sendable {
    /// Its name and what follows: "get [options] <key> [range_end]".
    var use: String
    var short: String
    /// Shown in place of `short` in its own usage.
    var long = ""
    var flags: [Flag] = []
    /// Those that its subcommands have, too.
    var sharedFlags: [Flag] = []
    var subcommands: [Command] = []
    /// Signals come as `Invocation.stopped` from before the start on: something is to be given back.
    var handlesSignals = false
    /// Not in etcdctl 3.5: newer, or ours.
    var isAddition = false
    /// The program's, where it is called by two words.
    var calledAs: String?
    /// nil: it only has subcommands, and explains them.
    var run: (@Sendable (Invocation) async throws -> Void)?

    var name: String { calledAs ?? String(use.prefix { $0 != " " }) }

    static let help = Flag("help", short: "h", "")
}

/// A command that was found in the tree, with those above it.
struct CommandPath: Sendable {
    /// From the program's own down.
    var commands: [Command]

    var command: Command { commands[commands.count - 1] }
    var root: Command { commands[0] }
    var text: String { commands.map(\.name).joined(separator: " ") }
    /// Without the program: "member list".
    var name: String { commands.dropFirst().map(\.name).joined(separator: " ") }

    /// Of this command alone, help among them.
    var ownFlags: [Flag] {
        var help = Command.help
        help.usage = "help for \(command.name)"
        return (command.flags + command.sharedFlags + [help]).sorted { $0.name < $1.name }
    }

    var inheritedFlags: [Flag] { commands.dropLast().flatMap(\.sharedFlags).sorted { $0.name < $1.name } }
}

extension CommandPath {
    struct Unknown: Error {
        var message: String
        /// Where the search ended.
        var path: CommandPath
    }

    /// Finds the command that the words name, wherever flags stand between them. An unambiguous beginning of a name will do.
    /// - Returns: the command, and the words without those that named it.
    static func find(_ words: [[UInt8]], in root: Command) throws(Unknown) -> (path: CommandPath, words: [[UInt8]]) {
        var path = CommandPath(commands: [root]), rest = words
        while let place = path.firstWord(of: rest) {
            let name = String(decoding: rest[place], as: UTF8.self)
            guard let next = path.command.subcommand(named: name) else {
                // Below the top, what is no subcommand is an argument.
                guard path.commands.count == 1, !root.subcommands.isEmpty else { break }
                throw Unknown(message: "unknown command \(GoText.quoted(name)) for \(GoText.quoted(path.text))\(root.suggestions(for: name))", path: path)
            }
            path.commands.append(next)
            rest.remove(at: place)
        }
        return (path, rest)
    }

    /// Where the first word stands that is neither a flag nor the value of one.
    private func firstWord(of words: [[UInt8]]) -> Int? {
        let flags = FlagSet(ownFlags + inheritedFlags)
        var index = 0
        while index < words.count {
            let word = words[index]
            guard word.first == UInt8(ascii: "-") else {
                if !word.isEmpty { return index }
                index += 1
                continue
            }
            if word == Array("--".utf8) { return nil }
            let isLong = word.starts(with: Array("--".utf8))
            let flag = isLong ? flags.flag(named: String(decoding: word.dropFirst(2), as: UTF8.self)) : word.count == 2 ? flags.flag(short: word[1]) : nil
            let takesNext = !word.contains(UInt8(ascii: "=")) && (isLong || word.count == 2) && flag?.standsAlone != true
            index += takesNext ? 2 : 1
        }
        return nil
    }
}

extension Command {
    func subcommand(named name: String) -> Command? {
        if let exact = subcommands.first(where: { $0.name == name }) { return exact }
        let similar = subcommands.filter { $0.name.hasPrefix(name) }
        return similar.count == 1 ? similar[0] : nil
    }

    fileprivate func suggestions(for typed: String) -> String {
        // The rule of etcdctl's command line library.
        let letters = Array(typed.lowercased())
        let near = subcommands.filter { command in
            let name = Array(command.name.lowercased())
            return name.starts(with: letters) || Spelling.distance(letters, name, swaps: false) <= 2
        }
        return near.isEmpty ? "" : "\n\nDid you mean this?\n" + near.map { "\t\($0.name)\n" }.joined()
    }
}
