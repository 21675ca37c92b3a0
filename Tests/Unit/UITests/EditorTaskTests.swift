import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The editor opens where the user was, finds text, and replaces values.
@Suite struct EditorTaskTests {
    private static let items =
        "{\"items\":[" + (1...200).map { "{\"id\":\"p-\($0)\",\"n\":\($0)}" }.joined(separator: ",") + "]}"

    private static func session(_ value: String, key: String = "/k", go: String? = nil) -> Session {
        var session = Session()
        session.cluster.put(key, value)
        session.cluster.changes = []
        session.type("2:go \(go ?? key)\n")
        session.wait(800)
        return session
    }

    /// Replaces the value at the cursor, and returns the stored text.
    private static func replace(with text: String, in session: inout Session, key: String = "/k") -> String? {
        session.press(.control("x"))
        session.type(text)
        session.press(.control("s"))
        return SessionTests.value(session, key)
    }

    // MARK: The place

    @Test func itOpensAtTheMatchOfTheValuePanel() {
        var session = Self.session(Self.items)
        session.type("\t/p-15\nne")
        #expect(Self.replace(with: "x", in: &session) == Self.items.replacing("p-150", with: "x"))
    }

    @Test func itOpensAtTheMatchOfASearchInAllValues() {
        var session = Self.session(Self.items, go: "/app/")
        session.type("/=p-77\n")
        session.wait(800)
        session.type("e")
        #expect(Self.replace(with: "x", in: &session) == Self.items.replacing("p-77", with: "x"))
    }

