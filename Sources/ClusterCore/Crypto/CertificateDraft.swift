import CQuarterdeckOpenSSL

/// What a certificate is to say, before somebody signs it. (RFC 5280)
public struct CertificateDraft: Sendable {
    public struct Name: Hashable, Sendable {
        public var commonName: String?
        public var organization: String?
        public init(commonName: String? = nil, organization: String? = nil) {
            self.commonName = commonName
            self.organization = organization
        }
    }

    public var subject: Name
    /// Unix seconds.
    public var notBefore: Int64
    public var notAfter: Int64
    /// May sign others.
    public var isAuthority: Bool
    /// As `openssl` has them: `digitalSignature`, `keyCertSign`, ...
    public var keyUsages: [String] = []
    /// `serverAuth`, `clientAuth`.
    public var extendedKeyUsages: [String] = []
    public var alternativeNames: [X509Certificate.AlternativeName] = []

    public init(subject: Name, notBefore: Int64, notAfter: Int64, isAuthority: Bool = false) {
        self.subject = subject
        self.notBefore = notBefore
        self.notAfter = notAfter
        self.isAuthority = isAuthority
    }

    /// With a random serial number.
    /// - Parameters:
    ///   - key: whose certificate it is.
    ///   - issuer: who signs; its own subject if it signs itself.
    public func signed(for key: AsymmetricKey, by issuer: Name, _ issuerKey: AsymmetricKey, _ digest: Digest.Algorithm) throws(CryptoFault) -> X509Certificate {
        let fault = "the certificate cannot be made"
        let certificate = X509Certificate(try CryptoFault.some(X509_new(), fault))
        let raw = certificate.raw
        // Version 3 has the number 2.
        try CryptoFault.check(X509_set_version(raw, 2) == 1, fault)
        try CertificateDraft.writeSerial(X509_get_serialNumber(raw))
        try CryptoFault.check(ASN1_TIME_set(X509_getm_notBefore(raw), time_t(notBefore)) != nil, fault)
        try CryptoFault.check(ASN1_TIME_set(X509_getm_notAfter(raw), time_t(notAfter)) != nil, fault)
        try subject.write(to: X509_get_subject_name(raw))
        try issuer.write(to: X509_get_issuer_name(raw))
        try CryptoFault.check(X509_set_pubkey(raw, key.raw) == 1, fault)
        try add(NID_basic_constraints, isAuthority ? "critical,CA:TRUE" : "critical,CA:FALSE", to: raw)
        if !keyUsages.isEmpty { try add(NID_key_usage, "critical," + keyUsages.joined(separator: ","), to: raw) }
        if !extendedKeyUsages.isEmpty { try add(NID_ext_key_usage, extendedKeyUsages.joined(separator: ","), to: raw) }
        if !alternativeNames.isEmpty { try addAlternativeNames(to: raw) }
        try Self.addKeyIdentifiers(of: key, issuer: issuerKey, to: raw)
        try CryptoFault.check(X509_sign(raw, issuerKey.raw, digest.method) > 0, fault)
        return certificate
    }

    /// Positive, and of the same length always.
    private static func writeSerial(_ place: quarterdeck_mutable_asn1?) throws(CryptoFault) {
        var bytes = [UInt8](repeating: 0, count: 16)
        try CryptoFault.check(RAND_bytes(&bytes, Int32(bytes.count)) == 1, "no random number")
        bytes[0] = bytes[0] & 0x7f | 0x40
        try CryptoFault.check(ASN1_STRING_set(place, bytes, Int32(bytes.count)) == 1, "no serial number")
    }

    private func add(_ kind: Int32, _ value: String, to certificate: OpaquePointer) throws(CryptoFault) {
        let part = try CryptoFault.some(X509V3_EXT_conf_nid(nil, nil, kind, value), "the certificate cannot say \(value)")
        defer { X509_EXTENSION_free(part) }
        try CryptoFault.check(X509_add_ext(certificate, part, -1) == 1, "the certificate cannot say \(value)")
    }

    /// Strict readers, such as Python 3.13, refuse a chain without them. (RFC 5280, 4.2.1.1 and 4.2.1.2)
    private static func addKeyIdentifiers(of key: AsymmetricKey, issuer: AsymmetricKey, to certificate: OpaquePointer)
        throws(CryptoFault)
    {
        let fault = "the certificate's key identifiers cannot be written"
        let own = try identifier(of: key)
        defer { ASN1_OCTET_STRING_free(own) }
        try CryptoFault.check(X509_add1_ext_i2d(certificate, NID_subject_key_identifier, .init(own), 0, 0) == 1, fault)
        let signer = try CryptoFault.some(AUTHORITY_KEYID_new(), fault)
        defer { AUTHORITY_KEYID_free(signer) }
        signer.pointee.keyid = try identifier(of: issuer)
        try CryptoFault.check(X509_add1_ext_i2d(certificate, NID_authority_key_identifier, signer, 0, 0) == 1, fault)
    }

    /// The SHA-1 of the public key, as `openssl` computes it. The caller frees it.
    private static func identifier(of key: AsymmetricKey) throws(CryptoFault) -> quarterdeck_mutable_asn1 {
        let fault = "the key has no identifier"
        let holder = try CryptoFault.some(X509_new(), fault)
        defer { X509_free(holder) }
        var hash = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
        var count: UInt32 = 0
        try CryptoFault.check(X509_set_pubkey(holder, key.raw) == 1, fault)
        try CryptoFault.check(X509_pubkey_digest(holder, EVP_sha1(), &hash, &count) == 1, fault)
        let identifier = try CryptoFault.some(ASN1_OCTET_STRING_new(), fault)
        guard ASN1_STRING_set(identifier, hash, Int32(count)) == 1 else {
            ASN1_OCTET_STRING_free(identifier)
            throw .last(fault)
        }
        return identifier
    }

    private func addAlternativeNames(to certificate: OpaquePointer) throws(CryptoFault) {
        let fault = "the certificate's names cannot be written"
        // Built by hand: a name in text may have commas.
        let names = try CryptoFault.some(GENERAL_NAMES_new(), fault)
        defer { GENERAL_NAMES_free(names) }
        for name in alternativeNames {
            let (kind, bytes) =
                switch name {
                case .dns(let name): (GEN_DNS, Array(name.utf8))
                case .address(let address): (GEN_IPADD, address)
                }
            let entry = try CryptoFault.some(GENERAL_NAME_new(), fault)
            let value = kind == GEN_DNS ? ASN1_IA5STRING_new() : ASN1_OCTET_STRING_new()
            GENERAL_NAME_set0_value(entry, kind, UnsafeMutableRawPointer(value))
            // Both belong to the list from now on.
            guard quarterdeck_names_add(names, entry) > 0 else {
                GENERAL_NAME_free(entry)
                throw .last(fault)
            }
            try CryptoFault.check(ASN1_STRING_set(value, bytes, Int32(bytes.count)) == 1, fault)
        }
        try CryptoFault.check(X509_add1_ext_i2d(certificate, NID_subject_alt_name, UnsafeMutableRawPointer(names), 0, 0) == 1, fault)
    }
}

extension CertificateDraft.Name {
    package func write(to name: OpaquePointer?) throws(CryptoFault) {
        for (field, text) in [("O", organization), ("CN", commonName)] {
            guard let text else { continue }
            let bytes = Array(text.utf8)
            let isDone = X509_NAME_add_entry_by_txt(name, field, MBSTRING_UTF8, bytes, Int32(bytes.count), -1, 0) == 1
            try CryptoFault.check(isDone, "\(text) cannot be a name in a certificate")
        }
    }
}
