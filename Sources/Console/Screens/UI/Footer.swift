import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// A key in the footer.
struct FooterKey {
    var entry: CatalogueEntry
    var label: String
    var text: String
    var isOff = false
    /// Its usual text sets it, so that a shorter one does not move the other keys.
    var width: Int
    var column = 0
}

extension Model {
    private static let footerGap = 2

    /// The entries whose first key works here: in a recording, the blank belongs to the recording.
    var activeEntries: [CatalogueEntry] {
        var taken: Set<KeyPress> = []
        return Catalogue.entries(in: contexts).filter { $0.keys.first.map { taken.insert($0).inserted } ?? false }
    }

    /// The most needed keys come first, and the end yields to those that are needed at the moment. So a key keeps its
    /// place, and one that cannot work just now is greyed there.
    func footerKeys(in rect: Rect) -> [FooterKey] {
        let scope = ActionScope(self)
        let shown = seenScreen
        var keys: [(key: FooterKey, isUrgent: Bool)] = []
        let isWide = rect.columns >= 110
        func rank(_ entry: CatalogueEntry) -> Int {
            // A wide footer names the change that U undoes. That text varies, so only H follows it.
            isWide && entry.isUndo ? 98 : entry.verb == .enlarge && shown.hint(of: .enlarge) != nil ? 11 : entry.rank
        }
        for (entry, _) in activeEntries.map({ ($0, rank($0)) }).sorted(by: { $0.1 < $1.1 }) {
            var own = entry.context == .everywhere && entry.hint == nil ? nil : shown.hint(of: entry.verb)
            if isWide, entry.isUndo { own = console.undo.last?.action(nameColumns: 28) }
            if entry.verb == .slowMotion, timeMode != .normal { own = timeMode == .slow ? "normal" : "slow" }
            guard let usual = usualHint(of: entry, isWide: isWide) ?? own, own != "" else { continue }
            let reason = entry.obstacle(in: scope)
            if let reason, reason.kind != .passing || entry.verb == .filter || entry.verb == .healAll { continue }
            let target = entry.verb.takesNode && screen != .members ? nodeHint(of: entry.verb) : nil
            let (label, text) = (entry.keys[0].label(glyphs), replayHint(of: entry.verb) ?? own ?? target ?? usual)
            let width = label.cellWidth + 1 + max(usual.cellWidth, text.cellWidth)
            let key = FooterKey(entry: entry, label: label, text: text, isOff: reason != nil, width: width)
            let isNeeded = own != nil || target != nil && endsFault(entry.verb)
            let isOfNow = isNeeded && reason == nil && entry.verb != .enlarge
            keys.append((key, entry.verb == .healAll || entry.verb == .help || isOfNow))
        }
        let room = rect.columns - freshnessSpans.cellWidth - 2 * Rect.marginColumns
        var total = keys.reduce(0) { $0 + $1.key.width + Self.footerGap }
        while total > room, let last = keys.lastIndex(where: { !$0.isUrgent }) ?? keys.indices.last {
            total -= keys.remove(at: last).key.width + Self.footerGap
        }
        var column = rect.column + Rect.marginColumns
        return keys.map { each in
            var key = each.key
            key.column = column
            column += key.width + Self.footerGap
            return key
        }
    }

    private func usualHint(of entry: CatalogueEntry, isWide: Bool) -> String? {
        switch entry.verb {
        // A small window shows one panel.
        case .nextPanel: isSmall && shownScreen.panels.count > 1 ? "next" : nil
        case .goBack: screen == homeView && !isEnlarged && !world.hasPresent ? "quit" : "back"
        case .filter where screen == .keys: "search"
        default: isWide ? entry.hint : entry.shortHint
        }
    }

    var footerRect: Rect {
        var rect = ScreenLayout(size).hints
        rect.columns += world.lessonColumns
        return rect
    }

    func drawFooter(_ canvas: inout Canvas) {
        let (rect, freshness) = (footerRect, freshnessSpans)
        let (start, end) = (rect.column + Rect.marginColumns, rect.endColumn - Rect.marginColumns - freshness.cellWidth)
        if let own = typeAheadHints ?? overlay?.hints {
            // These keys matter more than the state of the connection.
            canvas.spans(own, start, rect.row, width: rect.columns - Rect.marginColumns)
            if start + own.cellWidth + Self.footerGap <= end { canvas.spans(freshness, end, rect.row) }
            return
        }
        let keys = footerKeys(in: rect)
        for key in keys {
            // The hint of a pair begins with the second key: `( ) election`.
            let partner = key.text.dropFirst().first == " " ? " " + key.text.prefix(1) : ""
            let meaning = Span(String((" " + key.text).dropFirst(partner.count)), key.isOff ? .faint : .dim)
            canvas.spans([Span(key: key.label + partner, isOff: key.isOff), meaning], key.column, rect.row)
        }
        let (note, next) = ("read-only: changes are disabled", keys.last.map { $0.column + $0.width + Self.footerGap })
        if mode == .readOnly, replay == nil, cluster.file == nil, let next, next + note.cellWidth < end {
            canvas.text(note, next, rect.row, .ink(.dim))
        }
        canvas.spans(freshness, end, rect.row)
    }

    private var freshnessSpans: [Span] {
        if let replay {
            return [Span(replay.isPlaying ? "▶ " : "‖ ", replay.isPlaying ? .ok : .warn), Span("replay", .dim)]
        }
        switch cluster.connection {
        // A file does not age.
        case _ where cluster.file != nil: return [Span(fileKind, .dim)]
        case .connecting: return [Span("◷ connecting", .warn)]
        case .lost: return [Span("✕ no answer", .bad)]
        case .refused: return [Span("✕ login refused", .bad)]
        case .connected:
            guard let heard = clusterHeardAt else { return [Span("◷ connecting", .warn)] }
            if world.lag.isCatchingUp(at: now) { return [Span("◷ catching up", .warn)] }
            let age = now.since(heard).milliseconds
            if age > 3 * max(1_000, cluster.periodMilliseconds) {
                return [Span("◷ \(Format.age(milliseconds: age)) old", .warn)]
            }
            if let streamTrouble { return [Span("▲ \(streamTrouble)", .warn)] }
            return size.columns < ScreenLayout.full.columns ? [Span("◷", .ok)] : [Span("◷ ", .ok), Span("live", .dim)]
        }
    }

    /// The stream of changes that has stopped, in two words for the footer. nil: all of them are live.
    private var streamTrouble: String? {
        let keys = screens[KeysScreen.self], watch = screens[WatchScreen.self]
        if keys.isOld, screen == .keys { return "may be old" }
        // A slowed election interrupts every watch for many seconds. That matters only where their data are shown.
        // After it, the watches need a moment to connect again.
        let time = elections.time
        let wasSlowed = time.wasSlowed(from: now.earlier(by: .seconds(5)), to: now)
        let isSlowed = time.now.mode != .normal || wasSlowed
        let isExpected: Bool = isSlowed && screen != .keys && screen != .watch
        if case .stopped? = keys.following, !isExpected { return "keys have stopped" }
        if keys.isPartlyWatched, screen == .keys { return "partly live" }
        let stopped = isExpected ? 0 : watch.sessions.count { $0.isInterrupted && $0.id != watch.previewID }
        if stopped > 0 { return stopped == 1 ? "a watch has stopped" : "\(stopped) watches have stopped" }
        return lacksLeader && (screen == .keys || screen == .watch) ? "no leader" : nil
    }
}
