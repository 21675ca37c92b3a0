extension StringProtocol {
    /// Without blanks, tabs and line ends at both ends.
    package var trimmed: String { trimming { $0.properties.isWhitespace } }

    /// Without blanks and tabs at both ends. Line ends stay.
    package var trimmedOfBlanks: String { trimming { $0.properties.isWhitespace && !Character($0).isNewline } }

    /// Without any of these characters at both ends.
    package func trimmed(of characters: String) -> String { trimming(characters.unicodeScalars.contains) }

    private func trimming(_ isDropped: (Unicode.Scalar) -> Bool) -> String {
        var scalars = Substring(self).unicodeScalars.drop(while: isDropped)
        while let last = scalars.last, isDropped(last) { scalars.removeLast() }
        return String(scalars)
    }

    /// The part behind `://`, or the whole text if it has no scheme.
    package var withoutScheme: SubSequence { self[(firstRange(of: "://")?.upperBound ?? startIndex)...] }

    /// With each `%XX` of a URL replaced by its byte. nil: an escape is incomplete, or the result is not UTF-8.
    package var percentDecoded: String? {
        var bytes: [UInt8] = [], rest = Array(utf8)[...]
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "%") else {
                bytes.append(byte)
                continue
            }
            func digit() -> Int? { rest.popFirst().flatMap { Character(Unicode.Scalar($0)).hexDigitValue } }
            guard let high = digit(), let low = digit() else { return nil }
            bytes.append(UInt8(high << 4 | low))
        }
        return String(validating: bytes, as: UTF8.self)
    }
}

extension String {
    /// Formats one number as C's printf does: `String(printf: "%.1f s", 1.25)`.
    package init(printf format: String, _ number: Double) {
        let count = Int(withVaList([number]) { vsnprintf(nil, 0, format, $0) })
        self.init(unsafeUninitializedCapacity: count + 1) { buffer in
            buffer.withMemoryRebound(to: CChar.self) { text in Int(withVaList([number]) { vsnprintf(text.baseAddress, count + 1, format, $0) }) }
        }
    }
}
