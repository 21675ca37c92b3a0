import Base
import QuarterdeckPlatform
import QuarterdeckServe

/// quarterdeck(1), made of what the commands say about themselves and of the table of `serve`'s flags.
enum Manual {
    static func page() throws -> String {
        let program = try JSONDecoder().decode(Described.self, from: Data(Synopsis._dumpHelp().utf8)).command
        let commands = program.shown
        var page = Page()
        page.line(".TH QUARTERDECK 1 \"\" \"quarterdeck \(Version.text)\" \"User Commands\"")
        page.section("NAME")
        page.text("quarterdeck - \(program.abstract ?? "")")
        page.section("SYNOPSIS")
        for command in commands { page.synopsis(command) }
        page.section("DESCRIPTION")
        // The examples have a section of their own.
        page.text(String(program.discussion?.split(separator: "\n\n").first ?? ""))

        page.section("COMMANDS")
        // What several commands take is described once.
        let common = commands.flatMap(\.options).reduce(into: [Described.Argument: Int]()) { $0[$1, default: 0] += 1 }.filter { $1 > 1 }
        for command in commands {
            page.subsection(command.name)
            page.paragraph(command.abstract ?? "")
            page.discussion(command.discussion ?? "")
            guard command.commandName != "serve" else {
                page.paragraph("See FLAGS OF SERVE.")
                continue
            }
            for argument in command.positionals { page.entry(argument.synopsis, argument.text) }
            for option in command.options where common[option] == nil { page.entry(option.synopsis, option.text) }
            let others = command.options.filter { common[$0] != nil }.map(\.name)
            if !others.isEmpty { page.paragraph("Also, see OPTIONS: \(others.joined(separator: ", ")).") }
        }
        page.section("OPTIONS")
        page.paragraph("These are the same for several commands.")
        var listed: Set<Described.Argument> = []
        for option in commands.flatMap(\.options) where common[option] != nil && listed.insert(option).inserted { page.entry(option.synopsis, option.text) }

        page.section("FLAGS OF SERVE")
        page.paragraph("They have etcd's names and meanings. Each is followed by its default.")
        for group in ServeSynopsis.groups {
            page.subsection(group.title)
            for flag in group.flags { page.entry("--\(flag.name)" + (flag.standard.isEmpty ? "" : " \(flag.standard)"), flag.text) }
        }
        for (title, entries) in [("EXIT STATUS", statuses), ("ENVIRONMENT", variables), ("FILES", files)] {
            page.section(title)
            for (name, text) in entries { page.entry(name, text) }
        }
        page.section("EXAMPLES")
        for (command, text) in examples { page.example(text, command) }
        page.section("SEE ALSO")
        page.line(".BR etcd (1),\n.BR etcdctl (1)")
        return page.lines.joined(separator: "\n")
    }

    static let examples = [
        ("quarterdeck", "Three nodes on this machine, and the console on them:"),
        ("quarterdeck attach --endpoints host1:2379,host2:2379 --user root", "The console on a running cluster:"),
        ("quarterdeck learn", "A course on etcd and Raft, on a live cluster:"),
        ("quarterdeck test -- ./program", "Your program, with the faults that break clients of etcd:"),
        ("quarterdeck playground -- make check", "Tests on a cluster that fails as etcd does:"),
        ("quarterdeck fault isolate leader for 10s", "Inject a fault into the running playground:"),
        ("quarterdeck scenario leader-killed-five-times --json", "A scripted experiment, for scripts:"),
        ("quarterdeck run Procfile.dev --base-port 6000", "The services of a Procfile, side by side:"),
        ("quarterdeck exporter --endpoints host1:2379 --count /registry/", "Metrics of a cluster that Prometheus cannot reach:"),
        ("quarterdeck serve --name n1 --data-dir /var/lib/quarterdeck", "One node without a console:"),
        ("quarterdeck apply cluster.yaml --dry-run", "Show the steps that make a cluster match its file:"),
        ("quarterdeck snapshot save backup.db --endpoints 127.0.0.1:2379", "A backup that etcd's tools read, too:"),
        ("quarterdeck backup run --to /var/backups/etcd --keep 7d", "Continuous backups of every change:"),
        ("quarterdeck backup restore --from /var/backups/etcd --at 20m --output backup.db", "All keys as they were twenty minutes ago:"),
        ("quarterdeck open backup.db", "The keys of a snapshot, at every revision that it has:"),
        ("quarterdeck ctl get /app/ --prefix", "What etcdctl does, with its commands and flags:"),
        ("quarterdeck dump /app/ -o app.jsonl", "Export a directory of keys:"),
        ("quarterdeck load app.jsonl --map /app/=/test/ --dry-run", "Preview an import under another prefix:"),
        ("quarterdeck copy staging production /app/", "Copy a directory of keys to another cluster:"),
        ("quarterdeck check /var/lib/quarterdeck", "Verify the files of a stopped node:"),
    ]

