import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Every word that a newcomer cannot know is explained, and found from where it stands.
@Suite(.needs) struct GlossaryTests {
    static func words(_ session: Session) -> [String] { GlossaryPage(over: session.model).words.map(\.word.name) }

    /// Titles of columns are faint capitals: whatever table a screen draws, its titles are among them.
    @Test(arguments: Scene.allCases)
    func everyTitleOfAColumnIsExplained(scene: Scene) {
        for size in [Size(columns: 120, rows: 36), Size(columns: 200, rows: 60), Size(columns: 300, rows: 100)] {
            let session = Scene.play(scene, size)
            if session.model.overlay != nil { continue }
            let grid = session.grid, body = ScreenLayout(size).body
            let places = Glossary.places(in: grid, on: session.model.screen)
            func isCapital(_ column: Int, _ row: Int) -> Bool {
                guard column < size.columns, grid[column, row].foreground == .slot(.faint) else { return false }
                return ("A"..."Z").contains(grid.scalars(column, row).first ?? " ")
            }
            for row in body.row..<body.endRow {
                for column in 0..<size.columns where isCapital(column, row) && isCapital(column + 1, row) {
                    if places.contains(where: { $0.row == row && $0.columns.contains(column) }) { continue }
                    // Old figures are faint too, with their units.
                    if grid.text(row: row, from: max(0, column - 2), to: column + 2).contains(#/\d [MG]B/#) { continue }
                    Issue.record("\(scene.rawValue) \(size), column \(column) has no entry: \(grid.text(row: row))")
                    return
                }
            }
        }
    }

    /// What the types of the screens call things.
    @Test func everyFixedLabelIsExplained() {
        func check(_ labels: [String], on screen: ViewID) {
            for label in labels {
                var canvas = Canvas(size: Size(columns: 40, rows: 1))
                canvas.text(label, 1, 0)
                #expect(!Glossary.places(in: canvas.grid, on: screen).isEmpty, "\(label) on \(screen.title)")
            }
        }
        let states: [MemberCondition] = [
            .starting, .leader, .follower, .preCandidate, .candidate, .learner, .paused, .hung, .cutOff, .down, .noLeader, .answers, .unreachable, .unknown,
        ]
        check(states.map { RoleLanes.text($0).label }, on: .overview)
        check(["quorum", "commit", "applied", "term 12", "t12", "rev", "RW", "ASK", "RO", "REPLAY", "2 faults", "NOSPACE", "CORRUPT", "probe", "snapshot"], on: .overview)
        check(
            ["heartbeats", "test writes", "term", "1 column", "no writes", "lost writes", "votes"]
                + Election.Phase.allCases.map(\.title), on: .elections)
        check(LatencySuspect.Kind.allCases.map(\.rawValue), on: .latency)
        check(LatencySource.allCases.map { $0.title.lowercased() }, on: .latency)
        check(["p50", "cpu wait", "own reads", "queue", "failed"], on: .latency)
        check(["rev", "v3", "lease", "created", "◷ 27s", "Δ12s", "compacted"], on: .keys)
        check(["test writes", "workload", "linearizable", "serializable", "learner", "heartbeat", "alarm", "quota", "endpoint", "defragment"], on: .chaos)
        check(LogLine.Level.allCases.map(\.label), on: .log)
    }

    @Test func textsAreTwoSentencesThatFitAPage() {
        for word in Glossary.words {
            let sentences = word.text.split(separator: ". ")
            #expect(word.text.last == "." && sentences.count == 2 && word.gist != word.text, "\(word.name): \(word.text)")
            #expect(word.text.count <= 260, "\(word.name) takes \(word.text.count) letters")
        }
    }

    /// A label means one thing on a screen.
    @Test func noLabelHasTwoMeaningsInOnePlace() {
        for screen in ViewID.allCases {
            for list in [Glossary.words.filter { $0.screens.isEmpty }, Glossary.words.filter { $0.screens.contains(screen) }] {
                var owners: [String: String] = [:]
                for word in list {
                    for label in Set(word.labels) {
                        #expect(owners[label] == nil, "\(label) is \(owners[label] ?? "") and \(word.name) on \(screen.title)")
                        owners[label] = word.name
                    }
                }
            }
        }
    }

    @Test func theSameWordMeansWhatItsScreenMeans() {
        func word(_ label: String, on screen: ViewID) -> String? {
            var canvas = Canvas(size: Size(columns: 30, rows: 1))
            canvas.text("│ \(label)  65,930 │", 0, 0)
            return Glossary.places(in: canvas.grid, on: screen).first?.word.name
        }
        #expect(word("COMMIT", on: .overview) == "commit" && word("COMMIT", on: .latency) == "backend commit" && word("COMMIT", on: .elections) == "first commit")
        #expect(word("ROUND TRIP", on: .overview) == "round trip" && word("ROUND  TRIP", on: .overview) != "round trip")
        #expect(word("Term", on: .log) == "term" && word("determine", on: .log) == nil && word("T tear", on: .elections) == nil)
        #expect(word("t12", on: .overview) == "term" && word("12", on: .chaos) == nil)
    }
}

@Suite(.needs) struct HelpTests {
    private static func squeezed(_ text: String) -> String { text.filter { $0.isLetter || $0.isNumber } }

