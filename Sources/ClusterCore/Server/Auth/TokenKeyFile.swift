import QuarterdeckCrypto
import QuarterdeckPlatform

/// A key file of `--auth-token jwt,...`, in any of the forms that Go's library for tokens takes: a certificate counts as its public key, and keys may
/// be in PKCS #1, PKCS #8 or SEC 1. (github.com/golang-jwt/jwt)
enum TokenKeyFile {
    struct NoKey: Error {}

    /// - Throws: `NodeError` for one that is encrypted.
    static func privateKey(_ data: Data) throws -> AsymmetricKey {
        guard let block = PEMFile(data).privateKey else { throw NoKey() }
        guard !block.isEncrypted else {
            throw NodeError.configuration(
                "--auth-token jwt: the key of priv-key is encrypted, and a node cannot ask for its passphrase: "
                    + "decrypt it with openssl pkey -in FILE -out NEW-FILE")
        }
        return try AsymmetricKey(privateDER: block.der)
    }

    static func publicKey(_ data: Data) throws -> AsymmetricKey {
        for block in PEMFile(data).blocks {
            switch block.label {
            case "PUBLIC KEY": return try AsymmetricKey(publicDER: block.der)
            case "CERTIFICATE": return try X509Certificate(der: block.der).publicKey()
            case "RSA PUBLIC KEY": return try AsymmetricKey(publicRSADER: block.der)
            default: continue
            }
        }
        throw NoKey()
    }
}
