import Base

/// Bytes as editable hexadecimal text.
enum HexText {
    static func dump(_ bytes: [UInt8]) -> String {
        var text: [UInt8] = []
        text.reserveCapacity(bytes.count * 3)
        for (index, byte) in bytes.enumerated() {
            if index > 0 { text.append(index % 16 == 0 ? 0x0a : 0x20) }
            Hexadecimal.append(byte, to: &text)
        }
        return String(decoding: text, as: UTF8.self)
    }

    /// nil: the text is not made of pairs of hexadecimal digits.
    static func parse(_ text: String) -> [UInt8]? {
        var bytes: [UInt8] = []
        for word in text.split(whereSeparator: \.isWhitespace) {
            let digits = word.compactMap(\.hexDigitValue)
            guard digits.count == word.count, digits.count % 2 == 0 else { return nil }
            for index in stride(from: 0, to: digits.count, by: 2) {
                bytes.append(UInt8(digits[index] << 4 | digits[index + 1]))
            }
        }
        return bytes
    }
}
