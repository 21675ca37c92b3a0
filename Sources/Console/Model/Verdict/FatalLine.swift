/// The log line with which a member's process ended: its own, or that of its supervisor.
package struct FatalLine: Hashable, Codable, Sendable {
    package enum Cause: String, Hashable, Codable, Sendable {
        case diskFull, dataLost, dataDamaged, removed, outOfMemory
        /// Its node does not have the address at which it should listen.
        case addressGone
        /// By a signal. Nothing shows that the next start would fail.
        case killed
        /// The line names no error of the system. At a start, etcd panics mostly on data that it cannot use.
        case panic
    }

    /// Two rows of a wide screen.
    private static let limitColumns = 240

    package let text: String
    /// nil: another error.
    package let cause: Cause?

    package init(text: String, cause: Cause?) {
        self.text = Format.fittedMiddle(Format.oneLine(text), Self.limitColumns)
        self.cause = cause
    }

    var bounded: FatalLine { FatalLine(text: text, cause: cause) }
}
