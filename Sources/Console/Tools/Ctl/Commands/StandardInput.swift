import Base
import QuarterdeckPlatform
import QuarterdeckSystem

/// What comes in: values of any bytes, and lines for `txn` and `watch -i`.
enum StandardInput {
    static func all() -> [UInt8] { (try? FileReader.bytes(of: STDIN_FILENO)) ?? [] }

    /// Without its end; nil when there is no further one that has an end. Blocks.
    static func line() -> String? {
        guard let line = readLine(strippingNewline: false), line.utf8.last == UInt8(ascii: "\n") else { return nil }
        return String(decoding: line.utf8.dropLast(), as: UTF8.self)
    }

    /// The words of a line, with quotes as in a shell and escapes as in Go.
    static func words(_ line: String) throws(Failure) -> [[UInt8]] {
        var words: [[UInt8]] = []
        var rest = Array(line.utf8)[...]
        func isBlank(_ byte: UInt8) -> Bool { [0x20, 0x09, 0x0a, 0x0c, 0x0d].contains(byte) }
        while let first = rest.first {
            if isBlank(first) {
                rest.removeFirst()
            } else if first == UInt8(ascii: "'") || first == UInt8(ascii: "\"") {
                guard let end = closingQuote(rest) else {
                    // A quote that nothing closes is no part of a word.
                    rest.removeFirst()
                    continue
                }
                if first == UInt8(ascii: "'") {
                    words.append(Array(rest[(rest.startIndex + 1)..<end]))
                } else {
                    guard let (text, _) = GoText.unquoted(rest[...end]) else { throw Failure(.invalidInput, "bad quoted string: \(String(decoding: rest[...end], as: UTF8.self))") }
                    words.append(text)
                }
                rest = rest[(end + 1)...]
            } else {
                let word = rest.prefix { !isBlank($0) }
                words.append(Array(word))
                rest = rest.dropFirst(word.count)
            }
        }
        return words
    }

    private static func closingQuote(_ text: ArraySlice<UInt8>) -> Int? {
        let quote = text[text.startIndex]
        var index = text.startIndex + 1
        while index < text.endIndex {
            if text[index] == quote { return index }
            index += quote == UInt8(ascii: "\"") && text[index] == UInt8(ascii: "\\") ? 2 : 1
        }
        return nil
    }
}
