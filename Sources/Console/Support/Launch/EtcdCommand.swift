/// A command line that starts etcd, without the shells and wrappers around it. `EtcdFinder` finds it.
package struct EtcdCommand {
    package enum Kind: Equatable {
        /// The line has `etcd` or `quarterdeck serve`.
        case member
        /// `etcd grpc-proxy` or `etcd gateway`.
        case proxy
        /// The start script of Bitnami's image, which reads further variables.
        case bitnami
        /// The line has no program. The image's entry point may be etcd.
        case image
        /// A script that cannot be read. It may start etcd.
        case script(String)
    }

    /// These subcommands of the program `etcd` are not members.
    package static let proxies: Set<String> = ["grpc-proxy", "gateway"]

    package let kind: Kind
    package let arguments: [String]
    package let environment: [String: String]

    package init(_ kind: Kind = .member, arguments: [String], environment: [String: String]) {
        self.kind = kind
        self.arguments = arguments
        self.environment = environment
    }

    /// An argument that is not a flag's value is known only when the line runs, such as `"$@"`. It may be any flags.
    package var hasUnknownFlags: Bool {
        zip([""] + arguments, arguments).contains { before, word in
            word.first == Variables.unknownMark && (!before.hasPrefix("-") || before.contains("="))
        }
    }

    /// The flags and `ETCD_` variables, by the flag's name without dashes. etcd ignores an empty variable.
    package var flags: [String: String] {
        var flags: [String: String] = [:]
        for (name, value) in environment where name.hasPrefix("ETCD_") && !value.isEmpty {
            flags[name.dropFirst("ETCD_".count).lowercased().replacing("_", with: "-")] = value
        }
        for (word, next) in zip(arguments, arguments.dropFirst() + ["-"]) where word.hasPrefix("-") {
            let parts = word.drop { $0 == "-" }.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            flags[String(parts[0])] = parts.count == 2 ? String(parts[1]) : next.hasPrefix("-") ? "true" : next
        }
        return flags
    }
}
