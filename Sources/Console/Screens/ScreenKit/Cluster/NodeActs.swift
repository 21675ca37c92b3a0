import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// Acts on nodes, faults and load, from any screen and from the palette.
extension ConsoleUser {
    package var selectedMember: MemberState? { cluster.members.first { $0.id == console.members.selected } }

    /// The workload has been switched, and there is no answer yet.
    package var isSwitchingWorkload: Bool { console.pending.contains { $0.request is SwitchWorkload } }

    package mutating func performOnNode(_ verb: Verb) {
        switch verb {
        case .workload:
            if !workload.isOn, cluster.kind == .attached {
                askToWrite("workload", "It writes and reads a few keys of its own, rate-limited,") { $0.switchWorkload() }
            } else {
                switchWorkload()
            }
        case .workloadSettings: overlay = Form(WorkloadForm(workload.settings, isOn: workload.isOn))
        case .savePage: openPageForm()
        case .healAll: healAll()
        case .slowMotion: switchSlowMotion()
        case .copyEndpoint: if let selectedMember { send(.copy(selectedMember.endpoint)) }
        default: for member in targets(of: verb) { perform(verb.nodeAct, on: member) }
        }
    }

    package mutating func perform(_ verb: Verb, on member: MemberState) {
        switch verb {
        case .kill: strike("kill", .kill(member.id), member)
        case .restart: restart(member)
        case .pause: if member.isPaused { release("resume", .pause(member.id), member) } else { strike("pause", .pause(member.id), member) }
        case .isolate: if member.isCutOff { release("rejoin", .isolate(member.id), member) } else { strike("isolate", .isolate(member.id), member) }
        case .lead: handLeadership(to: member)
        default: break
        }
    }

    /// - Parameter act: names the act in the receipt: `kill`.
    package mutating func strike(_ act: String, _ fault: Fault, _ member: MemberState) {
        send(.node("\(act) \(member.name)", remark: quorumRemark([fault])) { .addFault($0, fault, milliseconds: nil) })
    }

    package mutating func release(_ act: String, _ fault: Fault, _ member: MemberState) { send(.node("\(act) \(member.name)") { .healFault($0, fault) }) }

    package mutating func restart(_ member: MemberState) { send(.node("restart \(member.name)") { .restartNode($0, member: member.id) }) }

    package mutating func handLeadership(to member: MemberState) {
        let errand = Errand.node("lead \(member.name)") { .transferLeadership($0, to: member.id) }
        guard cluster.kind == .attached || mode == .ask else { return send(errand) }
        let note = [Span(cluster.kind == .attached ? "attached cluster" : "ASK mode", .warn)]
        overlay = Confirmation(
            "Transfer leadership to \(member.name)?", note: note,
            [[Span("Writes wait for a moment while it takes over.", .text)]]
        ) { $0.send(errand) }
    }

    /// Switches faults on and says when they cost the quorum.
    package mutating func add(_ list: [Fault], milliseconds: Int64?) {
        let remark = quorumRemark(list)
        for fault in list {
            let end = milliseconds.map { " for \(Format.period(milliseconds: $0))" } ?? ""
            send(.fault(faultLine(fault) + end, remark: remark) { .addFault($0, fault, milliseconds: milliseconds) })
        }
    }

    package mutating func heal(_ fault: Fault) { send(.fault(FaultText.healed(fault, name(of:))) { .healFault($0, fault) }) }

    var needsHealing: Bool {
        !faults.isEmpty || verdict.members.contains { $0.basis.source == .owner && $0.isMissing }
    }

    /// Ends every fault, and returns the nodes' time to normal speed. Lessons heal in slow motion to show how the
    /// nodes recover, so there it only releases a held time.
    package mutating func healAll() {
        let mode = elections.time.now.mode
        let staysSlow = world.lesson != nil && needsHealing
        if mode != .normal, mode != .slow || !staysSlow {
            let act = staysSlow ? "slow motion" : "normal speed"
            send(Errand(act, receipt: act) { .time($0, staysSlow ? .slow : .normal) })
        }
        if needsHealing || mode == .normal { send(.fault("heal all") { .healAllFaults($0) }) }
    }

    mutating func switchWorkload() { send(SwitchWorkload(settings: workload.isOn ? nil : workload.settings)) }

    /// The cluster was not started by this console.
    package mutating func askToWrite(_ writer: String, _ effect: String, _ act: @escaping @Sendable (inout Model) -> Void) {
        let lines = [[Span(effect, .text)], [Span("on a cluster that this console did not start.", .text)]]
        overlay = Confirmation("Start the \(writer) here?", note: [Span("attached cluster", .warn)], lines, act: act)
    }

    package mutating func switchCanary() {
        let isOn = !isCanaryOn
        let receipt: String = isOn ? "test writes run" : "test writes stopped"
        send(Errand("test writes", { .setCanary($0, isOn: isOn) }, receipt: { _ in (receipt, .ok) }))
    }

    package var runningScenario: ScenarioProgress? { scenario?.state == .running ? scenario : nil }

    /// A scenario or a lesson may have caused the current events. During a task, the lesson waits for the learner.
    package var isScripted: Bool { runningScenario != nil || world.lesson.map { $0.status != .task } ?? false }

    package mutating func run(scenario name: String) {
        // A scenario has its own load.
        if workload.isOn { switchWorkload() }
        send(.scenario(name) { .runScenario($0, name: name) })
    }

    package mutating func stopScenario() { if let running = runningScenario { send(.scenario(running.name) { .stopScenario($0) }) } }
}

extension Errand {
    /// - Parameter remark: a warning that belongs to the receipt ("the quorum is lost").
    package static func node(_ what: String, remark: String? = nil, _ make: @escaping @Sendable (RequestID) -> ClusterCommand) -> Errand {
        Errand(what, make) { ([$0.detail ?? "\(what): ok", remark].compactMap(\.self).joined(separator: " · "), remark == nil ? .ok : .warn) }
    }

    package static func fault(_ what: String, remark: String? = nil, _ make: @escaping @Sendable (RequestID) -> ClusterCommand) -> Errand {
        Errand(what, make) { ([$0.detail ?? what, remark].compactMap(\.self).joined(separator: " · "), remark == nil ? .ok : .warn) }
    }

    package static func scenario(_ name: String, _ make: @escaping @Sendable (RequestID) -> ClusterCommand) -> Errand {
        Errand("scenario \(name)", make) { ("scenario \(name): \($0.detail ?? "started")", .ok) }
    }
}

/// Starts the built-in workload, changes it while it runs, or stops it (nil).
struct SwitchWorkload: Request {
    var settings: WorkloadSettings?
    var verb: String { "workload" }
    func command(_ id: RequestID) -> Command { .cluster(.setWorkload(id, settings: settings)) }

    func done(_ answer: Answer, in model: inout Model) {
        model.world.workload.isOn = settings != nil
        model.say(settings != nil ? "workload runs" : "workload stopped")
    }
}
