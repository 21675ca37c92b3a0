import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Explains the keys of the screen, and the words on it. A search finds those of other screens, too.
struct HelpPage: Overlay {
    enum Part: Hashable, Sendable { case keys, words }

    /// The words on the screen when the page was opened.
    let words: [Glossary.Place]
    /// The overlay below the page. nil: a screen.
    let behind: (any Overlay)?
    var part = Part.keys
    /// The place in the lines that can be chosen. Its filter is the text of the search.
    var cursor = ListCursor()
    /// The chosen line fills the page, with its full text.
    var isOpen = false
    var isPage: Bool { !cursor.isFiltering }

    init(over model: Model, behind: (any Overlay)? = nil) {
        let places = Glossary.places(in: drawing(of: model), on: model.screen), lesson = model.lessonPlace
        // The words of a lesson come first.
        let taught = places.filter { lesson.contains(Position(column: $0.columns.lowerBound, row: $0.row)) }
        words = Glossary.firsts(of: taught + places)
        if model.world.lesson?.isLesson == true, behind == nil { part = .words }
        self.behind = behind
    }

    /// The word at a place of the screen. nil: there is no explained word.
    init?(at position: Position, of model: Model) {
        let places = Glossary.places(in: drawing(of: model), on: model.screen)
        guard let hit = places.first(where: { $0.row == position.row && $0.columns.contains(position.column) }) else { return nil }
        words = Glossary.firsts(of: places)
        behind = nil
        part = .words
        cursor.resize(to: words.count, selecting: words.firstIndex { $0.word == hit.word })
        isOpen = true
    }

    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        if cursor.type(key) {
            if key.code == .enter { isOpen = cursor.isFiltered } else { cursor.select(0) }
            return true
        }
        cursor.resize(to: model.lines(of: self).count { $0.isChoice })
        switch key.code {
        case .escape, .character("q"), .character("?"):
            if isOpen {
                isOpen = false
            } else if cursor.isFiltered {
                cursor = ListCursor()
            } else {
                model.overlay = behind
                return false
            }
        case .enter: isOpen.toggle()
        case .tab, .backTab:
            part = part == .keys ? .words : .keys
            (cursor, isOpen) = (ListCursor(), false)
        case .character("/"):
            cursor.startFilter()
            isOpen = false
        case .character(" "): move(.pageDown, in: model)
        default: if let verb = CatalogueEntry.shared.entry(for: key, in: [.everywhere])?.verb { move(verb, in: model) }
        }
        return true
    }

    /// The page scrolls only when the chosen line has passed its middle. So page keys count from there.
    private mutating func move(_ verb: Verb, in model: Model) {
        let page = max(2, model.size.rows - 6) * (model.size.columns >= 100 ? 2 : 1) * 3 / 4
        switch verb {
        case .pageDown, .halfDown:
            cursor.select(max(cursor.selection, page * 2 / 3) + (verb == .pageDown ? page : page / 2))
        case .pageUp, .halfUp:
            cursor.select(min(cursor.selection, cursor.count - page * 2 / 3) - (verb == .pageUp ? page : page / 2))
        default: cursor.move(verb)
        }
    }

    mutating func paste(_ text: String) { if cursor.isFiltering { cursor.paste(text) } }

    func draw(_ canvas: inout Canvas, _ model: Model) { if isOpen { model.drawHelpLine(self, &canvas) } else { model.drawHelp(self, &canvas) } }
}

extension Model {
    struct HelpLine: Hashable {
        /// A key, or a word as the screen has it.
        var key: String
        var text: String
        var isTitle = false
        var obstacle = false
        /// For the page that has this line alone.
        var heading = ""
        var paragraphs: [String] = []

        var isChoice: Bool { !heading.isEmpty }
        static let blank = HelpLine(key: "", text: "")
        static func title(_ text: String) -> HelpLine { HelpLine(key: "", text: text, isTitle: true) }
    }

    fileprivate func lines(of page: HelpPage) -> [HelpLine] {
        let text = page.cursor.filter.text
        guard text.isEmpty else {
            let (named, mentioned) = Glossary.search(text)
            let keys = helpLines(filter: text)
            let parts = [section("WORDS", named.map { helpLine($0, as: $0.name) }), keys, section("ALSO MENTIONED IN", mentioned.map { helpLine($0, as: $0.name) })]
            return Array(parts.filter { !$0.isEmpty }.joined(separator: [HelpLine.blank]))
        }
        return page.part == .keys ? helpLines(filter: "") : page.words.map { helpLine($0.word, as: $0.label) }
    }

    private func section(_ title: String, _ lines: [HelpLine]) -> [HelpLine] { lines.isEmpty ? [] : [.title(title)] + lines }

    private func helpLine(_ word: GlossaryWord, as label: String) -> HelpLine {
        // An abbreviation is spelled out.
        let isSame = label.lowercased() == word.name.lowercased() || !word.name.contains(where: \.isLowercase)
        return HelpLine(key: label, text: isSame ? word.gist : "\(word.name): \(word.gist)", heading: isSame ? label : "\(label) · \(word.name)", paragraphs: [word.text])
    }

