import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Draws the whole screen. Pure: the same model gives the same grid.
public func view(_ model: Model) -> CellGrid { drawing(of: model).shown(in: model.glyphs) }

/// The screen before it is translated to the signs that the terminal has.
func drawing(of model: Model, audit: DrawingAudit? = nil) -> CellGrid {
    var canvas = Canvas(size: model.world.terminalSize, audit: audit)
    draw(model, &canvas)
    return canvas.grid
}

func buttons(of model: Model) -> ButtonMap {
    var canvas = Canvas(size: model.world.terminalSize)
    canvas.buttons = ButtonMap()
    draw(model, &canvas)
    return canvas.buttons ?? ButtonMap()
}

private func draw(_ model: Model, _ canvas: inout Canvas) {
    guard !model.isTooSmall else { return model.drawTooSmall(&canvas) }
    var layout = model.screenLayout
    layout.header.columns += model.world.lessonColumns
    canvas.hasFrames = !model.isSmall
    if !model.isReviewing { canvas.within(layout.window) { model.shownScreen.draw(model, &$0, layout.body) } }
    canvas.auditRoom()
    if let cursor = canvas.grid.cursor, !layout.window.contains(cursor) { canvas.grid.cursor = nil }
    model.drawTabs(&canvas)
    model.drawHeader(&canvas, layout.header)
    canvas.sentence(model.headline, layout.sentence)
    if layout.news.isEmpty { model.drawNews(&canvas, layout.window) } else { model.drawLastAction(&canvas, layout.news) }
    guard let overlay = model.overlay else {
        model.drawFooter(&canvas)
        return model.drawLesson(&canvas)
    }
    // An overlay has the keyboard, so the keys of the screen do not work. A lesson may name the overlay's keys.
    let ownsFooter = overlay.hints != nil || model.console.typeAhead != nil
    if !ownsFooter { model.drawFooter(&canvas) }
    canvas.disableButtons()
    // A click beside a form or a question does nothing, since it would drop typed text or answer by accident.
    if overlay.isPage || overlay is Menu { canvas.button(canvas.clip, .key(KeyPress(.escape))) }
    if ownsFooter { model.drawFooter(&canvas) }
    model.drawLesson(&canvas)
    // In a small window an overlay's border lies outside of it, where a lesson may be.
    let aboveLesson = Rect(column: 0, row: 0, columns: model.world.terminalSize.columns, rows: model.size.rows)
    canvas.within(aboveLesson) { overlay.draw(&$0, model) }
}

extension Model {
    var headline: Sentence { world.lag.sentence ?? typeAheadSentence ?? seenScreen.sentenceWithFilter }

    /// A lesson without a panel has its one line there.
    var needsSecondLine: Bool {
        guard !isSmall else { return false }
        return shownScreen.keepsSecondLine || world.lesson != nil && lessonPlace.isEmpty
            || headline.needsTwoRows(columns: size.columns)
    }

    private var headerSlot: Slot {
        switch mode {
        case .readOnly: .headerReadOnly
        case .ask: .headerAsk
        case .readWrite: cluster.kind == .playground ? .header : .headerAttached
        }
    }

    private var modeText: String {
        switch mode {
        case .readWrite: "RW"
        case .ask: "ASK"
        case .readOnly: replay != nil ? "REPLAY" : "RO"
        }
    }

