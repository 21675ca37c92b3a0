import Base
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckValues
@testable import QuarterdeckWidgets

/// What is shown is what is stored, and nothing changes that the person did not change.
@Suite struct ValueTests {
    private static func bytes(_ text: String) -> [UInt8] { Array(text.utf8) }

    /// Made of what goes wrong: line ends of all kinds, tabs, backslashes, marks, blanks that are none, bytes that are no text.
    private static let pieces: [[UInt8]] =
        [
            "a", "b", " ", "  ", "\t", "\n", "\r\n", "\r", "\\", "\\t", "\\n",
            "C:\\temp\\new", "e\u{301}", "\u{301}", "日本", "👩‍👩‍👧", "\u{a0}", "\u{200b}", "\u{feff}", "\u{0}", "\u{1b}[2J", "→   ", "{", "}",
        ].map(bytes) + [[0xff], [0xc3], [0x80]]

    private static func value(_ random: inout Seeded, foreign: Bool) -> [UInt8] {
        let ends = [bytes("\n"), bytes("\r\n")].randomElement(using: &random)!
        return (0..<Int.random(in: 0...12, using: &random)).flatMap { _ in
            Bool.random(using: &random) ? ends : pieces.dropLast(foreign ? 0 : 3).randomElement(using: &random)!
        }
    }

    private static func editor(_ value: [UInt8]) -> EditorState {
        let summary = KeySummary(key: Key("k"), createRevision: 1, modRevision: 1, version: 1)
        return EditorState(key: Key("k"), base: KeyValue(summary: summary, value: value))
    }

    // MARK: Shown

    @Test(arguments: ["C:\\temp\\new", "a\\tb", "\\\\server\\share", "50% \\x41 \\u{41}"])
    func aBackslashIsABackslash(value: String) {
        var session = Session(Size(columns: 120, rows: 36))
        session.cluster.put("path", value)
        session.cluster.changes = []
        session.press(KeyPress("2"))
        session.wait()
        session.press(KeyPress(":"))
        session.type("go path\n")
        session.wait(400)
        #expect(session.screen.contains("│ \(value)  "), "\(session.screen)")
        session.press(KeyPress("e"))
        #expect(session.screen.contains("1 \(value)  "))
    }

    /// Two values that differ never look alike, colours included. (But for accents: those that Unicode calls the same are the same to see.)
    @Test(arguments: [601, 602, 603, 604] as [UInt64])
    func valuesThatDifferLookDifferent(seed: UInt64) {
        var random = Seeded(seed)
        var seen: [[[Span]]: [UInt8]] = [:]
        for _ in 0..<4_000 {
            let value = Self.value(&random, foreign: true)
            let look = value.split(separator: 0x0a, omittingEmptySubsequences: false).map { ValueText.spans($0) }
            if let other = seen[look], other != value { Issue.record("seed \(seed): \(value) looks like \(other)") }
            seen[look] = value
        }
    }

    @Test func aLongLineIsWrappedAndNothingOfItIsLost() {
        let line = (0..<200).map { "word\($0)," }.joined()
        for columns in [20, 44, 73] {
            let wide = "日本" + String(repeating: "語", count: 60)
            let document = ValueDocument(Self.bytes(line + "\n" + wide), mode: .text, columns: columns)
            #expect(document.rows.allSatisfy { $0.spans.cellWidth <= columns })
            #expect(document.rows.compactMap(\.line) == [1, 2])
            #expect(document.rows.flatMap(\.spans).map(\.text).joined() == line + wide)
        }
    }

    /// A dump keeps its text column in the panel of a terminal with 120 columns, and in that of one with 80.
    @Test(arguments: [(73, 16), (44, 8)])
    func hexRowsFitTheirPanel(columns: Int, perRow: Int) {
        let document = ValueDocument((0..<65_536).map { UInt8(truncatingIfNeeded: $0) }, mode: .hex, columns: columns)
        #expect(document.rows.count == 65_536 / perRow)
        #expect(document.rows.allSatisfy { $0.spans.cellWidth <= columns })
    }

