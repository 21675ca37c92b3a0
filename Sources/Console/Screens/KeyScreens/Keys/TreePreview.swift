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
    fileprivate static let pauseLength: TimeSpan = .seconds(10)
    private static let depthLimit = 8
    fileprivate static let ownPrefix = Key(Key.consolePrefix)

    init(_ state: KeysState, rows: Int) {
        self.rows = rows
        let separator = state.isFlat ? nil : state.separator
        let tops = state.access.tops(separator: separator)
        tree = KeyTree(state.present.index, separator: separator, tops: tops, limit: rows + Self.depthLimit)
        while topCount < Self.depthLimit, case let all = usersRows, all.count == topCount + 1,
            all[topCount].isDirectory
        {
            tree.open([all[topCount].path])
            topCount += 1
        }
        // Each level opens as far as it fits.
        for _ in 0..<Self.depthLimit {
            let all = usersRows
            var room = rows - (all.count - topCount)
            let fitting = all.filter { $0.isDirectory && !$0.isOpen }.filter { row in
                let children = tree.children(of: row.path, limit: max(0, room))
                guard room > 0, !children.isCut, !children.hasGaps else { return false }
                room -= children.count
                return true
            }
            if fitting.isEmpty { break }
            tree.open(fitting.map(\.path))
        }
    }

    /// Without the directory of the canary and the workload.
    var usersRows: [KeyRow] { tree.filter { !$0.path.hasPrefix(Self.ownPrefix) } }
    var shownRows: [KeyRow] { Array(usersRows.dropFirst(topCount).prefix(rows)) }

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
        present.index.keys.count > present.index.keys.positions(in: KeyBounds(prefix: TreePreview.ownPrefix)).count
    }

    /// nil: not known yet.
    fileprivate var keyCounts: (users: Int64, own: Int64)? {
        guard let all = present.index.count(in: .everything) else { return nil }
        let own = present.index.count(in: KeyBounds(prefix: TreePreview.ownPrefix)) ?? 0
        return (all - own, own)
    }

    package var hasKubernetesKeys: Bool {
        !present.index.keys.positions(in: KeyBounds(prefix: Key(Array(RegistryKey.prefix)))).isEmpty
    }
}

extension KeysScreen {
    /// An attached cluster gets no read until the user has opened Keys. A store at its first revision is empty.
    private var readsPreview: Bool {
        replay == nil && (state.wasOpened || cluster.kind == .playground && cluster.revision ?? 0 > 1)
    }

    /// Says what fills the panel. nil: it has rows.
    private var emptyPreviewLines: [[Span]]? {
        func key(_ key: String, _ text: String) -> [Span] { [Span(key, .key, .bold), Span(text, .dim)] }
        if replay != nil { return [[Span("A recording has no keys.", .dim)]] }
        guard readsPreview || cluster.kind == .playground else {
            return [[Span("Not read yet.", .dim)], key("2", " reads the keys.")]
        }
        guard cluster.revision != nil else { return [[Span(connectionText, .dim)]] }
        let counts = readsPreview ? state.keyCounts : (users: 0, own: 0)
        guard counts?.users == 0 else { return nil }
        let fact = [Span(counts?.own == 0 ? "No keys yet." : "Only test keys.", .dim)]
        return mode == .readOnly ? [fact] : [fact, .steps("2", then: key("A", ", adds one."))]
    }

    /// Reads the names and values in the Overview's panel. It never reads all names.
    /// - Parameter rows: of that panel.
    package mutating func settlePreview(rows: Int) {
        guard readsPreview else { return }
        var preview = state.preview.take() ?? TreePreview(state, rows: rows)
        if state.watch.phase == .off, cluster.kind == .playground {
            // The first call finds no watch either.
            let since = preview.pausedAt ?? (state.hasUsersKeys && state.wasPreviewed ? now : nil)
            let isDue = since.map { now.since($0).magnitude >= TreePreview.pauseLength } ?? true
            preview.pausedAt = isDue ? nil : since
            if isDue { restartWatch() }
        }
        state.wasPreviewed = true
        if let due = state.retry.due, due <= now { retry() }
        preview.show(state, rows: rows)
        state.preview = preview
        guard state.watch.phase != .off else { return }
        load([Sight(preview.tree, showsCounts: true)])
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
        if let lines = emptyPreviewLines {
            let inside = canvas.panel(rect, isFocused: isFocused, title: title)
            return drawLines(lines, &canvas, inside)
        }
        let preview = state.preview ?? TreePreview(state, rows: rect.content.rows)
        if preview.topCount > 0, preview.topCount <= preview.usersRows.count {
            let top = Format.text(preview.usersRows[preview.topCount - 1].path)
            title.append(Span(" " + Format.fittedTail(top, max(4, rect.columns - 22)), .text))
        }
        var facts = state.keyCounts.map { [Span(Format.count($0.users), .dim)] } ?? []
        if !state.isWhollyWatched { facts = [Span("not live", .warn)] }
        let inside = canvas.panel(rect, isFocused: isFocused, title: title, right: facts)
        let rows = preview.shownRows
        let cells = KeyCells(self)
        let view = TreeView(screen: self, cells: cells, tree: preview.tree, titleRows: preview.topCount)
        canvas.rowButtons(inside) { line in rows.dropFirst(line).first.map { row in Self.button { $0.show(row.path) } }
        }
        canvas.list(Table(rows, [view.column(for: rows, in: rect)]), ListCursor(isPage: true), inside)
        for (line, row) in rows.prefix(inside.rows).enumerated() where !row.isOpen {
            if let slot = cells.changeSlot(row) { canvas.text("▎", inside.column - 1, inside.row + line, .ink(slot)) }
        }
    }
}
