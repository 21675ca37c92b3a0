import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// How long calls take and where their time goes: a chart of whole calls, their parts, the nodes and the programs.
struct LatencyScreen: Screen {
    var state: LatencyState
    let world: World
    let others: ScreenStates
    var console: Console

    static let id = ViewID.latency
    static let panels: [Panel] = [.heat, .parts, .members, .callers, .slow]
    static let lists: [Panel: PanelList<LatencyScreen>] = [
        .callers: PanelList(\.state.callers.cursor, resting: .hidden, order: .reversible),
        .slow: PanelList(\.state.slow.cursor, hasFilter: true, order: .reversible),
    ]
    static let initial = LatencyState()

    func layout(_ body: Rect) -> LatencyLayout {
        LatencyLayout(
            body: body, focus: panel, isEnlarged: enlargedPanel != nil,
            rows: (cluster.members.count, state.callers.count, state.slow.count), hasWay: selectedCall != nil,
            hasWorkload: showsWorkload)
    }

    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout(body)
        // The way of a slow call may be drawn in the place of the nodes.
        let members = layout.members.isEmpty && !layout.chart.isEmpty ? layout.way : layout.members
        return [
            (.heat, layout.chart), (.callers, layout.callers), (.slow, layout.slow), (.parts, layout.parts),
            (.members, members),
        ]
    }

    func listPart(of panel: Panel, _ inside: Rect) -> Rect {
        var rest = inside
        if showsWorkload, panel == .callers || layout(bodyRect).callers.isEmpty { _ = rest.takeBottom(1) }
        return rest
    }

    func panelTabs(_ body: Rect) -> PanelTabs? { layout(body).tabs }

    /// The parts and the nodes have no keys. They take the focus only so that it can give them the window.
    func canFocus(_ panel: Panel) -> Bool {
        panel == .parts ? isSmall : panel != .members || isSmall || cluster.members.count > 5
    }

    func draw(_ canvas: inout Canvas, _ body: Rect) {
        let layout = layout(body)
        drawChart(&canvas, layout.chart)
        drawParts(&canvas, layout.parts)
        drawMembers(&canvas, layout.members)
        drawCallers(&canvas, layout.callers)
        drawSlow(&canvas, layout.slow)
        drawWay(&canvas, layout.way)
        drawNotes(&canvas, in: layout.callers.isEmpty ? layout.slow : layout.callers)
    }

    /// A measurement, unless the cluster has lost data or cannot serve.
    var sentence: Sentence {
        if !violations.isEmpty {
            let count = Format.plural(Int64(violations.count), "consistency violation")
            return Sentence(
                .bad, "The workload found \(count).", "Writes were lost, or reads were wrong."
            )
        }
        let judged = judgedSeconds
        let start = judged.lowerBound.start
        let end = judged.upperBound.next.start
        if world.elections.time.wasSlowed(from: start, to: end) {
            return Sentence(
                .neutral, "These figures were taken in slow motion. They show its delay, and not the cluster's speed.",
                "These figures were taken in slow motion.", "Figures of slow motion")
        }
        let trouble = clusterSentence
        if trouble.tone != .bad, let ownQueue { return ownQueue }
        guard trouble.tone != .bad || state.cursor != nil, let diagnosis = state.diagnosis else { return trouble }
        let text = LatencyText(diagnosis, latency, zone: timeZone)
        let texts = text.measurement(isPast: state.cursor != nil)
        guard !texts.isEmpty else { return trouble.tone == .warning ? trouble : stall }
        if let stall = diagnosis.stall {
            let line = Sentence.Line(tone: stall.evidence == nil ? .neutral : .warning, texts: texts)
            let next = trouble.tone == .warning ? trouble.line : clientFault ?? slowDisk ?? lastSlowdown
            return Sentence(line: line, next: next)
        }
        let failed = state.sum?.failed ?? 0
        let facts = failed > 0 ? [[Span("\(Format.count(failed)) failed", .bad)]] : []
        let isSlow = cluster.metricAlerts?.contains(where: \.rule.isAboutSpeed)
        guard diagnosis.isSlower else {
            // It was slow before this console came, so there is nothing to compare with.
            if isSlow == true, state.cursor == nil {
                return Sentence(line: trouble.line, facts: facts, next: Sentence.Line(tone: .neutral, texts: texts))
            }
            let traces = text.traces(in: judgedSeconds)
            let traced = traces.isEmpty ? nil : Sentence.Line(tone: .warning, texts: traces)
            let problem = trouble.tone == .warning ? trouble.line : nil
            let next = [openCall(diagnosis), traced, clientFault, problem, slowDisk, lastSlowdown].compactMap(\.self)
            let isGood = isSlow == false && trouble.tone == .good && state.cursor == nil && failed == 0 && next.isEmpty
            let line = Sentence.Line(tone: isGood ? .good : .neutral, texts: texts)
            return Sentence(line: line, facts: facts, next: next.first)
        }
        if state.cursor == nil, isOutranked(diagnosis) {
            // The longest text names a cause.
            let next = Sentence.Line(tone: .neutral, texts: Array(texts.dropFirst().dropLast()))
            return Sentence(line: trouble.line, facts: facts, next: next)
        }
        let width = size.columns - 2 * Rect.marginColumns
        let reasons = text.explanation(namesFirstCause: texts[0].cellWidth <= width)
        let note = (openCall(diagnosis) ?? clientFault)?.texts.last
        let noted = note.map { note in reasons.map { $0.isEmpty ? note : "\($0) \(note)" } } ?? []
        let next = Sentence.Line(tone: .neutral, texts: noted + reasons)
        let line = Sentence.Line(tone: isHarmful(diagnosis) ? .warning : .neutral, texts: texts)
        return Sentence(line: line, facts: facts, next: next)
    }

    /// Whether the cluster's problem comes first: the diagnosis covers only the store's part of the calls, or it names
    /// a disk or the network where the problem has several candidates.
    private func isOutranked(_ diagnosis: LatencyDiagnosis) -> Bool {
        guard let slow = cluster.metricAlerts?.first(where: \.rule.isAboutSpeed) else { return false }
        if diagnosis.source == .store, case .calls = diagnosis.scope.subject { return true }
        let cause: LatencySuspect.Kind? = diagnosis.causes.first?.kind
        return slow.rule == .slowMember && (cause == .disk || cause == .network)
    }

    /// The console's reads and the metrics wait behind the events of a watch, so their delay is not the cluster's.
    private var ownQueue: Sentence? {
        guard state.cursor == nil, let watch = others[WatchScreen.self].furthestBehind else { return nil }
        // The members' own measurements do not depend on the link, as long as they arrive.
        if let diagnosis = state.diagnosis, diagnosis.scope.subject != .ownReads,
            cluster.members.contains(where: \.isUp)
        {
            if diagnosis.stall == nil, diagnosis.meanNow != nil { return nil }
            if case .openCall? = diagnosis.stall?.evidence { return nil }
        }
        let fact = "This console's own watch fills the link"
        var sentence = Sentence(.warning, "\(fact), so its reads wait.", "\(fact).", "Own watch fills the link")
        let lag = "\(Format.fittedTail(watch.title, 30)) is about \(Format.span(seconds: watch.seconds)) behind"
        let advice = "x in Watch closes it."
        sentence.next = Sentence.Line(tone: .neutral, texts: ["\(lag): \(advice)", advice])
        return sentence
    }

    /// Whether a slowdown is a problem. A change between two harmless levels is only a fact.
    func isHarmful(_ diagnosis: LatencyDiagnosis) -> Bool {
        let isSlow = state.cursor == nil ? cluster.metricAlerts?.contains(where: \.rule.isAboutSpeed) : nil
        return diagnosis.isSlower && isSlow ?? (diagnosis.meanNow ?? .zero > Thresholds().call)
    }

    /// One program may hang while the calls of the others are answered.
    private func openCall(_ diagnosis: LatencyDiagnosis) -> Sentence.Line? {
        guard state.cursor == nil, let wait = latency.longestWait(of: diagnosis.scope, at: Second(now)) else {
            return nil
        }
        return Sentence.Line(tone: .warning, texts: [LatencyText.text(of: wait, at: Second(now))])
    }

    /// A fault between a program and the nodes is outside the time that they measure.
    private var clientFault: Sentence.Line? {
        let active = faults.last { active in
            guard case .client(let fault) = active.fault else { return false }
            return fault.effect != .reset && fault.effect != .loseAnswer
        }
        guard state.cursor == nil, let active else { return nil }
        let fault = faultLine(active.fault)
        return Sentence.Line(
            tone: .warning,
            texts: ["The nodes' times do not include a fault that is on: \(fault).", "Not in these times: \(fault)."])
    }

    private var stall: Sentence {
        guard cluster.connection == .connected else { return clusterSentence }
        let time = state.cursor.map { "at \(Format.clock($0, zone: timeZone))" }
        let text = "Nothing was timed \(time ?? "in the last \(Format.period(LatencyDiagnosis.nowSpan))")."
        return Sentence(.neutral, text, "Nothing was timed.", next: slowDisk ?? lastSlowdown)
    }

    /// A disk can be too slow without a slowdown: calls may not wait for it, or it may always have been so.
    private var slowDisk: Sentence.Line? {
        let limit = Thresholds.goodFsync
        let disks = cluster.members.filter(\.isUp).compactMap { member in
            latency.sum(latency.keys(.walFsync, nodes: [member.id]), judgedSeconds)?.histogram.mean
                .map { (name: member.name, mean: $0) }
        }
        guard let worst = disks.max(by: { $0.mean < $1.mean }), worst.mean > limit else { return nil }
        let fact = "A log write of \(worst.name) takes \(LatencyText.time(worst.mean))"
        return Sentence.Line(
            tone: .neutral, texts: ["\(fact). etcd recommends at most \(Format.period(limit)).", "\(fact)."])
    }

    private var lastSlowdown: Sentence.Line? {
        state.earlier.map {
            let texts = LatencyText($0, latency, zone: timeZone).measurement(isPast: true)
            return Sentence.Line(tone: .neutral, texts: texts.dropLast())
        }
    }
}

extension Panel {
    static let heat = Panel("heat")
    static let parts = Panel("parts")
    static let members = Panel("disks")
    static let callers = Panel("callers")
    static let slow = Panel("slow")
}

extension Context {
    package static let latency = Context(screen: .latency)
}
