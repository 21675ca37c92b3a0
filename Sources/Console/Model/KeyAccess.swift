import Base
import QuarterdeckKeyIndex

extension KeyBounds {
    /// All keys that begin with `start`.
    public var isPrefix: Bool { isEverything || end == KeyRange.prefixEnd(start) }

    /// `/app/web/*`, `/app/one`, `a … b`.
    public var text: String {
        if isEverything { return "all keys" }
        let start = start == [0] && !isOneKey ? "" : Format.text(Key(start))
        return isOneKey ? start : isPrefix ? start + "*" : "\(start) … \(end.map { Format.text(Key($0)) } ?? "the end")"
    }
}

/// The keys that the console's user may read.
public struct KeyAccess: Hashable, Sendable {
    public private(set) var keys: KeyRangeSet
    /// True if the servers reported the permissions, so that the list is complete. False if the console found them by trying, so that there may be more.
    public var isCertain: Bool
    /// The session's `--prefix`. All of `keys` begin with it.
    package private(set) var prefix: Key?

    /// All keys. This is assumed until a read is refused.
    public static let all = KeyAccess([.prefix(Key([]))])

    public init(_ ranges: [KeyRange], isCertain: Bool = true) {
        keys = KeyRangeSet(ranges)
        self.isCertain = isCertain
    }

    package func limited(to prefix: Key?) -> KeyAccess {
        guard let prefix else { return self }
        var limited = KeyAccess(parts(from: prefix, to: prefix.prefixEnd).map(\.range), isCertain: isCertain)
        limited.prefix = prefix
        return limited
    }

    /// No permission hides a key. The prefix may.
    package var isUnrestricted: Bool { keys.covers(.prefix(prefix ?? Key([]))) }

    /// nil: the session has no prefix, or these keys begin with it.
    package func prefixRefusal(of key: Key) -> String? {
        guard let prefix, !key.hasPrefix(prefix) else { return nil }
        return "\(Format.fittedTail(Format.text(key), 40)) is outside of --prefix \(Format.text(prefix))"
    }

    public var isAll: Bool { keys.intervals.first?.isEverything == true }

    public func allows(_ key: Key) -> Bool { keys.contains(key.bytes) }

    /// The readable parts of `[low, high)`, ascending.
    public func parts(from low: Key, to high: Key?) -> [KeyBounds] {
        keys.intervals.compactMap(KeyBounds(start: low.bytes, end: high?.bytes).intersection)
    }

    /// The directories that contain the readable keys, as the top of the tree. Empty if the whole key space is readable: then the tree begins with the first
    /// parts of the keys.
    public func tops(separator: UInt8?) -> [Key] {
        guard let separator, !isAll else { return [] }
        var tops: [Key] = []
        for interval in keys.intervals {
            let shared = KeyAccess.sharedPrefix(interval)
            guard let cut = shared.lastIndex(of: separator) else { return [] }
            let top = Key(Array(shared[...cut]))
            if let last = tops.last, top.hasPrefix(last) { continue }
            tops.removeAll { $0.hasPrefix(top) }
            tops.append(top)
        }
        return tops
    }

    /// The common prefix of all keys between two bounds.
    package static func sharedPrefix(_ bounds: KeyBounds) -> [UInt8] {
        let start = bounds.start
        guard !bounds.isOneKey else { return start }
        guard let end = bounds.end else { return [] }
        var shared = 0
        while shared < start.count, shared < end.count, start[shared] == end[shared] { shared += 1 }
        // For `a/` to `a0`: the end is exclusive.
        if shared < start.count, end.count == shared + 1, end[shared] == start[shared] &+ 1 { shared += 1 }
        return Array(start[..<shared])
    }

    /// For one line: "/app/web/*, /app/one and 3 more".
    public var text: String {
        if keys.isEmpty { return "nothing" }
        let shown = keys.intervals.prefix(3).map(\.text).joined(separator: ", "), more = keys.intervals.count - 3
        return more > 0 ? "\(shown) and \(more) more" : shown
    }
}

/// The state of a stream of changes.
public enum FollowState: Hashable, Sendable {
    case live
    /// No changes arrive since then. The stream is opened again at `nextTry`, and when the person asks for it. nil: the console keeps trying.
    case stopped(since: Moment, reason: String, nextTry: Moment?)
}