    private static let statuses = [
        ("0", "Done; of scenario: every expectation held; of check: the files are sound."),
        (
            "1",
            "It failed; of scenario: an expectation did not hold; of test: a step failed; "
                + "of check: the files are damaged."
        ),
        ("2", "The file of a scenario cannot be used; test could not test; check could not look."),
        ("64", "The command line is wrong. (ctl and utl have the statuses of etcdctl and etcdutl.)"),
        ("128+n", "Signal n ended it."),
    ]

    private static let variables = [
        ("ETCDCTL_ENDPOINTS, ETCDCTL_USER, ETCDCTL_CACERT ...", "As for etcdctl: the options of the same names. Options take precedence."),
        ("ETCD_NAME, ETCD_DATA_DIR ...", "Flags of serve, as for etcd: --data-dir is ETCD_DATA_DIR. Flags take precedence."),
        ("XDG_CONFIG_HOME", "The parent of quarterdeck/ with your themes and scenarios. Default: ~/.config."),
        ("QUARTERDECK_ETCD_DIR", "Where etcd is for --engine etcd, if not in the PATH."),
        ("QUARTERDECK_FAULT_URL, QUARTERDECK_FAULT_TOKEN", "The playground of fault. It sets them for its commands."),
        (
            "QUARTERDECK_ENGINE, QUARTERDECK_NODES, QUARTERDECK_DATA_DIR, QUARTERDECK_BASE_PORT, QUARTERDECK_FROM",
            "The options of playground with the same names. Options take precedence."
        ),
        ("QUARTERDECK_ETCD_FLAGS", "Likewise: flags of etcd for all nodes."),
        ("QUARTERDECK_TLS, QUARTERDECK_AUTH", "Likewise, with true or false."),
        (
            "QUARTERDECK_LISTEN, QUARTERDECK_ADVERTISE, QUARTERDECK_FAULT_LISTEN",
            "Likewise. Clients of the last one must send the token that you set in QUARTERDECK_FAULT_TOKEN."
        ),
        ("QUARTERDECK_READY_FILE", "An empty file that playground or serve keeps while it serves."),
        ("QUARTERDECK_CONTAINER_HOST", "In a container: the host that gets connections to unused ports of localhost."),
        ("QUARTERDECK_STEP", "The step that test has played before its --check."),
        ("QUARTERDECK_NOT_TESTED", "Tells test that the calls of a process are not those of the tested program."),
        ("VISUAL, EDITOR", "The editor for values."),
        ("TERM, COLORTERM, NO_COLOR", "Which colours the console uses."),
    ]

    private static let files = [
        ("~/.config/quarterdeck/themes/NAME.yaml", "Your themes."),
        ("~/.config/quarterdeck/scenarios/NAME.yaml", "Your scenarios."),
        ("~/.config/quarterdeck/lessons/NAME.yaml", "Your lessons."),
        ("~/.local/state/quarterdeck/lessons.json", "How far you have come in each lesson."),
        ("~/.local/state/quarterdeck/unfinished", "Edits and interrupted writes of a console that a signal has ended."),
        ("~/.config/quarterdeck/decoders.yaml", "Commands that make text of values: a line of prefix: command for each."),
        ("/etc/default/quarterdeck", "Settings of the service quarterdeck, where a package installed it."),
    ]
}

/// What `--experimental-dump-help` prints, as far as it is used here.
struct Described: Decodable {
    var command: Command

    struct Command: Decodable {
        var commandName: String
        var superCommands: [String]?
        var abstract: String?
        var discussion: String?
        var shouldDisplay: Bool
        var subcommands: [Command]?
        var arguments: [Argument]?

