import QuarterdeckCrypto
import QuarterdeckModel
import QuarterdeckPlatform
import QuarterdeckSystem

/// The secret that backups are encrypted with.
package struct BackupKey: Sendable {
    private let secret: [UInt8]
    /// Says which key it is, and nothing else of it.
    let mark: [UInt8]
    static let markBytes = 8

    init(secret: [UInt8]) {
        self.secret = secret
        mark = Array(Digest.hmac(of: Array("quarterdeck backup key".utf8), key: secret, .sha256).prefix(BackupKey.markBytes))
    }

    /// 32 bytes, as hexadecimal, as base64 or as they are.
    ///
    /// No message proposes a command that could write over the file: it may be the only copy of the key, and damaged in one character.
    package init(path: String) throws(CommandFailure) {
        let shown = Paths.abbreviated(path)
        if let raw = FileManager.default.contents(atPath: path), raw.count == AuthenticatedCipher.keyBytes, raw.contains(where: { $0 < 0x20 || $0 > 0x7e }) {
            self.init(secret: [UInt8](raw))
            return
        }
        let text: String?
        do { text = try TextFile.read(path) } catch { throw CommandFailure(description: error.described(in: shown)) }
        guard let text else {
            throw CommandFailure(description: "\(shown): there is no such key file. Backups that exist need the key that wrote them; new ones get a new key: \(BackupKey.recipe)")
        }
        let word = text.split(whereSeparator: \.isNewline).map { $0.trimmedOfBlanks }.filter { !$0.isEmpty && !$0.hasPrefix("#") }.joined()
        guard let secret = BackupKey.hexadecimal(word) ?? Data(base64Encoded: word).map({ [UInt8]($0) }), secret.count == AuthenticatedCipher.keyBytes else {
            let found = word.isEmpty ? "it is empty" : "it has \(Format.plural(Int64(word.count), "character")), and a key has 64 hexadecimal digits"
            throw CommandFailure(description: "\(shown) is not a whole key: \(found). Keep the file: backups that it wrote need this key, so look for another copy")
        }
        self.init(secret: secret)
    }

    /// With -C the shell refuses to write over a file.
    private static let recipe = "sh -Cc 'umask 077; openssl rand -hex 32 > NEW-FILE'"

    /// Others than its owner may read it.
    package static func isExposed(_ path: String) -> Bool {
        var info = stat()
        return stat(path, &info) == 0 && info.st_mode & 0o077 != 0
    }

    private static func hexadecimal(_ text: String) -> [UInt8]? {
        let digits = text.compactMap(\.hexDigitValue)
        guard digits.count == text.count, digits.count % 2 == 0 else { return nil }
        return stride(from: 0, to: digits.count, by: 2).map { (index: Int) -> UInt8 in UInt8(digits[index] << 4 | digits[index + 1]) }
    }

    /// Of one file, so that no two texts are ever sealed with the same key and place.
    func fileKey(salt: [UInt8], name: String) -> [UInt8] {
        Digest.hmac(of: Array("quarterdeck backup file 1".utf8) + salt + Array(name.utf8), key: secret, .sha256)
    }
}
