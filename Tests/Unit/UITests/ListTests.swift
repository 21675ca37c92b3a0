import Base
import QuarterdeckAuth
import QuarterdeckTestNeeds
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// What every list has in common: movement, filter, mouse and drawing.
@Suite(.needs) struct ListTests {
    static func cursor(_ count: Int, rows: Int = 10) -> ListCursor {
        var cursor = ListCursor()
        cursor.resize(to: count)
        cursor.fit(Rect(column: 2, row: 3, columns: 40, rows: rows))
        return cursor
    }

    // MARK: Moving

    @Test func movementStopsAtBothEnds() {
        var cursor = Self.cursor(25)
        cursor.move(.up)
        #expect(cursor.selection == 0 && cursor.beyond == -1)
        cursor.move(.bottom)
        #expect(cursor.selection == 24 && cursor.top == 15)
        cursor.move(.down)
        #expect(cursor.selection == 24 && cursor.beyond == 1)
        cursor.move(.up)
        #expect(cursor.selection == 23 && cursor.top == 15 && cursor.beyond == 0)
        cursor.move(.top)
        #expect(cursor.selection == 0 && cursor.top == 0)
    }

    @Test func pageKeysMoveByTheRowsInSight() {
        var cursor = Self.cursor(25)
        cursor.move(.pageDown)
        #expect(cursor.selection == 10 && cursor.top == 1)
        cursor.move(.halfDown)
        #expect(cursor.selection == 15)
        cursor.move(.pageDown)
        #expect(cursor.selection == 24)
        cursor.move(.halfUp)
        cursor.move(.pageUp)
        #expect(cursor.selection == 9 && cursor.top == 9)
        let isMove = cursor.move(.open)
        #expect(!isMove && cursor.selection == 9)
    }

    @Test(arguments: [0, 1]) func aListWithoutChoiceStaysWhereItIs(count: Int) {
        var cursor = Self.cursor(count)
        for verb in [Verb.down, .up, .pageDown, .pageUp, .halfDown, .halfUp, .bottom, .top] {
            cursor.move(verb)
            #expect(cursor.selection == 0 && cursor.top == 0)
        }
        #expect((cursor.clickedRow(at: Position(column: 5, row: 3)) == 0) == (count == 1))
        #expect(cursor.clickedRow(at: Position(column: 5, row: 4)) == nil)
    }

    /// Whatever happens, the selected row exists and is in sight, and no room is left below the last row.
    @Test(arguments: [71, 72, 73, 74] as [UInt64]) func theSelectedRowIsInSight(seed: UInt64) {
        var random = Seeded(seed)
        var cursor = Self.cursor(40), count = 40
        for step in 0..<2_000 {
            switch Int.random(in: 0..<6, using: &random) {
            case 0:
                count = Int.random(in: 0...60, using: &random)
                cursor.resize(to: count)
            case 1: cursor.resize(to: count, selecting: Int.random(in: 0...60, using: &random))
            case 2: cursor.fit(Rect(column: 0, row: 0, columns: 9, rows: Int.random(in: 1...30, using: &random)))
            case 3: cursor.select(Int.random(in: -5...70, using: &random))
            case 4: cursor.reveal(Int.random(in: -5...70, using: &random))
            default: cursor.move(by: Int.random(in: -20...20, using: &random))
            }
            let rows = cursor.area.rows
            #expect(cursor.selection == 0 || cursor.selection < count, "seed \(seed) step \(step)")
            #expect((cursor.top..<cursor.top + rows).contains(cursor.selection), "seed \(seed) step \(step)")
            #expect(cursor.top == 0 || cursor.top + rows <= count, "seed \(seed) step \(step)")
        }
    }

    /// Where nothing is marked yet, the first key shows where one is.
    @Test func theFirstKeyMarksTheRow() {
        var cursor = Self.cursor(25)
        cursor.isUnmarked = true
        cursor.move(.down)
        #expect(cursor.selection == 0 && !cursor.isUnmarked)
        cursor.move(.down)
        #expect(cursor.selection == 1)
    }

    @Test func aPageScrollsAndStopsAtItsEnd() {
        var page = ListCursor(isPage: true)
        page.resize(to: 25)
        page.fit(Rect(column: 0, row: 0, columns: 40, rows: 10))
        page.move(.down)
        #expect(page.top == 1)
        page.move(.bottom)
        #expect(page.top == 15)
        page.jump(forward: true) { $0 == 20 }
        #expect(page.top == 20, "what one jumps to is the first row")
        page.jump(forward: false) { $0 == 3 }
        #expect(page.top == 3)
    }

