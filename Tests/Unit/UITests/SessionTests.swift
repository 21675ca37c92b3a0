import Base
import Testing
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckMonitoring
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// What a person does, key by key, against a cluster that answers.
@Suite struct SessionTests {
    static func at(_ key: String, mode: WriteMode = .readWrite, _ size: Size = Size(columns: 120, rows: 36)) -> Session {
        var session = Session(size, mode: mode)
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("2"))
        session.wait()
        session.press(KeyPress(":"))
        session.type("go \(key)\n")
        session.wait(400)
        return session
    }

    static func value(_ session: Session, _ key: String) -> String? { session.cluster.entry(Key(key)).map { String(decoding: $0.value, as: UTF8.self) } }

    /// 4 and K on the page of a node kill the leader, not that node.
    @Test func theKeysOfTheViewsLeadAwayFromEachPage() {
        for open in [[KeyPress(.enter)], [KeyPress("?")], [KeyPress(.enter), KeyPress("?")]] {
            var session = Session()
            session.model.console.hasChosenMember = false
            session.tell(.cluster(session.model.cluster))
            for key in open { session.press(key) }
            #expect(session.model.overlay != nil)
            session.press(KeyPress("4"), KeyPress("K"))
            #expect(session.model.screen == .elections && session.model.overlay == nil)
            #expect(ChaosTests.added(session).map(\.fault) == [.kill(session.model.cluster.leader!.id)])
        }
        var session = ChaosTests.open()
        session.press(.tab)
        session.press(.enter)
        #expect(session.model.overlay is ScenarioPage)
        session.press(KeyPress("4"), KeyPress("R"))
        #expect(session.model.screen == .elections && !session.commands.contains { if case .runScenario = $0 { true } else { false } })
    }

    /// A page that was opened from elsewhere, while another row is selected.
    @Test func aNodesPageActsOnTheNodeThatItShows() {
        var session = Session()
        session.tell(.cluster(session.model.cluster))
        session.model.overlay = NodePage(member: session.model.cluster.members[1].id)
        #expect(session.model.console.member == 0)
        session.press(KeyPress("P"))
        #expect(ChaosTests.added(session).map(\.fault) == [.pause(session.model.cluster.members[1].id)])
    }

    @Test func aNodesPageNamesTheUsesOfMemoryThatHaveNoRoom() throws {
        var session = Scene.play(.node, Size(columns: 120, rows: 36))
        let id = try #require(session.model.overlay as? NodePage).member
        let now = session.model.now.milliseconds * 1_000
        var sample = NodeSample(node: id, atMicroseconds: now, role: .follower, term: 12)
        sample.memory = .init(budgetBytes: 341 << 20, usedBytes: 40 << 20, fullUses: ["watch_events"])
        session.tell(.samples([sample]))
        #expect(session.screen.contains("memory budget") && session.screen.contains("watch events"))
    }

    @Test func oneRequestAtTheFirstVisitServesAllDirectories() {
        var session = Session(kind: .attached)
        session.tell(.cluster(session.model.cluster))
        #expect(session.commands.isEmpty)
        session.press(KeyPress("2"))
        session.wait()
        #expect(session.model.keys.tree.filter(\.isOpen).map(\.path) == [Key("/")], "the only directory is open")
        #expect(session.cluster.watched.map(\.isEverything) == [true])
        session.press(KeyPress("j"), KeyPress("l"))
        #expect(session.model.keys.tree.filter(\.isOpen).map(\.path) == [Key("/"), Key("/app/")])
        #expect(KeyTrustTests.directoryLoads(session) == 1)
        session.press(KeyPress("h"))
        #expect(!session.screen.contains("▸ api/"))
    }

    @Test func editWritesGuardedByTheRevisionThatWasSeen() {
        var session = Self.at("/app/web/cfg/motd")
        let revision = session.model.keys.value.current!.summary.modRevision
        session.press(KeyPress("e"), KeyPress(.end))
        session.type("!")
        session.press(.control("s"))
        #expect(session.writes.flatMap(\.edits).map(\.seen?.modRevision) == [revision])
        #expect(Self.value(session, "/app/web/cfg/motd") == "Welcome aboard.!\nMind the step.")
        #expect(session.model.keys.editor == nil)
        #expect(session.screen.contains("put ok 1.9 ms rev"))
        session.press(KeyPress("U"))
        #expect(Self.value(session, "/app/web/cfg/motd") == "Welcome aboard.\nMind the step.")
        #expect(session.screen.contains("undone: put /app/web/cfg/motd"))
    }

    @Test func oneLineJSONStaysOnOneLine() {
        var session = Self.at("/app/web/cfg/limits")
        session.press(KeyPress("e"), KeyPress(.down), KeyPress(.end), KeyPress(.backspace))
        session.type("1")
        session.press(.control("s"))
        #expect(Self.value(session, "/app/web/cfg/limits") == #"{"rps":251}"#)
    }

    @Test func aChangeMeanwhileIsShownAndNotOverwritten() {
        var session = Scene.play(.conflict, Size(columns: 120, rows: 36))
        let theirs = #"{"beta":true,"ttl":45,"regions":["eu"],"owner":null}"#
        #expect(Self.value(session, "/app/web/cfg/flags") == theirs)
        #expect(session.screen.contains("1 conflict"))
        #expect(session.screen.contains(#"+   "ttl": 60"#) && session.screen.contains(#"+   "ttl": 45"#))
        session.press(KeyPress("m"))
        #expect(Self.value(session, "/app/web/cfg/flags") == theirs, "merge is reviewed before it is written")
        session.press(.control("s"))
        #expect(Self.value(session, "/app/web/cfg/flags") == theirs, "both changed ttl")
        session.press(.control("y"), .control("s"))
        #expect(Self.value(session, "/app/web/cfg/flags")?.contains("60") == true)
        #expect(Self.value(session, "/app/web/cfg/flags")?.contains("us") == false, "their change of another line is kept")
        #expect(session.model.keys.editor == nil)
    }

    @Test func takingTheirsOrOverwritingThem() {
        var take = Scene.play(.conflict, Size(columns: 80, rows: 24))
        take.press(KeyPress("t"))
        #expect(take.model.keys.editor == nil)
        #expect(Self.value(take, "/app/web/cfg/flags")?.contains("45") == true)
        var over = Scene.play(.conflict, Size(columns: 80, rows: 24))
        over.press(KeyPress("o"))
        #expect(over.screen.contains(#"−   "ttl": 45"#))
        over.press(KeyPress("y"))
        #expect(Self.value(over, "/app/web/cfg/flags")?.contains("60") == true)
        var back = Scene.play(.conflict, Size(columns: 80, rows: 24))
        back.press(.escape)
        #expect(back.model.keys.editor?.isModified == true)
    }

    @Test func deletingAPrefixTakesItsNameAndItsCount() {
        var session = Self.at("/app/batch/").kept
        session.press(KeyPress("D"))
        #expect(session.screen.contains("40 keys"))
        session.type("batc\n")
        #expect(session.cluster.entry(Key("/app/batch/job/1")) != nil)
        session.type("h\n")
        #expect(session.cluster.entry(Key("/app/batch/job/1")) == nil)
        #expect(session.screen.contains("delete ok: 40 keys"))
        #expect(!session.screen.contains("batch/  "))
        session.press(KeyPress("U"), KeyPress("y"))
        session.wait()
        #expect(Self.value(session, "/app/batch/job/40") == "queued")
        #expect(session.model.keys.selectedRow?.path == Key("/app/batch/job/"))
    }

    @Test func aTemporaryPlaygroundAsksOnlyForYes() {
        var session = Self.at("/app/batch/")
        session.press(KeyPress("D"))
        #expect(session.screen.contains("40 keys") && session.cluster.entry(Key("/app/batch/job/1")) != nil)
        session.press(KeyPress("y"))
        #expect(session.cluster.entry(Key("/app/batch/job/1")) == nil)
        var leases = LeasesTests.play(.few)
        leases.type("Dy")
        #expect(leases.screen.contains("2 keys deleted"))
    }

    @Test func theCountMustHaveArrivedBeforeAPrefixIsDeleted() {
        var session = Self.at("/app/batch/")
        // The answer is held back.
        _ = update(&session.model, .key(KeyPress("D")), at: session.model.now)
        for character in "batch" { _ = update(&session.model, .key(KeyPress(character)), at: session.model.now) }
        let commands = update(&session.model, .key(KeyPress(.enter)), at: session.model.now)
        #expect(commands.isEmpty)
        #expect(session.screen.contains("wait until the keys are read"))
    }

    @Test func oneKeyIsDeletedWithYesAndOnAnAskingClusterByName() {
        var session = Self.at("/app/web/cfg/motd")
        session.press(KeyPress("D"), KeyPress("x"))
        #expect(Self.value(session, "/app/web/cfg/motd") != nil)
        session.press(KeyPress("y"))
        #expect(Self.value(session, "/app/web/cfg/motd") == nil)
        var asking = Self.at("/app/web/cfg/motd", mode: .ask).kept
        asking.press(KeyPress("D"), KeyPress("y"), KeyPress(.enter))
        #expect(Self.value(asking, "/app/web/cfg/motd") != nil)
        asking.press(.backspace)
        asking.type("motd\n")
        #expect(Self.value(asking, "/app/web/cfg/motd") == nil)
    }

    @Test func markedKeysAreDeletedTogetherAndComeBackTogether() {
        var session = Self.at("/app/web/cfg/flags")
        session.press(KeyPress(" "), KeyPress(" "))
        #expect(session.screen.contains("2 marked"))
        session.press(KeyPress("D"))
        #expect(session.screen.contains("2 keys will be deleted"))
        session.press(KeyPress("y"))
        #expect(Self.value(session, "/app/web/cfg/flags") == nil && Self.value(session, "/app/web/cfg/limits") == nil)
        #expect(session.model.keys.marks.isEmpty)
        session.press(KeyPress("U"), KeyPress("y"))
        #expect(Self.value(session, "/app/web/cfg/limits") == #"{"rps":250}"#)
    }

    @Test func renameMovesValueAndLeaseAndRefusesATakenName() {
        var session = Self.at("/locks/build/7a31")
        session.press(KeyPress("R"))
        for _ in 0..<4 { session.press(.backspace) }
        session.type("8b\n")
        #expect(session.cluster.entry(Key("/locks/build/8b"))?.summary.lease == 0x7a31)
        #expect(Self.value(session, "/locks/build/7a31") == nil)
        session.wait(300)
        #expect(session.model.keys.selectedKey == Key("/locks/build/8b"), "the selection follows")
        session.press(KeyPress("R"), .control("u"))
        session.type("registry\n")
        #expect(session.screen.contains("! registry  exists"))
        #expect(Self.value(session, "registry") == "plain key without a separator")
    }

    @Test func historyShowsOldVersionsAndRestoresOneAsANewRevision() {
        var session = Self.at("/app/web/cfg/flags")
        #expect(session.screen.contains("beta  false → true"))
        session.press(KeyPress("t"), KeyPress("j"), KeyPress("j"), KeyPress(.enter))
        #expect(session.screen.contains("an old value"))
        #expect(session.screen.contains(#""beta": false"#))
        session.press(KeyPress("R"))
        #expect(Self.value(session, "/app/web/cfg/flags") == #"{"beta":false,"ttl":3}"#)
        #expect(session.cluster.entry(Key("/app/web/cfg/flags"))?.summary.version == 4)
    }

    @Test func aRestoreKeepsAValueThatHistoryDidNotList() throws {
        var session = Self.at("/app/web/cfg/flags")
        session.press(KeyPress("t"), KeyPress("j"))
        session.cluster.put("/app/web/cfg/flags", "theirs")
        // The value panel has read the new version, and History has not.
        let entry = try #require(session.cluster.entry(Key("/app/web/cfg/flags")))
        session.model.keys.value.current = KeyValue(summary: entry.summary, value: entry.value)
        session.press(KeyPress("R"))
        #expect(Self.value(session, "/app/web/cfg/flags") == "theirs")
        #expect(session.screen.contains("changed by another client"))
    }

    @Test func filterFindsAnywhereAndEnterGoesThere() {
        var session = Self.at("/registry")
        session.press(KeyPress("/"))
        session.type("quota")
        session.wait()
        #expect(session.screen.contains("2 matches"))
        session.press(KeyPress(.enter), KeyPress("j"), KeyPress(.enter))
        session.wait()
        #expect(session.model.keys.search == nil)
        #expect(session.model.keys.selectedKey == Key("/app/api/quota/us"))
        session.press(KeyPress("/"))
        session.type("/svc/")
        session.wait()
        #expect(session.commands.contains { if case .search(_, let request) = $0 { request.prefix == Key("/svc/") } else { false } }, "a path is asked as a prefix")
        session.press(.escape)
        #expect(session.model.keys.search == nil)
    }

    @Test func theTreeFollowsOthersAndMarksWhatChanged() {
        var session = Self.at("/app/web/cfg/flags")
        session.meanwhile { $0.put("/app/web/cfg/flags", #"{"beta":false}"#) }
        session.wait(300)
        #expect(session.screen.contains(#""beta": false"#), "the value on the screen is the new one")
        session.meanwhile { $0.put("/app/web/cfg/aaa", "first") }
        #expect(session.screen.contains("aaa"))
        #expect(session.model.keys.selectedKey == Key("/app/web/cfg/flags"), "the selection stays on its key")
        session.meanwhile { $0.delete(Key("/app/web/cfg/aaa")) }
        #expect(!session.screen.contains("aaa"))
        session.meanwhile { $0.delete(Key("/app/web/cfg/flags")) }
        session.wait(300)
        #expect(session.model.keys.selectedKey != Key("/app/web/cfg/flags"))
    }

    @Test func aStreamThatMissedChangesHasTheListReadAgain() {
        var session = Self.at("/app/web/cfg/flags")
        session.cluster.put("/app/web/cfg/missed", "x")
        session.cluster.changes = []
        #expect(!session.screen.contains("missed"))
        session.tell(.keysStale)
        session.wait(300)
        #expect(session.screen.contains("missed"))
        #expect(session.model.keys.selectedKey == Key("/app/web/cfg/flags"))
    }

    @Test func aClockSetBackStopsNothing() {
        var session = Self.at("/app/web/cfg/flags")
        let earlier = session.model.now.earlier(by: .minutes(60))
        _ = update(&session.model, .tick, at: earlier)
        #expect(session.model.now == earlier)
        session.press(KeyPress("j"))
        session.wait(300)
        #expect(session.model.keys.value.current?.path == Key("/app/web/cfg/limits"))
        session.wait(2_500)
        #expect(session.model.rates.perSecond.count >= 2)
    }

    @Test func flatListAndOtherSeparators() {
        var session = Self.at("/app/web/cfg/flags")
        session.press(KeyPress("s"))
        session.wait()
        #expect(session.model.keys.selectedKey == Key("/app/web/cfg/flags"))
        #expect(session.screen.contains("/app/web/cfg/motd"))
        session.press(KeyPress(":"))
        session.type("separator .\n")
        session.wait()
        #expect(session.model.keys.tree.separator == UInt8(ascii: "."))
        #expect(session.screen.contains("tree ."))
    }

    @Test func bottomOfALongListIsLoadedFromItsEnd() {
        var session = Session()
        session.model.screens[KeysScreen.self].present = IndexLoader(.all, limitBytes: 1 << 20)
        for index in 10_000..<60_000 { session.cluster.put("k\(index)", "x") }
        session.cluster.changes = []
        session.press(KeyPress("2"))
        session.wait()
        session.press(KeyPress("G"))
        session.wait()
        #expect(session.model.keys.selectedKey == Key("registry"))
        #expect(session.model.keys.tree.count < 13_000)
        for _ in 0..<40 { session.press(.pageUp) }
        session.wait()
        #expect(session.model.keys.selectedRow?.isGap == false)
        session.press(KeyPress("g"))
        #expect(session.model.keys.selection == 0)
    }

    @Test func binaryValuesAreShownAndEditedAsHex() {
        var session = Self.at("bin\\x00\\xff")
        #expect(session.screen.contains("hex · 5 B"))
        session.press(KeyPress("e"))
        #expect(session.screen.contains("00 01 02 ff 41"))
        session.press(.end)
        session.type(" 7")
        session.press(.control("s"))
        #expect(session.screen.contains("hex digits are not complete"))
        session.type("f")
        session.press(.control("s"))
        #expect(session.cluster.entry(Key([0x62, 0x69, 0x6e, 0x00, 0xff]))?.value == [0, 1, 2, 0xff, 0x41, 0x7f])
    }

    @Test func externalEditorComesBackGuardedAndKeepsMissingLineEnd() {
        var session = Self.at("/app/web/cfg/motd")
        session.press(KeyPress("v"))
        guard case .openEditor(let id, let content, let kind, _)? = session.consoleCommands.last else { Issue.record("no editor"); return }
        #expect(String(decoding: content, as: UTF8.self) == "Welcome aboard.\nMind the step." && kind == "txt")
        session.tell(.editorClosed(id, content: content + [0x0a], message: nil))
        #expect(session.screen.contains("unchanged but for the end of the last line"))
        session.press(KeyPress("v"))
        guard case .openEditor(let again, _, _, _)? = session.consoleCommands.last else { Issue.record("no editor"); return }
        session.tell(.editorClosed(again, content: Array("Hello\n".utf8), message: nil))
        #expect(Self.value(session, "/app/web/cfg/motd") == "Hello")
    }

    @Test func newKeyIsWrittenOnlyIfItDoesNotExist() {
        var session = Self.at("/app/web/cfg/flags")
        session.press(KeyPress("A"))
        #expect(session.screen.contains("/app/web/cfg/"))
        session.type("fresh\n")
        session.type("v")
        session.press(.control("s"))
        #expect(Self.value(session, "/app/web/cfg/fresh") == "v")
        session.wait()
        #expect(session.model.keys.selectedKey == Key("/app/web/cfg/fresh"))
        session.press(KeyPress("A"))
        session.type("raced\n")
        session.type("mine")
        session.meanwhile { $0.put("/app/web/cfg/raced", "theirs") }
        session.press(.control("s"))
        #expect(Self.value(session, "/app/web/cfg/raced") == "theirs")
        #expect(session.screen.contains("1 conflict"))
    }

    @Test func askModeShowsTheChangeBeforeItWritesIt() {
        var session = Self.at("/app/web/cfg/limits", mode: .ask)
        session.press(KeyPress("e"), KeyPress(.down), KeyPress(.end))
        session.type("9")
        session.press(.control("s"))
        #expect(session.screen.contains("Review: put"))
        #expect(session.screen.contains(#"+   "rps": 2509"#))
        #expect(Self.value(session, "/app/web/cfg/limits") == #"{"rps":250}"#)
        session.press(KeyPress("y"))
        #expect(Self.value(session, "/app/web/cfg/limits") == #"{"rps":2509}"#)
    }

    @Test func mouseSelectsOpensAndScrolls() {
        var session = Session()
        session.tell(.cluster(session.model.cluster))
        let tab = session.model.tabBar!.tabs[1].rect
        session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: tab.column + 2, row: tab.row))))
        #expect(session.model.screen == .keys)
        session.wait()
        let first = session.model.keys.list.area.row
        session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: 5, row: first + 1))))
        #expect(session.model.keys.selection == 1)
        session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: 5, row: first))))
        session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: 5, row: first))))
        #expect(session.screen.contains("› /"))
        // Sooner, it would be a triple click.
        session.wait(1_000)
        session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: 5, row: first))))
        session.wait()
        #expect(session.screen.contains("▾ /"))
        session.act(.mouse(MouseEvent(kind: .wheelDown, position: Position(column: 5, row: first + 3))))
        #expect(session.model.keys.selection == 3)
    }

    @Test func nodeKeysSendTheirCommandsAndToggle() {
        var session = Session()
        session.tell(.cluster(session.model.cluster))
        session.press(KeyPress("P"), KeyPress("X"), KeyPress("K"), KeyPress("L"), KeyPress("W"))
        let id = session.model.cluster.members[0].id
        let expected: [(ClusterCommand) -> Bool] = [
            { if case .addFault(_, .pause(id), _) = $0 { true } else { false } }, { if case .addFault(_, .isolate(id), _) = $0 { true } else { false } },
            { if case .addFault(_, .kill(id), _) = $0 { true } else { false } }, { if case .transferLeadership(_, id) = $0 { true } else { false } },
            { if case .setWorkload(_, .some) = $0 { true } else { false } },
        ]
        #expect(session.userCommands.count == 5)
        for (command, isExpected) in zip(session.userCommands, expected) { #expect(isExpected(command), "\(command)") }
        var state = session.model.cluster
        state.members[0].presence = .paused(since: session.model.now)
        session.tell(.cluster(state))
        session.press(KeyPress("P"))
        #expect({ if case .healFault(_, .pause(id))? = session.commands.last { true } else { false } }())
        state.members[0].presence = .down(since: session.model.now, reason: "killed")
        session.tell(.cluster(state))
        session.press(KeyPress("K"))
        #expect(session.screen.contains("n1 is down: R restarts it"))
        session.press(KeyPress("R"))
        #expect({ if case .restartNode(_, id)? = session.commands.last { true } else { false } }())
    }

    @Test func anElectionReadsAsOneLine() {
        let screen = Scene.play(.overview, Size(columns: 80, rows: 24)).screen
        #expect(screen.contains("  n3 took over from n1. No writes for 1,083 ms."))
        let event = ClusterEvent(
            id: 1, at: Moment(milliseconds: 0), kind: .elected(leader: "n3", previous: "n1", fromTerm: 11, term: 12, unavailableMilliseconds: 1_080, toleranceMilliseconds: nil))
        #expect(EventText(event).spans(width: 40).map(\.text).joined() == "♛  n3 leads; no writes for 1,080 ms")
    }
}
