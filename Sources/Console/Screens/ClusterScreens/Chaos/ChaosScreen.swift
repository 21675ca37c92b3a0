import QuarterdeckModel
import QuarterdeckScreenKit

/// Faults on nodes, links, disks and clocks, what they do, and scenarios that use them.
struct ChaosScreen: Screen {
    var state: ChaosState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.chaos
    static let panels: [Panel] = [.links, .scenarios, .activeFaults, .happened, .load, .newFault]
    static let contexts: [Context] = [.chaosTargets, .scenarios, .chaos]
    static let initial = ChaosState()

    static let lists: [Panel: PanelList<ChaosScreen>] = [
        .links: PanelList(\.console.members.cursor, resting: .marked),
        .newFault: PanelList(\.state.acts, head: 0, resting: .hidden),
        .activeFaults: PanelList(\.state.active.cursor, resting: .hidden),
        .scenarios: PanelList(\.state.scenarios.cursor, head: 0, resting: .hidden), .happened: PanelList(\.console.events, head: 0, order: .reversible),
    ]

    func selectionPanel(of verb: Verb) -> Panel? {
        let own: [ChaosVerb] = [.cut, .act(.stop), .act(.tear)] + (panel == .activeFaults ? [] : [.heal])
        return verb.takesNode && chosenMember != nil || verb.isOne(of: own) ? .links : nil
    }
}

extension Panel {
    static let links = Panel("links")
    static let newFault = Panel("newFault")
    static let activeFaults = Panel("activeFaults")
    package static let scenarios = Panel("scenarios")
    package static let load = Panel("load")
    static let happened = Panel("faultEvents")
}

extension Context {
    static let chaos = Context(screen: .chaos)
    /// All panels but the scenarios.
    static let chaosTargets = Context(screen: .chaos, panels: [.links, .newFault, .activeFaults, .load, .happened])
    package static let scenarios = Context(screen: .chaos, panels: [.scenarios])
}
