import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension LogScreen {
    /// The first row has the filters.
    func listPart(of panel: Panel, _ inside: Rect) -> Rect {
        var lines = inside
        _ = lines.takeTop(1)
        return lines
    }

    /// Below a frozen log is the whole text of the selected line.
    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        var list = body
        if state.lines.isHeld, body.rows >= 13 { _ = list.takeBottom(5) }
        return [(.log, list)]
    }

    /// The state of the cluster, and below it the newest error of any log.
    var sentence: Sentence {
        var sentence = clusterSentence
        guard sentence.next == nil, state.lines.count > 0 else { return sentence }
        let text = state.lastError.map { "Last error \(Format.age(now.since($0.at))) ago, \(logName($0.origin)): \(Format.oneLine($0.text))" }
        sentence.next = Sentence.Line(tone: .neutral, texts: [text ?? "No error in \(Format.plural(Int64(state.lines.count), "line"))."])
        return sentence
    }

    func draw(_ canvas: inout Canvas, _ body: Rect) {
        let lines = state.lines, shown = lines.passingCount
        var facts: [Span] = []
        if shown < lines.count { facts = [Span("\(Format.count(shown)) of ", .dim)] }
        facts.append(Span(Format.plural(Int64(lines.count), "line"), .dim))
        if lines.appended > lines.count { facts.append(Span(" · the newest of \(Format.count(lines.appended))", .faint)) }
        var keys = [Span("h l", .key, .bold), Span(" node", .dim)]
        if lines.isHeld {
            keys = [
                Span("‖ frozen", .accent, .bold),
                Span(
                    lines.newer > 0
                        ? " · \(lines.cursor.isReversed ? "▲" : "▼") \(Format.count(lines.newer)) newer · " : " · ",
                    .dim), Span("space", .key, .bold), Span(" follows", .dim),
            ]
        }
        var hint: [Span] = []
        if lines.cursor.isFiltered {
            hint = [Span(state.filter.showsAll ? "matches highlighted · " : "matches only · ", .faint), Span("m", .key, .bold), Span(" changes that · ", .faint), Span("n N", .key, .bold), Span(" older, newer", .faint)]
        }
        var rest = body
        let list = rest.takeTop(places(body)[0].rect.rows)
        var inside = drawList(
            &canvas, list, .log, title: [Span("Log", .title, .bold)], right: facts, keys: keys, hint: hint,
            table(lines.rows, body.content.columns))
        let chips = inside.takeTop(1)
        drawMarks(&canvas, inside)
        drawLogChips(&canvas, chips)
        drawLogDetail(&canvas, rest)
    }

    /// Warnings and errors have a mark in the margin.
    private func drawMarks(_ canvas: inout Canvas, _ area: Rect) {
        let lines = state.lines, first = lines.cursor.first(of: area.rows)
        for (index, line) in lines.rows.dropFirst(first).prefix(area.rows).enumerated() where line.level >= .warning {
            // The selected line has its arrow there, and the mark behind it.
            let isSelected = lines.isHeld && first + index == lines.cursor.selection, style = Style.ink(line.level >= .error ? .bad : .warn, .bold)
            canvas.text(line.level >= .error ? "✕" : "!", area.column - (isSelected ? 1 : Rect.marginColumns), area.row + lines.cursor.line(index, of: area.rows), isSelected ? style.on(.select) : style)
        }
    }

    // MARK: Filters

    /// `all n1 n2 n3 console`, each with its place.
    private func logChips(_ rect: Rect) -> [(origin: LogOrigin?, text: String, rect: Rect)] {
        // The bracket of the first one is in the margin.
        var x = rect.column - 1
        let choices: [LogOrigin?] = [nil] + origins.map { $0 }
        return choices.map { origin in
            let text = origin.map(logName) ?? "all"
            let width = text.cellWidth + 2
            defer { x += width }
            return (origin, text, Rect(column: x, row: rect.row, columns: width, rows: 1))
        }
    }

    private func drawLogChips(_ canvas: inout Canvas, _ rect: Rect) {
        let level = [Span(rect.columns >= 60 ? "level ≥ " : "≥ ", .faint), Span(state.filter.level.label, Self.slot(of: state.filter.level), .bold), Span("  "), Span("v", .key, .bold)]
            .with(.key("v"))
        let end = rect.endColumn - level.cellWidth - 1
        canvas.within(Rect(column: rect.column - 1, row: rect.row, columns: max(0, end - rect.column + 1), rows: 1)) { canvas in
            for chip in logChips(rect) where chip.rect.endColumn <= end + 1 {
                canvas.button(chip.rect, Self.button { [origin = chip.origin] in $0.state.filter.origin = origin })
                if chip.origin == state.filter.origin {
                    canvas.text("[\(chip.text)]", chip.rect.column, rect.row, .ink(.accent, .bold))
                } else {
                    canvas.text(chip.text, chip.rect.column + 1, rect.row, .ink(chip.origin.map { logSlot($0) } ?? .dim))
                }
            }
            if cluster.kind == .attached, state.sources.isEmpty, let last = logChips(rect).last {
                let text = rect.columns >= 110 ? " reads a node's log: from a file, journald or a command" : " reads a node's log"
                canvas.spans([Span("a", .key, .bold), Span(text, .dim)], last.rect.endColumn + 2, rect.row, width: rect.endColumn - level.cellWidth - 3 - last.rect.endColumn)
            }
        }
        canvas.spans(level, rect.endColumn - level.cellWidth, rect.row)
    }

    static func slot(of level: LogLine.Level) -> Slot {
        switch level {
        case .debug: .faint
        case .info: .dim
        case .warning: .warn
        case .error, .critical: .bad
        }
    }

    /// A colour for each node, the same in every line.
    private func logSlot(_ origin: LogOrigin) -> Slot {
        let slots: [Slot] = [.series1, .follower, .series2, .learner, .leader, .jsonKey, .jsonString]
        let index: Int? =
            switch origin {
            case .console: nil
            case .node(let id): cluster.members.firstIndex { $0.id == id }
            case .source(let name):
                // A playground's nodes have lines, and colours, of their own.
                cluster.members.firstIndex { $0.name == name } ?? state.sources.firstIndex(of: name).map { $0 + (cluster.kind == .attached ? 0 : cluster.members.count) }
            }
        return index.map { slots[$0 % slots.count] } ?? .dim
    }

    // MARK: Lines

    private func table<Lines: RandomAccessCollection<LogLine>>(_ lines: Lines, _ room: Int) -> Table<Lines> {
        // In a narrow window the marks in the margin stand for the levels, unless there are debug lines among the others.
        let isWide = room >= 100, hasLevels = isWide || state.filter.level == .debug, zone = timeZone
        var columns: [Column<LogLine>] = [
            Column("", 12, rank: 3) { .text(Format.stamp($0.at, zone: zone), .faint) },
            Column("", min(12, max(2, origins.map { logName($0).cellWidth }.max() ?? 2)), rank: 1) { .text(logName($0.origin), logSlot($0.origin)) },
            Column("", 5, rank: 0, isFlexible: true) { line in
                let text = Format.oneLine(line.text)
                let slot: Slot = line.level >= .error ? .bad : line.level == .debug ? .dim : .text
                return .spans(Span.highlighted(text, state.filter.words.match(in: text), slot))
            },
        ]
        if hasLevels { columns.insert(Column("", 5, rank: 2) { .text($0.level.label, Self.slot(of: $0.level)) }, at: 2) }
        if isWide { columns.insert(Column("", 9, rank: 4) { .text($0.part, .dim) }, at: 3) }
        let isQuiet = cluster.kind == .attached && state.sources.isEmpty
        let empty = state.lines.count > 0 ? "no line passes the filters" : isQuiet ? "nothing in this console's journal yet, and no node's log is read" : "no line yet"
        return Table(lines, columns, empty: [[Span(empty, .faint)]])
    }

    private func drawLogDetail(_ canvas: inout Canvas, _ place: Rect) {
        let rect = canvas.panel(place, title: [Span("Selected line", .title, .bold)])
        guard !rect.isEmpty, let line = state.lines.selected else { return }
        let lines = Format.wrapped(line.text, rect.columns)
        for (index, text) in lines.prefix(rect.rows).enumerated() {
            canvas.text(index == rect.rows - 1 && lines.count > rect.rows ? text + " …" : text, rect.column, rect.row + index, width: rect.columns, .ink(.text))
        }
    }
}
