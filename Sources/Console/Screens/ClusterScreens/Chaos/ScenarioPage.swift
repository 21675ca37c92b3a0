import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Describes a scenario before it runs.
struct ScenarioPage: Overlay {
    let isPage = true
    var summary: ScenarioSummary
    /// First line that is shown, where not all of them have room.
    var scroll = 0

    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        switch key.code {
        case .escape, .character("q"): return false
        case .character("y"), .enter:
            if let obstacle = ChaosScreen.seen(in: model).scenarioObstacle { model.refuse(obstacle) } else { model.run(scenario: summary.name) }
            return false
        case .down, .character("j"): scroll += 1
        case .up, .character("k"): scroll = max(0, scroll - 1)
        default: break
        }
        return true
    }

    func draw(_ canvas: inout Canvas, _ model: Model) { model.drawScenarioPage(self, &canvas) }
}

extension Model {
    fileprivate func drawScenarioPage(_ page: ScenarioPage, _ canvas: inout Canvas) {
        let summary = page.summary
        let width = min(size.columns - 8, 74)
        let lines = Format.wrapped(summary.description, overlayColumns(width) - 4)
        let inside = overlayBox(&canvas, columns: width, rows: lines.count + 7, title: summary.title, right: [Span(summary.name, .dim)])
        guard inside.rows > 3 else { return }
        func put(_ spans: [Span], _ row: Int) { canvas.put(spans, inside.column + 2, row, width: inside.columns - 4) }
        let room = max(1, inside.rows - 4), first = max(0, min(page.scroll, lines.count - room))
        for (index, line) in lines.dropFirst(first).prefix(room).enumerated() { put([Span(line, .text)], inside.row + 1 + index) }
        if lines.count - first > room {
            canvas.moreMark(
                "▼ \(lines.count - first - room) more ", endingAt: inside.endColumn, inside.row + 1 + room,
                Style.ink(.dim).on(.overlay), key: KeyPress(.down))
        }
        if let reason = ChaosScreen.seen(in: self).scenarioObstacle?.description ?? summary.obstacle {
            put([Span(reason, .warn), Span("    Esc", .key, .bold), Span(" back", .dim)], inside.endRow - 2)
        } else {
            put(
                [Span("↵", .key, .bold), Span(" runs it", .text), Span("    Esc", .key, .bold), Span(" back", .dim)], inside.endRow - 2)
        }
    }
}
