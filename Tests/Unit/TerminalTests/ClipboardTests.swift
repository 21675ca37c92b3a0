import Foundation
import QuarterdeckModel
import QuarterdeckTerminal
import Testing

@Suite struct ClipboardTests {
    /// Copies with scripts in place of the programs. Returns the receipt, and the programs that got the whole text.
    private func copy(_ text: String, _ variables: [String], failing: String = "") throws -> (String, [String]) {
        let folder = NSTemporaryDirectory() + "clip board-\(UUID())"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: folder) }
        let names = ["tmux", "wl-copy", "xclip", "xsel"]
        for name in names {
            let script = "#!/bin/sh\n" + (name == failing ? "exit 1\n" : "cat > \"$0.got\"\n")
            _ = FileManager.default.createFile(
                atPath: "\(folder)/\(name)", contents: Data(script.utf8), attributes: [.posixPermissions: 0o700])
        }
        var environment = ["PATH": folder]
        for variable in variables { environment[variable] = "set" }
        let receipt =
            switch Clipboard.copy(text, environment: environment) {
            case .done(_, let detail): detail ?? ""
            default: "failed"
            }
        return (
            receipt, names.filter { FileManager.default.contents(atPath: "\(folder)/\($0).got") == Data(text.utf8) }
        )
    }

    @Test func theReceiptSaysOnlyWhatIsKnown() throws {
        #expect(try copy("hi", []) == ("2 B sent to the terminal, which must allow OSC 52 to copy them", []))
        #expect(try copy("hi", ["TMUX"]) == ("copied 2 B to tmux's buffer, and sent to the terminal", ["tmux"]))
        #expect(try copy("hi", ["TMUX", "WAYLAND_DISPLAY", "DISPLAY"]) == ("copied 2 B", ["tmux", "wl-copy"]))
        #expect(try copy("hi", ["DISPLAY"], failing: "xclip") == ("copied 2 B", ["xsel"]))
        #expect(try copy("hi", ["TMUX"], failing: "tmux").0.hasPrefix("2 B sent to the terminal"))
    }

    @Test func onlyAProgramTakesALargeText() throws {
        let text = String(repeating: "x", count: Clipboard.limitBytes + 1)
        #expect(try copy(text, []).0 == "failed")
        #expect(try copy(text, ["DISPLAY"]).1 == ["xclip"])
    }
}
