import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Draws the page of a lesson or scenario: as a panel beside the views, or else as a sheet over their end that folds to one line.
extension Model {
    /// A row of the page, with a mark in the margin.
    private struct Row {
        var mark: Span?
        var spans: [Span] = []
    }

    /// The place of the whole page. Empty while it is folded.
    var lessonPlace: Rect {
        guard let page = world.lesson else { return .empty }
        if world.lessonColumns > 0 { return Rect(column: size.columns, row: 2, columns: world.lessonColumns, rows: size.rows - 3) }
        guard !console.sheet.isFolded else { return .empty }
        // The sentence about the cluster stays in sight.
        var window = ScreenLayout(size).window
        return window.takeBottom(rows(of: page, in: window, limit: .max).count + footer(of: page, in: window).count + 1)
    }

    func drawLesson(_ canvas: inout Canvas) {
        guard let page = world.lesson else { return }
        let place = lessonPlace
        guard !place.isEmpty else { return drawLine(of: page, &canvas) }
        canvas.fill(place)
        let title = Format.fitted(page.title, max(8, place.columns - 14))
        let inside = canvas.panel(place, isFocused: true, title: [Span(title, .title, .bold)], right: [Span("\(page.number)/\(page.count)", .dim)])
        let (all, room, footer) = content(of: page, in: place), first = min(console.sheet.scroll, max(0, all.count - room))
        for (index, row) in all.dropFirst(first).prefix(room).enumerated() {
            if let mark = row.mark { canvas.spans([mark], place.column, inside.row + index) }
            canvas.spans(row.spans, inside.column, inside.row + index, width: inside.columns)
        }
        for (index, line) in footer.enumerated() { canvas.spans(line, inside.column, place.endRow - footer.count + index, width: inside.columns) }
        if first + room < all.count { canvas.moreMark(" ▼ ^t more", endingAt: inside.endColumn, inside.row + room - 1, .ink(.key, .bold)) }
        canvas.background(place, .overlay)
        if let cursor = canvas.grid.cursor, place.contains(cursor) { canvas.grid.cursor = nil }
    }

    /// Unfolds the page, or scrolls it. After its end it folds, or begins again.
    mutating func showMoreOfLesson() {
        guard let page = world.lesson, case let place = lessonPlace, !place.isEmpty else { return console.sheet = LessonSheet() }
        let (all, room, _) = content(of: page, in: place)
        if console.sheet.scroll + room < all.count { console.sheet.scroll += max(1, room - 1) } else { console.sheet = LessonSheet(isFolded: world.lessonColumns == 0) }
    }

    private func content(of page: LessonPage, in place: Rect) -> (rows: [Row], room: Int, footer: [[Span]]) {
        let footer = footer(of: page, in: place), room = max(1, place.rows - 1 - footer.count)
        return (rows(of: page, in: place, limit: room), room, footer)
    }

    // MARK: The text

    /// Text between backticks is a key or a command.
    private static func marked(_ text: String, _ slot: Slot, _ attributes: Attributes = []) -> [Span] {
        text.split(separator: "`", omittingEmptySubsequences: false).enumerated().map { index, part in
            index.isMultiple(of: 2) ? Span(String(part), slot, attributes) : Span(String(part), .key, .bold)
        }
    }

    /// Breaks lines at blanks only, so that a comma stays behind its key.
    private static func paragraph(_ spans: [Span], mark: Span? = nil, _ width: Int) -> [Row] {
        var words: [[Span]] = [[]]
        for span in spans {
            for (index, part) in span.text.split(separator: " ", omittingEmptySubsequences: false).enumerated() {
                if index > 0 { words.append([]) }
                words[words.count - 1].append(Span(String(part), span.style))
            }
        }
        var rows = [Row(mark: mark)]
        for piece in words.flatMap({ $0.wrapped(width) }) where piece.cellWidth > 0 {
            let used = rows[rows.count - 1].spans.cellWidth
            if used > 0, used + 1 + piece.cellWidth > width { rows.append(Row(spans: piece)) } else { rows[rows.count - 1].spans += (used > 0 ? [Span(" ")] : []) + piece }
        }
        return rows
    }

