// Keys and values, which may be any bytes.
extension YAMLString {
    /// A scalar and its line end. Every reader treats it as the same text, never as a number or a date.
    package static func appendValue(_ bytes: [UInt8], indent: Int, _ text: inout [UInt8]) {
        if !isPlain(bytes), let string = string(bytes), isBlock(bytes, string) { return block(bytes, indent, &text) }
        appendInline(bytes, &text)
        text.append(10)
    }

    /// A scalar in one line, without its end.
    package static func appendInline(_ bytes: [UInt8], _ text: inout [UInt8]) {
        if isPlain(bytes) {
            text += bytes
        } else if let string = string(bytes) {
            append(string, to: &text)
        } else {
            text += "!!binary ".utf8
            bytes.withUnsafeBytes { Base64.append($0, to: &text) }
        }
    }

    /// nil: it is written as bytes. Readers drop a leading byte order mark, however it is written.
    private static func string(_ bytes: [UInt8]) -> String? {
        String(validating: bytes, as: UTF8.self).flatMap { $0.unicodeScalars.first == "\u{feff}" ? nil : $0 }
    }

    /// Whether the lines can be written as they are: no hidden characters, at most one final line end, and no trailing
    /// blanks, which editors remove.
    private static func isBlock(_ bytes: [UInt8], _ string: String) -> Bool {
        guard bytes.contains(10), bytes[0] != 10, bytes[0] != 0x20, bytes[0] != 9 else { return false }
        if bytes.count > 1, bytes[bytes.count - 1] == 10, bytes[bytes.count - 2] == 10 { return false }
        for index in bytes.indices where bytes[index] == 10 && (bytes[index - 1] == 0x20 || bytes[index - 1] == 9) {
            return false
        }
        if bytes.last == 0x20 || bytes.last == 9 { return false }
        return string.unicodeScalars.allSatisfy { $0 == "\n" || $0 == "\t" || isVisible($0) }
    }

    private static func block(_ bytes: [UInt8], _ indent: Int, _ text: inout [UInt8]) {
        let endsLine = bytes.last == 10
        text += (endsLine ? "|\n" : "|-\n").utf8
        for line in (endsLine ? bytes.dropLast() : bytes[...]).split(separator: 10, omittingEmptySubsequences: false) {
            if !line.isEmpty {
                text += repeatElement(0x20, count: indent)
                text += line
            }
            text.append(10)
        }
    }
}
