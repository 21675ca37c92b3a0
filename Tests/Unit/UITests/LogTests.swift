import QuarterdeckTestNeeds
import QuarterdeckValues
import Testing
@testable import QuarterdeckClusterScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

extension LogState {
    fileprivate mutating func move(_ rows: Int) {
        lines.cursor.move(by: rows)
        lines.moved()
    }
}

@Suite(.needs) struct LogTests {
    static func line(_ number: Int, node: MemberID = 1, level: LogLine.Level = .info, text: String? = nil) -> LogLine {
        LogLine(at: Moment(milliseconds: Int64(number)), node: node, level: level, part: "raft", text: text ?? "line \(number)")
    }

    static func open(_ lines: Int = 120) -> Session {
        var session = Session(Size(columns: 120, rows: 36))
        session.tell(.cluster(session.model.cluster))
        session.tell(.logs((0..<lines).map { line($0, node: Sample.id($0 % 3), level: LogLine.Level.allCases[$0 % 5]) }))
        session.press(KeyPress("0"))
        return session
    }

    @Test func theRingKeepsTheNewestAndCountsAll() {
        var log = LogState()
        for start in stride(from: 0, to: 50_000, by: 700) { log.heard((start..<min(50_000, start + 700)).map { Self.line($0) }) }
        #expect(log.lines.appended == 50_000 && log.lines.count == LogState.limit)
        #expect(log.lines.kept.first?.text == "line 30000" && log.lines.kept.last?.text == "line 49999")
        #expect(log.lines.rows.suffix(3).map(\.text) == ["line 49997", "line 49998", "line 49999"])
        log.heard((50_000..<90_000).map { Self.line($0) })
        #expect(log.lines.count == LogState.limit && log.lines.kept.first?.text == "line 70000")
    }

    @Test func aBatchIsSortedByTimeAndKeepsTheOrderOfEquals() {
        var log = LogState()
        log.heard([Self.line(3), Self.line(1, text: "a"), Self.line(1, text: "b"), Self.line(2)])
        #expect(log.lines.kept.map(\.text) == ["a", "b", "line 2", "line 3"])
    }

    /// What another log brings late comes where it belongs, and what is held stays held.
    @Test func thePastOfAnotherLogComesWhereItBelongs() {
        var log = LogState()
        log.heard([Self.line(10), Self.line(20), Self.line(30), Self.line(40)])
        log.move(-1)
        log.move(-1)
        let chosen = log.lines.selected
        #expect(chosen?.text == "line 30")
        let late = [5, 15, 20, 25, 50].map { number in
            var line = Self.line(number, text: "late \(number)")
            line.source = "n2"
            return line
        }
        log.heard(late)
        #expect(log.lines.kept.map(\.text) == ["late 5", "line 10", "late 15", "line 20", "late 20", "late 25", "line 30", "line 40", "late 50"])
        #expect(log.lines.selected == chosen)
        log.filter.origin = .source("n2")
        #expect(log.lines.kept == late)
        #expect(log.sources == ["n2"])
        log.lines.clear()
        log.heard([Self.line(1)])
        #expect(log.lines.count == 1)
    }

