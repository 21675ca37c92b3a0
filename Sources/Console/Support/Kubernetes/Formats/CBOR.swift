import Base

/// An item of CBOR as newer API servers store custom resources: texts are byte strings, and what JSON would have as base64 has tag 22.
struct CBOR: Hashable, Sendable {
    indirect enum Parts: Hashable, Sendable {
        case none
        case list([CBOR])
        /// With the bytes of each name.
        case object([Member])
    }

    struct Member: Hashable, Sendable {
        var name: String
        var key: ArraySlice<UInt8>
        var value: CBOR
    }

    var tree: Tree
    var raw: ArraySlice<UInt8>
    var parts = Parts.none

    /// The tag that says "this is CBOR", which stands before each stored value.
    static let mark: [UInt8] = [0xd9, 0xd9, 0xf7]

    /// All of `bytes`; nil: not what an API server writes.
    static func read(_ bytes: ArraySlice<UInt8>) -> CBOR? {
        var reader = Reader(bytes: bytes, index: bytes.startIndex)
        guard let item = reader.item(depth: 0), reader.index == bytes.endIndex else { return nil }
        return item
    }

    private struct Reader {
        let bytes: ArraySlice<UInt8>
        var index: Int

        /// The kind of what follows, its number, and the five bits that say how long that is.
        mutating func head() -> (kind: UInt8, value: UInt64, size: UInt8)? {
            guard index < bytes.endIndex else { return nil }
            let first = bytes[index], size = first & 31
            index += 1
            if size < 24 { return (first >> 5, UInt64(size), size) }
            // Without a length: the API server forbids it.
            guard size < 28 else { return nil }
            let count = 1 << Int(size - 24)
            guard bytes.endIndex - index >= count else { return nil }
            defer { index += count }
            return (first >> 5, bytes[index..<index + count].reduce(0) { $0 << 8 | UInt64($1) }, size)
        }

        mutating func content(_ count: UInt64) -> ArraySlice<UInt8>? {
            guard count <= UInt64(bytes.endIndex - index) else { return nil }
            defer { index += Int(count) }
            return bytes[index..<index + Int(count)]
        }

        mutating func item(depth: Int) -> CBOR? {
            let start = index
            guard depth < Tree.depthLimit, let head = self.head() else { return nil }
            var parts = Parts.none
            let tree: Tree
            switch head.kind {
            case 0: tree = .number(String(head.value))
            case 1:
                guard head.value < UInt64.max else { return nil }
                tree = .number("-" + String(head.value + 1))
            case 2, 3:
                guard let content = self.content(head.value) else { return nil }
                tree = .text(String(validating: content, as: UTF8.self) ?? Base64.text(content))
            case 4:
                // An item has a byte at least.
                guard head.value <= UInt64(bytes.endIndex - index) else { return nil }
                var items: [CBOR] = []
                for _ in 0..<head.value {
                    guard let item = self.item(depth: depth + 1) else { return nil }
                    items.append(item)
                }
                tree = .list(items.map(\.tree))
                parts = .list(items)
            case 5:
                guard head.value <= UInt64(bytes.endIndex - index) / 2 else { return nil }
                var members: [Member] = []
                for _ in 0..<head.value {
                    guard let key = self.item(depth: depth + 1), let name = key.tree.string, let value = self.item(depth: depth + 1) else { return nil }
                    members.append(Member(name: name, key: key.raw, value: value))
                }
                // API servers store them in any order.
                tree = .object(members.map { Tree.Member($0.name, $0.value.tree) }.sorted { $0.name < $1.name })
                parts = .object(members)
            case 6:
                let inside = index
                guard let item = self.item(depth: depth + 1) else { return nil }
                index = inside
                if head.value == 22, let head = self.head(), head.kind == 2, let content = self.content(head.value) {
                    tree = .text(Base64.text(content))
                } else {
                    tree = item.tree
                }
                index = item.raw.endIndex
                parts = item.parts
            default:
                switch head.size {
                case 20, 21: tree = .boolean(head.size == 21)
                case 22, 23: tree = .null
                case 25: tree = .number(MessageReader.text(CBOR.half(UInt16(head.value))))
                case 26: tree = .number(MessageReader.text(Double(Float(bitPattern: UInt32(head.value)))))
                case 27: tree = .number(MessageReader.text(Double(bitPattern: head.value)))
                default: return nil
                }
            }
            return CBOR(tree: tree, raw: bytes[start..<index], parts: parts)
        }
    }

    private static func half(_ bits: UInt16) -> Double {
        let exponent = Int(bits >> 10 & 31), fraction = Double(bits & 1_023)
        let size: Double =
            exponent == 0
            ? fraction / 16_777_216 : exponent == 31 ? (fraction == 0 ? .infinity : .nan) : (1 + fraction / 1_024) * Double(sign: .plus, exponent: exponent - 15, significand: 1)
        return bits >> 15 == 0 ? size : -size
    }

    // MARK: Writing

    /// What is as it was keeps its bytes.
    static func write(_ tree: Tree, former: CBOR?) -> [UInt8] {
        if let former, former.tree == tree { return Array(former.raw) }
        var bytes: [UInt8] = []
        switch tree {
        case .null: bytes = [0xf6]
        case .boolean(let value): bytes = [value ? 0xf5 : 0xf4]
        case .number(let text):
            if let value = Int64(text) {
                append(value < 0 ? 1 : 0, value < 0 ? UInt64(-1 - value) : UInt64(value), to: &bytes)
            } else {
                bytes = [0xfb]
                let bits = (Double(text) ?? 0).bitPattern
                for shift in stride(from: UInt64(56), through: 0, by: -8) { bytes.append(UInt8(truncatingIfNeeded: bits >> shift)) }
            }
        case .text(let text): append(text, to: &bytes)
        case .list(let values):
            var old: [CBOR] = []
            if case .list(let items)? = former?.parts { old = items }
            append(4, UInt64(values.count), to: &bytes)
            for (index, value) in values.enumerated() { bytes += write(value, former: index < old.count ? old[index] : nil) }
        case .object(let members):
            append(5, UInt64(members.count), to: &bytes)
            var values = Dictionary(members.map { ($0.name, $0.value) }) { first, _ in first }
            if case .object(let old)? = former?.parts {
                for item in old {
                    guard let value = values.removeValue(forKey: item.name) else { continue }
                    bytes += item.key
                    bytes += write(value, former: item.value)
                }
            }
            for member in members where values[member.name] != nil {
                append(member.name, to: &bytes)
                bytes += write(member.value, former: nil)
            }
        }
        return bytes
    }

    private static func append(_ text: String, to bytes: inout [UInt8]) {
        append(2, UInt64(text.utf8.count), to: &bytes)
        bytes += text.utf8
    }

    private static func append(_ kind: UInt8, _ value: UInt64, to bytes: inout [UInt8]) {
        if value < 24 { return bytes.append(kind << 5 | UInt8(value)) }
        let size = value < 1 << 8 ? 0 : value < 1 << 16 ? 1 : value < 1 << 32 ? 2 : 3
        bytes.append(kind << 5 | UInt8(24 + size))
        for place in (0..<(1 << size)).reversed() { bytes.append(UInt8(truncatingIfNeeded: value >> UInt64(8 * place))) }
    }
}
