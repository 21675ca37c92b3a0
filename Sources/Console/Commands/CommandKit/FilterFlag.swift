import ArgumentParser
import Base
import QuarterdeckModel
import QuarterdeckTransfer
import QuarterdeckValues

/// `--filter`, for `dump`, `load`, `copy` and `--from`.
package struct FilterFlag: ParsableArguments {
    @Option(
        name: .customLong("filter"),
        help: ArgumentHelp(
            "Include only keys that match this search filter, such as '/hosts/*/load' or '.lag>100'.",
            valueName: "text"))
    private var texts: [String] = []

    /// A key must match each of several filters.
    package var text: String? { texts.isEmpty ? nil : texts.joined(separator: " ") }

    package init() {}

    package func validate() throws { _ = try parsed() }

    /// nil: the flag was not given.
    package func parsed() throws -> KeyFilter? {
        let filters = texts.map { Filter($0, for: .stored) }
        guard !filters.isEmpty else { return nil }
        if let mistake = filters.compactMap(\.mistake).first { throw ValidationError("--filter \(mistake)") }
        // An unset variable in a script must not select all keys.
        if texts.contains(where: { $0.allSatisfy(\.isWhitespace) }) {
            throw ValidationError("--filter is empty: leave it out for all keys")
        }
        let bounds = filters.reduce(KeyBounds.everything) { (bounds: KeyBounds?, filter) in
            filter.bounds.flatMap { bounds?.intersection($0) }
        }
        return KeyFilter(bounds: bounds, needsValues: filters.contains(where: \.needsValues)) { key, value, lease in
            filters.allSatisfy { $0.passes(FilterRow(key: key, value: value, lease: lease)) }
        }
    }
}
