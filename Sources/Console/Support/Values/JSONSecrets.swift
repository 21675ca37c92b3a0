import Base

/// Covers the secrets of JSON. Each token stays one token, so the covered document has the same lines and paths.
struct JSONSecrets {
    private struct Level {
        var isObject: Bool
        /// The object or array has the name of a secret.
        var isSecret: Bool
        /// The same for the current member or element.
        var isMemberSecret: Bool
        /// The object is like `{"name": "DB_PASSWORD", "value": …}`.
        var namesSecret = false
        /// The current member is the `name` of such an object.
        var isLabel = false
    }

    /// The limit for JSON inside the strings of JSON.
    private static let depthLimit = 4

    private let text: [UInt8]
    private let depth: Int
    private var names: SecretNames
    private var level: Level
    private var outer: [Level] = []
    private var result: [UInt8] = []
    private var copied = 0

    /// nil: the text is not JSON, nor the beginning of JSON.
    static func covered(_ text: [UInt8], isSecret: Bool, depth: Int) -> [UInt8]? {
        guard depth < depthLimit else { return nil }
        let top = Level(isObject: false, isSecret: isSecret, isMemberSecret: isSecret)
        var walk = JSONSecrets(text: text, depth: depth, names: SecretNames(in: text), level: top)
        return walk.run() ? walk.result + text[walk.copied...] : nil
    }

    private mutating func run() -> Bool {
        var pieces = LooseJSON(text)
        var isNameNext = false
        var wasValue = false
        while let (kind, range) = pieces.next() {
            if kind != .sign, wasValue { return false }
            wasValue = kind != .sign
            switch kind {
            case .sign: isNameNext = follow(sign: text[range.lowerBound])
            case .string where isNameNext: begin(member: content(of: range))
            case .string: cover(string: range)
            case .word:
                let isNumber = text[range].allSatisfy { $0 &- 0x30 < 10 || "+-.eE".utf8.contains($0) }
                let isLiteral = !isNumber && Secrets.isHarmless(text[range])
                guard !isNameNext, isLiteral || isNumber || range.upperBound == text.count else { return false }
                if level.isMemberSecret, !isLiteral { replace(range, with: Secrets.coverBytes) }
            }
        }
        return true
    }

    /// Returns true if the name of a member comes next.
    private mutating func follow(sign: UInt8) -> Bool {
        switch Unicode.Scalar(sign) {
        case "{", "[":
            outer.append(level)
            let isSecret = level.isMemberSecret
            level = Level(isObject: sign == UInt8(ascii: "{"), isSecret: isSecret, isMemberSecret: isSecret)
            return level.isObject
        case "}", "]":
            level = outer.popLast() ?? level
            return false
        case ",": return level.isObject
        default: return false
        }
    }

    private mutating func begin(member name: ArraySlice<UInt8>) {
        level.isLabel = SettingsSecrets.isLabel(name)
        level.isMemberSecret =
            names.isSecret(name, isInSecret: level.isSecret) || level.namesSecret && SettingsSecrets.isValue(name)
    }

    private func content(of string: Range<Int>) -> ArraySlice<UInt8> {
        let rest = text[string].dropFirst()
        return rest.last == 0x22 ? rest.dropLast() : rest
    }

    private mutating func cover(string range: Range<Int>) {
        let raw = content(of: range)
        if level.isLabel { level.namesSecret = names.isSecret(raw, isInSecret: false) }
        guard !level.isMemberSecret else {
            if !Secrets.isHarmless(raw) { replace(range, with: Secrets.coverBytes) }
            return
        }
        guard SettingsSecrets.mayHaveSecret(raw) else { return }
        let plain = Escapes.removed(Array(raw))
        let covered = Secrets.covered(text: plain, isSecret: false, depth: depth + 1)
        if covered != plain { replace(range, with: covered) }
    }

    private mutating func replace(_ range: Range<Int>, with string: [UInt8]) {
        result += text[copied..<range.lowerBound]
        result += JSONString.quoted(String(decoding: string, as: UTF8.self)).utf8
        copied = range.upperBound
    }
}
