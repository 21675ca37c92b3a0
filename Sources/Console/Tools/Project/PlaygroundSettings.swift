import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem

/// The part of a project's settings that a playground uses. It leaves out the settings that it controls itself and
/// those without an effect on its engine. It refuses a wrong value, and a guard that it cannot provide.
package struct PlaygroundSettings: Sendable {
    private typealias Setting = GivenSettings.Setting

    private static let notInEtcd: [String] = ["memory-budget-bytes", "max-log-retention-bytes"]
    /// etcd takes larger values than our nodes for these limits.
    private static let cappedLimits: [String] = ["max-txn-ops", "max-request-bytes"]
    /// The console calls the nodes by this name.
    private static let ownHost: String = "127.0.0.1"

    package private(set) var flags = SharedFlags()
    /// The name of the setting that asks for TLS, as the user wrote it.
    package let tlsDemand: String?
    /// The name of the setting that demands a certificate from the clients of a port with TLS.
    package let certificateDemand: String?
    /// nil: the playground has only its own certificates.
    package private(set) var certificates: ProjectCertificates?
    /// Root's password, and the name of its variable.
    package let login: (variable: String, password: String)?

    /// nil: our own nodes.
    private let release: Release?
    private let usesTLS: Bool
    private let usesAuth: Bool
    private var omissions: [Omission] = []
    private var remarks: [String] = []
    private var usedVariables: [String] = []

    /// - Parameters:
    ///   - release: of the real etcd that gets the flags. nil: our own nodes get them.
    ///   - usesTLS, usesAuth: the playground's own flags ask for them.
    package init(_ given: GivenSettings, release: Release?, usesTLS: Bool, usesAuth: Bool) throws(CommandFailure) {
        self.release = release
        tlsDemand = given.tlsDemand?.label
        certificateDemand = given.certificateDemand?.label
        login = try given.rootPassword().map { (variable: $0.label, password: $0.value) }
        self.usesTLS = usesTLS || tlsDemand != nil
        self.usesAuth = usesAuth || login != nil
        for (name, setting) in given.settings.sorted(by: { $0.key < $1.key }) {
            try Self.refuseWrongForm(setting)
            if self.usesTLS, ProjectCertificates.names.contains(name) { continue }
            if !ServeFlags.passwordVariables.contains(name) { try take(setting) }
        }
        if self.usesTLS { take(try ProjectCertificates(given.settings)) }
        for label in given.unknown { leaveOut(label, Omission.unknownReason) }
        omissions += given.compose?.omissions ?? []
        remarks += given.compose?.remarks ?? []
        remarks.insert(contentsOf: certificates?.remarks ?? [], at: 0)
        if let tlsDemand, !usesTLS { remarks.insert("TLS is on because of \(tlsDemand)\(clientsNeed)", at: 0) }
        if let login { remarks.insert("the login is on, with root's password from \(login.variable)", at: 0) }
    }

    /// The parts of one line for the user: all differences from the given settings.
    package var notes: [String] {
        var seen: Set<Omission> = []
        let labels = Dictionary(grouping: omissions.filter { seen.insert($0).inserted }, by: \.reason)
        // Every file has names and URLs, so they come last.
        var listed: Set<String> = [Omission.ownReason]
        let reasons: [String] = omissions.map(\.reason).filter { listed.insert($0).inserted } + [Omission.ownReason]
        let groups: [String] = reasons.compactMap { reason in
            labels[reason].map { "\(Format.list($0.map(\.label))) (\(reason))" }
        }
        let used: [String] = usedVariables.isEmpty ? [] : ["the nodes use \(Format.list(usedVariables))"]
        return remarks + used + (groups.isEmpty ? [] : ["the playground leaves out " + groups.joined(separator: "; ")])
    }

    /// The end of a sentence. It names the playground's own files that clients need.
    private var clientsNeed: String {
        let hasServer: Bool = certificates?.port.identity != nil
        if let certificateDemand, certificates?.authorities.isEmpty != false {
            return ", and \(certificateDemand) makes it demand the playground's client certificate"
        }
        return hasServer
            ? "" : ", and clients need \(certificateDemand == nil ? "only " : "")the playground's authority"
    }

    private mutating func take(_ project: ProjectCertificates) {
        omissions += project.omissions
        guard !project.used.isEmpty else { return }
        certificates = project
        for setting in project.used {
            flags.values[setting.flag.name] = setting.value
            // A later start must not admit the project's authority without its restrictions.
            if !project.canBeRemembered { flags.temporaryNames.insert(setting.flag.name) }
        }
    }

    /// etcd would not start with such a value, so it is refused even if the playground leaves the setting out.
    private static func refuseWrongForm(_ setting: Setting) throws(CommandFailure) {
        let flag: ServeFlag = setting.flag
        guard setting.source != .environment, !setting.value.isEmpty, !setting.isIncomplete, setting.absence == nil
        else { return }
        switch flag.form {
        case .truth, .time: break
        // etcd has other ranges than our nodes.
        case .number where ServeFlag.number(setting.value) == nil: break
        default: return
        }
        if let reason = flag.objection(to: setting.value) { throw setting.refusal("=\(setting.value): \(reason)") }
    }

    private mutating func take(_ setting: Setting) throws(CommandFailure) {
        try refuseLostGuard(setting)
        let name: String = setting.flag.name
        if let reason = omission(of: setting) {
            // A default name or URL is not the playground's either.
            let isPlace: Bool = name.hasSuffix("-urls") || name == "name" || name == "initial-cluster-token"
            let isHarmless: Bool = setting.isDefault && !isPlace || name == "log-outputs" && setting.value == "stderr"
            if !isHarmless { leaveOut(setting.label, reason) }
            return
        }
        // Copies of etcd's sample file list the defaults of flags that later releases do not have.
        if setting.isDefault, !setting.flag.works { return }
        if !setting.value.isEmpty || setting.flag.isGuard { try setting.requireComplete() }
        let value: String = adjusted(setting)
        if value.isEmpty, setting.source != .flag { return }
        if setting.source == .environment, !setting.flag.isGuard, !Self.isValid(value, of: name) {
            // An application may use the same variable for a purpose of its own, and its tests must still start.
            return leaveOut(setting.label, "not a value that etcd takes")
        }
        if let reason = FlagTable.objection(to: value, of: name) { throw setting.refusal("=\(value): \(reason)") }
        guard !value.isEmpty else { return }
        flags.values[name] = Self.normalized(value, of: setting.flag)
        if !setting.isRemembered { flags.temporaryNames.insert(name) }
        if setting.source == .environment { usedVariables.append(setting.label) }
    }

    private static func isValid(_ value: String, of name: String) -> Bool {
        // Clients keep a token in a variable of this name. For etcd it is the kind of its tokens.
        if name == "auth-token" { return ["simple", "jwt"].contains(value.prefix { $0 != "," }) }
        return FlagTable.objection(to: value, of: name) == nil
    }

    private mutating func leaveOut(_ label: String, _ reason: String) { omissions.append(Omission(label, reason)) }

    private func refuseLostGuard(_ setting: Setting) throws(CommandFailure) {
        let flag: ServeFlag = setting.flag
        guard flag.source != .anywhere, let reason = flag.refusal(of: setting.value) else { return }
        if flag.name == "ALLOW_NONE_AUTHENTICATION" {
            guard usesAuth else { throw setting.refusal(" asks for a login: set ETCD_ROOT_PASSWORD, or add --auth") }
        } else if ServeFlags.mayHideGuard(flag) {
            throw setting.refusal(" may restrict access, and cannot be honoured: \(reason)")
        }
    }

    /// The reason to leave a setting out. nil: the playground uses it.
    private func omission(of setting: Setting) -> String? {
        let flag: ServeFlag = setting.flag
        if flag.source == .variable { return "only for Bitnami's image" }
        if let absence = setting.absence, OwnedFlag(flag.name) == nil { return absence }
        if usesTLS, SharedFlags.proxyNames.contains(flag.name) { return nil }
        let mayMeanPort: Bool = setting.source == .file || setting.source == .environment
        if flag.name == "listen-client-urls", mayMeanPort, let port = Self.unusualPort(in: setting.value) {
            return "--base-port \(port) gives the first node that port"
        }
        if let owned = OwnedFlag(flag.name) {
            guard owned == .tls else {
                return setting.source == .flag || owned == .other ? owned.advice : Omission.ownReason
            }
            if flag.name.contains("peer-") { return "its peers are on 127.0.0.1" }
            return usesTLS ? "no effect on its TLS" : "no client URL has TLS"
        }
        if flag.name == "host-whitelist", usesTLS { return "no effect with TLS" }
        if flag.name == "debug" || flag.name == "log-level" && setting.value.lowercased() == "debug" {
            return "the Log view begins at info"
        }
        if flag.name == "log-level", release != nil, setting.value.lowercased() != "info" {
            return "Elections reads the votes from etcd's info lines"
        }
        guard let release else {
            if flag.name.hasSuffix("-v2") || flag.name.hasSuffix("v2v3") { return "our nodes serve only the v3 API" }
            return flag.works && flag.name != "metrics" ? nil : "no effect on our nodes"
        }
        if flag.name == "feature-gates" { return nil }
        let isMissing: Bool = !ReleaseFlags.flags([flag.name: setting.value], for: release).missing.isEmpty
        return isMissing || flag.isHidden || Self.notInEtcd.contains(flag.name) ? "not in etcd \(release.text)" : nil
    }

    /// The port of the first URL, unless it is etcd's default.
    private static func unusualPort(in urls: String) -> Int? {
        let port: Int? = urls.prefix { $0 != "," }.split(separator: ":").last.flatMap { Int($0) }
        return port.flatMap { $0 != 2_379 && $0 >= 1_024 ? $0 : nil }
    }

    /// The nearest value that works in a playground.
    private mutating func adjusted(_ setting: Setting) -> String {
        let value: String = setting.value
        switch setting.flag.name {
        case "log-level": return value.lowercased().replacing("warning", with: "warn")
        // etcd takes any other word for the default.
        case "metrics": return value == "extensive" ? value : "basic"
        case "cipher-suites": return withOwnKeys(setting)
        case "host-whitelist":
            let hosts: [Substring] = value.split(separator: ",")
            if hosts.contains("*") || hosts.contains(Self.ownHost[...]) { return value }
            remarks.append("\(setting.label) also admits \(Self.ownHost), for the console")
            return (hosts.map(String.init) + [Self.ownHost]).joined(separator: ",")
        case "feature-gates":
            guard let release else { return value }
            var gates: [String] = []
            for gate in value.split(separator: ",").map(\.trimmed) {
                if ReleaseFlags.flags(["feature-gates": gate], for: release).missing.isEmpty {
                    gates.append(gate)
                } else {
                    leaveOut(gate, "not in etcd \(release.text)")
                }
            }
            return gates.joined(separator: ",")
        case let name where Self.cappedLimits.contains(name):
            guard case .number(let range) = setting.flag.form, let number = ServeFlag.number(value),
                number > range.upperBound
            else { return value }
            remarks.append("\(setting.label) is lowered to \(range.upperBound), the most that a playground takes")
            return String(range.upperBound)
        default: return value
        }
    }

    /// The playground's keys are ECDSA, so a list of suites for RSA keys would refuse every client of TLS 1.2.
    private mutating func withOwnKeys(_ setting: Setting) -> String {
        let suites: [String] = setting.value.split(separator: ",").map(\.trimmed)
        let twins: [String] = suites.filter { $0.hasPrefix("TLS_ECDHE_RSA_") && !$0.contains("3DES") }
            .map { $0.replacing("_RSA_", with: "_ECDSA_") }
        guard !twins.isEmpty, !suites.contains(where: { $0.contains("_ECDSA_") }) else { return setting.value }
        remarks.append("\(setting.label) also has the same ciphers for ECDSA, which the playground's keys are")
        return (suites + twins).joined(separator: ",")
    }

    /// The nodes, and a later start, may have another working directory than the user.
    private static func normalized(_ value: String, of flag: ServeFlag) -> String {
        if case .number = flag.form, let number = ServeFlag.number(value) { return String(number) }
        guard flag.name == "auth-token" else { return value }
        return value.split(separator: ",").map { part in
            guard let key = ["pub-key=", "priv-key="].first(where: { part.hasPrefix($0) }) else { return String(part) }
            return key + URL(fileURLWithPath: String(part.dropFirst(key.count))).path
        }.joined(separator: ",")
    }
}

extension SharedFlags {
    /// Without the flags of the proxy, and without the project's certificates.
    package var forNodes: [String: String] {
        values.filter { !Self.proxyNames.contains($0.key) && !ProjectCertificates.names.contains($0.key) }
    }
}