    /// All actions of the screen, by section, narrowed by a text.
    func helpLines(filter: String) -> [HelpLine] {
        guard !filter.isEmpty else {
            return moreViews + keyLines { _ in true } + [HelpLine.blank] + section("GLYPHS", Model.glyphLines)
        }
        let wanted = filter.lowercased()
        let found = keyLines { $0.lowercased().contains(wanted) }
        // A fuzzy match is better than none.
        return found.isEmpty && Glossary.search(filter).named.isEmpty ? keyLines { Fuzzy.score(filter, $0) != nil } : found
    }

    /// The views that the tab `? more` stands for.
    private var moreViews: [HelpLine] {
        guard let hidden = tabBar?.hidden, !hidden.isEmpty else { return [] }
        let lines = hidden.map { HelpLine(key: $0.keyLabel, text: $0.title, heading: $0.keyLabel, paragraphs: [$0.title]) }
        return section("MORE VIEWS", lines) + [.blank]
    }

    private func keyLines(_ isWanted: (String) -> Bool) -> [HelpLine] {
        // A key has only the meaning of this screen.
        var taken: Set<KeyPress> = []
        let entries = Catalogue.entries(in: contexts).compactMap { entry -> (entry: CatalogueEntry, keys: String)? in
            let free = entry.keys.filter { taken.insert($0).inserted }
            return free.isEmpty ? nil : (entry, free.map { $0.label(glyphs) }.joined(separator: " "))
        }
        var lines: [HelpLine] = []
        for part in HelpSection.allCases {
            var own = part == .move ? Model.movement(glyphs) : entries.filter { $0.entry.section == part }.map { helpLine($0.entry, keys: $0.keys) }
            own.removeAll { !isWanted("\($0.key) \($0.heading) \($0.text)") }
            if own.isEmpty { continue }
            if !lines.isEmpty { lines.append(.blank) }
            lines += section(part == .cluster && mode == .readOnly ? "CAPITALS ARE OFF: READ-ONLY" : part.rawValue, own)
        }
        return lines
    }

    private func helpLine(_ entry: CatalogueEntry, keys: String) -> HelpLine {
        var paragraphs = [entry.help]
        if let reason = obstacle(to: entry) { paragraphs.append("Not now: \(reason)") }
        return HelpLine(key: keys, text: entry.help, obstacle: entry.changes && mode == .readOnly, heading: "\(keys) · \(entry.name)", paragraphs: paragraphs)
    }

    private static let glyphLines: [HelpLine] = [
        ("♛", "leader"), ("●", "follower"), ("◌", "pre-vote"), ("╌", "candidate"), ("○", "learner"), ("‖", "paused"), ("≠", "cut off"), ("✕", "down"),
        ("▲", "faults on it"), ("Δ", "changed"), ("◷", "leased"),
    ].map { glyph, text in
        let word = Glossary.words.first { $0.labels.contains(glyph) || $0.labels.contains(text) }
        return HelpLine(key: glyph, text: text, heading: "\(glyph) · \(text)", paragraphs: word.map { [$0.text] } ?? ["Faults act on this node, as many as the number says."])
    }

    /// Opposite movements share a line.
    private static func movement(_ glyphs: GlyphSet) -> [HelpLine] {
        let pairs: [(Verb, Verb?, String)] = [
            (.down, .up, "row down, up (and arrows, Home, End)"), (.left, .right, "close or left, open or right"), (.top, .bottom, "first, last row"),
            (.halfDown, .halfUp, "half a page"), (.pageDown, .pageUp, "a page"), (.nextPanel, .previousPanel, "next panel, the one before"),
            (.lastView, nil, "the view before"), (.back, nil, "one step back"),
        ]
        let moves = pairs.map { first, second, text -> (String, String) in
            let verbs = [first, second].compactMap { $0 }
            let keys = Catalogue.entries.filter { verbs.contains($0.verb) }.map { $0.keys[0].label(glyphs) }
            return (keys.joined(separator: " "), text)
        }
        let views = [
            ("1…0", "the views"), ("#", "the programs that use the cluster"), ("@", "the clusters that have a name"),
            ("%", "the objects of Kubernetes, by size"), ("!", "recorded incidents, and space"),
        ]
        return (moves + views).map {
            HelpLine(key: $0.0, text: $0.1, heading: $0.0, paragraphs: [$0.1])
        }
    }

    /// A line of the page in as many rows as it takes: nothing is cut.
    private struct HelpRow {
        var line: HelpLine
        var key: String
        var text: String
        var isChosen: Bool
    }

    private func helpRows(_ page: HelpPage, keyWidth: Int, width: Int) -> [HelpRow] {
        var choice = -1
        return lines(of: page).flatMap { line -> [HelpRow] in
            if line.isChoice { choice += 1 }
            let isChosen = line.isChoice && choice == page.cursor.selection
            if line.isTitle || line.text.isEmpty { return [HelpRow(line: line, key: "", text: line.text, isChosen: false)] }
            let keys = Format.wrapped(line.key, keyWidth), texts = Format.wrapped(line.text, width - keyWidth - 1)
            return (0..<max(keys.count, texts.count)).map { row in
                HelpRow(line: line, key: row < keys.count ? keys[row] : "", text: row < texts.count ? texts[row] : "", isChosen: isChosen)
            }
        }
    }

