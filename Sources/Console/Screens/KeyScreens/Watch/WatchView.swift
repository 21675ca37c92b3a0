import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension WatchScreen {
    package func draw(_ canvas: inout Canvas, _ body: Rect) {
        let layout = WatchLayout(body: body, watches: state.sessions.count, enlarged: enlargedPanel)
        drawWatchList(&canvas, layout.list)
        drawStream(&canvas, layout.stream)
        drawEvent(&canvas, layout.event)
    }

    // MARK: The sentence

    /// The watch that does not receive its changes, or else the selected one. A cluster that refuses writes is more important.
    package var sentence: Sentence {
        let cluster = clusterSentence
        guard cluster.tone != .bad, let selected = state.selected else { return cluster }
        for session in [selected] + state.sessions where session.id == selected.id || session.isInterrupted {
            if let trouble = trouble(of: session) { return trouble }
        }
        var own = news(of: selected)
        if cluster.tone == .warning { (own.line, own.next) = (cluster.line, Sentence.Line(tone: .neutral, texts: own.line.texts)) }
        return own
    }

    /// nil: the changes arrive.
    private func trouble(of session: WatchSession) -> Sentence? {
        let name = Format.fittedTail(session.title, 40), now = [[Span("F5", .key, .bold), Span(" now", .dim)]]
        switch session.state {
        case .opening, .live: return nil
        case .resuming(let since): return Sentence(.warning, "The watch on \(name) has been interrupted for \(Format.age(milliseconds: self.now - since)).", "Interrupted for \(Format.age(milliseconds: self.now - since)).")
        case .stopped(let since, let reason, let nextTry):
            let age = Format.age(milliseconds: self.now - since), again = "Again in \(Format.age(milliseconds: max(0, nextTry - self.now)))."
            return Sentence(.warning, "The watch on \(name) has been interrupted for \(age): \(reason). \(again)", "No changes for \(age): \(reason). \(again)", "No changes for \(age). \(again)", "No changes for \(age).", facts: now)
        case .failed(let reason): return Sentence(.bad, "The watch on \(name) has failed: \(reason)", "The watch has failed: \(reason)")
        }
    }

    private func news(of session: WatchSession) -> Sentence {
        let name = Format.fittedTail(session.title, 40), total = Format.plural(session.total, "event"), rate = session.perSecond.last ?? 0
        if session.state == .opening { return Sentence(.neutral, "Opening the watch on \(name).", "Opening the watch.") }
        let missed = session.hasGap ? Span("some were compacted and are lost", .warn) : Span("none missed", .ok)
        if session.lines.isHeld {
            let newer = session.lines.newer, text = newer > 0 ? "\(Format.count(newer)) newer \(newer == 1 ? "event waits" : "events wait")." : "No newer event waits."
            return Sentence(.neutral, "The stream is held. \(text)", "Held. \(text)", facts: [[Span("space", .key, .bold), Span(" follows", .dim)]])
        }
        if session.total == 0 { return Sentence(.good, "The watch on \(name) is live. No change yet.", "Live. No change yet.") }
        let speed = rate > 0 ? "\(Format.count(rate)) a second." : "None in the last second."
        return Sentence(session.hasGap ? .neutral : .good, "\(total) on \(name). \(speed)", "\(total). \(speed)", "\(total).", facts: [[missed]])
    }

    // MARK: Watches

    private func drawWatchList(_ canvas: inout Canvas, _ rect: Rect) {
        let sessions = state.sessions
        let empty = [[Span("a", .key, .bold), Span("  opens a watch on a key or a prefix", .text)], [Span("w", .key, .bold), Span("  in Keys watches what is selected there", .text)]]
        // The name is as wide as the longest one, so that its figures are near it. A large screen shows each second of the last minute.
        let isLarge = SizeClass(bodyRect) == .large, longest = sessions.map(\.title.cellWidth).max() ?? 0
        var columns: [Column<Int>] = [
            Column("KEY OR PREFIX", min(max(16, longest), max(16, rect.columns - (isLarge ? 120 : 70))), rank: 1) { .tail(sessions[$0].title, .ink(.text)) },
            Column("AT REV", 10, .right, rank: 5) { .text(sessions[$0].revision.map { Format.count($0) }, .dim) },
            Column("EVENTS", 9, .right, rank: 4) { .text(Format.count(sessions[$0].total), .dim) },
            Column("EV/S", 6, .right, rank: 2) { .text(Format.short(sessions[$0].perSecond.last ?? 0), sessions[$0].perSecond.last ?? 0 > 0 ? .text : .dim) },
            Column(isLarge ? "RATE 60 s" : "RATE 30 s", isLarge ? 60 : 15, rank: 6) { index in
                let step = isLarge ? 1 : 2, values = Array(sessions[index].perSecond.suffix(isLarge ? 60 : 30).reversed())
                let cells = stride(from: 0, to: values.count, by: step).map { values[$0..<min($0 + step, values.count)].max() }
                return .drawing { $0.sparkline(cells.reversed(), $1.column, $1.row, width: $1.columns, maximum: max(4, values.max() ?? 0)) { _ in .slot(.series1) } }
            },
            Column("STATE", 14, rank: 3, isFlexible: true) { index in
                switch sessions[index].state {
                case .opening: .text("opening…", .dim)
                case .live: .text(sessions[index].lines.isHeld ? "live, held" : "live", .dim)
                case .resuming(let since): .text("! resuming \(Format.age(milliseconds: now - since))", .warn)
                case .stopped(_, let reason, let nextTry): .text("! again in \(Format.age(milliseconds: max(0, nextTry - now))): \(reason)", .warn)
                case .failed(let reason): .text("✕ failed: \(reason)", .bad)
                }
            },
        ]
        if sessions.contains(where: { $0.fromRevision != nil }) { columns.insert(Column("FROM", 9, .right, rank: 7) { .text(sessions[$0].fromRevision.map { Format.count($0) } ?? "now", .dim) }, at: 1) }
        var facts = [Span(sessions.isEmpty ? "none open" : "\(sessions.count) open", .dim)]
        if case let theirs = clients.userPrograms.reduce(0, { $0 + $1.report.watchCount }), theirs > 0 {
            facts += [Span(" here, \(Format.count(theirs)) in other programs: ", .dim), Span("#", .key, .bold)]
        }
        drawList(&canvas, rect, .watchList, title: [Span("Watches", .title, .bold)], right: facts,
                 Table(sessions.indices, columns, empty: empty))
    }

    /// The last events of the selected watch, for the overview.
    package func drawPreview(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        guard let session = state.selected else {
            let inside = canvas.panel(rect, title: [Span("Watch", .title, .bold)], right: [Span("3", .key, .bold), Span(" opens it", .faint)])
            let line = [Span("w", .key, .bold), Span(" in Keys watches what is selected there; ", .dim), Span("3", .key, .bold), Span(" then ", .dim), Span("a", .key, .bold), Span(" opens any watch", .dim)]
            if !inside.isEmpty, line.cellWidth <= inside.columns { canvas.spans(line, inside.column, inside.row) }
            return
        }
        // The preview shows the newest events, even if the stream is held in its own view.
        var lines = session.lines
        lines.follow()
        lines.step = session.oneIn(visibleRows: rect.rows - 2)
        let facts = rate(session, step: lines.step) + [Span(" · ", .faint), Span("3", .key, .bold), Span(" opens it", .faint)]
        let inside = canvas.panel(rect, title: [Span("Watch ", .title, .bold), Span(session.title, .text)], right: facts)
        let table = table(lines.rows, of: session, inside.columns, hasTitles: false)
        if table.rows.isEmpty { drawLines(table.empty, &canvas, inside) } else { canvas.list(table, ListCursor(isPage: true), inside) }
    }

    // MARK: Events

    private func drawStream(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        guard let session = state.selected else {
            drawList(&canvas, rect, .stream, title: [Span("Stream", .title, .bold)], Table([Int](), [], empty: [[Span("No watch is open.", .dim)]]))
            return
        }
        let lines = session.lines
        let isFull = lines.appended > lines.count, kept = [Span(isFull ? " · the newest \(Format.count(lines.count)) are kept" : "", .dim)]
        var keys: [Span] = []
        if lines.isHeld {
            keys = [Span("‖ held", .accent, .bold), Span(lines.newer > 0 ? " · ▲ \(Format.count(lines.newer)) newer · " : " · ", .dim), Span("space", .key, .bold), Span(" follows", .dim)]
        } else if lines.cursor.isFiltering, !lines.cursor.isFiltered {
            keys = [Span("a part of a key or value, put, or del", .dim)]
        }
        if !lines.cursor.isFiltering, state.decoded.values.contains(where: \.hasSecret) {
            keys += (keys.isEmpty ? [] : [Span("  ")]) + console.secretKeys(if: true)
        }
        drawList(
            &canvas, rect, .stream, title: [Span(Format.fittedTail(session.title, max(10, rect.columns / 2)), .title, .bold)], right: rate(session, step: lines.step) + kept, keys: keys,
            table(lines.rows, of: session, rect.content.columns))
    }

    private func rate(_ session: WatchSession, step: Int) -> [Span] {
        [Span("\(Format.count(session.perSecond.last ?? 0)) ev/s", .dim)] + (step > 1 ? [Span(" · 1 in \(step) drawn, all counted", .text)] : [])
    }

    private func table(_ lines: LineBuffer<WatchSession.Line>.Rows, of session: WatchSession, _ room: Int, hasTitles: Bool = true) -> Table<LineBuffer<WatchSession.Line>.Rows> {
        let filter = session.lines.cursor.filter.text, zone = timeZoneOffsetSeconds
        var columns: [Column<WatchSession.Line>] = [
            Column("TIME", 12, rank: 3, of: \.event) { event in
                let time = timeOfWrite(event.revision) ?? (event.revision <= session.past ? nil : event.at)
                return .text(time.map { Format.stamp($0, zone: zone) } ?? "—", .faint)
            },
            Column("REV", 9, .right, rank: 4, of: \.event) { .text(Format.count($0.revision), .faint) },
            Column("OP", 3, rank: 0, of: \.event) { .text($0.isDelete ? "DEL" : "PUT", $0.isDelete ? .delete : $0.kv.version == 1 ? .add : .dim, $0.isDelete || $0.kv.version == 1 ? .bold : []) },
            Column("KEY", min(60, max(16, room * 30 / 100)), rank: 1, of: \.event) { event in .fitted { key(event, of: session, filter: filter, room: $0) } },
            Column("CHANGE", 20, rank: 2, isFlexible: true, of: \.event) { event in .fitted { change(event, room: $0) } },
            Column("V", 6, .right, rank: 5, of: \.event) { .text($0.isDelete ? nil : "v\($0.kv.version)", .dim) },
            Column("SIZE", 7, .right, rank: 6, of: \.event) { .text($0.isDelete ? nil : Format.shortBytes(Int64($0.kv.value.count)), .dim) },
        ]
        if hasTitles, clients.hasLedger {
            columns.insert(Column("BY", room >= 150 ? 24 : 14, rank: 3, of: \.event) { authorCell($0.revision) }, at: 2)
        }
        if !hasTitles { for index in columns.indices { columns[index].title = "" } }
        let empty =
            switch session.state {
            case .opening: "opening…"
            case .stopped(_, let reason, _), .failed(let reason): reason
            default: filter.isEmpty ? "no event yet" : "no event matches the filter"
            }
        var table = Table(lines, columns, empty: [[Span(empty, .faint)]])
        table.remark = { line in
            guard case .note(let at, let text, let isBad) = line else { return nil }
            return (0, [Span(Format.stamp(at, zone: zone) + " ", .faint), Span((isBad ? "▲ " : "✓ ") + text, isBad ? .warn : .ok)])
        }
        return table
    }

    /// The part that all keys of the watch share is quiet.
    private func key(_ event: ReceivedEvent, of session: WatchSession, filter: String, room: Int) -> [Span] {
        let text = Format.text(event.key)
        guard filter.isEmpty, case .prefix(let prefix) = session.target, !prefix.bytes.isEmpty, text.cellWidth <= room else { return Span.highlighted(Format.fittedTail(text, room), filter) }
        let shared = Format.text(prefix)
        return text.hasPrefix(shared) ? [Span(shared, .dim), Span(String(text.dropFirst(shared.count)), .text)] : [Span(text, .text)]
    }

    private func change(_ event: ReceivedEvent, room: Int) -> [Span] {
        state.values(of: event).spans(width: room, now: now, showsSecrets: console.showsSecrets)
    }

    /// The selected event, or the newest one.
    private func drawEvent(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        // The newest line can be about the stream itself.
        guard let lines = state.selected?.lines, let event = lines.selected?.event ?? lines.rows.prefix(20).lazy.compactMap(\.event).first else {
            canvas.panel(rect, title: [Span("Event", .title, .bold)])
            return
        }
        let title = Format.fittedTail(Format.text(event.key), rect.content.columns - 16)
        // A deleted key has the value that it had.
        let stored = event.isDelete ? event.previousValue ?? [] : event.kv.value
        let value = EventValues.head(of: stored)
        let shown = ShownValue(value, limitBytes: EventValues.limitBytes)
        let text = shown.text(in: shown.modes[0], limitBytes: EventValues.limitBytes)
        let covered = text.covered(of: event.key)
        let size = event.isDelete ? Span("deleted", .delete) : Span(Format.bytes(event.kv.value.count), .dim)
        let inside = canvas.panel(
            rect, title: [Span(title, .title, .bold)], right: [size], keys: console.secretKeys(if: covered != text))
        let lease = event.kv.lease == 0 ? "no lease" : "lease \(Format.hex(event.kv.lease))"
        let version = event.isDelete ? "deleted" : event.kv.version == 1 ? "created" : "version \(event.kv.version)"
        canvas.text("\(version) at revision \(Format.count(event.revision))" + (event.isDelete ? "" : "; \(lease)"), inside.column, inside.row, width: inside.columns, .ink(.dim))
        guard !value.isEmpty || !event.isDelete else { return }
        let document = (console.showsSecrets ? text : covered).document(columns: inside.columns)
        for (line, row) in document.rows.prefix(max(0, inside.rows - 2)).enumerated() { canvas.spans(row.spans, inside.column, inside.row + 2 + line, width: inside.columns) }
    }
}

extension WatchSession {
    fileprivate var isInterrupted: Bool {
        switch state {
        case .opening, .live: false
        case .resuming, .stopped, .failed: true
        }
    }
}
