import Testing

@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct HiddenSelectionTests {
    private static let size = Size(columns: 80, rows: 24)
    private static let views: [ViewID] = [
        .overview, .keys, .watch, .elections, .members, .leases, .access, .chaos, .clients,
    ]

    private static func open(_ view: ViewID) -> Session {
        switch view {
        case .keys: return Scene.play(.keys, size)
        case .watch: return Scene.play(.watch, size)
        case .elections: return Scene.play(.electionsSplit, size)
        case .members: return MembersScene.play(.learner, size)
        case .leases: return LeasesTests.play(.few, size)
        case .access: return AccessTests.play(.on, size)
        case .clients: return Scene.play(.clients, size)
        default:
            var session = Session(size)
            session.tell(.cluster(session.model.cluster))
            session.press(KeyPress(Character(view.keyLabel)))
            return session
        }
    }

    /// `checkSelections` is the oracle.
    @Test(arguments: views) func everyActionFromEveryPanel(view: ViewID) {
        var session = Self.open(view)
        #expect(session.model.screen == view)
        var count = 0
        for _ in session.model.shownScreen.focusOrder(in: session.model) {
            var enlarged = session
            enlarged.press("+")
            for each in [session, enlarged] {
                for entry in each.model.activeEntries where entry.changes {
                    each.checkSelections(takenBy: entry.keys[0])
                    count += 1
                }
            }
            session.press(.tab)
        }
        #expect(count > 4)
    }

    @Test func aKeyForAHiddenNodeShowsItFirst() {
        var session = Self.open(.overview)
        session.press(KeyPress(.tab), "+", "K")
        #expect(ChaosTests.added(session).isEmpty && session.screen.contains("▸● n1"), "\(session.screen)")
        session.press("K")
        #expect(ChaosTests.added(session).map(\.fault) == [.kill(Sample.id(0))])
    }

    @Test func aFinishedProcedureGivesTheFocusBack() throws {
        var session = MembersScene.play(.sound, Self.size)
        session.press("F", "y")
        for _ in 0..<10 where session.model.screens[MembersScreen.self].procedure?.state != .finished {
            session.wait(1_000)
            session.tell(.cluster(Sample.cluster(kind: .attached, mode: .ask, now: session.model.now)))
        }
        try #require(session.model.screens[MembersScreen.self].procedure?.state == .finished, "\(session.screen)")
        session.press(.down)
        #expect(session.screen.contains("▸ n2"), "\(session.screen)")
    }
}