    @Test(arguments: [#"{"a":1,"b":"two words","c":3}"#, "{\n\t\"a\": 1, \"b\": \"two words\",\n\t\"c\": 3\n}\n"])
    func itOpensAtTheSelectedLineInAnyLayout(value: String) {
        var session = Self.session(value)
        session.type("\tjje")
        #expect(Self.replace(with: "x", in: &session) == value.replacing("two words", with: "x"))
    }

    @Test func itOpensAtTheSelectedCell() {
        var session = Session(Size(columns: 120, rows: 36))
        for row in 1...4 { session.cluster.put("/r/\(row)", #"{"id":"a","up":{"status":\#(row == 3 ? 0 : 1)}}"#) }
        session.type("2:go /r/\n")
        session.wait(800)
        session.type("\t")
        session.wait(400)
        session.type("e")
        #expect(Self.replace(with: "7", in: &session, key: "/r/3") == #"{"id":"a","up":{"status":7}}"#)
    }

    @Test func theExternalEditorGetsTheSameTextAndLine() throws {
        var inline = Self.session(Self.items)
        inline.type("\t/p-42\n")
        var external = inline
        inline.type("e")
        external.type("v")
        let text = try #require(inline.model.keys.editor?.text)
        let request = try #require(external.model.keys.external?.request)
        let line = text.cursor.line + 1
        #expect(
            external.consoleCommands.last == .openEditor(request, content: text.utf8, fileExtension: "json", line: line)
        )
        external.tell(
            .editorClosed(request, content: Array((text.text.replacing("p-42", with: "x") + "\n").utf8), message: nil))
        #expect(line > 100 && SessionTests.value(external, "/k") == Self.items.replacing("p-42", with: "x"))
    }

    @Test(arguments: [
        ("k", "a:\n  b: 1\n", "yaml"), ("k", "[server]\nport = 1\n", "toml"), ("nginx.conf", "listen 80;", "conf"),
        ("k", "-----BEGIN X-----\n", "pem"), ("k", "[1,2]", "json"), ("k", "word", "txt"),
    ])
    func theFileHasTheExtensionOfItsFormat(key: String, value: String, kind: String) {
        #expect(EditorState(key: Key(key), base: KeyValue(key: [], value: Array(value.utf8))).fileExtension == kind)
    }

    @Test func aSearchGoesFromMatchToMatchAndChangesNothing() {
        var session = Self.session(Self.items)
        session.press(KeyPress("e"), .control("_"))
        session.type("p-19")
        #expect(session.screen.contains("1 of 11") && session.screen.contains(#""p-19""#), "\(session.screen)")
        session.press(KeyPress(.up), KeyPress(.down), .control("_"), KeyPress(.escape))
        #expect(session.model.keys.editor?.isModified == false)
        #expect(Self.replace(with: "x", in: &session) == Self.items.replacing("p-190", with: "x"))
    }

    @Test func aClickPlacesTheCursor() throws {
        var session = Self.session("one\n日本 two\nthree")
        session.type("e")
        let origin = try #require(session.grid.cursor)
        let target = Position(column: origin.column + 6, row: origin.row + 1)
        session.act(.mouse(MouseEvent(kind: .leftPress, position: target)))
        #expect(session.grid.cursor == target)
        session.type("!")
        #expect(session.model.keys.editor?.text.text == "one\n日本 t!wo\nthree")
    }

    // MARK: Replacing

    @Test(arguments: [
        ("info", "X"), ("host=db port=1", "X"), ("a b\nc d\n", "X"),
        ("level: info # why\nb: 1\n", "level: X # why\nb: 1\n"),
        ("url = \"a # b\"\nb = 1", "url = \"X\"\nb = 1"), ("http://a\nhttp://b", "X"), ("YWI=\nYQ==", "X"),
    ])
    func oneKeyClearsAValue(old: String, new: String) {
        var session = Self.session(old)
        session.type("e")
        #expect(Self.replace(with: "X", in: &session) == new)
    }

    @Test func aSecondPressClearsADocumentAndUndoBringsItBack() {
        var session = Self.session(Self.items)
        session.press(KeyPress("e"), .control("x"))
        #expect(session.screen.contains("^X again clears all"))
        session.press(.control("x"))
        #expect(session.model.keys.editor?.text.isEmpty == true)
        session.press(.control("u"))
        #expect(session.model.keys.editor?.isModified == false)
    }

    @Test(arguments: [#""old""#, "null"]) func severalLinesBecomeOneJSONString(old: String) {
        var session = Self.session(#"{"pem":\#(old),"n":1}"#)
        session.press(KeyPress("e"), KeyPress(.down), .control("x"))
        session.act(.paste("a \"b\"\nc\\d\n"))
        session.press(.control("s"))
        #expect(SessionTests.value(session, "/k") == #"{"pem":"a \"b\"\nc\\d\n","n":1}"#)
    }

    @Test func pastedMembersStayJSON() {
        var session = Self.session(#"{"a":null}"#)
        session.press(KeyPress("e"), KeyPress(.down), .control("x"))
        session.act(.paste("[\n1,\n2\n]"))
        session.press(.control("s"))
        #expect(SessionTests.value(session, "/k") == #"{"a":[1,2]}"#)
    }

    @Test func aValueForMarkedKeysKeepsItsLines() {
        var session = Self.session("old\ntext")
        session.type(" S")
        session.act(.paste("one\ntwo\n"))
        #expect(session.screen.contains("one↵two↵"), "\(session.screen)")
        session.type("\ny")
        #expect(SessionTests.value(session, "/k") == "one\ntwo\n")
    }

    // MARK: Formats

    @Test(arguments: ["aGVsbG8gd29ybGQ=", "aGVsbG8gd29ybGQ", "aGVsbG8g\nd29ybGQ=\n"])
    func oneKeyDecodesBase64(value: String) {
        var session = Self.session(value)
        #expect(session.screen.contains("m decode base64"), "\(session.screen)")
        session.type("m")
        #expect(session.screen.contains("hello world"), "\(session.screen)")
    }

    @Test(arguments: ["true", "info", "queued", "8080", "d41d8cd98f00b204e9800998ecf8427e", "runner-12"])
    func wordsAreNotOfferedAsBase64(value: String) { #expect(ShownValue(base64: Array(value.utf8)) == nil) }

    @Test func tomlIsNeitherValidNorBrokenJSON() {
        var session = Self.session("[server]\nport = 1\n")
        session.type("e")
        #expect(!session.screen.contains("json"), "\(session.screen)")
        session.press(.escape)
        session.type("C2\n")
        #expect(!session.screen.contains("JSON"), "\(session.screen)")
    }

    /// The bytes are kept beside the characters, so that a check need not encode the text.
    @Test(arguments: 1...6) func theBytesFollowEveryEdit(seed: Int) {
        var random = Seeded(UInt64(seed))
        var editor = TextEditor(seed.isMultiple(of: 2) ? "é one\r\ntwo\r\n\r\n日本" : "é one\ntwo\n\n日本")
        let keys =
            [KeyPress("ü"), .control("k"), .control("w")]
            + [KeyPress.Code.enter, .backspace, .delete, .left, .right, .up, .down, .home, .end].map { KeyPress($0) }
        for _ in 0..<300 {
            switch Int.random(in: 0..<30, using: &random) {
            case 0: editor.replaceAll(["", "a\r\nb", "a\nß\n"].randomElement(using: &random)!)
            case 1, 2: editor.paste("p\r\nq")
            case 3...6: editor.undo()
            case 7, 8: editor.redo()
            default: _ = editor.handle(keys.randomElement(using: &random)!, pageRows: 5)
            }
            let plain = editor.lines.map { String($0) }.joined(separator: editor.lineEnd.text)
            #expect(editor.utf8 == Array(plain.utf8) && editor.place(ofOffset: editor.cursorOffset) == editor.cursor)
        }
    }
}
