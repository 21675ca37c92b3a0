import Base
import QuarterdeckFailoverScreens
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Any action by name, orders with a key, and phrases for faults.
struct Palette: Overlay {
    var field = TextField(holdsKey: true)
    /// The offers for the text, by their titles.
    private var list = ListPanel<String>()

    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        guard key.code != .escape else { return false }
        let items = model.paletteItems(field.text), chosen = list.choose(in: items.map(\.title))
        switch (key.code, key.modifiers) {
        case (.character("n"), .control): list.cursor.move(.down)
        case (.character("p"), .control): list.cursor.move(.up)
        case (.down, _), (.up, _), (.pageDown, _), (.pageUp, _): list.cursor.move(KeyPress(key.code))
        case (.enter, _):
            guard !items.isEmpty else { return false }
            guard chosen != nil else { return true }
            let item = items[list.selection]
            if item.isUnreadable { return true }
            // It needs an argument, so the text is completed first.
            guard item.completion.hasSuffix(" ") else {
                model.run(item)
                return false
            }
            field = TextField(item.completion, holdsKey: true)
            list = ListPanel()
        case (.tab, _):
            guard chosen != nil else { return true }
            field = TextField(items[list.selection].completion, holdsKey: true)
            list.show(model.paletteItems(field.text).map(\.title))
        default:
            guard field.handle(key) else { return true }
            // The best match is selected, and stays selected while the offers change.
            list = ListPanel()
            list.show(model.paletteItems(field.text).map(\.title))
        }
        return true
    }

    mutating func paste(_ text: String) {
        field.insert(text)
        list = ListPanel()
    }

    func typedPath(separator: UInt8?) -> String? {
        guard let text = field.textToComplete else { return nil }
        if let separator, text.utf8.first == separator { return text }
        return ["go ", "watch ", "put "].first(where: text.hasPrefix).map { String(text.dropFirst($0.count)) }
    }

    /// The list as it is drawn.
    fileprivate func cursor(in items: [PaletteItem]) -> ListCursor {
        var list = list
        list.show(items.map(\.title))
        return list.cursor
    }

    func draw(_ canvas: inout Canvas, _ model: Model) { model.drawPalette(self, &canvas) }
}

extension Model {
    mutating func run(_ item: PaletteItem) {
        paletteHistory.removeAll { $0 == item.title }
        paletteHistory.append(item.title)
        if paletteHistory.count > 50 { paletteHistory.removeFirst() }
        if let obstacle = item.obstacle, !item.explainsItself { return say(obstacle, .warn) }
        guard let run = item.run else { return say("something is missing", .warn) }
        run(&self)
    }

    /// Everything the palette offers for what is typed, best first.
    func paletteItems(_ text: String) -> [PaletteItem] {
        let words = text.split(separator: " ", maxSplits: 1, omittingEmptySubsequences: true).map(String.init)
        // Blanks in between belong to neither word.
        let argument = words.count > 1 ? String(words[1].drop { $0 == " " }) : ""
        // A path is a place to go to or to watch.
        if let first = text.utf8.first, first == screens[KeysScreen.self].separator { return [goItem(text), watchItem(text)] }
        if !argument.isEmpty {
            switch words.first {
            case "go": return [goItem(argument)]
            case "watch": return [watchItem(argument)]
            case "put": return [putItem(argument)]
            default: break
            }
        }
        let phrases = phraseItems(text)
        if !phrases.isEmpty { return phrases }
        let items = nodeItems + faultItems + [loadItem] + catalogueItems + settingItems + orderItems + clusterItems + lessonItems + electionItems

        // Best match first; of equal ones the recently used, then the order of the table.
        let scored = items.enumerated().compactMap { index, item -> (score: Int, index: Int)? in
            let recent = paletteHistory.lastIndex(of: item.title).map { $0 + 1 } ?? 0
            // Enter changes nothing before anything is typed: actions on the cluster are last.
            if words.isEmpty { return (recent * 1_000 - (item.obstacle == nil ? 0 : 500) + (item.changes ? -1_000_000 : item.rank), index) }
            let byTitle = Fuzzy.score(text, item.title)
            let byDetail = Fuzzy.score(text, item.detail).map { $0 / 4 - 20 }
            guard let best = [byTitle, byDetail].compactMap({ $0 }).max() else { return nil }
            return (best * 4 + recent - (item.obstacle == nil ? 0 : 12), index)
        }
        return scored.sorted { $0.score != $1.score ? $0.score > $1.score : $0.index < $1.index }.map { items[$0.index] }
    }

