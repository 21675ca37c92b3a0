import CQuarterdeckOpenSSL
import QuarterdeckCrypto

/// What many connections share: settings, own certificate and trusted ones, as OpenSSL keeps them.
package final class TLSContext: @unchecked Sendable {
    // @unchecked: threads may share a context, since it never changes.
    package enum Fault: Error, Hashable, CustomStringConvertible {
        /// The private key is that of another certificate.
        case otherKey
        case failed(String)

        package var description: String {
            switch self {
            case .otherKey: "the private key belongs to another certificate"
            case .failed(let reason): reason
            }
        }
    }

    package enum Side: Hashable, Sendable { case client, server }

    let raw: OpaquePointer
    package let side: Side
    let check: TLSSettings.Check
    let revoked: Set<[UInt8]>
    let objection: (@Sendable (X509Certificate) -> String?)?
    private let protocols: [String]

    package init(_ side: Side, _ settings: TLSSettings) throws(Fault) {
        guard let raw = SSL_CTX_new(side == .server ? TLS_server_method() : TLS_client_method()) else { throw TLSContext.last("no TLS") }
        self.raw = raw
        self.side = side
        check = settings.check
        revoked = settings.revoked
        objection = settings.objection
        protocols = settings.protocols
        // All properties are set: from here on a failure releases `raw`.
        quarterdeck_tls_options(raw)
        // As Go has it: keys of 1,024 bits still count, signatures with SHA-1 do not.
        SSL_CTX_set_security_level(raw, 1)
        presentAnyChain()
        try TLSContext.require(quarterdeck_tls_versions(raw, settings.minimum.rawValue, settings.maximum?.rawValue ?? 0), "versions")
        let suites = settings.suites ?? TLSContext.defaultSuites + (side == .client ? TLSContext.rsaSuites : [])
        try TLSContext.require(SSL_CTX_set_cipher_list(raw, suites.joined(separator: ":")), "cipher suites")
        try TLSContext.require(SSL_CTX_set_ciphersuites(raw, TLSContext.modernSuites), "cipher suites of TLS 1.3")
        // The chain that is shown is the identity's. OpenSSL would complete it from the trusted certificates.
        SSL_CTX_ctrl(raw, SSL_CTRL_MODE, Int(SSL_MODE_NO_AUTO_CHAIN), nil)
        if let identity = settings.identity { try show(identity) }
        if settings.check != .nothing { try trust(settings.trust) }
        if !protocols.isEmpty { try offerProtocols() }
    }

    deinit { SSL_CTX_free(raw) }

    /// The suites of TLS 1.3, in Go's order. Processors have instructions for SHA-256, which makes handshakes cheaper.
    private static let modernSuites = "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"
    /// The suites of TLS 1.2 that Go 1.22 and later enables by default.
    package static let defaultSuites = [
        "AES256-GCM-SHA384", "AES128-GCM-SHA256", "CHACHA20-POLY1305", "AES256-SHA", "AES128-SHA",
    ].flatMap { ["ECDHE-ECDSA-" + $0, "ECDHE-RSA-" + $0] }
    /// Clients also offer RSA key exchange, because an operator may have limited a server to it.
    private static let rsaSuites = ["AES256-GCM-SHA384", "AES128-GCM-SHA256", "AES256-SHA", "AES128-SHA"]

    private static func last(_ what: String) -> Fault {
        defer { ERR_clear_error() }
        return .failed("\(what): \(ERR_reason_error_string(ERR_peek_last_error()).map { String(cString: $0) } ?? "unknown error")")
    }

    private static func require(_ result: Int32, _ what: String) throws(Fault) { if result != 1 { throw last(what) } }

    /// Leaves the own chain's signatures and authorities for the other side to judge, which may not need the weak ones.
    private func presentAnyChain() {
        let usual: SecurityCheck? = SSL_CTX_get_security_callback(raw)
        SSL_CTX_set0_security_ex_data(raw, unsafeBitCast(usual, to: UnsafeMutableRawPointer?.self))
        SSL_CTX_set_security_callback(raw) { connection, context, question, bits, algorithm, item, usual in
            // Questions about the other side's certificates have other numbers.
            if question == SSL_SECOP_CA_MD || question == SSL_SECOP_CA_KEY { return 1 }
            let check = unsafeBitCast(usual, to: SecurityCheck?.self)
            return check?(connection, context, question, bits, algorithm, item, nil) ?? 0
        }
    }

    private typealias SecurityCheck =
        @convention(c) (
            OpaquePointer?, OpaquePointer?, Int32, Int32, Int32, UnsafeMutableRawPointer?, UnsafeMutableRawPointer?
        ) -> Int32

    private func show(_ identity: TLSSettings.Identity) throws(Fault) {
        guard let leaf = identity.chain.first else { throw .failed("no certificate") }
        guard let key = try? leaf.publicKey(), key.hasSamePublicKey(as: identity.key) else { throw .otherKey }
        guard let copy = X509_dup(leaf.raw) else { throw TLSContext.last("the certificate") }
        defer { X509_free(copy) }
        LeafUsage.allowSigning(copy)
        guard SSL_CTX_use_certificate(raw, copy) == 1 else {
            let fault = TLSContext.last("the certificate")
            do throws(CertificateRefusal) { try ChainLink(leaf).checkKey() } catch { throw .failed(error.reason) }
            throw fault
        }
        for certificate in identity.chain.dropFirst() { try TLSContext.require(quarterdeck_tls_add_to_chain(raw, certificate.raw), "the certificate's chain") }
        try TLSContext.require(SSL_CTX_use_PrivateKey(raw, identity.key.raw), "the private key")
    }

    // MARK: Trust

    private func trust(_ trust: TLSSettings.Trust) throws(Fault) {
        switch trust {
        case .system: trustSystem()
        case .directory(let path): try TLSContext.require(SSL_CTX_load_verify_dir(raw, path), path)
        case .certificates(let certificates):
            for certificate in certificates {
                // Takes one that is there already.
                try TLSContext.require(X509_STORE_add_cert(SSL_CTX_get_cert_store(raw), certificate.raw), "a trusted certificate")
                // A client with several certificates chooses by these names.
                if side == .server { try TLSContext.require(SSL_CTX_add_client_CA(raw, certificate.raw), "a trusted certificate") }
            }
        }
        SSL_CTX_set_verify(raw, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nil)
        SSL_CTX_set_cert_verify_callback(raw, { store, _ in TLSContext.verdict(store) }, nil)
    }

    /// Where systems keep the certificates of the public authorities.
    private static let publicAuthorities = [
        "/etc/ssl/certs/ca-certificates.crt", "/etc/pki/tls/certs/ca-bundle.crt", "/etc/ssl/ca-bundle.pem", "/etc/ssl/cert.pem", "/opt/homebrew/etc/ca-certificates/cert.pem",
    ]

    private func trustSystem() {
        SSL_CTX_set_default_verify_paths(raw)
        // A library from another distribution looks in places that are not here.
        let places = [X509_get_default_cert_file()!, X509_get_default_cert_dir()!], names = [X509_get_default_cert_file_env()!, X509_get_default_cert_dir_env()!]
        let isElsewhere = names.allSatisfy { getenv($0) == nil } && !places.contains { access($0, R_OK) == 0 }
        var loaded = zip(names, places).flatMap { name, place in
            String(cString: getenv(name).map { UnsafePointer($0) } ?? place).split(separator: ":").map(String.init)
        }
        if isElsewhere, let file = TLSContext.publicAuthorities.first(where: { access($0, R_OK) == 0 }) {
            SSL_CTX_load_verify_file(raw, file)
            loaded.append(file)
        }
        for certificate in SystemAuthorities.certificates(in: SystemAuthorities.directories, besides: loaded) {
            X509_STORE_add_cert(SSL_CTX_get_cert_store(raw), certificate.raw)
        }
        ERR_clear_error()
    }

    /// Takes the place of OpenSSL's check of the other side's certificates.
    /// - Returns: 1 if they are accepted.
    private static func verdict(_ store: OpaquePointer?) -> Int32 {
        guard let store else { return 0 }
        X509_STORE_CTX_set_error(store, X509_V_ERR_UNSPECIFIED)
        guard let connection = X509_STORE_CTX_get_ex_data(store, SSL_get_ex_data_X509_STORE_CTX_idx()),
            let session = SSL_get_ex_data(OpaquePointer(connection), 0)
        else { return 0 }
        // A signature that does not fit leaves an error, which would be taken for one of the connection.
        ERR_set_mark()
        let code = Unmanaged<TLSSession>.fromOpaque(session).takeUnretainedValue().judge(store)
        ERR_pop_to_mark()
        X509_STORE_CTX_set_error(store, code)
        return code == X509_V_OK ? 1 : 0
    }

    // MARK: Protocols (RFC 7301)

    private func offerProtocols() throws(Fault) {
        let list = protocols.flatMap { [UInt8($0.utf8.count)] + Array($0.utf8) }
        switch side {
        case .client: try TLSContext.require(SSL_CTX_set_alpn_protos(raw, list, UInt32(list.count)) == 0 ? 1 : 0, "protocols")
        case .server: SSL_CTX_set_alpn_select_cb(raw, { connection, chosen, length, offered, count, _ in TLSContext.choose(connection, chosen, length, offered, count) }, nil)
        }
    }

    /// Chooses our first protocol that the client offers. Without a common one the handshake continues, and the next handler decides.
    private static func choose(
        _ connection: OpaquePointer?, _ chosen: UnsafeMutablePointer<UnsafePointer<UInt8>?>?, _ length: UnsafeMutablePointer<UInt8>?, _ offered: UnsafePointer<UInt8>?,
        _ count: UInt32
    ) -> Int32 {
        guard let session = SSL_get_ex_data(connection, 0), let offered else { return SSL_TLSEXT_ERR_NOACK }
        let list = UnsafeBufferPointer(start: offered, count: Int(count))
        for name in Unmanaged<TLSSession>.fromOpaque(session).takeUnretainedValue().context.protocols {
            var at = 0
            while at < list.count, at + Int(list[at]) < list.count {
                let end = at + 1 + Int(list[at])
                if list[(at + 1)..<end].elementsEqual(name.utf8) {
                    chosen?.pointee = offered + at + 1
                    length?.pointee = list[at]
                    return SSL_TLSEXT_ERR_OK
                }
                at = end
            }
        }
        return SSL_TLSEXT_ERR_NOACK
    }
}
