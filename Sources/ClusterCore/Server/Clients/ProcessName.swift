import QuarterdeckLedger
import QuarterdeckPlatform

/// Derives the name that its user knows a program by. Arguments may be code or secrets, so they never become the name,
/// apart from the script or module of an interpreter.
enum ProcessName {
    private static let limitBytes = 60
    /// The kernel cuts its name of a process at this length.
    private static let commandBytes = 15
    private static let interpreters = [
        "python", "pypy", "node", "deno", "bun", "ruby", "perl", "php", "java", "dotnet",
    ]
    private static let scriptEndings = [".py", ".js", ".mjs", ".ts", ".rb", ".pl", ".php", ".jar", ".dll"]
    /// Words that come before the script, as in `deno run main.ts`.
    private static let subcommands = ["run", "exec", "serve"]
    /// Code follows these flags, and its arguments follow the code.
    private static let codeFlags = ["-c", "-e", "-E", "--eval", "--print", "-"]
    /// The interpreters' flags whose value is the next word.
    private static let valueFlags = [
        "-W", "-X", "-I", "-d", "-r", "--require", "--import", "--loader", "--config", "--env-file", "-cp",
        "-classpath",
        "--class-path", "--module-path", "--add-opens", "--add-exports", "--add-modules",
    ]

    /// - Parameters:
    ///   - words: the command line. A program that sets its title has the whole title as the first word.
    ///   - command: the kernel's name of the process, which is that of a script with `#!`.
    static func of(_ words: [String], command: String) -> String {
        let first = words.first ?? ""
        // Only the kernel's name distinguishes a path with blanks from a title.
        let isPath = first.hasPrefix("/") && first.fileName.utf8.prefix(commandBytes).elementsEqual(command.utf8)
        let title = isPath ? [first] : first.split(whereSeparator: \.isWhitespace).map(String.init)
        let program = head(of: title.first ?? "")
        var name = program
        if program.isEmpty || interpreters.contains(String(program.prefix { $0.isLetter })) {
            let arguments = Array(title.dropFirst()) + words.dropFirst()
            let script = program.isEmpty ? nil : script(in: arguments, of: program)
            let own = command.split(whereSeparator: \.isWhitespace).first.map(String.init)
            name = [script, own].compactMap { $0.map(head) }.first { !$0.isEmpty } ?? program
        }
        return String(decoding: ForeignText.masked(name).utf8.prefix(limitBytes), as: UTF8.self)
    }

    /// Whether this is a command line of Quarterdeck itself. Its `ctl` counts as a user's program.
    static func isConsole(_ words: [String]) -> Bool {
        words.first?.fileName == "quarterdeck" && words.dropFirst().first != "ctl"
    }

    /// The file's name in a path, or the name with which a title begins: `nginx:`, `[celeryd:`, `app(tcp://host)`.
    private static func head(of word: String) -> String {
        let isPath = word.hasPrefix("/") && !word.contains("://")
        let text = (isPath ? word.fileName : word).drop { "[(".contains($0) }
        return String(text.prefix { !$0.isWhitespace && !":=,[]()".contains($0) }).fileName
    }

    /// nil: the first operand may be something else, such as a class or the value of an unknown flag.
    private static func script(in arguments: [String], of interpreter: String) -> String? {
        let isPython = interpreter.hasPrefix("py")
        var rest = arguments[...]
        while let word = rest.popFirst() {
            // Python's `-I`, `-d` and `-E` are switches.
            if isPython, ["-I", "-d", "-E"].contains(word) { continue }
            if codeFlags.contains(word) || word == "-r" && interpreter.hasPrefix("php") { return nil }
            if word == "-m" { return rest.first?.fileName }
            if valueFlags.contains(word) {
                rest = rest.dropFirst()
            } else if !word.hasPrefix("-"), isPython || !subcommands.contains(word) {
                // An installed script has no ending. After `#!/usr/bin/env python3`, the kernel's name is not its own.
                let isInstalled = word.hasPrefix("/") && word.hasSuffix("/bin/" + word.fileName)
                return isInstalled || scriptEndings.contains(where: word.hasSuffix) ? word.fileName : nil
            }
        }
        return nil
    }
}
