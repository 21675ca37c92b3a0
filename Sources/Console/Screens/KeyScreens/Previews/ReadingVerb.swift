import Base
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

/// Actions that change only how keys and values are shown.
enum ReadingVerb: ScreenVerb {
    case uncover, orderBySize

    static let uncoverKey = KeyPress("u")
}

extension Console {
    /// A value as it may be drawn.
    func shown(_ value: [UInt8], of key: Key) -> [UInt8] { showsSecrets ? value : Secrets.covered(value, of: key) }

    /// The hint in the title of a panel that shows a value with a secret.
    func secretKeys(if hasSecret: Bool) -> [Span] {
        guard hasSecret else { return [] }
        return [Span(ReadingVerb.uncoverKey.label, .key, .bold), Span(showsSecrets ? " covers" : " uncovers", .faint)]
    }
}

extension ConsoleUser {
    mutating func toggleSecrets() {
        console.showsSecrets.toggle()
        say(console.showsSecrets ? "secrets are shown until you press u again" : "secrets are covered", .dim)
    }
}

extension KeysScreen {
    mutating func perform(_ verb: ReadingVerb) {
        switch verb {
        case .uncover: toggleSecrets()
        case .orderBySize:
            let directory = state.listedRow.flatMap { $0.isDirectory ? $0.path : nil }
            if state.comparison != nil { endComparison() }
            closeSearch()
            panel = .tree
            state.listing = .search(KeySearch(">" + Filter.word((directory ?? state.tree.root).bytes)))
            filtered(.tree)
        }
    }
}
