import QuarterdeckModel
import QuarterdeckWidgets

/// The panel that lists the problems with their repair, and the steps of a repair that has begun.
extension MembersScreen {
    /// A row of the panel. Its first two columns are the margin for marks.
    struct BenchLine {
        var spans: [Span]
        var right: [Span] = []
        /// A line of the selected problem.
        var isSelected = false
        /// The index of the problem that it belongs to.
        var problem: Int?

        init(_ spans: [Span], right: [Span] = [], isSelected: Bool = false) { (self.spans, self.right, self.isSelected) = (spans, right, isSelected) }
    }

    /// The effect on clients, and how many members may fail. The reasons are in the panel below.
    var sentence: Sentence {
        guard state.procedure == nil, state.deployment == nil else { return clusterSentence }
        guard let worst = problems.first(where: { $0.severity > .note }) else {
            var sentence = clusterSentence
            sentence.next = nil
            return sentence
        }
        let quorum = quorumFacts()
        if let effect = worst.parts?.effect {
            let isServing = worst.kind == .noSpace && quorum.holds, outlook = isServing && quorum.working < quorum.voters && quorum.unreachable == 0 ? " \(quorumText)" : ""
            let whole = isServing ? "\(effect) Reads and deletes still work." : effect
            return Sentence(worst.isUrgent ? .bad : .warning, whole + outlook, whole, effect)
        }
        guard case .connected = cluster.connection, quorum.unreachable == 0, quorum.holds else { return clusterSentence }
        return Sentence(.warning, "\(leadText.text) \(quorumText)", quorumText)
    }

    /// The sentence above has the effect of this problem, so that the panel has only its reason.
    private var quotedProblem: Problem? { problems.first { $0.severity > .note }.flatMap { $0.parts == nil ? nil : $0 } }

    func drawBench(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let list = problems, isFocused = panel == .bench
        var title = Span(showsClaims ? "Health checks" : "Members", .title, .bold), facts: [Span] = [], keys: [Span] = []
        if let procedure = state.procedure {
            title.text = procedure.title
            let place = procedure.current.map { "step \($0 + 1) of \(procedure.steps.count)" } ?? ""
            (facts, keys) = ([Span(place, procedure.state == .stopped ? .warn : .dim)], self.keys(of: procedure))
        } else if let deployment = state.deployment {
            title.text = "quarterdeck apply: \(deployment.name)"
            (facts, keys) = ([Span(deployment.place, deployment.needsPerson ? .warn : .dim)], self.keys(of: deployment))
        } else if !list.isEmpty {
            title = Span(Format.plural(Int64(list.count), "problem"), list[0].slot == .ok ? .title : list[0].slot, .bold)
            if list.allSatisfy({ $0.severity == .note }) { title = Span(list.count == 1 ? "1 remark" : "\(list.count) remarks", .title, .bold) }
            if list.count > 1 { keys += [Span("↑↓", .key, .bold), Span(" choose", .dim)] }
            if let text = selectedProblem.flatMap(repairKey(for:)) {
                let enter = [Span("↵", .key, .bold), Span(" \(text)", .dim)]
                keys += (keys.isEmpty ? [] : [Span("  ")]) + (isFocused ? enter : .steps(KeyPress(.tab), then: enter))
            }
        } else if showsClaims {
            keys = [Span("c", .key, .bold), Span(" evidence  ", .dim)]
            keys += [Span("v", .key, .bold), Span(" compare hashes", .dim)]
        }
        let inside = canvas.panel(rect, isFocused: isFocused, title: [title], right: facts, keys: keys)
        guard !inside.isEmpty else { return }
        let lines = benchLines(width: inside.columns), here = benchFocus(lines)
        let first = max(0, min(here - inside.rows / 2, lines.count - inside.rows)), margin = Rect.marginColumns - markIndent
        for (index, line) in lines.dropFirst(first).prefix(inside.rows).enumerated() {
            let row = inside.row + index, room = inside.columns - (line.right.isEmpty ? 0 : line.right.cellWidth + 2)
            if let problem = line.problem {
                let place = Rect(column: rect.column, row: row, columns: rect.columns, rows: 1)
                canvas.button(place, button(forRow: problem, in: .bench))
            }
            canvas.spans(line.spans, inside.column - margin, row, width: room + margin)
            canvas.spans(line.right, inside.endColumn - line.right.cellWidth, row)
            if line.isSelected, list.count > 1 { canvas.background(Rect(column: rect.column, row: row, columns: rect.columns, rows: 1), .select) }
        }
        canvas.scrollMark(rect, offset: first, visible: inside.rows, total: lines.count, focused: isFocused)
    }

