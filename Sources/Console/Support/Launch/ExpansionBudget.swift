import QuarterdeckSystem

/// Limits the text that variables may stand for. Each line of `A=$A$A` doubles it.
package final class ExpansionBudget {
    private static let limitBytes: Int = 4 << 20

    private var usedBytes: Int = 0

    package init() {}

    /// Counts one use of a variable's value. Past the limit the value is unknown, and `check` throws.
    func spend(_ value: String) -> String {
        usedBytes += value.utf8.count
        return usedBytes <= Self.limitBytes ? value : Variables.unknown("value")
    }

    package func check(line: Int?) throws(TextFile.Fault) {
        guard usedBytes > Self.limitBytes else { return }
        throw TextFile.Fault(
            "the variables expand to more than \(Self.limitBytes >> 20) MB: remove those that repeat other variables",
            line: line)
    }
}
