import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// Each guard has a way out, and no stray key writes much.
@Suite struct OverrideTests {
    private static func session(at key: String) -> Session {
        var session = Session(kind: .attached)
        for name in ["a", "b", "c"] { session.cluster.put("/busy/\(name)", "1") }
        for name in ["a", "b"] { session.cluster.put("/orders/\(name)", "1") }
        session.type("2:go \(key)\n")
        session.wait(800)
        return session
    }

    /// Another client writes before each part that the user types.
    private static func type(
        _ parts: [String], in session: inout Session, while write: (inout FakeCluster, Int) -> Void
    ) {
        for (index, part) in parts.enumerated() {
            session.meanwhile { write(&$0, index + 2) }
            session.type(part)
        }
    }

    @Test(arguments: [true, false]) func aBusyKeyIsDeletedAndComesBackAsItWasLast(changesValue: Bool) {
        var session = Self.session(at: "/busy/a")
        session.type("D")
        Self.type(["y", "o", "y"], in: &session) { $0.put("/busy/a", changesValue ? "\($1)" : "1") }
        #expect(SessionTests.value(session, "/busy/a") == nil, "\(session.screen)")
        session.type("U")
        #expect(SessionTests.value(session, "/busy/a") == (changesValue ? "4" : "1"))
    }

    @Test func aBusyDirectoryIsDeletedWithItsNewKeys() {
        var session = Self.session(at: "/busy/")
        session.type("D")
        Self.type(["busy\n", "o"], in: &session) { $0.put("/busy/new\($1)", "x") }
        #expect(session.screen.contains("Without conditions"), "\(session.screen)")
        session.meanwhile { $0.put("/busy/a", "last") }
        let before = session.values(below: "/busy/")
        session.type("busy\n")
        #expect(session.values(below: "/busy/").isEmpty)
        session.type("Uy")
        #expect(session.values(below: "/busy/") == before && before.count == 5)
    }

    /// The `o` of the name is not the override.
    @Test func aNameThatBeginsWithOHasAnotherKey() {
        var session = Self.session(at: "/orders/")
        session.type("D")
        Self.type(["orders\n", "orders\n"], in: &session) { cluster, _ in cluster.put("/orders/a", "1") }
        #expect(session.writes.map(\.isForced) == [false, false] && session.screen.contains("^o deletes them"))
        session.press(.control("o"))
        Self.type(["orders\n"], in: &session) { cluster, _ in cluster.put("/orders/a", "1") }
        #expect(session.values(below: "/orders/").isEmpty)
    }

    @Test func aBusyKeyIsOverwrittenAfterTheSecondOverride() {
        var session = Self.session(at: "/busy/a")
        session.type("e0")
        session.meanwhile { $0.put("/busy/a", "theirs") }
        session.press(.control("s"))
        Self.type(["oy", "oy"], in: &session) { $0.put("/busy/a", "\($1)") }
        #expect(session.writes.map(\.isForced) == [false, true] && SessionTests.value(session, "/busy/a") == "01")
        session.type("U")
        #expect(SessionTests.value(session, "/busy/a") == "3")
    }

    @Test func anUndoOfSeveralKeysIsReviewedAndCanBeTakenBack() {
        var session = Self.session(at: "/busy/a")
        session.type("   Snew\ny")
        let written = session.values(below: "/busy/")
        session.type("UUU")
        #expect(session.values(below: "/busy/") == written && session.screen.contains("Review: undo"))
        for _ in 0..<2 {
            session.type("y")
            #expect(session.values(below: "/busy/") == ["a": "1", "b": "1", "c": "1"])
            session.type("Oy")
            #expect(session.values(below: "/busy/") == written && written["c"] == "new", "\(session.screen)")
            session.type("U")
        }
    }

    @Test func aLaterWriteEndsTheRedo() {
        var session = Self.session(at: "/busy/a")
        session.type("DyU")
        session.wait()
        #expect(session.model.console.undo.redo != nil)
        session.type("ex")
        session.press(.control("s"))
        session.type("O")
        #expect(session.screen.contains("nothing to redo"))
    }

    @Test func forbiddenKeysComeFirstAndStopTheWrite() throws {
        var session = Self.session(at: "/busy/")
        session.cluster.writable = KeyRangeSet([.single(Key("/busy/a")), .single(Key("/busy/c"))])
        session.type("Dy")
        let rows = try #require((session.model.overlay as? Review)?.text).rows.map { $0.spans.map(\.text).joined() }
        #expect(rows.prefix(2) == ["This user may not write 1 key:", "✕ /busy/b"] && session.writes.isEmpty)
        session.type("tbusy\n")
        #expect(session.values(below: "/busy/") == ["b": "1"])
    }

    @Test(arguments: [2, 3, 10, 64]) func aDividedWriteKeepsEveryRenameWhole(serverLimit: Int) throws {
        let keys = (100..<200).map { KeyValue(key: Array("a/\($0)".utf8), value: []) }
        var set = try KeyIntent.move(.keys([]), to: Key("b"), keepsOld: false).draft(from: KeyListing(keys))
        var (steps, written) = (set.steps[...], [KeyEdit]())
        let all = set.edits
        while let step = steps.popFirst() {
            if step.transaction.comparisons.count > serverLimit {
                set = try #require(set.divided(at: step))
                steps = set.steps[...]
            } else {
                #expect(step.edits.count.isMultiple(of: 2))
                written += set.edits[step.edits]
            }
        }
        #expect(written == all)
    }
}
