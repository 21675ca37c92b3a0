import QuarterdeckModel
import QuarterdeckWidgets

/// A click, as it is remembered to recognize a double click.
package struct Click: Sendable {
    /// Desktops allow 400 to 500 ms by default. A slow link or a slow hand adds to that.
    private static let doubleClickTime: TimeSpan = .milliseconds(800)

    private let position: Position
    private var time: Moment
    private let view: ViewID
    private let overlay: ObjectIdentifier?
    private let key: KeyPress?
    private let isChoice: Bool

    /// - Parameter time: the real time. The clock of a recording may stand still.
    package init(on button: Button?, at position: Position, time: Moment, in console: Console) {
        self.position = position
        self.time = time
        view = console.screen
        overlay = console.overlay.map { ObjectIdentifier(type(of: $0)) }
        key = button?.key
        isChoice = button?.choice != nil
    }

    /// A stray click continues the series, so that a third one is stray too.
    package mutating func prolong(until time: Moment) { self.time = time }

    /// It is the second half of a double click, and was not aimed at what it has hit: the first half may have opened a
    /// question, or closed one.
    /// - Parameter changesCluster: its key does.
    package func isStray(after first: Click, changesCluster: Bool) -> Bool {
        let distance = max(abs(position.column - first.position.column), abs(position.row - first.position.row))
        guard distance <= 1, time.since(first.time).magnitude < Self.doubleClickTime else { return false }
        guard view == first.view, overlay == first.overlay else { return true }
        // It only selects another row.
        if isChoice, self.key == nil, overlay == nil { return false }
        // The first half has selected a row, and this one opens it.
        guard let key = first.key else { return !isChoice }
        guard key == self.key, !isChoice else { return true }
        return overlay == nil ? changesCluster : ![.up, .down, .left, .right, .pageDown].contains(key.code)
    }
}
