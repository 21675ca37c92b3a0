import Foundation
import QuarterdeckTestSupport
import Testing

@testable import QuarterdeckTestProgram

extension Integration {
    /// The console asks a white terminal for its background.
    @Suite(.serialized) struct BackgroundTests {}
}

extension Integration.BackgroundTests {
    private static let recording = Checkout.root + "/Tests/Unit/UITests/Goldens/recording.txt"

    /// Returns at the first frame. The terminal has not replied yet.
    private func start(_ script: String, _ scratch: Scratch) throws -> PseudoTerminal {
        let console = [quarterdeck, "replay", Self.recording, "--theme", "terminal"]
        let terminal = try PseudoTerminal(
            ["/bin/bash", "-c", script, "bash"] + console,
            environment: ["HOME": scratch.path, "COLORTERM": "truecolor"], background: "rgb:ffff/ffff/ffff")
        terminal.holdsReplies = true
        try terminal.wait(for: "REPLAY")
        return terminal
    }

    @Test func aLateReplyChangesTheColoursAndNotTheMenu() throws {
        let scratch = try Scratch()
        let terminal = try start("exec \"$@\"", scratch)
        let header = terminal.screen.cells[0][0].style.background
        terminal.send(":xy")
        terminal.sendReplies()
        terminal.send("zzy")
        try terminal.wait(for: "xyzzy")
        try terminal.wait("a light header") { $0.cells[0][0].style.background != header }
    }

    @Test(arguments: [0, SIGTERM, SIGTSTP, SIGABRT]) func theShellGetsKeysAndNoReply(signal: Int32) throws {
        let scratch = try Scratch()
        let script = """
            set -m; ulimit -c 0
            sh -c 'echo $$ > ~/pid; exec "$@"' sh "$@"
            read -r line; echo "read ${#line} characters"; kill -KILL %1; read
            """
        let terminal = try start(script, scratch)
        if signal == 0 {
            terminal.send("\u{3}y")
        } else {
            let pid = try String(contentsOfFile: scratch.file("pid"), encoding: .utf8).dropLast()
            kill(try #require(pid_t(pid)), signal)
        }
        // The delay of the link.
        _ = terminal.bytesWritten(inSeconds: 0.2)
        terminal.sendReplies()
        let isInTime = ContinuousClock.now - terminal.startedAt < .seconds(2)
        try terminal.wait("the shell") { !$0.modes.contains(1049) }
        terminal.send("abc\n")
        try terminal.wait(for: " characters")
        // On an overloaded machine the reply may miss the console's timeout.
        #expect(!isInTime || terminal.screen.text.contains("read 3 characters"), "\(terminal.screen.text)")
    }

    @Test func theShellDoesNotGetTheReleaseOfTheClickThatQuits() throws {
        let scratch = try Scratch()
        let terminal = try start(#""$@"; read -r line; echo "read ${#line} characters"; read"#, scratch)
        terminal.sendReplies()
        terminal.send(.controlC)
        try terminal.wait(for: "y yes")
        let lines: [Substring] = terminal.screen.text.split(separator: "\n", omittingEmptySubsequences: false)
        let row: Int = try #require(lines.firstIndex { $0.contains("y yes") })
        let column: Int = try #require(lines[row].split(separator: "y yes").first).count
        let button: String = "\u{1b}[<0;\(column + 1);\(row + 1)"
        let clickedAt: ContinuousClock.Instant = .now
        terminal.send(button + "M")
        // On a slow link, the release has left before the console turns the mouse off.
        try terminal.wait("the end of mouse reports") { !$0.modes.contains(1000) }
        terminal.send(button + "m")
        terminal.sendReplies()
        let isInTime: Bool = ContinuousClock.now - clickedAt < .seconds(2)
        try terminal.wait("the shell") { !$0.modes.contains(1049) }
        terminal.send("abc\n")
        try terminal.wait(for: " characters")
        #expect(!isInTime || terminal.screen.text.contains("read 3 characters"), "\(terminal.screen.text)")
    }
}
