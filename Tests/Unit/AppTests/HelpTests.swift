import ArgumentParser
import Base
import Foundation
import Testing

@testable import QuarterdeckApp
@testable import QuarterdeckConsoleCommands
@testable import QuarterdeckPlayground
@testable import QuarterdeckSystem

/// The help of every command, and the answers to command lines with a mistake.
@Suite struct HelpTests {
    /// All commands with what is typed to reach them. etcd's tools and `serve` write their help themselves.
    private static let commands: [(path: String, type: any ParsableCommand.Type)] = below(Quarterdeck.self, [])

    private static func below(_ type: any ParsableCommand.Type, _ path: [String]) -> [(path: String, type: any ParsableCommand.Type)] {
        [(path.joined(separator: " "), type)] + type.configuration.subcommands.flatMap { below($0, path + [$0._commandName]) }
    }

    @Test func examplesAreWholeAndDefaultsAreThereOnce() {
        #expect(Self.commands.count > 30)
        for (path, type) in Self.commands {
            let help = Quarterdeck.helpMessage(for: type, columns: 80), lines = help.split(separator: "\n", omittingEmptySubsequences: false)
            for (line, next) in zip(lines, lines.dropFirst()) where line.hasPrefix("  quarterdeck ") {
                #expect(next.isEmpty || next.hasPrefix("  "), "\(path) --help breaks an example: it is longer than 80 characters: \(line)")
            }
            let text = help.replacing(#/\n +/#, with: " ")
            #expect(!text.contains(#/\(default: [^)]*\) \([^)]*default: /#), "\(path) --help")
        }
    }

    @Test(arguments: [
        ("playgroud", "there is no command playgroud. Did you mean playground?  (quarterdeck --help lists the commands)"),
        ("atach 127.0.0.1:2379", "there is no command atach. Did you mean attach?"),
        ("get /app/", "there is no command get. Did you mean quarterdeck ctl get /app/?"),
        ("get /app/ --prefix", "Did you mean quarterdeck ctl get /app/ ...?"),
        ("member list", "Did you mean quarterdeck ctl member list?"),
        ("user add app:secret", "Did you mean quarterdeck ctl user add ...?"),
        ("set /token secret", "Did you mean quarterdeck ctl put /token ...?"),
        ("host1:2379", "Did you mean quarterdeck attach host1:2379?"),
        ("10.0.0.1 --user root:secret", "Did you mean quarterdeck attach 10.0.0.1 ...?"),
        ("connect", "Did you mean quarterdeck attach?"),
        ("connect https://host1:2379", "Did you mean quarterdeck attach https://host1:2379?"),
        ("export /app/", "Did you mean quarterdeck dump /app/?"),
        ("--endpoints host1:2379", "Did you mean quarterdeck attach --endpoints ...?"),
        ("--endpoints=host1:2379 get /app/", "Did you mean quarterdeck ctl --endpoints ...?"),
        ("frobnicate", "there is no command frobnicate  (quarterdeck --help"),
        ("help frobnicate", "there is no command frobnicate  (quarterdeck --help"),
        ("snapshot sav backup.db", "quarterdeck snapshot has no command sav. Did you mean save?  (quarterdeck snapshot --help lists the commands)"),
        ("ctx lst", "quarterdeck clusters has no command lst. Did you mean list?"),
        ("help snapshot restor", "quarterdeck snapshot has no command restor. Did you mean restore?"),
        ("replay", "Missing expected argument '<file>'  (quarterdeck replay --help shows the usage)"),
        ("playground --nods 5", "Unknown option '--nods'. Did you mean '--nodes'?  (quarterdeck playground --help shows the usage)"),
        ("playground --max-txn-ops 500", "give it to the nodes with --etcd-flags '--max-txn-ops=VALUE'"),
        ("--nods 5", "Did you mean '--nodes'?  (quarterdeck playground --help shows the usage)"),
        ("snapshot save one two", "Unexpected argument 'two'  (quarterdeck snapshot save --help shows the usage)"),
    ]) func aMistakeIsNamedWithTheLikelyWord(_ line: String, _ answer: String) throws {
        let words = line.split(separator: " ").map(String.init)
        let found: String
        if let fault = CommandLineFault.ofHelp(words, in: Quarterdeck.self) {
            found = fault
        } else {
            let error = try #require(throws: (any Error).self) { _ = try Quarterdeck.parseAsRoot(words) }
            found = CommandLineFault(words, in: Quarterdeck.self).line(Quarterdeck.message(for: error))
        }
        #expect(found.contains(answer), "\(found)")
    }

    @Test func thePlaygroundGroupsItsOptionsWithTheCommonOnesFirst() throws {
        let help = Quarterdeck.helpMessage(for: PlaygroundCommand.self, columns: 1_000)
        var groups: [(title: Substring, flags: [Substring])] = []
        for line in help.split(separator: "\n").drop(while: { !$0.hasPrefix("ARGUMENTS:") }) {
            if !line.hasPrefix(" ") { groups.append((line, [])) }
            if line.hasPrefix("  -") { groups[groups.count - 1].flags.append(line.split(separator: " ")[0]) }
        }
        let titles = ["ARGUMENTS:", "CLUSTER:", "PROGRAMS:", "INITIAL KEYS:", "CONTAINERS:", "CONSOLE:", "OPTIONS:"]
        try #require(groups.map { String($0.title) } == titles)
        let first = groups.compactMap { $0.flags.first.map(String.init) }
        #expect(first == ["--engine", "--procfile", "--from", "--listen", "--read-only", "--version"])
        #expect(groups[3].flags.contains("--from-format"))
        #expect(groups[6].flags == ["--version", "-h,"], "every other option has a group")
    }

    @Test func helpOfACommandIsNoMistake() {
        for line in ["help", "help serve", "help snapshot save", "help ctl", "--help", "snapshot save x", "attach x"] {
            #expect(CommandLineFault.ofHelp(line.split(separator: " ").map(String.init), in: Quarterdeck.self) == nil, "\(line)")
        }
    }

    @Test func onlyATypingErrorHasALikelyWord() {
        let names = ["playground", "attach", "replay", "run"]
        #expect(Spelling.nearest(to: "relpay", in: names) == "replay" && Spelling.nearest(to: "Attach", in: names) == "attach" && Spelling.nearest(to: "rnu", in: names) == "run")
        #expect(Spelling.nearest(to: "get", in: names) == nil && Spelling.nearest(to: "", in: names) == nil && Spelling.nearest(to: "x", in: []) == nil)
    }

    @Test func aPortThatIsForbiddenIsNotCalledInUse() {
        #expect(PlaygroundLauncher.refusal(of: 80, EACCES).description.hasPrefix("127.0.0.1:80: permission denied. Choose a --base-port from 1024 on"))
        #expect(PlaygroundLauncher.refusal(of: 2379, EADDRINUSE).description == "127.0.0.1:2379 is already in use: choose another --base-port")
    }
}
