import Base
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem
import QuarterdeckYAML

/// `--config-file`: etcd's YAML or JSON, read into the rows of `ServeFlags`.
package struct ServeConfigFile {
    /// By the row's first name. An entry without a value is left out.
    package private(set) var values: [String: String] = [:]
    /// The exact items of the rows with names. An item may contain a comma.
    private(set) var names: [String: [String]] = [:]
    /// The line of each value.
    package private(set) var lines: [String: Int] = [:]
    /// The entries that no row has. In a strict reading, none of them concerns security.
    package private(set) var unknown: [String] = []
    private let path: String
    private let isStrict: Bool
    /// The entry that set each row.
    private var origins: [String: String] = [:]

    /// The sections of the file, in lower case.
    private static let sections = Set(
        ServeFlags.byEntry.keys.flatMap { entry in
            entry.indices.filter { entry[$0] == "." }.map { String(entry[..<$0]) }
        })

    /// The names of guards and of their entries and sections, by `Spelling.folded`.
    private static let guardWords: Set<String> = {
        let guards = ServeFlags.all.filter { $0.isGuard && $0.source != .variable }
        let names: [String] = guards.flatMap { $0.entries + [$0.name] }
        let words: [Substring] = names.filter { !$0.hasPrefix("discovery-") }.flatMap { $0.split(separator: ".") }
        return Set(words.map { Spelling.folded(String($0)) })
    }()

    /// - Throws: one line that names the file.
    init(_ path: String) throws(CommandFailure) {
        let text = try Self.text(of: path)
        guard !VariableFile.matches(text) else {
            let remedy = "put them into the environment, with systemd's EnvironmentFile or Docker's --env-file"
            throw Self.failure(path, "it has variables, and not etcd's YAML: \(remedy)")
        }
        try self.init(yaml: text, path: path)
    }

    /// - Parameter isStrict: false for a playground, which checks only the values that it uses. Like etcd, it then
    ///   ignores a misspelt guard.
    package init(yaml text: String, path: String, isStrict: Bool = true) throws(CommandFailure) {
        self.path = path
        self.isStrict = isStrict
        let root: YAMLNode?
        do { root = try YAMLFile.composeAsEtcd(text) } catch { throw Self.failure(path, error.description) }
        guard let root, !root.isNull else { return }
        guard let settings = root.mapping else { throw Self.failure(path, "expected lines of the form name: value") }
        try read(settings, below: "")
    }

    package static func text(of path: String) throws(CommandFailure) -> String {
        let text: String?
        do { text = try TextFile.read(path) } catch { throw failure(path, "\(error)") }
        guard let text else { throw failure(path, "cannot be read: there is no such file") }
        return text
    }

    package static func failure(_ path: String, _ what: String) -> CommandFailure {
        CommandFailure(description: "--config-file \(path): \(what)", status: 1)
    }

    private func wrong(_ node: YAMLNode, _ what: String) -> CommandFailure {
        Self.failure(path, "line \(node.mark.line): \(what)")
    }

    /// - Parameter section: with its dot. Empty at the top.
    private mutating func read(_ mapping: YAMLNode.Mapping, below section: String) throws(CommandFailure) {
        // etcd converts the file to JSON with sorted names, and Go's JSON decoder ignores their case.
        let sorted = mapping.sorted { ($0.key.string ?? "").utf8.lexicographicallyPrecedes(($1.key.string ?? "").utf8) }
        for (key, value) in sorted {
            let name = (key.string ?? "").lowercased().replacing("ſ", with: "s")
            let entry = section + name
            if Self.sections.contains(entry) {
                if value.isNull { continue }
                guard let inner = value.mapping else {
                    throw wrong(key, "\(entry): expected lines of the form name: value below it")
                }
                try read(inner, below: entry + ".")
            } else if let flag = ServeFlags.byEntry[entry] ?? Self.securityFlag(name, in: section) {
                if !value.isNull { try take(value, for: flag, at: entry) }
            } else {
                if isStrict, !value.isNull { try refuseIfOnSecurity(key, name, in: section) }
                unknown.append(entry)
            }
        }
    }

    /// The two sections on TLS also take the names of its flags, without `peer-`.
    private static func securityFlag(_ name: String, in section: String) -> ServeFlag? {
        guard let prefix = [ServeFlags.clientSection: "", ServeFlags.peerSection: "peer-"][section] else { return nil }
        return ServeFlags.security.flags.first { ([$0.name] + $0.otherNames).contains(prefix + name) }
    }

    /// etcd ignores an unknown entry. One that may be a misspelt or misplaced guard must not pass as a warning.
    private func refuseIfOnSecurity(_ key: YAMLNode, _ name: String, in section: String) throws(CommandFailure) {
        let entry = section + name
        if Self.guardWords.contains(Spelling.folded(name)), section.isEmpty || section == "socket-options." {
            let places = ServeFlags.all.flatMap { [$0.name] + $0.entries }.filter { known in
                known.split(separator: ".").contains { Spelling.folded(String($0)) == Spelling.folded(name) }
            }
            // Go's own field names, which have capitals, are the last choice.
            let usual = places.filter { $0 == $0.lowercased() }
            let examples = (usual.isEmpty ? places : usual).sorted().prefix(2).joined(separator: " or ")
            throw wrong(key, "\(entry) would have no effect here: spell and indent it as in \(examples)")
        }
        guard !section.isEmpty, section != "socket-options." else { return }
        let known = ServeFlags.byEntry.keys.filter { $0.hasPrefix(section) }.map { String($0.dropFirst(section.count)) }
        let hint = Spelling.nearest(to: name, in: known.sorted()).map { ". Did you mean \($0)?" }
        throw wrong(
            key, "\(entry) is unknown, and may be meant to restrict access: correct or remove it\(hint ?? "")")
    }

    private mutating func take(_ node: YAMLNode, for flag: ServeFlag, at entry: String) throws(CommandFailure) {
        var items: [String]?
        var value = "true"
        if case .anything = flag.form {
            // Its form does not matter.
        } else if let list = node.sequence {
            items = try list.map { (item) throws(CommandFailure) in
                guard item.scalar != nil else { throw wrong(item, "\(entry): expected a list of values") }
                return item.isNull ? "" : try text(of: item, entry)
            }
            value = items?.joined(separator: ",") ?? ""
        } else {
            value = try scalar(node, for: flag, at: entry)
            // Go's own fields hold one name. An empty text in place of a list comes from an unset variable.
            if entry.contains("tlsinfo.") ? !value.isEmpty : value.isEmpty && entry.contains(".") { items = [value] }
        }
        if !flag.isNames { items = nil }
        let isSet = !value.isEmpty || items?.isEmpty == false
        if let origin = origins[flag.name], origin != entry, flag.isGuard {
            guard isSet else { return }
            let hasSameNames = (names[flag.name] ?? items) == (items ?? names[flag.name])
            guard values[flag.name] ?? "" == value && hasSameNames || !isStrict && OwnedFlag(flag.name) != nil else {
                throw wrong(node, "\(entry) contradicts \(origin): remove one of them")
            }
        }
        origins[flag.name] = isSet ? entry : nil
        lines[flag.name] = node.mark.line
        values[flag.name] = value.isEmpty ? nil : value
        names[flag.name] = isSet ? items : nil
    }

    private func scalar(_ node: YAMLNode, for flag: ServeFlag, at entry: String) throws(CommandFailure) -> String {
        let text = try text(of: node, entry)
        let value = Self.plain(text, flag)
        // A time without a unit counts nanoseconds.
        if flag.isTime, Int64(value) != nil { return value + "ns" }
        guard isStrict, !value.isEmpty || flag.isGuard, let objection = flag.objection(to: value) else { return value }
        throw wrong(node, "\(flag.label) \(text): \(objection)")
    }

    private func text(of node: YAMLNode, _ entry: String) throws(CommandFailure) -> String {
        guard let text = node.scalar?.string else { throw wrong(node, "\(entry): expected a value") }
        guard node.isBinary else { return text }
        guard let data = Data(base64Encoded: text.filter { !$0.isNewline }) else {
            throw wrong(node, "\(entry): the text after !!binary is not base64")
        }
        return String(decoding: data, as: UTF8.self)
    }

    /// YAML has more spellings for truth and for numbers than etcd's flags. etcd takes them all in this file.
    private static func plain(_ text: String, _ flag: ServeFlag) -> String {
        if flag.isTruth { return Written.truth(text).map(String.init) ?? text }
        guard case .number = flag.form, ServeFlag.number(text) == nil, let number = Double(text),
            let whole = Int(exactly: number)
        else { return text }
        return String(whole)
    }
}
