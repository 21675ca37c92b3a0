import Base
import QuarterdeckCrypto
import QuarterdeckTLS

/// A TLS context, and the bytes that it was made of.
struct LoadedCertificates: Sendable {
    private(set) var context: TLSContext
    /// What was there when it was last looked at.
    private(set) var found: PEMBytes
    /// What the context was made of: the same, unless that could not be used.
    private var used: PEMBytes
    /// Why it could not.
    private(set) var fault: EtcdError?
    private let protocols: [String]

    init(_ settings: ClientConfiguration.TLS, protocols: [String] = ["h2"]) throws(EtcdError) {
        self.protocols = protocols
        found = try PEMBytes(settings)
        used = found
        context = try found.context(settings, protocols: protocols)
    }

    /// Looks at the files again. A renewal replaces them one after the other: until certificate and key belong together, the old pair stays.
    func renewed(_ settings: ClientConfiguration.TLS) throws(EtcdError) -> LoadedCertificates {
        var new = self
        new.found = try PEMBytes(settings)
        if new.found == found { return self }
        do throws(EtcdError) {
            new.context = try new.found.context(settings, protocols: protocols)
            new.used = new.found
            new.fault = nil
        } catch {
            new.fault = error
            // What can be used of it is used.
            var newAuthorities = used, newPair = new.found
            newAuthorities.authorities = new.found.authorities
            newPair.authorities = used.authorities
            for part in [newAuthorities, newPair] where part != used {
                guard let context = try? part.context(settings, protocols: protocols) else { continue }
                (new.context, new.used) = (context, part)
                break
            }
        }
        return new
    }
}

/// The bytes of PEM files, or of what was given instead of files; nil where nothing was.
struct PEMBytes: Hashable, Sendable {
    fileprivate(set) var authorities: [UInt8]?
    private var certificate: [UInt8]?
    private var key: [UInt8]?

    init(_ settings: ClientConfiguration.TLS) throws(EtcdError) {
        // Certificates in a directory are looked up when one is needed.
        if !settings.skipsVerification, !isDirectory(settings.caFile) { authorities = try PEMBytes.read(settings.caFile, settings.caPEM, "ca") }
        certificate = try PEMBytes.read(settings.certificateFile, settings.certificatePEM, "certificate")
        key = try PEMBytes.read(settings.keyFile, settings.keyPEM, "key")
    }

    private static func read(_ file: String?, _ text: String?, _ name: String) throws(EtcdError) -> [UInt8]? {
        guard let file else { return text.map { Array($0.utf8) } }
        guard text == nil else { throw .configuration("TLS: \(name)File and \(name)PEM are both set") }
        return try contents(of: file)
    }

    func context(_ settings: ClientConfiguration.TLS, protocols: [String] = ["h2"]) throws(EtcdError) -> TLSContext {
        var tls = TLSSettings(check: settings.skipsVerification ? .nothing : .authorityAndHost)
        tls.protocols = protocols
        let certificateName = settings.certificateFile ?? "certificatePEM", keyName = settings.keyFile ?? "keyPEM"
        if let authorities {
            tls.trust = .certificates(try PEMBytes.certificates(authorities, settings.caFile ?? "caPEM"))
        } else if !settings.skipsVerification, let directory = settings.caFile {
            tls.trust = .directory(directory)
        }
        let chain = try certificate.map { bytes throws(EtcdError) in try PEMBytes.certificates(bytes, certificateName) }
        let privateKey = try key.map { bytes throws(EtcdError) in try PEMBytes.privateKey(bytes, settings.keyPassword, keyName) }
        if let chain, let privateKey { tls.identity = TLSSettings.Identity(chain: chain, key: privateKey) }
        do throws(TLSContext.Fault) { return try TLSContext(.client, tls) } catch {
            throw .configuration(error == .otherKey ? "TLS: \(keyName) is not the key of \(certificateName)" : "TLS: \(error)")
        }
    }

    private static func certificates(_ bytes: [UInt8], _ name: String) throws(EtcdError) -> [X509Certificate] {
        let file = PEMFile(bytes)
        do throws(CryptoFault) { return try file.certificates() } catch {
            throw .configuration("TLS: \(name): \(file.hasCertificate ? "a certificate in it is damaged" : "no certificate in it (PEM)")")
        }
    }

    private static func privateKey(_ bytes: [UInt8], _ password: String?, _ name: String) throws(EtcdError) -> AsymmetricKey {
        let file = PEMFile(bytes)
        do throws(CryptoFault) { return try file.key(password: password) } catch {
            let isEncrypted = file.privateKey?.isEncrypted == true
            let cause = !isEncrypted ? "no private key in it (PEM)" : password == nil ? "the key is encrypted: set keyPassword" : "keyPassword does not fit, or the key is damaged"
            throw .configuration("TLS: \(name): \(cause)")
        }
    }
}
