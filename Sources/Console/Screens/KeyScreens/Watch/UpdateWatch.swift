import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The Watch view's reaction to data and time.
extension WatchScreen {
    /// A playground's first watch begins so many revisions in the past.
    private static let recentRevisions: Int64 = 50

    package static func hears(_ event: DataEvent) -> Bool {
        switch event {
        case .watch, .newHistory: true
        default: false
        }
    }

    package mutating func hear(_ event: DataEvent) {
        switch event {
        case .watch(let id, let update):
            guard let index = state.sessions.firstIndex(where: { $0.id == id }) else { return }
            state.sessions[index].receive(update, at: now)
        case .newHistory(let reason, let revision):
            state.firstSeen = (revision, now)
            for index in state.sessions.indices { state.sessions[index].beginHistory(reason, at: revision, now) }
        default: break
        }
    }

    package mutating func enter() {
        state.isEntering = true
        if !state.sessions.isEmpty { panel = .stream }
    }

    mutating func findOffers() {
        afterwards { KeysScreen.act(in: &$0) { $0.refreshNames(in: .everything) } }
    }

    // MARK: Time

    /// Events are counted, and the bell rings, whatever view is shown.
    package static let runsUnseen = true

    package mutating func advance() {
        if state.firstSeen == nil, let revision = cluster.revision { state.firstSeen = (revision, now) }
        let isShown = screen == .watch
        if !isShown, screen != .overview { endPreview() }
        noteElections()
        for index in state.sessions.indices {
            let isSelected = index == state.index
            let ticks = state.sessions[index].tickedSecond != now.milliseconds / 1_000
            if let next = state.sessions[index].nextFilter,
                next.at <= now || !state.sessions[index].list.cursor.isFiltering
            {
                state.sessions[index].selection.filter = next.filter
                state.sessions[index].nextFilter = nil
            }
            if ticks { state.sessions[index].tick(at: now) }
            if isSelected, isShown || previewRows > 0 {
                let rows = isShown ? state.sessions[index].list.cursor.visible : previewRows
                state.sessions[index].listRecent(rows: rows, isPreview: !isShown, at: now)
            }
            if let line = state.sessions[index].judge() { raiseAlarm(of: index, at: line) }
            state.sessions[index].trim(limitBytes: state.limitBytes / state.sessions.count)
            if ticks { state.sessions[index].showBusy(isFocused: isShown && isSelected && isInBusy, at: now) }
            let next = state.sessions[index].log.nextNumber
            state.sessions[index].list.arrange(nextLine: next, atMilliseconds: now.milliseconds)
        }
        findWriters()
        if previewRows > 0, let session = state.selected {
            state.texts.prepare(session.previewRows(previewRows), in: session, at: now)
        }
    }

    private var previewRows: Int { screen == .overview ? state.previewRows : 0 }

    private var isInBusy: Bool { panel == .busy || panel == .change && state.detailed == .busy }

    package var due: Moment? {
        guard let session = state.selected else { return nil }
        if !session.unjudged.isEmpty { return now }
        let times = [
            session.list.dueMilliseconds.map { Moment(milliseconds: $0) }, state.texts.due, session.nextFilter?.at,
            session.recent.due,
            session.asked.isEmpty ? nil : now.later(by: .milliseconds(300)),
        ]
        return times.compactMap(\.self).min()
    }

    package mutating func settle() {
        state.previewID = nil
        if exchange(&state.isEntering, with: false), state.sessions.isEmpty { begin() }
        guard let index = state.index else {
            let keys = others[KeysScreen.self]
            if replay == nil {
                let sights = state.offers.find(in: keys.present, separator: keys.separator)
                afterwards { KeysScreen.act(in: &$0) { $0.load(sights) } }
            }
            state.offers.show(keys.access)
            panel = .watchList
            return
        }
        if panel != .change { state.detailed = panel == .busy ? .busy : .stream }
        state.sessions[index].showBusyIfChanged(isFocused: isInBusy, at: now)
        let session = state.sessions[index]
        state.texts.prepare(session.list.rowsInSight + session.samplesInSight, in: session, at: now)
        let place = layout(bodyRect).change
        guard !place.isEmpty else { return }
        let family = state.detailed == .busy ? selectedFamily(in: session) : nil
        let isChosen = panel == .change || state.detailed == .stream && session.list.isHeld
        // A family's sample does not change while the person scrolls through it.
        if panel == .change, state.detailed == .busy, state.detail.isWhole(showsSecrets: console.showsSecrets) {
            return
        }
        // Nobody reads a change that the next one replaces within a second.
        let isRead: Bool = isChosen || session.traffic.rates(at: now).events < 1
        defer {
            state.sessions[index].mostDetailRows = isRead ? max(session.mostDetailRows, state.detail.rows.count) : 0
        }
        if let fold = selectedFold(in: session) { return state.detail.show(fold, of: session) }
        var room: Size = Size(columns: place.content.columns, rows: place.content.rows)
        if isRead { room.rows = max(room.rows, WatchLayout.detailRows(in: bodyRect).upperBound - 2) }
        state.detail.show(
            subject(in: session), of: family, watch: session.id, isChosen: isChosen, room: room,
            showsSecrets: console.showsSecrets)
    }

