import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct TabBarTests {
    @Test(arguments: [80, 95, 110, 120, 200])
    func everyViewHasATabOrIsFirstInTheHelp(columns: Int) throws {
        var session = Session(Size(columns: columns, rows: 24))
        let row = session.grid.lines[1]
        #expect(row.contains("# Clients") && row.contains("9 Chaos"))
        let hidden = ViewID.allCases.filter { !row.contains("\($0.keyLabel) \($0.shortTitle)") }
        #expect(row.hasSuffix("? more") == !hidden.isEmpty, "\(row)")
        guard !hidden.isEmpty else { return }
        session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: row.count - 1, row: 1))))
        let help = session.screen.split(separator: " ").joined(separator: " ")
        for view in hidden { #expect(help.contains("\(view.keyLabel) \(view.title)"), "\(session.screen)") }
    }

    @Test(arguments: ViewID.allCases)
    func theOpenViewHasATabAtAnyWidth(view: ViewID) throws {
        let tab = try Regex("\\[\\Q\(view.keyLabel)\\E( \\w+)?\\]")
        for columns in [40, 59, 79, 80, 81, 95, 109, 110, 112, 118, 200] {
            var session = Session(Size(columns: columns, rows: 24))
            session.model.console.screen = view
            let top = session.screen.split(separator: "\n").prefix(2).joined()
            #expect(top.contains(tab), "\(columns): \(top)")
        }
    }
}
