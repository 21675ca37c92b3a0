import QuarterdeckLaunch
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem

/// etcd's settings as a project has them, before a playground chooses among them (`PlaygroundSettings`).
/// A flag takes precedence over the entries of `--config-file`, and those over the environment.
package struct GivenSettings: Sendable {
    struct Setting: Sendable {
        /// `service`: a flag, a variable or a mounted file of a compose file's service.
        enum Source: Sendable { case flag, file, service, environment }

        let flag: ServeFlag
        var value: String
        /// As the user wrote it: `--name`, `name` or `ETCD_NAME`.
        let label: String
        let source: Source
        /// The file and line, as the beginning of a message.
        var place: String = ""
        /// Its value refers to a variable that is not set.
        var isIncomplete: Bool = false
        /// False for the variables of this start, and for the file that one of them names.
        var isRemembered: Bool = true
        /// Why the value has a meaning only in a container, such as the path of a file that is not mounted.
        var absence: String?
    }

    static let fileVariables: [String] = ["ETCD_CONFIG_FILE", "ETCD_CONF_FILE"]

    /// By the row's first name.
    private(set) var settings: [String: Setting] = [:]
    /// The entries and lines of files that are not settings of etcd.
    private(set) var unknown: [String] = []
    /// nil: the file is not a compose file.
    package private(set) var compose: ComposeCluster?
    private let environment: [String: String]

    package var isEmpty: Bool { settings.isEmpty && unknown.isEmpty && compose == nil }

    /// - Parameters:
    ///   - line: the words of `--etcd-flags`.
    ///   - file: the playground's own `--config-file`.
    package init(_ line: [String], file: String? = nil, environment: [String: String]) throws(CommandFailure) {
        self.environment = environment
        // The command of a compose file begins with the program.
        let hasProgram: Bool = line.first?.hasPrefix("-") == false && line[0].fileName == "etcd"
        let named: String? = try take(flags: hasProgram ? Array(line.dropFirst()) : line)
        if let file, let named, file != named {
            throw CommandFailure(
                description: "--config-file names both \(file) and \(named): give one", status: EX_USAGE)
        }
        if let path = file ?? named {
            try take(file: path, followsVariable: true)
        } else if let path = Self.file(in: environment) {
            let typed: Set<String> = Set(settings.keys)
            try take(file: path, followsVariable: false)
            for name in settings.keys where !typed.contains(name) { settings[name]?.isRemembered = false }
        }
        for (name, value) in environment.sorted(by: { $0.key < $1.key }) where !value.isEmpty {
            // Other variables, such as ETCD_ENDPOINTS, are meant for clients.
            guard let flag = Self.row(ofVariable: name) else { continue }
            add(Setting(flag: flag, value: value, label: name, source: .environment, isRemembered: false))
        }
    }

    /// The first source that has a setting decides.
    private mutating func add(_ setting: Setting) {
        guard !Self.fileVariables.contains(setting.label), settings[setting.flag.name] == nil else { return }
        settings[setting.flag.name] = setting
    }

    private static func file(in variables: [String: String]) -> String? {
        fileVariables.compactMap { variables[$0] }.first { !$0.isEmpty }
    }

    /// Bitnami's scripts write `ETCD_CFG_NAME` to etcd's file as `name`.
    static func row(ofVariable name: String) -> ServeFlag? {
        let plain: String = name.hasPrefix("ETCD_CFG_") ? "ETCD_" + name.dropFirst("ETCD_CFG_".count) : name
        return ServeFlags.byVariable[plain] ?? ServeFlags.row(ofVariable: name)
    }

    /// - Returns: the path of `--config-file`.
    private mutating func take(flags words: [String]) throws(CommandFailure) -> String? {
        guard var flags = try ServeSettings().parse(words) else {
            throw CommandFailure(description: "serve --help lists the flags", status: EX_USAGE)
        }
        let path: String? = flags.removeValue(forKey: "config-file")
        for (name, value) in flags {
            add(Setting(flag: ServeFlags.flag(name), value: value, label: "--" + name, source: .flag))
        }
        return path
    }

    /// - Parameter followsVariable: a file of variables may name another file.
    private mutating func take(file given: String, followsVariable: Bool) throws(CommandFailure) {
        var path: String = Paths.expanded(given)
        var service: String?
        if access(path, F_OK) != 0, let sign = path.lastIndex(of: "#") {
            service = String(path[sign...].dropFirst())
            path = String(path[..<sign])
        }
        let text: String = try ServeConfigFile.text(of: path)
        if followsVariable, text.trimmed.isEmpty { throw ServeConfigFile.failure(path, "the file is empty") }
        let names: (top: Set<String>, below: Set<String>) = YAMLFile.names(text)
        if names.top.contains("apiVersion") {
            throw ServeConfigFile.failure(
                path, "this is for Kubernetes: copy etcd's variables to a file of NAME=value lines, and name that")
        }
        if service != nil || ComposeCluster.matches(text) {
            let cluster = try ComposeCluster(text, path: path, chosen: service, environment: environment)
            for setting in cluster.settings.values { add(setting) }
            compose = cluster
            return
        }
        guard !VariableFile.matches(text) else {
            return try take(variables: text, of: path, followsVariable: followsVariable)
        }
        if names.top.isEmpty, (try? EnvironmentFile(text))?.variables.isEmpty == false {
            throw ServeConfigFile.failure(path, "none of its variables is a setting of etcd, such as ETCD_NAME")
        }
        let file = try ServeConfigFile(yaml: text, path: path, isStrict: false)
        unknown += file.unknown
        for (name, value) in file.values where name != "config-file" {
            let place: String = "--config-file \(path): line \(file.lines[name] ?? 1): "
            add(Setting(flag: ServeFlags.flag(name), value: value, label: name, source: .file, place: place))
        }
    }

    private mutating func take(variables text: String, of path: String, followsVariable: Bool) throws(CommandFailure) {
        let file: EnvironmentFile
        do { file = try VariableFile.read(text, environment: environment) } catch {
            throw ServeConfigFile.failure(path, error.description)
        }
        var other: String? = Self.file(in: file.variables)
        for name in VariableFile.flagVariables {
            do throws(CommandFailure) {
                guard let words = ShellWords.split(file.variables[name, default: ""]) else {
                    throw CommandFailure(description: "a quote in \(name) is not closed")
                }
                other = try take(flags: words) ?? other
            } catch {
                throw ServeConfigFile.failure(path, "line \(file.lines[name] ?? 1): \(error)")
            }
        }
        if let other {
            guard followsVariable else { throw ServeConfigFile.failure(path, "it names a further file: give that one") }
            try take(file: other, followsVariable: false)
        }
        for (name, value) in file.variables.sorted(by: { $0.key < $1.key }) where VariableFile.isAboutEtcd(name) {
            let isIncomplete: Bool = file.unset[name] != nil
            guard !value.isEmpty || isIncomplete, !VariableFile.flagVariables.contains(name) else { continue }
            guard let flag = Self.row(ofVariable: name) else {
                unknown.append(name)
                continue
            }
            let place: String = "--config-file \(path): line \(file.lines[name] ?? 1): "
            add(Setting(flag: flag, value: value, label: name, source: .file, place: place, isIncomplete: isIncomplete))
        }
        guard let first = file.skippedLines.first else { return }
        let more: Int = file.skippedLines.count - 1
        unknown.append("line \(first)" + (more == 0 ? "" : " with \(Format.plural(Int64(more), "further line"))"))
    }
}

extension GivenSettings.Setting {
    /// Whether it asks for the same as no setting.
    var isDefault: Bool {
        if value.isEmpty { return true }
        if case .absent = flag.standing, flag.refusal(of: value) == nil { return true }
        return flag.isTruth ? ServeFlag.truth(value) == ServeFlag.truth(flag.standard) : value == flag.standard
    }

    /// The message has the label, and never the value.
    func refusal(_ reason: String) -> CommandFailure {
        CommandFailure(description: "\(place)\(label)\(reason)", status: EX_USAGE)
    }
}