    @Test func lineEndsAreNamedOnce() {
        let document = ValueDocument(Self.bytes("a\r\nb\r\n"), mode: .text, columns: 40)
        #expect(document.endsWithCRLF && document.rows.map { $0.spans.map(\.text).joined() } == ["a", "b", ""])
        let mixed = ValueDocument(Self.bytes("a\r\nb\n"), mode: .text, columns: 40)
        #expect(!mixed.endsWithCRLF && mixed.rows.map { $0.spans.map(\.text).joined() } == ["a\\r", "b", ""])
    }

    // MARK: The way a value is shown

    @Test func theWayOfOneKeyIsNotThatOfTheNextAndComesBackToAutomatic() {
        var session = SessionTests.at("/app/web/cfg/flags")
        #expect(session.screen.contains("json · 57 B"))
        session.press(KeyPress("m"), KeyPress("m"))
        #expect(session.screen.contains("hex · 57 B"))
        session.press(KeyPress("j"))
        session.wait(300)
        #expect(session.screen.contains("json · 11 B"))
        session.press(KeyPress("m"), KeyPress("m"), KeyPress("m"))
        #expect(session.model.keys.value.chosenMode == nil && session.screen.contains("json · 11 B"))
        session.press(KeyPress("j"))
        session.wait(300)
        #expect(session.screen.contains("text · 30 B"))
        session.press(KeyPress("m"))
        #expect(session.screen.contains("hex · 30 B"), "text that is no JSON is not called JSON")
    }

    // MARK: Written

    @Test(arguments: [611, 612, 613, 614] as [UInt64])
    func anyValueComesBackByteForByte(seed: UInt64) {
        var random = Seeded(seed)
        for _ in 0..<1_000 {
            let value = Self.value(&random, foreign: Int.random(in: 0..<4, using: &random) == 0)
            var editor = Self.editor(value)
            #expect(editor.bytes == value, "seed \(seed): \(value)")
            #expect(!editor.isModified)
            // Walking through it, and typing that is undone, changes nothing.
            for _ in 0..<6 { _ = editor.handle(KeyPress([.left, .right, .up, .down, .end, .home].randomElement(using: &random)!), pageRows: 5) }
            _ = editor.handle(KeyPress(editor.format == .hex ? "0" : "x"), pageRows: 5)
            #expect(editor.isModified)
            editor.text.undo()
            #expect(editor.bytes == value && !editor.isModified, "seed \(seed): \(value)")
            #expect(editor.text.byteCount == editor.text.text.utf8.count)
        }
    }

    /// One letter typed into one line: all other bytes are those that were there.
    @Test(arguments: [621, 622, 623, 624] as [UInt64])
    func anEditLeavesAllOtherBytesAsTheyAre(seed: UInt64) {
        var random = Seeded(seed)
        for _ in 0..<1_000 {
            let value = Self.value(&random, foreign: false)
            var editor = Self.editor(value)
            for _ in 0..<8 { _ = editor.handle(KeyPress([.right, .down, .end].randomElement(using: &random)!), pageRows: 5) }
            _ = editor.handle(KeyPress("X"), pageRows: 5)
            var written = editor.bytes!
            written.remove(at: written.firstIndex(of: UInt8(ascii: "X"))!)
            #expect(written == value, "seed \(seed): \(value)")
            #expect(editor.text.byteCount == editor.text.text.utf8.count)
        }
    }

