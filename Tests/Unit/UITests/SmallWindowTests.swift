import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Half a pane of tmux: one list, and nothing done by mistake.
@Suite(.needs) struct SmallWindowTests {
    static let sizes = [Size(columns: 48, rows: 14), Size(columns: 40, rows: 10)]

    @Test(
        arguments: [
            Scene.overview, .attached, .majorityLost, .node, .keys, .edit, .conflict, .delete, .watch, .elections, .chaos, .chaosForm, .chaosLocked, .log, .help, .palette, .quit,
            .first,
        ], sizes)
    func smallScreenIsAsRecorded(scene: Scene, size: Size) {
        var session = Scene.play(scene, size)
        // Here the write is asked about before it meets the other one.
        if scene == .conflict { session.press(KeyPress("y")) }
        expectGolden(session, "\(scene.rawValue)-\(size.columns)x\(size.rows)")
    }

    @Test(arguments: sizes)
    func latencyIsAsRecorded(size: Size) {
        var session = Session(size)
        Sample.live(&session)
        session.press(KeyPress("5"))
        expectGolden(session, "latency-\(size.columns)x\(size.rows)")
    }

    /// A session with something in each screen, and the way to every panel of each.
    private static func places(_ size: Size) -> [(name: String, session: Session)] {
        var base = Session(size)
        Sample.chaos(&base)
        Sample.logs(&base)
        return Screens.all.flatMap { screen -> [(name: String, session: Session)] in
            var session = base
            // Those without a number are entered as the palette does.
            session.model.enter(screen.id)
            session.wait()
            return screen.panels.map { panel in
                session.model.console.panel = panel
                session.wait(50)
                return ("\(screen.id.title) \(panel.name)", session)
            }
        }
    }

    /// Header and hints stay whole, whatever a screen draws between them.
    @Test func everySizeDrawsEveryPanelOfEveryScreen() {
        for (name, start) in Self.places(Size(columns: 40, rows: 10)) {
            var session = start
            for columns in Array(stride(from: 40, through: 79, by: 3)) + [80] {
                for rows in [10 + columns % 14, 23 - columns % 5] + (columns == 80 ? [24] : []) {
                    session.act(.resized(Size(columns: columns, rows: rows)))
                    SafetyTests.check(session.model, "\(name) at \(columns)x\(rows)")
                    let lines = session.grid.lines
                    let hasTabs = !ScreenLayout(session.model.size).tabs.isEmpty
                    let start = hasTabs ? "◆ demo" : "[" + session.model.screen.keyLabel
                    let hasHeader = lines[0].hasPrefix(start) && lines[0].contains(" demo")
                    if !hasHeader || !lines[rows - 1].contains("? menu") {
                        Issue.record("\(name) at \(columns)x\(rows):\n\(session.screen)")
                    }
                }
            }
            for size in [Size(columns: 300, rows: 10), Size(columns: 40, rows: 100), Size(columns: 140, rows: 23), Size(columns: 300, rows: 100)] {
                session.act(.resized(size))
                SafetyTests.check(session.model, "\(name) at \(size)")
            }
        }
    }

    @Test func noKeyChangesTheClusterUnasked() {
        for (name, session) in Self.places(Size(columns: 48, rows: 14)) {
            for key in SafetyTests.everyKey {
                var pressed = session
                pressed.press(key)
                for command in pressed.commands.dropFirst(session.commands.count) where command.changesCluster { Issue.record("\(key.label) in \(name): \(command)") }
            }
        }
    }

    @Test func aKillIsAskedAboutAndSaysWhatItCosts() {
        var session = Scene.play(.overview, Size(columns: 48, rows: 14))
        func kills() -> Int { session.commands.count { if case .addFault(_, .kill, _) = $0 { true } else { false } } }
        session.press(KeyPress("j"), KeyPress("K"))
        #expect(session.screen.contains("kill n2?") && session.screen.contains("the quorum is lost") && kills() == 0)
        session.press(KeyPress("n"))
        #expect(session.model.overlay == nil && kills() == 0)
        session.press(KeyPress("K"), KeyPress("y"))
        #expect(kills() == 1 && session.model.overlay == nil)
        // By name, too, and with what was typed when the answer is no.
        session.press(KeyPress(":"))
        session.type("kill n3\n")
        #expect(session.screen.contains("kill n3?") && kills() == 1)
        session.press(.escape)
        #expect((session.model.overlay as? Menu)?.field.text == "kill n3")
    }

    /// Yes to one thing is not yes to another.
    @Test func whatHasChangedMeanwhileIsAskedAboutAnew() {
        var session = Scene.play(.overview, Size(columns: 48, rows: 14))
        session.press(KeyPress(.escape), KeyPress("4"), KeyPress("K"))
        #expect(session.screen.contains("kill n3?"))
        var state = session.model.cluster
        (state.members[1].role, state.members[2].role) = (.leader, .follower)
        session.tell(.cluster(state))
        session.press(KeyPress("y"))
        #expect(session.screen.contains("kill n2?") && !session.commands.contains(where: \.changesCluster))
    }

    @Test(arguments: [Size(columns: 48, rows: 14), Size(columns: 30, rows: 6)])
    func quittingAsksAsInLargeWindows(size: Size) {
        var session = Session(size)
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("q"))
        #expect(session.screen.contains("Quit?") && session.commands.isEmpty)
        session.press(KeyPress("n"), KeyPress("q"), KeyPress("y"))
        #expect(session.consoleCommands == [.quit])
    }

    @Test func whatIsSaidCanBeRead() {
        var session = Session(Size(columns: 40, rows: 10), kind: .attached, mode: .ask)
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("K"))
        #expect(
            session.screen.split(separator: "\n").map { $0.split(separator: " ").joined(separator: " ") }.joined(separator: " ").contains(
                "only nodes that this console started can be stopped or isolated"))
        session.press(KeyPress("+"))
        #expect(session.screen.contains("Tab shows"))
    }

    @Test func spansAreBrokenAtBlanks() {
        let spans = [Span("type ", .text), Span("production", .warn), Span(" and press Enter", .text)]
        let rows = spans.wrapped(15).map { $0.map(\.text).joined() }
        #expect(rows == ["type production", "and press Enter"])
        #expect([Span("abcdefghij", .text)].wrapped(4).map { $0.map(\.text).joined() } == ["abcd", "efgh", "ij"])
    }
}
