import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension Menu {
    func draw(_ canvas: inout Canvas, _ model: Model) {
        let layout = layout(in: model)
        let shown = layout.page(of: list.selection)
        let name = model.contexts.contains(.editor) ? "Editor" : model.screen.title
        let more = items.count - shown.upperBound
        let inside = canvas.overlay(
            layout.box, title: isTyping ? "Menu" : "Menu · \(name)",
            right: more > 0 ? [Span("▼ \(more) more", .dim).with(.key(KeyPress(.pageDown)))] : [])
        let (column, width) = (inside.column + 1, inside.columns - 2)
        if isTyping {
            canvas.put([Span(": ", .accent, .bold)], column, inside.row, width: 2)
            canvas.field(field, column + 2, inside.row, width: width - 2, Style.ink(.text).on(.overlay))
        } else {
            canvas.grid.cursor = nil
            let hint = [Span(":", .key, .bold), Span(model.isSmall ? " search" : " find any action", .dim)]
            let room = width - hint.cellWidth - 2
            let subject = Format.fittedMiddle(model.menuSubject, room)
            canvas.put([Span(subject, .accent, .bold)], column, inside.row, width: room)
            canvas.put(hint, column + room + 2, inside.row, width: hint.cellWidth)
        }
        for index in shown {
            draw(items[index], &canvas, layout.cell(index), isSelected: index == list.selection)
            canvas.button(layout.cell(index), Self.button(forRow: index))
        }
        var first = 0
        for (group, rows) in groups {
            if shown.contains(first) {
                let cell = layout.headingCell(above: first)
                canvas.put([Span(group.rawValue, .title, .bold)], cell.column + 1, cell.row, width: cell.columns - 1)
            }
            first += rows.count
        }
        let lines = explanation(model).flatMap { [$0].wrapped(width) }.prefix(layout.explanationRows)
        for (offset, line) in lines.enumerated() {
            canvas.put(line, column, inside.endRow - lines.count + offset, width: width)
        }
    }

    private func draw(_ item: MenuItem, _ canvas: inout Canvas, _ cell: Rect, isSelected: Bool) {
        let isOff = item.obstacle != nil
        let gap = String(repeating: " ", count: max(1, (cell.columns >= 30 ? 6 : 4) - item.key.cellWidth))
        let place = item.view.map { " in \($0.title) " } ?? ""
        let room = cell.columns - 1 - item.key.cellWidth - gap.count
        let spans = [
            Span(isSelected ? "▸" : " ", .accent), Span(item.key + gap, isOff ? .faint : .key),
            Span(Format.fittedMiddle(item.title, room), isOff ? .faint : .text),
            Span(item.title.cellWidth + place.cellWidth < room ? " " + place : "", .faint),
        ]
        canvas.put(spans, cell.column, cell.row, width: cell.columns)
        if isSelected { canvas.background(cell, .select) }
    }

    private func explanation(_ model: Model) -> [Span] {
        guard let item = selected else { return [Span("No action matches. Try other words, or Esc and ?.", .dim)] }
        let reason = item.obstacle.map {
            Span(item.detail.isEmpty || item.isUnreadable ? "\($0)" : "Not now: \($0)", .warn)
        }
        let summary = item.typedKeys.map { Span($0.summary(model), .text) }
        return [reason, summary, item.detail.isEmpty ? nil : Span(item.detail, .dim)].compactMap(\.self)
    }
}

extension Model {
    /// The selected key or member.
    fileprivate var menuSubject: String {
        if let key = seenScreen.subject(of: .open) { return KeyNotation.write(key.bytes) }
        return panel == .nodes ? selectedMember?.name ?? "" : ""
    }
}
