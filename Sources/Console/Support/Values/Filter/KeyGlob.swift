import Base

/// A word with stars, as it applies to keys. It ends with the key, and begins with the key or after a `/`.
struct KeyGlob: Sendable {
    private static let slash = UInt8(ascii: "/")

    /// The texts around the stars. The first and the last may be empty.
    private let parts: [[UInt8]]
    /// It cannot begin after a `/`.
    private let isRooted: Bool

    init(_ parts: [[UInt8]], isRooted: Bool) {
        self.parts = parts
        self.isRooted = isRooted || parts[0].first == Self.slash
    }

    /// Each matching key begins with it.
    var prefix: [UInt8] { isRooted ? parts[0] : [] }

    /// nil: the matching keys are not one key, or all keys with one prefix.
    var range: KeyRange? {
        if parts.count == 1 { return .single(Key(parts[0])) }
        return parts.dropFirst().allSatisfy(\.isEmpty) && prefix == parts[0] ? .prefix(Key(prefix)) : nil
    }

    /// The earliest place of each part leaves the most room for the others, so no other place is tried.
    func matches(_ key: [UInt8]) -> Bool {
        guard parts.count > 1, let last = parts.last else { return key == parts[0] }
        guard key.suffix(last.count).elementsEqual(last), let start = start(in: key) else { return false }
        var end = start + parts[0].count
        for part in parts.dropFirst().dropLast() where !part.isEmpty {
            guard let place = key.offset(of: part, from: end) else { return false }
            end = place + part.count
        }
        return end <= key.count - last.count
    }

    private func start(in key: [UInt8]) -> Int? {
        if key.starts(with: parts[0]) { return 0 }
        return isRooted ? nil : key.offset(of: [Self.slash] + parts[0]).map { $0 + 1 }
    }
}
