import Base
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The first screen: the nodes with their leader, the terms and latencies over time, the keys and their changes.
struct OverviewScreen: Screen {
    var state: OverviewState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.overview
    static let panels: [Panel] = [.nodes, .course, .keyTree, .keyStream, .election, .limits, .events]
    static let initial = OverviewState()
    static let keepsSecondLine = true

    static let lists: [Panel: PanelList<OverviewScreen>] = [
        .nodes: PanelList(\.console.members.cursor, resting: .marked),
        .events: PanelList(\.console.events, head: 0, order: .reversible),
    ]

    // Without optimization, the accessors of `ClusterReader` copy the whole world, and a frame calls them hundreds of
    // times.
    var cluster: ClusterState { world.cluster }
    var now: Moment { world.now }
    var verdict: ClusterVerdict { world.verdict }
    var elections: ElectionHistory { world.elections }
    var rates: RateSeries { world.rates }

    func selectionPanel(of verb: Verb) -> Panel? { verb.takesNode && chosenMember != nil ? .nodes : nil }

    /// Why diagram and table cannot be exchanged. nil: they can.
    var tableObstacle: Obstacle? {
        let content = OverviewLayout.Content(members: cluster.members.count)
        let body: Rect = bodyRect
        let layout: OverviewLayout =
            isSmall ? OverviewLayout(smallBody: body, content, problems: 0) : OverviewLayout(body: body, content)
        return layout.diagram.isEmpty ? Obstacle("the diagram has no room for this cluster", .unrelated) : nil
    }

    func hint(of verb: Verb) -> String? {
        guard case .own(let own) = verb else {
            if verb == .open, panel.view != nil { return "open" }
            return verb == .open && problemToRepair(at: selectedMember) != nil ? "repair" : nil
        }
        switch own.verb as? OverviewVerb {
        case .stopScenario: return runningScenario == nil ? nil : "stop"
        case .play: return isAnimated ? "stop" : nil
        case .switchTable, nil: return state.prefersTable ? "diagram" : nil
        }
    }

    mutating func perform(_ verb: Verb) {
        guard !endsReplay(verb, isPast: isAnimated) else { return }
        switch verb {
        case .open:
            if let view = panel.view {
                go(to: view)
            } else if let problem = problemToRepair(at: selectedMember) {
                open(MembersScreen.self) { $0.show(problem) }
            } else if let selectedMember {
                overlay = NodePage(member: selectedMember.id)
            }
        case .left, .right:
            if panel == .nodes { selectNeighbour(verb == .left ? -1 : 1, in: diagramLayout(layout(bodyRect))) }
        case .own(let own):
            switch own.verb as? OverviewVerb {
            case .stopScenario: stopScenario()
            case .play: switchPlay()
            case .switchTable, nil:
                state.prefersTable.toggle()
                panel = .nodes
            }
        default: performOnNode(verb)
        }
    }

    mutating func moved(in panel: Panel) { if panel == .nodes { console.hasChosenMember = true } }

    mutating func stepBack() -> Bool {
        if console.electionReplay.take() != nil { return true }
        if console.events.top > 0 {
            console.events.select(0)
            return true
        }
        guard panel != .nodes else { return false }
        panel = .nodes
        return true
    }

    var due: Moment? {
        let stream = state.showsStream ? other(WatchScreen.self).due : nil
        return [stream, sceneDue, heartbeatDue].compactMap(\.self).min()
    }

    mutating func leave() {
        console.electionReplay = nil
        // The next view may use the index at once.
        afterwards { KeysScreen.act(in: &$0) { $0.endPreview() } }
    }

    mutating func settle() {
        followLeader()
        if state.second != now.second {
            state.second = now.second
            state.latencies = isSmall ? [] : latencyCurves
        }
        settleScene()
        let layout = layout(bodyRect)
        state.showsStream = !layout.stream.isEmpty
        state.showsDiagram = !layout.diagram.isEmpty
        afterwards { [tree = layout.tree.content.rows, stream = layout.stream.content.rows] model in
            WatchScreen.act(in: &model) { $0.settlePreview(rows: stream) }
            if tree > 0 { KeysScreen.act(in: &model) { $0.settlePreview(rows: tree) } }
        }
        if !canFocus(panel) { panel = .nodes }
    }

