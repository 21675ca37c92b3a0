/// The log line with which a member's process ended.
package struct FatalLine: Hashable, Codable, Sendable {
    /// Causes that a restart alone does not repair.
    package enum Cause: String, Hashable, Codable, Sendable { case diskFull, dataLost }

    /// Two rows of a wide screen.
    private static let limitColumns = 240

    package let text: String
    package let cause: Cause?

    package init(text: String, cause: Cause?) {
        self.text = Format.fittedMiddle(Format.oneLine(text), Self.limitColumns)
        self.cause = cause
    }

    var bounded: FatalLine { FatalLine(text: text, cause: cause) }
}
