import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckSystem

/// A file of `ETCD_…=` lines: `/etc/default/etcd`, a compose file's `env_file`, or the lines below its `environment`.
package enum VariableFile {
    /// The units of Debian and of many guides put these variables on etcd's command line.
    package static let flagVariables: [String] = [
        "DAEMON_ARGS", "ETCD_OPTS", "ETCD_ARGS", "ETCD_OPTIONS", "ETCD_EXTRA_ARGS",
    ]

    package static func isAboutEtcd(_ name: String) -> Bool {
        name.hasPrefix("ETCD_") || ServeFlags.byVariable[name] != nil || flagVariables.contains(name)
    }

    /// Whether the text sets one of etcd's variables, and none of the entries of etcd's YAML.
    package static func matches(_ text: String) -> Bool {
        guard YAMLFile.names(text).top.allSatisfy({ ServeFlags.byEntry[$0] == nil }) else { return false }
        return EnvironmentFile.joinedLines(of: text).contains { line in
            let assignment: String = line.trimmed.trimmingPrefix("export ").trimmed
            let name: Substring = assignment.prefix { $0 != "=" && $0 != ":" }
            let hasLater: Bool = assignment.dropFirst(name.count).first == "=" && assigns(assignment)
            return name.count < assignment.count && isAboutEtcd(name.trimmed) || hasLater
        }
    }

    /// Whether the text has `ETCD_…=` anywhere.
    private static func assigns(_ text: String) -> Bool {
        text.ranges(of: "ETCD_").contains { range in
            text[range.upperBound...].first { !$0.isLetter && !$0.isNumber && $0 != "_" } == "="
        }
    }

    /// - Parameter environment: the values of `$NAME` that the file does not set.
    package static func read(_ text: String, environment: [String: String]) throws(TextFile.Fault) -> EnvironmentFile {
        let lines: [String] = EnvironmentFile.joinedLines(of: text)
        let file = try EnvironmentFile(text, .mixed, outside: environment, isKnown: isAboutEtcd)
        // Such a line may set a guard in another notation, such as `ENV ETCD_…=` or `Environment="ETCD_…=`.
        let others: [Int] = file.skippedLines + [file.lines["Environment"]].compactMap(\.self)
        if let line = others.sorted().first(where: { lines[$0 - 1].contains("ETCD_") && lines[$0 - 1].contains("=") }) {
            throw TextFile.Fault("expected NAME=value: remove the text around the variable", line: line)
        }
        for (name, value) in file.variables.sorted(by: { $0.key < $1.key })
        where ServeFlags.byVariable[name] != nil && !flagVariables.contains(name) {
            guard assigns(value) || value.contains("etcd --") else { continue }
            let remedy: String = "put each variable on a line of its own, and flags into --etcd-flags"
            throw TextFile.Fault("the value of \(name) has a further setting: \(remedy)", line: file.lines[name] ?? 1)
        }
        return file
    }
}
