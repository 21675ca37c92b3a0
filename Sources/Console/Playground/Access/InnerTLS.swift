import Client
import QuarterdeckCrypto
import QuarterdeckPlatform
import QuarterdeckTLS
import Server
import Synchronization

/// TLS between the proxy and the nodes, which carries a client's name past the proxy. The proxy presents a certificate
/// with the common name that it has verified. So every engine applies its own rules for a login by certificate.
final class InnerTLS: Sendable {
    private struct Caller: Hashable {
        var name: [UInt8]
        var isHTTP2: Bool
    }

    /// A project has a few client certificates. A test may issue a new one for each connection.
    private static let cacheLimit: Int = 256
    private static let organization: String = "quarterdeck playground"

    /// The nodes' settings. Their certificate has no common name, so it is also an anonymous client's.
    let options: TLSOptions
    /// False: the nodes' sockets also take plain connections, which clients without a name get. etcd treats an empty
    /// common name as a user, and its error would not make a client log in.
    let isForAll: Bool
    private let issuer: CertificateIssuer
    private let contexts = Mutex<[Caller: TLSContext]>([:])

    /// - Parameter folder: only this user can enter it.
    init(in folder: String, isForAll: Bool) throws {
        self.isForAll = isForAll
        issuer = try CertificateIssuer(name: "quarterdeck playground's proxy")
        var options = TLSOptions()
        options.certificateFile = folder.joined(path: "inner.crt")
        options.keyFile = folder.joined(path: "inner.key")
        options.trustedCAFile = folder.joined(path: "inner-ca.crt")
        options.requiresClientCertificate = true
        self.options = options
        try AtomicFile.write(issuer.certificate.pem().utf8, to: options.trustedCAFile)
        // etcd's gateway is a client of its own member, with the same certificate.
        let node = try issuer.issue(
            to: .init(organization: Self.organization), usages: ["serverAuth", "clientAuth"],
            names: PlaygroundNetwork.loopback.certificateNames)
        try node.write(to: folder.joined(path: "inner"))
    }

    /// `options` as flags of etcd.
    var arguments: [String] {
        [
            "--cert-file", options.certificateFile, "--key-file", options.keyFile,
            "--trusted-ca-file", options.trustedCAFile, "--client-cert-auth",
        ]
    }

    /// For a client of this process that calls a node's socket without a name.
    var anonymousClient: ClientConfiguration.TLS? {
        guard isForAll else { return nil }
        return .init(certificateFile: options.certificateFile, keyFile: options.keyFile, skipsVerification: true)
    }

    /// For the proxy's connection to a node. Only that node can listen on its socket, so it is not verified.
    /// - Parameter name: empty: the client has none.
    func context(for name: String, isHTTP2: Bool) throws -> TLSContext {
        let caller = Caller(name: Array(name.utf8), isHTTP2: isHTTP2)
        if let known = contexts.withLock({ $0[caller] }) { return known }
        var settings = TLSSettings(check: .nothing)
        let subject = CertificateDraft.Name(commonName: name.isEmpty ? nil : name, organization: Self.organization)
        settings.identity = try issuer.issue(to: subject, usages: ["clientAuth"])
        settings.protocols = [isHTTP2 ? "h2" : "http/1.1"]
        let context = try TLSContext(.client, settings)
        contexts.withLock { contexts in
            if contexts.count >= Self.cacheLimit { contexts.removeAll() }
            contexts[caller] = context
        }
        return context
    }
}
