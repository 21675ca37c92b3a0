import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

// The row of tabs. The open view always has one.
extension Model {
    /// Every tab with its place, for the drawing and for the mouse. A place includes the cells of the brackets.
    func tabPlaces(_ rect: Rect) -> [(view: ViewID, text: String, rect: Rect)] {
        let isWide = rect.columns >= 110
        // The bracket of the first tab is in the margin.
        let start = rect.column + (isWide ? 1 : 0)
        func places(_ views: [ViewID], title: (ViewID) -> String?) -> [(view: ViewID, text: String, rect: Rect)] {
            var x = start
            return views.map { view in
                let text = view.keyLabel + (title(view).map { " " + $0 } ?? "")
                // Narrow windows have one blank between two tabs. The brackets of the open one take a cell more.
                defer { x += text.cellWidth + (isWide || view == screen ? 2 : 1) }
                return (view, text, Rect(column: x, row: rect.row, columns: text.cellWidth + 2, rows: 1))
            }
        }
        func fits(_ tabs: [(view: ViewID, text: String, rect: Rect)]) -> Bool {
            tabs.last.map { $0.rect.endColumn - ($0.view == screen ? 0 : 1) <= rect.endColumn } ?? true
        }
        let views = ViewID.allCases.filter { $0.hasTab || $0 == screen }
        // Clients gets a tab when there is a program to look at.
        let hasPrograms = screen.hasTab && clients.programs.contains { !$0.report.isConsole }
        for all in (hasPrograms ? [views + [.clients]] : []) + [views] {
            if case let tabs = places(all, title: { $0.title }), fits(tabs) { return tabs }
        }
        // The last tabs lose their titles first.
        for titled in (0...views.count).reversed() {
            let tabs = places(views) { $0 == screen || $0.rawValue <= titled ? $0.shortTitle : nil }
            if fits(tabs) { return tabs }
        }
        return places([screen]) { $0.title }
    }

    /// The tab of the open view for the top line, in a window without a row of tabs. Its title yields to the leader.
    func loneTab(room: Int) -> String? {
        guard ScreenLayout(size).tabs.isEmpty else { return nil }
        let texts = [screen.title, screen.shortTitle].map { "[\(screen.keyLabel) \($0)] " }
        return texts.first { $0.cellWidth <= room } ?? "[\(screen.keyLabel)] "
    }

    func drawTabs(_ canvas: inout Canvas, _ rect: Rect) {
        for tab in tabPlaces(rect) {
            if tab.view == screen {
                canvas.text("[", tab.rect.column, rect.row, .ink(.accent))
                canvas.text(tab.text, tab.rect.column + 1, rect.row, .ink(.text, .bold))
                canvas.text("]", tab.rect.endColumn - 1, rect.row, .ink(.accent))
            } else {
                let isOff = obstacle(toSeeing: tab.view) != nil
                canvas.text(tab.view.keyLabel, tab.rect.column + 1, rect.row, .ink(isOff ? .faint : .key))
                canvas.text(String(tab.text.dropFirst()), tab.rect.column + 2, rect.row, .ink(isOff ? .faint : .dim))
            }
        }
    }
}
