import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// The tree with the user's place in it. It keeps the selection while rows change, and names the rows that it needs.
struct TreeBrowser: Hashable, Sendable {
    /// A write of our own can be acknowledged before the watch reports it. The wait also keeps the keys that were
    /// typed for a mistyped path away from the selected row.
    private static let missingTime: TimeSpan = .seconds(1)
    /// The top opens its only directory if there are at most so many keys beside it.
    private static let topLimit = 200

    private(set) var tree: KeyTree
    var cursor = ListCursor()
    /// The key or directory that is selected as soon as the index has it.
    var reveal: Key? {
        didSet { if reveal != oldValue { (missingSince, isRevealOptional) = (nil, false) } }
    }
    var isRevealOptional = false
    private var missingSince: Moment?
    /// A directory that was just opened. If its only entry is a directory, that one opens too.
    private(set) var unfolding: Key?

    init(tree: KeyTree) { (self.tree, unfolding) = (tree, tree.root) }

    mutating func show(_ index: KeyIndex) {
        // The first key of an empty store is shown with its directories open.
        if tree.isEmpty { unfolding = tree.root }
        tree.change(keeping: &cursor) { $0.show(index) }
        unfold()
        if cursor.wantsLast, let last = tree.last {
            if last.isGap { cursor.move(.bottom) } else { cursor.select(tree.count - 1) }
        }
    }

    mutating func replaceIndex(with index: KeyIndex) { tree.change(keeping: &cursor) { $0.replaceIndex(with: index) } }

    mutating func toggle(_ row: KeyRow) {
        tree.change(keeping: &cursor) { $0.toggle(row) }
        unfolding = row.isOpen ? nil : row.path
        guard !row.isOpen else { return }
        // A directory on the last rows of the screen scrolls up, so that its first children are in sight.
        let place = cursor.selection
        let children = tree.dropFirst(place + 1).prefix(cursor.visible / 3).prefix { $0.depth > row.depth }
        cursor.select(place + children.count)
        cursor.select(place)
    }

    /// The directories that open by themselves stay open.
    mutating func toggleAll() {
        let selected = tree.dropFirst(cursor.selection).first?.path
        unfolding = tree.toggleAll() ? nil : tree.root
        cursor.resize(to: tree.count)
        unfold()
        cursor.titleRows = tree.hasOneTop ? 1 : 0
        if let selected { tree.reveal(selected, with: &cursor) }
    }

    // MARK: Names

    /// One screen ahead in both directions, so that paging does not wait.
    var sight: Sight {
        let (top, visible) = (cursor.first(of: cursor.visible), cursor.visible)
        return Sight(
            tree, rows: top - visible..<top + 2 * visible, focus: cursor.selection + (cursor.wantsLast ? 1 : 0))
    }

    var demand: IndexLoader.Demand {
        var demand = IndexLoader.Demand(sights: chain.map { Sight($0.children, showsCounts: false) } + [sight])
        if let reveal, !tree.index.missing(in: bounds(of: reveal)).isEmpty {
            // The same page brings the rows below it.
            let end = tree.directories(around: reveal).last?.prefixEnd
            demand.urgent = [KeyBounds(start: reveal.bytes, end: end?.bytes)]
        }
        return demand
    }

    /// The directories from `unfolding` on that have only one entry so far. All levels are read at once.
    private var chain: [(children: KeyTree, only: Key?)] {
        var levels: [(children: KeyTree, only: Key?)] = []
        var next = unfolding
        while let prefix = next.take() {
            let isTop = prefix == tree.root
            let children = tree.children(of: prefix, limit: isTop ? Self.topLimit : 4)
            let entries = children.filter { isTop ? $0.isDirectory : !$0.isGap }
            guard !children.isCut, entries.count <= 1, entries.allSatisfy(\.isDirectory) else { break }
            next = levels.count < Self.topLimit ? entries.first?.path : nil
            levels.append((children, next))
        }
        return levels
    }

    private mutating func unfold() {
        guard unfolding != nil else { return }
        let levels = chain
        let certain = levels.prefix { !$0.children.hasGaps }
        let opened = certain.compactMap(\.only)
        unfolding = levels.dropFirst(certain.count).first?.children.root
        tree.change(keeping: &cursor) { $0.open(opened) }
        // The title stands for the first row, and the selection begins below it.
        if !opened.isEmpty, tree.hasOneTop, cursor.selection == 0, reveal == nil { cursor.reveal(1) }
    }

    // MARK: Going to a key

    func bounds(of path: Key) -> KeyBounds {
        TypedPlace(path: path, separator: tree.separator).isPrefix ? KeyBounds(prefix: path) : KeyBounds(key: path)
    }

    /// Selects `target`, or else the nearest directory around it. Returns true if it has turned out not to exist.
    mutating func step(towards target: Key, at now: Moment) -> Bool {
        let around = tree.directories(around: target).filter { $0 != target }
        tree.change(keeping: &cursor) { $0.open(around) }
        cursor.titleRows = tree.hasOneTop ? 1 : 0
        if let row = tree.row(of: target) {
            cursor.reveal(row)
            reveal = nil
            return false
        }
        guard tree.index.missing(in: bounds(of: target)).isEmpty else { return false }
        if let row = around.compactMap(tree.row).last { cursor.reveal(row) }
        let (since, isOptional) = (missingSince ?? now, isRevealOptional)
        missingSince = since
        guard isOptional || now.since(since) > Self.missingTime else { return false }
        reveal = nil
        return !isOptional
    }
}

extension KeyTree {
    /// The selected row stays selected, and at its place on the screen.
    mutating func change(keeping cursor: inout ListCursor, _ change: (inout KeyTree) -> Void) {
        let anchor = dropFirst(cursor.selection).first
        change(&self)
        cursor.resize(to: count, selecting: anchor.map(place))
    }

    /// Selects a path's row, or the closed directory that has it.
    func reveal(_ path: Key, with cursor: inout ListCursor) {
        cursor.resize(to: count)
        if let row = row(of: shownPath(of: path)) { cursor.reveal(row) }
    }

    mutating func toggle(_ row: KeyRow) { if row.isOpen { close(row.path) } else { open([row.path]) } }
}
