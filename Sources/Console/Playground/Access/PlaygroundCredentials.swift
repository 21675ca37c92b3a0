import Base
import QuarterdeckCrypto
import QuarterdeckPlatform
import QuarterdeckProject
import QuarterdeckSystem
import QuarterdeckTLS

/// The certificates and the password of a playground. Their files are in its data directory, and a later start on the
/// same directory uses them again.
package struct PlaygroundCredentials: Hashable, Codable, Sendable {
    /// May do everything. Clients get this login.
    package static let administrator = "root"
    /// May read and write all keys, and nothing else. It has the same password.
    package static let plainUser = "app"

    private static let authorityName = "quarterdeck playground"
    private static let bundleName = "playground-and-project.crt"

    /// The folder of the PEM files. nil: no TLS.
    package private(set) var folder: String?
    /// True: the nodes also present a certificate of the project.
    private var hasProjectCertificate: Bool?
    /// True: that certificate names localhost, but not 127.0.0.1.
    private var prefersLocalhost: Bool?
    /// nil: no login.
    package private(set) var password: String?
    /// True: the user has chosen the password, at this start or an earlier one. It may also be valid elsewhere.
    package private(set) var isPasswordGiven: Bool?

    package init() {}

    /// - Throws: `NodeHostError` with one line.
    init(_ options: PlaygroundOptions, dataDirectory: String) throws {
        guard options.usesTLS || options.usesAuth else { return }
        let place = URL(fileURLWithPath: dataDirectory).standardizedFileURL.path + "/credentials"
        do {
            try Paths.makePrivateDirectory(place)
            if options.usesAuth { password = try Self.password(at: place + "/password", or: options.rootPassword) }
            if options.rootPassword != nil { try AtomicFile.write("".utf8, to: place + "/password-is-given") }
            isPasswordGiven = access(place + "/password-is-given", F_OK) == 0
            guard options.usesTLS else { return }
            folder = place
            let names = options.network.certificateNames
            if !Self.hasCertificates(in: place, for: names) { try Self.makeCertificates(in: place, for: names) }
            guard let project = options.certificates, project.port.identity != nil else { return }
            try Self.writeBundle(in: place, with: project)
            hasProjectCertificate = true
            prefersLocalhost = project.localName == "localhost"
        } catch {
            throw NodeHostError("the playground's credentials: \(error)")
        }
    }

    package mutating func forgetPassword() { password = nil }

    package var authorityFile: String? {
        folder?.joined(path: hasProjectCertificate == true ? Self.bundleName : "ca.crt")
    }
    package var certificateFile: String? { folder.map { $0 + "/client.crt" } }
    package var keyFile: String? { folder.map { $0 + "/client.key" } }

    /// - Parameter isBare: leave out `http://`.
    package func url(of node: HostedNode, in network: PlaygroundNetwork = .loopback, isBare: Bool = false) -> String {
        if prefersLocalhost == true, network.advertisedHost == PlaygroundNetwork.loopback.advertisedHost {
            return "https://localhost:\(node.clientPort)"
        }
        return (folder != nil ? "https://" : isBare ? "" : "http://") + network.advertisedEndpoint(of: node)
    }

    /// 128 random bits in hexadecimal.
    package static func secret() -> String { Hexadecimal.text((0..<16).map { _ in UInt8.random(in: 0...255) }) }

    private static func keptPassword(at path: String) throws -> String? {
        try TextFile.read(path)?.split(whereSeparator: \.isNewline).first.map(String.init)
    }

    /// - Throws: `NodeHostError` if the directory has another password than the user has given.
    static func refuseOtherPassword(_ options: PlaygroundOptions) throws {
        guard let given = options.rootPassword, let path = options.dataDirectory?.joined(path: "credentials/password"),
            let kept = try? keptPassword(at: path), kept != given
        else { return }
        throw NodeHostError(
            "ETCD_ROOT_PASSWORD differs from root's password in \(Paths.abbreviated(path)). "
                + "Unset it, or choose another --data-dir")
    }

    private static func password(at path: String, or given: String?) throws -> String {
        if let kept = try keptPassword(at: path) { return kept }
        let password = given ?? secret()
        try AtomicFile.write("\(password)\n".utf8, to: path)
        return password
    }

    private static func hasCertificates(in folder: String, for names: [X509Certificate.AlternativeName]) -> Bool {
        // This file is written last.
        guard access(folder + "/client.key", F_OK) == 0 else { return false }
        let file = try? PEMFile(Data(contentsOf: URL(fileURLWithPath: folder + "/server.crt")))
        // `proxyTLS` reports a damaged file.
        guard let known = try? file?.certificates().first?.alternativeNames() else { return true }
        return names.allSatisfy(known.contains)
    }

    /// - Throws: `NodeHostError` if new certificates would replace files that no playground has made, or files that
    ///   the project's settings name.
    static func refuseForeignFiles(_ options: PlaygroundOptions) throws {
        guard options.usesTLS, let folder = options.dataDirectory?.joined(path: "credentials") else { return }
        let all = ["ca.crt", "server.crt", "server.key", "client.crt", "client.key"]
        let present = all.filter { access(folder.joined(path: $0), F_OK) == 0 }
        let staysAsItIs: Bool = present == all && hasCertificates(in: folder, for: options.network.certificateNames)
        let written: [String] = ((staysAsItIs ? [] : present) + [bundleName]).map { folder.joined(path: $0) }
        if let named = options.certificates?.paths.first(where: { path in written.contains { isSameFile($0, path) } }) {
            throw NodeHostError(
                "the playground would replace \(Paths.abbreviated(named)), which etcd's settings name. "
                    + "Move it away, or choose another --data-dir")
        }
        if staysAsItIs { return }
        // Each key is written after its certificate, so this also holds after an interrupted start.
        let foreign = present.filter { !isOwnCertificate(folder + "/" + $0.dropLast(3) + "crt") }
        guard !foreign.isEmpty else { return }
        throw NodeHostError(
            "--tls would replace files in \(Paths.abbreviated(folder)) that the playground has not made: "
                + "\(foreign.joined(separator: ", ")). Move them away, or choose another --data-dir")
    }

    private static func isSameFile(_ path: String, _ other: String) -> Bool {
        var first = stat()
        var second = stat()
        return stat(path, &first) == 0 && stat(other, &second) == 0
            && first.st_dev == second.st_dev && first.st_ino == second.st_ino
    }

    /// Our certificates have our authority's name as their issuer.
    private static func isOwnCertificate(_ path: String) -> Bool {
        guard let text = try? TextFile.read(path) else { return false }
        let body = text.split(whereSeparator: \.isNewline).dropFirst().dropLast().joined()
        return Data(base64Encoded: body).flatMap { Array($0).firstRange(of: Array(authorityName.utf8)) } != nil
    }

    private static func makeCertificates(in folder: String, for names: [X509Certificate.AlternativeName]) throws {
        unlink(folder + "/client.key")
        let issuer = try CertificateIssuer(name: authorityName)
        try AtomicFile.write(issuer.certificate.pem().utf8, to: folder + "/ca.crt")
        let server = try issuer.issue(to: .init(commonName: "localhost"), usages: ["serverAuth"], names: names)
        try server.write(to: folder + "/server")
        try issuer.issue(to: .init(commonName: "client"), usages: ["clientAuth"]).write(to: folder + "/client")
    }

    /// A client with this file can verify both servers' certificates. Settings do not name the issuer of the project's,
    /// so the file also has that certificate itself.
    private static func writeBundle(in folder: String, with project: ProjectCertificates) throws {
        let others: [X509Certificate] = project.authorities + (project.port.identity?.chain ?? [])
        let own: String = try TextFile.read(folder + "/ca.crt") ?? ""
        let bundle: String = ([own] + (try others.map { try $0.pem() })).joined(separator: "\n")
        try AtomicFile.write(bundle.utf8, to: folder.joined(path: bundleName))
    }

    /// nil: no TLS.
    /// - Throws: `NodeHostError` with one line.
    func proxyTLS(_ rules: TLSSettings, project: ProjectCertificates?) throws -> ProxyTLS? {
        guard let folder else { return nil }
        func file(_ name: String) throws -> PEMFile {
            try PEMFile(Data(contentsOf: URL(fileURLWithPath: folder + "/" + name)))
        }
        do {
            return try ProxyTLS(
                rules, server: .init(chain: file("server.crt").certificates(), key: file("server.key").key()),
                authorities: file("ca.crt").certificates(), client: file("client.crt").certificates()[0],
                project: project)
        } catch {
            throw NodeHostError("\(folder): \(error). Remove this directory to get new certificates")
        }
    }
}
