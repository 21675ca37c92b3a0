import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension ClientsScreen {
    private static let topicWidth = 7

    /// Without a ledger, the view has the facts that any etcd shows.
    var isOutside: Bool { !clients.hasLedger && clients.absence != nil }

    var sentence: Sentence { addingTakeover(to: troubleSentence) }

    /// A problem of the cluster that stops writes comes before the trouble of a client.
    private var troubleSentence: Sentence {
        let members = membersSentence
        let troubles = clientTroubles.map(Self.line(of:))
        let hasProblem = members.tone == .bad || members.tone == .warning
        guard let worst = troubles.first else {
            return hasProblem ? Sentence(line: members.line, facts: members.facts, next: summary.line) : summary
        }
        if members.tone == .bad { return Sentence(line: members.line, facts: members.facts, next: worst) }
        let more = troubles.count > 2 ? [[Span("\(troubles.count - 2) more are marked below", .dim)]] : []
        return Sentence(line: worst, facts: more, next: hasProblem ? members.line : troubles.dropFirst().first)
    }

    private var summary: Sentence {
        if isOutside { return outsideSentence }
        guard clients.hasLedger else {
            return Sentence(
                .neutral, replay == nil ? "Reading client statistics." : "No program is recorded so far.")
        }
        let present = clients.userPrograms.filter { $0.isPresent(at: now) }
        guard let busiest = present.max(by: { callRate($0) < callRate($1) }) else {
            let offer = shopOffer.map { Sentence.Line(tone: .neutral, texts: [$0.map(\.text).joined() + "."]) }
            return Sentence(
                .neutral, "No program talks to the cluster now, apart from this console.", "No program.", next: offer)
        }
        let rate = ClientText.rate(present.reduce(0) { $0 + callRate($1) })
        // The row for the others also counts programs that have left.
        let bound: String = present.contains { $0.report.summedPrograms > 0 } ? "At least " : ""
        let several: String = "\(bound)\(Format.count(present.count)) programs make"
        let subject = present.count == 1 ? "\(busiest.name) makes" : several
        let fact = "\(subject) \(rate) \(rate == "1" ? "call" : "calls") a second."
        let failed = present.reduce(0) {
            $0 + $1.series(60, at: now.later(by: .seconds(1)), \.failed).reduce(0) { $0 + ($1 ?? 0) }
        }
        let failures = failed == 0 ? "None" : Format.count(failed)
        let whole = "\(fact) \(failures) failed at a node in the last minute."
        return Sentence(.neutral, whole, fact, next: pastAbsence ?? shopBugTip)
    }

    /// The longest absence of the last minute. The calls that failed in it are in no count.
    private var pastAbsence: Sentence.Line? {
        let all = clients.userPrograms.flatMap { program in
            program.absences(at: now).filter { $0.isOver && now.since($0.time.upperBound) < .minutes(1) }
                .filter { $0.length >= .seconds($0.hasLostConnection ? 1 : 3) }.map { (program, $0) }
        }
        guard let (program, absence) = all.max(by: { $0.1.length < $1.1.length }) else { return nil }
        return Sentence.Line(tone: .neutral, texts: program.sentences(about: absence, in: clientSurroundings))
    }

    func troubles(of program: ClientProgram) -> [ClientTrouble] {
        world.lag.isCatchingUp(at: now) ? [] : program.troubles(at: now, in: clientSurroundings)
    }

    private func callRate(_ program: ClientProgram) -> Double { program.rate(at: now, \.calls) }

    // MARK: Layout

    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        if isOutside { return [(.programFacts, body)] }
        if let enlargedPanel { return [(enlargedPanel, body)] }
        guard selected != nil else { return [(.programs, body)] }
        var rest = body
        let wanted = state.list.rows.count + (state.list.showsFilter ? 4 : 3)
        let list = rest.takeTop(min(wanted, max(6, body.rows * 2 / 5)))
        let facts = rest.takeTop(min(factLines(width: body.content.columns).count + 2, rest.rows / 2))
        return [(.programs, list), (.programFacts, facts), (.programCalls, rest)]
    }

    func canFocus(_ panel: Panel) -> Bool { isOutside ? panel == .programFacts : selected != nil || panel == .programs }

    func draw(_ canvas: inout Canvas, _ body: Rect) {
        for place in places(body) {
            switch place.panel {
            case .programs: drawPrograms(&canvas, place.rect)
            case .programFacts: drawFacts(&canvas, place.rect)
            default: drawCalls(&canvas, place.rect)
            }
        }
    }

    // MARK: Programs

    private func drawPrograms(_ canvas: inout Canvas, _ rect: Rect) {
        let rows = rows
        let users = clients.userPrograms.map(\.report)
        // The row for the others counts a program again each time it returns, so it proves only one.
        let bound: String = users.contains { $0.summedPrograms > 0 } ? "at least " : ""
        var facts = [bound + Format.plural(Int64(users.count), "program")]
        facts.append(Format.plural(Int64(users.reduce(0) { $0 + $1.connections }), "connection"))
        if state.order != .arrival { facts.append("by " + state.order.rawValue) }
        if state.isReversed { facts.append("reversed") }
        var right = [Span(clients.hasLedger ? facts.joined(separator: ", ") : "", .dim)]
        if clients.lostCount > 0 {
            right.append(Span(" · old counts of \(Format.plural(Int64(clients.lostCount), "lost ledger"))", .warn))
        }
        let waiting = clients.failure.map { "The client statistics cannot be read: \($0)" } ?? "reading…"
        let empty = state.list.isFiltered ? "No program matches the filter." : replay == nil ? waiting : ""
        let table = Table(rows, columns(for: rows, in: rect), empty: [[Span(empty, .dim)]])
        drawList(&canvas, rect, .programs, title: [Span("Clients", .title, .bold)], right: right, table)
    }

    private func columns(for rows: [ClientProgram], in rect: Rect) -> [Column<ClientProgram>] {
        func slot(_ program: ClientProgram) -> Slot {
            program.report.isConsole || !program.isPresent(at: now) ? .dim : .text
        }
        func bytes(_ figure: @escaping (SecondCount) -> Int) -> (ClientProgram) -> TableCell {
            { program in
                let rate = Bounds.count(program.rate(at: now, figure))
                return rate == 0 ? .empty : .text(Format.bytes(rate), slot(program))
            }
        }
        let nameWidth = (rows.map { nameSpans(of: $0, width: .max).cellWidth }.max() ?? 0).clamped(
            to: 14...rect.columns / 4 + 14)
        let seconds = rect.columns >= 180 ? 60 : 15
        var columns: [Column<ClientProgram>] = [
            Column("PROGRAM", nameWidth, rank: 0, isFlexible: true) { program in
                .fitted { nameSpans(of: program, width: $0) }
            },
            Column("NODE", 8, rank: 5) { .text(nodes(of: $0), .dim) },
            Column("CALLS/S", 9, .right, rank: 1) { .text(ClientText.rate(callRate($0)), slot($0)) },
            Column("LAST MINUTE", seconds, rank: 7) { program in .drawing { drawRates(&$0, $1, program) } },
            Column("FAILED", 7, .right, rank: 1) {
                .text(
                    Format.short($0.report.failedCount), $0.report.failedCount > 0 && !$0.report.isConsole ? .bad : .dim
                )
            },
            Column("P99", 9, .right, rank: 2) {
                .text($0.latency(0.99).map { Format.milliseconds(Int($0.microseconds)) + " ms" }, slot($0))
            },
            Column("READ B/S", 8, .right, rank: 6, bytes(\.sentBytes)),
            Column("SENT B/S", 8, .right, rank: 9, bytes(\.receivedBytes)),
            Column("WATCHES", 9, .right, rank: 3) { watches(of: $0, slot($0)) },
            Column("LEASES", 6, .right, rank: 4) { program in
                let count = program.liveLeases(at: now).count
                return count == 0
                    ? .empty : .text("\(count)" + (program.report.hasMoreLeases ? "+" : ""), slot(program))
            },
        ]
        if !clients.locks.records.isEmpty {
            columns.append(Column("LOCKS", 8, rank: 4, locks(of:)))
        }
        if rows.contains(where: { !$0.report.users.isEmpty }) {
            columns.insert(
                Column("USER", 8, rank: 5) { .text(ClientText.safe($0.report.users.joined(separator: " ")), slot($0)) },
                at: 1)
        }
        if rect.columns >= 180 {
            columns.append(Column("LIBRARY", 28, rank: 10) { .text(ClientText.safe($0.report.identity.library), .dim) })
        }
        return columns
    }

    /// The marks of trouble and faults stay when the name is cut.
    private func nameSpans(of program: ClientProgram, width: Int) -> [Span] {
        let report = program.report
        let isPresent = program.isPresent(at: now)
        var marks: [Span] = []
        if !troubles(of: program).isEmpty { marks.append(Span(" !", .warn, .bold)) }
        if !faults(of: program).isEmpty { marks.append(Span(" ▲", .warn, .bold)) }
        var detail = report.isConsole || report.identity.process == 0 ? "" : " \(report.identity.process)"
        if !isPresent, !report.isConsole, report.summedPrograms == 0 { detail = program.isOld ? " old" : " left" }
        if program.name.cellWidth + detail.cellWidth + marks.cellWidth > width { detail = "" }
        let name = Format.fitted(program.name, width - marks.cellWidth)
        return [Span(name, isPresent && !report.isConsole ? .ink(.text, .bold) : .ink(.dim)), Span(detail, .faint)]
            + marks
    }

    private func nodes(of program: ClientProgram) -> String {
        let members = program.report.members
        if members.count > 1, members.count == cluster.members.count { return "all" }
        let names = members.map(name(of:)).sorted().joined(separator: " ")
        return members.count > 1 && names.cellWidth > 8 ? "\(members.count) nodes" : names
    }

    private func drawRates(_ canvas: inout Canvas, _ rect: Rect, _ program: ClientProgram) {
        guard !program.report.isConsole else { return }
        let step = 60 / min(60, max(1, rect.columns))
        // Whole groups of seconds, so that the curve does not flicker.
        let end = now.earlier(by: .seconds(now.second % Int64(step)))
        let values = program.series(60, at: end, \.calls)
        let cells = stride(from: 0, to: 60, by: step).map { values[$0..<min(60, $0 + step)].compactMap(\.self).max() }
        let top = ChartScale.top(of: cells, atLeast: 4)
        canvas.sparkline(cells, rect.column, rect.row, width: rect.columns, maximum: top) {
            .slot($0 == 0 ? .border : .series1)
        }
    }

    private func watches(of program: ClientProgram, _ slot: Slot) -> TableCell {
        let open = program.report.watchCount
        let lost = program.isPresent(at: now) && !program.report.isConsole ? program.lostWatches.count : 0
        if lost > 0 { return .text("! \(Format.short(open)) of \(Format.short(open + lost))", .warn) }
        if program.openWatches.contains(where: { $0.lagStart != nil }) { return .text("! behind", .warn) }
        return open == 0 ? .empty : .text(Format.count(open), slot)
    }

    private func locks(of program: ClientProgram) -> TableCell {
        let locks = clients.locks.claims(of: program.id)
        let held = locks.count(where: \.isHeld)
        return locks.isEmpty ? .empty : held > 0 ? .text("\(held) held", .text) : .text("\(locks.count) waits", .warn)
    }

    // MARK: The selected program

    var factLines: [[Span]] { factLines(width: bodyRect.content.columns) }

    private func factLines(width: Int) -> [[Span]] {
        if isOutside { return outsideLines(width: width) }
        guard let program = selected else { return [] }
        var details = ClientText.details(of: program, in: clients, at: now, name: name(of:))
        details =
            faults(of: program).map { ClientText.Detail(topic: "fault", text: faultLine($0.fault), isTrouble: true) }
            + troubles(of: program).filter(\.isAbsence)
            .map { ClientText.Detail(topic: "silent", text: $0.text, isTrouble: true) }
            + [world.harm.lastHarm(of: program.label)].compactMap(\.self).map { account, harm in
                let text = "\(Format.clock(account.start, zone: timeZone)), \(account.title): \(harm.fact)"
                return ClientText.Detail(topic: "harm", text: text, isTrouble: harm.outcome == .stuck)
            } + details
        let lines = details.flatMap { detail in
            [Span(detail.text, detail.isTrouble ? .warn : .text)].wrapped(max(10, width - Self.topicWidth)).enumerated()
                .map {
                    [Span(($0 == 0 ? detail.topic : "").padded(Self.topicWidth), .dim)] + $1
                }
        }
        let endpoints = cluster.members.map(\.endpoint).filter { !$0.isEmpty }.joined(separator: ",")
        guard clients.userPrograms.isEmpty, replay == nil, !endpoints.isEmpty else { return lines }
        return lines + [[]] + [Span("Point your program at \(endpoints), and it appears here.", .dim)].wrapped(width)
    }

    private func drawFacts(_ canvas: inout Canvas, _ rect: Rect) {
        let title = isOutside ? "Clients, from outside" : selected?.label ?? "Program"
        let room = rect.columns - title.cellWidth - 12
        let origin = selected.map { ClientText.origin(of: $0, at: now) } ?? ""
        let table = Table(factLines, [Column<[Span]>("", 10, rank: 0, isFlexible: true) { .spans($0) }])
        drawList(
            &canvas, rect, .programFacts, title: [Span(title, .title, .bold)],
            right: [Span(isOutside ? "" : Format.fitted(origin, room), .dim)], table)
    }

    /// A range of all keys begins at the key `\x00`.
    private func keyText(of call: CallRecord) -> String {
        call.isRange && call.key.bytes == [0] ? "all keys" : Format.text(call.key) + (call.isRange ? "…" : "")
    }

    private func drawCalls(_ canvas: inout Canvas, _ rect: Rect) {
        let calls = calls
        let zone = timeZone
        let longest = calls.map { keyText(of: $0).cellWidth }.max() ?? 0
        let operations = calls.map { ClientText.safe($0.operation).cellWidth }.max() ?? 0
        let columns: [Column<CallRecord>] = [
            Column("", 12, rank: 2) { .text(Format.stamp($0.start, zone: zone), .faint) },
            Column("", min(14, operations + 1), rank: 0) { .text(ClientText.safe($0.operation)) },
            Column("", longest.clamped(to: 8...(rect.columns >= 100 ? rect.columns / 4 : 14)), rank: 0) {
                .tail(keyText(of: $0), .ink(.text))
            },
            Column("", min(10, cluster.members.map(\.name.cellWidth).max() ?? 2), rank: 5) {
                .text(name(of: $0.member), .dim)
            },
            Column("", 8, .right, rank: 4) { $0.bytes == 0 ? .empty : .text(Format.bytes($0.bytes), .dim) },
            Column("", 10, .right, rank: 1) { call in
                let took: TimeSpan = elections.time.nodeTime(from: call.start, to: call.end)
                return .text(Format.milliseconds(Int(took.microseconds)) + " ms", .dim)
            },
            Column("", rect.columns >= 100 ? 40 : 24, rank: 0, isFlexible: true) { call in
                .fitted { outcome(of: call, width: $0) }
            },
        ]
        let all = selected?.report.callCount ?? 0
        let right = calls.count < all ? "\(Format.count(calls.count)) of \(Format.count(all)): some of the newest" : ""
        let table = Table(calls, columns, empty: [[Span("No call has ended yet.", .dim)]])
        drawList(
            &canvas, rect, .programCalls, title: [Span("Its calls", .title, .bold)], right: [Span(right, .dim)], table)
    }

    private func outcome(of call: CallRecord, width: Int) -> [Span] {
        let finding = clients.finding(of: call)
        let text = ClientText.outcome(of: call, finding)
        guard call.failure != nil else {
            let value = state.showsValues ? call.value.map { "  " + Format.text($0.wrappedValue.bytes) } : nil
            return [Span(" " + text, .dim), Span(value ?? "", .text)]
        }
        // The fate of a write matters more than the cause of its failure.
        let fate = text.cellWidth + 3 > width ? ClientText.fate(of: call, finding) : nil
        return [Span(" ✕ " + (fate ?? text), .bad)]
    }
}
