import QuarterdeckLaunch
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem

/// A service of a compose file that is an etcd server, with its settings. Their paths are those of this machine.
struct ComposeMember {
    typealias Setting = GivenSettings.Setting

    private static let fileNames: Set<String> = [
        "cert-file", "key-file", "trusted-ca-file", "client-crl-file", "ETCD_ROOT_PASSWORD_FILE",
    ]
    /// Bitnami's scripts give etcd such a file if it exists.
    private static let bitnamiFiles: [String] = ["etcd.yaml", "etcd.conf.yml"].map { "/opt/bitnami/etcd/conf/" + $0 }
    private static let shellReason: String = "only the container's shell knows the value"

    let service: ComposeService
    /// One for each replica. A service with 0 replicas is a member only if it is chosen, or if no other one starts.
    let nodeCount: Int
    /// By the row's first name.
    private(set) var settings: [String: Setting] = [:]
    private(set) var omissions: [Omission] = []
    private(set) var otherVariables: [String] = []
    /// The ports of this machine that lead to its client ports. Those with TLS come first.
    private(set) var ports: [Int] = []

    init(_ launch: ComposeLaunch) throws(CommandFailure) {
        service = launch.service
        nodeCount = max(1, try service.replicas())
        try take(launch)
        for port in clientPorts { ports += try service.publishedPorts(of: port) }
    }

    /// The `name=URL` entries of its first cluster.
    var peers: Set<String> { Set(settings["initial-cluster"]?.value.split(separator: ",").map(\.trimmed) ?? []) }
    var peerNames: Set<Substring> { Set(peers.map { $0.prefix { $0 != "=" } }) }

    func isInOneCluster(with other: ComposeMember) -> Bool {
        // Single members often have the same name and URL.
        if max(peerNames.count, other.peerNames.count) > 1 { return !peers.isDisjoint(with: other.peers) }
        return ["discovery", "discovery-srv", "discovery-token"].contains { name in
            settings[name] != nil && settings[name]?.value == other.settings[name]?.value
        }
    }

    /// Whether a list of endpoints, as another container has it, names this service.
    func isAmong(_ endpoints: String) -> Bool {
        func hosts(_ urls: String?) -> [String] {
            (urls ?? "").split(separator: ",").compactMap {
                $0.split(separator: "/").last?.prefix { $0 != ":" }.trimmed
            }
        }
        let names: [String] = ["hostname", "container_name"].compactMap { try? service.string($0) } + [service.name]
        let own: [String] = ["advertise-client-urls", "initial-cluster"].flatMap { hosts(settings[$0]?.value) }
        return hosts(endpoints).contains(where: (names + own).contains)
    }

    private var clientPorts: [Int] {
        let urls: [String] = (settings["listen-client-urls"]?.value ?? "").lowercased().split(separator: ",")
            .map { $0.trimmed.trimmed(of: "/") }
        let sorted: [String] = urls.filter { $0.hasPrefix("https:") } + urls.filter { $0.hasPrefix("http:") }
        let ports: [Int] = sorted.compactMap { $0.split(separator: ":").last.flatMap { Int($0) } }
        return ports.isEmpty ? [2_379] : ports
    }

    // MARK: Settings

    private mutating func take(_ launch: ComposeLaunch) throws(CommandFailure) {
        let declared: [String: ComposeService.Text] = try launch.declared.get()
        var file: String?
        if case .script(let path) = launch.command.kind {
            omissions.append(Omission(path, "a script in the image"))
        } else {
            file = try takeFlags(launch.command.arguments, place: launch.place)
        }
        for (name, value) in launch.command.environment.sorted(by: { $0.key < $1.key }) where !value.isEmpty {
            guard let flag = GivenSettings.row(ofVariable: name) else {
                if declared[name] != nil { otherVariables.append(name) }
                continue
            }
            let isOfImage: Bool = flag.source == .variable || name.hasPrefix("ETCD_CFG_")
            if isOfImage, !launch.readsBitnamiVariables {
                omissions.append(Omission(name, "only Bitnami's scripts read it, and the service does not run them"))
            } else if GivenSettings.fileVariables.contains(name) {
                file = file ?? value
            } else if settings[flag.name] == nil {
                let place: String = declared[name]?.place ?? launch.place
                try add(Setting(flag: flag, value: value, label: name, source: .service, place: place))
            }
        }
        if file == nil, launch.readsBitnamiVariables {
            file = Self.bitnamiFiles.first { path in
                (try? service.hostFile(at: path)).map { access($0, F_OK) == 0 } == true
            }
        }
        if let file { try take(file: file) }
        omissions += launch.otherPrograms.filter { $0.contains(where: \.isLetter) && Variables.isKnown($0) }
            .map { Omission($0, "in the service's script, which is not run") }
    }

