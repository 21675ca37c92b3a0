import ArgumentParser
import QuarterdeckSystem

/// The variables that stand for flags of `playground`. A CI service often cannot be given arguments.
enum PlaygroundVariables {
    private static let options = [
        "engine", "nodes", "data-dir", "base-port", "from", "listen", "advertise", "fault-listen", "ready-file",
        "etcd-flags",
    ]
    private static let switches = ["tls", "auth", "fail-like-etcd"]

    /// - Parameter flag: without its dashes.
    static func name(of flag: String) -> String { "QUARTERDECK_" + flag.uppercased().replacing("-", with: "_") }

    /// The variables that are in effect, because the command line does not have their flags.
    static func effective(_ environment: [String: String], typed: [String]) -> [String: String] {
        let flags = typed.prefix { $0 != "--" }.map { $0.prefix { $0 != "=" } }
        let names = (options + switches).filter { !flags.contains("--\($0)") }.map(name(of:))
        return environment.filter { names.contains($0.key) && !$0.value.isEmpty }
    }

    /// The flags that the environment sets. Put them before those of the command line, which then take precedence.
    /// - Throws: `CommandFailure` that names a variable with a wrong value.
    static func arguments(_ environment: [String: String]) throws -> [String] {
        try (options + switches).compactMap { flag in
            let name = name(of: flag)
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
        case "false", "0": return flag == "fail-like-etcd" ? "--fast-failover" : nil
        default: throw ValidationError("give true or false")
        }
    }
}
