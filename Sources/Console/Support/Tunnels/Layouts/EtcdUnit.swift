import Base
import QuarterdeckLaunch
import QuarterdeckPlatform

/// etcd's systemd unit with its drop-ins, as `systemctl cat` prints them.
struct EtcdUnit {
    private var assignments: [String: String] = [:]
    private var commandLine: String?
    private var directory: String?
    /// The paths of `EnvironmentFile`. A later file overrides an earlier one.
    private(set) var files: [String] = []

    init(_ text: String) {
        for line in text.replacing("\\\n", with: " ").split(whereSeparator: \.isNewline) {
            let sides = line.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            guard sides.count == 2 else { continue }
            let value = sides[1].trimmed(of: " \t").replacing("%p", with: "etcd").replacing("%N", with: "etcd")
                .replacing("%H", with: Variables.unknown("host"))
            // An empty value resets a list.
            switch sides[0].trimmed(of: " \t") {
            case "ExecStart": commandLine = String(value.drop { "-+!:".contains($0) })
            case "WorkingDirectory": directory = String(value.trimmingPrefix("-"))
            case "EnvironmentFile": files = value.isEmpty ? [] : files + [String(value.trimmingPrefix("-"))]
            case "Environment": assign(String(value))
            default: break
            }
        }
    }

    private mutating func assign(_ text: String) {
        if text.isEmpty { assignments = [:] }
        for (name, value) in (ShellWords.split(text) ?? []).compactMap(Variables.assignment) {
            assignments[name] = String(value)
        }
    }

    /// - Parameter variables: those of `files`.
    /// - Returns: nil if there is neither a unit nor a variable of etcd.
    func settings(variables: [String: String]) -> EtcdSettings? {
        let environment = assignments.merging(variables) { _, file in file }
        // systemd quotes and expands words much as a shell does.
        let known = Variables(.shell, budget: ExpansionBudget()) { environment[$0] }
        let words = ShellWords.split(commandLine ?? "", variables: known) ?? []
        let command =
            EtcdFinder.member(in: words, environment: environment)
            ?? EtcdCommand(arguments: words, environment: environment)
        guard commandLine != nil || !command.flags.isEmpty else { return nil }
        return EtcdSettings(command, source: "the unit etcd", directory: directory)
    }
}
