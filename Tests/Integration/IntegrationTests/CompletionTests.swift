import Foundation
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckTestProgram

private enum Shell: String, CaseIterable {
    case bash, zsh, fish

    /// Starts it with nobody's settings but those in the folder.
    func command(_ folder: String) -> [String] {
        switch self {
        case .bash: [path, "--noprofile", "--rcfile", folder + "/.bashrc", "-i"]
        case .zsh: [path, "-d", "-i"]
        case .fish: [path, "--no-config", "-i", "-C", "source \(folder)/.fishrc"]
        }
    }

    var settings: (file: String, lines: String) {
        switch self {
        case .bash: (".bashrc", "eval \"$(quarterdeck --generate-completion-script bash)\"")
        case .zsh: (".zshrc", "autoload -Uz compinit; compinit -u -D; eval \"$(quarterdeck --generate-completion-script zsh)\"")
        case .fish: (".fishrc", "quarterdeck --generate-completion-script fish | source")
        }
    }

    var path: String { Shell.places.map { $0 + "/" + rawValue }.first { FileManager.default.isExecutableFile(atPath: $0) } ?? rawValue }
    private static let places = (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":").map(String.init) + ["/bin", "/usr/bin"]
    /// Where the absence would hide a failure, the test runs, and fails.
    var isWanted: Bool { path != rawValue || ProcessInfo.processInfo.environment["CI"].map { !$0.isEmpty } ?? false }
}

extension Integration {
    /// What Tab makes of a line, in the shells themselves.
    @Suite(.serialized) struct CompletionTests {
        static let wantedShells = Shell.allCases.filter(\.isWanted).map(\.rawValue)

        /// The line as it is typed, and its words after Tab.
        static let lines: [(typed: String, completed: [String])] = [
            ("sna", ["snapshot"]),
            ("scenario paused-l", ["scenario", "paused-leader"]),
            ("scenario added-l", ["scenario", "added-later"]),
            ("scenario ./own-s", ["scenario", "./own-scenario.yaml"]),
            ("attach --theme pap", ["attach", "--theme", "paper"]),
            ("--theme pap", ["--theme", "paper"]),
            ("playground --engine proc", ["playground", "--engine", "process"]),
            ("attach --cacert cert", ["attach", "--cacert", "certificate.pem"]),
            ("attach cluster-o", ["attach", "cluster-one"]),
            ("serve --initial-cluster-s", ["serve", "--initial-cluster-state"]),
            ("serve --initial-cluster-state ex", ["serve", "--initial-cluster-state", "existing"]),
            ("serve --name n1 --cert-file cert", ["serve", "--name", "n1", "--cert-file", "certificate.pem"]),
            ("serve --client-cert-auth --trusted-ca-file cert", ["serve", "--client-cert-auth", "--trusted-ca-file", "certificate.pem"]),
            ("check dat", ["check", "data-dir"]),
            ("ctl lease gr", ["ctl", "lease", "grant"]),
            ("utl snapshot st", ["utl", "snapshot", "status"]),
        ]

        @Test(arguments: Cases.all(wantedShells, inCI: ["bash"]))
        func tabCompletes(_ name: String) throws {
            let shell = try #require(Shell(rawValue: name))
            let scratch = try Scratch()
            let files = FileManager.default
            for folder in ["config/quarterdeck/scenarios", "data-dir"] { try files.createDirectory(atPath: scratch.file(folder), withIntermediateDirectories: true) }
            for file in ["own-scenario.yaml", "certificate.pem"] { try Data().write(to: URL(fileURLWithPath: scratch.file(file))) }
            let settings = shell.settings
            try Data("\(settings.lines)\ntouch ready\n".utf8).write(to: URL(fileURLWithPath: scratch.file(settings.file)))
            let programs = (quarterdeck as NSString).deletingLastPathComponent
            let terminal = try PseudoTerminal(
                shell.command(scratch.path),
                environment: [
                    "PATH": programs + ":" + (ProcessInfo.processInfo.environment["PATH"] ?? "/usr/bin:/bin"), "HOME": scratch.path, "ZDOTDIR": scratch.path,
                    "XDG_CONFIG_HOME": scratch.file("config"), "XDG_DATA_HOME": scratch.file("share"), "ETCDCTL_ENDPOINTS": "cluster-one,cluster-two",
                ], directory: scratch.path)
            try terminal.wait("\(shell.path) to read its settings", seconds: 60) { _ in files.fileExists(atPath: scratch.file("ready")) }
            // Known all the same: the shell asks the program.
            try Data("title: t\nsteps:\n  - say: t\n".utf8).write(to: URL(fileURLWithPath: scratch.file("config/quarterdeck/scenarios/added-later.yaml")))
            for (number, line) in Self.lines.enumerated() {
                let output = scratch.file("line-\(number)")
                terminal.send("quarterdeck " + line.typed)
                terminal.send(.tab)
                // To the front (^A), and to the end (^E): the words go to a file instead of the program.
                terminal.send("\u{1}printf '%s\\n' \u{5} > \(output).part; mv \(output).part \(output)\r")
                try terminal.wait("the words of \(line.typed)", seconds: 60) { _ in files.fileExists(atPath: output) }
                let words = try String(contentsOfFile: output, encoding: .utf8).split(separator: "\n").map { word in
                    // Some leave the end of a folder's name to the next key.
                    String(word.hasSuffix("/") ? word.dropLast() : word)
                }
                #expect(words == ["quarterdeck"] + line.completed, "\(shell): \(line.typed)")
            }
        }
    }
}