    /// A press costs the same in a list of any length. (The best of several, since machines are busy.)
    @Test func aKeyPressCostsTheSameWithAHundredThousandRows() {
        var panel = ListPanel<Int>()
        panel.show(Array(0..<100_000))
        panel.cursor.fit(Rect(column: 0, row: 1, columns: 100, rows: 50))
        let columns: [Column<Int>] = [Column("ROW", 10, .right, rank: 0) { .text(String($0)) }, Column("TEXT", 10, rank: 1, isFlexible: true) { .text("row \($0)") }]
        var canvas = Canvas(size: Size(columns: 100, rows: 52))
        let best = [Verb.down, .pageDown, .halfDown, .bottom, .up, .pageUp, .top, .down, .down].map { verb in
            ContinuousClock().measure {
                panel.cursor.move(verb)
                panel.show(panel.rows)
                canvas.list(Table(panel.rows, columns), panel.cursor, panel.area)
            }
        }.min()!
        #expect(best < .milliseconds(5), "\(best)")
    }

    // MARK: Filter

    @Test func aFilterIsTypedAndTakenBack() {
        var cursor = Self.cursor(25)
        /// The keys that the filter takes; the others are for the list.
        func typed(_ keys: KeyPress...) -> [Bool] { keys.map { cursor.type($0) } }
        #expect(typed(KeyPress("a")) == [false])
        cursor.startFilter()
        #expect(typed(KeyPress("a"), KeyPress("b"), KeyPress(.backspace), KeyPress(.down)) == [true, true, true, false])
        #expect(cursor.filter.text == "a" && cursor.isFiltered && cursor.showsFilter)
        #expect(typed(KeyPress(.enter), KeyPress("b")) == [true, false])
        #expect(!cursor.isFiltering && cursor.showsFilter)
        cursor.startFilter()
        #expect(typed(KeyPress(.escape)) == [true])
        #expect(!cursor.showsFilter && !cursor.isFiltered)
    }

    // MARK: Rows with identities

    @Test func theSelectionFollowsItsRow() {
        var panel = ListPanel<Int>()
        #expect(panel.selected == nil)
        panel.show(Array(0..<100))
        panel.cursor.fit(Rect(column: 0, row: 0, columns: 40, rows: 10))
        panel.select(50)
        let place = panel.cursor.selection - panel.cursor.top
        panel.show([-3, -2, -1] + (0..<100))
        #expect(panel.selected == 50 && panel.selection == 53 && panel.selection - panel.top == place, "at its place on the screen")
        panel.show((0..<100).reversed())
        #expect(panel.selected == 50)
        panel.select(1_000)
        #expect(panel.selected == 50)
        panel.show([])
        #expect(panel.selected == nil)
    }

    @Test func nothingIsDoneToTheRowBehindOneThatDisappeared() {
        let now = Moment(milliseconds: 10_000)
        var panel = ListPanel<String>()
        panel.show(["a", "b", "c"], at: now)
        panel.select("b")
        #expect(panel.obstacle(at: now) == nil)
        panel.show(["a", "c"], at: now)
        #expect(panel.selected == "c" && panel.obstacle(at: now) != nil)
        #expect(panel.obstacle(at: now.later(by: .milliseconds(500))) == nil)
        panel.cursor.move(.up)
        #expect(panel.obstacle(at: now) == nil, "this row was chosen")
        let chosen = [["a", "c"], ["c"]].map { panel.choose(in: $0) }
        #expect(chosen == ["a", nil])
    }

    // MARK: Lines that come all the time

    @Test func newLinesAreFollowedUntilThePersonMoves() {
        var lines = LineBuffer<Int>(limit: 100)
        lines.cursor.fit(Rect(column: 0, row: 0, columns: 40, rows: 10))
        lines.append(0..<50) { _ in true }
        let (newest, older, newer) = (Verb.bottom, Verb.up, Verb.down)
        func inSight() -> [Int] { Array(lines.rows.dropFirst(lines.cursor.top).prefix(10)) }
        func move(_ verb: Verb) {
            lines.cursor.move(verb)
            lines.moved()
        }
        #expect(inSight().contains(49) && lines.selected == nil)
        move(older)
        #expect(lines.selected == 49, "the first key marks the newest")
        move(older)
        let before = inSight()
        lines.append(50..<80) { _ in true }
        #expect(lines.selected == 48 && inSight() == before && lines.newer == 30)
        lines.filter(isOn: true) { $0 % 2 == 0 }
        #expect(lines.selected == 48 && lines.rows.count == 25 && lines.passingCount == 40)
        lines.filter(isOn: false) { _ in true }
        // What is overwritten cannot stay selected.
        lines.append(80..<170) { _ in true }
        #expect(lines.selected == 70 && lines.newer == 90)
        move(newest)
        #expect(lines.selected == nil && inSight().contains(169))
        move(older)
        move(newer)
        #expect(!lines.isHeld, "beyond the newest row, it follows again")
    }

