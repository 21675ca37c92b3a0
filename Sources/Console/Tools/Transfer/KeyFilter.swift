import Base
import Client
import QuarterdeckModel

/// The condition of `--filter`. The commands make it with the console's parser, which this module does not import.
package struct KeyFilter: Sendable {
    package typealias Predicate = @Sendable (_ key: [UInt8], _ value: [UInt8], _ lease: LeaseID) -> Bool

    package let needsValues: Bool
    package let passes: Predicate
    private let bounds: KeyBounds?

    package static let noMatch = "no key matches --filter"

    /// - Parameter bounds: every key that passes is in them. nil: no key can pass.
    package init(bounds: KeyBounds?, needsValues: Bool, passes: @escaping Predicate) {
        self.bounds = bounds
        self.needsValues = needsValues
        self.passes = passes
    }

    /// The parts of the ranges that must be read. At least one key remains, since a dump needs a revision.
    package func narrowed(_ ranges: [KeyBounds]) -> [KeyBounds] {
        let parts = ranges.compactMap { bounds?.intersection($0) }
        return parts.isEmpty ? ranges.prefix(1).map { KeyBounds(.single($0.range.start)) } : parts
    }
}

extension [KeyValue] {
    /// - Parameter condition: nil lets every key pass.
    package func passing(_ condition: KeyFilter?) -> [KeyValue] {
        guard let condition else { return self }
        return filter { condition.passes($0.key, $0.value, $0.lease) }
    }
}
