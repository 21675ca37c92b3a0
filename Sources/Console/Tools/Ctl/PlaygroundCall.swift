import Client
import QuarterdeckConnections

/// A command line of etcdctl in a script that runs under a playground.
///
/// The script's author could not know of the playground's variables, and etcdctl refuses a flag beside its variable.
/// This decides which variables yield. The line may be for any release of etcdctl.
struct PlaygroundCall {
    private let preset: PresetVariables
    private let environment: [String: String]
    /// nil: our `ctl` does not know the command.
    private let path: CommandPath?
    private var flags: FlagSet

    /// The names that the v2 API of etcdctl 3.4 and 3.5 has for `--endpoints`.
    private static let oldFlags: [Flag] = [Flag("peers", short: "C", .strings, ""), Flag("endpoint", .strings, "")]

    init(_ words: [[UInt8]], to tool: Ctl, preset: PresetVariables, environment: [String: String]) {
        self.preset = preset
        self.environment = environment
        let found = try? CommandPath.find(words, in: tool.root)
        path = found?.path
        let known: CommandPath = path ?? CommandPath(commands: [tool.root])
        flags = FlagSet(known.ownFlags + known.inheritedFlags + Self.oldFlags)
        let rest: [[UInt8]] = found?.words ?? words
        flags.parseKnown(tool.isOwnName ? flags.withClusterAsContext(rest) : rest)
    }

    /// The playground's variables that the line must not see.
    var droppedVariables: Set<String> {
        var unchanged = Set(preset.values.keys.filter { environment[$0] == preset.values[$0] })
        // A script that sets a password has also chosen the user, even if that is root too.
        if !unchanged.contains("ETCDCTL_PASSWORD"), environment["ETCDCTL_PASSWORD"] != nil {
            unchanged.remove("ETCDCTL_USER")
        }
        var dropped = Set(flags.flags.filter { flags.isSet($0.name) }.map { $0.variable("ETCDCTL") })
        dropped.formIntersection(preset.values.keys)
        guard isForPlayground else { return dropped.union(unchanged.subtracting(["ETCDCTL_ENDPOINTS"])) }
        let hasPassword: Bool = setting("user")?.contains(":") == true
        return hasPassword ? dropped.union(unchanged.intersection(["ETCDCTL_PASSWORD"])) : dropped
    }

    /// Whether the line's flags send it to another cluster.
    var leavesPlayground: Bool { flags.isSet("endpoints") && !flags.isSet("context") && !isForPlayground }

    /// Whether etcdctl will start a command of the script.
    var startsCommand: Bool {
        path?.name == "lock" ? flags.arguments.count > 1 : path?.name == "watch" && flags.countBeforeDashes != nil
    }

    private var isForPlayground: Bool { !endpoints.isEmpty && endpoints.allSatisfy(preset.isOfPlayground) }

    /// Empty: DNS or a named cluster has them.
    private var endpoints: [String] {
        if let name = ["endpoints", "peers", "endpoint"].first(where: flags.isSet) {
            return flags.list(name).flatMap { ListText.words($0) }
        }
        guard setting("context") == nil, setting("discovery-srv") == nil else { return [] }
        return setting("endpoints").map { ListText.words($0) } ?? flags.list("endpoints")
    }

    /// The value of a flag, or else of its variable. nil: neither has one.
    private func setting(_ name: String) -> String? {
        let value: String? =
            flags.isSet(name) ? flags.text(name) : environment[flags.flag(named: name)!.variable("ETCDCTL")]
        return value?.isEmpty == false ? value : nil
    }
}
