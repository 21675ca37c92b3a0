import Testing

@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The console on a snapshot file: keys, and no cluster behind them.
@Suite struct SnapshotTests {
    private static func open() -> Session {
        var state = ClusterState(name: "backup.db", kind: .attached, mode: .readOnly, connection: .connected)
        (state.file, state.revision) = ("/tmp/backup.db", 48_213)
        var session = Session(Size(columns: 120, rows: 36), kind: .attached, state: state)
        _ = session.model.start()
        session.tell(.cluster(state))
        session.tell(.keysStale)
        session.wait(600)
        return session
    }

    @Test func viewsOfAClusterAreNotShownAndNothingHappensInThem() {
        var session = Self.open()
        #expect(session.model.screen == .keys && session.screen.contains("registry"))
        for key in "1345678w" + "p" {
            session.press(KeyPress(key))
            #expect(session.model.screen == .keys && session.model.panel == .tree, "\(key)")
            #expect(session.screen.contains("a snapshot has keys only"), "\(key)")
        }
        for order in ["watch /app/", "add-watch", "test-key"] {
            session.press(KeyPress(":"))
            session.type(order + "\n")
            #expect(session.model.screen == .keys && session.model.panel == .tree && session.model.overlay == nil, "\(order)")
        }
        #expect(!session.commands.contains { if case .openWatch = $0 { true } else { false } })
    }

    @Test func aRescueStatesItsVerdictAndMarksDoubtfulKeys() {
        var session = Self.open()
        var state = session.model.cluster
        var rescue = RescueNotice(revision: 48_213)
        state.rescue = rescue
        session.tell(.cluster(state))
        #expect(session.screen.contains("Complete up to revision 48,213") && !session.screen.contains("? registry"))
        #expect(session.grid.lines.last?.hasSuffix("data directory") == true)
        rescue.problems = ["Pages of the database are lost."]
        rescue.lost = [RescueNotice.Loss(from: 7, to: 1_200)]
        rescue.doubts.keys = [Array("registry".utf8)]
        rescue.doubtfulKeyCount = 1
        state.rescue = rescue
        session.tell(.cluster(state))
        #expect(session.screen.contains("Partial: lost revisions: 7 to 1,200; 1 doubtful key (?)."))
        #expect(session.screen.contains("? registry") && !session.screen.contains("? bin"))
    }

    @Test func itIsNeitherLiveNorOldAndHasNoEndpoints() {
        var session = Self.open()
        session.wait(60_000)
        #expect(session.grid.lines.last?.hasSuffix("snapshot") == true, "\(session.grid.lines.last ?? "")")
        #expect(session.grid.lines[0].contains("backup.db ▸ snapshot   RO"), "\(session.grid.lines[0])")
        session.press(KeyPress("q"))
        #expect(session.screen.contains("The file stays as it is."))
        session.press(KeyPress("n"))
        var state = session.model.cluster
        state.connection = .lost(since: session.model.now, reason: "backup.db: the database is cut off")
        session.tell(.cluster(state))
        #expect(session.screen.contains("✕ not readable") && !session.screen.contains("no endpoint answers") && !session.screen.contains("no answer"))
    }
}
