/// Splits JSON into pieces without a check of its grammar, so it also reads the beginning of a large document.
package struct LooseJSON {
    enum Kind {
        /// With its quotes. The last one may be missing.
        case string
        /// A bracket, a comma or a colon.
        case sign
        /// A number, a literal, or text that does not belong in JSON.
        case word
    }

    private let bytes: [UInt8]
    private var index = 0

    init(_ bytes: [UInt8]) { self.bytes = bytes }

    /// Whether a text begins like an object or an array.
    package static func begins(_ text: [UInt8]) -> Bool {
        text.first { $0 > 0x20 }.map { $0 | 0x20 == UInt8(ascii: "{") } ?? false
    }

    /// The JSON on one line.
    /// - Parameters:
    ///   - isSpaced: a blank follows each comma and colon, as in the list of keys.
    ///   - limitBytes: the result ends with the piece that passes this size.
    static func line(_ json: [UInt8], isSpaced: Bool = true, limitBytes: Int = .max) -> [UInt8] {
        var pieces = LooseJSON(json)
        var line: [UInt8] = []
        line.reserveCapacity(min(json.count + json.count / 4, limitBytes))
        while line.count <= limitBytes, let (kind, range) = pieces.next() {
            guard kind == .sign else {
                line += json[range]
                continue
            }
            let sign = json[range.lowerBound]
            line.append(sign)
            if isSpaced, sign == UInt8(ascii: ",") || sign == UInt8(ascii: ":") { line.append(0x20) }
        }
        return line
    }

    mutating func next() -> (kind: Kind, range: Range<Int>)? {
        let from = index
        let piece = bytes.withUnsafeBufferPointer { buffer in
            buffer.baseAddress.flatMap { Self.piece(in: $0, count: buffer.count, from: from) }
        }
        if let piece { index = piece.range.upperBound }
        return piece
    }

    private static func piece(
        in bytes: UnsafePointer<UInt8>, count: Int, from: Int
    ) -> (kind: Kind, range: Range<Int>)? {
        var start = from
        while start < count, bytes[start] <= 0x20 { start += 1 }
        guard start < count else { return nil }
        var end = start + 1
        if isSign(bytes[start]) { return (.sign, start..<end) }
        guard bytes[start] == 0x22 else {
            while end < count, bytes[end] > 0x20, bytes[end] != 0x22, !isSign(bytes[end]) { end += 1 }
            return (.word, start..<end)
        }
        while end < count, bytes[end] != 0x22 { end += bytes[end] == 0x5c ? 2 : 1 }
        return (.string, start..<min(end + 1, count))
    }

    private static func isSign(_ byte: UInt8) -> Bool {
        byte == 0x2c || byte == 0x3a || byte | 0x20 == 0x7b || byte | 0x20 == 0x7d
    }
}
