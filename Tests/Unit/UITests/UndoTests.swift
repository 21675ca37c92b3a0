import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct UndoTests {
    private static let key = "/app/api/quota/eu"

    /// Puts the text before the value of the selected key.
    private static func edit(_ session: inout Session, _ text: String) {
        session.wait()
        session.press(KeyPress("e"))
        session.type(text)
        session.press(.control("s"))
    }

    private static func answer(_ session: inout Session, _ outcome: CommandResult.Outcome) throws {
        let request = try #require(session.model.console.pending.last)
        session.tell(.finished(CommandResult(request: request.id, outcome: outcome)))
    }

    @Test func aCopyIsUndoneBeforeAnOlderEdit() {
        var session = SessionTests.at(Self.key)
        Self.edit(&session, "a")
        session.press(KeyPress("C"))
        session.type("2\ny")
        #expect(session.screen.contains("U delete /app/api/quota/eu2"), "\(session.screen)")
        session.press(KeyPress("U"))
        #expect(SessionTests.value(session, Self.key + "2") == nil && SessionTests.value(session, Self.key) == "a12")
    }

    @Test func severalEditsOfOneKeyAreUndoneInTurn() {
        var session = SessionTests.at(Self.key)
        for text in ["a", "b", "c"] { Self.edit(&session, text) }
        for expected in ["ba12", "a12", "12"] {
            session.press(KeyPress("U"))
            #expect(SessionTests.value(session, Self.key) == expected)
        }
    }

    @Test func anotherClientsChangeBetweenTwoEditsStays() {
        var session = SessionTests.at(Self.key)
        Self.edit(&session, "a")
        session.meanwhile { $0.put(Self.key, "theirs") }
        Self.edit(&session, "b")
        session.type("UUUy")
        #expect(session.screen.contains("1 conflict"), "\(session.screen)")
        session.type("t")
        #expect(SessionTests.value(session, Self.key) == "theirs" && session.model.console.undo.last == nil)
    }

    @Test func theCursorGoesToTheKeyThatCameBack() {
        var session = SessionTests.at(Self.key)
        session.type("Dy")
        session.wait()
        #expect(session.screen.contains("U restore /app/api/quota/eu"), "\(session.screen)")
        session.type("U")
        session.wait()
        #expect(session.model.keys.selectedKey == Key(Self.key))
    }

    @Test func aWriteWithoutUndoIsNotSkipped() throws {
        var session = SessionTests.at(Self.key)
        Self.edit(&session, "a")
        session.cluster.holdsWrites = true
        session.model.start(KeyWrite(.put(Key("other"), [], over: nil)))
        session.wait()
        session.type("U")
        #expect(session.screen.contains("wait for the answer to put"))
        try Self.answer(&session, .unknown("timeout"))
        session.cluster.holdsWrites = false
        #expect(session.screen.contains("U cannot undo put other"), "\(session.screen)")
        session.type("UUUn")
        #expect(SessionTests.value(session, Self.key) == "a12")
        session.type("UyU")
        #expect(SessionTests.value(session, Self.key) == "12")
    }

    @Test func anotherViewGoesToTheChangeFirst() {
        var session = SessionTests.at(Self.key)
        Self.edit(&session, "a")
        session.type("7U")
        #expect(session.model.screen == .keys && SessionTests.value(session, Self.key) == "a12")
        session.type("U")
        #expect(SessionTests.value(session, Self.key) == "12")
    }
}
