import Base
import QuarterdeckModel
import QuarterdeckSystem
import Server

/// The pages of `serve --help` and `serve --version`.
enum ServeHelp {
    private static let columns = 80

    static let example = """
        Example:
          quarterdeck serve --name n1 --data-dir /var/lib/quarterdeck
        """

    static let text: String = {
        var lines = ["USAGE: quarterdeck serve [flags]", ""]
        lines += wrapped("Runs one node in the foreground. Flags have etcd's names and meanings; --name value and --name=value are the same, and so are one dash and "
            + "two. Each can also come from its variable (ETCD_DATA_DIR for --data-dir). With --config-file, flags and variables are ignored. "
            + "One that restricts access is then refused, unless the file has that setting too. "
            + "Each flag is followed by its default.", indent: 0)
        lines.append("")
        lines += wrapped("Every flag of etcd 3.4 to 3.7 is understood. Those that change nothing here say so below, and in the log when they are "
            + "given; flags that would be dangerous to ignore are refused.", indent: 0)
        lines += ["", example]
        for group in ServeFlags.groups + ServeFlags.otherGroups {
            lines += ["", group.title + ":"]
            for flag in group.flags where !flag.isHidden {
                lines.append("  \(flag.label)" + (flag.standard.isEmpty ? "" : " '\(flag.standard)'"))
                lines += wrapped(flag.told, indent: 4)
            }
        }
        return lines.joined(separator: "\n")
    }()

    /// Scripts read the first line, so it is that of the program that they called.
    static func version(isCalledEtcd: Bool) -> String {
        let lines = ["quarterdeck Version: \(Version.text)", "etcd Version: \(ServerVersion.etcd)"]
        let note = "This node behaves like that release of etcd, and reports it to clients."
        return ((isCalledEtcd ? Array(lines.reversed()) : lines) + [note]).joined(separator: "\n")
    }

    /// A word that is longer than a line has one to itself.
    static func wrapped(_ text: String, indent: Int) -> [String] {
        Format.wrapped(text, columns - indent).map { String(repeating: " ", count: indent) + $0 }
    }
}

extension ServeFlag {
    /// The effect of the flag here, and its names in the releases of etcd.
    var told: String {
        [text, releases, entries.first.map { "In a file: \($0)." }].compactMap(\.self).joined(separator: " ")
    }

    private var releases: String? {
        // Some experimental names are in no release of etcd.
        let names = ([name] + otherNames).filter { ReleaseFlags.range(of: $0) != nil || !$0.hasPrefix("experimental-") }
        guard names.count > 1 || names.contains(where: { ReleaseFlags.range(of: $0) != nil }) else { return nil }
        return "(etcd: " + names.map { (names.count > 1 ? "--\($0) " : "") + (ReleaseFlags.range(of: $0) ?? "in all releases") }.joined(separator: ", ") + ")"
    }

    private var text: String {
        switch standing {
        case .works: help
        case .idle(let reason): "No effect: " + reason
        case .absent(let harmless, let reason): (harmless.first.map { "Anything but \($0) is refused: " } ?? "Refused: ") + reason + "."
        }
    }
}
