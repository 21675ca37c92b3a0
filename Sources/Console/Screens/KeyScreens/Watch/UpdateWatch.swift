import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension WatchScreen {
    package func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = WatchLayout(body: body, watches: state.sessions.count, enlarged: enlargedPanel)
        return [(.watchList, layout.list), (.stream, layout.stream)]
    }

    package mutating func moved(in panel: Panel) { if panel == .stream, let index = state.index { state.sessions[index].lines.moved() } }
    package mutating func filtered(_ panel: Panel) { if let index = state.index { state.sessions[index].filter = EventFilter(state.stream.filter.text) } }

    package mutating func openWatch(_ target: WatchTarget, from revision: Revision?) {
        panel = .stream
        if revision == nil, let open = state.sessions.first(where: { $0.target == target }) {
            state.list.select(open.id)
            return
        }
        let id = state.newID()
        state.sessions.append(WatchSession(id: id, target: target, fromRevision: revision))
        state.list.select(id)
        ask(.openWatch(id, target: target, fromRevision: revision))
    }

    package mutating func perform(_ verb: Verb) {
        switch verb {
        case .left: panel = .watchList
        case .right: if !state.sessions.isEmpty { panel = .stream }
        case .open:
            if panel == .watchList {
                if !state.sessions.isEmpty { panel = .stream }
            } else { openEventKey() }
        case .own(OwnVerb(ReadingVerb.uncover)): toggleSecrets()
        case .own(let own): if let verb = own.verb as? WatchVerb { perform(verb) }
        default: break
        }
    }

    private mutating func perform(_ verb: WatchVerb) {
        if verb == .add {
            let isFromKeys = console.lastScreen == .keys
            overlay = Form(NewWatch(isFromKeys ? others[KeysScreen.self].selectedRow?.path : nil))
            return
        }
        guard let index = state.index else { return }
        switch verb {
        case .add: break
        case .close:
            ask(.closeWatch(state.sessions[index].id))
            state.sessions.remove(at: index)
            if state.sessions.isEmpty { panel = .watchList }
        case .freeze:
            if state.sessions[index].lines.isHeld { return state.sessions[index].lines.follow() }
            state.sessions[index].lines.hold()
            panel = .stream
        case .clear: state.sessions[index].lines.clear()
        case .save: askWhereToSave(state.sessions[index])
        }
    }

    private mutating func askWhereToSave(_ session: WatchSession) {
        let name = session.target.bytes.bytes.map { byte -> Character in
            let character = Character(Unicode.Scalar(byte))
            return byte < 0x80 && (character.isLetter || character.isNumber) ? character : "-"
        }
        let slug = String(name.prefix(40)).split(separator: "-").joined(separator: "-")
        overlay = Form(file: "~/watch-\(slug.isEmpty ? "all" : slug)-\(clockDigits).jsonl", title: "Save events", hint: "one JSON object a line; an existing file is not overwritten") { (model, path) throws(Refusal) in
            let events = model.screens[WatchScreen.self].selected?.keptEvents ?? []
            if events.isEmpty { throw Refusal("there is no event to save yet") }
            model.send(Errand("save", receipt: "saved") { .saveEvents($0, path: path, events: events) })
        }
    }

    /// The event's key in the Keys view.
    private mutating func openEventKey() {
        guard let lines = state.selected?.lines, let event = (lines.selected ?? lines.newest)?.event else { return }
        open(KeysScreen.self) { $0.show(event.key) }
    }

    // MARK: Receiving

    package static func hears(_ event: DataEvent) -> Bool { if case .watch = event { true } else { false } }

    package mutating func hear(_ event: DataEvent) { if case .watch(let id, let update) = event { receive(id, update) } }

    private mutating func receive(_ id: WatchID, _ update: WatchUpdate) {
        guard let index = state.sessions.firstIndex(where: { $0.id == id }) else { return }
        switch update {
        case .events(let events): state.sessions[index].append(events)
        case .live(let revision): state.sessions[index].wentLive(at: revision)
        case .resuming(let revision, let reason):
            state.sessions[index].state = .resuming(since: now)
            state.sessions[index].note("\(reason), resuming after rev \(Format.count(revision))", at: now, isBad: true)
        case .resumed(let revision, let endpoint, let milliseconds):
            state.sessions[index].state = .live
            state.sessions[index].note("resumed on \(endpoint) after rev \(Format.count(revision)) in \(Format.span(milliseconds: milliseconds)), no event missed", at: now)
        case .compacted(let revision, let after):
            state.sessions[index].state = .live
            state.sessions[index].missed()
            let first = min(after, revision - 1) + 1
            let span = first == revision ? "at rev \(Format.count(revision))" : "from rev \(Format.count(first)) to \(Format.count(revision))"
            state.sessions[index].note("what changed \(span) is lost: it was compacted", at: now, isBad: true)
        case .stopped(let reason, let nextTry):
            if case .stopped(let since, _, _) = state.sessions[index].state {
                state.sessions[index].state = .stopped(since: since, reason: reason, nextTry: nextTry)
            } else {
                state.sessions[index].state = .stopped(since: now, reason: reason, nextTry: nextTry)
                state.sessions[index].note("stands still: \(reason)", at: now, isBad: true)
            }
        case .progress(let revision): state.sessions[index].revision = max(revision, state.sessions[index].revision ?? revision)
        case .failed(let message):
            state.sessions[index].state = .failed(message)
            state.sessions[index].note(message, at: now, isBad: true)
        }
    }
}
