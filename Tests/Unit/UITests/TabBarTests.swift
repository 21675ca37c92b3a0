import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct TabBarTests {
    @Test(arguments: [80, 95, 110, 120, 200])
    func tabsKeepTheirPlacesAndHaveWholeWords(columns: Int) throws {
        var session = Session(Size(columns: columns, rows: 24))
        let tabs = try #require(session.model.tabBar).tabs
        #expect(Set(tabs.map(\.view)).isSuperset(of: [.overview, .keys, .watch, .elections, .latency, .chaos]))
        for tab in tabs.reversed() {
            #expect(session.grid.lines[1].contains("\(tab.view.keyLabel) \(tab.view.title)"))
            session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: tab.rect.column + 1, row: 1))))
            #expect(session.grid.lines[1].dropFirst(tab.rect.column).hasPrefix("[\(tab.text)]"))
        }
    }

    @Test(arguments: ViewID.allCases, [80, 120, 200])
    func theOpenViewIsNamedAndNoKeyStandsAlone(view: ViewID, columns: Int) {
        var session = Session(Size(columns: columns, rows: 24))
        session.model.console.screen = view
        let row = session.grid.lines[1]
        #expect(row.contains("[\(view.keyLabel) \(view.title)]"))
        let rest = ViewID.allCases.reduce(row) { $0.replacing("\($1.keyLabel) \($1.title)", with: "") }
        #expect(rest.replacing(#/\? \d+ more views?/#, with: "").allSatisfy { " []".contains($0) }, "\(row)")
    }

    @Test func aViewWithNothingForTheClusterHasNoTab() {
        for kind in [ClusterState.Kind.playground, .attached] {
            let row = Session(Size(columns: 200, rows: 60), kind: kind).grid.lines[1]
            let empty: [ViewID] = [.registry, .clusters, .incidents] + (kind == .attached ? [.chaos] : [])
            #expect(ViewID.allCases.allSatisfy { row.contains($0.title) != empty.contains($0) }, "\(row)")
            #expect(!row.contains("more view"))
        }
        var session = Session(Size(columns: 120, rows: 36))
        session.type("@")
        #expect(session.model.screen == .clusters)
        session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: 115, row: 1))))
        #expect(session.model.console.overlay is Menu)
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
