import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct SizeOrderTests {
    private static func atJobs(_ size: Size = Size(columns: 120, rows: 36)) -> Session {
        var session = Session(size)
        for (name, count) in [("/my jobs/a", 20), ("/my jobs/b", 9_000), ("/my jobs/c/d", 700), ("/z", 50_000)] {
            session.cluster.put(name, String(repeating: "x", count: count))
        }
        session.type("2:go /my jobs/\n")
        session.wait(400)
        return session
    }

    @Test func theOrderIsOfTheSelectedDirectoryAndThenOfAllKeys() {
        var session = Self.atJobs()
        session.type(":size\n")
        session.wait(400)
        let keys = session.model.keys.search?.results.map { Format.text($0.key) }
        #expect(keys == ["/my jobs/b", "/my jobs/c/d", "/my jobs/a"], "\(session.screen)")
        session.type("f")
        session.wait(400)
        #expect(session.model.keys.selectedKey == Key("/z"))
        session.press(.escape)
        #expect(session.model.keys.search == nil)
    }

    @Test func thePaletteOffersItFirstInEveryView() {
        for view in ViewID.allCases {
            var session = Session()
            session.type(view.keyLabel)
            #expect(session.model.menuItems("size").first?.completion == "size-order")
        }
    }

    @Test func aScanShowsItsProgressAndEscapeStopsIt() throws {
        var session = Self.atJobs()
        session.type("f")
        _ = update(&session.model, .tick, at: session.model.now.later(by: .milliseconds(400)))
        let request = try #require(session.model.keys.search?.request)
        session.tell(.search(request, .found(KeyMatches(limit: 1), scanned: 2, isFinished: false)))
        #expect(session.screen.contains("scanned 2 of 3…"), "\(session.screen)")
        session.press(.escape)
        #expect(session.commands.contains(.cancelSearch))
    }

    @Test(arguments: GoldenTests.sizes) func screenIsAsRecorded(size: Size) {
        var session = Self.atJobs(size)
        session.type("f")
        session.wait(600)
        expectGolden(session, "by-size-\(size.columns)x\(size.rows)")
    }
}