    private func benchFocus(_ lines: [BenchLine]) -> Int {
        if let procedure = state.procedure { return procedure.current ?? procedure.steps.count }
        if let deployment = state.deployment { return deployment.current ?? deployment.steps.count }
        // With the steps below it.
        return (lines.firstIndex(where: \.isSelected) ?? 0) + 2
    }

    /// Most rows have a mark, so the marks are inside of the frame.
    private var markIndent: Int { isSmall ? 0 : Rect.marginColumns }

    /// - Parameter columns: those of the panel's content.
    func benchLines(width columns: Int) -> [BenchLine] {
        let width = columns - markIndent
        if let procedure = state.procedure { return lines(of: procedure, width: width + Rect.marginColumns).map { BenchLine($0) } }
        if let deployment = state.deployment { return lines(of: deployment, width: width + Rect.marginColumns).map { BenchLine($0) } }
        let list = problems, quoted = quotedProblem, isAiry = SizeClass(bodyRect) != .small
        let claims = showsClaims ? claimLines(width: width, isBrief: !list.isEmpty && !isAiry) : []
        guard !list.isEmpty else {
            let text = hasClusterData ? "no alarm" : connectionText
            return showsClaims ? claims : [BenchLine([Span("  "), Span(text, .dim)])]
        }
        let space = isAiry && showsClaims ? [BenchLine([])] : []
        return problemLines(list, quoted, width: width, isAiry: isAiry) + space + claims
    }

    /// A simulation has no checks.
    var showsClaims: Bool {
        hasClusterData && cluster.connection == .connected && (cluster.checks != nil || cluster.kind == .attached)
    }

    private func problemLines(_ list: [Problem], _ quoted: Problem?, width: Int, isAiry: Bool) -> [BenchLine] {
        let all = list.enumerated().map { index, problem -> [BenchLine] in
            let text = (problem.kind == quoted?.kind ? quoted?.parts?.reason : nil) ?? problem.cause, slot = problem.slot == .ok ? .text : problem.slot
            let mark = problem.slot == .ok ? Span("✓ ", .ok, .bold) : Span(problem.isUrgent ? "✕ " : "! ", problem.slot, .bold)
            guard index == state.problems.selection else {
                // Its first sentence describes the problem.
                let first = text.firstRange(of: ". ").map { String(text[..<$0.lowerBound]) + "." } ?? text
                return [BenchLine([mark, Span(text.cellWidth <= width ? text : Format.fitted(first, width), slot)])]
            }
            var lines = Format.wrapped(text, width).enumerated().map { BenchLine([$0.offset == 0 ? mark : Span("  "), Span($0.element, slot)], isSelected: true) }
            let steps = repairLines(for: problem, width: width)
            // The advice may be the text of the problem already.
            lines += steps.isEmpty && text != problem.remedy ? Format.wrapped(problem.remedy, width - 2).map { BenchLine([Span("    "), Span($0, .text)]) } : steps
            if isAiry, index < list.count - 1 { lines.append(BenchLine([])) }
            return lines
        }
        return all.enumerated().flatMap { index, lines in
            lines.map { line in
                var line = line
                line.problem = index
                return line
            }
        }
    }

