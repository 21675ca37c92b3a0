import QuarterdeckCrypto
import QuarterdeckPlatform
import QuarterdeckTLS

/// Reads the files of one side's TLS options. Every function blocks, and its error names the flag and the file.
struct TLSFiles: Sendable {
    /// The largest file that is read: a bundle of all the world's authorities is below 1 MiB.
    static let maxFileBytes = 8 << 20

    var side: TLSSide
    var options: TLSOptions

    func trust() throws(NodeError) -> TLSSettings.Trust {
        guard !options.trustedCAFile.isEmpty else { return .system }
        return .certificates(try certificates(options.trustedCAFile, side.flag("trusted-ca-file")))
    }

    func serverIdentity() throws(NodeError) -> TLSSettings.Identity? {
        try identity(options.certificateFile, options.keyFile, flagPrefix: "")
    }

    func clientIdentity() throws(NodeError) -> TLSSettings.Identity? {
        try identity(options.clientCertificateFile, options.clientKeyFile, flagPrefix: "client-")
    }

    func revokedSerials() throws(NodeError) -> Set<[UInt8]> {
        let (path, flag) = (options.revocationListFile, side.flag("crl-file"))
        guard !path.isEmpty else { return [] }
        let bytes = try TLSFiles.read(path, flag)
        do { return try RevocationList(file: bytes).serials } catch {
            throw .configuration(
                "\(flag) \(path): no certificate revocation list in it (PEM or DER), or one that is incomplete")
        }
    }

    private func identity(
        _ certificate: String, _ key: String, flagPrefix: String
    ) throws(NodeError) -> TLSSettings.Identity? {
        guard !certificate.isEmpty else { return nil }
        let (certificateFlag, keyFlag) = (side.flag(flagPrefix + "cert-file"), side.flag(flagPrefix + "key-file"))
        let chain = try certificates(certificate, certificateFlag)
        let bytes = try TLSFiles.read(key, keyFlag)
        let file = PEMFile(bytes)
        var trial = TLSSettings(check: .nothing)
        do { trial.identity = TLSSettings.Identity(chain: chain, key: try file.key()) } catch {
            throw .configuration("\(keyFlag) \(TLSFiles.whyNoKey(file, isEmpty: bytes.isEmpty, at: key))")
        }
        // A pair that OpenSSL refuses must fail here, where the previous pair can stay in use.
        do throws(TLSContext.Fault) { _ = try TLSContext(.server, trial) } catch {
            guard error == .otherKey else { throw .configuration("\(side) TLS cannot be set up: \(error)") }
            throw .configuration("\(keyFlag) \(key) is not the key of \(certificateFlag) \(certificate)")
        }
        return trial.identity
    }

    /// Explains why a file has no usable private key. Begins with the path.
    private static func whyNoKey(_ file: PEMFile, isEmpty: Bool, at path: String) -> String {
        if file.privateKey?.isEncrypted == true {
            return "\(path): the key is encrypted, and a node cannot ask for its passphrase: "
                + "decrypt it with openssl pkey -in \(path) -out NEW-FILE, and let only the node's user read that"
        }
        if isEmpty { return "\(path): the file is empty" }
        if file.privateKey != nil { return "\(path): its private key is damaged, or of a kind that cannot be used" }
        if file.hasCertificate { return "\(path): it holds a certificate and no private key" }
        return "\(path): no private key in it that can be used (PEM, without a passphrase)"
    }

    private func certificates(_ path: String, _ flag: String) throws(NodeError) -> [X509Certificate] {
        let bytes = try TLSFiles.read(path, flag)
        let file = PEMFile(bytes)
        do { return try file.certificates() } catch {
            let what =
                if bytes.isEmpty {
                    "the file is empty"
                } else if file.hasCertificate {
                    "a certificate in it is damaged"
                } else if file.privateKey != nil {
                    "it holds a private key and no certificate"
                } else {
                    "no certificate in it (PEM)"
                }
            throw .configuration("\(flag) \(path): \(what)")
        }
    }

    /// - Parameter flag: the flag that named the file.
    static func read(_ path: String, _ flag: String) throws(NodeError) -> [UInt8] {
        let bytes: [UInt8]
        do { bytes = try FileReader.bytes(at: path, limit: maxFileBytes + 1) } catch {
            throw .configuration("\(flag) \(path): \(error)")
        }
        guard bytes.count <= maxFileBytes else {
            throw .configuration("\(flag) \(path): larger than \(maxFileBytes >> 20) MiB")
        }
        return bytes
    }
}

extension TLSOptions {
    /// The certificates and restrictions of a client port outside of a node. Blocks.
    package func clientPortSettings() throws(NodeError) -> TLSSettings {
        let files = TLSFiles(side: .client, options: self)
        var settings = TLSSettings(check: demandsCertificate ? .authority : .nothing)
        settings.identity = try files.serverIdentity()
        settings.trust = try files.trust()
        settings.revoked = try files.revokedSerials()
        settings.objection = { objection(to: $0, side: .client) }
        return settings
    }
}
