import CQuarterdeckOpenSSL

/// A hash of bytes that arrive in pieces.
public struct Digest {
    public enum Algorithm: Hashable, Sendable {
        case sha1, sha256, sha384, sha512

        var method: OpaquePointer {
            switch self {
            case .sha1: EVP_sha1()
            case .sha256: EVP_sha256()
            case .sha384: EVP_sha384()
            case .sha512: EVP_sha512()
            }
        }
    }

    private final class State {
        let context: OpaquePointer
        init(_ algorithm: Algorithm) {
            context = EVP_MD_CTX_new()
            precondition(EVP_DigestInit_ex(context, algorithm.method, nil) == 1, "\(algorithm) is not available")
        }
        init(copying other: State) {
            context = EVP_MD_CTX_new()
            precondition(EVP_MD_CTX_copy_ex(context, other.context) == 1, "out of memory")
        }
        deinit { EVP_MD_CTX_free(context) }
    }
    private var state: State

    public init(_ algorithm: Algorithm) { state = State(algorithm) }

    public mutating func update(_ bytes: UnsafeRawBufferPointer) {
        if !isKnownUniquelyReferenced(&state) { state = State(copying: state) }
        precondition(EVP_DigestUpdate(state.context, bytes.baseAddress, bytes.count) == 1, "the digest has ended")
    }

    public mutating func update(_ bytes: some Sequence<UInt8>) {
        let isDone: Void? = bytes.withContiguousStorageIfAvailable { update(UnsafeRawBufferPointer($0)) }
        if isDone == nil { Array(bytes).withUnsafeBytes { update($0) } }
    }

    /// The hash of what there was so far. More may follow.
    public func value() -> [UInt8] {
        let end = State(copying: state)
        var hash = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
        var count: UInt32 = 0
        precondition(EVP_DigestFinal_ex(end.context, &hash, &count) == 1, "the digest has ended")
        return Array(hash.prefix(Int(count)))
    }

    public static func of(_ bytes: [UInt8], _ algorithm: Algorithm) -> [UInt8] {
        // Each start derives the IDs of members with SHA-1.
        guard algorithm != .sha1 else {
            var hash = [UInt8](repeating: 0, count: Int(SHA_DIGEST_LENGTH))
            quarterdeck_sha1(bytes, bytes.count, &hash)
            return hash
        }
        var digest = Digest(algorithm)
        digest.update(bytes)
        return digest.value()
    }

    /// A message authentication code. (RFC 2104)
    public static func hmac(of bytes: [UInt8], key: [UInt8], _ algorithm: Algorithm) -> [UInt8] {
        var code = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
        var count: UInt32 = 0
        // An empty array may have no address, and no address means the key of the call before.
        let place = key.isEmpty ? [0] : key
        precondition(HMAC(algorithm.method, place, Int32(key.count), bytes, bytes.count, &code, &count) != nil, "\(algorithm) is not available")
        return Array(code.prefix(Int(count)))
    }

    /// Takes the same time wherever they differ.
    public static func areEqual(_ one: [UInt8], _ other: [UInt8]) -> Bool {
        one.count == other.count && CRYPTO_memcmp(one, other, one.count) == 0
    }
}