    /// - Returns: the path of `--config-file`.
    private mutating func takeFlags(_ given: [String], place: String) throws(CommandFailure) -> String? {
        var words: [String] = []
        for word in given {
            let previous: ServeFlag? = words.last.flatMap { ServeFlags.byName[String($0.drop { $0 == "-" })] }
            let isValue: Bool = words.last?.hasPrefix("-") == true && previous?.isTruth == false
            if word.first == Variables.unknownMark, !isValue {
                omissions.append(Omission("a part of the command", Self.shellReason))
            } else {
                words.append(word)
            }
        }
        var flags: [String: String]
        do { flags = try ServeSettings().parse(words) ?? [:] } catch {
            throw CommandFailure(description: place + error.description, status: EX_USAGE)
        }
        let file: String? = flags.removeValue(forKey: "config-file")
        for (name, value) in flags.sorted(by: { $0.key < $1.key }) {
            try add(
                Setting(flag: ServeFlags.flag(name), value: value, label: "--" + name, source: .service, place: place))
        }
        return file
    }

    /// As in etcd, the file replaces all flags and variables.
    private mutating func take(file given: String) throws(CommandFailure) {
        guard let path = try service.hostFile(at: given) else {
            return omissions.append(Omission(given, "not mounted from this machine"))
        }
        let file = try ServeConfigFile(yaml: ServeConfigFile.text(of: path), path: path, isStrict: false)
        let ignored: [Setting] = settings.values.filter { $0.flag.source != .variable }
        for setting in ignored.sorted(by: { $0.label < $1.label }) {
            settings[setting.flag.name] = nil
            omissions.append(Omission(setting.label, "etcd ignores it beside \(given.fileName)"))
        }
        omissions += file.unknown.map { Omission($0, Omission.unknownReason) }
        for (name, value) in file.values.sorted(by: { $0.key < $1.key }) where name != "config-file" {
            let place: String = "\(service.project.place(ofFile: path))line \(file.lines[name] ?? 1): "
            try add(Setting(flag: ServeFlags.flag(name), value: value, label: name, source: .service, place: place))
        }
    }

    private mutating func add(_ given: Setting) throws(CommandFailure) {
        var setting: Setting = given
        let name: String = setting.flag.name
        if !Variables.isKnown(setting.value) {
            guard !setting.flag.isGuard || Self.fileNames.contains(name) || name.hasPrefix("peer-") else {
                throw setting.refusal(" may restrict access, and \(Self.shellReason): write the value there")
            }
            setting.absence = Self.shellReason
        } else if Self.fileNames.contains(name), !setting.value.isEmpty {
            setting.value = try hostFile(at: setting.value, absence: &setting.absence)
        } else if name == "auth-token" {
            var parts: [String] = []
            for part in setting.value.split(separator: ",") {
                let key: String? = ["pub-key=", "priv-key="].first(where: part.hasPrefix)
                let value = String(part.dropFirst(key?.count ?? 0))
                parts.append(try key == nil ? value : "\(key ?? "")\(hostFile(at: value, absence: &setting.absence))")
            }
            setting.value = parts.joined(separator: ",")
        }
        settings[name] = setting
    }

    /// A container's path must never be read on this machine, where it may be another file.
    private func hostFile(at path: String, absence: inout String?) throws(CommandFailure) -> String {
        if let file = try service.hostFile(at: path) { return file }
        absence = "not mounted from this machine"
        return path
    }
}
