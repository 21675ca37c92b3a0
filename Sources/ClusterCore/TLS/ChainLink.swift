import CQuarterdeckOpenSSL
import QuarterdeckCrypto

/// The fields of a certificate that Go's rules look at. OpenSSL decodes them.
struct ChainLink {
    let certificate: X509Certificate
    /// Encoded. Go compares names byte by byte.
    let subject: [UInt8]
    let issuer: [UInt8]
    private(set) var names: [SubjectName] = []
    private(set) var constraints: NameConstraints?
    private(set) var policies = PolicyExtensions()
    /// nil: it has no basicConstraints.
    private(set) var isAuthority: Bool?
    /// How many authorities may stand between it and the leaf; nil: any number.
    private(set) var pathLength: Int?
    /// False if its keyUsage lists others, and not keyCertSign.
    private(set) var maySign = true
    /// Its extendedKeyUsage, by OpenSSL's numbers.
    private(set) var usages: [Int32] = []
    /// The identifier of a critical extension that no rule looks at.
    private(set) var unhandledExtension: String?
    private(set) var keyID: [UInt8] = []
    private(set) var issuerKeyID: [UInt8] = []
    private var encodedNames: [UInt8]?

    init(_ certificate: X509Certificate) throws(CertificateRefusal) {
        self.certificate = certificate
        subject = Self.encoded(X509_get_subject_name(certificate.raw))
        issuer = Self.encoded(X509_get_issuer_name(certificate.raw))
        guard !subject.isEmpty, !issuer.isEmpty else { throw .damaged("subject or issuer", of: label) }
        guard (0...2).contains(X509_get_version(certificate.raw)) else { throw .damaged("version", of: label) }
        guard ASN1_TIME_check(X509_get0_notBefore(certificate.raw)) == 1,
            ASN1_TIME_check(X509_get0_notAfter(certificate.raw)) == 1
        else { throw .damaged("validity", of: label) }
        var seen: Set<[UInt8]> = []
        for at in 0..<X509_get_ext_count(certificate.raw) {
            let part = X509_get_ext(certificate.raw, at)
            let kind = X509_EXTENSION_get_object(part)
            let identifier = Self.bytes(identifier: kind)
            // Only version 3 has extensions, and each of them once.
            guard isVersion3, seen.insert(identifier).inserted, let isHandled = read(part, OBJ_obj2nid(kind)) else {
                throw .damaged("extension \(Self.text(kind))", of: label)
            }
            if !isHandled, X509_EXTENSION_get_critical(part) != 0, unhandledExtension == nil {
                unhandledExtension = Self.text(kind)
            }
        }
        try checkForm()
    }

    var isVersion3: Bool { X509_get_version(certificate.raw) == 2 }

    /// For messages.
    var label: String { "certificate " + Self.text(name: X509_get_subject_name(certificate.raw)) }
    var issuerLabel: String { Self.text(name: X509_get_issuer_name(certificate.raw)) }

    /// Whether both stand for the same holder, as the cross-signed copies of an authority do.
    func hasSameHolder(as other: ChainLink) -> Bool {
        subject == other.subject && encodedNames == other.encodedNames
            && Self.bytes(X509_get0_pubkey_bitstr(certificate.raw))
                == Self.bytes(X509_get0_pubkey_bitstr(other.certificate.raw))
    }

    /// - Returns: whether the rules cover all that the extension says; nil: it is malformed.
    private mutating func read(_ part: OpaquePointer?, _ kind: Int32) -> Bool? {
        if PolicyExtensions.kinds.contains(kind) { policies.read(part, kind) }
        guard Self.knownExtensions.contains(kind) else { return PolicyExtensions.kinds.contains(kind) }
        guard let item = X509V3_EXT_get(part)?.pointee.it?(), let value = X509V3_EXT_d2i(part) else { return nil }
        defer { ASN1_item_free(OpaquePointer(value), item) }
        switch kind {
        case NID_basic_constraints:
            let fields = value.load(as: BASIC_CONSTRAINTS.self)
            isAuthority = fields.ca != 0
            pathLength = fields.pathlen.map { ASN1_INTEGER_get($0) }
            if let pathLength, pathLength < 0 { return nil }
        case NID_key_usage:
            let bits = quarterdeck_as_asn1(value)
            // There are nine usages, and keyCertSign has the number 5.
            let listed = (0..<9 as Range<Int32>).filter { ASN1_BIT_STRING_get_bit(bits, $0) == 1 }
            maySign = listed.isEmpty || listed.contains(5)
        case NID_ext_key_usage: usages = Self.elements(OpaquePointer(value)).map { OBJ_obj2nid(OpaquePointer($0)) }
        case NID_subject_alt_name:
            encodedNames = Self.bytes(X509_EXTENSION_get_data(part))
            names = Self.elements(OpaquePointer(value)).compactMap { SubjectName($0.load(as: GENERAL_NAME.self)) }
            return !names.isEmpty
        case NID_name_constraints:
            constraints = NameConstraints(value.load(as: NAME_CONSTRAINTS.self))
            return constraints.map { !$0.hasOtherKinds }
        case NID_subject_key_identifier: keyID = Self.bytes(quarterdeck_as_asn1(value))
        case NID_authority_key_identifier: issuerKeyID = Self.bytes(value.load(as: AUTHORITY_KEYID.self).keyid)
        default: break
        }
        return true
    }

    /// Every version of Go reads these. The last three only have to be well-formed here.
    private static let knownExtensions: Set<Int32> = [
        NID_basic_constraints, NID_key_usage, NID_ext_key_usage, NID_subject_alt_name, NID_name_constraints,
        NID_subject_key_identifier, NID_authority_key_identifier, NID_crl_distribution_points,
        NID_certificate_policies, NID_info_access,
    ]

    // MARK: OpenSSL's types

    /// They still belong to the stack.
    static func elements(_ stack: OpaquePointer?) -> [UnsafeMutableRawPointer] {
        (0..<max(0, OPENSSL_sk_num(stack))).compactMap { OPENSSL_sk_value(stack, $0) }
    }

    static func bytes(_ string: quarterdeck_asn1?) -> [UInt8] {
        guard let string else { return [] }
        return Array(UnsafeBufferPointer(start: ASN1_STRING_get0_data(string), count: Int(ASN1_STRING_length(string))))
    }

    static func bytes(identifier: OpaquePointer?) -> [UInt8] {
        Array(UnsafeBufferPointer(start: OBJ_get0_data(identifier), count: OBJ_length(identifier)))
    }

    private static func encoded(_ name: OpaquePointer?) -> [UInt8] {
        var start: UnsafePointer<UInt8>?
        var count = 0
        guard X509_NAME_get0_der(name, &start, &count) == 1 else { return [] }
        return Array(UnsafeBufferPointer(start: start, count: count))
    }

    static func text(_ identifier: OpaquePointer?) -> String {
        var text = [CChar](repeating: 0, count: 128)
        OBJ_obj2txt(&text, Int32(text.count), identifier, 0)
        return CertificateRefusal.printable(text.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) })
    }

    private static func text(name: OpaquePointer?) -> String {
        var text = [CChar](repeating: 0, count: 256)
        X509_NAME_oneline(name, &text, Int32(text.count))
        return "\"\(CertificateRefusal.printable(text.prefix { $0 != 0 }.map { UInt8(truncatingIfNeeded: $0) }))\""
    }
}
