import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Live streams of changes, each kept and filtered on its own.
package struct WatchScreen: Screen {
    package var state: WatchState
    package let world: World
    package let others: ScreenStates
    package var console: Console

    package init(state: WatchState, world: World, others: ScreenStates, console: Console) {
        self.state = state
        self.world = world
        self.others = others
        self.console = console
    }

    package static let id = ViewID.watch
    package static let panels: [Panel] = [.watchList, .stream]
    package static let contexts: [Context] = [.watchList, .stream, .watch]
    package static let lists: [Panel: PanelList<WatchScreen>] = [.watchList: PanelList(\.state.list.cursor), .stream: PanelList(\.state.stream, hasFilter: true)]
    package static let initial = WatchState()

    package static let entries: [CatalogueEntry] = [
        CatalogueEntry(.open, "follow-watch", .watchList, KeyPress(.enter), "stream", "go to this watch's stream", rank: 10),
        CatalogueEntry(.open, "open-event-key", .stream, KeyPress(.enter), "key", "show the event's key in Keys", rank: 10),
        WatchVerb.row(.add, "add-watch", .watch, "a", "add", "open a watch", rank: 12),
        WatchVerb.row(.close, "close-watch", .watch, "x", "close", "close this watch", rank: 14),
        WatchVerb.row(.freeze, "freeze", .watch, " ", "freeze", "hold the stream still, or follow it again; all is counted and kept", rank: 11),
        WatchVerb.row(.clear, "clear-stream", .watch, "c", "clear", "forget the events so far", rank: 20),
        WatchVerb.row(.save, "save-stream", .watch, "o", "save", "save the events to a JSON-lines file", rank: 21),
        ReadingVerb.uncoverRow(in: .watch),
    ]

    package func obstacle(to verb: Verb) -> String? {
        let needsWatch =
            switch verb {
            case .own(let own): own.verb is WatchVerb && own.verb as? WatchVerb != .add
            case .filter: true
            default: false
            }
        return needsWatch && state.sessions.isEmpty ? "no watch is open: a opens one" : nil
    }

    package mutating func enter() { if !state.sessions.isEmpty { panel = .stream } }

    package mutating func stepBack() -> Bool {
        guard let index = state.index, state.sessions[index].lines.isHeld else { return false }
        state.sessions[index].lines.follow()
        return true
    }

    /// Rates are counted whatever is shown.
    package static let runsUnseen = true
    package mutating func advance() { for index in state.sessions.indices { state.sessions[index].advance(to: now) } }

    package mutating func settle() {
        guard let index = state.index else { return }
        let session = state.sessions[index]
        state.sessions[index].lines.step = session.lines.isHeld ? 1 : session.oneIn(visibleRows: session.lines.cursor.visible)
        let (rows, cursor) = (state.sessions[index].lines.rows, session.lines.cursor)
        let visible = rows.dropFirst(cursor.top).prefix(cursor.visible).compactMap(\.event)
        state.decode(visible)
        if clients.hasLedger { findAuthors(of: visible.map(\.revision)) }
    }
}

enum WatchVerb: ScreenVerb {
    case add, close, freeze, clear, save
}

extension Panel {
    static let watchList = Panel("watchList")
    static let stream = Panel("stream")
}

extension Context {
    package static let watch = Context(screen: .watch)
    static let watchList = Context(screen: .watch, panels: [.watchList])
    static let stream = Context(screen: .watch, panels: [.stream])
}

/// Asks for the key or prefix of a watch.
struct NewWatch: FormContent {
    let title = "Open a watch", action = "opens it"
    var prefix: FormField
    var fields: [FieldPath] { [\.prefix] }

    /// - Parameter place: the selected key or directory in Keys.
    init(_ place: Key?) {
        let hint = place == nil ? "add @REVISION to start in the past" : "typing replaces it, → keeps it · add @REVISION to start in the past"
        prefix = .key("prefix", place?.bytes ?? [], hint: hint, ifEmpty: "all keys", isProposed: true)
    }

    func submit(in model: inout Model) throws(Refusal) {
        let order: (key: Key, revision: Revision?)
        do throws(KeyNotation.Problem) { order = try KeyNotation.readWatch(prefix.text) } catch { throw prefix.refusal(error.description, at: error.offset) }
        // A text that does not end with the separator may be one key or a prefix: a known key is a key.
        let keys = model.screens[KeysScreen.self]
        let isKey = keys.selectedKey == order.key || keys.tree.index(ofKey: order.key) != nil
        guard model.enter(.watch) else { return }
        WatchScreen.act(in: &model) { $0.openWatch(isKey ? .key(order.key) : .prefix(order.key), from: order.revision) }
    }
}
