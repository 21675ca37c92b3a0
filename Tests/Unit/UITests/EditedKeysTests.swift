import Base
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Several keys as one text, from $EDITOR to the write. The runtime's part is a test on real clusters.
@Suite struct EditedKeysTests {
    private static let (eu, us) = ("/app/api/quota/eu", "/app/api/quota/us")

    /// Up to the review. The fake cluster takes the keys of the text from `imported`.
    private func edited(_ keys: KeyValuePairs<String, String>, meanwhile: (inout FakeCluster) -> Void = { _ in }) throws
        -> Session
    {
        var session = SessionTests.at("/app/api/quota/")
        session.press(KeyPress("E"))
        let editor = try #require(session.model.keys.edited?.request)
        session.meanwhile(meanwhile)
        session.cluster.imported = keys.map { KeyValue(key: Array($0.utf8), value: Array($1.utf8)) }
        session.tell(.editorClosed(editor, content: Array("edited".utf8), message: nil))
        return session
    }

    @Test func nothingIsWrittenUnseenAndUndoTakesAllBack() throws {
        var session = try edited([Self.eu: "13", "/app/api/quota/uk": "7"])
        for text in ["12 → 13", "+ /app/api/quota/uk  7", "1 key left out", "write 2 keys"] {
            #expect(session.screen.contains(text), "\(text)\n\(session.screen)")
        }
        session.type("y")
        #expect(session.values(below: "/app/api/quota/") == ["eu": "13", "uk": "7", "us": "88"])
        #expect(session.model.keys.edited == nil)
        session.type("Uy")
        #expect(session.values(below: "/app/api/quota/") == ["eu": "12", "us": "88"])
    }

    @Test func aChangeWhileTheEditorWasOpenIsAConflict() throws {
        var session = try edited([Self.eu: "13", Self.us: "89"]) { $0.put(Self.us, "theirs") }
        #expect(session.screen.contains("1 conflict") && session.screen.contains("+ theirs"), "\(session.screen)")
        session.type("yy")
        #expect(session.writes.isEmpty)
        session.type("ty")
        #expect(session.values(below: "/app/api/quota/") == ["eu": "13", "us": "theirs"])
    }

    /// A mistake in the text costs no work.
    @Test func theTextSurvives() throws {
        var session = try edited([Self.eu: "13"])
        session.press(KeyPress("e"))
        guard case .openEditor(let editor, Array("edited".utf8), "yaml", _)? = session.consoleCommands.last else {
            throw Unexpected(session.consoleCommands)
        }
        session.cluster.imported = nil
        session.tell(.editorClosed(editor, content: nil, message: "left"))
        let reading = try #require(session.model.console.pending.last)
        session.tell(.finished(CommandResult(request: reading.id, outcome: .failed("line 1: a quote has no end"))))
        #expect(session.screen.contains("line 1: a quote has no end"))
        session.press(KeyPress(.escape), KeyPress("n"))
        #expect(session.model.overlay is Review)
        session.press(KeyPress(.escape), KeyPress("y"))
        #expect(session.model.keys.edited == nil)
    }

    @Test func readOnlyEditsNothing() {
        var session = Session(GoldenTests.sizes[1], kind: .attached, isReadOnly: true)
        session.press(KeyPress("2"), KeyPress("E"))
        #expect(!session.commands.contains { if case .keys = $0 { true } else { false } })
    }

    @Test func bookmarksLeadBack() {
        var session = Session(GoldenTests.sizes[1], kind: .attached)
        session.cluster.put("/zz/deep/key", "1")
        session.press(KeyPress("2"), KeyPress(":"))
        session.type("go /zz/deep/key\n")
        session.wait()
        session.press(KeyPress("'"), KeyPress("a"))
        #expect(session.cluster.bookmarks == [Key("/zz/deep/key")] && session.screen.contains("1  /zz/deep/key"), "\(session.screen)")
        session.press(KeyPress(.escape), KeyPress("g"), KeyPress("'"), KeyPress("1"))
        session.wait()
        #expect(session.model.screens[KeysScreen.self].selectedKey == Key("/zz/deep/key"))
        session.press(KeyPress("'"), KeyPress("d"))
        #expect(session.cluster.bookmarks.isEmpty)
    }
}
