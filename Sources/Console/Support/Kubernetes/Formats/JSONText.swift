import Base
import QuarterdeckModel

/// JSON from and to a `Tree`, with the escapes of Go's encoder, so that what an API server wrote comes out as it was.
enum JSONText {
    static func read(_ bytes: [UInt8]) -> Tree? {
        guard let tokens = try? JSON.tokens(bytes) else { return nil }
        var reader = Reader(bytes: bytes, tokens: tokens)
        return reader.value()
    }

    private struct Reader {
        let bytes: [UInt8]
        let tokens: [JSON.Token]
        var next = 0

        /// The tokens are those of a valid document: only a string can still be wrong.
        mutating func value() -> Tree? {
            let token = tokens[next]
            next += 1
            switch token.kind {
            case .string, .key: return text(token).map { .text($0) }
            case .number: return .number(String(decoding: bytes[token.range], as: UTF8.self))
            case .literal: return bytes[token.range.lowerBound] == UInt8(ascii: "n") ? .null : .boolean(bytes[token.range.lowerBound] == UInt8(ascii: "t"))
            case .punctuation: return bytes[token.range.lowerBound] == UInt8(ascii: "{") ? object() : list()
            }
        }

        private func isSign(_ sign: Unicode.Scalar) -> Bool { tokens[next].kind == .punctuation && bytes[tokens[next].range.lowerBound] == UInt8(ascii: sign) }

        private mutating func object() -> Tree? {
            var members: [Tree.Member] = []
            while !isSign("}") {
                if isSign(",") { next += 1 }
                guard let name = text(tokens[next]) else { return nil }
                next += 2 // the name and its colon
                guard let value = self.value() else { return nil }
                members.append(Tree.Member(name, value))
            }
            next += 1
            return .object(members)
        }

        private mutating func list() -> Tree? {
            var values: [Tree] = []
            while !isSign("]") {
                if isSign(",") { next += 1 }
                guard let value = self.value() else { return nil }
                values.append(value)
            }
            next += 1
            return .list(values)
        }

        /// nil: no UTF-8, or half of a surrogate pair.
        private func text(_ token: JSON.Token) -> String? {
            let raw = bytes[token.range.lowerBound + 1..<token.range.upperBound - 1]
            guard raw.contains(UInt8(ascii: "\\")) else { return String(validating: raw, as: UTF8.self) }
            var result: [UInt8] = []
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
                    var code = JSONText.hex(raw[index..<index + 4])
                    index += 4
                    if (0xd800..<0xdc00).contains(code), index + 6 <= raw.endIndex, raw[index] == UInt8(ascii: "\\"), raw[index + 1] == UInt8(ascii: "u") {
                        let low = JSONText.hex(raw[index + 2..<index + 6])
                        guard (0xdc00..<0xe000).contains(low) else { return nil }
                        code = 0x10000 + (code - 0xd800) << 10 + (low - 0xdc00)
                        index += 6
                    }
                    guard let scalar = Unicode.Scalar(code) else { return nil }
                    result += String(scalar).utf8
                default: result.append(escape)
                }
            }
            return String(validating: result, as: UTF8.self)
        }
    }

    private static func hex(_ digits: ArraySlice<UInt8>) -> UInt32 { UInt32(String(decoding: digits, as: UTF8.self), radix: 16) ?? 0 }

    // MARK: Writing

    /// On one line, without blanks.
    static func write(_ tree: Tree) -> [UInt8] {
        var bytes: [UInt8] = []
        write(tree, to: &bytes)
        return bytes
    }

    private static func write(_ tree: Tree, to bytes: inout [UInt8]) {
        switch tree {
        case .null: bytes += "null".utf8
        case .boolean(let value): bytes += (value ? "true" : "false").utf8
        case .number(let text): bytes += text.utf8
        case .text(let text): JSONString.append(text, .go, to: &bytes)
        case .list(let values):
            bytes.append(UInt8(ascii: "["))
            for (index, value) in values.enumerated() {
                if index > 0 { bytes.append(UInt8(ascii: ",")) }
                write(value, to: &bytes)
            }
            bytes.append(UInt8(ascii: "]"))
        case .object(let members):
            bytes.append(UInt8(ascii: "{"))
            for (index, member) in members.enumerated() {
                if index > 0 { bytes.append(UInt8(ascii: ",")) }
                JSONString.append(member.name, .go, to: &bytes)
                bytes.append(UInt8(ascii: ":"))
                write(member.value, to: &bytes)
            }
            bytes.append(UInt8(ascii: "}"))
        }
    }
}
