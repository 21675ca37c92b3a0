import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Every key of every test passes this check. It knows nothing about the actions: it moves the selection of each list
/// in a copy of the model. If the key then does something else, the screen must show the difference.
extension Session {
    func checkSelections(takenBy key: KeyPress) {
        guard model.overlay == nil, model.isSettled, !model.isTooSmall,
            let entry = Catalogue.entry(for: key, in: model.contexts), entry.changes, entry.context.screen != nil,
            model.seenScreen.keyboard == .commands, entry.obstacle(in: model) == nil
        else { return }
        // Without a choice the key does not take the selection, and the footer names its target.
        if entry.verb.takesNode, model.chosenMember == nil { return }
        let variants = model.shownScreen.otherSelections(of: model)
        guard !variants.isEmpty else { return }
        let result = Self.outcome(of: key, in: model)
        guard !result.isEmpty else { return }
        for (panel, other) in variants where Self.outcome(of: key, in: other) != result {
            guard Self.marks(of: other) == Self.marks(of: model) else { continue }
            Issue.record("\(entry.name) takes the selection of \(panel.name), which is not drawn:\n\(screen)")
        }
    }

    /// The changes that a key sends, and the question or form that it opens.
    private static func outcome(of key: KeyPress, in model: Model) -> [String] {
        var model = model
        let changes = update(&model, .key(key), at: model.now).filter(\.changesCluster).map { "\($0)" }
        // A form shows its subject in a field, in which the user chooses.
        guard let question = model.overlay, question.isQuestion else { return changes }
        var canvas = Canvas(size: model.size)
        question.draw(&canvas, model)
        return changes + canvas.grid.lines
    }

    /// The rows with the sign of a selection, and the titles of the panels that Tab reaches, which may name it.
    private static func marks(of model: Model) -> [String] {
        let grid = drawing(of: model)
        let titles = model.shownScreen.panelPlaces(in: model).map {
            grid.text(row: max(0, $0.row), from: $0.column, to: min($0.endColumn, grid.size.columns))
        }
        return grid.lines.enumerated().compactMap { row, line in
            line.firstIndex(of: "▸").map { "\(row) \(line.count(where: { $0 == "▸" })) \(line[$0...].prefix(12))" }
        } + titles
    }
}

extension Screen {
    /// For each list without the focus, the model with another row selected. The focused one always has its mark.
    fileprivate static func otherSelections(of model: Model) -> [(panel: Panel, model: Model)] {
        let screen = seen(in: model)
        return panels.compactMap { panel in
            guard let list = lists[panel], case let cursor = screen[keyPath: list.cursor],
                panel != model.panel || cursor.isUnmarked, !cursor.isPage, cursor.count > 1
            else { return nil }
            var other = model
            act(in: &other) { screen in
                screen[keyPath: list.cursor].select((cursor.selection + 1) % cursor.count)
                screen[keyPath: list.cursor].isUnmarked = cursor.isUnmarked
            }
            _ = update(&other, .tick, at: other.now)
            return (panel, other)
        }
    }

    fileprivate static func panelPlaces(in model: Model) -> [Rect] {
        seen(in: model).places(model.bodyRect).filter { panels.contains($0.panel) && !$0.rect.isEmpty }.map(\.rect)
    }
}
