import QuarterdeckCrypto
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckServe
import QuarterdeckSystem
import QuarterdeckTLS
import Server

/// The files with which a project secures etcd's client port, as far as a playground can use them. They are read once,
/// by the rules of `serve`, and never written.
package struct ProjectCertificates: Hashable, Sendable {
    typealias Setting = GivenSettings.Setting

    private static let allowedNames: String = ServeFlags.clientSection + "allowed-cn"
    private static let pairNames: [String] = ["cert-file", "key-file"]
    /// These apply to the certificates of the project's authority.
    private static let guardNames: [String] = [
        "client-cert-auth", "client-crl-file", "client-cert-allowed-hostname", allowedNames,
    ]
    static let names: [String] = pairNames + ["trusted-ca-file"] + guardNames

    /// The content of the files: the server's certificate, the authorities and their restrictions.
    package private(set) var port = TLSSettings(check: .nothing)
    private var options = TLSOptions()
    /// The settings in use, with absolute paths.
    private(set) var used: [Setting] = []
    private(set) var omissions: [Omission] = []

    /// - Throws: for a damaged file, and for a restriction that would be lost.
    init(_ given: [String: Setting]) throws(CommandFailure) {
        let settings: [String: Setting] = given.filter { Self.names.contains($0.key) && !$0.value.isDefault }
        try takePair(Self.pairNames.compactMap { settings[$0] })
        let guards: [Setting] = Self.guardNames.compactMap { settings[$0] }
        if let authority = settings["trusted-ca-file"], areReadable([authority]) {
            for setting in [authority] + guards { try takeGuard(setting) }
        } else {
            for setting in guards { omissions.append(Omission(setting.label, "the project's authority is not in use")) }
        }
        port = try Self.load(options, blaming: used.first)
    }

    package static func == (left: Self, right: Self) -> Bool { left.options == right.options }
    package func hash(into hasher: inout Hasher) { hasher.combine(options) }

    package var paths: [String] {
        [options.certificateFile, options.keyFile, options.trustedCAFile, options.revocationListFile]
            .filter { !$0.isEmpty }
    }

    package var authorities: [X509Certificate] {
        if case .certificates(let certificates) = port.trust { certificates } else { [] }
    }

    /// Whether the common name of a client's certificate is its login.
    package var namesClients: Bool { options.requiresClientCertificate }

    /// A data directory remembers flags, and the allowed common names do not have one.
    var canBeRemembered: Bool { used.allSatisfy { $0.flag.source == .anywhere && $0.isRemembered } }

    /// The address of this machine that the server's certificate names. nil: neither, or there is no certificate.
    package var localName: String? {
        let path: CertificatePath? = port.identity.flatMap { CertificatePath($0.chain, trusted: []) }
        return ["127.0.0.1", "localhost"].first { path?.names($0) == true }
    }

    /// The parts of the line that describes the playground's TLS.
    var remarks: [String] {
        var parts: [String] = []
        let certificate: String = Self.shown(options.certificateFile)
        if port.identity != nil {
            let lack: String =
                ", which names neither localhost nor 127.0.0.1, so those names get the playground's certificate"
            parts.append("the nodes present \(certificate)" + (localName == nil ? lack : ""))
        }
        if !authorities.isEmpty {
            let login: String = namesClients ? ", whose common names are logins" : ""
            parts.append("the nodes admit the certificates of \(Self.shown(options.trustedCAFile))\(login)")
        }
        return parts
    }

    private static func shown(_ path: String) -> String {
        Paths.abbreviated(String(path.trimmingPrefix(FileManager.default.currentDirectoryPath + "/")))
    }

    private mutating func takePair(_ pair: [Setting]) throws(CommandFailure) {
        guard pair.count == 2 else {
            omissions += pair.map { Omission($0.label, "a certificate and its key belong together") }
            return
        }
        guard areReadable(pair) else { return }
        var trial = TLSOptions()
        trial.certificateFile = Self.absolute(pair[0]).value
        trial.keyFile = Self.absolute(pair[1]).value
        let reason: String?
        do { reason = Self.objection(to: try Self.load(trial, blaming: pair[0]).identity?.chain ?? []) } catch {
            // Clients use these variables too, as for a key with a passphrase.
            guard pair[0].source == .environment else { throw error }
            reason = error.description
        }
        if let reason {
            omissions += pair.map { Omission($0.label, reason) }
            return
        }
        options = trial
        used += pair.map(Self.absolute)
    }

    /// Why no client could verify a server with this chain.
    private static func objection(to chain: [X509Certificate]) -> String? {
        guard let path = CertificatePath(chain, trusted: []), path.mayBeUsed(by: .server) else {
            return "the certificate is not for a server"
        }
        let now = Int64(Date().timeIntervalSince1970)
        if path.leaf.notAfter < now { return "the certificate has expired" }
        return path.leaf.notBefore > now ? "the certificate is not valid yet" : nil
    }

    private mutating func takeGuard(_ given: Setting) throws(CommandFailure) {
        try given.requireComplete()
        let setting: Setting = given.flag.name.hasSuffix("-file") ? Self.absolute(given) : given
        let names: [String] = setting.value.split(separator: ",").map(\.trimmed)
        switch setting.flag.name {
        case "trusted-ca-file": options.trustedCAFile = setting.value
        case "client-cert-auth": options.requiresClientCertificate = true
        case "client-crl-file":
            if let reason = Self.obstacle(to: given) { throw given.refusal(" would be lost: \(reason)") }
            options.revocationListFile = setting.value
        case Self.allowedNames: options.allowedCommonNames = names
        default: options.allowedHostnames = names
        }
        used.append(setting)
    }

    /// Records the omission of all if one of the files cannot be read.
    private mutating func areReadable(_ files: [Setting]) -> Bool {
        guard let reason = files.compactMap(Self.obstacle).first else { return true }
        omissions += files.map { Omission($0.label, reason) }
        return false
    }

    private static func obstacle(to file: Setting) -> String? {
        if let reason = file.absence { return reason }
        guard access(file.value, R_OK) != 0 else { return nil }
        return "\(FileFailure(path: file.value, number: errno))"
    }

    /// A later start may have another working directory.
    private static func absolute(_ file: Setting) -> Setting {
        var file = file
        file.value = URL(fileURLWithPath: file.value).path
        return file
    }

    private static func load(_ options: TLSOptions, blaming setting: Setting?) throws(CommandFailure) -> TLSSettings {
        do { return try options.clientPortSettings() } catch {
            throw CommandFailure(description: (setting?.place ?? "") + error.description, status: EX_USAGE)
        }
    }
}
