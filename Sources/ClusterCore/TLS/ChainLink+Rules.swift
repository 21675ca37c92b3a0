import CQuarterdeckOpenSSL
import QuarterdeckCrypto

/// The rules that concern one certificate alone.
extension ChainLink {
    /// Go's parser refuses these certificates, and OpenSSL's does not.
    ///
    /// Newer versions of Go also refuse negative serial numbers, critical key identifiers and rare string types.
    /// Those work with etcd 3.5.1 and grant nothing, so they pass.
    func checkForm() throws(CertificateRefusal) {
        try checkStrings(in: X509_get_subject_name(certificate.raw), "subject")
        try checkStrings(in: X509_get_issuer_name(certificate.raw), "issuer")
        if let name = names.first(where: { !$0.isWellFormed }) {
            throw .malformed("the subjectAltName of \(label) has the malformed \(name.text): issue it without that")
        }
    }

    private func checkStrings(in name: OpaquePointer?, _ field: String) throws(CertificateRefusal) {
        for at in 0..<X509_NAME_entry_count(name) {
            let entry = X509_NAME_get_entry(name, at)
            guard !Self.isWellFormed(X509_NAME_ENTRY_get_data(entry)) else { continue }
            throw .malformed(
                "the \(Self.text(X509_NAME_ENTRY_get_object(entry))) in the \(field) of \(label) "
                    + "does not fit its string type: issue it as a UTF8String")
        }
    }

    private static func isWellFormed(_ string: quarterdeck_asn1?) -> Bool {
        let text = bytes(string)
        let isDigit = { (byte: UInt8) in (48...57).contains(byte) }
        return switch ASN1_STRING_type(string) {
        case V_ASN1_IA5STRING: text.allSatisfy { $0 < 128 }
        case V_ASN1_NUMERICSTRING: text.allSatisfy { isDigit($0) || $0 == UInt8(ascii: " ") }
        case V_ASN1_PRINTABLESTRING:
            text.allSatisfy { isDigit($0) || SubjectName.isLetter($0) || " '()+,-./:=?*&".utf8.contains($0) }
        default: true
        }
    }

    /// The rules for every place in a chain.
    /// - Parameters:
    ///   - side: whose chain it is.
    ///   - now: Unix seconds.
    func checkUse(by side: TLSContext.Side, at now: Int64) throws(CertificateRefusal) {
        if let unhandledExtension {
            throw CertificateRefusal(
                X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION,
                "\(label) has the critical extension \(unhandledExtension), which cannot be checked: "
                    + "issue it without the mark \"critical\"")
        }
        guard now >= certificate.notBefore else {
            throw CertificateRefusal(
                X509_V_ERR_CERT_NOT_YET_VALID,
                "the notBefore of \(label) is \(Self.text(time: X509_get0_notBefore(certificate.raw))): "
                    + "wait, or set the clock that is wrong")
        }
        guard now <= certificate.notAfter else {
            throw CertificateRefusal(
                X509_V_ERR_CERT_HAS_EXPIRED,
                "the notAfter of \(label) is \(Self.text(time: X509_get0_notAfter(certificate.raw))): renew it")
        }
        let (usage, name) = side == .server ? (NID_server_auth, "serverAuth") : (NID_client_auth, "clientAuth")
        guard usages.isEmpty || usages.contains(usage) || usages.contains(NID_anyExtendedKeyUsage) else {
            throw CertificateRefusal(
                X509_V_ERR_INVALID_PURPOSE, "the extendedKeyUsage of \(label) lacks \(name): issue it with \(name)")
        }
    }

