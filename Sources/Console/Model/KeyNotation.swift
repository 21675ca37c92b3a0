import Base

/// Keys as text: any bytes become one line that a person can read, edit and type, and that reads back as the same bytes.
///
/// A key looks as it is, and typed text means itself. There is one escape, `\xNN`: the byte with these two hexadecimal digits. It is written for every byte
/// that would be invisible or misread:
/// - bytes that are not UTF-8, control characters, and characters that hide, reorder or only look like a blank;
/// - a blank at the start or at the end;
/// - a combining mark without a letter to attach to;
/// - a backslash before an `x`, before another escape and at the end;
/// - an `@` that would begin a point in the past after a key to watch.
///
/// Texts join as bytes do: `read(write(a) + write(b))` is `a + b`. So text that is typed after a written key never changes that key.
package enum KeyNotation {
    /// The reason why a text is not a valid key, and the place of the error.
    package struct Problem: Error, Hashable, CustomStringConvertible {
        /// Offset of the place in bytes of UTF-8.
        package var offset: Int
        /// The same place in characters, from 1.
        package var character: Int
        package var reason: String

        package var description: String { "character \(character): \(reason)" }
    }

    /// The hint that a form shows below a text with a backslash.
    package static let hint = #"\xNN is the byte NN; \x5c is a backslash before an x"#

    private static let backslash = UInt8(ascii: "\\")
    private static let blank = UInt8(ascii: " ")

    // MARK: Reading

    /// The bytes of a typed text. Never guesses: `\x` without its digits, `\\x` and blanks at the ends are refused.
    /// - Parameter isPart: a piece of a key to look for; it may begin and end with blanks.
    package static func read(_ text: String, isPart: Bool = false) throws(Problem) -> [UInt8] {
        let source = Array(text.utf8)
        if !isPart, source.first == blank { throw problem(source, 0, #"a blank at the start is written \x20"#) }
        if !isPart, source.last == blank { throw problem(source, source.count - 1, #"a blank at the end is written \x20"#) }
        var result: [UInt8] = []
        result.reserveCapacity(source.count)
        var index = 0
        while index < source.count {
            guard source[index] == backslash else {
                result.append(source[index])
                index += 1
                continue
            }
            let end = source[index...].firstIndex { $0 != backslash } ?? source.count
            guard end < source.count, source[end] == UInt8(ascii: "x") else {
                // Unless an x follows, a backslash is a backslash.
                result += source[index..<end]
                index = end
                continue
            }
            if end - index > 1 { throw problem(source, index, #"before an x, write each backslash as \x5c"#) }
            guard end + 2 < source.count, let byte = Hexadecimal.number(source[end + 1...end + 2]) else {
                throw problem(source, index, #"\x needs two hex digits; a backslash is \x5c"#)
            }
            result.append(UInt8(byte))
            index = end + 3
        }
        return result
    }

    /// Splits `KEYS @PAST`, or `@PAST` for all keys. An `@` inside a word belongs to the keys, as in a lone `@name`.
    package static func splitPast(_ text: String) -> (keys: String, past: String?) {
        let source = Array(text.utf8)
        let marks = pastMarks(source)
        guard let mark = marks.first(where: { $0 > 0 }) ?? marks.first else { return (text, nil) }
        let end = source[..<mark].lastIndex { $0 != blank }.map { $0 + 1 } ?? 0
        return (String(decoding: source[..<end], as: UTF8.self), String(decoding: source[(mark + 1)...], as: UTF8.self))
    }

    /// The offsets of each `@` that can begin a point in the past.
    private static func pastMarks(_ bytes: [UInt8]) -> [Int] {
        bytes.indices.filter { index in
            guard bytes[index] == UInt8(ascii: "@") else { return false }
            if index > 0 { return bytes[index - 1] == blank }
            if bytes.contains(blank) { return true }
            return bytes.count > 1 && "0123456789-#".utf8.contains(bytes[1]) && !bytes.contains(UInt8(ascii: "/"))
        }
    }

    private static func problem(_ source: [UInt8], _ offset: Int, _ reason: String) -> Problem {
        Problem(offset: offset, character: String(decoding: source[..<offset], as: UTF8.self).count + 1, reason: reason)
    }

    // MARK: Writing

    /// The whole key. Cost: O(bytes).
    package static func write(_ key: some Collection<UInt8>) -> String {
        let bytes = Array(key)
        let isPlain = bytes.allSatisfy { $0 >= 0x20 && $0 < 0x7f && $0 != backslash && $0 != UInt8(ascii: "@") }
        if isPlain, bytes.first != blank, bytes.last != blank { return String(decoding: bytes, as: UTF8.self) }

        var isEscaped = hiddenBytes(bytes)
        if bytes.first == blank { isEscaped[0] = true }
        if bytes.last == blank { isEscaped[bytes.count - 1] = true }
        for mark in pastMarks(bytes) { isEscaped[mark] = true }
        // Backwards, since a backslash depends on the text after it.
        for index in bytes.indices.reversed() where bytes[index] == backslash {
            isEscaped[index] = index + 1 == bytes.count || isEscaped[index + 1] || bytes[index + 1] == UInt8(ascii: "x")
        }
        var result: [UInt8] = []
        result.reserveCapacity(bytes.count * 2)
        for (byte, escapes) in zip(bytes, isEscaped) {
            if escapes { result += escape(byte).utf8 } else { result.append(byte) }
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// A key for drawing, without the middle if it is long. The text must not be read back.
    package static func drawn(_ key: some Collection<UInt8>) -> String {
        guard key.count > 2 * drawnEndBytes else { return write(key) }
        let head = Array(key.prefix(drawnEndBytes)), tail = Array(key.suffix(drawnEndBytes))
        // Do not cut characters in two.
        let end = head.suffix(3).lastIndex { $0 >= 0xc0 } ?? head.count
        let start = tail.prefix(3).firstIndex { $0 & 0xc0 != 0x80 } ?? 0
        return write(head[..<end]) + "…" + write(tail[start...])
    }

    /// More than the widest panel shows of either end.
    private static let drawnEndBytes = 600

    /// Typed or pasted text for a field with a key. Characters that would be invisible there become escapes. The line end of a copied line is dropped.
    package static func entered(_ text: String) -> String {
        var line = text[...]
        if line.last?.isNewline == true { line.removeLast() }
        var result = String.UnicodeScalarView()
        for scalar in line.unicodeScalars {
            // A mark may belong to a letter that is already in the field.
            if look(of: scalar) == .hidden { result += String(scalar).utf8.map(escape).joined().unicodeScalars } else { result.append(scalar) }
        }
        return String(result)
    }

    private static func escape(_ byte: UInt8) -> String { "\\x" + Format.hexByte(byte) }

    // MARK: Visible characters

    private enum Look { case visible, joins, hidden }

    /// Whether the bytes are text without invisible characters.
    package static func isVisible(_ bytes: [UInt8]) -> Bool { !hiddenBytes(bytes).contains(true) }

    /// Marks bytes that are not text, or that belong to invisible characters.
    private static func hiddenBytes(_ bytes: [UInt8]) -> [Bool] {
        var isHidden = [Bool](repeating: false, count: bytes.count)
        var parser = Unicode.UTF8.ForwardParser()
        var iterator = bytes.makeIterator()
        // Valid text is looked at by characters, as it is drawn.
        var run = String.UnicodeScalarView()
        var start = 0, index = 0
        func closeRun() {
            var place = start
            for character in String(run) { place = hide(in: character, from: place, &isHidden) }
            run = String.UnicodeScalarView()
        }
        while true {
            switch parser.parseScalar(from: &iterator) {
            case .valid(let encoded):
                if run.isEmpty { start = index }
                run.append(Unicode.UTF8.decode(encoded))
                index += encoded.count
            case .error(let length):
                closeRun()
                for place in index..<index + length { isHidden[place] = true }
                index += length
            case .emptyInput:
                closeRun()
                return isHidden
            }
        }
    }

    /// Marks the invisible parts of one character. Returns the start of the next one.
    private static func hide(in character: Character, from start: Int, _ isHidden: inout [Bool]) -> Int {
        var place = start
        var shown = 0
        var before: Unicode.Scalar?
        for scalar in character.unicodeScalars {
            var isSeen =
                switch look(of: scalar) {
                case .visible: true
                case .joins: before.map { joins(scalar, to: $0) } ?? false
                case .hidden: false
                }
            if shown == CharacterWidth.longestCluster { isSeen = false }
            let end = place + UTF8.width(scalar)
            if isSeen { shown += 1 } else { for byte in place..<end { isHidden[byte] = true } }
            before = isSeen ? scalar : nil
            place = end
        }
        return place
    }

    private static func look(of scalar: Unicode.Scalar) -> Look {
        if scalar.value < 0x7f { return scalar.value >= 0x20 ? .visible : .hidden }
        let properties = scalar.properties
        if scalar == emojiStyle || properties.isEmojiModifier { return .joins }
        // Braille without dots is a symbol, and a blank to the eye.
        if properties.isDefaultIgnorableCodePoint || scalar.value == 0x2800 { return .hidden }
        switch properties.generalCategory {
        case .control, .format, .surrogate, .privateUse, .unassigned, .spaceSeparator, .lineSeparator, .paragraphSeparator: return .hidden
        case .nonspacingMark, .spacingMark, .enclosingMark: return .joins
        // Vowels and finals of Korean syllables are letters without a width.
        default: return CharacterWidth.of(scalar) == 0 ? .joins : .visible
        }
    }

    /// U+FE0F: the symbol before it is drawn as an emoji.
    private static let emojiStyle: Unicode.Scalar = "\u{fe0f}"

    /// Whether a scalar that only changes the one before it does so visibly.
    private static func joins(_ scalar: Unicode.Scalar, to before: Unicode.Scalar) -> Bool {
        let properties = before.properties
        if scalar == emojiStyle { return before.value > 0x7f && properties.isEmoji && !properties.isEmojiPresentation }
        if scalar.properties.isEmojiModifier { return properties.isEmojiModifierBase }
        switch properties.generalCategory {
        case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter, .decimalNumber, .letterNumber, .otherNumber,
            .nonspacingMark, .spacingMark, .enclosingMark:
            return before != emojiStyle
        default: return false
        }
    }
}

extension Key {
    /// The key that a typed text means.
    package init(typed text: String) throws(KeyNotation.Problem) { self.init(try KeyNotation.read(text)) }
}
