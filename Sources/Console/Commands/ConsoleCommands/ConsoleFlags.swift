import ArgumentParser
import QuarterdeckCommandKit
import QuarterdeckPlatform
import QuarterdeckTerminal

/// How the console looks; the same for every command that opens it.
package struct ConsoleFlags: ParsableArguments {
    @Flag(name: .customLong("read-only"), help: "Disable everything that changes the cluster.")
    var isReadOnly = false
    @Option(
        help: "Colour theme: a file NAME.yaml in the themes folder of the configuration, or an included one.",
        completion: Offers.themes)
    var theme: String?
    @Flag(help: "Draw with ASCII characters only.")
    var ascii = false
    @Flag(name: .customLong("no-mouse"), help: "Leave the mouse to the terminal.")
    var noMouse = false
    @Flag(help: "No full screen: one line of text for each thing that happens.")
    var plain = false
    @Option(
        name: .customLong("escape-delay"),
        help: ArgumentHelp("How long a lone Escape waits for the rest of a key, in ms: 10 to 100.", valueName: "ms"))
    // A network can tear the bytes of one key apart.
    var escapeDelay: Int = ProcessInfo.processInfo.environment["SSH_CONNECTION"] == nil ? 25 : 100
    @Flag(name: .customLong("no-sync"), help: "Do not bracket frames with synchronized output (mode 2026).")
    var noSynchronizedOutput = false
    @Option(
        help: ArgumentHelp("Record the session to this new file, for `quarterdeck replay`.", valueName: "file"),
        completion: .file())
    var record: String?

    package init() {}

    package func validate() throws {
        guard (10...100).contains(escapeDelay) else {
            throw ValidationError("--escape-delay \(escapeDelay): give 10 to 100 (milliseconds)")
        }
    }
}

extension Offers {
    static let themes = CompletionKind.custom { _, _, _ in ThemeLibrary().names() }
}
