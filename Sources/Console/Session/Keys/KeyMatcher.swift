import QuarterdeckModel
import QuarterdeckSystem
import QuarterdeckValues

/// A compiled pattern for searching many keys or values.
struct KeyMatcher {
    private let isInValues: Bool
    private let text: TextSearch
    private let forms: SearchedForms
    private var expression: RegularExpression?

    /// - Throws: the error in the regular expression.
    init(_ pattern: KeyPattern) throws(CommandFailure) {
        isInValues = pattern.isInValues
        text = TextSearch(pattern.bytes)
        forms = SearchedForms(for: pattern.kind == .expression ? nil : pattern.bytes)
        guard pattern.kind == .expression else { return }
        do { expression = try .init(pattern.bytes) } catch { throw CommandFailure(description: error.description) }
    }

    /// - Parameter bytes: a value if the pattern is for values, else a key.
    func matches(_ bytes: [UInt8]) -> Bool { isInValues ? forms.any(of: bytes, passes: occurs) : occurs(in: bytes) }

    private func occurs(in bytes: [UInt8]) -> Bool { expression?.occurs(in: bytes) ?? text.occurs(in: bytes) }
}