    func panelTabs(_ body: Rect) -> PanelTabs? { layout(body).tabs }

    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout(body)
        return [
            (.nodes, layout.table.isEmpty ? layout.diagram : layout.table), (.election, layout.election),
            (.events, layout.events), (.course, layout.course), (.keyTree, layout.tree), (.keyStream, layout.stream),
            (.limits, layout.limits),
        ]
    }

    func canFocus(_ panel: Panel) -> Bool {
        if panel == .nodes || panel == .events && (isSmall || isEnlarged) { return true }
        if panelTabs(bodyRect)?.tabs.contains(where: { $0.panel == panel }) == true { return true }
        return places(bodyRect).contains { $0.panel == panel && !$0.rect.isEmpty }
    }

    /// The diagram has no rows. In a small window, the problems are below the table.
    func listPart(of panel: Panel, _ inside: Rect) -> Rect {
        if panel == .nodes, layout(bodyRect).table.isEmpty { return .empty }
        var rest = inside
        return panel == .nodes && isSmall && !cluster.members.isEmpty ? rest.takeTop(1 + cluster.members.count) : inside
    }

    func layout(_ body: Rect) -> OverviewLayout {
        if showsExpectedMembers {
            return OverviewLayout(silentBody: body, lines: expectedLines(width: body.content.columns).count)
        }
        var content = OverviewLayout.Content(members: cluster.members.count, prefersTable: state.prefersTable)
        if isSmall {
            let problems: Int = min(3, problemRows(width: body.columns - 4).count)
            return OverviewLayout(smallBody: body, content, problems: problems)
        }
        content.limits = cluster.kind == .attached ? limits.count : 0
        content.focus = panel
        content.tabs = tabs
        let layout = OverviewLayout(body: body, content, enlarged: enlargedPanel)
        // The steps need their width, which does not depend on them.
        guard enlargedPanel == nil, layout.tabs == nil, !layout.events.isEmpty, let election = recentElection else {
            return layout
        }
        content.steps = max(1, stepRows(of: election, width: layout.events.content.columns).joined().count)
        return OverviewLayout(body: body, content)
    }

    /// A narrow window has these behind the stream. In a playground, Chaos has the events, and the headline the steps.
    private var tabs: [PanelTabs.Tab] {
        guard cluster.kind == .attached || replay != nil else { return [] }
        let stream = PanelTabs.Tab(.keyStream, "3 Watch")
        let events = PanelTabs.Tab(.events, "Events")
        let limits = cluster.kind == .attached ? [PanelTabs.Tab(.limits, "Limits")] : []
        return replay == nil ? [stream] + limits + [events] : [events] + limits + [stream]
    }
}

struct OverviewState: Sendable {
    /// The table of the nodes has the place of the diagram.
    var prefersTable: Bool = false
    var showsStream = false
    var showsDiagram = false
    /// nil: the diagram shows the verdict.
    var scene: ElectionScene?
    /// They are computed once in this second.
    var latencies: [LatencyCurve] = []
    var second: Int64?
}

enum OverviewVerb: ScreenVerb {
    case switchTable, play
    /// A scenario opens this view to show its faults.
    case stopScenario
}

extension Panel {
    package static let events = Panel("events")
    static let election = Panel("overview election")
    static let limits = Panel("overview limits")
    static let course = Panel("overview course")
    static let keyTree = Panel("overview tree")
    static let keyStream = Panel("overview stream")

    /// The view of which an Overview's panel shows a part.
    var view: ViewID? {
        switch self {
        case .election: .elections
        case .course: .latency
        case .keyTree: .keys
        case .keyStream: .watch
        default: nil
        }
    }
}

extension Context {
    package static let overview = Context(screen: .overview)
}
