/// The right side of `.lag>100`.
package enum FieldCondition: Sendable {
    case equal([UInt8])
    case different([UInt8])
    case expression(RegularExpression)
    /// The field is below the bound (-1), equal to it (0) or above it (1).
    case order([UInt8], signs: [Int])

    /// - Parameter texts: the field, or the items of a list. One of them is enough.
    func holds(for texts: [[UInt8]]) -> Bool {
        switch self {
        case .equal(let wanted): return texts.contains { $0 == wanted || Self.sign(of: $0, to: wanted) == 0 }
        case .different(let text): return !texts.isEmpty && !Self.equal(text).holds(for: texts)
        case .expression(let expression): return texts.contains(where: expression.occurs)
        case .order(let bound, let signs):
            return texts.contains { Self.sign(of: $0, to: bound).map(signs.contains) ?? false }
        }
    }

    /// nil: one of them is not a number. Integers are exact, since a Double cannot distinguish large IDs.
    private static func sign(of text: [UInt8], to bound: [UInt8]) -> Int? {
        func sign<Number: Comparable>(_ a: Number, _ b: Number) -> Int { a < b ? -1 : a > b ? 1 : 0 }
        guard let a = number(text), let b = number(bound) else { return nil }
        let integers = [text, bound].compactMap { Int128(String(decoding: $0, as: UTF8.self)) }
        return integers.count == 2 ? sign(integers[0], integers[1]) : sign(a, b)
    }

    /// nil: the text is not a finite decimal number.
    package static func number(_ text: [UInt8]) -> Double? {
        guard text.count <= 40, text.allSatisfy({ $0 &- 0x30 < 10 || "+-.eE".utf8.contains($0) }) else { return nil }
        return Double(String(decoding: text, as: UTF8.self)).flatMap { $0.isFinite ? $0 : nil }
    }
}
