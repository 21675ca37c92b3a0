import Base
import QuarterdeckModel

/// A key with `*` for the parts that look like IDs: `/orders/*`, `/members/pg-*`, `user:*:session`.
struct KeyShape: Hashable, Sendable {
    private static let limitBytes = 256
    private static let star = UInt8(ascii: "*")
    /// The shape of every key.
    static let any = KeyShape(bytes: [star])

    private(set) var bytes: [UInt8]

    private init(bytes: [UInt8]) { self.bytes = bytes }

    init(_ key: Key) {
        bytes = []
        bytes.reserveCapacity(min(key.bytes.count, Self.limitBytes))
        var (start, isSkipping) = (0, false)
        for byte in key.bytes.prefix(Self.limitBytes) {
            if Self.isSeparator(byte) {
                bytes.append(byte)
                (start, isSkipping) = (bytes.count, false)
            } else if !isSkipping, byte &- 0x30 < 10 || byte < 0x20 {
                bytes.removeLast(bytes.count - start - Self.stemCount(of: bytes[start...]))
                bytes.append(Self.star)
                isSkipping = true
            } else if !isSkipping {
                bytes.append(byte)
            }
        }
    }

    /// The length of the name before an ID: `node` in `node7`, `web-` in `web-fa9c`.
    private static func stemCount(of letters: ArraySlice<UInt8>) -> Int {
        if let dash = letters.lastIndex(where: { "-_.".utf8.contains($0) }) { return dash + 1 - letters.startIndex }
        return letters.count >= 3 && letters.contains { ($0 | 0x20) > 0x66 } ? letters.count : 0
    }

    static func isSeparator(_ byte: UInt8) -> Bool { byte == 0x2f || byte == 0x3a }

    /// The parts between separators, also the empty ones.
    static func parts(of bytes: [UInt8]) -> [ArraySlice<UInt8>] {
        bytes.split(omittingEmptySubsequences: false, whereSeparator: isSeparator)
    }

    /// The shapes with one more `*`, from the last part to the second: keys under different roots are never a family.
    var wider: [KeyShape] {
        let parts = Self.parts(of: bytes).filter { !$0.isEmpty }
        return parts.dropFirst(parts.count > 1 ? 1 : 0).suffix(6).reversed().filter { $0 != [Self.star] }.map {
            KeyShape(bytes: bytes[..<$0.startIndex] + [Self.star] + bytes[$0.endIndex...])
        }
    }

    /// The shape of everything below the first directory.
    var root: KeyShape {
        bytes.dropFirst().firstIndex(where: Self.isSeparator).map { KeyShape(bytes: bytes[...$0] + [Self.star]) }
            ?? .any
    }
}

/// The parts that some keys of one shape share. It names a family as exactly as its keys allow.
struct KeyOutline: Sendable {
    private let first: [UInt8]
    /// Bit `n`: part `n` differs between the keys. The last bit stands for all later parts.
    private var varied: UInt64 = 0

    private static let limitBytes = 512

    init(_ key: Key) { first = Array(key.bytes.prefix(Self.limitBytes)) }

    mutating func add(_ key: Key) { varied |= differingParts(key) }

    func covers(_ key: Key) -> Bool { differingParts(key) & ~varied == 0 }

    var isOneKey: Bool { varied == 0 }

    func name(in shape: KeyShape) -> Key {
        guard !isOneKey else { return Key(first) }
        let (own, general) = (KeyShape.parts(of: first), KeyShape.parts(of: shape.bytes))
        guard own.count == general.count else { return Key(shape.bytes) }
        var name: [UInt8] = []
        for (index, part) in own.enumerated() {
            name += varied & Self.bit(index) == 0 ? part : general[index]
            if part.endIndex < first.count { name.append(first[part.endIndex]) }
        }
        return Key(name)
    }

    /// One name for any keys: `/config/*/timeout`, or their common start if their depths differ.
    static func name(of keys: some Collection<Key>) -> Key {
        guard let first = keys.first, keys.count > 1 else { return keys.first ?? Key([]) }
        var outline = KeyOutline(first)
        var isAligned = true
        let depth = outline.first.count(where: KeyShape.isSeparator)
        for key in keys {
            outline.add(key)
            if key.bytes.count(where: KeyShape.isSeparator) != depth { isAligned = false }
        }
        var name: [UInt8] = []
        for (index, part) in KeyShape.parts(of: outline.first).enumerated() {
            let isVaried = outline.varied & bit(index) != 0
            name += isVaried ? [UInt8(ascii: "*")] : part
            if isVaried, !isAligned { break }
            if part.endIndex < outline.first.count { name.append(outline.first[part.endIndex]) }
        }
        return Key(name)
    }

    private static func bit(_ part: Int) -> UInt64 { 1 << UInt64(min(part, 63)) }

    private func differingParts(_ key: Key) -> UInt64 {
        let other = key.bytes
        let count = min(other.count, Self.limitBytes)
        var (a, b, part, bits) = (0, 0, 0, UInt64(0))
        while a < first.count || b < count {
            let isOwnOver = a >= first.count || KeyShape.isSeparator(first[a])
            let isOtherOver = b >= count || KeyShape.isSeparator(other[b])
            if isOwnOver != isOtherOver || !isOwnOver && first[a] != other[b] { bits |= Self.bit(part) }
            if isOwnOver, isOtherOver { part += 1 }
            if !isOwnOver || isOtherOver { a += 1 }
            if !isOtherOver || isOwnOver { b += 1 }
        }
        return bits
    }
}