    func drawHeader(_ canvas: inout Canvas, _ rect: Rect) {
        let background = headerSlot
        canvas.fill(rect, " ", Style(foreground: .slot(.headerText), background: .slot(background)))
        func ink(_ slot: Slot, _ attributes: Attributes = []) -> Style { Style(foreground: .slot(slot), background: .slot(background), attributes: attributes) }
        let isWide = rect.columns >= 110, isNarrow = rect.columns < ScreenLayout.full.columns
        let liveKind = cluster.kind == .playground ? "playground" : "attached"
        let kind = replay != nil ? "recording" : cluster.file != nil ? fileKind : liveKind
        let modeStyle = ink(mode == .readWrite ? .ok : .warn, .bold)
        let mark = cluster.colour?.slot ?? .accent
        // The warning of slow motion needs the room.
        let isSlowed = elections.time.now.mode != .normal
        var left: [Span]
        if isWide, !isSlowed || rect.columns >= 150 {
            left = [Span("◆ ", ink(mark)), Span("quarterdeck", ink(.headerText, .bold)), Span("   ", ink(.faint))]
            // A playground that was not given a name is called one: say it once.
            if cluster.name != kind { left += [Span(Format.fitted(cluster.name, 24), cluster.colour == nil ? ink(.headerText) : ink(mark, .bold)), Span(" ▸ ", ink(.faint))] }
            left += [Span(kind, ink(.headerText)), Span(cluster.engine.map { " · \($0)" } ?? "", ink(.dim))]
            if cluster.file == nil {
                let nodes = cluster.members.isEmpty ? "…" : Format.plural(Int64(cluster.members.count), "node")
                left += [Span(" ▸ ", ink(.faint)), Span(nodes, ink(.headerText))]
            }
            left += [Span("   ", ink(.faint)), Span(modeText, modeStyle)]
            if rect.columns >= 150, let version = cluster.serverVersion, version != cluster.engine { left.append(Span("   \(version)", ink(.dim))) }
        } else if isNarrow || isSlowed {
            // The colour shows the kind.
            left = [Span("◆ ", ink(.accent)), Span(Format.fitted(cluster.name, 12), ink(.headerText, .bold)), Span(" ", ink(.faint)), Span(modeText, modeStyle)]
        } else {
            left = [Span("◆ ", ink(mark)), Span(Format.fitted(cluster.name, 16), ink(cluster.colour == nil ? .headerText : mark, .bold)),
                    Span(" · " + [cluster.name == kind ? nil : kind, cluster.engine].compactMap(\.self).map { $0 + " · " }.joined(), ink(.dim)), Span(modeText, modeStyle)]
        }
        if !faults.isEmpty {
            let text = "▲" + (isNarrow ? "\(faults.count)" : " " + Format.plural(Int64(faults.count), "fault"))
            left += [Span(isWide ? "   " : " ", ink(.faint)), Span(text, ink(.warn, .bold))]
        }
        left += renewingSpans.map { $0.on(background) }
        if let tab = loneTab(room: rect.columns - left.cellWidth - 12) { left[0] = Span(tab, left[0].style).with(.menu) }
        // The leader and its term stay in sight.
        let room = rect.columns - left.cellWidth - (isNarrow ? 2 : 20)
        if let notice = timeNotices.first(where: { $0.cellWidth <= room }) {
            left += [Span("  ", ink(.faint)), Span(notice, ink(.warn, .bold))]
        }
        let end = canvas.spans(left, rect.column, rect.row, width: rect.columns)

        // Right: items with a priority; the least important are shed first.
        let gap = isWide ? 3 : 2
        var items: [(rank: Int, spans: [Span])] = []
        switch cluster.connection {
        case .connecting: items.append((1, [Span("connecting…", ink(.warn))]))
        case .lost where cluster.file != nil: items.append((1, [Span("✕ not readable", ink(.bad, .bold))]))
        case .lost(let since, _): items.append((1, [Span("✕ no answer \(Format.age(now.since(since)))", ink(.bad, .bold))]))
        case .refused: items.append((1, [Span("✕ login refused", ink(.bad, .bold))]))
        case .connected where cluster.file != nil: break
        case .connected:
            switch verdict.leadership {
            case .member(let id): items.append((1, [Span("♛ ", ink(.leader)), Span(Format.fitted(name(of: id), 16), ink(.headerText, .bold))]))
            case .unnamed: items.append((1, [Span("♛ ", ink(.leader)), Span("not named", ink(.dim))]))
            case .none: items.append((1, [Span("no leader", ink(.bad, .bold))]))
            case .unknown: items.append((1, [Span("leader not known", ink(.warn))]))
            }
        }
        let term = cluster.members.compactMap(\.term).max()
        if let term { items.append((isSlowed ? 1 : 4, [Span(isNarrow ? "t" : "term ", ink(.dim)), Span("\(term)", ink(.headerText))])) }
        if let revision = cluster.revision { items.append((isNarrow ? 7 : 2, [Span("rev ", ink(.dim)), Span(Format.count(revision), ink(.headerText))])) }
        if rect.columns >= 160, let commit = cluster.members.compactMap(\.commit).max() {
            items.append((8, [Span("commit ", ink(.dim)), Span(Format.count(commit), ink(.headerText))]))
        }
        if !cluster.members.isEmpty {
            // Members that work, as far as this machine can reach them.
            let up = verdict.members.count { $0.works && $0.isReached }
            var pips = verdict.members.prefix(9).map { member -> Span in
                let (glyph, _, slot) = RoleLanes.text(member.standing)
                return switch member.standing {
                case .leader, .follower, .answers, .unreachable: Span(member.isReached ? "●" : "?", ink(.ok))
                case .preCandidate, .candidate: Span("◌", ink(slot))
                default: Span(glyph, ink(slot))
                }
            }
            // The state of the other members is not known from here, which does not mean that it is bad.
            let isSeen = !verdict.members.contains { $0.isUnseen || $0.works && !$0.isReached }
            pips.append(Span(" \(up)/\(cluster.members.count)" + (isSeen ? "" : " seen"), ink(up == cluster.members.count ? .headerText : .warn)))
            items.append((3, pips))
        }
        if let put = workload.isOn ? workload.last?.put : nil { items.append((6, [Span(isWide ? "put p99 " : "p99 ", ink(.dim)), Span(Format.milliseconds(put.p99Microseconds).leftPadded(5) + " ms", ink(.headerText))])) }
        if rect.columns >= 160, let keys = KeysScreen.seen(in: self).keyCount { items.append((9, [Span("keys ", ink(.dim)), Span(Format.count(keys), ink(.headerText))])) }
        if recordingPath != nil { items.append((2, [Span("● REC", ink(.bad, .bold))])) }
        if !cluster.alarms.isEmpty { items.append((2, [Span("▲ \(cluster.alarms[0].kind)", ink(.bad, .bold))])) }
        items.append((5, [Span(Format.clock(now, zone: timeZone), ink(.dim))]))
        func width(_ items: [(rank: Int, spans: [Span])]) -> Int { items.reduce(0) { $0 + $1.spans.cellWidth } + gap * max(0, items.count - 1) }
        while items.count > 1, width(items) > rect.columns - end - 2 - Rect.marginColumns, let worst = items.indices.max(by: { items[$0].rank < items[$1].rank }) { items.remove(at: worst) }
        // The text ends where the lines of the panels end.
        var x = rect.endColumn - width(items) - (isWide ? Rect.marginColumns : isNarrow ? 0 : 1)
        guard x > end else { return }
        for item in items {
            x += canvas.spans(item.spans, x, rect.row)
            x += gap
        }
    }