    /// A playground's keys are watched at once.
    mutating func begin() {
        guard cluster.kind == .playground, replay == nil else { return findOffers() }
        openWatch(.prefix(Key([])), from: cluster.revision.map { max(1, $0 - Self.recentRevisions) })
        for index in state.sessions.indices { state.sessions[index].isLookingBack = true }
    }

    private mutating func noteElections() {
        let last = state.lastEventID
        guard let newest = events.suffix(32).map(\.id).max(), newest != last else { return }
        state.lastEventID = newest
        for event in events.suffix(32) where last.map({ event.id > $0 }) ?? true {
            let text: String
            switch event.kind {
            case .elected(let leader, _, _, let term, _, _): text = "\(leader) leads term \(Format.count(term))"
            case .leaderLost(let previous, _): text = "\(previous) no longer leads"
            default: continue
            }
            for index in state.sessions.indices where state.sessions[index].openedAt <= event.at {
                state.sessions[index].note(text, at: event.at, isPassing: true)
            }
        }
    }

    private mutating func findWriters() {
        guard clients.hasLedger || cluster.kind == .playground else { return }
        var missing: [Revision] = []
        for index in state.sessions.indices {
            let rows = index == state.index && clients.hasLedger ? rowsInSight(of: state.sessions[index]) : []
            missing += state.sessions[index].findWriters(of: rows.map(\.line), in: world.clients, at: world.now)
        }
        findAuthors(of: missing)
    }

    private func rowsInSight(of session: WatchSession) -> [StreamList.Row] {
        screen == .watch ? session.list.rowsInSight + session.samplesInSight : session.previewRows(previewRows)
    }

    private mutating func raiseAlarm(of index: Int, at line: Int) {
        let alarm = state.sessions[index].alarm
        guard alarm != .off, !state.sessions[index].list.cursor.isFiltering else { return }
        if alarm == .hold {
            guard !state.sessions[index].list.isHeld else { return }
            state.sessions[index].list.hold(at: line)
        } else {
            guard state.rangAt.map({ now.since($0).magnitude >= .seconds(1) }) ?? true else { return }
            state.rangAt = now
            ask(.ringBell)
        }
        let session = state.sessions[index]
        guard let kept = session.log[line], let first = session.listedChanges(of: kept).first else { return }
        let key = Format.fittedTail(Format.text(kept.changes[first].event.key), 50)
        say("\(alarm == .hold ? "Watch is frozen" : "Watch"): \(key) \(kept.changes[first].kind.phrase)", .warn)
    }
}

extension WatchSession {
    fileprivate mutating func receive(_ update: WatchUpdate, at now: Moment) {
        switch update {
        case .events(let events): append(events)
        case .live(let revision): wentLive(at: revision)
        case .resuming(let revision, let reason):
            state = .resuming(since: now)
            note("\(reason), resuming after rev \(Format.count(revision))", at: now, isBad: true, isPassing: true)
        case .resumed(let revision, let endpoint, let milliseconds):
            state = .live
            let (after, took) = (Format.count(revision), Format.span(milliseconds: milliseconds))
            note("resumed on \(endpoint) after rev \(after) in \(took), no event missed", at: now, isPassing: true)
        case .compacted(let revision, let after):
            state = .live
            guard !isLookingBack || revision > past else { return }
            gap = .compacted
            let (first, last) = (min(after, revision - 1) + 1, Format.count(revision))
            let span = first == revision ? "at rev \(last)" : "from rev \(Format.count(first)) to \(last)"
            note("what changed \(span) is lost: it was compacted", at: now, isBad: true)
        case .skipped(let revisions):
            state = .live
            gap = .skipped
            let span = "\(Format.count(revisions.lowerBound)) to \(Format.count(revisions.upperBound))"
            let remedy = "a watch with @\(revisions.lowerBound.rawValue) reads them"
            note("rev \(span) skipped to spare the cluster: \(remedy)", at: now, isBad: true)
        case .missed(let revisions):
            gap = .missed
            let span = "\(Format.count(revisions.lowerBound)) to \(Format.count(revisions.upperBound))"
            note("the server left out changes from rev \(span)", at: now, isBad: true)
        case .stopped(let reason, let nextTry):
            if case .stopped(let since, _, _) = state {
                state = .stopped(since: since, reason: reason, nextTry: nextTry)
            } else {
                state = .stopped(since: now, reason: reason, nextTry: nextTry)
                note("stands still: \(reason)", at: now, isBad: true, isPassing: true)
            }
        case .progress(let revision): self.revision = max(revision, self.revision ?? revision)
        case .behind(let seconds): behindSeconds = seconds
        case .noKeys(let revision): emptyAt = revision
        case .failed(let message):
            state = .failed(message)
            note(message, at: now, isBad: true)
        }
    }
}
