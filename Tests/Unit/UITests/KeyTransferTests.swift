import Base
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Keys to files and back, as a person types it.
@Suite struct KeyTransferTests {
    private static func session(isReadOnly: Bool = false) -> Session {
        var session = Session(GoldenTests.sizes[1], kind: .attached, isReadOnly: isReadOnly)
        for key in ["/app/a", "/app/b", "/top"] { session.cluster.put(key, "1") }
        session.press(KeyPress("2"))
        return session
    }

    private static func acts(_ session: Session) -> [TransferCommand.Act] { session.commands.compactMap { if case .transfer(let command) = $0 { command.act } else { nil } } }

    @Test func selectedDirectoryIsExported() throws {
        var session = Self.session()
        session.press(KeyPress("x"), KeyPress(.enter))
        #expect(Self.acts(session) == [.export(.folder(Key("/")), at: 0, path: "keys.jsonl")])
        // The form closes after a second. The same key ends the export, and nothing else begins meanwhile.
        session.wait(1_000)
        session.press(KeyPress("x"))
        #expect(Self.acts(session).last == .stop)
    }

    @Test func nothingIsImportedUnseen() throws {
        var session = Self.session()
        session.cluster.imported = ["/app/a", "/app/new"].map { KeyValue(key: Array($0.utf8), value: Array("2".utf8)) }
        session.type("Ia.jsonl\n")
        #expect(session.screen.contains("1 key will be changed and 1 key will be added"), "\(session.screen)")
        #expect(session.writes.isEmpty)
        session.type("y")
        #expect(SessionTests.value(session, "/app/a") == "2")
        session.type("Uy")
        #expect(SessionTests.value(session, "/app/a") == "1" && SessionTests.value(session, "/app/new") == nil)
    }

    @Test func anImportTakesTheChoiceForNestedValues() throws {
        var session = Self.session()
        session.cluster.imported = [KeyValue(key: Array("/app/a".utf8), value: Array("2".utf8))]
        session.type("Ia.yaml")
        for code in [KeyPress(.down), KeyPress(.right), KeyPress(.enter)] { session.press(code) }
        let review = try #require(session.model.overlay as? Review, "\(session.screen)")
        #expect(review.write.intent == .load(path: "a.yaml", nested: .keys))
    }

    @Test func readOnlyExportsOnly() {
        var session = Self.session(isReadOnly: true)
        session.press(KeyPress("I"))
        #expect(session.model.overlay == nil)
        session.press(KeyPress("x"), KeyPress(.enter))
        #expect(Self.acts(session).count == 1)
    }
}