    /// JSON with any blanks on one line, edited with a line for each member.
    private static func json(_ random: inout Seeded, _ depth: Int, _ count: inout Int) -> String {
        func blank() -> String { ["", "", " ", "  ", "\t"].randomElement(using: &random)! }
        count += 1
        switch Int.random(in: depth > 3 ? 2...5 : 0...5, using: &random) {
        case 0:
            let members = (0..<Int.random(in: 0...4, using: &random)).map { index in
                "\(blank())\"k\(index)\"\(blank()):\(blank())\(json(&random, depth + 1, &count))\(blank())"
            }
            return "{" + (members.isEmpty ? blank() : members.joined(separator: ",")) + "}"
        case 1:
            let members = (0..<Int.random(in: 0...4, using: &random)).map { _ in blank() + json(&random, depth + 1, &count) + blank() }
            return "[" + (members.isEmpty ? blank() : members.joined(separator: ",")) + "]"
        case 2: return "\"v\(count) {, \\\" \\u00e9 C:\\\\temp\""
        case 3: return ["1.50", "-0", "1E+2", "10000000000000000000001"].randomElement(using: &random)!
        default: return "\(count)\(Int.random(in: 0...9, using: &random)).0"
        }
    }

    @Test(arguments: [631, 632, 633, 634] as [UInt64])
    func oneLineJSONKeepsItsBlanksItsOrderAndItsNumbers(seed: UInt64) throws {
        var random = Seeded(seed)
        for round in 0..<300 {
            var count = 0
            let rest = Self.json(&random, 0, &count)
            let text = "{ \"marked\":\"here\",\"rest\" : \(rest) }" + ["", "\n", " "].randomElement(using: &random)!
            var editor = Self.editor(Self.bytes(text))
            #expect(editor.bytes == Self.bytes(text), "seed \(seed) round \(round): \(text)")
            // One value changed.
            _ = editor.handle(KeyPress(.down), pageRows: 5)
            _ = editor.handle(KeyPress(.end), pageRows: 5)
            for _ in 0..<2 { _ = editor.handle(KeyPress(.left), pageRows: 5) }
            _ = editor.handle(KeyPress("X"), pageRows: 5)
            #expect(editor.bytes == Self.bytes(text.replacing("\"here\"", with: "\"hereX\"")), "seed \(seed) round \(round)")
            // And broken: only the quote is gone.
            _ = editor.handle(KeyPress(.right), pageRows: 5)
            _ = editor.handle(KeyPress(.backspace), pageRows: 5)
            #expect(editor.bytes == Self.bytes(text.replacing("\"here\"", with: "\"hereX")), "seed \(seed) round \(round)")
        }
    }