    /// The result of the last key. A recording and a running scenario use this row, too.
    func drawLastAction(_ canvas: inout Canvas, _ rect: Rect) {
        var x = rect.column + Rect.marginColumns, end = rect.endColumn - Rect.marginColumns
        if let replay {
            canvas.fill(rect)
            // A message has the whole row for its seconds.
            let isSaying = console.toast.map { now.since($0.at).milliseconds < $0.milliseconds } ?? false
            drawReplay(&canvas, rect, replay, isBrief: isSaying)
            x = isSaying ? rect.column + 12 : replayBar(rect).endColumn + 20
        } else if let narration {
            canvas.clear(rect, forText: news == nil ? min(narration.cellWidth, end - x) : end - x)
            // A running scenario shows its progress in every view. Receipts of its acts are in the events.
            x += canvas.spans(narration, x, rect.row, width: end - x) + 2
        }
        guard let (text, slot, keys) = news, end - x >= 24 else { return }
        if x == rect.column + Rect.marginColumns {
            canvas.clear(rect, forText: min(text.cellWidth, end - x))
            if slot == .bad || slot == .warn { canvas.text(slot == .bad ? "✕" : "!", rect.column, rect.row, .ink(slot, .bold)) }
        }
        canvas.spans(Self.receipt(text, slot, keys: keys), x, rect.row, width: end - x)
    }

    /// The result has the colour, and its details are quiet: `n3 killed; R starts it again`.
    private static func receipt(_ text: String, _ slot: Slot, keys: [String]) -> [Span] {
        guard slot == .ok, let end = text.firstRange(of: "; ") ?? text.firstRange(of: " · ") else {
            return .text(text, slot, keys: keys)
        }
        return [Span(String(text[..<end.lowerBound]), slot)] + .text(String(text[end.lowerBound...]), .dim, keys: keys)
    }

    /// The last message, or the request whose answer is awaited.
    var news: (text: String, slot: Slot, keys: [String])? {
        if let toast = console.toast, now.since(toast.at).milliseconds < toast.milliseconds { return (toast.text, toast.slot, toast.keys) }
        // A request without an answer is more important than one that has only begun.
        guard let pending = console.pending.last(where: \.isUnanswered) ?? console.pending.last, now.since(pending.since) >= .milliseconds(150) else { return nil }
        let (text, slot) = pending.text(at: now)
        return (text, slot, [])
    }

    var fileKind: String { cluster.rescue == nil ? "snapshot" : "data directory" }
}
