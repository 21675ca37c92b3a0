import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues

/// Asks for the key, prefix or pattern of a watch.
struct NewWatch: FormContent {
    let title = "Open a watch", action = "opens it"
    var prefix: FormField
    var fields: [FieldPath] { [\.prefix] }

    /// - Parameter place: the selected key or directory in Keys.
    init(_ place: Key?, isKey: Bool = false) {
        let proposal = place == nil ? "" : "typing replaces it, → keeps it · "
        let hint = proposal + "a pattern: /hosts/*/load · from the past: /app/ @10m, @14:30, @-900, @1234"
        prefix = .pattern("prefix", Filter.text(selecting: place ?? Key([]), isWhole: isKey), hint: hint)
        (prefix.ifEmpty, prefix.isProposed) = ("all keys", true)
    }

    func submit(in model: inout Model) throws(Refusal) {
        let spec: WatchSpec
        do { spec = try WatchSpec(prefix.text, in: model) } catch {
            // With a place, the next key corrects the text and does not replace it.
            throw prefix.refusal(error.reason, at: error.offset ?? prefix.text.utf8.count)
        }
        spec.open(in: &model)
    }
}