    /// Whether the page on top says so, over as many rows as it takes, in one column or two.
    static func says(_ session: Session, _ text: String) -> Bool {
        let grid = session.grid
        let inside = (0..<grid.size.columns).filter { column in
            (0..<grid.size.rows).contains { grid[column, $0].background == .slot(.overlay) }
        }
        func read(_ columns: ArraySlice<Int>) -> String {
            (0..<grid.size.rows).map { row in
                let cells = columns.filter { [.slot(.overlay), .slot(.select)].contains(grid[$0, row].background) }
                return squeezed(String(cells.map { Character(grid.scalars($0, row).first ?? " ") }))
            }.joined()
        }
        let middle = inside.count / 2
        return [read(inside[...]), read(inside[..<middle]) + read(inside[middle...])].contains { $0.contains(squeezed(text)) }
    }

    @Test func helpHasTheWordsOfTheScreenThatIsShown() {
        var session = Scene.play(.help, Size(columns: 120, rows: 36))
        session.press(.tab)
        #expect(Self.says(session, "More than half of the voting members: 2 of 3, 3 of 5."))
        #expect(!GlossaryTests.words(Scene.play(.keys, Size(columns: 80, rows: 24))).contains("quorum"))
        let elections = GlossaryTests.words(Scene.play(.elections, Size(columns: 120, rows: 36)))
        for word in ["test writes", "no writes", "pre-vote"] { #expect(elections.contains(word), "\(word)") }
    }

    @Test func aSearchFindsWordsFromEverywhereAndEnterShowsThemInFull() {
        var session = Scene.play(.help, Size(columns: 80, rows: 24))
        session.press(KeyPress(.tab), KeyPress("/"))
        session.type("term")
        #expect(Self.says(session, "Raft counts its elections") && !session.screen.contains("quit (asks)"))
        session.press(.enter)
        #expect(Self.says(session, "leaders do not last."))
        session.press(KeyPress(.escape), KeyPress(.escape), KeyPress("/"))
        session.type("defrag\n")
        #expect(Self.says(session, "the leader last."), "no screen has to show it")
        session.press(.escape)
        session.press(KeyPress(.escape), KeyPress(.escape))
        #expect(session.model.overlay == nil)
    }

    /// Whatever the window, every letter of every explanation and of every key's help can be read.
    @Test(arguments: [
        Size(columns: 40, rows: 10), Size(columns: 48, rows: 14), Size(columns: 80, rows: 24), Size(columns: 99, rows: 30), Size(columns: 120, rows: 36),
        Size(columns: 200, rows: 60),
    ])
    func nothingIsCut(size: Size) {
        for scene in [Scene.help, .helpKeys] {
            var session = Scene.play(scene, size)
            for item in session.model.localGroups.flatMap(\.items) {
                #expect(Self.says(session, item.title), "\(item.title)")
                if item.obstacle == nil { #expect(Self.says(session, item.detail), "\(item.detail)") }
                session.press(.down)
            }
            session.press(.tab)
            for place in (session.model.overlay as? GlossaryPage)?.words ?? [] {
                session.press(.enter)
                #expect(Self.says(session, place.word.text), "\(place.word.name)")
                session.press(KeyPress(.escape), KeyPress(.down))
            }
        }
    }

    @Test func theRightMouseButtonAsksWhatAWordIs() {
        var session = Scene.play(.overview, Size(columns: 120, rows: 36))
        session.press("t")
        let place = Glossary.places(in: session.grid, on: .overview).first { $0.label == "BEHIND" }!
        session.act(.mouse(MouseEvent(kind: .rightPress, position: Position(column: place.columns.lowerBound + 1, row: place.row))))
        #expect(Self.says(session, "Committed entries that the member has not applied yet."))
        session.press(KeyPress(.escape), KeyPress(.escape))
        #expect(session.model.overlay == nil)
        session.act(.mouse(MouseEvent(kind: .rightPress, position: Position(column: 60, row: 33))))
        #expect(session.model.overlay == nil && session.screen.contains("? has them all"))
    }

    @Test func aNodesPageIsExplainedAndComesBack() {
        var session = Scene.play(.node, Size(columns: 120, rows: 36))
        session.press(KeyPress("?"))
        #expect((session.model.overlay as? GlossaryPage)?.words.contains { $0.label == "member id" } == true)
        session.press(.escape)
        #expect(session.model.overlay is NodePage)
    }

    /// In a recording the blank is the recording's.
    @Test func aKeyIsListedOnceWithWhatItMeansHere() {
        let session = Scene.play(.replay, Size(columns: 120, rows: 36))
        #expect(session.model.localItems.count { $0.key == "space" } == 1)
    }
}