    private var nodeItems: [PaletteItem] {
        cluster.members.enumerated().flatMap { index, member in
            let verbs: [(Verb, String, String)] = [(.kill, "kill", "K"), (.restart, "restart", "R"), (.pause, "pause", "P"), (.isolate, "isolate", "X"), (.lead, "lead", "L")]
            return verbs.filter { cluster.kind == .playground || $0.0 == .lead }.map { verb, word, key in
                let detail = world.leader?.id == member.id ? "leads now" : condition(of: member) == .down ? "down" : "node at \(member.endpoint)"
                return PaletteItem(
                    title: "\(word) \(member.name)", detail: detail, key: key, completion: "\(word) \(member.name)", obstacle: readOnlyReason ?? nodeObstacle(to: verb, member), changes: true
                ) { model in
                    model.console.member = index
                    if model.enter(.overview) { model.performOnNode(verb) }
                }
            }
        }
    }

    private var loadItem: PaletteItem {
        PaletteItem(title: "load", detail: workload.isOn ? "change the workload that runs" : "set the workload up and start it", completion: "load", changes: true) {
            $0.overlay = Form(WorkloadForm($0.workload.settings, isOn: $0.workload.isOn))
        }
    }

    private static let paletteEntries: [CatalogueEntry] = {
        var seen: Set<String> = []
        return Catalogue.entries.filter { entry in
            let isView = if case .view = entry.verb { true } else { false }
            return (isView || entry.section != .move && entry.context != .editor) && entry.verb != .palette && entry.verb != .goBack && seen.insert(entry.name).inserted
        }
    }()

    private var catalogueItems: [PaletteItem] {
        var screens = ScreenObstacles()
        return Model.paletteEntries.map { entry in
            let isView = if case .view = entry.verb { true } else { false }
            return PaletteItem(
                title: entry.name, detail: entry.help, key: entry.keys.first?.label(glyphs) ?? "", completion: entry.name, obstacle: obstacle(to: entry, &screens),
                changes: entry.changes, rank: isView ? 100 : 0, explainsItself: true
            ) { model in
                // An action of this screen needs no change of view.
                if let here = Catalogue.entries(in: model.contexts).first(where: { $0.name == entry.name }) { return model.perform(here) }
                if let screen = entry.context.screen, !model.enter(screen) { return }
                if let panel = entry.context.panels.first { model.panel = panel }
                model.perform(entry)
            }
        }
    }

    private var settingItems: [PaletteItem] {
        let themes = themeNames.map { name in
            PaletteItem(title: "theme \(name)", detail: name == theme.name ? "in use" : "colours", completion: "theme \(name)") { $0.ask(.useTheme(name)) }
        }
        let separators = ["/", ".", ":"].map { label in
            let separator = label.utf8.first
            let isUsed = screens[KeysScreen.self].separator == separator
            return PaletteItem(title: "separator \(label)", detail: isUsed ? "in use" : "build the tree on it", completion: "separator \(label)") { model in
                model.enter(.keys)
                KeysScreen.act(in: &model) { $0.use(separator: separator) }
            }
        }
        return themes + separators
    }

    /// Orders that take a key.
    private var orderItems: [PaletteItem] {
        [
            PaletteItem(title: "go KEY", detail: "show a key or directory in Keys", completion: "go ", obstacle: "type a key after go", rank: 700),
            PaletteItem(title: "watch PREFIX", detail: "live stream", completion: "watch ", obstacle: "type a prefix after watch", rank: 700),
            PaletteItem(title: "put KEY", detail: "write a new key", key: "A", completion: "put ", obstacle: "type a key after put", rank: 700),
        ]
    }

    private func order(_ verb: String, _ text: String, _ detail: String, _ read: () throws(KeyNotation.Problem) -> @Sendable (inout Model) -> Void) -> PaletteItem {
        var item = PaletteItem(title: "\(verb) \(text)", detail: detail, completion: "\(verb) \(text)", rank: 700)
        do throws(KeyNotation.Problem) { item.run = try read() } catch {
            item.obstacle = error.description
            item.isUnreadable = true
        }
        return item
    }

