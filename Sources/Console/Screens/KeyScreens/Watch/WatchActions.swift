import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The person's actions in the Watch view.
extension WatchScreen {
    /// Opens one watch for each range that the user may read.
    /// - Parameter note: a warning for the first row.
    package mutating func openWatch(_ target: WatchTarget, from revision: Revision?, note: String? = nil) {
        let access = others[KeysScreen.self].access
        let parts = target.parts(within: access)
        guard let shown = parts.first(where: \.matchesItsPrefix) ?? parts.first else {
            if let refusal = access.prefixRefusal(of: target.bytes) { say(refusal, .warn) }
            return
        }
        if parts != [.prefix(Key([]))] || revision != nil { endPreview() }
        let new = parts.filter { part in revision != nil || !state.sessions.contains { $0.target == part } }
        let (limit, reason) = (WatchState.watchLimit, "one for each range that you may read")
        guard new.count <= limit else {
            return say("this needs \(new.count) watches, \(reason): begin with a path", .warn)
        }
        guard state.sessions.count + new.count <= limit else {
            let need = new.count > 1 ? ", and this needs \(new.count) more" : ""
            return say("\(state.sessions.count) watches are open\(need): x closes one", .warn, keys: ["x"])
        }
        for part in new {
            var session = WatchSession(id: state.newID(), target: part, fromRevision: revision, at: now)
            if let note { session.note(note, at: now, isBad: true) }
            state.sessions.append(session)
            ask(.openWatch(session.id, target: part, fromRevision: revision))
        }
        if let session = state.sessions.last(where: { $0.target == shown }) { state.list.select(session.id) }
        if parts.count > 1 { say("\(parts.count) watches, \(reason)", .dim) }
        if let note { say(note, .warn) }
        panel = .stream
    }

    package mutating func moved(in panel: Panel) {
        if panel == .stream, let index = state.index { state.sessions[index].list.moved() }
    }

    package mutating func filtered(_ panel: Panel) {
        guard let index = state.index else { return }
        let filter = state.stream.applied
        let known = state.sessions[index].nextFilter?.filter ?? state.sessions[index].selection.filter
        if filter.text != known.text { state.sessions[index].nextFilter = (filter, now.later(by: .milliseconds(120))) }
    }

    package mutating func stepBack() -> Bool {
        guard let index = state.index else { return false }
        if panel == .change || panel == .busy {
            panel = panel == .change ? state.detailed : .stream
        } else if state.sessions[index].list.opened != nil {
            state.sessions[index].list.close()
        } else if state.sessions[index].list.isHeld {
            state.sessions[index].list.follow()
        } else if state.sessions[index].selection.part != nil {
            state.sessions[index].selection.part = nil
        } else if state.sessions[index].selection.family != nil {
            state.sessions[index].selection.family = nil
        } else {
            return false
        }
        return true
    }

    package mutating func perform(_ verb: Verb) {
        switch verb {
        case .left: panel = .watchList
        case .right: panel = .stream
        case .open: openRow()
        case .reverse: if let index = state.index { state.sessions[index].busy.reverse() }
        case .refresh: if state.sessions.isEmpty { findOffers() }
        case .own(OwnVerb(ReadingVerb.uncover)): toggleSecrets()
        case .own(OwnVerb(WatchVerb.add)):
            let row = console.lastScreen == .keys ? others[KeysScreen.self].selectedRow : nil
            overlay = Form(NewWatch(row?.path, isKey: row?.summary != nil))
        case .own(let own): if let verb = own.verb as? WatchVerb, let index = state.index { perform(verb, on: index) }
        default: break
        }
    }

    private mutating func perform(_ verb: WatchVerb, on index: Int) {
        switch verb {
        case .add: break
        case .close:
            ask(.closeWatch(state.sessions[index].id))
            state.sessions.remove(at: index)
            if state.sessions.isEmpty { findOffers() }
        case .freeze:
            if state.sessions[index].list.isHeld { return state.sessions[index].list.follow() }
            state.sessions[index].list.hold()
            panel = .stream
        case .clear:
            state.sessions[index].clear()
            say("cleared · b restores the events", keys: ["b"])
        case .restore:
            state.sessions[index].selection.firstLine = 0
            say("the cleared events are back", .dim)
        case .save: askWhereToSave(state.sessions[index])
        case .diff:
            if panel == .change { return panel = state.detailed }
            if state.detailed == .stream, let line = subject(in: state.sessions[index])?.line {
                state.sessions[index].list.hold(selecting: line.number)
            }
            panel = .change
        case .pin: pin(in: state.sessions[index])
        case .plain:
            state.sessions[index].selection.isPlain.toggle()
            panel = .stream
        case .own:
            state.sessions[index].selection.showsOwn.toggle()
            let shown = state.sessions[index].selection.showsOwn ? "shown" : "hidden"
            say("the console's own keys below \(Key.consolePrefix) are \(shown)", .dim)
        case .mute: mute(in: index)
        case .alarm: nextAlarm(in: index)
        case .revert: revert(in: state.sessions[index])
        case .sort:
            let families = state.sessions[index].families
            state.sessions[index].busy.nextOrder(families, at: now)
        }
    }

