import Base

/// Decodes the escapes of JSON strings. Programs differ in what they escape: `\/`, `\u0026`, `\u5317`.
package enum Escapes {
    private static let backslash = UInt8(ascii: "\\")

    /// The same JSON with only the escapes that it needs: quotes, backslashes and control characters.
    package static func reduced(_ json: [UInt8]) -> [UInt8] {
        replacing(in: json, hasYAML: false) { scalar, result in
            guard scalar.value < 0x20 || scalar == "\"" || scalar == "\\" || scalar.value == 0x7f else {
                return UTF8.encode(scalar) { result.append($0) }
            }
            result += JSONString.quoted(String(scalar)).utf8.dropFirst().dropLast()
        }
    }

    /// The text without any escape. It also decodes `\xfc` and `\U0001f600` of YAML.
    package static func removed(_ text: [UInt8]) -> [UInt8] {
        replacing(in: text, hasYAML: true) { scalar, result in UTF8.encode(scalar) { result.append($0) } }
    }

    /// An invalid escape stays as it is, and so does half of a surrogate pair.
    private static func replacing(
        in text: [UInt8], hasYAML: Bool, _ write: (Unicode.Scalar, inout [UInt8]) -> Void
    ) -> [UInt8] {
        let mark = [backslash]
        guard let first = text.offset(of: mark) else { return text }
        var result: [UInt8] = []
        result.reserveCapacity(text.count)
        var copied = 0
        var next: Int? = first
        while let start = next {
            var end = start + 1
            if let (code, length) = escape(in: text, at: start, hasYAML: hasYAML), let scalar = Unicode.Scalar(code) {
                result += text[copied..<start]
                write(scalar, &result)
                end = start + length
                copied = end
            }
            next = end < text.count && text[end] == backslash ? end : text.offset(of: mark, from: end)
        }
        result += text[copied...]
        return result
    }

    private static func escape(in text: [UInt8], at start: Int, hasYAML: Bool) -> (code: UInt32, length: Int)? {
        guard start + 1 < text.count else { return nil }
        switch Unicode.Scalar(text[start + 1]) {
        case "\"", "\\", "/": return (UInt32(text[start + 1]), 2)
        case "b": return (0x08, 2)
        case "t": return (0x09, 2)
        case "n": return (0x0a, 2)
        case "f": return (0x0c, 2)
        case "r": return (0x0d, 2)
        case "x" where hasYAML: return number(in: text, at: start + 2, digits: 2).map { ($0, 4) }
        case "U" where hasYAML: return number(in: text, at: start + 2, digits: 8).map { ($0, 10) }
        case "u":
            guard let code = number(in: text, at: start + 2, digits: 4) else { return nil }
            guard code & 0xfc00 == 0xd800, let low = number(in: text, at: start + 8, digits: 4),
                low & 0xfc00 == 0xdc00, text[start + 6] == backslash, text[start + 7] == UInt8(ascii: "u")
            else { return (code, 6) }
            return (0x10000 + (code - 0xd800) << 10 + (low - 0xdc00), 12)
        default: return nil
        }
    }

    private static func number(in text: [UInt8], at start: Int, digits: Int) -> UInt32? {
        guard start + digits <= text.count else { return nil }
        return Hexadecimal.number(text[start..<start + digits]).map { UInt32($0) }
    }
}
