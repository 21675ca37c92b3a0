import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The rules that all views share.
@Suite struct LookTests {
    @Test(arguments: GoldenTests.sizes) func noBlankRowIsBelowTheHeadline(size: Size) {
        for view in ViewID.allCases {
            var session = Session(size)
            session.model.enter(view)
            session.wait()
            let lines = session.grid.lines
            #expect(lines[3].contains { $0 != " " }, "\(view)\n\(session.screen)")
        }
    }

    @Test func slowMotionLeavesTheTermInTheTopLine() {
        var session = Session(Size(columns: 80, rows: 24))
        session.tell(.time(ClusterTime(mode: .slow, atMicroseconds: session.model.now.microseconds)))
        #expect(session.grid.lines[0].contains("SLOW") && session.grid.lines[0].contains("term 12"))
    }

    @Test func theFirstKeyOfAnEmptyStoreIsInSight() {
        var session = Session()
        session.cluster.entries = []
        session.type("2")
        session.wait()
        session.meanwhile { $0.put("/app/greeting", "hello") }
        session.wait()
        #expect(session.screen.contains("greeting"), "\(session.screen)")
    }

    @Test(arguments: GoldenTests.sizes) func theHistoryIsDirectlyBelowTheValue(size: Size) throws {
        let lines = SessionTests.at("/app/api/quota/eu", size).grid.lines
        #expect(try #require(lines.firstIndex { $0.contains("╭ History") }) <= 10)
    }

    @Test func aRepeatedPreVoteIsListedOnce() {
        var session = Session(Size(columns: 120, rows: 36))
        func tell(_ id: UInt64, _ kind: ClusterEvent.Kind) {
            session.wait(10)
            session.tell(.events([ClusterEvent(id: 9_000 + id, at: session.model.now, kind: kind)]))
        }
        let preVote = ClusterEvent.Kind.campaign(member: "n1", term: 13, isPreVote: true)
        for id: UInt64 in 0..<5 { tell(id, preVote) }
        #expect(session.model.events.count { $0.kind == preVote } == 1)
        tell(5, .faultOn("n1 → n2 cut"))
        tell(6, preVote)
        #expect(session.model.events.count { $0.kind == preVote } == 2)
    }
}
