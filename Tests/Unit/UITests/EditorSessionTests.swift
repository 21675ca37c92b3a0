import Base
import QuarterdeckTestNeeds
import Testing
@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

/// The inline editor as a person uses it.
@Suite(.needs) struct EditorSessionTests {
    private static func edit(_ value: String, _ size: Size = Size(columns: 80, rows: 24)) -> Session {
        var session = Session(size)
        session.cluster.put("big", value)
        session.cluster.changes = []
        session.press(KeyPress("2"))
        session.wait()
        session.press(KeyPress(":"))
        session.type("go big\n")
        session.wait(400)
        session.press(KeyPress("e"))
        return session
    }

    // MARK: Large values

    /// The time of the fastest of many keys: what the others had more is the machine's.
    private static func time(_ session: inout Session, _ keys: [KeyPress]) -> Duration {
        var best = Duration.seconds(60)
        for round in 0..<60 {
            let start = ContinuousClock.now
            _ = update(&session.model, .key(keys[round % keys.count]), at: session.model.now)
            _ = view(session.model)
            best = min(best, ContinuousClock.now - start)
        }
        return best
    }

    /// One line, many lines, JSON that is laid out: 4 KB and the largest value that can be edited here.
    @Test(arguments: 0..<3)
    func aKeyCostsTheSameInALargeValue(kind: Int) {
        func value(_ size: Int) -> String {
            switch kind {
            case 0: String(repeating: "abcdefgh", count: size / 8)
            case 1: String(repeating: "a line\n", count: size / 7)
            default: "[" + Array(repeating: "12345", count: size / 6 - 1).joined(separator: ",") + "]"
            }
        }
        // Above the size that is looked at after every key, so that both rest the same.
        var small = Self.edit(value(6_000)), large = Self.edit(value(EditorState.inlineLimit))
        for session in [small, large] { #expect(session.model.keys.editor != nil) }
        let keys = [KeyPress("x"), KeyPress(.left), KeyPress(.backspace), KeyPress(.right), KeyPress(.down)]
        small.press(.end)
        large.press(.end)
        let base = Self.time(&small, keys), cost = Self.time(&large, keys)
        #expect(cost < base * 4, "\(cost) against \(base)")
    }

    @Test func aValueThatIsTooLargeSaysWhereItCanBeEdited() {
        let session = Self.edit(String(repeating: "x", count: EditorState.inlineLimit + 1))
        #expect(session.model.keys.editor == nil)
        #expect(session.screen.contains("over 2 MiB: too large to edit here; v opens it in $EDITOR"))
    }

    @Test func aLargeTextIsLookedAtWhenTheKeysRest() {
        var session = Self.edit("[" + Array(repeating: "12345", count: 3_000).joined(separator: ",") + "]")
        session.wait(400)
        #expect(session.screen.contains("valid json · 18,001 bytes"))
        session.press(.end)
        session.type("{")
        #expect(!session.screen.contains("valid json"), "what is not known yet is not said")
        #expect(session.model.nextDeadline! <= session.model.now.later(by: .milliseconds(150)))
        session.wait(200)
        #expect(session.screen.contains("not valid json"))
    }

    @Test func aLongLineFollowsTheCursorAndTheOthersStay() {
        var session = Self.edit("first line\n" + String(repeating: "0123456789", count: 30) + "end\nlast line")
        session.press(.down)
        session.press(.end)
        #expect(session.screen.contains("1 first line") && session.screen.contains("3 last line") && session.screen.contains("789end"))
        let cursor = session.grid.cursor!
        #expect(session.grid.text(row: cursor.row, from: cursor.column - 3, to: cursor.column) == "end")
        session.press(.home)
        #expect(session.screen.contains("2 0123456789"))
    }

    @Test func whatUndoHoldsIsBounded() {
        var editor = TextEditor("")
        let text = String(repeating: "x", count: 300_000)
        for round in 0..<20 { editor.replaceAll(text + "\(round)") }
        var steps = 0
        while editor.canUndo {
            editor.undo()
            steps += 1
        }
        #expect(steps > 0 && steps * 600_000 <= TextEditor.undoCharacterLimit + 600_000)
        #expect(editor.text.hasPrefix(text))
    }

    // MARK: Tab

    @Test func tabTypesATabWhereItCounts() {
        var session = SessionTests.at("/app/web/cfg/motd")
        session.press(KeyPress("e"), KeyPress(.tab))
        #expect(session.screen.contains("→   Welcome"))
        session.press(.control("s"))
        #expect(SessionTests.value(session, "/app/web/cfg/motd") == "\tWelcome aboard.\nMind the step.")
        // Between the members of JSON that is laid out it is layout.
        var json = SessionTests.at("/app/web/cfg/limits")
        json.press(KeyPress("e"), KeyPress(.down), KeyPress(.tab))
        #expect(json.screen.contains(#"2     "rps": 250"#))
        json.press(.control("s"))
        #expect(json.screen.contains("nothing changed: nothing written"))
    }

    @Test func aNewLineEndsAsTheOthersDo() {
        var session = Self.edit("one\r\ntwo\r\n")
        #expect(session.screen.contains("CRLF"))
        session.press(.end)
        session.type("\nmore")
        session.press(.control("s"))
        #expect(session.cluster.entry(Key("big"))?.value == Array("one\r\nmore\r\ntwo\r\n".utf8))
    }

    // MARK: Questions and news

    @Test func brokenJSONIsAskedAboutInEveryMode() {
        for mode in [WriteMode.readWrite, .ask] {
            var session = SessionTests.at("/app/web/cfg/limits", mode: mode)
            session.press(KeyPress("e"), KeyPress(.down), KeyPress(.end))
            session.type(",")
            session.press(.control("s"))
            #expect(session.screen.contains("It was JSON and is no longer valid"))
            #expect(session.screen.contains(#"+ {"rps":250,}"#))
            #expect(SessionTests.value(session, "/app/web/cfg/limits") == #"{"rps":250}"#)
            session.press(KeyPress("n"))
            #expect(session.model.keys.editor != nil)
            session.press(.control("s"))
            session.press(KeyPress("y"))
            #expect(SessionTests.value(session, "/app/web/cfg/limits") == #"{"rps":250,}"#, "on one line, as it was")
        }
    }

    @Test func aChangeOfBlanksAloneIsShownToo() {
        var session = SessionTests.at("/app/web/cfg/motd", mode: .ask)
        session.press(KeyPress("e"), KeyPress(.tab), .control("s"))
        #expect(session.screen.contains("− Welcome aboard.") && session.screen.contains("+ →   Welcome aboard."))
    }

    @Test func theEditorSaysThatTheKeyChangedMeanwhile() {
        var session = SessionTests.at("/app/web/cfg/motd")
        let base = session.model.keys.value.current!.summary.modRevision
        session.press(KeyPress("e"))
        #expect(session.screen.contains("based on rev \(base)"))
        session.meanwhile { $0.put("/app/web/cfg/other", "x") }
        #expect(session.screen.contains("based on rev \(base)"))
        session.meanwhile { $0.put("/app/web/cfg/motd", "theirs") }
        #expect(session.screen.contains("changed since: rev \(base) → \(session.cluster.revision)"))
        session.meanwhile { $0.delete(Key("/app/web/cfg/motd")) }
        #expect(session.screen.contains("deleted since, at rev \(session.cluster.revision)"))
        // What one writes oneself is no news.
        var own = SessionTests.at("/app/web/cfg/limits")
        own.press(KeyPress("e"))
        own.press(.end)
        own.type(" ")
        #expect(!own.screen.contains("changed since"))
    }
}
