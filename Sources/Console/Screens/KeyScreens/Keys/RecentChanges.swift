import Base
import QuarterdeckModel

/// The times at which rows of the tree have last changed.
struct RecentChanges: Hashable, Sendable {
    private static let generationLimit = 10_000

    /// The older generation is dropped when the newer one is full.
    private var newer: [Key: Moment] = [:]
    private var older: [Key: Moment] = [:]

    subscript(path: Key) -> Moment? { newer[path] ?? older[path] }

    mutating func note(_ changes: [KeyChange], in tree: KeyTree, at now: Moment) {
        let shown = Set(changes.suffix(Self.generationLimit).map { tree.shownPath(of: $0.summary.key) })
        if newer.count >= Self.generationLimit { older = exchange(&newer, with: [:]) }
        for path in shown.union(shown.flatMap(tree.directories)) { newer[path] = now }
    }
}
