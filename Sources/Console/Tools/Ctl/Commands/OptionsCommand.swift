import Base

/// `etcdctl options` of etcd 3.7: the flags that every command takes.
enum OptionsCommand {
    static let command = Command(use: "options", short: "Show the global command-line flags", isAddition: true) { invocation in
        invocation.output.line("The following options can be passed to any command:\n")
        for line in lines(invocation.path.root.sharedFlags) { invocation.output.line(line) }
    }

    /// As pflag's `FlagUsages` lays them out.
    static func lines(_ flags: [Flag]) -> [String] {
        let rows = flags.sorted { $0.name < $1.name }.map { flag in
            let short = flag.short.map { "  -\(Character(Unicode.Scalar($0))), --" } ?? "      --"
            return (names: short + flag.name + (flag.typeName.isEmpty ? "" : " " + flag.typeName), usage: flag.usage + flag.shownStandard)
        }
        let width = rows.map(\.names.count).max() ?? 0
        return rows.map { $0.names + String(repeating: " ", count: width - $0.names.count + 3) + $0.usage }
    }
}

extension Flag {
    fileprivate var typeName: String {
        switch kind {
        case .bool: ""
        case .string: "string"
        case .strings: "strings"
        case .duration: "duration"
        case .int, .int64: "int"
        case .uint, .uint64: "uint"
        }
    }

    fileprivate var shownStandard: String {
        if ["", "false", "0", "0s", "[]"].contains(standard) { return "" }
        return " (default " + (kind == .string ? GoText.quoted(standard) : standard) + ")"
    }
}