    private mutating func openRow() {
        guard let index = state.index else {
            if let target = state.offers.list.selected { openWatch(target, from: nil) }
            return
        }
        if panel == .busy, let family = state.sessions[index].busy.panel.selected {
            state.sessions[index].list.follow()
            state.sessions[index].selection.part = nil
            state.sessions[index].selection.family = family
        }
        guard panel == .stream else { return panel = .stream }
        if let fold = selectedFold(in: state.sessions[index]) {
            guard state.sessions[index].selection.folds, fold.bursts != [nil] else {
                return say("these events were dropped to save memory", .dim)
            }
            state.sessions[index].list.follow()
            state.sessions[index].selection.part = state.sessions[index].part(for: fold)
            return
        }
        guard let subject = subject(in: state.sessions[index]) else { return }
        guard subject.isWhole, subject.line.changes.count > 1 else {
            let key = subject.changes[0].event.key
            return open(KeysScreen.self) { $0.show(key) }
        }
        if state.sessions[index].list.opened?.line == subject.line.number { return state.sessions[index].list.close() }
        state.sessions[index].list.hold(selecting: subject.line.number)
        // The changes that the row stands for come first.
        let listed = state.sessions[index].listedChanges(of: subject.line)
        let rest = Set(subject.line.changes.indices).subtracting(listed).sorted()
        state.sessions[index].list.open(subject.line.number, changes: listed + rest)
    }

    private mutating func mute(in index: Int) {
        guard let family = selectedFamily(in: state.sessions[index]) else { return }
        state.sessions[index].families.toggleMute(family.id)
        state.sessions[index].selection.family = nil
        let name = Format.fittedTail(Format.text(family.name), 40)
        say(
            family.isMuted ? "\(name) is shown again" : "\(name) is muted: m on its row in Busiest shows it again", .dim
        )
    }

    private mutating func nextAlarm(in index: Int) {
        let cause = state.stream.isFiltered ? "the filter matches" : "a new change is listed"
        switch state.sessions[index].alarm {
        case .off:
            state.sessions[index].alarm = .bell
            say("the bell rings when \(cause), also in other views", .dim)
        case .bell:
            state.sessions[index].alarm = .hold
            say("the stream freezes when \(cause)", .dim)
        case .hold:
            state.sessions[index].alarm = .off
            say("no bell, and the stream does not freeze", .dim)
        }
    }

    private mutating func pin(in session: WatchSession) {
        var changes = subject(in: session)?.changes ?? []
        if state.detailed == .busy, let family = selectedFamily(in: session), !family.isOneKey {
            changes = session.newestChanges(of: family.busiestKeys(PinPicker.keyLimit).map(\.key))
        }
        overlay = PinPicker(changes, pinned: session.pins.map(\.id), showsSecrets: console.showsSecrets)
    }

    /// A row stands for its whole revision, because a part of a transaction may make no sense alone.
    private mutating func revert(in session: WatchSession) {
        guard let subject = subject(in: session) else { return }
        let changes = subject.isWhole ? subject.line.changes : subject.changes
        if subject.isWhole && changes.count < subject.line.eventCount
            || changes.contains(where: { $0.droppedBytes != nil })
        {
            return say("the old values were dropped to save memory: the history in Keys may have them", .warn)
        }
        if changes.contains(where: { $0.kind != .created && $0.event.change.previous == nil }) {
            return say("the value before this change is compacted", .warn)
        }
        let edits = changes.filter { $0.kind != .unchanged }.map { KeyEdit(reverting: $0.event) }
        guard !edits.isEmpty else { return say("this write changed nothing", .dim) }
        var set = ChangeSet("revert", edits)
        if subject.isWhole, changes.count > 1, session.target != .prefix(Key([])) {
            set.notes = ["The transaction may also have changed keys outside \(session.target.title)."]
        }
        ask(toWrite: KeyWrite(.edits(set)))
    }

    private mutating func askWhereToSave(_ session: WatchSession) {
        let name = session.target.bytes.bytes.map { byte -> Character in
            let character = Character(Unicode.Scalar(byte))
            return byte < 0x80 && (character.isLetter || character.isNumber) ? character : "-"
        }
        let slug = String(name.prefix(40)).split(separator: "-").joined(separator: "-")
        let file = "~/watch-\(slug.isEmpty ? "all" : slug)-\(clockDigits).jsonl"
        let hint = "one JSON object a line; an existing file is not overwritten"
        overlay = Form(file: file, title: "Export events", hint: hint) { (model, path) throws(Refusal) in
            guard let session = model.screens[WatchScreen.self].selected else { throw Refusal("no watch is open") }
            let events = session.passingChanges.filter { $0.droppedBytes == nil }.map(\.event)
            if events.isEmpty { throw Refusal("there is no event to export yet") }
            let dropped = session.log.dropped
            let missing = Int64(dropped.busy + dropped.rare + dropped.values)
            let save = Errand("save") {
                .saveEvents($0, path: path, events: events)
            } receipt: { answer in
                let loss = missing > 0 ? "; \(Format.plural(missing, "older event")) had been dropped" : ""
                return ((answer.detail ?? "saved") + loss, missing > 0 ? .warn : .ok)
            }
            model.send(save)
        }
    }
}

extension KeyEdit {
    fileprivate init(reverting event: ReceivedEvent) {
        let before = event.change.previous
        self.init(event.key, seen: event.isDelete ? nil : event.kv, value: before?.value, lease: before?.lease ?? 0)
        keepsLease = !event.isDelete && before?.lease == event.kv.lease
    }
}