    /// - Parameters:
    ///   - isTrusted: a trusted certificate before version 3 has no way to say that it is an authority.
    ///   - below: how many authorities stand between it and the leaf.
    func checkAuthority(isTrusted: Bool, below: Int) throws(CertificateRefusal) {
        guard isAuthority ?? (isTrusted && !isVersion3) else {
            throw CertificateRefusal(
                X509_V_ERR_INVALID_CA,
                "\(label) has signed another, and its basicConstraints lack CA:TRUE: issue it with CA:TRUE")
        }
        guard maySign else {
            throw CertificateRefusal(
                X509_V_ERR_KEYUSAGE_NO_CERTSIGN,
                "\(label) has signed another, and its keyUsage lacks keyCertSign: issue it with keyCertSign")
        }
        if let pathLength, below > pathLength {
            throw CertificateRefusal(
                X509_V_ERR_PATH_LENGTH_EXCEEDED,
                "the basicConstraints of \(label) have pathlen:\(pathLength), and the chain needs \(below): "
                    + "raise pathlen, or shorten the chain")
        }
    }

    /// The limits of RSA are those of Go. They also bound the cost of checking a signature.
    func checkKey() throws(CertificateRefusal) {
        if let key = X509_get0_pubkey(certificate.raw), Self.isSupported(key) { return }
        throw CertificateRefusal(
            X509_V_ERR_EE_KEY_TOO_SMALL,
            "the public key of \(label) is of an unsupported kind or size: "
                + "use RSA of 1,024 to 8,192 bits, ECDSA with P-256, P-384 or P-521, or Ed25519")
    }

    private static func isSupported(_ key: OpaquePointer) -> Bool {
        switch EVP_PKEY_get_base_id(key) {
        case EVP_PKEY_ED25519: return true
        case EVP_PKEY_RSA:
            var exponent: OpaquePointer?
            defer { BN_free(exponent) }
            return (1_024...8_192).contains(EVP_PKEY_get_bits(key)) && EVP_PKEY_get_bn_param(key, "e", &exponent) == 1
                && (2...31).contains(BN_num_bits(exponent))
        case EVP_PKEY_EC:
            var name = [CChar](repeating: 0, count: 64)
            var isExplicit: Int32 = 0
            _ = EVP_PKEY_get_int_param(key, "decoded-from-explicit", &isExplicit)
            return isExplicit == 0 && EVP_PKEY_get_group_name(key, &name, name.count, nil) == 1
                && [NID_secp224r1, NID_X9_62_prime256v1, NID_secp384r1, NID_secp521r1].contains(OBJ_sn2nid(name))
        default: return false
        }
    }

    /// The signature of a trusted certificate is never looked at.
    func checkSignatureAlgorithm() throws(CertificateRefusal) {
        let algorithm = X509_get_signature_nid(certificate.raw)
        switch algorithm {
        case NID_sha256WithRSAEncryption, NID_sha384WithRSAEncryption, NID_sha512WithRSAEncryption,
            NID_ecdsa_with_SHA256, NID_ecdsa_with_SHA384, NID_ecdsa_with_SHA512, NID_ED25519:
            return
        case NID_rsassaPss:
            var digest: Int32 = 0
            var flags: UInt32 = 0
            // The flag says that mask and salt fit the digest, which Go demands.
            if X509_get_signature_info(certificate.raw, &digest, nil, nil, &flags) == 1,
                flags & UInt32(X509_SIG_INFO_TLS) != 0, [NID_sha256, NID_sha384, NID_sha512].contains(digest)
            {
                return
            }
        default: break
        }
        let remedy = algorithm == NID_rsassaPss ? ", and a salt of the digest's length" : ""
        throw CertificateRefusal(
            X509_V_ERR_CA_MD_TOO_WEAK,
            "the signatureAlgorithm of \(label) is \(Self.text(OBJ_nid2obj(algorithm))): "
                + "sign it with SHA-256, SHA-384 or SHA-512\(remedy)")
    }

    private static func text(time: quarterdeck_asn1?) -> String {
        guard let output = BIO_new(BIO_s_mem()) else { return "unknown" }
        defer { BIO_free(output) }
        var text = [UInt8](repeating: 0, count: 64)
        ASN1_TIME_print_ex(output, time, UInt(ASN1_DTFLGS_ISO8601))
        let count = BIO_read(output, &text, 64)
        return CertificateRefusal.printable(text.prefix(Int(max(0, count))))
    }
}
