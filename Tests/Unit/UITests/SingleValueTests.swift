import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// One value: its files, the editor's checks and rows, and the user's position in it.
@Suite struct SingleValueTests {
    private static let yaml = "server:\n  port: 80\nname: web\n"

    private static func session(_ value: String, key: String = "/k", go: String? = nil) -> Session {
        var session = Session(Size(columns: 80, rows: 24))
        session.cluster.put(key, value)
        session.cluster.changes = []
        session.type("2:go \(go ?? key)\n")
        session.wait(800)
        return session
    }

    private static func lastTransfer(_ session: Session) -> TransferCommand.Act? {
        session.commands.compactMap { if case .transfer(let command) = $0 { command.act } else { nil } }.last
    }

    // MARK: Files

    @Test(arguments: ["", "cert.pem", "a.jsonl", "a.json", "~/a.YAML", "run.sh"])
    func oneKeyExportsItsValueUnderAnyName(path: String) {
        var session = Self.session("x")
        session.type("x\(path)\n")
        #expect(Self.lastTransfer(session) == .saveValue(Key("/k"), at: 0, path: path.isEmpty ? "k" : path))
    }

    @Test func aDumpOfOneKeyIsAChoice() {
        var session = Self.session("x")
        session.type("xapp.yaml")
        session.press(KeyPress(.down), KeyPress(.right), KeyPress(.enter))
        #expect(Self.lastTransfer(session) == .export(.keys([Key("/k")]), at: 0, path: "app.yaml"))
    }

    @Test func aDirectoryWithOneKeyIsADump() {
        var session = Self.session("x", key: "/d/k", go: "/d/")
        session.type("x~/all\n")
        #expect(Self.lastTransfer(session) == .export(.folder(Key("/d/")), at: 0, path: "~/all"))
    }

    @Test func aLoadedValueIsReviewedAndCanBeUndone() {
        var session = Self.session("old")
        session.cluster.imported = [KeyValue(key: [], value: Array("new".utf8))]
        session.type("Icert.pem")
        session.press(KeyPress(.up), KeyPress(.right), KeyPress(.enter))
        #expect(session.screen.contains("1 key will be changed") && session.writes.isEmpty, "\(session.screen)")
        session.type("y")
        #expect(SessionTests.value(session, "/k") == "new")
        session.type("U")
        #expect(SessionTests.value(session, "/k") == "old")
    }

    @Test func aValueForADirectoryNeedsAName() {
        var session = Self.session("old", key: "/d/k", go: "/d/")
        session.cluster.imported = [KeyValue(key: [], value: Array("new".utf8))]
        session.type("Icert.pem")
        session.press(KeyPress(.up), KeyPress(.right), KeyPress(.enter))
        #expect(session.screen.contains("add the name of the key"), "\(session.screen)")
        session.type("cert\ny")
        #expect(SessionTests.value(session, "/d/cert") == "new")
    }

    // MARK: In place

