import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The members, the problems of the cluster, and their repair, step by step.
struct MembersScreen: Screen {
    var state: MembersState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.members
    static let panels: [Panel] = [.memberTable, .bench]
    static let initial = MembersState()
    /// A repair continues while another screen is shown.
    static let runsUnseen = true

    static func hears(_ event: DataEvent) -> Bool { if case .members = event { true } else { false } }

    mutating func hear(_ event: DataEvent) {
        guard case .members(let news) = event else { return }
        switch news {
        case .snapshot(let request, let done, let total):
            guard state.snapshot?.request == request else { return }
            state.snapshot?.doneBytes = done
            state.snapshot?.totalBytes = total
        case .histories(let comparison): state.comparison = comparison
        case .deployment(let progress):
            state.deployment = progress?.state == .finished && problems.first?.isUrgent == true ? nil : progress
        }
    }

    mutating func forget() { state = MembersState() }

    /// The worst problem, and the member that has it, are selected.
    mutating func enter() {
        state.wasUnderWay = false
        if state.procedure.map({ $0.state != .finished }) == true || problems.first?.isUrgent == true { panel = .bench }
        state.problems.show(problems.map(\.kind))
        guard state.procedure == nil, let worst = problems.first, panel == .bench || console.members.selection == 0 else { return }
        state.problems.select(worst.kind)
        selectMember(with: worst)
    }

    mutating func moved(in panel: Panel) { if panel == .bench, state.procedure == nil, let problem = selectedProblem { selectMember(with: problem) } }

    mutating func selectMember(with problem: Problem) { if let member = member(with: problem) { console.members.select(member) } }

    mutating func advance() {
        if state.learners.count > cluster.members.count { state.learners = [:] }
        for member in cluster.members where member.role == .learner {
            guard let applied = member.applied, let newest = cluster.members.compactMap(\.commit).max() else { continue }
            state.learners[member.id, default: CatchUp()].observe(applied: applied, newest: newest, at: now)
        }
        // A comparison guides the repair of the alarm during which it was made.
        let isCorrupt = cluster.alarms.contains { $0.kind == "CORRUPT" }
        if isCorrupt != state.isCorrupt { (state.comparison, state.isCorrupt) = (nil, isCorrupt) }
        if (overlay as? Guide)?.title == Guide.quorumTitle, verdict.leader != nil, verdict.quorum.facts.holds {
            overlay = nil
            say("the quorum is back")
        }
        drive()
    }

    /// A new urgent problem takes the place of finished steps, and of the problem that was selected.
    private mutating func showUrgent(_ problem: Problem?) {
        guard state.urgent != problem?.kind else { return }
        state.urgent = problem?.kind
        guard let problem else { return }
        if state.procedure?.state == .finished { state.procedure = nil }
        if state.deployment?.state == .finished { state.deployment = nil }
        state.problems.select(problem.kind)
    }

    mutating func settle() {
        let problems = problems
        state.problems.show(problems.map(\.kind))
        // A small window has one panel, in which the result stays until Esc.
        let isUnderWay = state.procedure.map { $0.state != .finished } ?? false
        if exchange(&state.wasUnderWay, with: isUnderWay), !isUnderWay {
            // A user who has gone to the table has made a choice there.
            if panel == .bench, let new = state.procedure?.newMember?.member(in: cluster) {
                console.members.select(new.id)
            }
            if enlargedPanel == nil { panel = .memberTable }
        }
        showUrgent(problems.first.flatMap { $0.isUrgent ? $0 : nil })
        let lacksQuota = cluster.kind == .playground && cluster.members.contains { $0.isUp && $0.quotaBytes == nil }
        if replay == nil, lacksQuota != state.readsMetrics { readMetrics(lacksQuota) }
    }

    mutating func leave() { if state.readsMetrics { readMetrics(false) } }

    private mutating func readMetrics(_ isOn: Bool) {
        state.readsMetrics = isOn
        ask(.scrapeMetrics(isOn))
    }

    static let lists: [Panel: PanelList<MembersScreen>] = [
        .memberTable: PanelList(\.console.members.cursor, resting: .marked),
        .bench: PanelList(\.state.problems.cursor, head: 0), .events: PanelList(\.console.events, head: 0),
    ]

    func selectionPanel(of verb: Verb) -> Panel? {
        let own: [MembersVerb] = [.remove, .replace, .promote, .changeURLs, .defragment, .snapshot]
        return verb.takesNode || verb.isOne(of: own) ? .memberTable : nil
    }

    var selectedProblem: Problem? { problems.first { $0.kind == state.problems.selected } }

    /// How a member that has not started was called when it was added here.
    func newMember(_ member: MemberState) -> NewMember {
        let urls = member.peerURLs ?? []
        // The list has only the ID of a member that has not joined.
        let name = member.name == Format.hex(member.id) ? "NAME" : member.name
        return state.added.last { Set($0.peerURLs) == Set(urls) }
            ?? NewMember(name: name, peerURLs: urls, isLearner: member.role == .learner)
    }

    func shownName(_ member: MemberState) -> String {
        let added = state.added.last { Set($0.peerURLs) == Set(member.peerURLs ?? []) }
        return member.hasStarted ? member.name : added?.name ?? member.name
    }

    func layout(_ body: Rect) -> MembersLayout {
        MembersLayout(body: body, members: cluster.members.count, bench: benchLines(width: body.columns - 4).count, enlarged: enlargedPanel)
    }
}

extension Panel {
    static let memberTable = Panel("memberTable")
    /// The problems, and the steps of a repair.
    static let bench = Panel("bench")
}

extension Context {
    package static let members = Context(screen: .members)
}
