import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// Asks for the key or prefix of a watch.
struct NewWatch: FormContent {
    let title = "Open a watch", action = "opens it"
    var prefix: FormField
    var fields: [FieldPath] { [\.prefix] }

    /// - Parameter place: the selected key or directory in Keys.
    init(_ place: Key?) {
        let hint =
            place == nil
            ? "add @REVISION to start in the past"
            : "typing replaces it, → keeps it · add @REVISION to start in the past"
        prefix = .key("prefix", place?.bytes ?? [], hint: hint, ifEmpty: "all keys", isProposed: true)
    }

    func submit(in model: inout Model) throws(Refusal) {
        let order: (key: Key, revision: Revision?)
        do throws(KeyNotation.Problem) { order = try KeyNotation.readWatch(prefix.text) } catch {
            throw prefix.refusal(error.description, at: error.offset)
        }
        // A text that does not end with the separator may be one key or a prefix: a known key is a key.
        let keys = model.screens[KeysScreen.self]
        let isKey = keys.selectedKey == order.key || keys.hasKey(order.key)
        guard model.enter(.watch) else { return }
        WatchScreen.act(in: &model) { $0.openWatch(isKey ? .key(order.key) : .prefix(order.key), from: order.revision) }
    }
}
