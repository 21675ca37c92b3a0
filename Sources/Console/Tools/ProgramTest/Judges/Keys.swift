import Base
import QuarterdeckModel

extension KeyRange {
    /// nil: it has no end.
    private var end: Key? {
        switch self {
        case .single(let key): Key(key.bytes + [0])
        case .bounded(_, let end): end
        case .from: nil
        }
    }

    func covers(_ other: KeyRange) -> Bool {
        start <= other.start && end.map { end in other.end.map { $0 <= end } ?? false } ?? true
    }

    func overlaps(_ other: KeyRange) -> Bool { contains(other.start) || other.contains(start) }

    var text: String {
        switch self {
        case .from(let key) where key.bytes.count <= 1 && key.bytes.allSatisfy { $0 == 0 }: "all keys"
        case .from(let key): "the keys from \(Format.text(key))"
        case .single, .bounded: Format.text(start)
        }
    }
}

extension Key {
    /// Up to its last slash, or else up to its first digit. The keys that a program makes in a loop share it.
    var family: Key {
        if let slash = bytes.lastIndex(of: UInt8(ascii: "/")), slash > 0 { return Key(Array(bytes[...slash])) }
        return Key(Array(bytes.prefix { !(UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) }))
    }

    /// Its first two levels without digits, such as `/registry/pods/`. Even a program that makes new folders has few.
    var root: Key {
        let levels = family.bytes.split(separator: UInt8(ascii: "/")).prefix(2)
        let named = levels.prefix { !$0.contains { (UInt8(ascii: "0")...UInt8(ascii: "9")).contains($0) } }
        return Key(Array(named.joined(separator: [UInt8(ascii: "/")])))
    }
}
