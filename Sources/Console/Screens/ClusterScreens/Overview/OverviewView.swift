import QuarterdeckKeyScreens
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension OverviewScreen {
    var sentence: Sentence {
        var sentence = electionSentence ?? addingElection(to: healthSentence)
        sentence.offers = offerLines
        return sentence
    }

    /// With what the clients of the workload, or the last backup, show.
    private var healthSentence: Sentence {
        var sentence = clusterSentence
        if problemToRepair(at: selectedMember) != nil {
            sentence.facts = [[Span("↵", .key, .bold), Span(" repair", .dim)]]
        } else if sentence.facts.isEmpty, let check = checkedWrites {
            sentence.facts = check
        } else if sentence.facts.isEmpty, let backup = cluster.backup {
            let isSound = backup.full?.proof == .proven && backup.alert(at: now) == nil
            sentence.facts = [[Span("last ", .dim), Span(backup.line(at: now), isSound ? .dim : .warn)]]
        }
        if sentence.tone == .good, cluster.kind == .attached, cluster.metricsFailure == nil, cluster.backup == nil,
            health.claims.contains(where: { $0.kind == .room && $0.state == .holds }),
            case let shares = limits.compactMap(\.share), let highest = shares.max(), highest <= Limit.warningShare {
            sentence.line.texts.insert(sentence.line.texts[0] + " No resource is near its limit.", at: 0)
        }
        return sentence
    }

    private var checkedWrites: [[Span]]? {
        guard let verdict = workload.last?.verdict, verdict.acknowledgedWrites > 0 else { return nil }
        let count = verdict.violations.count
        if count > 0 { return [[Span("\(Format.plural(Int64(count), "write")) lost or wrong", .bad, .bold)]] }
        return [[Span("\(Format.count(verdict.acknowledgedWrites)) writes acknowledged, ", .dim), Span("none lost", .ok)], [Span("no write lost", .ok)]]
    }

    func draw(_ canvas: inout Canvas, _ body: Rect) {
        let layout = layout(body)
        for (panel, rect) in canvas.buttons == nil ? [] : places(body) {
            if let view = panel.view { canvas.button(rect, .open(view)) }
        }
        drawExpectedMembers(&canvas, layout.expected)
        drawDiagram(&canvas, layout)
        drawNodes(&canvas, layout.table, isBelowDiagram: !layout.diagram.isEmpty)
        drawLimits(&canvas, layout.limits)
        drawCourse(&canvas, layout.course)
        drawElection(&canvas, layout.election)
        let rate = layout.course.isEmpty ? rates.perSecond.last ?? nil : nil
        let facts = rate.map { [Span("\(Format.count($0)) writes/s  ", .text)] } ?? []
        drawEvents(&canvas, layout.events, .events, right: facts, only: events(beside: layout), button: button(for:))
        if !layout.tree.isEmpty {
            other(KeysScreen.self).drawPreview(&canvas, layout.tree, isFocused: panel == .keyTree)
        }
        guard !layout.stream.isEmpty else { return }
        other(WatchScreen.self).drawPreview(&canvas, layout.stream, isFocused: panel == .keyStream) {
            title(of: .keyStream) + $0
        }
        drawEmptyStartHint(&canvas, below: layout.stream)
    }

    /// The title of a panel that may be a tab.
    func title(of panel: Panel) -> [Span] {
        if let tab = panelTabs(bodyRect)?.tabs.first(where: { $0.panel == panel }) {
            return tabbed([Span(tab.title)], of: panel)
        }
        return panel.view?.panelTitle ?? [Span("Usage and limits", .title, .bold)]
    }

    // MARK: Nodes

    /// A member, judged once for all cells of its row.
    private struct NodeRow {
        var member: MemberState
        var state: MemberCondition
        /// It does not run, or not yet: only its last figures are known.
        var isGone: Bool
        /// Its figures are old.
        var isStale: Bool
    }

    private func row(of member: MemberState) -> NodeRow {
        let state = standing(of: member), age = member.sampledAt.map { now.since($0).milliseconds } ?? 0
        return NodeRow(member: member, state: state, isGone: !member.isUp || state == .starting, isStale: age > 3 * max(1_000, cluster.periodMilliseconds))
    }

    private var nodeColumns: [Column<NodeRow>] {
        let members = cluster.members
        // A node that faults act on carries their number: `n5 ▲2`.
        let nameWidth = min(16, max(4, members.map { $0.name.cellWidth + (faults(on: $0.id).isEmpty ? 0 : 3) }.max() ?? 4))
        /// A figure of a running node, quiet unless it needs attention.
        func figure<Value>(_ value: @escaping (MemberState) -> Value?, _ text: @escaping (Value) -> String, isHigh: @escaping (Value) -> Bool = { _ in false }) -> (NodeRow) -> TableCell {
            { row in
                guard !row.isGone, let value = value(row.member) else { return .text(nil) }
                return .text(text(value), isHigh(value) ? .warn : .dim)
            }
        }
        func milliseconds(_ value: Int) -> String { Format.milliseconds(value) + " ms" }
        func count(_ value: UInt64) -> String { Format.count(value) }
        // The user of a playground needs its endpoints to connect a program.
        let addressRank = cluster.kind == .playground ? 1 : 7
        var columns: [Column<NodeRow>] = [
            Column("NODE", nameWidth, rank: 0, name(nameWidth)), Column("ROLE", 11, rank: 1, role),
            Column("CLIENT ADDRESS", max(14, members.map(\.endpoint.cellWidth).max() ?? 0), rank: addressRank) { .text($0.member.endpoint, .dim) },
            Column("BEHIND", 7, .right, rank: 2, figure(lag(of:), { $0 < 1_000_000 ? count($0) : Format.short(Int(clamping: $0)) }, isHigh: { $0 >= Thresholds.highLagEntries })),
            Column("ROUND TRIP", 10, .right, rank: 4, figure(trip, milliseconds, isHigh: { $0 >= Thresholds.highLatency.microseconds })),
            Column("LOG FSYNC", 9, .right, rank: 5) { row in
                guard !row.isGone, let fsync = row.member.fsyncMicroseconds else { return .text(nil) }
                let text = (row.member.isFsyncBound == true ? "≤" : "") + milliseconds(fsync)
                return .text(text, row.member.hasSlowFsync ? .warn : .dim)
            },
            Column("DATABASE", 8, .right, rank: 6, figure(\.limitedBytes, { Format.bytes(Int($0)) })),
            Column("UP", 7, .right, rank: 3, upTime),
        ]
        if SizeClass(bodyRect) == .large {
            let unused = Column("UNUSED", 8, .right, rank: 10, figure(\.holesBytes, { Format.bytes(Int($0)) }))
            columns.insert(unused, at: 7)
            columns.insert(Column("APPLIED", 9, .right, rank: 9, figure(\.applied, count)), at: 3)
            columns.insert(
                Column("VERSION", 7, rank: 11) { .text($0.member.release ?? $0.member.version, .dim) }, at: 3)
        }
        return columns
    }

    private func name(_ width: Int) -> (NodeRow) -> TableCell {
        { row in
            let count = faults(on: row.member.id).count, name = Format.fitted(row.member.name, width - (count > 0 ? 3 : 0))
            let mark = count > 0 ? Span("▲\(min(count, 9))".leftPadded(width - name.cellWidth), .warn) : Span("")
            return .spans([Span(name, row.isStale ? .dim : .text, row.state == .leader ? .bold : []), mark])
        }
    }

    private func role(_ row: NodeRow) -> TableCell {
        let (glyph, known, slot) = RoleLanes.text(condition(of: row.member)), isLeader = row.state == .leader
        // Nodes of others were running before they were asked.
        let label = row.state == .starting && cluster.kind == .attached ? "asked" : known
        return .spans([Span(glyph, slot), Span(" "), Span(label, isLeader || row.isGone ? slot : row.isStale ? .dim : .text, isLeader ? .bold : [])])
    }

    /// The leader measures it to its peers. Where it reports nothing, it is the round trip of our own request.
    private func trip(_ member: MemberState) -> Int? {
        guard let leader = leaderSample else { return member.latencyMicroseconds }
        return leader.node == member.id ? nil : roundTrip(member.id, leader.node)
    }

    private func upTime(_ row: NodeRow) -> TableCell {
        if let found = verdict[row.member.id], let age = found.age(at: now), !found.works || !found.isReached {
            let role = RoleLanes.text(found.state)
            return .text("\(found.works ? "?" : role.glyph) \(age)", found.works ? .warn : role.slot)
        }
        return .text(row.member.startedAt.map { Format.age(now.since($0)) }, .dim)
    }

    /// - Parameter isBelowDiagram: the diagram's title has the facts about the whole cluster.
    private func drawNodes(_ canvas: inout Canvas, _ rect: Rect, isBelowDiagram: Bool) {
        guard !rect.isEmpty else { return }
        var facts: [Span] = dataAge.map { [$0, Span("  ")] } ?? []
        let quorum = quorumFacts()
        if quorum.voters > 0 { facts.append(Span("\(quorum.needed) of \(quorum.voters) needed", quorum.working < quorum.voters ? quorum.slot : .dim)) }
        if isBelowDiagram { facts = [] }
        let inside = drawList(
            &canvas, rect, .nodes, title: [Span("Nodes", .title, .bold)], right: facts, Table(cluster.members.map(row(of:)), nodeColumns, empty: [[]]))
        guard isSmall, !cluster.members.isEmpty else { return }
        // The sentence of a small window has little room for what is wrong.
        let row = listPart(of: .nodes, inside).endRow
        for (index, line) in problemRows(width: inside.columns).prefix(max(0, inside.endRow - row)).enumerated() { canvas.spans(line, inside.column, row + index, width: inside.columns) }
    }

    /// The rest of the first problem and the other problems, which do not fit into the sentence of a small window.
    func problemRows(width: Int) -> [[Span]] {
        let shown = clusterSentence.line.texts.first { $0.cellWidth <= width } ?? ""
        return problems.flatMap { problem in
            let rest = problem.cause.hasPrefix(shown) ? String(problem.cause.dropFirst(shown.count).drop { $0 == " " }) : shown.hasPrefix(problem.cause) ? "" : problem.cause
            return rest.isEmpty ? [] : Format.wrapped(rest, width).map { [Span($0, problem.slot)] }
        }
    }
}
