import Base
import Testing

@testable import QuarterdeckKeyScreens
@testable import QuarterdeckModel
@testable import QuarterdeckScreenKit
@testable import QuarterdeckUI
@testable import QuarterdeckWidgets

@Suite struct PathFieldTests {
    @Test(arguments: [
        (false, "/app/name", "/cfg/name", "/cfg/name"), (false, "/app/name", "-old", "/app/name-old"),
        (false, "/app/", "db/host", "/app/db/host"), (false, "/app/", "~x", "/app/~x"),
        (false, "abc/k", "def/k", "def/k"), (false, "user:1", "admin:2", "admin:2"), (false, "a:b", ":c", "a:b:c"),
        (true, "~/keys.jsonl", "/tmp/a", "/tmp/a"), (true, "~/", "~/b", "~/b"), (true, "~/", "./b", "./b"),
        (true, "~/k.jsonl", "../b", "../b"), (true, "~/", ".config/b", "~/.config/b"),
        (true, "a.jsonl", "b.yaml", "b.yaml"),
    ])
    func aWholePathReplacesTheProposal(isFile: Bool, proposal: String, input: String, result: String) {
        var typed = isFile ? FormField.file("", proposal, hint: "") : .key("", Array(proposal.utf8))
        var pasted = typed
        for character in input { _ = typed.handle(KeyPress(character)) }
        _ = pasted.insert(input)
        #expect([typed.text, pasted.text] == [result, result])
    }

    @Test func aPastedKeyNeedsNoSlash() {
        var field = FormField.key("", Array("/app/name".utf8))
        _ = field.insert("cfg/name")
        #expect(field.text == "cfg/name")
    }

    @Test func afterEndASlashAddsToThePath() {
        var field = FormField.key("", Array("/app".utf8))
        for key in [KeyPress(.end), "/", "x"] { _ = field.handle(key) }
        #expect(field.text == "/app/x")
    }

    /// The last one is ambiguous, and waits in the review.
    @Test(arguments: [("/cfg/name", "/cfg/name"), ("/cfg/", "/cfg/name"), ("cfg/name", "/app/name")])
    func aRenameTakesTheTypedPath(typed: String, result: String) {
        var link = SlowLink(showing: ["/app/name"])
        link.enter(":go /app/name\n", "R\(typed)\n")
        #expect(link.storedNames == [result])
    }
}
