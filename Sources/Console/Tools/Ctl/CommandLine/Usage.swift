import Base
import Server

/// What `--help` prints, laid out as etcdctl 3.5 does it: people have pages of it in their notes. What is new here stands at the end.
struct Usage {
    var path: CommandPath
    /// etcdctl forgets `--help` where it was asked for a command that there is not.
    var hasHelp = true

    var text: String {
        let command = path.command, isRoot = path.commands.count == 1
        var page = "NAME:\n\t\(isRoot ? command.name : path.name) - \(command.short)\n"
        page += "\nUSAGE:\n\t\(path.commands.dropLast().map { $0.name + " " }.joined())\(isRoot ? command.name : command.use) [flags]\n"
        if isRoot { page += "\nVERSION:\n\t\(ServerVersion.etcd)\n" }
        if !command.subcommands.isEmpty {
            page += "\nAPI VERSION:\n\t3.5\n\n\nCOMMANDS:\n"
            for (name, short) in Usage.runnable(below: command, isAddition: false) { page += "\t\(name)\t\(short)\n" }
        }
        if !command.long.isEmpty {
            page += "\nDESCRIPTION:\n"
            var lines = command.long.split(separator: "\n", omittingEmptySubsequences: false)
            while lines.first?.allSatisfy(\.isWhitespace) == true { lines.removeFirst() }
            while lines.last?.allSatisfy(\.isWhitespace) == true { lines.removeLast() }
            for line in lines { page += "\t\(line)\n" }
        }
        page += "\nOPTIONS:\n" + Usage.lines(path.ownFlags.filter { !$0.isAddition && (hasHelp || $0.name != "help") })
        if !isRoot { page += "\nGLOBAL OPTIONS:\n" + Usage.lines(path.inheritedFlags.filter { !$0.isAddition }) }
        page += "\n"
        return TabbedText.aligned(page + additions)
    }

    /// What etcdctl 3.5 does not have comes after its text.
    private var additions: String {
        let commands = Usage.runnable(below: path.command, isAddition: true)
        let flags = (path.ownFlags + path.inheritedFlags).filter(\.isAddition)
        if commands.isEmpty, flags.isEmpty { return "" }
        var page = "NOT IN ETCDCTL 3.5:\n"
        for (name, short) in commands { page += "\t\(name)\t\(short)\n" }
        // Columns of their own.
        if !commands.isEmpty, !flags.isEmpty { page += "\n" }
        return page + Usage.lines(flags) + "\n"
    }

    private static func runnable(below command: Command, isAddition: Bool) -> [(name: String, short: String)] {
        command.subcommands.sorted { $0.name < $1.name }.flatMap { child -> [(name: String, short: String)] in
            // What is in a new command is new.
            let own = child.run != nil && child.isAddition == isAddition ? [(child.name, child.short)] : []
            let below = child.isAddition && !isAddition ? [] : runnable(below: child, isAddition: isAddition && !child.isAddition).map { ("\(child.name) \($0.name)", $0.short) }
            return own + below
        }
    }

    private static func lines(_ flags: [Flag]) -> String {
        flags.map { flag in
            let short = flag.short.map { "  -\(Character(Unicode.Scalar($0))), --" } ?? "      --"
            let standard = flag.kind == .string ? "=" + GoText.quoted(flag.standard) : "=" + flag.standard
            return "\(short)\(flag.name)\(flag.standsAlone ? "[\(standard)]" : standard)\t\(flag.usage)\n"
        }.joined()
    }
}

/// Columns as Go's text/tabwriter lays them out with tabs of eight: a column is as wide as the widest of the cells above and below each other.
enum TabbedText {
    static func aligned(_ text: String) -> String {
        var lines = text.split(separator: "\n", omittingEmptySubsequences: false).map { $0.split(separator: "\t", omittingEmptySubsequences: false).map(String.init) }
        align(&lines, 0..<lines.count, column: 0)
        return lines.map { $0.joined() }.joined(separator: "\n")
    }

    /// Pads the cells of `column` with the tabs behind them, block by block. The last cell of a line belongs to no column.
    private static func align(_ lines: inout [[String]], _ range: Range<Int>, column: Int) {
        var start = range.lowerBound
        while start < range.upperBound {
            guard lines[start].count > column + 1 else {
                start += 1
                continue
            }
            let end = (start..<range.upperBound).first { lines[$0].count <= column + 1 } ?? range.upperBound
            let widest = lines[start..<end].map { $0[column].unicodeScalars.count }.max()!
            let width = (widest + 1 + 7) / 8 * 8
            for line in start..<end {
                let tabs = (width - lines[line][column].unicodeScalars.count + 7) / 8
                lines[line][column] += String(repeating: "\t", count: tabs)
            }
            align(&lines, start..<end, column: column + 1)
            start = end
        }
    }
}