        var name: String { ((superCommands ?? []) + [commandName]).joined(separator: " ") }
        /// Those that do something, in the order of the help.
        var shown: [Command] {
            (subcommands ?? []).filter { $0.shouldDisplay && $0.commandName != "help" }.flatMap { $0.subcommands == nil ? [$0] : $0.shown }
        }
        var positionals: [Argument] { (arguments ?? []).filter { $0.shouldDisplay && $0.kind == "positional" } }
        var options: [Argument] {
            let all = (arguments ?? []).filter { $0.shouldDisplay && $0.kind != "positional" }
            return all.filter { !["--help", "--version"].contains($0.name) }.map { option in
                // ArgumentParser gives `--no-x` the text of `--x`.
                guard let positive = all.first(where: { option.name == "--no-\($0.name.dropFirst(2))" }),
                    positive.abstract == option.abstract
                else { return option }
                var negative = option
                negative.abstract = "The opposite of \(positive.name)."
                return negative
            }
        }
    }

    struct Argument: Decodable, Hashable {
        var kind: String
        var shouldDisplay: Bool
        var isOptional: Bool
        var isRepeating: Bool
        var names: [Name]?
        var valueName: String?
        var defaultValue: String?
        var abstract: String?
        var discussion: String?

        struct Name: Decodable, Hashable {
            var kind: String
            var name: String
            var text: String { (kind == "long" ? "--" : "-") + name }
        }

        var name: String { names?.first { $0.kind == "long" }?.text ?? names?.first?.text ?? valueName ?? "" }
        var synopsis: String {
            guard kind != "positional" else { return "\(valueName ?? "")\(isRepeating ? " ..." : "")" }
            return (names ?? []).map(\.text).joined(separator: ", ") + (kind == "option" ? " \(valueName ?? "value")" : "")
        }
        var text: String { [abstract, discussion, defaultValue.map { "(default: \($0))" }].compactMap(\.self).joined(separator: " ") }
    }
}

/// Lines for troff with the macros of man(7).
private struct Page {
    private(set) var lines: [String] = []

    mutating func line(_ raw: String) { lines.append(raw) }

    /// A hyphen that is typed must not become a dash; a full stop or a quotation mark must not begin a line.
    private static func escaped(_ text: String) -> String {
        let text = text.replacing("\\", with: "\\e").replacing("-", with: "\\-")
        return text.hasPrefix(".") || text.hasPrefix("'") ? "\\&" + text : text
    }

    mutating func text(_ text: String) { for part in text.split(separator: "\n") { lines.append(Page.escaped(String(part))) } }
    mutating func section(_ title: String) { lines.append(".SH \"\(title)\"") }
    mutating func subsection(_ title: String) { lines.append(".SS \"\(Page.escaped(title))\"") }

    mutating func paragraph(_ text: String) {
        guard !text.isEmpty else { return }
        lines.append(".PP")
        self.text(text)
    }

    /// Keeps the paragraphs of a command's help. Indented lines are commands, which troff must not fill or hyphenate.
    mutating func discussion(_ text: String) {
        for part in text.split(separator: "\n\n") {
            lines.append(".PP")
            for line in part.split(separator: "\n") {
                let escaped = Page.escaped(String(line))
                lines += line.hasPrefix(" ") ? [".nf", escaped, ".fi"] : [escaped]
            }
        }
    }

    mutating func entry(_ name: String, _ text: String) {
        lines += [".TP", "\\fB\(Page.escaped(name))\\fR"]
        self.text(text)
    }

    mutating func synopsis(_ command: Described.Command) {
        var words = command.positionals.map { argument in
            let name = "\\fI\(Page.escaped(argument.valueName ?? ""))\\fR" + (argument.isRepeating ? " ..." : "")
            return argument.isOptional ? "[\(name)]" : name
        }
        if !command.options.isEmpty { words.insert("[\\fIoptions\\fR]", at: 0) }
        lines += ["\\fB\(Page.escaped(command.name))\\fR \(words.joined(separator: " "))", ".br"]
    }

    mutating func example(_ text: String, _ command: String) {
        paragraph(text)
        lines += [".PP", ".in +4n", ".nf", Page.escaped(command), ".fi", ".in"]
    }
}
