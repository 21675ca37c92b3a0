import Base
import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The first screen: the nodes with their leader, the terms and latencies over time, the keys and their changes.
struct OverviewScreen: Screen {
    var state: OverviewState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.overview
    static let panels: [Panel] = [.nodes, .election, .events, .course, .keyTree, .keyStream]
    static let contexts: [Context] = [.overview]
    static let initial = OverviewState()

    static let lists: [Panel: PanelList<OverviewScreen>] = [.nodes: PanelList(\.console.members.cursor), .events: PanelList(\.console.events, head: 0, order: .reversible)]

    /// Why diagram and table cannot be exchanged. nil: they can.
    var tableObstacle: Obstacle? {
        var content = OverviewLayout.Content(members: cluster.members.count)
        content.limits = cluster.kind == .attached ? 1 : 0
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
        if own.verb as? OverviewVerb == .stopScenario { return runningScenario == nil ? nil : "stop" }
        return state.prefersTable ? "diagram" : nil
    }

    mutating func perform(_ verb: Verb) {
        switch verb {
        case .open:
            if let view = panel.view {
                go(to: view)
            } else if let problem = problemToRepair(at: selectedMember) {
                open(MembersScreen.self) { $0.show(problem) }
            } else if let selectedMember {
                overlay = NodePage(member: selectedMember.id)
            }
        case .left: selectNeighbour(-1)
        case .right: selectNeighbour(1)
        case .own(let own):
            if own.verb as? OverviewVerb == .stopScenario { return stopScenario() }
            state.prefersTable.toggle()
            panel = .nodes
        default: performOnNode(verb)
        }
    }

    mutating func stepBack() -> Bool {
        if console.events.top > 0 {
            console.events.select(0)
            return true
        }
        guard panel != .nodes else { return false }
        panel = .nodes
        return true
    }

    static func hears(_ event: DataEvent) -> Bool { StreamPreview.hears(event) }

    mutating func hear(_ event: DataEvent) {
        withStream { stream, screen in
            stream.hear(event, in: &screen)
            // It filters and trims its events as they arrive, which bounds their memory.
            stream.advance(in: &screen)
        }
    }

    mutating func advance() { withStream { $0.advance(in: &$1) } }
    var due: Moment? { state.stream.due(in: self) }

    mutating func leave() {
        withStream { $0.settle(rows: 0, in: &$1) }
        // The next view may use the index at once.
        afterwards { KeysScreen.act(in: &$0) { $0.endPreview() } }
    }

    mutating func settle() {
        if !isUntouched { state.isTouched = true }
        if !state.hasSelectedLeader, let leader = world.leader {
            state.hasSelectedLeader = true
            if console.member == 0 { _ = console.members.select(leader.id) }
        }
        if state.second != now.second {
            state.second = now.second
            state.latencies = isSmall ? [] : curveSources.map(latencyCurve)
        }
        let layout = layout(bodyRect)
        withStream { $0.settle(rows: layout.stream.content.rows, in: &$1) }
        let looksForKeys = cluster.kind == .playground && cluster.revision ?? 0 > 1 && !isSmall && replay == nil
        if looksForKeys || !layout.tree.isEmpty {
            let rows = layout.tree.content.rows
            afterwards { KeysScreen.act(in: &$0) { $0.settlePreview(rows: rows) } }
        }
        if !canFocus(panel) { panel = .nodes }
    }

    private mutating func withStream(_ act: (inout StreamPreview, inout OverviewScreen) -> Void) {
        var stream = exchange(&state.stream, with: StreamPreview())
        act(&stream, &self)
        state.stream = stream
    }

    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout(body)
        return [
            (.nodes, layout.table.isEmpty ? layout.diagram : layout.table), (.election, layout.election),
            (.events, layout.events), (.course, layout.course), (.keyTree, layout.tree), (.keyStream, layout.stream),
        ]
    }

    func canFocus(_ panel: Panel) -> Bool {
        if panel == .nodes || panel == .events && (isSmall || isEnlarged) { return true }
        return places(bodyRect).contains { $0.panel == panel && !$0.rect.isEmpty }
    }

    /// The diagram has no rows. In a small window, the problems are below the table.
    func listPart(of panel: Panel, _ inside: Rect) -> Rect {
        if panel == .nodes, layout(bodyRect).table.isEmpty { return .empty }
        var rest = inside
        return panel == .nodes && isSmall && !cluster.members.isEmpty ? rest.takeTop(1 + cluster.members.count) : inside
    }

    mutating func point(at position: Position, step: Int, in body: Rect) {
        let layout = layout(body)
        guard step == 0 else { return }
        clickDiagram(at: position, layout)
        if let view = places(body).first(where: { $0.rect.contains(position) })?.panel.view { go(to: view) }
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
        content.curves = 1 + state.latencies.count
        let keys = others[KeysScreen.self]
        if replay == nil, cluster.kind == .playground {
            content.hasTree = keys.hasUsersKeys
            content.hasStream = content.hasTree
        } else if replay == nil {
            content.hasTree = keys.wasOpened
            content.hasStream = others[WatchScreen.self].selected != nil
        }
        // In a low window, the events replace it when something happens.
        content.hasGuide = offersGuide && !content.hasTree && (!state.isTouched || SizeClass(body) == .large)
        content.hasElection = recentElection != nil
        return OverviewLayout(body: body, content, enlarged: enlargedPanel)
    }
}

struct OverviewState: Sendable {
    /// Something has happened in this playground.
    var isTouched = false
    var hasSelectedLeader = false
    /// The table of the nodes has the place of the diagram.
    var prefersTable: Bool = false
    var stream = StreamPreview()
    /// They are computed once in this second.
    var latencies: [LatencyCurve] = []
    var second: Int64?
}

enum OverviewVerb: ScreenVerb {
    case switchTable
    /// A scenario opens this view to show its faults.
    case stopScenario
}

extension Panel {
    package static let events = Panel("events")
    static let election = Panel("overview election")
    static let course = Panel("overview course")
    static let keyTree = Panel("overview tree")
    static let keyStream = Panel("overview stream")

    /// The view of which an Overview's panel shows a part.
    fileprivate var view: ViewID? {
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
