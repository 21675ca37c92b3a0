import QuarterdeckModel

/// How stored text is drawn. What can be seen is drawn as it is, a backslash too; everything else gets a sign in another colour, so that
/// values that differ look different: `\r`, `\x1b`, `\u{a0}`, and an arrow with room behind it for a tab.
package enum ValueText {
    /// A tab has the same width everywhere, so that a line can be drawn from its middle on.
    package static let tab = "→   "

    package enum Look: Hashable, Sendable {
        case plain
        case tab
        /// The text stands for a character that has no look of its own.
        case sign
    }

    package static func look(_ character: Character) -> (text: String, look: Look) {
        let scalars = character.unicodeScalars
        let first = scalars.first!
        if scalars.count == 1 {
            if first.value == 9 { return (tab, .tab) }
            return isSeen(first) ? (String(character), .plain) : (sign(first), .sign)
        }
        // Marks, joiners and selectors within a cluster shape its look. At its end, a joiner is invisible.
        let last = scalars.last!
        if isSeen(first), isSeen(last) || last.value == 0xfe0e || last.value == 0xfe0f { return (String(character), .plain) }
        return (scalars.map { isSeen($0) ? String($0) : sign($0) }.joined(), .sign)
    }

    /// A line of a value, which may have bytes that are not text.
    package static func spans(_ line: some Collection<UInt8>, _ slot: Slot = .text) -> [Span] {
        if line.allSatisfy({ $0 >= 0x20 && $0 < 0x7f }) { return [Span(String(decoding: line, as: UTF8.self), slot)] }
        var spans: [Span] = []
        var plain = ""
        func add(_ text: String, _ other: Slot) {
            if !plain.isEmpty { spans.append(Span(plain, slot)) }
            plain = ""
            if let last = spans.indices.last, spans[last].style == .ink(other), other != slot {
                spans[last].text += text
            } else {
                spans.append(Span(text, other))
            }
        }
        for piece in pieces(Array(line)) {
            switch piece {
            case .text(let text):
                for character in text {
                    let (drawn, look) = look(character)
                    switch look {
                    case .plain: plain += drawn
                    case .tab: add(drawn, .faint)
                    case .sign: add(drawn, .change)
                    }
                }
            case .foreign(let byte): add("\\x" + Format.hexByte(byte), .change)
            }
        }
        if !plain.isEmpty || spans.isEmpty { spans.append(Span(plain, slot)) }
        return spans
    }

    /// The same without colours, for places that have one of their own.
    /// Reads at most `limit` bytes, so that a megabyte costs no more than a line.
    package static func plain(_ line: some Collection<UInt8>, limit: Int = 2_000) -> String {
        var head = Array(line.prefix(limit))
        // A character that the limit cuts in two is left out.
        if head.count < line.count, let start = head.lastIndex(where: { $0 & 0xc0 != 0x80 }), head.count - start < 4, head[start] >= 0xc0 {
            head.removeSubrange(start...)
        }
        return spans(head).map(\.text).joined()
    }

    private enum Piece {
        case text(String)
        /// Not UTF-8.
        case foreign(UInt8)
    }

    private static func pieces(_ bytes: [UInt8]) -> [Piece] {
        if let text = String(validating: bytes, as: UTF8.self) { return [.text(text)] }
        var pieces: [Piece] = []
        var start = 0, index = 0
        while index < bytes.count {
            let byte = bytes[index]
            let length = byte < 0x80 ? 1 : byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 0
            if length > 0, index + length <= bytes.count, length == 1 || String(validating: bytes[index..<index + length], as: UTF8.self) != nil {
                index += length
                continue
            }
            if start < index { pieces.append(.text(String(decoding: bytes[start..<index], as: UTF8.self))) }
            pieces.append(.foreign(byte))
            index += 1
            start = index
        }
        if start < index { pieces.append(.text(String(decoding: bytes[start..<index], as: UTF8.self))) }
        return pieces
    }

    private static func sign(_ scalar: Unicode.Scalar) -> String {
        switch scalar.value {
        case 0x09: "\\t"
        case 0x0a: "\\n"
        case 0x0d: "\\r"
        case ..<0x80: "\\x" + Format.hexByte(UInt8(scalar.value))
        default: "\\u{" + Format.hex(UInt64(scalar.value)) + "}"
        }
    }

    /// The character is visible, and does not look like a blank.
    private static func isSeen(_ scalar: Unicode.Scalar) -> Bool {
        switch scalar.value {
        case 0x20..<0x7f: true
        case ..<0xa1, 0xad, 0x034f, 0x061c, 0x115f, 0x1160, 0x1680, 0x180b...0x180f, 0x2000...0x200f, 0x2028...0x202f, 0x205f...0x206f,
            0x2800, 0x3000, 0x3164, 0xfe00...0xfe0f, 0xfeff, 0xffa0, 0xfff0...0xfffb, 0xe0000...0xe0fff:
            false
        default: true
        }
    }
}
