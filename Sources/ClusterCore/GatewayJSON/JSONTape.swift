import Base

/// A JSON text that was found valid, cut into its values: one pass, no copies, however deep it is.
struct JSONTape {
    enum Kind: UInt8 { case object, array, string, number, `true`, `false`, null }

    struct Node {
        var kind: Kind
        /// In the text, quotes and brackets included.
        var start: Int32
        var end: Int32
        /// The place behind this value and all that is in it.
        var next: Int32
    }

    let text: [UInt8]
    /// In the order of the text; the members of an object are key, value, key, value.
    private(set) var nodes: [Node] = []

    /// - Parameter text: one whole value, as `JSONScanner` accepts it.
    init(valid text: [UInt8]) {
        self.text = text
        var open: [Int] = []
        var at = 0
        while at < text.count {
            let byte = text[at]
            let start = at
            at += 1
            switch byte {
            case UInt8(ascii: "{"), UInt8(ascii: "["):
                open.append(nodes.count)
                append(byte == UInt8(ascii: "{") ? .object : .array, start, at)
            case UInt8(ascii: "}"), UInt8(ascii: "]"):
                let node = open.removeLast()
                nodes[node].end = Int32(at)
                nodes[node].next = Int32(nodes.count)
            case UInt8(ascii: "\""):
                while text[at] != UInt8(ascii: "\"") { at += text[at] == UInt8(ascii: "\\") ? 2 : 1 }
                at += 1
                append(.string, start, at)
            case UInt8(ascii: "t"), UInt8(ascii: "n"):
                at += 3
                append(byte == UInt8(ascii: "t") ? .true : .null, start, at)
            case UInt8(ascii: "f"):
                at += 4
                append(.false, start, at)
            case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"):
                while at < text.count, JSONTape.isPartOfNumber(text[at]) { at += 1 }
                append(.number, start, at)
            default: break // space, comma, colon
            }
        }
    }

    private mutating func append(_ kind: Kind, _ start: Int, _ end: Int) {
        nodes.append(Node(kind: kind, start: Int32(start), end: Int32(end), next: Int32(nodes.count + 1)))
    }

    private static func isPartOfNumber(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "."), UInt8(ascii: "e"), UInt8(ascii: "E"), UInt8(ascii: "+"), UInt8(ascii: "-"): true
        default: false
        }
    }

    func slice(_ node: Int) -> ArraySlice<UInt8> { text[Int(nodes[node].start)..<Int(nodes[node].end)] }

    /// A string's bytes without quotes and escapes, as UTF-8; what is not UTF-8 becomes U+FFFD.
    func string(_ node: Int) -> [UInt8] {
        let raw = slice(node).dropFirst().dropLast()
        // Mostly there is nothing to do.
        if raw.allSatisfy({ $0 < 0x80 && $0 != UInt8(ascii: "\\") }) { return Array(raw) }
        let bytes = JSON.unescaped(raw).bytes
        if bytes.allSatisfy({ $0 < 0x80 }) { return bytes }
        return Array(String(decoding: bytes, as: UTF8.self).utf8)
    }
}