    /// Against the plain list: every filter, held or not, while lines come and the ring turns.
    @Test(arguments: [91, 92, 93, 94, 95, 96] as [UInt64])
    func whatIsShownIsWhatPassesTheFilters(seed: UInt64) {
        var random = Seeded(seed)
        var log = LogState()
        var all: [LogLine] = []
        var node: MemberID?
        for step in 0..<30 {
            let batch = (0..<Int.random(in: 0...1_800, using: &random)).map { _ in
                Self.line(all.count, node: MemberID(.random(in: 0...3, using: &random)), level: LogLine.Level.allCases.randomElement(using: &random)!, text: ["Vote granted", "fsync took", "vote refused"].randomElement(using: &random)! + " \(step)")
            }
            all += batch
            log.heard(batch)
            switch Int.random(in: 0..<8, using: &random) {
            case 0: log.filter.level = [.debug, .info, .warning, .error].randomElement(using: &random)!
            case 1:
                node = Bool.random(using: &random) ? nil : MemberID(.random(in: 0...3, using: &random))
                log.filter.origin = node.map { $0 == 0 ? .console : .node($0) }
            case 2: log.filter.words = Filter(["vote", "", "Vote", "took"].randomElement(using: &random)!, for: [])
            case 3: log.filter.showsAll.toggle()
            case 4: log.move(Int.random(in: -60...60, using: &random))
            case 5: log.lines.follow()
            case 6: _ = log.jump(Bool.random(using: &random) ? 1 : -1)
            default: break
            }
            log.lines.cursor.fit(Rect(column: 0, row: 0, columns: 80, rows: 20))
            let needle = log.filter.words.text
            let folds = needle == needle.lowercased()
            let passing = all.suffix(LogState.limit).filter { line in
                line.level >= log.filter.level && (node == nil || line.node == node) && (needle.isEmpty || log.filter.showsAll || (folds ? line.text.lowercased() : line.text).contains(needle))
            }
            #expect(log.lines.kept == Array(passing), "seed \(seed) step \(step)")
            #expect(Array(log.lines.rows) == (log.lines.isHeld ? Array(log.lines.kept.prefix(log.lines.rows.count)) : log.lines.kept))
            let cursor = log.lines.cursor
            if !log.lines.isHeld { #expect(cursor.selection == max(0, passing.count - 1), "seed \(seed) step \(step)") }
            #expect(passing.isEmpty || (cursor.top..<cursor.top + 20).contains(cursor.selection), "seed \(seed) step \(step): the selection is out of sight")
        }
    }

    @Test func aFilterMatchesTheLevelThatARowShows() {
        var log = LogState()
        log.heard([Self.line(1, level: .info), Self.line(2, level: .warning)])
        log.filter.words = Filter("warn", for: [])
        #expect(log.lines.kept.map(\.level) == [.warning])
    }

    @Test func holdingKeepsTheScreenWhileLinesCome() {
        var session = Self.open()
        session.press(KeyPress(" "))
        func shown() -> [Substring] { session.screen.split(separator: "\n").filter { $0.contains(" raft ") }.map { $0.dropLast() } }
        let before = shown()
        session.tell(.logs((200..<260).map { Self.line($0, level: .info) }))
        #expect(before.count > 10 && shown() == before)
        #expect(session.screen.contains("‖ frozen · ▼ 60 newer · space follows"))
        session.press(KeyPress(" "))
        #expect(session.screen.contains("line 259"))
    }

    @Test func levelNodeAndTextNarrow() {
        var session = Self.open()
        #expect(session.screen.contains("96 of 120 lines"))
        session.press(KeyPress("v"))
        #expect(session.screen.contains("level ≥ WARN"))
        #expect(session.screen.contains("72 of 120 lines"))
        session.press(KeyPress("l"))
        #expect(session.screen.contains("[n1]"))
        #expect(session.screen.contains("24 of 120 lines"))
        session.press(KeyPress("h"), KeyPress("h"))
        #expect(session.screen.contains("[console]"))
        #expect(session.screen.contains("no line passes the filters"))
        session.press(KeyPress("l"), KeyPress("/"))
        session.type("line 11")
        #expect(session.model.log.lines.rows.count == 6)
        session.press(KeyPress(.enter), KeyPress("m"))
        #expect(session.screen.contains("matches highlighted"))
        session.press(KeyPress("n"), KeyPress("n"))
        #expect(session.model.log.lines.selected?.text.hasPrefix("line 11") == true)
        session.press(.escape)
        #expect(!session.model.log.lines.cursor.isFiltered && session.model.screen == .log)
        session.press(.escape)
        #expect(!session.model.log.lines.isHeld)
        session.press(.escape)
        #expect(session.model.screen == .overview)
    }

    @Test func copyAndExportGiveWholeLines() {
        var session = Self.open(5)
        session.press(KeyPress("y"))
        #expect({ if case .copyToClipboard(_, "1970-01-01T00:00:00.004Z n2 FATAL raft: line 4")? = session.consoleCommands.last { true } else { false } }(), "\(session.consoleCommands)")
        session.press(KeyPress("o"))
        session.press(.control("u"))
        session.type("/tmp/x.log\n")
        guard case .export(_, "/tmp/x.log", let content)? = session.consoleCommands.last else { Issue.record("nothing exported"); return }
        #expect(String(decoding: content, as: UTF8.self) == """
        1970-01-01T00:00:00.001Z n2 INFO raft: line 1
        1970-01-01T00:00:00.002Z n3 WARN raft: line 2
        1970-01-01T00:00:00.003Z n1 ERROR raft: line 3
        1970-01-01T00:00:00.004Z n2 FATAL raft: line 4

        """)
    }

    @Test func mouseChoosesANodeAndALine() {
        var session = Self.open()
        session.click("n2", inRowWith: "[all]")
        #expect(session.screen.contains("[n2]"))
        let rows = session.model.log.lines.cursor.area, top = session.model.log.lines.cursor.top
        session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: 10, row: rows.row + 3))))
        // The whole text of the selected line takes rows, and what was clicked stays under the mouse.
        #expect(session.model.log.lines.cursor.area.rows == rows.rows - 5)
        #expect(session.model.log.lines.cursor.selection == top + 3 && session.model.log.lines.cursor.top == top)
    }

    @Test(arguments: [(0, "1970-01-01T00:00:00.000Z"), (951_782_400_123, "2000-02-29T00:00:00.123Z"), (1_763_923_327_882, "2025-11-23T18:42:07.882Z"), (-1, "1969-12-31T23:59:59.999Z"), (4_107_542_399_000, "2100-02-28T23:59:59.000Z")] as [(Int64, String)])
    func datesAreCivil(milliseconds: Int64, text: String) {
        #expect(Format.iso(Moment(milliseconds: milliseconds)) == text)
    }

    /// A frame of a fast stream costs what its lines cost, not what the ring holds. (The best of several, since machines are busy.)
    @Test func aFrameCostsTheSameWithAFullRing() {
        func best(_ held: Int) -> Duration {
            var session = Session(Size(columns: 200, rows: 60))
            session.tell(.cluster(session.model.cluster))
            session.press(KeyPress("0"))
            session.tell(.logs((0..<held).map { Self.line($0) }))
            return (0..<9).map { frame in
                let lines = (0..<167).map { Self.line(held + frame * 167 + $0, node: 0) }
                return ContinuousClock().measure {
                    session.tell(.logs(lines))
                    _ = view(session.model)
                }
            }.min()!
        }
        let small = best(1_000), full = best(LogState.limit)
        #expect(full < small * 4 + .milliseconds(3), "\(small) and \(full)")
    }
}
