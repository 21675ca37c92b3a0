import Base
import Client

/// One run of a command: what was typed, and where answers go.
struct Invocation: Sendable {
    let path: CommandPath
    /// As typed. `settings` also has what the environment says.
    let flags: FlagSet
    let environment: [String: String]
    /// Those of a playground that yield to this command line. A command that it starts still gets them.
    var droppedVariables: Set<String> = []
    let output: Output
    /// Comes to its end when the command is to stop: ^C or a polite kill. Only for commands that handle signals.
    let stopped: StopSignal
    /// Passwords may be asked for: not while a shell completes a line.
    var mayAsk = true

    /// Words that are no flags: any bytes.
    var arguments: [[UInt8]] { flags.arguments }
    /// For words that can only be text.
    func text(_ index: Int) -> String { String(decoding: arguments[index], as: UTF8.self) }

    /// The flags, and under them the variables of the same names: ETCDCTL_ENDPOINTS for --endpoints.
    func settings() throws(Failure) -> FlagSet {
        var settings = flags
        let shared = path.inheritedFlags + path.root.sharedFlags.filter { _ in path.commands.count == 1 }
        // Those of `watch` are its own.
        let known = Dictionary(shared.map { ($0.variable("ETCDCTL"), $0) }) { $1 }
        let skipped: Set<String> = Invocation.read.union(droppedVariables)
        for (name, value) in environment.sorted(by: { $0.key < $1.key })
        where name.hasPrefix("ETCDCTL_") && !skipped.contains(name) {
            guard let flag = known[name], !value.isEmpty || flags.isSet(flag.name) else {
                output.log("warn", "unrecognized environment variable", "environment-variable", "\(name)=\(value)")
                continue
            }
            guard !flags.isSet(flag.name) else {
                output.log(
                    "fatal", "conflicting environment variable is shadowed by corresponding command-line flag (either unset environment variable or disable flag))",
                    "environment-variable", name)
                throw Failure(.error, nil, hint: "unset \(name), or leave out --\(flag.name)")
            }
            do throws(FlagSet.Fault) { try settings.set(flag, Array(value.utf8)) } catch {
                output.log("warn", "environment variable without effect: \(error.message)", "environment-variable", "\(name)=\(value)")
            }
        }
        return settings
    }

    /// Variables that are no flags.
    private static let read: Set<String> = ["ETCDCTL_API", "ETCDCTL_WATCH_KEY", "ETCDCTL_WATCH_RANGE_END"]

    func printer(_ settings: FlagSet) throws(Failure) -> Printer {
        let name = settings.text(settings.isSet("output") ? "output" : "write-out")
        guard let format = Format(rawValue: name) else {
            throw Failure(.badFeature, "unsupported output format", hint: "there are simple, fields, json, protobuf, table and yaml")
        }
        return Printer(format: format, isHex: settings.flag(named: "hex") != nil && settings.bool("hex"), output: output)
    }
}