    private func repairLines(for problem: Problem, width: Int) -> [BenchLine] {
        let steps = repairSteps(for: problem), place = min(60, (steps.map(\.text.cellWidth).max() ?? 0) + 8)
        return steps.enumerated().map { index, step in
            let number = steps.count > 1 ? [Span("    \(index + 1)  ", .accent, .bold)] : [Span("    ")]
            var spans = number + [Span(step.text, .text)]
            if step.isManual {
                let machine = cluster.kind == .playground ? "in view 1" : "you do this on its machine"
                return BenchLine(spans, right: spans.cellWidth + machine.cellWidth <= width ? [Span(machine, .warn)] : [])
            }
            let room = width - place
            if let command = step.command, spans.cellWidth < place, room >= min(20, command.cellWidth) {
                spans += [Span(String(repeating: " ", count: place + Rect.marginColumns - spans.cellWidth)), Span(Format.fitted(command, room), .dim)]
            }
            return BenchLine(spans)
        }
    }

    private func lines(of procedure: Procedure, width: Int) -> [[Span]] {
        let isWide = width >= 110
        var lines: [[Span]] = []
        // The commands have one column, unless the longest needs the room before it.
        let start = min(56, width - (procedure.steps.compactMap { line(of: $0.job)?.cellWidth }.max() ?? 0))
        for (index, step) in procedure.steps.enumerated() {
            let text = procedure.text(step), isHere = index == procedure.current
            var spans: [Span]
            switch step.progress {
            case .open: spans = [Span(isHere ? "▸ " : "· ", isHere ? .accent : .faint), Span(text, isHere ? .text : .dim)]
            case .running(let since): spans = [Span("▸ ", .accent, .bold), Span(text, .text, .bold), Span("  \(Format.age(now.since(since)))", .dim)]
            case .done(let fact): spans = [Span("✓ ", .ok, .bold), Span(text, .text), Span(fact.map { "  \($0)" } ?? "", .dim)]
            case .failed: spans = [Span("✕ ", .bad, .bold), Span(text, .bad)]
            case .skipped: spans = [Span("– ", .faint), Span("\(text): skipped", .dim)]
            }
            if isWide, let line = line(of: step.job) {
                let used = spans.cellWidth, place = max(used + 2, start)
                spans.append(Span(String(repeating: " ", count: place - used) + Format.fitted(line, width - place), .faint))
            }
            lines.append(spans)
            guard isHere else { continue }
            if case .failed(let reason) = step.progress { lines += Format.wrapped(reason, width - 2).map { [Span("  \($0)", .bad)] } }
            if let holdup = procedure.holdup { lines += Format.wrapped("waits: \(holdup.reason)", width - 2).map { [Span("  \($0)", .warn)] } }
            // The person may have to run a step that waits or has failed.
            let showsComplete = !procedure.isWorking && ClusterLines(cluster: cluster).needsCredentials
            if showsComplete, let line = completeLine(of: step.job) {
                lines += Format.wrapped(line, width - 2).map { [Span("  \($0)", .faint)] }
                continue
            }
            if !isWide, let line = line(of: step.job) { lines.append([Span("  " + Format.fitted(line, width - 2), .faint)]) }
        }
        return lines
    }

    private func keys(of procedure: Procedure) -> [Span] {
        func key(_ key: String, _ text: String) -> [Span] { [Span("  "), Span(key, .key, .bold), Span(" \(text)", .dim)] }
        if procedure.state == .finished { return [Span("done", .ok, .bold)] + key("Esc", "dismisses it") }
        if procedure.state == .stopping { return [Span("stops after this step", .warn)] + key("↵", "continues") }
        if procedure.state == .running {
            guard let holdup = procedure.holdup else { return Array(key("space", "stops").dropFirst()) }
            var enter = holdup.isOptional ? key("↵", "continues anyway") : []
            if let index = procedure.current, case .start = procedure.steps[index].job { enter = key("↵", "shows the command") }
            return Array((enter + key("S", "skips the step") + key("space", "stops")).dropFirst())
        }
        let hasFailed = procedure.current.map { if case .failed = procedure.steps[$0].progress { true } else { false } } ?? false
        return [Span("stopped", .warn, .bold)] + key("↵", hasFailed ? "tries again" : "continues") + key("S", "skips the step") + key("Esc", "ends it here")
    }
}
