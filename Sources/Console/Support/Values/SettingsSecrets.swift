import QuarterdeckLedger

/// Covers the secrets of YAML, ini, env and other text, line by line. The number of lines stays.
///
/// In a settings file a password may contain blanks or `#`, so the cover reaches to the end of its line.
struct SettingsSecrets {
    private typealias Bytes = ArraySlice<UInt8>

    /// The lines that continue a secret.
    private enum Block {
        /// Up to the line with `-----END`.
        case privateKey
        /// Up to the line with the closing quote.
        case quoted(UInt8)
        /// The lines that are indented further.
        case scalar(indent: Int)
        /// The same, but they may be a mapping or a list.
        case members(indent: Int)
    }

    private static let nameLimitBytes = 200

    private var names: SecretNames
    private var block: Block?
    /// The line before is like `name: DB_PASSWORD`.
    private var followsLabel = false

    static func covered(_ text: [UInt8]) -> [UInt8] {
        var walk = SettingsSecrets(names: SecretNames(in: text))
        var result: [UInt8] = []
        var start = 0
        while start <= text.count {
            let end = text.offset(of: [0x0a], from: start) ?? text.count
            let line = text[start..<end].dropLast(end > start && text[end - 1] == 0x0d ? 1 : 0)
            result += walk.covered(line)
            result += text[line.endIndex..<min(end + 1, text.count)]
            start = end + 1
        }
        return result
    }

    /// A quick check that passes over most words, numbers and paths. It is never false for a text with a secret.
    static func mayHaveSecret(_ text: ArraySlice<UInt8>) -> Bool {
        // A token without a name is longer. After a name comes a blank, a quote, a colon or a sign.
        text.count >= 18 || text.contains { $0 <= 0x27 || $0 == 0x5c || $0 >= 0x3a && $0 <= 0x40 }
    }

    /// The member whose value names the member `value`. An entry of a protobuf map has the fields 1 and 2.
    static func isLabel(_ name: ArraySlice<UInt8>) -> Bool {
        equals(name, "name") || equals(name, "key") || equals(name, "1")
    }
    static func isValue(_ name: ArraySlice<UInt8>) -> Bool { equals(name, "value") || equals(name, "2") }

    private static func equals(_ name: Bytes, _ word: String) -> Bool {
        name.count == word.utf8.count && name.elementsEqual(word.utf8) { $0 | 0x20 == $1 }
    }

    private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }
    private static func isQuote(_ byte: UInt8) -> Bool { byte == 0x22 || byte == 0x27 }

    /// The line, with a cover in the place of its end.
    private static func covering(_ end: Bytes, of line: Bytes) -> Bytes {
        line[..<end.startIndex] + Secrets.coverBytes
    }

    private mutating func covered(_ line: Bytes) -> Bytes {
        let body = line.drop(while: Self.isBlank)
        guard !body.isEmpty else { return line }
        let indent = line.count - body.count
        switch block {
        case .privateKey:
            guard let end = Array(body).offset(of: Array("-----END".utf8)) else { return Self.covering(body, of: line) }
            block = nil
            return end == 0 ? line : Self.covering(body, of: line)
        case .quoted(let quote):
            if body.contains(quote) { block = nil }
            return Self.covering(body, of: line)
        case .scalar(let outer) where indent > outer: return Self.covering(body, of: line)
        case .members(let outer) where indent > outer || indent == outer && body.starts(with: "- ".utf8):
            guard let (name, value) = Self.setting(in: body), line[value.startIndex - 1] != UInt8(ascii: "="),
                value.isEmpty || Self.isBlank(line[value.startIndex - 1])
            else { return Self.covering(body, of: line) }
            let isSecret = names.isSecret(name, isInSecret: true) && !Secrets.isHarmless(value)
            return isSecret ? Self.covering(value, of: line) : masked(line)
        default: block = nil
        }
        return coveredSetting(line, body) ?? masked(line)
    }

    /// nil: the line does not set a secret.
    private mutating func coveredSetting(_ line: Bytes, _ body: Bytes) -> Bytes? {
        let wasLabel = followsLabel
        followsLabel = false
        guard let (name, value) = Self.setting(in: body) else { return nil }
        if Self.isLabel(name) { followsLabel = names.isSecret(value, isInSecret: false) }
        guard names.isSecret(name, isInSecret: false) || wasLabel && Self.isValue(name) else { return nil }
        let indent =
            name.startIndex - line.startIndex - (line[..<name.startIndex].last.map(Self.isQuote) == true ? 1 : 0)
        guard let first = value.first else {
            block = .members(indent: indent)
            return line
        }
        if Secrets.isHarmless(value) { return line }
        block = .scalar(indent: indent)
        if "|>".utf8.contains(first), value.count <= 3, value.dropFirst().allSatisfy("+-123456789".utf8.contains) {
            return line
        }
        if Self.isQuote(first), !value.dropFirst().contains(first) { block = .quoted(first) }
        if Self.opensPrivateKey(Array(value)) { block = .privateKey }
        return Self.covering(value, of: line)
    }

    /// The parts of `name: value`, `export NAME=value`, `- "name" = value`, `# name=value` and `<name>value`.
    private static func setting(in body: Bytes) -> (name: Bytes, value: Bytes)? {
        var rest = body.drop { isBlank($0) || isQuote($0) || "-#;<".utf8.contains($0) }
        if rest.starts(with: "export ".utf8) { rest = rest.dropFirst(7) }
        let name = rest.prefix(nameLimitBytes).prefix {
            ($0 | 0x20) &- 0x61 < 26 || $0 &- 0x30 < 10 || "-./_".utf8.contains($0)
        }
        rest = rest[name.endIndex...].drop { isBlank($0) || isQuote($0) }
        guard !name.isEmpty, let sign = rest.first, ":=>".utf8.contains(sign), !rest.starts(with: "://".utf8) else {
            return nil
        }
        return (name, rest.dropFirst().drop(while: isBlank))
    }

    private static func opensPrivateKey(_ line: [UInt8]) -> Bool {
        line.has("-----BEGIN") && line.has("PRIVATE KEY") && !line.has("-----END")
    }

    /// Covers the secrets that have a known shape, or a name inside the line.
    private mutating func masked(_ line: Bytes) -> Bytes {
        var bytes = Array(line)
        if Self.opensPrivateKey(bytes) { block = .privateKey }
        // Go's driver for MySQL takes `user:password@tcp(host)/database`.
        if let end = bytes.offset(of: Array("@tcp(".utf8)) {
            let start = bytes[..<end].lastIndex { Self.isBlank($0) || Self.isQuote($0) } ?? 0
            if let colon = bytes[start..<end].firstIndex(of: UInt8(ascii: ":")) {
                bytes.replaceSubrange(colon + 1..<end, with: Secrets.coverBytes)
            }
        }
        let text = String(decoding: bytes, as: UTF8.self)
        let masked = ForeignText.masked(text)
        return masked.utf8.elementsEqual(text.utf8) ? bytes[...] : Bytes(masked.utf8)
    }
}
