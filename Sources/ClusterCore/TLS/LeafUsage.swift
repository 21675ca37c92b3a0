import CQuarterdeckOpenSSL

/// Keeps OpenSSL from looking at the keyUsage of a leaf, which Go ignores.
///
/// With TLS 1.2, OpenSSL neither presents nor accepts a server's elliptic-curve key without digitalSignature, and has
/// no option for that. It decodes a certificate's extensions once, so it is shown another usage for that moment.
enum LeafUsage {
    /// An encoded bit string with digitalSignature and keyEncipherment.
    private static let signing: [UInt8] = [3, 2, 5, 0xa0]

    /// The certificate's fields and encoding are the same afterwards.
    /// - Parameter certificate: freshly decoded, and not shared with another thread yet.
    static func allowSigning(_ certificate: OpaquePointer) {
        guard let part = X509_get_ext(certificate, X509_get_ext_by_NID(certificate, NID_key_usage, -1)),
            let value = X509_EXTENSION_get_data(part)
        else { return }
        // The copy comes first, so that restoring the value needs no memory and cannot fail.
        let length = ASN1_STRING_length(value)
        guard let real = CRYPTO_memdup(ASN1_STRING_get0_data(value), Int(length), nil, 0) else { return }
        defer { ASN1_STRING_set0(value, real, length) }
        if ASN1_STRING_set(value, signing, Int32(signing.count)) == 1 { X509_check_purpose(certificate, -1, 0) }
    }
}
