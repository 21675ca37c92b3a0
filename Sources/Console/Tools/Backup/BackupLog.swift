import QuarterdeckModel

/// What a person should know, a line each.
package struct BackupLog: Sendable {
    package enum Level: String, Sendable { case info, warning, error }
    private let write: @Sendable (Level, String) -> Void

    package init(_ write: @escaping @Sendable (Level, String) -> Void) { self.write = write }

    func info(_ text: String) { write(.info, text) }
    func warning(_ text: String) { write(.warning, text) }
    func error(_ text: String) { write(.error, text) }
}

/// Pauses between attempts: a second at first, a minute at most.
struct Patience {
    private var milliseconds: Int64 = 0

    mutating func next() -> Duration {
        milliseconds = min(60_000, max(1_000, milliseconds * 2))
        return .milliseconds(milliseconds)
    }

    mutating func reset() { milliseconds = 0 }
}
