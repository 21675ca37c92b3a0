import Base
import Client

/// The condition of `--filter`. The commands make it with the console's parser, which this module does not import.
package struct KeyFilter: Sendable {
    package typealias Predicate = @Sendable (_ key: [UInt8], _ value: [UInt8]) -> Bool

    package let needsValues: Bool
    package let passes: Predicate
    private let prefix: [UInt8]

    package static let noMatch = "no key matches --filter"

    /// - Parameter prefix: every key that passes begins with it.
    package init(prefix: [UInt8], needsValues: Bool, passes: @escaping Predicate) {
        self.prefix = prefix
        self.needsValues = needsValues
        self.passes = passes
    }

    /// The parts of the ranges that must be read. At least one key remains, since a dump needs a revision.
    package func narrowed(_ ranges: [KeyBounds]) -> [KeyBounds] {
        if prefix.isEmpty { return ranges }
        let limit = KeyBounds(.prefix(Key(prefix)))
        let parts = ranges.filter(limit.overlaps).map { range in
            let end = [range.end, limit.end].compactMap(\.self).min { compareBytes($0, $1) < 0 }
            return KeyBounds(start: compareBytes(range.start, prefix) < 0 ? prefix : range.start, end: end)
        }
        return parts.isEmpty ? ranges.prefix(1).map { KeyBounds(.single($0.range.start)) } : parts
    }
}

extension [KeyValue] {
    /// - Parameter condition: nil lets every key pass.
    package func passing(_ condition: KeyFilter?) -> [KeyValue] {
        guard let condition else { return self }
        return filter { condition.passes($0.key, $0.value) }
    }
}
