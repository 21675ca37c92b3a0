extension JSON {
    /// The content of a key or a string. nil: it is not UTF-8, or has half of a surrogate pair.
    package static func string(_ token: Token, in bytes: [UInt8]) -> String? {
        let raw = bytes[token.range.lowerBound + 1..<token.range.upperBound - 1]
        guard raw.contains(UInt8(ascii: "\\")) else { return String(validating: raw, as: UTF8.self) }
        let (content, hasLoneSurrogate) = unescaped(raw)
        return hasLoneSurrogate ? nil : String(validating: content, as: UTF8.self)
    }

    /// Decodes the escapes of a string that a scanner has accepted. Half of a surrogate pair becomes U+FFFD.
    /// - Parameter raw: the string without its quotes.
    package static func unescaped(_ raw: ArraySlice<UInt8>) -> (bytes: [UInt8], hasLoneSurrogate: Bool) {
        var result: [UInt8] = []
        result.reserveCapacity(raw.count)
        var hasLoneSurrogate = false
        var index = raw.startIndex
        while index < raw.endIndex {
            guard raw[index] == UInt8(ascii: "\\") else {
                result.append(raw[index])
                index += 1
                continue
            }
            let escape = raw[index + 1]
            index += 2
            switch escape {
            case UInt8(ascii: "n"): result.append(0x0a)
            case UInt8(ascii: "r"): result.append(0x0d)
            case UInt8(ascii: "t"): result.append(0x09)
            case UInt8(ascii: "b"): result.append(0x08)
            case UInt8(ascii: "f"): result.append(0x0c)
            case UInt8(ascii: "u"):
                var code = hex(raw[index..<index + 4])
                index += 4
                if (0xd800..<0xdc00).contains(code), index + 6 <= raw.endIndex, raw[index] == UInt8(ascii: "\\"),
                    raw[index + 1] == UInt8(ascii: "u"), case let low = hex(raw[index + 2..<index + 6]),
                    (0xdc00..<0xe000).contains(low)
                {
                    code = 0x10000 + (code - 0xd800) << 10 + (low - 0xdc00)
                    index += 6
                }
                let scalar = Unicode.Scalar(code)
                if scalar == nil { hasLoneSurrogate = true }
                result += String(scalar ?? "\u{fffd}").utf8
            default: result.append(escape)
            }
        }
        return (result, hasLoneSurrogate)
    }

    private static func hex(_ digits: ArraySlice<UInt8>) -> UInt32 { UInt32(Hexadecimal.number(digits) ?? 0) }
}
