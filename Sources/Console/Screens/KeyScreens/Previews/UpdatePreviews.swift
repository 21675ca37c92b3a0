import Base
import QuarterdeckModel
import QuarterdeckScreenKit

/// Reads the values in sight, and the content of the selected directory.
extension KeysScreen {
    mutating func settleDirectory() {
        let prefix = state.listedRow.flatMap { $0.isDirectory && state.comparison == nil ? $0.path : nil }
        if let row = state.listedRow, row.isDirectory, state.showsTree, state.directory?.prefix != row.path {
            refreshNames(of: row)
        }
        let children = prefix.map { (state.search?.tree ?? state.tree).children(of: $0, limit: DirectoryPane.childLimit) }
        if state.directory?.prefix != prefix {
            if state.directory?.request != nil { ask(.preview(.endTable)) }
            let due = now.later(by: .milliseconds(2 * KeysState.restMilliseconds))
            state.directory = children.map { DirectoryPane($0, due: due) }
        }
        guard let children, let separator = children.separator, var pane = state.directory.take() else { return }
        pane.hasKeyboard = panel != .tree
        pane.show(children)
        if pane.hasKeyboard, !pane.hasRested { pane.readAgain(at: now) }
        if let names = pane.plan(isWhole: state.search == nil, at: now) {
            let (id, revision) = (newRequest(), state.loader.revision)
            pane.begin(id)
            ask(.preview(.table(id, prefix: pane.prefix, names: names, separator: separator, revision: revision)))
        }
        state.directory = pane
    }

    mutating func settleListedValues() {
        settleComparedValues()
        // The value panel reads the selected key. So the list never shows a newer value than `e` would edit.
        readValues(of: state.editor == nil ? keysInSight.filter { $0.key != state.value.key } : [])
    }

    mutating func readValues(of wanted: [KeySummary]) {
        let keys = state.listed.plan(for: wanted, at: now)
        guard !keys.isEmpty else { return }
        let id = newRequest()
        state.listed.begin(id, keys, at: now)
        if state.listsDeleted { return ask(.preview(.versions(id, state.lastRevisions(of: keys)))) }
        ask(.preview(.values(id, keys, revision: state.loader.revision)))
    }

    private var keysInSight: [KeySummary] {
        guard state.comparison == nil else { return [] }
        let rows = state.list.visible
        let first = state.list.first(of: rows)
        var keys = state.directory.map { $0.wanted(rows: $0.cursor.visible) } ?? []
        // At the top level of the tree, the row before the first one takes the place of a parent.
        let isTopLevel = state.showsTree && first < state.tree.count && state.tree[first].depth <= state.list.titleRows
        let start = isTopLevel ? max(0, first - 1) : first
        for row in (0..<(state.search?.rowCount ?? state.tree.count)).prefix(first + rows).dropFirst(start) {
            if let summary = (state.search?[row] ?? state.tree[row]).summary, !keys.contains(summary) { keys.append(summary) }
        }
        return keys
    }

    mutating func receive(_ news: PreviewNews) {
        let now = now
        switch news {
        case .values(let id, let previews):
            if state.listed.receive(id, previews, at: now) { state.directory?.receive(previews) }
        case .table(let id, let keys):
            if state.directory?.request == id { state.directory?.receive(table: keys) }
        case .pairs(let id, let pairs):
            state.comparison?.receive(id, pairs)
        }
    }

    /// A changed cell that the list has read already needs no read of its own.
    mutating func followChanges(inPreviews changes: [KeyChange]) {
        guard state.point == .now else { return }
        let now = now
        state.directory?.apply(changes, at: now)
        guard let pane = state.directory, pane.table != nil else { return }
        let known = pane.wanted(rows: 0).compactMap { state.listed[$0.key] }
        state.directory?.receive(known)
    }

    /// Enter beside the list: folds a value, or goes to the selected key of a directory.
    mutating func openInPage() {
        guard let pane = state.directory else { return state.value.toggleFold() }
        if let row = pane.selectedRow, !row.isGap, !state.listsDeleted { showResult(row.path) }
    }
}
