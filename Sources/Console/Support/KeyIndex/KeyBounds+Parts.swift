import Base

extension KeyBounds {
    package init(prefix: Key) { self.init(start: prefix.bytes, end: prefix.prefixEnd?.bytes) }
    package init(key: Key) { self.init(.single(key)) }

    /// nil: they have no key in common.
    package func intersection(_ other: KeyBounds) -> KeyBounds? {
        let part = KeyBounds(
            start: compareBytes(start, other.start) < 0 ? other.start : start,
            end: other.end.map { ends(atOrBefore: $0) } ?? true ? end : other.end)
        return part.isEmpty ? nil : part
    }

    package func includes(_ other: KeyBounds) -> Bool {
        compareBytes(start, other.start) <= 0 && end.map { other.ends(atOrBefore: $0) } ?? true
    }

    /// The parts before and after `other`.
    package func subtracting(_ other: KeyBounds) -> [KeyBounds] {
        let after = other.end.flatMap { intersection(KeyBounds(start: $0, end: nil)) }
        return [intersection(KeyBounds(start: [], end: other.start)), after].compactMap(\.self)
    }

    package func subtracting(_ others: [KeyBounds]) -> [KeyBounds] {
        others.reduce([self]) { parts, other in overlaps(other) ? parts.flatMap { $0.subtracting(other) } : parts }
    }

    func ends(atOrBefore key: [UInt8]) -> Bool { end.map { compareBytes($0, key) <= 0 } ?? false }
}

extension KeyRangeSet {
    package init(bounds: some Sequence<KeyBounds>) {
        self.init()
        for part in bounds { insert(start: part.start, end: part.end) }
    }
}
