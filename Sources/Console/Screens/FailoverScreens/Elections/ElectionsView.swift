import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension ElectionsScreen {
    func draw(_ canvas: inout Canvas, _ body: Rect) {
        for (panel, rect) in places(body) {
            switch panel {
            case .nodes: drawNodes(&canvas, rect)
            case .messages: drawMessages(&canvas, rect)
            case .votes: drawDetail(&canvas, rect)
            case .steps: drawSteps(&canvas, rect)
            case .cost: drawCost(&canvas, rect)
            case .elections: drawElectionList(&canvas, rect)
            default: drawTimeline(&canvas, rect)
            }
        }
    }

    func name(_ id: MemberID?) -> String { id.map(name(of:)) ?? "—" }

    /// For a list, in which the leaders have a column.
    private func cause(of election: Election) -> String {
        switch election.cause {
        case .fault(let words, "you"): FaultText.byYou(words)
        case .transfer(_, true): "You transferred leadership"
        default: election.causeText
        }
    }

    // MARK: Cost

    private struct Cost {
        var title: String
        /// nil: not measured, or not yet.
        var text: String?
        var shortText: String?
        var slot = Slot.title
        /// The median of all elections.
        var reference: String?
    }

    private func drawCost(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let count = elections.changes.count { !$0.isSlowed }
        let isSlowed: Bool = shown?.isSlowed == true
        let hasReference: Bool = rect.columns >= 44 && count > 1 && !isSlowed
        let reference = "vs. the median of \(count)"
        let inside = canvas.panel(
            rect, isFocused: panel == .cost, title: tabbed([Span("Cost", .title, .bold)], of: .cost),
            right: hasReference || isSlowed ? [Span(isSlowed ? "nodes' clocks" : reference, .dim)] : [])
        guard let election = shown else { return drawPlaceholder(&canvas, inside, "The cost of each election for the clients.") }
        let referenceWidth = hasReference ? 12 : 0
        var row = inside.row
        for cost in costs(of: election) where row < inside.endRow {
            guard var text = cost.text else { continue }
            let room = inside.columns - referenceWidth
            if cost.title.cellWidth + 2 + text.cellWidth > room { text = cost.shortText ?? text }
            canvas.text(cost.title, inside.column, row, width: room - text.cellWidth - 1, .ink(.text))
            canvas.textRight(text, endingAt: inside.endColumn - referenceWidth, row, .ink(cost.slot, cost.slot == .dim ? [] : .bold))
            if hasReference, let text = cost.reference { canvas.textRight(text, endingAt: inside.endColumn, row, .ink(.dim)) }
            row += 1
        }
        guard election.clients == nil, !election.isSlowed, !isCanaryOn, mode != .readOnly, row + 1 < inside.endRow else { return }
        canvas.spans([Span("C", .key, .bold), Span(" starts test writes, to time outages", .dim)],
                     inside.column, row + 1, width: inside.columns)
    }

    /// The most important first.
    private func costs(of election: Election) -> [Cost] {
        let isOver = election.electedAt != nil
        func reference(_ value: (Election) -> TimeSpan?) -> String? { elections.median(value).map { Format.exact($0) } }
        func count(_ value: Int?) -> String? { value.map { Format.count($0) } }
        let noLeader = elapsed(election.electedAt ?? elections.clock, in: election)
        let outage = election.isSlowed ? nil : election.record.outage
        let vacancy = election.isSlowed ? Estimate(exactly: noLeader) : election.record.noLeader
        var list = [
            Cost(title: "no writes", text: outage?.text, shortText: outage?.shortText, reference: reference(\.noWrites)),
            Cost(
                title: "no leader",
                text: isOver ? vacancy?.text : "\(Format.span(noLeader)) so far",
                shortText: isOver ? vacancy?.shortText : nil, slot: isOver ? .title : .bad,
                reference: reference(\.noLeader)),
        ]
        list += programCosts(of: election).map { Cost(title: $0.title, text: $0.text, slot: $0.isBad ? .bad : .title) }
        list += [
            Cost(title: "failed test writes", text: count(election.clients?.failed),
                 slot: election.clients?.failed ?? 0 > 0 ? .bad : .title),
            Cost(title: "retried test writes", text: count(election.clients?.retried)),
            Cost(title: "lost writes", text: count(election.check?.lost), slot: election.check?.lost ?? 0 > 0 ? .bad : .ok),
            Cost(title: "acknowledged and checked", text: count(election.check?.checked), slot: .dim),
        ]
        if election.votes > 0 { list.append(Cost(title: "votes", text: "\(election.votes) of \(election.voters)", slot: .dim)) }
        // The round that is under way has no winner yet, either.
        if election.splitVotes > 0, isOver { list.append(Cost(title: "split votes", text: count(election.splitVotes), slot: .warn)) }
        if !election.isOutline, !election.isSlowed {
            list += Election.Phase.allCases.map { phase in Cost(title: phase.title, text: election.duration(phase).map { Format.exact($0) }, slot: .dim, reference: reference { $0.duration(phase) }) }
        }
        return list
    }

    // MARK: The list

    private func drawElectionList(_ canvas: inout Canvas, _ rect: Rect) {
        let isLarge = rect.columns >= 162
        func exact(_ value: TimeSpan?, _ slot: Slot) -> TableCell { .text(value.map(Format.exact), slot) }
        // Logs reach back for days.
        let hasOldOnes = elections.elections.first.map { elections.clock.since($0.lostAt) >= .minutes(24 * 60) } ?? false
        var columns: [Column<Election>] = [
            Column("#", 4, rank: 0) { .text(String($0.number), .text, .bold) },
            Column("WHEN", hasOldOnes ? 20 : 9, rank: 2) { election in
                let at = election.lostAt
                return .text(hasOldOnes ? Format.dayAndClock(at, zone: timeZone) : Format.clock(at, zone: timeZone), .dim)
            },
            Column("LEADER", max(9, 2 * min(10, elections.lanes.map(\.name.cellWidth).max() ?? 3) + 3), rank: 1) { election in
                .spans([Span("\(name(election.previous)) → ", .text), Span(election.leader.map(name(of:)) ?? "?", election.leader == nil ? .bad : .text)])
            },
            Column("CAUSE", 20, rank: 4, isFlexible: true) { election in
                let splits: Int = election.electedAt == nil ? 0 : election.splitVotes
                return .text(cause(of: election) + (splits > 0 ? ", split vote ×\(splits)" : ""), .dim)
            },
            Column("NO LEADER", 10, .right, rank: 1) { election in
                if election.isSlowed { return .text("slowed", .warn) }
                if election.electedAt == nil { return .text(Format.span(elections.clock.since(election.lostAt)), .bad) }
                return election.cause == .firstLeader ? .empty : .text(election.record.noLeader?.shortText, .dim)
            },
            Column("NO WRITES", 10, .right, rank: 3) { election in
                if election.cause == .firstLeader || election.isSlowed { return .empty }
                return .text(election.record.outage?.shortText, .text)
            },
            Column("FAILED", 7, .right, rank: 6) { election in
                let programs = world.harm.account(of: election)?.programs ?? []
                let counts = programs.map(\.failedCount) + [election.clients?.failed].compactMap(\.self)
                let sum = counts.reduce(0, +)
                if election.cause == .firstLeader || election.isSlowed { return .empty }
                return .text(counts.isEmpty ? nil : Format.count(sum), sum > 0 ? .bad : .dim)
            },
            Column("LOST", 5, .right, rank: 7) { $0.cause == .firstLeader ? .empty : .text($0.check.map { String($0.lost) }, $0.check?.lost ?? 0 > 0 ? .bad : .dim) },
        ]
        if isLarge {
            let phases = zip(Election.Phase.allCases, ["DETECT", "PRE-VOTE", "VOTE", "COMMIT"]).map { phase, title in
                Column<Election>(title, 9, .right, rank: 8) { $0.isSlowed ? .empty : exact($0.duration(phase), .dim) }
            }
            columns.insert(contentsOf: phases, at: 4)
            columns.insert(Column("TERM", 9, rank: 9) { .text(($0.fromTerm.map { "\($0) → " } ?? "") + ($0.electedAt == nil ? "?" : "\($0.term)"), .dim) }, at: 2)
            columns.append(Column("RETRIED", 8, .right, rank: 9) { .text($0.clients.map { Format.count($0.retried) }, .dim) })
        }
        let gaps = elections.logs.coverage.isEmpty ? nil : elections.missingTermsText
        drawList(
            &canvas, rect, .elections, title: [Span("All elections", .title, .bold)],
            right: gaps.map { [Span("not in the logs: \($0)", .dim)] } ?? [], Table(elections.listed, columns, empty: [invitation]))
    }
}
