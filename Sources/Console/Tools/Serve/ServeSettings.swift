import Base
import QuarterdeckPlatform
import QuarterdeckSystem
import Server

/// What `serve` was told, from wherever: each value belongs to a row of `ServeFlags` and has its form.
package struct ServeSettings: Sendable {
    /// By the row's first name; never empty.
    private(set) var given: [String: String] = [:]
    /// The items of rows with names, where `given` cannot express them: an empty name, or one with a comma.
    private var items: [String: [String]] = [:]
    /// From `--config-file`, which leaves no say to flags and variables.
    private(set) var file: String?
    /// For the log: what is ignored and why.
    private(set) var warnings: [String] = []

    package init() {}

    // MARK: Reading

    /// The action that a command line requests.
    enum Action: Sendable {
        case help, version
        case run(ServeSettings)
    }

    /// Flags over environment over defaults, or the file alone. etcd's rules, and its words where it has them.
    static func read(
        _ words: [String], environment: [String: String], defaults: [String: String] = [:]
    ) throws(CommandFailure) -> Action {
        var settings = ServeSettings()
        guard let flags = try settings.parse(words) else { return words.contains(where: isHelp) ? .help : .version }
        let path = flags["config-file"] ?? environment["ETCD_CONFIG_FILE"] ?? ""
        try settings.takeImageVariables(environment)
        if path.isEmpty {
            try settings.take(flags: flags, environment: environment)
            for (name, value) in defaults where !settings.isGiven(name) { settings.set(name, value) }
        } else {
            settings.warnOfIgnored(flags: flags, environment: environment, beside: path)
            try settings.take(file: path)
            try settings.refuseIgnoredGuards(flags: flags, environment: environment)
            // A console's nodes get their options from it alone.
            settings.given["supervised"] = flags["supervised"]
        }
        settings.dropV2(flags: path.isEmpty ? flags : [:])
        try settings.refuseLostGuards(environment)
        try settings.check()
        try settings.openGates()
        return .run(settings)
    }

    private static func isHelp(_ word: String) -> Bool { ["-h", "-help", "--help"].contains(word) }

    /// As Go's package reads: one dash or two, a value behind `=` or in the next word; of what is said twice the last counts.
    /// - Returns: nil when help or version is wanted.
    package func parse(_ words: [String]) throws(CommandFailure) -> [String: String]? {
        func wrong(_ line: String) -> CommandFailure { CommandFailure(description: line + "  (serve --help lists the flags)", status: 64) }
        var flags: [String: String] = [:]
        var rest = words[...]
        while let word = rest.popFirst() {
            if ServeSettings.isHelp(word) || word == "--version" || word == "-version" { return nil }
            guard word.hasPrefix("-"), word != "-", word != "--" else { throw wrong("'\(word)' is not a valid flag") }
            let text = word.dropFirst(word.hasPrefix("--") ? 2 : 1)
            let name = String(text.prefix { $0 != "=" })
            guard let flag = ServeFlags.byName[name], flag.source == .anywhere else {
                let known = ServeFlags.groups.flatMap(\.flags).filter { !$0.isHidden }.map(\.name)
                throw wrong("unknown flag --\(name)" + Spelling.hint(flag: name, in: known))
            }
            if let equals = text.firstIndex(of: "=") {
                flags[flag.name] = String(text[text.index(after: equals)...])
            } else if flag.isTruth {
                // Go would take a value in the next word for nonsense; saying it so can only mean one thing.
                if let next = rest.first, ServeFlag.truth(next) != nil { flags[flag.name] = rest.removeFirst() } else { flags[flag.name] = "true" }
            } else if case .anything = flag.form {
                flags[flag.name] = "true"
            } else {
                guard let value = rest.popFirst() else { throw wrong("--\(name) needs a value") }
                flags[flag.name] = value
            }
        }
        return flags
    }

    private mutating func take(flags: [String: String], environment: [String: String]) throws(CommandFailure) {
        for name in environment.keys.sorted() where name.hasPrefix("ETCD_") {
            guard let value = environment[name], !value.isEmpty else { continue }
            if name == "ETCD_VERSION" {
                warnings.append("cannot set special environment variable ETCD_VERSION")
            } else if let flag = ServeFlags.row(ofVariable: name) {
                guard flag.source == .anywhere else { continue }
                guard flags[flag.name] == nil else {
                    throw CommandFailure(description: "conflicting environment variable \(name) is shadowed by corresponding command-line flag --\(flag.name) "
                        + "(either unset environment variable or disable flag)", status: 1)
                }
                given[flag.name] = value
            } else if name != "ETCD_UNSUPPORTED_ARCH" {
                warnings.append("unrecognized environment variable \(name)")
            }
        }
        for (name, value) in flags {
            // A text, or a list, may be empty and is none then.
            guard !value.isEmpty || ServeFlags.flag(name).mayBeEmpty else { throw CommandFailure(description: "--\(name) needs a value", status: 64) }
            if !value.isEmpty { given[name] = value } else if ServeFlags.flag(name).isNames { items[name] = [""] }
        }
        if flags["discovery-password"]?.isEmpty == false || flags["discovery-user"]?.contains(":") == true {
            warnings.append("the password of --discovery-user is on the command line, where every user of this machine can read it: set ETCD_DISCOVERY_PASSWORD instead")
        }
    }

    private mutating func take(file path: String) throws(CommandFailure) {
        file = path
        let content = try ServeConfigFile(path)
        (given, items) = (content.values, content.names)
        warnings += content.unknown.map { "\(path): nothing here is called \($0)" }
    }

    private mutating func warnOfIgnored(flags: [String: String], environment: [String: String], beside path: String) {
        let rows: [ServeFlag] = ServeFlags.all.filter {
            $0.source == .anywhere && !["config-file", "supervised"].contains($0.name)
        }
        let ignored: [String] =
            rows.filter { flags[$0.name] != nil }.map(\.label)
            + rows.map { ServeFlag.variable($0.name) }.filter { environment[$0]?.isEmpty == false }
        guard !ignored.isEmpty else { return }
        warnings.append("\(path) has the configuration, so these are ignored: \(ignored.joined(separator: ", "))")
    }

    /// These variables count beside a file, too. Their values are never printed, because one is a password.
    private mutating func takeImageVariables(_ environment: [String: String]) throws(CommandFailure) {
        for (name, value) in environment.sorted(by: { $0.key < $1.key }) where !value.isEmpty {
            guard let flag = ServeFlags.row(ofVariable: name), flag.source == .variable else { continue }
            if let reason = flag.refusal(of: value) {
                throw CommandFailure(description: "\(name) cannot be honoured: \(reason)", status: 64)
            }
            if case .idle(let reason) = flag.standing { warnings.append("\(name) has no effect: \(reason)") }
        }
    }

    /// A file overrides all flags and variables. etcd drops a guard among them without a word.
    private func refuseIgnoredGuards(flags: [String: String], environment: [String: String]) throws(CommandFailure) {
        for flag in ServeFlags.all where flag.isGuard && flag.source == .anywhere {
            func restricts(_ value: String?) -> Bool {
                guard let value, !value.isEmpty else { return false }
                return flag.isTruth ? ServeFlag.truth(value) != false : value != flag.standard
            }
            guard !restricts(given[flag.name]) else { continue }
            let variable = ServeFlag.variable(flag.name)
            for (name, value) in [(flag.label, flags[flag.name]), (variable, environment[variable])] {
                guard restricts(value) else { continue }
                let remedy = "set \(flag.entries.first ?? flag.name) in the file, or remove \(name)"
                throw CommandFailure(
                    description: "\(name) would be ignored, because --config-file is given: \(remedy)", status: 64)
            }
        }
    }

    /// etcd 3.6 refuses the v2 API as a flag, and ignores it in a variable or a file. etcd's own sample of 3.5 has it.
    private mutating func dropV2(flags: [String: String]) {
        for name in ["enable-v2", "experimental-enable-v2v3"] where flags[name] == nil {
            guard let value = given[name], ServeFlags.flag(name).refusal(of: value) != nil else { continue }
            given[name] = nil
            warnings.append("\(name) has no effect: this member serves only the v3 API")
        }
    }

    /// These names are from etcd 3.3, or an obvious guess. Clients use them too, so they count only on a port with TLS.
    private func refuseLostGuards(_ environment: [String: String]) throws(CommandFailure) {
        for (variable, certificate, name) in [
            ("ETCD_CA_FILE", "cert-file", "trusted-ca-file"),
            ("ETCD_PEER_CA_FILE", "peer-cert-file", "peer-trusted-ca-file"),
            ("ETCD_CLIENT_CERT_ALLOWED_CN", "cert-file", ServeFlags.clientSection + "allowed-cn"),
        ] where environment[variable]?.isEmpty == false && isGiven(certificate) && !isGiven(name) {
            let remedy = "give \(ServeFlags.flag(name).label) instead, or unset it"
            throw CommandFailure(description: "\(variable) would not restrict access: \(remedy)", status: 64)
        }
    }

    /// Every value has its row's form, and what a row says of itself is done.
    private mutating func check() throws(CommandFailure) {
        for flag in ServeFlags.all {
            guard let value = given[flag.name] else { continue }
            if let reason = flag.objection(to: value) ?? flag.refusal(of: value) {
                // One of the entries that only a file has is a login token.
                let setting = flag.source == .anywhere ? "\(flag.label) \(value)" : flag.label
                throw CommandFailure(description: "\(setting): \(reason)", status: 64)
            }
            // A switch that is off asks for nothing.
            if case .idle(let reason) = flag.standing, !flag.isTruth || ServeFlag.truth(value) == true {
                warnings.append("\(flag.label) has no effect: \(reason)")
            }
        }
    }

    mutating func warn(_ line: String) { warnings.append(line) }
    mutating func set(_ name: String, _ value: String) { given[ServeFlags.flag(name).name] = value }

    // MARK: Values

    func isGiven(_ name: String) -> Bool { given[ServeFlags.flag(name).name] != nil }
    func text(_ name: String) -> String { given[ServeFlags.flag(name).name] ?? ServeFlags.flag(name).standard }
    /// nil: nothing was said, and nothing is the default.
    func textIfAny(_ name: String) -> String? {
        let text = text(name)
        return text.isEmpty ? nil : text
    }

    func list(_ name: String) -> [String] {
        text(name).split(separator: ",").map { $0.trimmedOfBlanks }.filter { !$0.isEmpty }
    }
    /// The items as etcd reads them, with empty ones and blanks.
    func exactNames(_ name: String) -> [String] {
        if let items = items[ServeFlags.flag(name).name] { return items }
        return textIfAny(name)?.split(separator: ",", omittingEmptySubsequences: false).map(String.init) ?? []
    }
    /// The same without blanks around the commas.
    func names(_ name: String) -> [String] {
        items[ServeFlags.flag(name).name] ?? exactNames(name).map { $0.trimmedOfBlanks }
    }
    func truth(_ name: String) -> Bool { ServeFlag.truth(text(name))! }
    func number(_ name: String) -> Int { ServeFlag.number(text(name))! }
    func time(_ name: String) -> TimeSpan { max(.zero, TimeSpan(goDuration: text(name))!) }
    /// 0 is the default's other name.
    func numberOrStandard(_ name: String) -> Int {
        let number = number(name)
        return number == 0 ? ServeFlag.number(ServeFlags.flag(name).standard)! : number
    }

    /// Empty only where the default is.
    func urls(_ name: String) throws(CommandFailure) -> [NodeURL] {
        var urls: [NodeURL] = []
        do throws(NodeError) {
            for part in list(name) { urls.append(try NodeURL(parsing: part)) }
        } catch { throw CommandFailure(description: "--\(name): \(error.description)", status: 64) }
        guard !urls.isEmpty || ServeFlags.flag(name).standard.isEmpty && !isGiven(name) else { throw CommandFailure(description: "--\(name): expected at least one URL", status: 64) }
        return urls
    }
}