    private func goItem(_ text: String) -> PaletteItem {
        order("go", text, "show this key or directory in Keys") { () throws(KeyNotation.Problem) in
            let key = try Key(typed: text)
            return { model in
                model.enter(.keys)
                KeysScreen.act(in: &model) { $0.show(key) }
            }
        }
    }

    private func watchItem(_ text: String) -> PaletteItem {
        let title = "watch \(text)"
        var item = PaletteItem(title: title, detail: "live stream of these keys", completion: title, rank: 700)
        do {
            let spec = try WatchSpec(text, in: self)
            item.run = { spec.open(in: &$0) }
        } catch {
            (item.obstacle, item.isUnreadable) = (error.reason, true)
        }
        return item
    }

    private func putItem(_ text: String) -> PaletteItem {
        var item = order("put", text, "write a new key in the editor") { () throws(KeyNotation.Problem) in
            let key = try Key(typed: text)
            return { model in
                model.enter(.keys)
                if model.mode == .readOnly { return model.say("read-only: nothing can be written", .warn) }
                KeysScreen.act(in: &model) { $0.openEditor(EditorState(key: key, base: nil)) }
            }
        }
        if mode == .readOnly, item.run != nil {
            item.obstacle = "read-only"
            item.explainsItself = true
        }
        return item
    }

    fileprivate func drawPalette(_ state: Palette, _ canvas: inout Canvas) {
        let items = paletteItems(state.field.text)
        let rows = min(max(size.rows - 8, 8), 22)
        let inside = overlayBox(&canvas, columns: min(110, max(66, size.columns - 8)), rows: rows, title: "Command", right: [Span("↑↓ ↵ · Tab completes · Esc", .dim)], dims: false)
        guard inside.rows > 4 else { return }
        canvas.put([Span(": ", .key, .bold)], inside.column + 1, inside.row, width: 2)
        canvas.field(state.field, inside.column + 3, inside.row, width: inside.columns - 4, Style.ink(.text).on(.overlay))
        for column in inside.column + 1..<inside.endColumn - 1 { canvas.glyph("─", column, inside.row + 1, Style.ink(.border).on(.overlay)) }
        // Titles have priority. A detail that has no room beside the chosen one is shown below the list.
        let longest = items.map(\.title.cellWidth).max() ?? 0
        let titleWidth = min(longest, isSmall ? inside.columns - 10 : inside.columns * 2 / 5), detailWidth = inside.columns - titleWidth - 12
        let cursor = state.cursor(in: items), chosen = items.indices.contains(cursor.selection) ? items[cursor.selection] : nil
        var foot = [[Span("go KEY", .dim), Span(" shows it  ", .faint), Span("watch PREFIX", .dim), Span(" streams it  ", .faint), Span("put KEY", .dim), Span(" writes one", .faint)]]
        if let chosen, let text = chosen.obstacle ?? (chosen.detail.cellWidth > detailWidth ? chosen.detail : nil) {
            foot = [Span(text, chosen.obstacle == nil ? .dim : .warn)].wrapped(inside.columns - 5)
        }
        foot = Array(foot.prefix(2))
        let list = Rect(column: inside.column, row: inside.row + 2, columns: inside.columns, rows: inside.rows - 3 - foot.count)
        if items.isEmpty { canvas.put([Span("no command matches", .faint)], list.column + 3, list.row, width: list.columns - 4) }
        func isOff(_ item: PaletteItem) -> Bool { item.obstacle != nil && !item.completion.hasSuffix(" ") }
        let columns: [Column<PaletteItem>] = [
            Column("", titleWidth, rank: 0, isFlexible: detailWidth < 12) { .text($0.title, isOff($0) ? .faint : .text) },
            Column("", 12, rank: 2, isFlexible: true) { .text($0.detail, isOff($0) ? .faint : .dim) },
            Column("", 5, .right, rank: 1) { .text($0.key, isOff($0) ? .faint : .key) },
        ]
        canvas.list(Table(items, columns), cursor, list, .overlay)
        for (index, line) in foot.enumerated() { canvas.put(line, inside.column + 3, inside.endRow - foot.count + index, width: inside.columns - 5) }
    }
}
