import Base

/// A read of key names for the index.
public struct NameRequest: Hashable, Sendable {
    package var bounds: KeyBounds
    /// The most names in the page. 0: the keys are only counted.
    package var limit: Int
    /// The last names are wanted. The page may still have the first ones.
    package var isFromEnd: Bool
    /// 0: now.
    package var revision: Revision

    package init(_ bounds: KeyBounds, limit: Int, isFromEnd: Bool = false, revision: Revision = .zero) {
        (self.bounds, self.limit, self.isFromEnd, self.revision) = (bounds, limit, isFromEnd, revision)
    }
}

/// The response to a `NameRequest`: the names at one end of its range, and the number of the others.
public struct NamePage: Hashable, Sendable {
    package let keys: SortedKeys
    /// `keys` are all keys in here. nil: the keys were only counted.
    package let covered: KeyBounds?
    /// The other part of the range. nil: there is none.
    package let rest: KeyBounds?
    package let restCount: Int64
    package let revision: Revision

    /// - Parameters:
    ///   - keys: the first keys of `bounds`, or the last ones. Any that are outside of it or out of order are ignored.
    ///   - count: of all keys in `bounds`.
    package init(_ keys: [KeySummary], of bounds: KeyBounds, count: Int64, isFromEnd: Bool = false, at: Revision) {
        var previous: Key?
        let valid = keys.filter { summary in
            guard bounds.contains(summary.key.bytes), previous.map({ $0 < summary.key }) ?? true else { return false }
            previous = summary.key
            return true
        }
        (self.keys, revision) = (SortedKeys(valid), at)
        restCount = min(max(count, Int64(valid.count)), 1 << 40) - Int64(valid.count)
        if restCount == 0 {
            covered = bounds
        } else if isFromEnd {
            covered = valid.first.map { KeyBounds(start: $0.key.bytes, end: bounds.end) }
        } else {
            covered = valid.last.map { KeyBounds(start: bounds.start, end: $0.key.bytes + [0]) }
        }
        rest = covered.map { bounds.subtracting($0).first } ?? bounds
    }
}
