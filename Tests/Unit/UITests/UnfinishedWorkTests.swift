import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// An edit of one console is continued in the next.
@Suite struct UnfinishedWorkTests {
    private static let key = "/app/web/cfg/limits"

    private static func next(offered edit: UnsavedEdit, mode: WriteMode = .readWrite) -> Session {
        var session = Session(mode: mode)
        let savedAt: Moment = session.model.now.earlier(by: .milliseconds(3 * 86_400_000))
        session.model.offer([UnfinishedWork(folder: "/state/1", content: .edit(edit), savedAt: savedAt)])
        return session
    }

    private static func typedEdit() throws -> UnsavedEdit {
        var session = SessionTests.at(key)
        session.type("e")
        #expect(session.model.unsavedEdits.isEmpty)
        session.press(KeyPress(.down), .control("x"), KeyPress("7"))
        return try #require(session.model.unsavedEdits.first)
    }

    @Test func aContinuedEditIsReviewedAndKeepsItsBlanks() throws {
        var session = Self.next(offered: try Self.typedEdit())
        #expect(session.screen.contains("Continue this edit?") && session.screen.contains(Self.key))
        #expect(session.screen.contains("saved this edit 3 d ago"))
        session.press(KeyPress("y"), .control("s"))
        #expect(session.writes.isEmpty && session.consoleCommands == [.forgetUnfinished(folder: "/state/1")])
        session.type("y")
        #expect(SessionTests.value(session, Self.key) == #"{"rps":7}"#)
    }

    @Test func aChangeSinceThenIsAConflict() throws {
        var session = Self.next(offered: try Self.typedEdit())
        session.cluster.put(Self.key, #"{"rps":9}"#)
        session.press(KeyPress("y"), .control("s"))
        #expect(session.screen.contains("1 conflict"), "\(session.screen)")
    }

    @Test(arguments: [("n", WriteMode.readWrite), ("y", .readOnly)])
    func anEditThatIsNotOpenedStays(answer: String, mode: WriteMode) throws {
        var session = Self.next(offered: try Self.typedEdit(), mode: mode)
        session.type(answer)
        #expect(session.consoleCommands.isEmpty && session.model.keys.editor == nil)
    }

    @Test func theTextOfSeveralKeysIsContinuedInItsReview() throws {
        var first = SessionTests.at("/app/api/quota/")
        first.type("E")
        #expect(first.model.externalEdit(saved: Array("the text".utf8))?.isChanged == false)
        var session = Self.next(offered: try #require(first.model.externalEdit(saved: Array("new".utf8))).edit)
        session.cluster.imported = [KeyValue(key: Array("/app/api/quota/eu".utf8), value: [0x37])]
        session.type("yy")
        #expect(session.values(below: "/app/api/quota/") == ["eu": "7", "us": "88"])
    }
}
