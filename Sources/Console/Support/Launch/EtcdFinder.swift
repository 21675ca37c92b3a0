import QuarterdeckPlatform
import QuarterdeckSystem

/// Follows the command line of a container, a unit or a process through wrappers, shells and scripts to etcd.
package struct EtcdFinder {
    /// Returns the text of a script. nil: it is not available.
    package typealias Scripts = (_ path: String) throws(CommandFailure) -> String?

    /// Scripts can call each other in a circle.
    private static let depthLimit: Int = 4
    private static let shells: Set<String> = ["sh", "bash", "ash", "dash"]
    /// The programs that run the rest of their line, with the options that have their value in the next word.
    private static let wrappers: [String: Set<String>] = [
        "exec": ["-a"], "env": ["-u", "-C", "--unset", "--chdir"], "nohup": [], "setsid": [], "tini": ["-p", "-e"],
        "dumb-init": ["-r", "--rewrite"],
        "nice": ["-n", "--adjustment"], "ionice": ["-c", "-n", "--class", "--classdata"], "taskset": [], "chrt": [],
        "numactl": [
            "-C", "-N", "-m", "-i", "-p", "--physcpubind", "--cpunodebind", "--membind", "--interleave", "--preferred",
        ],
        "gosu": [], "su-exec": [], "sudo": ["-u", "-g", "--user", "--group"],
        "setpriv": ["--reuid", "--regid", "--groups", "--inh-caps", "--ambient-caps", "--bounding-set"],
    ]
    /// A user, a set of processors or a priority comes before their command.
    private static let wrappersWithOperand: Set<String> = ["gosu", "su-exec", "taskset", "chrt"]
    private static let informationFlags: Set<String> = ["--version", "-version", "--help", "-h"]

    /// The other programs that the scripts call.
    package private(set) var otherPrograms: [String] = []
    private let image: String
    private let budget: ExpansionBudget
    private let scripts: Scripts

    package init(image: String, budget: ExpansionBudget, scripts: @escaping Scripts) {
        self.image = image
        self.budget = budget
        self.scripts = scripts
    }

    /// For a caller that cannot read scripts. nil: the words do not name a member's program.
    package static func member(in words: [String], environment: [String: String]) -> EtcdCommand? {
        var finder = EtcdFinder(image: "", budget: ExpansionBudget()) { _ in nil }
        let found: EtcdCommand? = try? finder.find(in: words[...], environment: environment)
        return found?.kind == .member ? found : nil
    }

    /// nil: the line starts another program.
    /// - Parameter depth: the number of scripts around the line.
    package mutating func find(in line: ArraySlice<String>, environment outer: [String: String], depth: Int = 0)
        throws(CommandFailure) -> EtcdCommand?
    {
        var environment: [String: String] = outer
        var words: ArraySlice<String> = Self.unwrapped(line, environment: &environment)
        func command(_ kind: EtcdCommand.Kind, _ arguments: ArraySlice<String>) -> EtcdCommand? {
            let mode: String = arguments.lazy.map(\.trimmed).first { !$0.isEmpty } ?? ""
            guard !Self.informationFlags.contains(mode) else { return nil }
            let isProxy: Bool = EtcdCommand.proxies.contains(mode)
            return EtcdCommand(isProxy ? .proxy : kind, arguments: Array(arguments), environment: environment)
        }
        guard let program = words.first, !program.hasPrefix("-"), !EtcdCommand.proxies.contains(program) else {
            return depth == 0 ? command(.image, words) : nil
        }
        words.removeFirst()
        if program.fileName == "etcd" { return command(.member, words) }
        if program.fileName == "quarterdeck", words.first == "serve" { return command(.member, words.dropFirst()) }
        if program == "/opt/bitnami/scripts/etcd/run.sh" || program == "/run.sh" && image.contains("bitnami") {
            return command(.bitnami, words)
        }
        guard depth < Self.depthLimit else { return nil }
        var path: String = program
        if Self.shells.contains(program.fileName) {
            let options: [String] = Self.takeOptions(&words) { !$0.hasPrefix("--") && $0.hasSuffix("o") }
            guard let operand = words.popFirst() else { return nil }
            if options.contains(where: { !$0.hasPrefix("--") && $0.contains("c") }) {
                return try find(inScript: operand, environment: environment, depth: depth)
            }
            path = operand
        } else if !program.hasSuffix(".sh"), !program.fileName.contains("entrypoint") {
            otherPrograms.append(program.fileName)
            return nil
        }
        let text: String? = try scripts(path)
        if let text, let found = try find(inScript: text, environment: environment, depth: depth) { return found }
        // An entrypoint usually ends by running its arguments.
        if words.first?.hasPrefix("-") == false {
            return try find(in: words, environment: environment, depth: depth + 1)
        }
        if text == nil, depth == 0 { return command(.script(path), words) }
        otherPrograms.append(path.fileName)
        return nil
    }

    /// Scripts handle a restart or a join in a branch, and set up users on a server in the background. So the first
    /// start that is neither takes precedence.
    private mutating func find(inScript text: String, environment: [String: String], depth: Int)
        throws(CommandFailure) -> EtcdCommand?
    {
        var script = ShellScript(text, environment: environment, budget: budget)
        var best: (command: EtcdCommand, rank: Int)?
        while let line = script.next() {
            guard let found = try find(in: line.words[...], environment: line.environment, depth: depth + 1) else {
                continue
            }
            let rank: Int = found.kind == .proxy ? 3 : line.isInBackground ? 2 : line.isConditional ? 1 : 0
            if best != nil { otherPrograms.append("another start of etcd") }
            if rank < best?.rank ?? .max { best = (found, rank) }
        }
        return best?.command
    }

    private static func unwrapped(_ line: ArraySlice<String>, environment: inout [String: String])
        -> ArraySlice<String>
    {
        var words: ArraySlice<String> = line
        while let first = words.first {
            if let (name, value) = Variables.assignment(first) {
                environment[name] = String(value)
                words.removeFirst()
            } else if let withValue = wrappers[first.fileName] {
                words.removeFirst()
                _ = takeOptions(&words, hasValue: withValue.contains)
                if wrappersWithOperand.contains(first.fileName) { words = words.dropFirst() }
                // An unknown word is a further wrapper, or options.
                words = words.drop { $0.first == Variables.unknownMark && !$0.contains("/") }
            } else if first == "--" {
                words.removeFirst()
            } else {
                break
            }
        }
        return words
    }

    private static func takeOptions(_ words: inout ArraySlice<String>, hasValue: (String) -> Bool) -> [String] {
        var options: [String] = []
        while let option = words.first, option.hasPrefix("-"), options.last != "--" {
            options.append(option)
            words = words.dropFirst(hasValue(option) ? 2 : 1)
        }
        return options
    }
}