    @Test func aNewMemberIsSetLikeItsNeighbours() throws {
        for (text, expected) in [
            (#"{"a":1,"b":2}"#, #"{"a":1,"n":[3,{"x":4}],"b":2}"#),
            (#"{"a": 1, "b": 2}"#, #"{"a": 1, "n": [3, {"x": 4}], "b": 2}"#),
            (#"{ "a" : 1 , "b" : 2 }"#, #"{ "a" : 1 , "n" : [3 , { "x" : 4 }] , "b" : 2 }"#),
        ] {
            let spacing = try #require(JSONSpacing(ofOneLine: Self.bytes(text)))
            let edited = spacing.laidOut.replacing("\"b\"", with: "\"n\": [3,\n {\"x\":   4}\n  ],\n  \"b\"")
            #expect(String(decoding: spacing.restored(Self.bytes(edited)), as: UTF8.self) == expected)
        }
        // What was typed in place of JSON is written as it was typed.
        let spacing = try #require(JSONSpacing(ofOneLine: Self.bytes(#"{"a":1}"#)))
        #expect(String(decoding: spacing.restored(Self.bytes("hello  world\nbye")), as: UTF8.self) == "hello  world\nbye")
    }

    @Test(arguments: [641, 642, 643] as [UInt64])
    func longSequencesAreMatchedAsWellAsByTheTable(seed: UInt64) {
        var random = Seeded(seed)
        for _ in 0..<300 {
            let old = (0..<Int.random(in: 0...20, using: &random)).map { _ in Int.random(in: 0...4, using: &random) }
            let new = (0..<Int.random(in: 0...20, using: &random)).map { _ in Int.random(in: 0...4, using: &random) }
            let found = SequenceMatch.matches(old, new)
            #expect(found.allSatisfy { old[$0.old] == new[$0.new] })
            #expect(zip(found, found.dropFirst()).allSatisfy { $0.old < $1.old && $0.new < $1.new })
            let byTable = SequenceMatch.matches(old, new, tableLimit: 2_000)
            #expect(found.count == byTable.count, "seed \(seed): \(old) \(new)")
        }
    }

    // MARK: $EDITOR

    /// vi ends the last line as it ends the others.
    @Test(arguments: ["", "a", "a\nb", "a\n", "a\r\nb", "a\r\nb\r\n", "a\r\nb\nc", "a\r", "\r\n", "a\r\nb\r", "{\"a\":1}"])
    func aValueSavedUntouchedByViIsUnchanged(text: String) {
        let value = Self.bytes(text)
        let end = LineEnd(of: value).text
        let saved = value.last == 0x0a || value.isEmpty ? value : value + Array(end.utf8)
        #expect(EditedFile.value(before: value, after: saved) == value)
        #expect(EditedFile.value(before: value, after: value) == value)
    }

    @Test func whatWasAddedInAnEditorStays() {
        func result(_ before: String, _ after: String) -> String {
            String(decoding: EditedFile.value(before: Self.bytes(before), after: Self.bytes(after)), as: UTF8.self)
        }
        #expect(result("abc", "abd\n") == "abd")
        #expect(result("abc\n", "abd\n") == "abd\n")
        #expect(result("abc\n", "abc") == "abc", "a line end that was taken away")
        #expect(result("abc", "abc\n\n") == "abc\n", "an empty line at the end")
        #expect(result("a\r\nb", "a\r\nb\r\nc\r\n") == "a\r\nb\r\nc")
        #expect(result("", "\n") == "")
    }

    @Test func theExternalEditorGetsTheLaidOutTextAndTheValueKeepsItsBlanks() throws {
        var session = SessionTests.at("/app/web/cfg/limits")
        session.press(KeyPress("e"), .control("o"))
        guard case .openEditor(let id, let content, "json", _)? = session.consoleCommands.last else { Issue.record("no editor"); return }
        #expect(content == Self.bytes("{\n  \"rps\": 250\n}"))
        session.tell(.editorClosed(id, content: Self.bytes("{\n\t\"rps\": 251\n}\n"), message: nil))
        session.press(.control("s"))
        #expect(SessionTests.value(session, "/app/web/cfg/limits") == #"{"rps":251}"#)
    }

    @Test func undoBringsTheBlanksBackWithTheText() throws {
        let value = Self.bytes(#"{"a": 1,"b":2}"#)
        var editor = Self.editor(value)
        let isLoaded = editor.load(Self.bytes(#"{ "a":1, "b": 3 }"#))
        #expect(isLoaded && editor.bytes == Self.bytes(#"{ "a":1, "b": 3 }"#) && editor.isModified)
        editor.text.undo()
        #expect(editor.bytes == value && !editor.isModified)
        editor.text.redo()
        #expect(editor.bytes == Self.bytes(#"{ "a":1, "b": 3 }"#))
    }

    @Test func aMergeKeepsTheBlanksOfTheirs() {
        var session = SessionTests.at("/app/web/cfg/flags")
        session.press(KeyPress("e"), KeyPress(.down), KeyPress(.end), KeyPress(.backspace))
        for _ in 0..<4 { session.press(.backspace) }
        session.type("false,")
        session.meanwhile { $0.put("/app/web/cfg/flags", #"{"beta" :true, "ttl":30,"regions":["eu","us"],"owner":"ann"}"#) }
        session.press(.control("s"))
        session.press(KeyPress("m"), .control("s"))
        #expect(SessionTests.value(session, "/app/web/cfg/flags") == #"{"beta" :false, "ttl":30,"regions":["eu","us"],"owner":"ann"}"#)
    }
}
