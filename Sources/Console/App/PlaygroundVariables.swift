import ArgumentParser
import QuarterdeckSystem

/// The variables that stand for flags of `playground`. A CI service often cannot be given arguments.
enum PlaygroundVariables {
    private static let options = [
        "engine", "nodes", "data-dir", "base-port", "from", "listen", "advertise", "fault-listen", "ready-file",
    ]
    private static let switches = ["tls", "auth", "fail-like-etcd"]

    /// The flags that the environment sets. Put them before those of the command line, which then take precedence.
    /// - Throws: `CommandFailure` that names a variable with a wrong value.
    static func arguments(_ environment: [String: String]) throws -> [String] {
        try (options + switches).compactMap { flag in
            let name = "QUARTERDECK_" + flag.uppercased().replacing("-", with: "_")
            guard let value = environment[name], !value.isEmpty else { return nil }
            do {
                return try argument(flag, value)
            } catch {
                let reason = PlaygroundCommand.message(for: error)
                throw CommandFailure(description: "\(name)=\(value): \(reason)", status: 64)
            }
        }
    }

    private static func argument(_ flag: String, _ value: String) throws -> String? {
        guard switches.contains(flag) else {
            _ = try PlaygroundCommand.parse(["--\(flag)=\(value)"])
            return "--\(flag)=\(value)"
        }
        switch value.lowercased() {
        case "true", "1": return "--\(flag)"
        case "false", "0": return nil
        default: throw ValidationError("give true or false")
        }
    }
}
