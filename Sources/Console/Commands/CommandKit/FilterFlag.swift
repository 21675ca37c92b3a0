import ArgumentParser
import QuarterdeckTransfer
import QuarterdeckValues

/// `--filter`, for `dump`, `load`, `copy` and `--from`.
package struct FilterFlag: ParsableArguments {
    @Option(
        name: .customLong("filter"),
        help: ArgumentHelp(
            "Only the source's keys that match this filter of the console, such as '/hosts/*/load' or '.lag>100'.",
            valueName: "text"))
    package var text: String?

    package init() {}

    package func validate() throws { _ = try parsed() }

    /// nil: the flag was not given.
    package func parsed() throws -> KeyFilter? {
        guard let text else { return nil }
        let filter = Filter(text, for: [.keys, .values])
        if let mistake = filter.mistake { throw ValidationError("--filter \(mistake)") }
        // An unset variable in a script must not select all keys.
        if text.allSatisfy(\.isWhitespace) { throw ValidationError("--filter is empty: leave it out for all keys") }
        return KeyFilter(prefix: filter.keyPrefix, needsValues: filter.needsValues) { key, value in
            filter.passes(FilterRow(keys: [key], value: value))
        }
    }
}
