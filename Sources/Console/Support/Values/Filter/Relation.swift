/// A comparison in a word of a filter, such as the `>=` of `is:size>=1k`.
struct Relation: Sendable {
    let allowsLess: Bool
    let allowsEqual: Bool
    let allowsGreater: Bool

    /// Removes the operator from the start of a text. nil: there is none.
    init?(takingFrom text: inout Substring) {
        guard let sign = ["==", "!=", ">=", "<=", "=", ">", "<"].first(where: text.hasPrefix) else { return nil }
        text.removeFirst(sign.count)
        allowsLess = sign.hasPrefix("<") || sign == "!="
        allowsEqual = sign.hasSuffix("=") && sign != "!="
        allowsGreater = sign.hasPrefix(">") || sign == "!="
    }

    func holds<Value: Comparable>(_ value: Value, _ bound: Value) -> Bool {
        value < bound ? allowsLess : value > bound ? allowsGreater : allowsEqual
    }
}
