import CQuarterdeckOpenSSL

/// The four extensions of a certificate that concern policies. (RFC 5280 §4.2.1.4, 5, 11 and 14)
struct PolicyExtensions {
    /// An encoded object identifier.
    typealias Policy = [UInt8]
    static let anyPolicy: Policy = [85, 29, 32, 0]
    static let kinds = [NID_certificate_policies, NID_policy_mappings, NID_policy_constraints, NID_inhibit_any_policy]

    /// A mapping or a constraint is marked critical.
    private(set) var hasCriticalRule = false
    /// The first extension that is malformed.
    private(set) var damaged: String?
    private(set) var listed: Set<Policy> = []
    /// From a policy of this certificate to those that stand for it in the next one.
    private(set) var mappings: [Policy: Set<Policy>] = [:]
    /// Each counts the certificates that may follow before its rule applies.
    private(set) var requireExplicitPolicy = Int.max
    private(set) var inhibitPolicyMapping = Int.max
    private(set) var inhibitAnyPolicy = Int.max

    /// - Parameter kind: one of `kinds`.
    mutating func read(_ part: OpaquePointer?, _ kind: Int32) {
        if kind != NID_certificate_policies, X509_EXTENSION_get_critical(part) != 0 { hasCriticalRule = true }
        if let item = X509V3_EXT_get(part)?.pointee.it?(), let value = X509V3_EXT_d2i(part) {
            defer { ASN1_item_free(OpaquePointer(value), item) }
            if take(value, kind) { return }
        }
        damaged = damaged ?? String(cString: OBJ_nid2sn(kind))
    }

    /// - Parameter value: the extension, as OpenSSL has decoded it.
    /// - Returns: false if it is malformed.
    private mutating func take(_ value: UnsafeMutableRawPointer, _ kind: Int32) -> Bool {
        switch kind {
        case NID_certificate_policies:
            let entries = ChainLink.elements(OpaquePointer(value))
            listed = Set(entries.map { ChainLink.bytes(identifier: $0.load(as: POLICYINFO.self).policyid) })
            return listed.count == entries.count
        case NID_policy_mappings:
            for entry in ChainLink.elements(OpaquePointer(value)).map({ $0.load(as: POLICY_MAPPING.self) }) {
                let target = ChainLink.bytes(identifier: entry.subjectDomainPolicy)
                mappings[ChainLink.bytes(identifier: entry.issuerDomainPolicy), default: []].insert(target)
            }
        case NID_policy_constraints:
            let fields = value.load(as: POLICY_CONSTRAINTS.self)
            requireExplicitPolicy = Self.count(fields.requireExplicitPolicy)
            inhibitPolicyMapping = Self.count(fields.inhibitPolicyMapping)
        case NID_inhibit_any_policy: inhibitAnyPolicy = Self.count(quarterdeck_as_asn1(value))
        default: break
        }
        return true
    }

    /// Go ignores a negative count.
    private static func count(_ number: quarterdeck_asn1?) -> Int {
        guard let count = number.map({ ASN1_INTEGER_get($0) }), count >= 0 else { return .max }
        return count
    }
}
