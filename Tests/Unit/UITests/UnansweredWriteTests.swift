import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The messages while a write has no answer, and after it.
@Suite struct UnansweredWriteTests {
    /// A key in the editor that was saved, and whose answer does not come.
    private static func saved(_ size: Size = Size(columns: 80, rows: 24)) throws -> (Session, RequestID) {
        var session = Session(size)
        session.cluster.put("name", "old")
        session.cluster.changes = []
        session.press(KeyPress("2"))
        session.wait()
        session.press(KeyPress(":"))
        session.type("go name\n")
        session.wait(400)
        session.press(KeyPress("e"))
        session.type("very ")
        // The fake cluster answers at once, so this one is carried out by hand.
        let commands = update(&session.model, .key(.control("s")), at: session.model.now)
        guard case .cluster(.keys(.write(let id, _)))? = commands.first else { throw Missing() }
        session.tell(.unanswered(id, reason: "time limit passed"))
        session.wait(400)
        return (session, id)
    }

    private struct Missing: Error {}

    @Test(arguments: [Size(columns: 80, rows: 24), Size(columns: 120, rows: 36)])
    func aSaveWithoutAnAnswerSaysThatItMayStillHappen(size: Size) throws {
        let (start, id) = try Self.saved(size)
        var session = start
        #expect(session.screen.contains("put: no answer yet, it may still happen"), "\(session.screen)")
        session.tell(.finished(CommandResult(request: id, outcome: .done(revision: 48_300, detail: nil), durationMicroseconds: 12_000_000)))
        #expect(session.screen.contains("put ok after all rev 48,300") && session.model.keys.editor == nil, "\(session.screen)")
    }

    @Test func closingTheEditorDoesNotClaimThatNothingIsWritten() throws {
        let (start, id) = try Self.saved()
        var session = start
        session.press(.escape)
        #expect(session.screen.contains("It may be written, now or later."), "\(session.screen)")
        session.press(KeyPress("y"))
        #expect(session.model.keys.editor == nil && session.screen.contains("your text may still be written"), "\(session.screen)")
        // Another editor is not closed by the late answer.
        session.press(KeyPress("e"))
        session.tell(.finished(CommandResult(request: id, outcome: .done(revision: 48_300, detail: nil))))
        #expect(session.model.keys.editor != nil)
    }

    @Test func whatNobodyCanTellIsNeitherWrittenNorRefused() throws {
        let (start, id) = try Self.saved(Size(columns: 120, rows: 36))
        var session = start
        session.tell(.finished(CommandResult(request: id, outcome: .unknown("no way to look"))))
        #expect(session.screen.contains("name may or may not be written: no way to look"), "\(session.screen)")
        #expect(session.model.keys.editor?.mayBeWritten == true && session.model.keys.editor?.savingRequest == nil, "the text stays, to be sent again")
        session.press(.escape)
        #expect(session.screen.contains("It may be written, now or later."))
    }
}
