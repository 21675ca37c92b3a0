import Foundation
import QuarterdeckCrypto
import QuarterdeckTestCertificates
import QuarterdeckTestNeeds
import Testing
@testable import Server

/// The forms of keys that etcd's library for tokens takes.
@Suite(.needs) struct TokenKeyTests {
    /// Each of the key's forms as a file would have them.
    private struct Keys {
        var key: AsymmetricKey
        var privateForms: [String]
        var publicForms: [String]
    }

    private static func keys(_ method: String) throws -> Keys {
        switch method {
        case "ES256":
            let key = try AsymmetricKey.make(.p256)
            // SEC 1, behind its curve, as openssl ecparam -genkey writes it; its lines are longer than those of others.
            let curve: [UInt8] = [0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07]
            let bare =
                "-----BEGIN EC PARAMETERS-----\n\(Data(curve).base64EncodedString())\n-----END EC PARAMETERS-----\n"
                + "-----BEGIN EC PRIVATE KEY-----\r\n\(Data(key.oldPrivateDER).base64EncodedString())\r\n-----END EC PRIVATE KEY-----\r\n"
            return Keys(key: key, privateForms: [try key.privatePEM(), bare], publicForms: [])
        case "ES384", "ES512", "EdDSA":
            let key = try AsymmetricKey.make(method == "ES384" ? .p384 : method == "ES512" ? .p521 : .ed25519)
            return Keys(key: key, privateForms: [try key.privatePEM()], publicForms: [])
        default:
            let key = try AsymmetricKey.make(.rsa)
            return Keys(
                key: key, privateForms: [try key.privatePEM(), PEMFile.text("RSA PRIVATE KEY", key.oldPrivateDER)],
                publicForms: [PEMFile.text("RSA PUBLIC KEY", key.oldPublicDER)])
        }
    }

    private func signer(_ method: String, own: String? = nil, public_: String? = nil) throws -> TokenSigner {
        try TokenSigner(method: method, privateKey: own.map { Data($0.utf8) }, publicKey: public_.map { Data($0.utf8) }, timeToLiveSeconds: 300)
    }

    @Test(arguments: ["RS256", "RS512", "PS384", "ES256", "ES384", "ES512", "EdDSA"])
    func aCertificateIsAPublicKeyAndEveryFormOfAKeyIsOne(_ method: String) throws {
        let directory = FileManager.default.temporaryDirectory.appendingPathComponent("quarterdeck-\(UUID().uuidString)").path
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let authority = try TestAuthority(in: directory)
        let keys = try Self.keys(method), others = try Self.keys(method)
        let certificate = try authority.certify(keys.key)
        // As openssl x509 -text writes it.
        let forms = [try keys.key.publicPEM(), certificate, "Certificate:\n    Data:\n        Version: 3 (0x2)\n" + certificate + "\n"] + keys.publicForms
        for own in keys.privateForms {
            let token = try signer(method, own: own).sign("alice", revision: 7, at: 1_000)
            #expect(try signer(method, own: own).check(token, at: 1_000)?.user == "alice")
            for form in forms {
                #expect(try signer(method, public_: form).check(token, at: 1_000)?.user == "alice", "\(form)")
                #expect(throws: Never.self) { try signer(method, own: own, public_: form) }
            }
            let other = try authority.certify(others.key)
            #expect(try signer(method, public_: other).check(token, at: 1_000) == nil)
            #expect(throws: NodeError.self) { try signer(method, own: own, public_: other) }
        }
    }

    @Test func whyAKeyIsOfNoUseIsSaid() throws {
        let own = try AsymmetricKey.make(.p256).privatePEM()
        let lines = own.split(separator: "\n")
        // As OpenSSL wrote them before PKCS #8.
        let old = ([lines[0], "Proc-Type: 4,ENCRYPTED", "DEK-Info: AES-128-CBC,00", ""] + lines[1...]).joined(separator: "\n")
        let new = own.replacingOccurrences(of: "PRIVATE KEY", with: "ENCRYPTED PRIVATE KEY")
        for (key, words) in [(new, "priv-key is encrypted"), (old, "priv-key is encrypted"), ("nonsense", "the key file holds no key for ES256")] {
            let error = #expect(throws: NodeError.self) { try signer("ES256", own: key) }
            #expect(error?.description.contains(words) == true, "\(String(describing: error))")
        }
        let missing = #expect(throws: NodeError.self) { try AuthDesk(tokens: "jwt,sign-method=RS256,pub-key=/nowhere/at-all", bcryptCost: 10) }
        #expect(missing?.description == "--auth-token jwt: pub-key /nowhere/at-all: no such file or directory")
        let directory = #expect(throws: NodeError.self) { try AuthDesk(tokens: "jwt,sign-method=RS256,priv-key=/", bcryptCost: 10) }
        #expect(directory?.description == "--auth-token jwt: priv-key /: is a directory")
    }
}