    // MARK: Drawing and mouse

    @Test func everyWidthIsDrawnInItsPlace() {
        let columns: [Column<Int>] = [
            Column("NUMBER", 8, .right, rank: 0) { .text(String(repeating: "9", count: $0)) }, Column("NAME", 12, rank: 1) { _ in .tail("/a/long/path/to/a/key", .ink(.text)) },
            Column("TEXT", 10, rank: 2, isFlexible: true) { _ in .text("日本 a text that is longer than its column") },
        ]
        for width in 0...60 {
            for look in [ListLook.panel, .overlay] {
                var canvas = Canvas(size: Size(columns: 70, rows: 9))
                canvas.list(Table(0..<20, columns), Self.cursor(20, rows: 5), Rect(column: 4, row: 2, columns: width, rows: 5), look)
                // The arrow of a panel is in its margin.
                let margin = look.arrow < 0 ? Rect.marginColumns : 0
                for row in 0..<9 {
                    for column in 0..<70 where !(4 - margin..<4 + width).contains(column) || !(1..<7).contains(row) {
                        if canvas.grid[column, row].scalar != 0x20 { Issue.record("width \(width): something at \(column), \(row)") }
                    }
                }
            }
        }
    }

    @Test func theSelectedRowHasAnArrowAndTheOthersNone() {
        var canvas = Canvas(size: Size(columns: 20, rows: 4))
        var cursor = Self.cursor(3, rows: 3)
        cursor.move(.down)
        let table = Table(["a", "b", "c"], [Column("NAME", 6, rank: 0) { .text($0) }])
        canvas.list(table, cursor, Rect(column: 2, row: 1, columns: 10, rows: 3))
        #expect(canvas.grid.lines.map { $0.prefix(4) } == ["  NA", "  a", "▸ b", "  c"])
    }

    /// The wheel moves in the list below the mouse, a press selects, and one on the selected row opens it: in each list.
    @Test func theMouseMeansTheSameInEveryList() {
        var session = LeasesTests.play(.many)
        func leases() -> ListCursor { session.model.leases.leases.cursor }
        let area = leases().area
        func mouse(_ kind: MouseEvent.Kind, _ row: Int) { session.act(.mouse(MouseEvent(kind: kind, position: Position(column: area.column + 4, row: area.row + row)))) }
        mouse(.leftPress, 4)
        #expect(leases().selection == 4 && session.model.panel == .leaseList)
        mouse(.wheelDown, 0)
        #expect(leases().selection == 7)
        mouse(.wheelUp, 0)
        #expect(leases().selection == 4)
        mouse(.leftPress, 4)
        #expect(session.model.panel == .leaseKeys)
    }
}

/// Lists change while a person reads them. What is done, is done to the row that was seen as selected.
@Suite struct ListActTests {
    @Test(arguments: ["1", "9"] as [Character]) func membersMayChangePlaces(screen: Character) {
        var session = ChaosTests.open()
        let ids = (0..<5).map(Sample.id)
        session.press(KeyPress(screen), KeyPress("j"))
        var state = session.model.cluster
        state.members.reverse()
        session.tell(.cluster(state))
        session.press(KeyPress("K"))
        #expect(ChaosTests.added(session).map(\.fault) == [.kill(ids[1])])
        state.members.removeAll { $0.id == ids[1] }
        session.tell(.cluster(state))
        session.press(KeyPress("K"))
        #expect(ChaosTests.added(session).count == 1 && session.screen.contains("the selected row has just disappeared"))
    }

    @Test func activeFaultsEndAndBegin() {
        var session = ChaosTests.open()
        let ids = (0..<5).map(Sample.id), now = session.model.now
        let faults = (0..<4).map { ActiveFault(id: $0 + 1, fault: .pause(ids[$0]), since: now) }
        session.tell(.faults(faults))
        session.press(KeyPress(.tab), KeyPress(.tab), KeyPress("j"), KeyPress("j"))
        session.tell(.faults([faults[2], faults[3]]))
        session.press(KeyPress("D"))
        #expect({ if case .healFault(_, .pause(ids[2]))? = session.commands.last { true } else { false } }())
        let count = session.commands.count
        session.tell(.faults([faults[3]]))
        session.press(KeyPress("D"))
        #expect(session.commands.count == count)
        session.wait(600)
        session.press(KeyPress("D"))
        #expect({ if case .healFault(_, .pause(ids[3]))? = session.commands.last { true } else { false } }())
    }

