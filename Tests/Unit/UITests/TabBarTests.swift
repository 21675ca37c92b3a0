import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct TabBarTests {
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