    fileprivate func drawHelp(_ page: HelpPage, _ canvas: inout Canvas) {
        let isWide = size.columns >= 100
        let columns = isWide ? 116 : 74
        let width = overlayColumns(columns) / (isWide ? 2 : 1) - 3
        // Keys are short, words are not.
        let keyWidth = page.part == .keys && !page.cursor.isFiltered ? 11 : 14
        let rows = helpRows(page, keyWidth: keyWidth, width: width)
        let name = contexts.contains(.editor) ? "Editor" : screen.title
        let other = page.part == .keys ? isSmall ? "Tab words" : "Tab words of this screen" : isSmall ? "Tab keys" : "Tab keys · ↵ in full"
        let hints = other + (isSmall ? " · / · Esc" : " · / search · Esc")
        let wanted = isWide ? (rows.count + 1) / 2 + 6 : rows.count + 3
        let inside = overlayBox(&canvas, columns: columns, rows: max(8, wanted), title: "Help · \(name)", right: [Span(hints, .dim)])
        guard inside.rows > 2 else { return }
        var area = inside
        if page.cursor.showsFilter {
            let top = area.takeTop(1)
            canvas.put([Span("/ ", .key, .bold)], top.column + 1, top.row, width: top.columns)
            canvas.field(page.cursor.filter, top.column + 3, top.row, width: top.columns - 4, Style.ink(.text).on(.overlay))
            if !page.cursor.isFiltering { canvas.grid.cursor = nil }
        }
        if rows.isEmpty { return canvas.put([Span("no key or word matches", .faint)], area.column + 2, area.row, width: area.columns - 3) }
        let capacity = area.rows * (isWide ? 2 : 1)
        let chosen = rows.firstIndex(where: \.isChosen) ?? 0
        var first = max(0, min(chosen - capacity / 2, rows.count - capacity))
        // The chosen line does not continue in the other column.
        let end = rows.lastIndex(where: \.isChosen) ?? chosen
        if isWide, rows.count > capacity, chosen < first + area.rows { first = max(first, end + 1 - area.rows) }
        let shown = rows[first..<min(rows.count, first + capacity)]
        let turn = isWide ? secondColumn(of: shown, height: area.rows, isAll: shown.count == rows.count) : rows.count
        for (index, row) in zip(shown.indices, shown) {
            let isSecond = index >= turn
            let x = area.column + 2 + (isSecond ? width + 3 : 0), y = area.row + index - (isSecond ? turn : first)
            guard y < area.endRow else { continue }
            if row.line.isTitle {
                canvas.put([Span(row.text, .accent, .bold)], x, y, width: width)
                continue
            }
            canvas.put([Span(row.key, row.line.obstacle ? .faint : .key, .bold)], x, y, width: keyWidth)
            canvas.put([Span(row.text, row.line.obstacle ? .faint : .text)], x + keyWidth + 1, y, width: width - keyWidth - 1)
            if row.isChosen { canvas.background(Rect(column: x - 1, row: y, columns: width + 1, rows: 1), .select) }
        }
        let below = rows.count - first - shown.count
        if below > 0 { canvas.textRight("▼ \(below) more ", endingAt: inside.endColumn - 1, inside.endRow, Style.ink(.dim).on(.overlay)) }
    }

    /// The row that the second column begins with: a title or the first row of a line, where that leaves room for all.
    private func secondColumn(of rows: ArraySlice<HelpRow>, height: Int, isAll: Bool) -> Int {
        let full = rows.startIndex + height
        guard isAll else { return full }
        let half = rows.startIndex + (rows.count + 1) / 2
        let places = rows.indices.filter { $0 >= half && $0 <= full && rows.endIndex - $0 <= height }
        return places.first { rows[$0].line.isTitle } ?? places.first { !rows[$0].key.isEmpty } ?? (rows.count <= height ? rows.endIndex : half)
    }

    fileprivate func drawHelpLine(_ page: HelpPage, _ canvas: inout Canvas) {
        let choices = lines(of: page).filter(\.isChoice)
        guard choices.indices.contains(page.cursor.selection) else { return drawHelp(page, &canvas) }
        let line = choices[page.cursor.selection], width = overlayColumns(74) - 4
        var rows: [(text: String, slot: Slot)] = []
        for (index, paragraph) in line.paragraphs.enumerated() {
            if index > 0 { rows.append(("", .text)) }
            rows += Format.wrapped(paragraph, width).map { ($0, index == 0 ? .text : .dim) }
        }
        let inside = overlayBox(&canvas, columns: 74, rows: rows.count + 4, title: line.heading, right: [Span("↑↓ next · Esc", .dim)])
        // The blank above it goes first.
        let top = inside.row + (rows.count < inside.rows ? 1 : 0)
        for (index, row) in rows.enumerated() where top + index < inside.endRow { canvas.put([Span(row.text, row.slot)], inside.column + 2, top + index, width: width) }
    }
}
