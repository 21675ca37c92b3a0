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

        private func text(_ token: JSON.Token) -> String? { JSON.string(token, in: bytes) }
    }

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