    @Test func aShortValueIsEditedWhereItIsShown() throws {
        var session = Self.session("25")
        let row: Int? = session.grid.lines.firstIndex { $0.contains("│ 25 ") }
        session.type("e")
        #expect(["Keys", "Edit /k", "History"].allSatisfy(session.screen.contains), "\(session.screen)")
        #expect(session.grid.cursor?.row == row)
        for line in 4..<12 {
            session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: 8, row: line))))
        }
        #expect(session.model.keys.selectedKey == Key("/k"))
        session.type("1\n2\n3\n4\n")
        #expect(!session.screen.contains("History") && session.screen.contains("1 1"), "\(session.screen)")
        session.press(.control("s"))
        #expect(SessionTests.value(session, "/k") == "1\n2\n3\n4\n25")
    }

    // MARK: YAML

    @Test func yamlIsCheckedWhileTyping() {
        var session = Self.session(Self.yaml)
        session.type("e")
        #expect(session.screen.contains("┃ valid yaml"), "\(session.screen)")
        session.press(KeyPress(.down), KeyPress(.end))
        session.type("\nhost")
        #expect(session.screen.contains("not valid yaml, line 3"), "\(session.screen)")
        session.type(": a")
        #expect(session.screen.contains("┃ valid yaml"), "\(session.screen)")
    }

    @Test(arguments: [
        "", "hello", "Note: call Bob: urgent", "Subject: hi\nFrom: me\n\nSee you.\n", "a=1\nb=2\n", "* one\n* two\n",
        "[server]\nport = 1\n", "server {\n\tlisten 80;\n}\n", "-----BEGIN X-----\nYQ==\n-----END X-----\n",
        "#!/bin/sh\necho \"a: b\": c\n", "- milk\n- eggs\nThanks\n", "12:00 INFO: up\n12:01 WARN: a: b\n",
    ])
    func ordinaryTextIsNotCalledYAML(text: String) {
        for old in [nil, Array(text.utf8), Array("plain\nwords\n".utf8)] {
            #expect(YAMLVerdict(Array(text.utf8), of: Key("/k"), replacing: old) == nil)
        }
    }

    @Test func aNewKeyGetsAWarningOnlyByItsName() {
        let text = Array((Self.yaml + "name: db\n").utf8)
        #expect(YAMLVerdict(text, of: Key("/a.yml"), replacing: nil) == .broken("name occurs twice", line: 4))
        #expect(YAMLVerdict(text, of: Key("/a"), replacing: nil) == .text("name occurs twice", line: 4))
    }

    @Test(arguments: ["%YAML 1.1\n---\na: 1\n...\n", "a: 1\n...\n%YAML 1.1\n---\nb: 2\n", "---\na: 1\n---\nb: 2\n"])
    func aDirectiveBelongsToItsDocument(text: String) {
        #expect(YAMLVerdict(Array(text.utf8), of: Key("/a.yaml"), replacing: nil) == .valid)
    }

    @Test func largeYAMLIsNotCalledValid() {
        let text = Array(String(repeating: "- a\n", count: YAMLVerdict.limitBytes / 4 + 1).utf8)
        #expect(YAMLVerdict(text, of: Key("/k"), replacing: text) == .tooLarge)
    }

    @Test(arguments: [Array("a: 1\nb: 2\n".utf8), [0xff, 0x12], Array("[server]\n".utf8), Array("[1]".utf8)])
    func onlyJSONIsOfferedAFormat(value: [UInt8]) {
        var session = Session(Size(columns: 160, rows: 24))
        session.type("2")
        KeysScreen.act(in: &session.model) { $0.openEditor(EditorState(key: Key("/k"), base: nil, value: value)) }
        let isJSON = value == Array("[1]".utf8)
        #expect(session.screen.contains("F2 format") == isJSON)
        session.press(.function(2))
        #expect(session.screen.contains("only for JSON") != isJSON, "\(session.screen)")
    }

    // MARK: Long lines

    @Test func aLongLineWrapsAndArrowsMoveByRows() throws {
        var session = Self.session("start" + String(repeating: "-", count: 150) + "end\nnext")
        session.type("e")
        #expect(["1 start", "-end", "2 next"].allSatisfy(session.screen.contains), "\(session.screen)")
        let origin = try #require(session.grid.cursor)
        session.press(KeyPress(.right), KeyPress(.down))
        #expect(session.grid.cursor == Position(column: origin.column + 1, row: origin.row + 1))
        #expect(session.model.keys.editor?.text.cursor.line == 0)
        let target = Position(column: origin.column + 3, row: origin.row + 2)
        session.act(.mouse(MouseEvent(kind: .leftPress, position: target)))
        #expect(session.grid.cursor == target)
    }

    @Test(arguments: 1...4) func rowsShowEachCharacterOnce(seed: Int) {
        var random = Seeded(UInt64(seed))
        let alphabet: [Character] = ["a", "b", " ", "日", "\t", "\u{1}", "e\u{301}"]
        let columns = Int.random(in: 3...12, using: &random)
        let lines: [[Character]] = [0, 1, columns, 500, 0].map { count in
            (0..<count).map { _ in alphabet.randomElement(using: &random)! }
        }
        let wrap = LineWrap(lines, columns: columns)
        let rows = wrap.rows(from: TextEditor.Place(line: 0, column: 0), count: .max)
        #expect(rows.flatMap { lines[$0.line][$0.characters] } == lines.flatMap(\.self))
        for (index, row) in rows.enumerated() {
            let cells = lines[row.line][row.characters].map { ValueText.look($0).text.cellWidth }
            #expect(cells.count == 1 || cells.reduce(0, +) <= columns)
            #expect(wrap.row(row, movedBy: -1) == rows[max(0, index - 1)])
            for column in row.characters.lowerBound...row.lastColumn {
                let place = TextEditor.Place(line: row.line, column: column)
                #expect(wrap.row(at: place) == row && wrap.place(in: row, atCell: wrap.cell(of: place)) == place)
            }
        }
    }

    @Test(arguments: 1...2) func theCursorStaysInSight(seed: Int) {
        var random = Seeded(UInt64(seed))
        var session = Self.session("a\n" + String(repeating: "word 日本\t", count: 400) + "\nz")
        session.type("e")
        let codes: [KeyPress.Code] = [.up, .down, .pageUp, .pageDown, .home, .end, .left, .enter, .backspace]
        let keys = codes.map { KeyPress($0) } + [.control("k"), .control("u")]
        for step in 0..<60 {
            session.press(keys.randomElement(using: &random)!)
            if step % 10 == 9 { session.act(.resized(Size(columns: .random(in: 40...90, using: &random), rows: 14))) }
            #expect(session.grid.cursor != nil, "\(session.screen)")
        }
    }

    // MARK: Position

    private static let longText = (1...300).map { $0 % 120 == 0 ? "a needle" : "hay" }.joined(separator: "\n")

    @Test func aMatchHasItsLine() {
        var session = Self.session(Self.longText)
        session.type("\t/needle\n")
        #expect(session.screen.contains("1 of 2, line 120"), "\(session.screen)")
        session.type("n")
        #expect(session.screen.contains("2 of 2, line 240"), "\(session.screen)")
    }

    @Test func aSearchInAllValuesShowsItsMatch() {
        var session = Self.session(Self.longText, go: "/app/")
        session.type("/=needle\n")
        session.wait(800)
        #expect(["match 1 of 2, line 120", "a needle"].allSatisfy(session.screen.contains), "\(session.screen)")
    }

    /// At each place of the scrolled tree, the rows that are indented below the first one are its keys.
    @Test(arguments: 1...3 as ClosedRange<UInt64>) func aParentRowHasOnlyItsOwnRowsBelowIt(seed: UInt64) {
        var random: Seeded = Seeded(seed)
        var session: Session = Session(Size(columns: 120, rows: 24))
        // Each name repeats the letters of its directories: /Qa/Qab/Qabc.
        for _ in 0..<60 {
            let letters: String = String((0..<3).map { _ in "abcd".randomElement(using: &random)! })
            session.cluster.put((1...3).map { "/Q" + letters.prefix($0) }.joined(), "x")
        }
        session.cluster.changes = []
        session.type("2z")
        session.wait(800)
        session.type("G")
        for _ in 0..<90 {
            session.press(.up)
            let rows: [(indent: Int, name: String)] = session.grid.lines.dropFirst(4).compactMap { line in
                let cells: String = String(line.prefix(50).dropFirst(2))
                guard let start = cells.firstIndex(where: { !" ▾›".contains($0) }) else { return nil }
                let name: Substring? = cells[start...].prefix { $0 != " " }.split(separator: "/").last
                return (cells.distance(from: cells.startIndex, to: start), String(name ?? ""))
            }
            guard let top = rows.first, top.name.hasPrefix("Q") else { continue }
            let below = rows.dropFirst().prefix { $0.indent > top.indent }
            #expect(below.allSatisfy { $0.name.hasPrefix(top.name) }, "\(session.screen)")
        }
    }

    @Test func aLongDirectoryKeepsItsName() throws {
        var session = Session(Size(columns: 80, rows: 24))
        for number in 100..<200 { session.cluster.put("/jobs/eu/j\(number)", "x") }
        session.cluster.changes = []
        session.type("2:go /jobs/eu/j150\n")
        session.wait(800)
        let row = try #require(session.grid.lines.firstIndex { $0.contains("▾ /jobs/eu/ ") }, "\(session.screen)")
        // No row hides behind it on the way up.
        for number in (130..<150).reversed() {
            session.press(.up)
            #expect(session.screen.contains(" j\(number)") && session.screen.contains("▾ /jobs/eu/ "))
        }
        session.act(.mouse(MouseEvent(kind: .leftPress, position: Position(column: 8, row: row))))
        #expect(session.model.keys.selectedRow?.path == Key("/jobs/eu/"))
    }
}
