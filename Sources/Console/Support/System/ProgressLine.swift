import QuarterdeckPlatform

/// One line that is drawn over itself on a terminal's standard error, from the second second on; nothing elsewhere.
package final class ProgressLine {
    private let isTerminal = isatty(STDERR_FILENO) == 1
    private let start = ContinuousClock.now
    private var lastDrawn: ContinuousClock.Instant?

    package init() {}

    package func show(_ text: String) {
        let now = ContinuousClock.now
        guard isTerminal, now - start > .seconds(1), lastDrawn.map({ now - $0 > .milliseconds(100) }) ?? true else { return }
        lastDrawn = now
        StandardStream.error.write("\r\(TerminalText.visible(text))\u{1b}[K")
    }

    package func clear() {
        guard lastDrawn != nil else { return }
        lastDrawn = nil
        StandardStream.error.write("\r\u{1b}[K")
    }
}
