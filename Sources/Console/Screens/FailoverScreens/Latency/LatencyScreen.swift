import QuarterdeckScreenKit

/// How long requests take and why: a heat map over time, the stages of a write, the disks, and each slow request.
struct LatencyScreen: Screen {
    var state: LatencyState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.latency
    static let panels: [Panel] = [.heat, .stages, .fsync, .rates, .slow]
    static let mainPanel = Panel.fsync
    static let contexts: [Context] = [.latency]
    static let lists: [Panel: PanelList<LatencyScreen>] = [.slow: PanelList(\.state.slow.cursor, hasFilter: true, resting: .hidden)]
    static let initial = LatencyState()

    func obstacle(to verb: Verb) -> String? {
        guard case .own(let own) = verb else { return nodeObstacle(to: verb, selectedMember) }
        return (own.verb as? LatencyVerb).flatMap { obstacle(to: $0) }
    }
}

extension Panel {
    static let heat = Panel("heat")
    static let stages = Panel("stages")
    static let fsync = Panel("fsync")
    package static let rates = Panel("rates")
    static let slow = Panel("slow")
}

extension Context {
    package static let latency = Context(screen: .latency)
}
