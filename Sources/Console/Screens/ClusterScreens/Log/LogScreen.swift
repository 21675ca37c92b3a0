import QuarterdeckModel
import QuarterdeckScreenKit

/// The newest lines of all nodes and of the console's own journal.
struct LogScreen: Screen {
    var state: LogState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.log
    static let panels: [Panel] = [.log]
    static let lists: [Panel: PanelList<LogScreen>] = [.log: PanelList(\.state.lines.cursor, head: 0, hasFilter: true, order: .reversible)]
    static let initial = LogState()

    static func hears(_ event: DataEvent) -> Bool { if case .logs = event { true } else { false } }
    mutating func hear(_ event: DataEvent) { if case .logs(let lines) = event { state.heard(lines) } }
    mutating func forget() { state = LogState() }
}

extension Panel {
    package static let log = Panel("log")
}

extension Context {
    package static let log = Context(screen: .log)
}
