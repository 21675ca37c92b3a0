import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension ChaosScreen {
    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        cluster.kind == .attached ? [] : panels(in: body).panels
    }

    func panelTabs(_ body: Rect) -> PanelTabs? { cluster.kind == .attached ? nil : panels(in: body).tabs }

    private func panels(in body: Rect) -> ChaosLayout {
        ChaosLayout(
            body: body, members: cluster.members.count, faults: faults.count,
            scenarios: scenarios.count + (scenario == nil ? 0 : 4), focus: panel, enlarged: enlargedPanel)
    }

    /// The state of the cluster, and below it the faults that are on.
    var sentence: Sentence {
        var sentence = clusterSentence
        guard cluster.kind != .attached, hasClusterData else { return sentence }
        if faults.isEmpty {
            if sentence.facts.isEmpty { sentence.facts = [[Span("no active fault", .dim)]] }
        } else if sentence.next == nil {
            let count = faults.count == 1 ? "1 fault is active" : "\(faults.count) faults are active",
                names = faults.map { faultLine($0.fault) }.joined(separator: "; ")
            sentence.next = Sentence.Line(tone: .neutral, texts: ["\(count): \(names).", "\(count). H heals all of them.", "\(count)."])
        }
        return sentence
    }

    func listPart(of panel: Panel, _ inside: Rect) -> Rect {
        var rest = inside
        switch panel {
        // The matrix has rows and columns.
        case .links: return .empty
        case .newFault: return rest.takeTop(FaultAct.allCases.count)
        // Above the list: the scenario that runs, or ran.
        case .scenarios: if scenario != nil { _ = rest.takeTop(rest.rows >= 8 ? 4 : 2) }
        default: break
        }
        return rest
    }

    func draw(_ canvas: inout Canvas, _ body: Rect) {
        if cluster.kind == .attached { return drawChaosLocked(&canvas, body) }
        let layout = panels(in: body)
        drawLinks(&canvas, layout.links)
        drawActs(&canvas, layout.newFault)
        drawActiveFaults(&canvas, layout.active)
        drawScenarios(&canvas, layout.scenarios)
        drawLoad(&canvas, layout.load)
        drawEvents(&canvas, layout.happened, .happened)
        other(OverviewScreen.self).drawCourse(&canvas, layout.course)
    }

    private func drawChaosLocked(_ canvas: inout Canvas, _ body: Rect) {
        let inside = canvas.panel(body, isFocused: true, title: [Span("Chaos", .title, .bold)], right: [Span("locked", .dim)])
        var lines: [[Span]] = [
            [Span("Faults act only on nodes that this console started.", .text, .bold)], [],
            [Span("\(Format.fitted(cluster.name, 24)) is attached: nothing here can break its nodes.", .dim)], [],
            [Span("quarterdeck playground", .accent), Span("                     nodes in this program", .dim)],
            [Span("quarterdeck playground --engine process", .accent), Span("    nodes as processes", .dim)],
            [Span("quarterdeck playground --engine etcd", .accent), Span("       real etcd: kill, pause, links", .dim)],
        ]
        if isSmall { lines = lines.filter { !$0.isEmpty }.flatMap { $0.wrapped(inside.columns) } }
        for (index, line) in lines.prefix(inside.rows).enumerated() { canvas.spans(line, inside.column, inside.row + index, width: inside.columns) }
    }

    // MARK: Links and nodes

    private func drawLinks(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let quorum = quorumFacts()
        let right = rect.columns >= 60 ? "a row sends to a column, in ms" : "row to column, in ms"
        let needed = quorum.voters > 0 && rect.columns >= 60 ? [Span(" · \(quorum.needed) of \(quorum.voters) needed", .dim)] : []
        let inside = canvas.panel(rect, isFocused: panel == .links, title: [Span("Links and nodes", .title, .bold)], right: [Span(right, .dim)] + needed)
        guard !inside.isEmpty else { return }
        if cluster.members.isEmpty { return drawPlaceholder(&canvas, inside, connectionText) }
        let places = MatrixPlaces(inside: inside, names: cluster.members.map(\.name))
        drawMatrix(&canvas, places, selection: (console.member, linkColumn), focused: panel == .links, button: linkButton)
        // What each node suffers, below its column. Blank lines go first where room is short.
        let facts = [("process", processText), ("disk", diskText), ("clock", clockText)] as [(String, (MemberState) -> (String, Slot))]
        var row = places.row(cluster.members.count)
        if inside.endRow - row >= facts.count + 2 { row += 1 }
        for (label, text) in facts where row < inside.endRow - 1 {
            canvas.text(label, inside.column, row, .ink(.faint))
            for index in 0..<places.shownColumns {
                let (shown, slot) = text(cluster.members[index])
                // A narrow cell has the word without its sign.
                let fits = shown.cellWidth < places.cellWidth
                canvas.text(fits ? shown : String(shown.drop { !$0.isLetter }), places.column(index), row, width: places.cellWidth - 1, .ink(slot))
            }
            row += 1
        }
        // The sentence has the quorum while it holds.
        guard !quorum.holds, quorum.voters > 0 else { return }
        if inside.endRow - row >= 2 { row += 1 }
        guard row < inside.endRow else { return }
        canvas.text("quorum", inside.column, row, .ink(.faint))
        let x = places.column(0), room = inside.endColumn - x
        canvas.text(quorum.sentence.cellWidth <= room ? quorum.sentence : quorum.brief, x, row, width: room, .ink(quorum.slot, .bold))
    }

    private func processText(_ member: MemberState) -> (String, Slot) {
        switch condition(of: member) {
        case .starting where !member.isUp: return ("starting", .dim)
        case .paused: return ("‖ paused", .warn)
        case _ where member.isSilent: return ("? unseen", .warn)
        case .down:
            for case .down(member.id, let shutdown) in faults.reversed().map(\.fault.effect) {
                return (shutdown.tearsLog ? "✕ torn" : shutdown.isGraceful ? "✕ stopped" : "✕ killed", .down)
            }
            return ("✕ down", .down)
        case .stopping: return ("‖ stopping", .warn)
        default: return ("runs", .dim)
        }
    }

    private func diskText(_ member: MemberState) -> (String, Slot) {
        let found = faults.reversed().lazy.compactMap { fault in if case .disk(member.id, let disk) = fault.fault { disk } else { nil } }.first
        guard let found else { return (reason(against: .disk) == nil ? "ok" : "—", .dim) }
        return if case .slow = found { (FaultText.cell(found), .warn) } else { (FaultText.cell(found), .bad) }
    }

    private func clockText(_ member: MemberState) -> (String, Slot) {
        let found = faults.reversed().lazy.compactMap { fault in if case .clock(member.id, let clock) = fault.fault { clock } else { nil } }.first
        return found.map { (FaultText.cell($0), .warn) } ?? (reason(against: .clock) == nil ? "ok" : "—", .dim)
    }

    // MARK: Add a fault

    private func drawActs(_ canvas: inout Canvas, _ rect: Rect) {
        let isWide = rect.columns >= 40
        func reason(_ act: FaultAct) -> String? { mode == .readOnly ? "read-only" : self.reason(against: act) }
        var columns: [Column<FaultAct>] = [
            Column("", 2, rank: 0) { .spans([Span(key: String($0.key), isOff: reason($0) != nil)]) },
            Column("", 13, rank: 1, isFlexible: !isWide) { .text($0.title, reason($0) == nil ? .text : .faint) },
        ]
        if isWide { columns.append(Column("", 8, rank: 2, isFlexible: true) { .text(reason($0) ?? $0.detail, reason($0) == nil ? .dim : .faint) }) }
        let inside = drawList(
            &canvas, rect, .newFault, title: [Span("Add a fault", .title, .bold)], right: [Span(isWide ? "target " : "", .dim), Span(chaosTargetText, .accent)],
            Table(FaultAct.allCases, columns))
        let foot = inside.row + FaultAct.allCases.count + 1
        guard isWide, foot < inside.endRow else { return }
        let hint = [Span("↵", .key, .bold), Span(" sets one up with an end time, like ", .dim), Span("30s", .text)]
        if panel == .newFault { canvas.spans(hint, inside.column, foot, width: inside.columns) }
        if foot + 1 < inside.endRow { canvas.text("faults end when this program exits or crashes", inside.column, foot + 1, width: inside.columns, .ink(.faint)) }
    }

    // MARK: Active

    private func drawActiveFaults(_ canvas: inout Canvas, _ rect: Rect) {
        let acts = faults.isEmpty ? [] : [("H", "heal all"), ("D", "heal")]
        let keys = acts.prefix(rect.columns >= 60 && panelTabs(bodyRect) == nil ? 2 : 1).enumerated().flatMap {
            [Span($0 > 0 ? " · " : "", .dim), Span($1.0, .key, .bold), Span(" " + $1.1, .dim)]
        }
        // The whole text of a fault is more important than its effect.
        let longest = faults.map { faultLine($0.fault).cellWidth }.max() ?? 0
        var columns: [Column<ActiveFault>] = [
            Column("#", 3, .right, rank: 0) { .text(String($0.id), .dim) },
            Column("FAULT", min(30, max(16, longest)), rank: 1, isFlexible: true) { .text(faultLine($0.fault), $0.fault.downNode != nil ? .down : .warn) },
            Column("SINCE", 6, .right, rank: 4) { .text(Format.age(now.since($0.since)), .dim) },
            Column("ENDS", 11, rank: 2) { .text(endText($0), $0.ends == nil ? .dim : .text) },
            Column("EFFECT", rect.columns >= 90 ? 22 : 14, rank: 3) { .text(effect(of: $0.fault)) },
        ]
        if faults.contains(where: { $0.by != "you" }) { columns.append(Column("BY", 12, rank: 6) { .text($0.by, .dim) }) }
        drawList(
            &canvas, rect, .activeFaults, title: [Span("Active faults", .title, .bold)], right: keys,
            Table(faults, columns, empty: [[Span("no active fault", .faint)]]))
    }

    private func endText(_ fault: ActiveFault) -> String {
        if let ends = fault.ends { return "in \(Format.age(milliseconds: ends.since(now).milliseconds + 999))" }
        return fault.fault.downNode != nil ? "R restarts" : "when healed"
    }

    // MARK: Scenarios

    private func drawScenarios(_ canvas: inout Canvas, _ rect: Rect) {
        let isRunning = runningScenario != nil
        var keys = [Span(isRunning ? "D" : "↵", .key, .bold), Span(isRunning ? " stops" : " opens", .dim)]
        if panel == .links {
            keys = .steps(KeyPress(.tab), then: Array(keys.prefix(rect.columns >= 40 ? 2 : 1)))
        } else if panel != .scenarios {
            keys = []
        }
        let numbers = Dictionary(scenarios.enumerated().map { ($0.element.name, $0.offset + 1) }) { first, _ in first }
        var columns: [Column<ScenarioSummary>] = [
            Column("", 10, rank: 0, isFlexible: true) { item in
                .spans([Span(item.title, item.obstacle == nil ? .text : .faint), Span(item.obstacle.map { " · \($0)" } ?? "", .faint)])
            }
        ]
        if rect.columns >= 40 { columns.insert(Column("", String(scenarios.count).count, .right, rank: 1) { .text(numbers[$0.name].map(String.init), .faint) }, at: 0) }
        let inside = drawList(
            &canvas, rect, .scenarios, title: [Span("Scenarios", .title, .bold)], right: keys,
            Table(scenarios, columns, empty: [[Span("no scenario was found", .faint)]]))
        if let scenario, !inside.isEmpty { drawProgress(&canvas, scenario, Rect(column: inside.column, row: inside.row, columns: inside.columns, rows: inside.rows >= 8 ? 4 : min(2, inside.rows))) }
    }

    private func drawProgress(_ canvas: inout Canvas, _ scenario: ScenarioProgress, _ rect: Rect) {
        var head = rect
        let (mark, slot) = Self.mark(of: scenario.state)
        let top = head.takeTop(1)
        // Its page counts the captions, which are fewer than the steps.
        let count: String = world.lesson == nil ? "\(scenario.step) of \(scenario.steps)" : ""
        canvas.spans([Span("\(mark) ", slot, .bold), Span(scenario.title, .text, .bold)], top.column, top.row, width: top.columns - 2 - count.cellWidth)
        canvas.textRight(count, endingAt: top.endColumn, top.row, .ink(slot))
        guard !head.isEmpty else { return }
        var lines = [Span(scenario.caption, .text)]
        if case .failed(let why) = scenario.state { lines = [Span(why, .bad)] }
        if head.rows == 1, let waiting = scenario.waitingFor { lines = [Span(waiting, .dim)] }
        canvas.spans(lines, head.column, head.row, width: head.columns)
        guard head.rows >= 3 else { return }
        canvas.text(scenario.waitingFor ?? Self.endText(of: scenario.state), head.column, head.row + 1, width: head.columns, .ink(slot == .accent ? .dim : slot))
        canvas.gauge(max(1, scenario.step), of: max(1, scenario.steps), head.column, head.row + 2, width: head.columns, .ink(slot))
    }

    // MARK: Load

    private func drawLoad(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let state: Span = isSwitchingWorkload ? Span("switching…", .warn) : workload.isOn ? Span("running", .ok) : Span("off", .dim)
        var keys = [Span("W", .key, .bold), Span(workload.isOn ? " stops" : " starts", .dim)]
        if panel == .load { keys += [Span(" · ", .dim), Span("↵", .key, .bold), Span(" settings", .dim)] }
        let title = tabbed([Span("Workload", .title, .bold)], of: .load)
        let inside = canvas.panel(rect, isFocused: panel == .load, title: title, right: [state], keys: keys)
        guard !inside.isEmpty else { return }
        // Before the first workload there are only its settings.
        let last = workload.isOn ? workload.last : nil, hasRun = workload.isOn || !workload.samples.isEmpty
        let settings = last?.settings ?? workload.settings
        let wide = inside.columns >= 58
        let x = inside.column
        let sparkAt = x + 34
        func row(_ y: Int, _ label: String, _ set: String, _ value: String?, _ slot: Slot, _ spark: ((WorkloadSample) -> Int?)? = nil) {
            guard y < inside.endRow else { return }
            canvas.text(label, x, y, .ink(.dim))
            canvas.textRight(set, endingAt: x + 22, y, .ink(.text))
            if hasRun { canvas.textRight(value ?? "—", endingAt: x + 32, y, .ink(value == nil ? .faint : .text)) }
            guard let spark, wide, !workload.samples.isEmpty else { return }
            let shown = workload.samples.suffix(max(0, inside.endColumn - sparkAt)).map(spark)
            let top: Int = ChartScale.top(of: shown, atLeast: 1)
            canvas.sparkline(shown, sparkAt, y, width: inside.endColumn - sparkAt, maximum: top) { _ in .slot(slot) }
        }
        var y = inside.row
        var verdict = hasRun ? verdictLines : []
        if inside.rows >= verdict.count + 6 {
            canvas.textRight("SET", endingAt: x + 22, y, .ink(.faint))
            if hasRun { canvas.textRight("NOW", endingAt: x + 32, y, .ink(.faint)) }
            y += 1
        }
        if inside.rows < 6 { verdict = Array(verdict.prefix(1)) }
        let bottom = inside.endRow - verdict.count
        if y < bottom { row(y, "put/s", Format.count(settings.putsPerSecond), last.map { Format.count($0.put?.count ?? 0) }, .series1) { $0.put?.count ?? 0 }; y += 1 }
        if y < bottom { row(y, "get/s", Format.count(settings.readsPerSecond), last.map { Format.count($0.read?.count ?? 0) }, .series2) { $0.read?.count ?? 0 }; y += 1 }
        if hasRun, y < bottom { row(y, "put p99 ms", "", last?.put.map { Format.milliseconds($0.p99Microseconds) }, .dim) { $0.put?.p99Microseconds }; y += 1 }
        if hasRun, y < bottom {
            var spans = [Span("failed ", .dim), Span(last.map { String($0.failed) } ?? "—", (last?.failed ?? 0) > 0 ? .bad : .text), Span("  retried ", .dim), Span(last.map { String($0.retried) } ?? "—", .text)]
            if wide { spans.append(Span("  in the last second", .faint)) }
            canvas.spans(spans, x, y, width: inside.columns)
            y += 1
        }
        if y < bottom {
            let text = "\(settings.clients) clients, \(Format.count(settings.keyCount)) keys of \(Format.bytes(settings.valueBytes)), \(settings.distribution.rawValue), \(settings.consistency.rawValue), \(settings.pace.rawValue) loop"
            for line in Format.wrapped(text, inside.columns) where y < bottom {
                canvas.text(line, x, y, .ink(.dim))
                y += 1
            }
        }
        y = inside.rows > 14 ? y + 1 : max(y, bottom)
        for line in verdict where y < inside.endRow {
            canvas.spans(line, x, y, width: inside.columns)
            y += 1
        }
    }

    /// The result of the workload's check of its writes and reads.
    var verdictLines: [[Span]] {
        guard let verdict = workload.last?.verdict, verdict.acknowledgedWrites + verdict.checkedReads > 0 else { return [[Span("— ", .faint), Span("consistency: nothing checked yet", .dim)]] }
        if let first = verdict.violations.first {
            return [[Span("✕ ", .bad, .bold), Span("\(Format.plural(Int64(verdict.violations.count), "violation")) of consistency", .bad, .bold)], [Span("  \(first)", .bad)]]
        }
        var lines = [[Span("✓ ", .ok, .bold), Span("consistent so far: \(Format.count(verdict.acknowledgedWrites)) writes acknowledged, no violation", .text)]]
        var facts = "  \(Format.count(verdict.confirmedWrites)) read back, \(Format.plural(Int64(verdict.checkedReads), "read")) checked"
        if verdict.unknownWrites > 0 { facts += ", \(Format.count(verdict.unknownWrites)) without an answer" }
        lines.append([Span(facts, .dim)])
        return lines
    }
}
