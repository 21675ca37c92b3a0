import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Overview's stream. It is the selected watch of the Watch view, or on a playground a watch of all keys.
///
/// That watch is open only while the Overview is shown, and the Watch view does not list it.
package struct StreamPreview: Sendable {
    /// The Watch view numbers its watches from 1.
    private static let firstID = 1 << 30
    /// The panel shows only the newest rows. One change of etcd's largest default value, 1.5 MiB, needs 3 MiB.
    private static let limitBytes = 4 << 20

    private(set) var own = WatchState()

    package init() {
        own.lastID = Self.firstID
        own.limitBytes = Self.limitBytes
    }

    /// Whether the event may be of its own watch.
    package static func hears(_ event: DataEvent) -> Bool {
        if case .watch(let id, _) = event {
            id.number > firstID
        } else if case .newHistory = event {
            true
        } else {
            false
        }
    }

    /// - Parameter rows: of its panel. 0: it is not shown.
    package mutating func settle(rows: Int, in host: inout some Screen) {
        let shared = host.others[WatchScreen.self]
        let watchesAll = shared.selected.map { $0.target == .prefix(Key([])) && $0.selection.filter.terms.isEmpty }
        let needsOwn = rows > 0 && host.cluster.kind == .playground && host.replay == nil && watchesAll != true
        own.previewRows = needsOwn ? rows : 0
        if needsOwn, own.sessions.isEmpty {
            act(in: &host) { $0.begin() }
        } else if !needsOwn, let id = own.selected?.id {
            host.ask(.closeWatch(id))
            own.sessions = []
        }
        let sharedRows = needsOwn ? 0 : rows
        guard shared.previewRows != sharedRows else { return }
        host.afterwards { $0.screens[WatchScreen.self].previewRows = sharedRows }
    }

    package mutating func hear(_ event: DataEvent, in host: inout some Screen) { act(in: &host) { $0.hear(event) } }

    package mutating func advance(in host: inout some Screen) {
        if !own.sessions.isEmpty { act(in: &host) { $0.advance() } }
    }

    package func due(in host: some Screen) -> Moment? {
        let screen = screen(in: host)
        return screen.state.previewRows > 0 ? screen.due : nil
    }

    package func draw(_ canvas: inout Canvas, _ rect: Rect, isFocused: Bool, in host: some Screen) {
        if !rect.isEmpty { screen(in: host).drawPreview(&canvas, rect, isFocused: isFocused) }
    }

    private func screen(in host: some Screen) -> WatchScreen {
        let state = own.sessions.isEmpty ? host.others[WatchScreen.self] : own
        return WatchScreen(state: state, world: host.world, others: host.others, console: host.console)
    }

    private mutating func act(in host: inout some Screen, _ act: (inout WatchScreen) -> Void) {
        let panel = host.panel
        var screen = WatchScreen(
            state: exchange(&own, with: WatchState()), world: host.world, others: host.others, console: host.console)
        act(&screen)
        own = screen.state
        host.console = screen.console
        // Opening a watch moves the focus of the Watch view.
        host.panel = panel
    }
}

extension WatchScreen {
    fileprivate func drawPreview(_ canvas: inout Canvas, _ rect: Rect, isFocused: Bool) {
        var title = ViewID.watch.panelTitle
        guard let session = state.selected else {
            canvas.panel(rect, isFocused: isFocused, title: title)
            return
        }
        if session.target != .prefix(Key([])) {
            title.append(Span(" " + Format.fittedTail(session.target.title, rect.columns / 2), .text))
        }
        var facts = [Span("\(Format.rate(session.traffic.rates(at: now).events))/s", .dim)]
        if session.isInterrupted { facts = [Span("not live", .warn)] }
        if let seconds = session.behindSeconds { facts = [Span("\(Format.span(seconds: seconds)) behind", .warn)] }
        let inside = canvas.panel(rect, isFocused: isFocused, title: title, right: facts)
        let rows = session.previewRows(inside.rows)
        var table = streamTable(rows, inSight: rows, of: session, inside.columns)
        for index in table.columns.indices { table.columns[index].title = "" }
        if rows.isEmpty {
            drawLines(table.empty, &canvas, inside)
        } else {
            canvas.list(table, ListCursor(isPage: true), inside)
        }
    }
}
