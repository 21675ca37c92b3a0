import CQuarterdeckOpenSSL

/// A certificate that was read or made. (RFC 5280)
public final class X509Certificate: @unchecked Sendable {
    // @unchecked: threads may share a certificate, since it never changes.
    package let raw: OpaquePointer

    /// - Parameter raw: goes with this object.
    package init(_ raw: OpaquePointer) { self.raw = raw }
    deinit { X509_free(raw) }

    public convenience init(der bytes: [UInt8]) throws(CryptoFault) {
        self.init(try CryptoFault.some(decoded(bytes, { d2i_X509(nil, $0, $1) }, free: X509_free), "no certificate"))
    }

    public func pem() throws(CryptoFault) -> String { try pemText("the certificate cannot be written") { PEM_write_bio_X509($0, raw) } }

    public func publicKey() throws(CryptoFault) -> AsymmetricKey {
        AsymmetricKey(try CryptoFault.some(X509_get_pubkey(raw), "the certificate's key cannot be used"))
    }

    /// Without leading zeros.
    public var serial: [UInt8] { numberBytes(X509_get0_serialNumber(raw)) }

    /// Unix seconds.
    public var notBefore: Int64 { unixTime(X509_get0_notBefore(raw)) }
    public var notAfter: Int64 { unixTime(X509_get0_notAfter(raw)) }

    /// The last one of the subject; empty: none.
    public var commonName: String {
        let subject = X509_get_subject_name(raw)
        var last: Int32 = -1
        while true {
            let next = X509_NAME_get_index_by_NID(subject, NID_commonName, last)
            if next < 0 { break }
            last = next
        }
        guard last >= 0 else { return "" }
        var text: UnsafeMutablePointer<UInt8>?
        let count = ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, last)))
        guard count >= 0, let text else { return "" }
        defer { quarterdeck_free(text) }
        return String(decoding: UnsafeBufferPointer(start: text, count: Int(count)), as: UTF8.self)
    }

    public enum AlternativeName: Hashable, Sendable {
        case dns(String)
        /// 4 or 16 bytes.
        case address([UInt8])
    }

    /// Names of other kinds are left out.
    /// - Throws: if there is such an extension and it cannot be read.
    public func alternativeNames() throws(CryptoFault) -> [AlternativeName] {
        var isCritical: Int32 = 0
        guard let list = X509_get_ext_d2i(raw, NID_subject_alt_name, &isCritical, nil) else {
            // -1: there is none.
            try CryptoFault.check(isCritical == -1, "the certificate's alternative names cannot be read")
            return []
        }
        let names = OpaquePointer(list)
        defer { GENERAL_NAMES_free(names) }
        return (0..<quarterdeck_names_count(names)).compactMap { at in
            guard let name = quarterdeck_names_at(names, at)?.pointee else { return nil }
            switch name.type {
            case GEN_DNS: return .dns(String(decoding: stringBytes(name.d.dNSName), as: UTF8.self))
            case GEN_IPADD: return .address(stringBytes(name.d.iPAddress))
            default: return nil
            }
        }
    }
}

/// The serial numbers in a list of revoked certificates, without leading zeros. (RFC 5280 §5.1)
public func revokedSerials(der bytes: [UInt8]) throws(CryptoFault) -> Set<[UInt8]> {
    let list = try CryptoFault.some(decoded(bytes, { d2i_X509_CRL(nil, $0, $1) }, free: X509_CRL_free), "no revocation list")
    defer { X509_CRL_free(list) }
    return Set((0..<quarterdeck_revoked_count(list)).map { numberBytes(X509_REVOKED_get0_serialNumber(quarterdeck_revoked_at(list, $0))) })
}

private func stringBytes(_ string: quarterdeck_asn1?) -> [UInt8] {
    Array(UnsafeBufferPointer(start: ASN1_STRING_get0_data(string), count: Int(ASN1_STRING_length(string))))
}

private func numberBytes(_ number: quarterdeck_asn1?) -> [UInt8] { Array(stringBytes(number).drop { $0 == 0 }) }

private func unixTime(_ time: quarterdeck_asn1?) -> Int64 {
    let epoch = ASN1_TIME_set(nil, 0)
    defer { ASN1_TIME_free(epoch) }
    var days: Int32 = 0, seconds: Int32 = 0
    guard ASN1_TIME_diff(&days, &seconds, epoch, time) == 1 else { return 0 }
    return Int64(days) * 86_400 + Int64(seconds)
}
