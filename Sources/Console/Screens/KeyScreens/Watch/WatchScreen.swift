import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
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
    package static let panels: [Panel] = [.watchList, .stream, .busy, .change]
    package static let contexts: [Context] = [.watchList, .stream, .busy, .watch]
    package static let lists: [Panel: PanelList<WatchScreen>] = [
        .watchList: PanelList(\.state.watches),
        .stream: PanelList(\.state.stream, hasFilter: true, order: .reversible),
        .busy: PanelList(\.state.busy, resting: .hidden, order: .sorted),
        .change: PanelList(\.state.detail.cursor, head: 0),
    ]
    package static let initial = WatchState()

    package func hint(of verb: Verb) -> String? {
        guard let session = state.selected else { return verb == .open ? "watch" : nil }
        switch verb {
        case .open where panel == .stream:
            guard let row = session.list.current, row.change == nil else { return nil }
            if session.fold(in: row) != nil { return "events" }
            if session.list.opened?.line == row.line { return "close" }
            return session.log[row.line]?.changes.count ?? 0 > 1 ? "open" : nil
        case .own(OwnVerb(WatchVerb.plain)): return session.selection.isPlain ? "fold" : nil
        case .own(OwnVerb(WatchVerb.freeze)): return session.list.isHeld ? "follow" : nil
        case .own(OwnVerb(WatchVerb.mute)): return selectedFamily(in: session)?.isMuted == true ? "unmute" : nil
        default: return nil
        }
    }

    package func filterFacts(of panel: Panel) -> Filter.Facts? {
        clients.hasLedger || cluster.kind == .playground ? [.events, .writers] : .events
    }

    func selectedFold(in session: WatchSession) -> Fold? {
        state.detailed == .stream ? session.fold(in: session.list.current) : nil
    }

    /// The event that the detail shows and that actions apply to.
    struct Subject {
        var line: StreamLine
        /// Not empty.
        var changes: [KeptChange]
        /// It stands for its whole revision.
        var isWhole = false
    }

    func subject(in session: WatchSession) -> Subject? {
        // Without a rare change, the busiest family is the news.
        guard state.detailed == .stream, var row = session.list.current else {
            let sample = session.busy.panel.selected.flatMap(session.sample)
            return sample.map { Subject(line: $0.line, changes: [$0.change]) }
        }
        guard session.fold(in: row) == nil else { return nil }
        // The newest line can be a note about the stream.
        if !session.list.isHeld,
            let first = session.list.rowsInSight.first(where: { session.log[$0.line]?.changes.isEmpty == false })
        {
            row = first
        }
        guard let line = session.log[row.line], line.note == nil else { return nil }
        let indexes = row.change.map { [$0] } ?? session.listedChanges(of: line)
        return indexes.isEmpty
            ? nil : Subject(line: line, changes: indexes.map { line.changes[$0] }, isWhole: row.change == nil)
    }

    func selectedFamily(in session: WatchSession) -> KeyFamily? {
        let id = state.detailed == .busy ? session.busy.panel.selected : subject(in: session)?.changes[0].family
        return (id ?? selectedFold(in: session).flatMap(session.onlyBurst)?.family).flatMap { session.families[$0] }
    }
}

enum WatchVerb: ScreenVerb {
    case add, close, freeze, clear, restore, save, diff, pin, plain, mute, alarm, revert, own, sort
}

extension Panel {
    static let watchList = Panel("watchList")
    static let stream = Panel("stream")
    static let busy = Panel("busy")
    static let change = Panel("change")
}

extension Context {
    package static let watch = Context(screen: .watch)
    static let watchList = Context(screen: .watch, panels: [.watchList])
    static let stream = Context(screen: .watch, panels: [.stream])
    static let busy = Context(screen: .watch, panels: [.busy])
}
