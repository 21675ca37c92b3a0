import Base
import QuarterdeckKubernetes
import QuarterdeckLedger
import QuarterdeckModel

/// Covers the passwords, tokens and private keys in values, for people who share their screen.
///
/// `ForeignText` knows the names and shapes of secrets. This type adds the structure of stored values: the name of the
/// key, the members of JSON, and the lines and blocks of settings files.
package enum Secrets {
    /// The same for every secret, so that it does not show the length.
    package static let cover = ForeignText.placeholder
    static let coverBytes = Array(cover.utf8)

    /// Only this part of a binary value is searched for text with a secret.
    private static let binaryHeadBytes = 64 << 10

    /// Names that are too short or too common for log lines.
    private static let otherNames: Set = ["pw", "psk", "passwords", "secrets", "requirepass", "masterauth"]
    private static let kindsOfKeys: Set = ["encryption", "signing", "master", "license", "account", "shared"]
    private static let directories: Set = ["secret", "secrets", "passwords", "credentials"]
    /// Members that describe the secret around them.
    private static let descriptions: Set = [
        "name", "username", "user", "namespace", "file", "path", "mode", "type", "host", "port", "seconds", "ttl",
        "length", "header", "query",
    ]

    /// The value with each secret replaced by the cover. Text keeps its lines, and JSON stays valid. A binary value
    /// with a secret becomes one cover. A value without secrets is returned unchanged.
    package static func covered(_ value: [UInt8], of key: Key) -> [UInt8] {
        if Format.isText(value) { return covered(text: value, isSecret: isSecret(key)) }
        if let object = StoredObject(value) {
            let yaml = Array(object.yaml.text.utf8)
            return covered(yaml, of: key) == yaml ? value : coverBytes
        }
        let readable = ReadableValue(value)
        if readable.kind != .binary {
            return covered(readable.content, of: key) == readable.content ? value : coverBytes
        }
        let bytes = readable.content
        let isCutObject = key.bytes.starts(with: RegistryKey.prefix + "secrets/".utf8)
        if isCutObject || isSecret(key) || isPrivateKey(der: bytes) { return coverBytes }
        // Text in another encoding than UTF-8 keeps its lines.
        if !readable.isCompressed, !bytes.contains(0) { return SettingsSecrets.covered(bytes) }
        let head = Array(bytes.prefix(binaryHeadBytes))
        return SettingsSecrets.covered(head) == head ? value : coverBytes
    }

    /// - Parameter isSecret: the name of the text makes all of it a secret.
    static func covered(text: [UInt8], isSecret: Bool, depth: Int = 0) -> [UInt8] {
        if LooseJSON.begins(text), let json = JSONSecrets.covered(text, isSecret: isSecret, depth: depth) {
            return json
        }
        guard isSecret, !isHarmless(text[...]) else { return SettingsSecrets.covered(text) }
        let lines = text.split(separator: 0x0a, omittingEmptySubsequences: false)
        return Array(
            lines.map { $0.isEmpty ? [] : coverBytes + ($0.last == 0x0d ? [0x0d] : []) }.joined(separator: [0x0a]))
    }

    // MARK: Names

    private static func isSecret(_ key: Key) -> Bool {
        // Objects of Kubernetes have their secrets in known places.
        guard !key.bytes.starts(with: RegistryKey.prefix) else { return false }
        let parts = key.bytes.split { $0 == UInt8(ascii: "/") || $0 == UInt8(ascii: ":") }
            .map { String(decoding: $0, as: UTF8.self) }
        guard let name = parts.last else { return false }
        return isSecret(name: name, isInSecret: parts.dropLast().contains { directories.contains($0.lowercased()) })
    }

    /// - Parameter isInSecret: the directory, object or block around it has the name of a secret.
    static func isSecret(name: String, isInSecret: Bool = false) -> Bool {
        var name = name[...]
        // `password2`, `PASSWORD_1`.
        while let last = name.last, !last.isLetter { name.removeLast() }
        if ForeignText.masked(fields: [(String(name), "x")])[0].value == cover { return true }
        let words = words(of: name)
        guard let last = words.last else { return isInSecret }
        if last == "key", words.dropLast().last.map(kindsOfKeys.contains) == true { return true }
        // The credential of a consumer in APISIX.
        if words == ["key", "auth"] { return true }
        return otherNames.contains(last) || isInSecret && !descriptions.contains(last)
    }

    /// The parts of `db_pw` or `dbPw`, in lower case.
    private static func words(of name: Substring) -> [String] {
        var spaced: [UInt8] = []
        var previous: UInt8 = 0
        for byte in name.utf8 {
            if byte &- 0x41 < 26, previous &- 0x61 < 26 { spaced.append(0x20) }
            spaced.append((byte | 0x20) &- 0x61 < 26 ? byte | 0x20 : 0x20)
            previous = byte
        }
        return spaced.split(separator: 0x20).map { String(decoding: $0, as: UTF8.self) }
    }

    // MARK: Values

    /// An empty value, a switch or a reference to a variable. People need to see that no password is set.
    static func isHarmless(_ value: ArraySlice<UInt8>) -> Bool {
        if value.starts(with: "${".utf8), value.last == UInt8(ascii: "}") { return !value.contains(UInt8(ascii: ":")) }
        return value.count <= 5
            && ["", "\"\"", "''", "{}", "[]", "null", "true", "false"].contains { value.elementsEqual($0.utf8) }
    }

    /// PKCS #1, PKCS #8 and SEC 1 all begin with a sequence whose first element is the version 0 or 1.
    private static func isPrivateKey(der: [UInt8]) -> Bool {
        guard der.count >= 48, der[0] == 0x30, der[1] <= 0x82 else { return false }
        let body = der.dropFirst(2 + (der[1] > 0x80 ? Int(der[1] & 0x7f) : 0))
        return body.starts(with: [2, 1, 0]) || body.starts(with: [2, 1, 1])
    }
}

/// Remembers the names of one value, since a list of objects repeats them.
struct SecretNames {
    private static let dataNames = ["data", "stringData", "kubectl.kubernetes.io/last-applied-configuration"]

    private var known: [ArraySlice<UInt8>: (alone: Bool, inSecret: Bool)] = [:]
    /// The value is a Secret of Kubernetes, whose `data` is secret.
    private let hasSecretData: Bool

    init(in text: [UInt8]) {
        hasSecretData =
            text.has("Secret")
            && ["kind: Secret\n", #""kind":"Secret""#, #""kind": "Secret""#].contains(where: text.has)
    }

    mutating func isSecret(_ name: ArraySlice<UInt8>, isInSecret: Bool) -> Bool {
        let answer =
            known[name]
            ?? {
                let text = String(decoding: Escapes.removed(Array(name)), as: UTF8.self)
                let alone = Secrets.isSecret(name: text) || hasSecretData && Self.dataNames.contains(text)
                return (alone, alone || hasSecretData || Secrets.isSecret(name: text, isInSecret: true))
            }()
        known[name] = answer
        return isInSecret ? answer.inSecret : answer.alone
    }
}
