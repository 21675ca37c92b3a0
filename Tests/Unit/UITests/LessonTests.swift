import Base
import Testing

@testable import QuarterdeckClusterScreens
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct LessonTests {
    private static func page(_ status: LessonPage.Status = .task) -> LessonPage {
        var page = LessonPage(title: "Kill the leader", isLesson: true, count: 12)
        (page.number, page.status) = (3, status)
        page.text = "Each follower has an election timer, and every heartbeat restarts it. A partition would stop them. `?` explains the words."
        page.outcome = LessonPage.Outcome(guess: "n1", answer: "n2")
        page.lines = [.command("$ etcdctl put /app/order 42"), .output("OK")]
        if status == .task { page.task = LessonPage.Task(text: "Kill the leader with `K`.") }
        if status == .question { page.question = LessonPage.Question(text: "Which node will lead?", choices: ["n1", "n2"]) }
        return page
    }

    private func open(_ columns: Int, _ rows: Int, _ page: LessonPage = page()) -> Session {
        var session = Session(Size(columns: columns, rows: rows))
        session.tell(.lesson(page))
        return session
    }

    @Test(arguments: [LessonPage.Status.preparing, .working(nil), .held, .task])
    func onlyAKillDuringATaskIsTheLearners(status: LessonPage.Status) {
        var session = open(200, 60, Self.page(status))
        session.tell(.cluster(session.model.cluster))
        session.tell(.events([ClusterEvent(id: 70, at: session.model.now, kind: .memberDown(member: "n2", reason: "killed", byYou: true, wasLeader: false))]))
        #expect(session.screen.contains("n2 killed"))
        #expect(session.screen.contains("n2 killed by you") == (status == .task))
    }

    @Test(arguments: [(40, 10), (80, 24), (120, 36), (200, 60)])
    func aPageIsShownInEverySize(columns: Int, rows: Int) {
        var session = open(columns, rows)
        #expect(session.grid.size == Size(columns: columns, rows: rows))
        expectGolden(session, "lesson-\(columns)x\(rows)")
        session.tell(.lesson(nil))
        #expect(session.model.size == Size(columns: columns, rows: rows) && !session.screen.contains("Kill the leader"))
    }

    @Test func doItForMeWorksOverAnOpenForm() {
        var session = open(120, 36)
        session.type("2A")
        session.press(.control("t"))
        #expect(session.model.overlay is Form)
        session.click("do it for me")
        #expect(session.model.overlay == nil)
        #expect(session.commands.contains { if case .lesson(.next) = $0 { true } else { false } })
    }

    @Test func inATerminalTooLowForBothTheFirstKeyFoldsThePageToALineAndStillActs() {
        var session = open(80, 15)
        session.press("4")
        #expect(session.model.screen == .elections && session.screen.contains("3/12 Kill the leader with K."))
        #expect(!session.screen.contains("every heartbeat"))
        session.press(.control("t"))
        #expect(session.screen.contains("every heartbeat"))
        session.press(.escape)
        #expect(session.model.screen == .elections && !session.screen.contains("every heartbeat"))
    }

    @Test(arguments: [(80, 24), (80, 18), (100, 30), (100, 45), (60, 30)])
    func aPageBelowTheViewCoversNothingOfIt(columns: Int, rows: Int) {
        var page = Self.page()
        (page.view, page.lines) = (LessonPage.View(name: "keys"), [])
        var session = open(columns, rows, page)
        var alone = Session(session.model.size)
        alone.press("2")
        for key in [KeyPress(.down), KeyPress(.right), KeyPress("4"), KeyPress("1")] {
            session.press(key)
            alone.press(key)
            // A lesson offers no shop, and nothing else to try.
            let offer = "Z starts a sample shop"
            let lines = alone.grid.lines.map { $0.replacing(offer, with: String(repeating: " ", count: offer.count)) }
                .map { $0.hasPrefix("  Try:") ? "" : $0.replacing(#/\s\?(?= \d+ more views)/#, with: "F1") }
            #expect(Array(session.grid.lines.prefix(lines.count)) == lines)
            #expect(session.screen.contains("every heartbeat") && session.grid.lines.count == rows)
        }
        session.press(.escape)
        #expect(session.model.size == Size(columns: columns, rows: rows) && !session.screen.contains("heartbeat"))
    }

    @Test func theRowsOfAPageDoNotMakeAKeyAsk() {
        var session = open(80, 24)
        session.tell(.cluster(session.model.cluster))
        session.press("K")
        #expect(session.model.isSmall && session.model.overlay == nil)
        #expect(session.commands.contains { if case .addFault = $0 { true } else { false } })
    }

    @Test(arguments: ["2A", "?", ":"]) func aFormLeavesThePageWhole(keys: String) {
        var session = open(80, 24)
        let page = session.grid.lines.suffix(session.model.world.lessonRows)
        session.type(keys)
        #expect(session.model.overlay != nil && session.grid.lines.suffix(page.count) == page)
    }

    @Test func escapeEndsTypingBeforeItFoldsThePage() {
        var session = open(80, 24)
        session.type("2/api")
        session.press(.escape)
        #expect(session.screen.contains("every heartbeat") && !session.screen.contains("/api"))
    }

    @Test func everyPanelThatAFileMayNameCanBeOpened() throws {
        for (view, panels) in LessonPage.View.panels {
            for (word, name) in panels {
                var page = Self.page()
                page.view = LessonPage.View(name: view)
                page.view?.panel = word
                let model = open(80, 24, page).model
                #expect(model.shownScreen.panels.contains(Panel(name)), "\(view) \(word)")
                // These two have a place only in slow motion.
                #expect(model.panel == Panel(name) || ["messages", "votes"].contains(word), "\(view) \(word)")
            }
        }
    }

    @Test func accessShowsAStepOfTheLessonWithoutWaitingForItsNextPoll() {
        var session = open(160, 40)
        session.tell(.cluster(session.model.cluster))
        session.press("8")
        #expect(session.screen.contains("Authentication is OFF"))
        AccessTests.fill(&session.cluster.accounts)
        (session.cluster.accounts.control.isEnabled, session.cluster.accounts.control.you) = (true, .root)
        session.tell(.lesson(Self.page(.held)))
        #expect(session.screen.contains("Authentication is ON") && session.screen.contains("grafana"))
    }

    @Test func aKeyThatIsBeingLookedForIsFoundAfterTheTreeWasLoadedAgain() {
        var session = Session()
        session.meanwhile { $0.put("/zoo/deep/key", "1") }
        session.press("2")
        KeysScreen.act(in: &session.model) { $0.show(Key("/zoo/deep/key")) }
        session.tell(.keysStale)
        #expect(session.model.keys.selectedKey == Key("/zoo/deep/key"))
    }

    @Test func aPageThatIsTooLongCanBeReadToItsEnd() {
        var page = Self.page()
        page.text = String(repeating: "word ", count: 400)
        var session = open(120, 36, page)
        #expect(session.screen.contains("^t more") && !session.screen.contains("with K."))
        session.press(.control("t"), .control("t"))
        #expect(session.screen.contains("with K."))
    }

    @Test func lettersAnswerOnlyAnOpenQuestion() {
        var session = open(120, 36, Self.page(.question))
        session.press("c", "b")
        session.tell(.lesson(Self.page(.held)))
        session.press("a")
        #expect(session.commands.filter { if case .lesson = $0 { true } else { false } } == [.lesson(.answer(1))])
    }

    @Test func theEditorLetsTheLessonContinueAndKeepsItsRedo() {
        var session = open(120, 36, Self.page(.held))
        session.press("2")
        KeysScreen.act(in: &session.model) { $0.openEditor(EditorState(key: Key("k"), base: nil)) }
        session.press(.control("r"), .control("n"))
        #expect(session.commands.contains(.lesson(.next)) && !session.commands.contains(.lesson(.again)) && session.model.keys.editor != nil)
    }

    @Test func theSolutionTakesThePlaceOfAnOpenEdit() {
        var session = open(120, 36)
        session.press("2")
        KeysScreen.act(in: &session.model) { $0.openEditor(EditorState(key: Key("k"), base: nil)) }
        session.press(.control("n"))
        #expect(session.commands.contains(.lesson(.next)) && session.model.keys.editor == nil)
    }

    @Test func aPageOpensItsViewOnceAndDoesNotHoldTheLearnerThere() {
        var page = Self.page()
        page.view = LessonPage.View(name: "elections")
        var session = open(120, 36, page)
        #expect(session.model.screen == .elections)
        session.press("1")
        page.task?.isDone = true
        session.tell(.lesson(page))
        #expect(session.model.screen == .overview)
        #expect(LessonPage.View.names.allSatisfy { name in ViewID.allCases.contains { $0.title.lowercased() == name } })
    }

    @Test func helpBeginsWithTheWordsOfTheLesson() throws {
        var session = open(120, 36)
        session.press("?")
        let help = try #require(session.model.overlay as? GlossaryPage)
        #expect(help.words.prefix(5).contains { $0.word.name == "partition" })
    }

    @Test(arguments: [("partition", "partition"), ("conflict", "conflict"), ("stale", "stale"), ("out of date", "stale"), ("vote", "vote"), ("commit", "commit")])
    func theSearchFindsTheExactTermFirst(text: String, name: String) { #expect(Glossary.search(text).named.first?.name == name) }

    @Test func aPlaygroundOffersTheCourseAndSaysWhatBecomesOfItsData() {
        var session = Session()
        session.press(.control("n"))
        #expect(session.screen.contains("The data are deleted") && session.userCommands.isEmpty)
        session.press("y")
        #expect(session.userCommands == [.lesson(.open(nil))])
        session.model.world.cluster.keptDirectory = "~/demo"
        session.press(.control("c"))
        #expect(Quit().text(session.model).lines[0][0].text.hasSuffix("The directory stays: ~/demo."))
    }
}