    /// - Parameter limit: the oldest output is left out if there are more rows.
    private func rows(of page: LessonPage, in place: Rect, limit: Int) -> [Row] {
        let width = max(8, place.content.columns), gap = world.lessonColumns > 0 ? [Row()] : []
        func paragraph(_ spans: [Span], mark: Span? = nil) -> [Row] { Self.paragraph(spans, mark: mark, width) }
        guard page.status != .preparing else { return gap + paragraph([Span("The cluster is being prepared for this step.", .dim)]) }
        var head: [[Row]] = [], tail: [[Row]] = []
        if let outcome = page.outcome {
            let isRight = outcome.guess == outcome.answer, said = outcome.guess.map { isRight ? "You were right: " : "You said: \($0). The answer is: " } ?? "The answer is: "
            head.append(paragraph([Span(said, .text), Span(outcome.answer + ".", .title, .bold)], mark: isRight ? Span("✓", .ok, .bold) : nil))
        }
        if !page.text.isEmpty { head.append(paragraph(Self.marked(page.text, .text))) }
        if let task = page.task {
            tail.append(
                paragraph(Self.marked(task.text, task.isDone ? .dim : .title, task.isDone ? [] : .bold), mark: task.isDone ? Span("✓", .ok, .bold) : Span("▸", .accent, .bold)))
            if let command = task.command, !task.isDone { tail.append(paragraph([Span("Or in another terminal: ", .faint), Span(command, .dim)])) }
        }
        if let question = page.question {
            let choices = zip(Model.choiceKeys, question.choices).flatMap { key, choice in
                Self.paragraph([Span(choice, .text)], width - 2).enumerated().map { Row(spans: [Span($0 == 0 ? "\(key) " : "  ", .key, .bold)] + $1.spans) }
            }
            tail.append(paragraph(Self.marked(question.text, .title, .bold), mark: Span("?", .accent, .bold)) + choices)
        }
        if let problem = page.problem {
            let text = page.isLesson ? "The lesson expected something else, so its text may not fit (\(problem)). ^r begins this step again." : problem
            tail.append(paragraph([Span(text, .warn)], mark: Span("!", .warn, .bold)))
        }
        var output = page.lines.flatMap { line in
            switch line {
            case .command(let text): paragraph([Span(text, .dim)])
            case .output(let text): paragraph([Span(text, .series1)])
            }
        }
        let room = max(4, limit - (head + tail).reduce(2 * gap.count) { $0 + $1.count + gap.count })
        if page.isLesson, output.count > room { output = [Row(spans: [Span("…", .faint)])] + output.suffix(room - 1) }
        return (head + [output] + tail).filter { !$0.isEmpty }.flatMap { gap + $0 }
    }

    // MARK: Keys

    /// The meaning of ^n now, or the reason why it has none.
    private func nextKey(of page: LessonPage) -> [Span] {
        func key(_ text: String) -> [Span] { [Span("^n", .key, .bold), Span(" " + text, .dim)] }
        switch page.status {
        case .preparing: return [Span("starting…", .dim)]
        case .working(let condition): return [Span(condition ?? "…", .dim)]
        case .task: return key("do it for me")
        case .question: return [Span("a…\(Model.choiceKeys.prefix(page.question?.choices.count ?? 1).last ?? "a")", .key, .bold), Span(" answer  ", .dim)] + key("skip")
        case .held: return key(page.number < page.count ? "next" : page.isLesson ? "finish" : "close")
        }
    }

    private func footer(of page: LessonPage, in place: Rect) -> [[Span]] {
        let keys = (page.isLesson ? [("^g", "back"), ("^r", "repeat")] : []) + [("?", "words")] + (world.lessonColumns > 0 ? [] : [("Esc", "hide")])
        let others = Array(keys.flatMap { [Span("  "), Span($0, .key, .bold), Span(" " + $1, .dim)] }.dropFirst()), next = nextKey(of: page)
        let line = next + [Span("  ")] + others
        return world.lessonColumns == 0 && line.cellWidth <= place.content.columns ? [line] : next.wrapped(place.content.columns).prefix(2) + [others]
    }

    private func drawLine(of page: LessonPage, _ canvas: inout Canvas) {
        let layout = ScreenLayout(size)
        var rest = isSmall ? layout.window : layout.sentence
        let row = rest.takeBottom(1), isDone = page.task?.isDone == true, keys = nextKey(of: page) + [Span("  ^t", .key, .bold), Span(" text", .dim)]
        let mark = page.problem != nil ? Span("!", .warn, .bold) : isDone ? Span("✓", .ok, .bold) : Span(page.question == nil ? "▸" : "?", .accent, .bold)
        let text = isDone ? "Done." : page.task?.text ?? page.question?.text ?? page.text, end = row.endColumn - Rect.marginColumns - keys.cellWidth
        canvas.fill(row)
        canvas.spans([mark, Span(" \(page.number)/\(page.count) ", .dim)] + Self.marked(text, .text), row.column, row.row, width: max(0, end - 2 - row.column))
        canvas.spans(keys, max(row.column, end), row.row, width: row.columns)
        canvas.background(row, .overlay)
    }
}
