import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// How leaders were lost and found: the nodes and their messages at one instant, lanes over time, and each election
/// with its steps and its cost.
struct ElectionsScreen: Screen {
    var state: ElectionsState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.elections
    static let panels: [Panel] = [.nodes, .timeline, .steps, .votes, .messages, .cost, .elections]
    static let mainPanel = Panel.elections
    static let lists: [Panel: PanelList<ElectionsScreen>] = [
        .steps: PanelList(\.state.steps, head: 0, resting: .marked), .elections: PanelList(\.state.list.cursor, resting: .marked, order: .reversible),
        .nodes: PanelList(\.console.members.cursor, hasFoot: true, resting: .marked),
        .messages: PanelList(\.state.messages.cursor, head: 0, resting: .marked),
    ]
    static let initial = ElectionsState()
    static let keepsSecondLine: Bool = true
    /// The time between two pictures of a write that travels in a calm cluster.
    private static let passageStep: TimeSpan = .milliseconds(125)

    // Without optimization, the accessors of `ClusterReader` copy the whole world, and a frame calls them hundreds of
    // times.
    var elections: ElectionHistory { world.elections }
    var cluster: ClusterState { world.cluster }
    var now: Moment { world.now }
    var bodyRect: Rect { world.bodyRect }
    var isSmall: Bool { ScreenLayout.isSmall(world.size) }
    var panel: Panel {
        get { console.panel }
        set { console.panel = newValue }
    }
    var enlargedPanel: Panel? { isSmall || isEnlarged ? panel : nil }

    func selectionPanel(of verb: Verb) -> Panel? {
        if verb.isOne(of: [ElectionsVerb.dropMessage]) { return .messages }
        let takesChoice: Bool = verb.takesNode && chosenMember != nil
        return takesChoice || verb.isOne(of: [ElectionsVerb.fireTimer, .writeEntry]) ? .nodes : nil
    }

    /// The election that steps and cost are about.
    var shown: Election? {
        guard let selection = state.selection else { return elections.newest }
        return elections.election(selection) ?? (elections.pending?.number == selection ? elections.pending : elections.newest)
    }

    /// Timers and messages move smoothly in slow motion and in the first seconds of an election. Otherwise the
    /// heartbeats and writes move in steps, and the timeline by columns.
    var due: Moment? {
        let isElecting = elections.pending.map { pictureText.isNews($0.lostAt) } ?? false
        let isRunning = timeMode == .slow || timeMode == .normal && isElecting
        if isRunning, state.step == nil, picture.hasFrames {
            return now.later(by: .milliseconds(Model.animationMilliseconds))
        }
        if state.scene.isCalm, picture.hasFrames, replay == nil, layout.boxHeight != nil {
            let step: TimeSpan = state.scene.traffic.isEmpty ? Self.passageStep * 2 : Self.passageStep
            return now.later(by: .milliseconds(1)).next(multipleOf: step)
        }
        return state.right == nil ? now.later(by: max(.milliseconds(250), state.perColumn)) : nil
    }

    func hint(of verb: Verb) -> String? {
        guard case .own(let own) = verb else { return nil }
        return switch own.verb as? ElectionsVerb {
        case .play where isAnimated: "stop"
        case .holdTime where isHeld: "run"
        default: nil
        }
    }
}

extension Panel {
    static let messages = Panel("messages")
    static let votes = Panel("votes")
    static let timeline = Panel("timeline")
    static let steps = Panel("steps")
    static let cost = Panel("cost")
    package static let elections = Panel("elections")
}

extension Context {
    package static let elections = Context(screen: .elections)
}