    @Test func scenariosAreReadAgain() {
        var session = ChaosTests.open()
        func scenario(_ name: String) -> ScenarioSummary { ScenarioSummary(name: name, title: name, description: "") }
        session.tell(.scenarios([scenario("b"), scenario("c"), scenario("d")]))
        session.press(KeyPress(.tab), KeyPress("j"))
        session.tell(.scenarios([scenario("a"), scenario("b"), scenario("c"), scenario("d")]))
        session.type("\n\n")
        #expect({ if case .runScenario(_, "c")? = session.commands.last { true } else { false } }(), "\(session.commands.suffix(1))")
    }

    @Test func leasesEnd() {
        var session = LeasesTests.play(.few)
        session.press(KeyPress("j"), KeyPress("j"))
        let lease = session.model.leases.selected!, first = session.model.leases.rows[0]
        session.cluster.leases.all.removeAll { $0.id == first }
        session.wait(6_000)
        #expect(!session.model.leases.rows.contains(first) && session.model.leases.selected == lease)
        session.press(KeyPress("R"))
        #expect(session.commands.contains { if case .leases(.renew(_, lease)) = $0 { true } else { false } })
    }

    @Test func usersAreAddedElsewhere() {
        var session = AccessTests.play(.on)
        session.press(KeyPress("j"))
        func users() -> ListPanel<UserName> { session.model.screens[AccessScreen.self].userList }
        let user = users().selected!
        session.cluster.accounts.add(.addUser("aaa", nil))
        session.wait(12_000)
        #expect(users().selected == user && users().rows.contains("aaa"))
        session.press(KeyPress("D"))
        #expect(((session.model.overlay as? QuarterdeckScreenKit.Confirmation)?.question as? ChangeAccess)?.steps == [.deleteUser(user)])
    }

    /// Another write makes a newer version while one looks at the history.
    @Test func versionsAreWritten() {
        var session = SessionTests.at("/app/web/cfg/flags")
        session.press(KeyPress("t"), KeyPress("j"), KeyPress("j"))
        let version = session.model.keys.historyVersion!
        #expect(version.version == 1)
        session.meanwhile { $0.put("/app/web/cfg/flags", "new") }
        session.wait()
        #expect(session.model.keys.history.versions.count == 4 && session.model.keys.historyVersion == version)
        session.press(KeyPress("R"))
        #expect(session.cluster.entry(Key("/app/web/cfg/flags"))?.value == version.value)
    }

    @Test func keysAreWrittenAndDeletedAround() {
        var session = SessionTests.at("/app/web/cfg/limits")
        session.meanwhile { cluster in
            cluster.put("/app/web/cfg/aaa", "x")
            cluster.delete(Key("/app/web/cfg/flags"))
            cluster.put("/app/web/cfg/bbb", "x")
        }
        #expect(session.model.keys.selectedKey == Key("/app/web/cfg/limits"))
        session.press(KeyPress("D"))
        #expect(session.screen.contains("/app/web/cfg/limits"))
    }

    @Test func bookmarksAreSorted() {
        var session = SessionTests.at("/app/web/cfg/limits")
        for key in ["/b", "/c", "/d"] { session.cluster.bookmarks.insert(Key(key)) }
        session.tell(.bookmarks(["/b", "/c", "/d"].map { Key($0) }))
        session.press(KeyPress("'"), KeyPress("j"))
        // Another console adds one.
        session.cluster.bookmarks.insert(Key("/a"))
        session.tell(.bookmarks(["/a", "/b", "/c", "/d"].map { Key($0) }))
        session.press(KeyPress("d"))
        #expect(session.cluster.bookmarks == Set(["/a", "/b", "/d"].map { Key($0) }))
    }

    /// What cannot be done goes down in the list, and what moves up is not meant.
    @Test func thePaletteIsSortedAnew() {
        var session = ChaosTests.open()
        session.press(KeyPress("1"), KeyPress(":"))
        session.type("kill n")
        #expect((session.model.overlay as? Menu)?.selected?.title == "kill n1")
        var state = session.model.cluster
        state.members[0].presence = .down(since: session.model.now, reason: "killed")
        session.tell(.cluster(state))
        session.press(KeyPress(.enter))
        #expect(ChaosTests.added(session).isEmpty, "\(ChaosTests.added(session))")
    }
}
