import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Overview's key tree: the top of the index, with as many directories open as its panel has rows for.
struct TreePreview: Hashable, Sendable {
    private(set) var tree: KeyTree
    /// The first rows are directories that contain all others. The title names the last of them.
    private(set) var topCount = 0
    private let rows: Int
    /// The index's watch has ended, because it cost too much.
    var pausedAt: Moment?

    /// The pause before a playground's names are read again.
    fileprivate static let pauseMilliseconds: Int64 = 10_000
    private static let depthLimit = 8

    init(_ state: KeysState, rows: Int) {
        self.rows = rows
        let separator = state.isFlat ? nil : state.separator
        let tops = state.access.tops(separator: separator)
        tree = KeyTree(state.present.index, separator: separator, tops: tops, limit: rows + Self.depthLimit)
        while topCount < Self.depthLimit, tree.count == topCount + 1, tree[topCount].isDirectory {
            tree.open([tree[topCount].path])
            topCount += 1
        }
        // Each level opens as far as it fits.
        for _ in 0..<Self.depthLimit {
            var room = rows - (tree.count - topCount)
            let fitting = tree.filter { $0.isDirectory && !$0.isOpen }.filter { row in
                let children = tree.children(of: row.path, limit: max(0, room))
                guard room > 0, !children.isCut, !children.hasGaps else { return false }
                room -= children.count
                return true
            }
            if fitting.isEmpty { break }
            tree.open(fitting.map(\.path))
        }
    }

    var shownRows: [KeyRow] { Array(tree.dropFirst(topCount).prefix(rows)) }

    fileprivate mutating func show(_ state: KeysState, rows: Int) {
        let index = state.present.index
        guard index.hasSameNames(as: tree.index), rows == self.rows else {
            let pausedAt = pausedAt
            self = TreePreview(state, rows: rows)
            return self.pausedAt = pausedAt
        }
        tree.show(index)
    }
}

extension KeysState {
    /// The index has a key that is not one of the console's own.
    package var hasUsersKeys: Bool {
        let own = KeyBounds(prefix: Key(Key.consolePrefix))
        return present.index.keys.count > present.index.keys.positions(in: own).count
    }

    package var hasKubernetesKeys: Bool {
        !present.index.keys.positions(in: KeyBounds(prefix: Key(Array(RegistryKey.prefix)))).isEmpty
    }
}

extension KeysScreen {
    /// Reads the names and values in the Overview's panel. It never reads all names.
    /// - Parameter rows: of that panel. 0: only the first names are read, to find out whether there are keys.
    package mutating func settlePreview(rows: Int) {
        var preview = state.preview.take() ?? TreePreview(state, rows: rows)
        if state.watch.phase == .off, cluster.kind == .playground {
            // The first call finds no watch either.
            let since = preview.pausedAt ?? (state.hasUsersKeys && state.wasPreviewed ? now : nil)
            let isDue = since.map { abs(now - $0) >= TreePreview.pauseMilliseconds } ?? true
            preview.pausedAt = isDue ? nil : since
            if isDue { restartWatch() }
        }
        state.wasPreviewed = true
        if let due = state.retry.due, due <= now { retry() }
        preview.show(state, rows: rows)
        state.preview = preview
        guard state.watch.phase != .off else { return }
        load([Sight(preview.tree, showsCounts: rows > 0)])
        guard state.past == nil, !state.listsDeleted else { return }
        readValues(of: preview.shownRows.compactMap(\.summary))
    }

    /// Called when the Overview is left. The watch continues only for the Keys view.
    package mutating func endPreview() {
        if !state.wasOpened, state.watch.phase != .off { endWatch() }
        state.preview = nil
        state.wasPreviewed = false
    }

    package func drawPreview(_ canvas: inout Canvas, _ rect: Rect, isFocused: Bool) {
        guard !rect.isEmpty else { return }
        var title = ViewID.keys.panelTitle
        let preview = state.preview ?? TreePreview(state, rows: rect.content.rows)
        if preview.topCount > 0 {
            let top = Format.text(preview.tree[preview.topCount - 1].path)
            title.append(Span(" " + Format.fittedTail(top, max(4, rect.columns - 22)), .text))
        }
        var facts = state.present.index.count(in: .everything).map { [Span(Format.count($0), .dim)] } ?? []
        if !state.isWhollyWatched { facts = [Span("not live", .warn)] }
        let inside = canvas.panel(rect, isFocused: isFocused, title: title, right: facts)
        let rows = preview.shownRows
        let cells = KeyCells(self)
        let view = TreeView(screen: self, cells: cells, tree: preview.tree, titleRows: preview.topCount)
        canvas.list(Table(rows, [view.column(for: rows, in: rect)]), ListCursor(isPage: true), inside)
        for (line, row) in rows.prefix(inside.rows).enumerated() where !row.isOpen {
            if let slot = cells.changeSlot(row) { canvas.text("▎", inside.column - 1, inside.row + line, .ink(slot)) }
        }
    }
}
