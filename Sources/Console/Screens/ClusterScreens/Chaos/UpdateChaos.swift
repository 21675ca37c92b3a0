import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// What only the Chaos screen does. (Kill, restart, pause, lead and workload are the Overview's verbs, with the same keys here.)
enum ChaosVerb: ScreenVerb {
    /// At once where there is nothing to ask, else by the form.
    case act(FaultAct)
    /// Cuts a link one way, or reconnects it.
    case cut
    case heal
    case runScenario, stopScenario
}

extension ChaosScreen {
    /// The node of the matrix's row and, when a link is selected, the node it goes to.
    var chaosTarget: (node: MemberState, peer: MemberState?)? {
        selectedMember.map { node in (node, cluster.members.first { $0.id == state.peer && $0.id != node.id }) }
    }

    /// The column of the selected link in the matrix.
    var linkColumn: Int? { chaosTarget?.peer.flatMap { peer in cluster.members.firstIndex { $0.id == peer.id } } }

    var chaosTargetText: String {
        guard let target = chaosTarget else { return "no node" }
        return target.peer.map { "\(target.node.name) → \($0.name)" } ?? target.node.name
    }

    var selectedFault: ActiveFault? { faults.first { $0.id == state.active.selected } }
    var selectedScenario: ScenarioSummary? { scenarios.first { $0.name == state.scenarios.selected } }

    mutating func perform(_ verb: Verb) {
        switch verb {
        case .left: if panel == .links { moveColumn(-1) }
        case .right: if panel == .links { moveColumn(1) }
        case .open: open()
        case .own(let own): if let verb = own.verb as? ChaosVerb { perform(verb) }
        default: performOnNode(verb)
        }
    }

    func hint(of verb: Verb) -> String? {
        guard !verb.isOne(of: [ChaosVerb.cut]) else {
            return chaosTarget?.peer == nil ? "" : isTargetCut ? "reconnect" : "cut link"
        }
        return verb == .open && panel == .links && chaosTarget?.peer == nil ? "details" : nil
    }

    private mutating func open() {
        switch panel {
        case .links:
            guard let target = chaosTarget else { return }
            if target.peer == nil { overlay = NodePage(member: target.node.id) } else { openFaultForm(.cut) }
        case .newFault: openFaultForm(FaultAct.allCases[state.acts.selection])
        case .activeFaults:
            // To where it acts.
            guard let node = selectedFault?.fault.nodes.first, console.members.select(node) else { return }
            state.peer = nil
            if case .cut(_, let to)? = selectedFault?.fault { state.peer = to }
            panel = .links
        case .scenarios: if let selectedScenario { overlay = ScenarioPage(summary: selectedScenario) }
        case .load: overlay = Form(WorkloadForm(workload.settings, isOn: workload.isOn))
        default: break
        }
    }

    mutating func perform(_ verb: ChaosVerb) {
        switch verb {
        case .act(let act):
            guard act.isImmediate, let target = chaosTarget else { return openFaultForm(act) }
            if act == .stop { add([.stop(target.node.id)], milliseconds: nil) }
        case .cut: toggleCut()
        case .heal: if let fault = faultToHeal { heal(fault.fault) }
        case .runScenario: if let selectedScenario { run(scenario: selectedScenario.name) }
        case .stopScenario: stopScenario()
        }
    }

    mutating func openFaultForm(_ act: FaultAct) {
        let form = FaultForm(act, cluster.members, node: console.member, peer: linkColumn, support: faultSupport)
        overlay = Form(form, at: form.start)
    }

    var isTargetCut: Bool {
        guard let target = chaosTarget, let peer = target.peer else { return false }
        return faults.contains { $0.fault == .cut(from: target.node.id, to: peer.id) }
    }

    private mutating func toggleCut() {
        guard let target = chaosTarget, let peer = target.peer else { return openFaultForm(.cut) }
        let fault = Fault.cut(from: target.node.id, to: peer.id)
        if isTargetCut { heal(fault) } else { add([fault], milliseconds: nil) }
    }

    /// What D heals: the selected one in Active; elsewhere the newest that acts on what is selected in the matrix.
    var faultToHeal: ActiveFault? {
        if panel == .activeFaults { return selectedFault }
        guard let target = chaosTarget else { return nil }
        guard let peer = target.peer else { return faults(on: target.node.id).last }
        let node = target.node.id
        return faults.last { $0.fault.cuts(from: node, to: peer.id) || $0.fault.wire(from: node, to: peer.id) != nil }
    }

    // MARK: Moving

    mutating func moved(in panel: Panel) { if panel == .links { console.hasChosenMember = true } }

    /// From the node to its links and back; the diagonal is the node itself and is passed over.
    private mutating func moveColumn(_ step: Int) {
        var next = (cluster.members.firstIndex { $0.id == state.peer } ?? -1) + step
        if next == console.member { next += step }
        if next < cluster.members.count { state.peer = next < 0 ? nil : cluster.members[next].id }
    }

    mutating func settle() {
        // A selected link must not move with the leader.
        if state.peer != nil { console.hasChosenMember = true }
        followLeader()
        state.acts.resize(to: FaultAct.allCases.count)
        state.active.show(faults.map(\.id), at: now)
        state.scenarios.show(scenarios.map(\.name), at: now)
        if !cluster.members.contains(where: { $0.id == state.peer }) { state.peer = nil }
    }

    /// One step back inside the view; false when there is none.
    mutating func stepBack() -> Bool {
        if panel == .links, state.peer != nil { state.peer = nil; return true }
        if panel == .happened, console.events.top > 0 {
            console.events.select(0)
            return true
        }
        if panel != .links, cluster.kind != .attached { panel = .links; return true }
        return false
    }

    /// A click selects a node or a link of the matrix, and a click on the selected one opens it.
    /// - Parameter column: the receiving node. nil: the node of the row.
    func linkButton(row: Int, column: Int?) -> Button {
        let peer = column.flatMap { $0 == row ? nil : cluster.members[$0].id }
        guard panel != .links || console.member != row || state.peer != peer else { return .openRow }
        return Self.button { screen in
            screen.select(row: row, in: .links)
            screen.state.peer = peer
        }
    }
}
