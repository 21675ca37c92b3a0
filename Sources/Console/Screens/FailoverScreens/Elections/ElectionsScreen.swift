import QuarterdeckModel
import QuarterdeckScreenKit

/// How leaders were lost and found: lanes over time, and each election with its steps and what it cost.
struct ElectionsScreen: Screen {
    var state: ElectionsState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.elections
    static let panels: [Panel] = [.timeline, .steps, .cost, .elections]
    static let mainPanel = Panel.elections
    static let contexts: [Context] = [.elections]
    static let lists: [Panel: PanelList<ElectionsScreen>] = [
        .steps: PanelList(\.state.steps, head: 0, resting: .marked), .elections: PanelList(\.state.list.cursor, resting: .marked),
    ]
    static let initial = ElectionsState()

    /// The election that steps and cost are about.
    var shown: Election? {
        guard let selection = state.selection else { return elections.newest }
        return elections.election(selection) ?? (elections.pending?.number == selection ? elections.pending : elections.newest)
    }

    func obstacle(to verb: Verb) -> String? {
        guard case .own(let own) = verb else { return nil }
        return (own.verb as? ElectionsVerb).flatMap { obstacle(to: $0) }
    }

    /// The timeline moves by columns.
    var due: Moment? { state.right == nil ? now.advanced(byMilliseconds: max(250, state.perColumn / 1_000)) : nil }
}

extension Panel {
    static let timeline = Panel("timeline")
    static let steps = Panel("steps")
    static let cost = Panel("cost")
    package static let elections = Panel("elections")
}

extension Context {
    package static let elections = Context(screen: .elections)
}
