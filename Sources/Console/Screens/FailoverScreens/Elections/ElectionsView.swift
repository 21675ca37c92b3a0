import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension ElectionsScreen {
    func draw(_ canvas: inout Canvas, _ body: Rect) {
        let layout = layout
        drawNodes(&canvas, layout.nodes)
        drawMessages(&canvas, layout.messages)
        drawDetail(&canvas, layout.detail)
        if let compared = elections.election(state.compared), let shown, compared.number != shown.number { drawComparison(&canvas, layout.timeline, shown, compared) } else { drawTimeline(&canvas, layout.timeline) }
        drawSteps(&canvas, layout.steps)
        drawCost(&canvas, layout.cost)
        drawElectionList(&canvas, layout.list)
    }

    private func name(_ id: MemberID?) -> String { id.map(name(of:)) ?? "—" }

    // MARK: The sentence

    /// An election that is under way in the picture comes first. The news of the logs replace the second line.
    var sentence: Sentence {
        let news = logNews.map { Sentence.Line(tone: .warning, texts: $0) }
        if let election = moment == nil ? elections.pending : shown, let line = headline(of: election) {
            return Sentence(line: line, next: news ?? Sentence.Line(tone: .neutral, texts: story(of: election)))
        }
        var sentence = reportSentence
        if let outage = programOutage(below: sentence.line) {
            sentence.next = outage
            return sentence
        }
        guard let news else { return sentence }
        // A first line that needs both rows would hide the news.
        if !sentence.line.texts.contains(where: { $0.cellWidth <= size.columns - 2 * Rect.marginColumns }) || isSmall {
            return Sentence(line: news, next: sentence.line)
        }
        sentence.next = news
        return sentence
    }

    /// The cost of the election for the clients. Trouble that lasts is more important than an election that is over.
    private var reportSentence: Sentence {
        let sentence = clusterSentence
        guard sentence.tone != .bad, let election = state.selection == nil ? elections.pending : shown else {
            guard sentence.next == nil, let last = elections.elections.last(where: { $0.cause != .firstLeader }) else { return sentence }
            var result = sentence
            let age = Format.age(milliseconds: (elections.clock - last.end) / 1_000)
            let gap = last.noLeader.map { ", no leader for \(Format.exact($0))" } ?? ""
            let mark = last.isSlowed ? ", in slow motion" : ""
            let text = "Last election \(age) ago: \(name(last.previous)) → \(name(last.leader))\(gap)\(mark)."
            result.next = Sentence.Line(tone: .neutral, texts: [text])
            return result
        }
        guard election.electedAt != nil else {
            return Sentence(.bad, "No leader for \(Format.span(milliseconds: (elections.clock - election.lostAt) / 1_000)): writes wait.", next: Sentence.Line(tone: .neutral, texts: story(of: election)))
        }
        if election.cause == .firstLeader { return Sentence(.good, "\(name(election.leader)) leads term \(election.term), the first leader of this session.", "\(name(election.leader)) leads term \(election.term).") }
        if election.isSlowed { return slowedSentence(of: election) }
        if election.check?.lost ?? 0 == 0, let line = programSentence(of: election) {
            return Sentence(line: line, next: Sentence.Line(tone: .neutral, texts: story(of: election)))
        }
        let writer = writer(of: election)
        let around = election.toleranceMilliseconds.map { ", ± \($0) ms" } ?? ""
        let opening = wasMeasured(election) ? "\(writer.subject) waited " : "No write was possible for "
        let wait = election.noWrites.map { opening + Format.exact($0) + around }
            ?? "No leader for \(Format.exact(election.noLeader ?? 0))"
        let failed = election.clients?.failed ?? 0, lost = election.check?.lost
        var rest: [String] = []
        if election.clients != nil {
            rest.append("\(failed == 0 ? "None" : Format.count(failed)) of \(writer.writes) failed")
        }
        if let lost { rest.append(lost == 0 ? rest.isEmpty ? "No write was lost" : "none was lost" : "\(Format.plural(Int64(lost), "write")) lost") }
        let tail = rest.isEmpty ? "" : " \(rest.joined(separator: failed == 0 || lost ?? 0 == 0 ? ", and " : ", "))."
        let isLong = election.noWrites ?? 0 >= Self.longWaitMicroseconds
        return Sentence(lost ?? 0 > 0 ? .bad : failed > 0 || isLong ? .warning : .good, "\(wait).\(tail)", "\(wait).", next: Sentence.Line(tone: .neutral, texts: story(of: election)))
    }

    /// Programs wait in real time, so their figures are marked.
    private func slowedSentence(of election: Election) -> Sentence {
        let story = Sentence.Line(tone: .neutral, texts: story(of: election))
        if var line = programSentence(of: election) {
            line.texts = line.texts.map { "In slow motion: " + $0 }
            return Sentence(line: line, next: story)
        }
        let leads = "\(name(election.leader)) leads"
        let after = "after \(Format.exact(nodesTime(of: election))) by the nodes' clocks"
        let real = Format.span(milliseconds: (election.noLeader ?? 0) / 1_000)
        return Sentence(
            .neutral, "\(leads) \(after): \(real) in slow motion.", "\(leads) \(after).", leads + ".", next: story)
    }

    /// The time without a leader, by the nodes' clocks.
    private func nodesTime(of election: Election) -> Int64 {
        elections.time.nodeMicroseconds(from: election.lostAt, to: election.electedAt ?? elections.clock)
    }

    /// The usual time limit of a request.
    private static let longWaitMicroseconds: Int64 = 5_000_000

    /// Whether a client was writing.
    private func wasMeasured(_ election: Election) -> Bool {
        election.clients != nil || !workload.samples(from: Moment(microseconds: election.lostAt), to: Moment(microseconds: election.end + 1_000)).isEmpty
    }

    /// The cause and the outcome, from the longest to the shortest text.
    private func story(of election: Election) -> [String] {
        func led(_ node: MemberID?) -> String { name(node) + (node == election.previous ? election.fromTerm.map { ", which led term \($0)," } ?? "" : "") }
        let cause =
            switch election.cause {
            case .fault(let words, "you"): FaultText.byYou(words) + (election.previous.flatMap { words.hasSuffix(name($0)) ? election.fromTerm : nil }.map { ", which led term \($0)" } ?? "")
            case .fault(let words, let by): "\(by): \(words)"
            case .transfer(_, true): "You moved leadership away from \(name(election.previous))"
            case .transfer: "\(name(election.previous)) handed leadership over"
            case .stopped(let node, _): "\(led(node)) was stopped"
            case .died(let node): "\(led(node)) went down"
            case .connectionLost(let node): "The connection to \(name(node)) broke"
            case .majorityLost(let nodes): "Too few voters ran: \(nodes.map { name($0) }.sorted().joined(separator: ", ")) \(nodes.count == 1 ? "was" : "were") down"
            case .steppedDown(let node, let reason): "\(led(node)) stepped down: \(reason)"
            case .timer(let node): "\(name(node)) received nothing from \(name(election.previous))"
            case .unknown where election.isOutline: "Cause: \(election.causeText)"
            case .firstLeader, .unknown: "The reason is not known"
            }
        guard election.electedAt != nil else { return [cause + "."] }
        let outcome = "\(cause). \(name(election.leader)) leads term \(election.term)"
        return [election.votes > 0 ? outcome + ", with \(election.votes) of \(election.voters) votes." : nil, outcome + "."].compactMap(\.self)
    }

    /// For a list, in which the leaders have a column.
    private func cause(of election: Election) -> String {
        switch election.cause {
        case .fault(let words, "you"): FaultText.byYou(words)
        case .transfer(_, true): "You moved leadership"
        default: election.causeText
        }
    }

    // MARK: Two elections below each other

    /// Both from the moment at which the leader was lost, on one scale.
    private func drawComparison(_ canvas: inout Canvas, _ rect: Rect, _ a: Election, _ b: Election) {
        let inside = canvas.panel(
            rect, isFocused: panel == .timeline, title: [Span("Elections \(a.number) and \(b.number)", .title, .bold), Span(" from the loss of the leader", .dim)],
            right: [Span("c", .key, .bold), Span(" one election", .dim)])
        let labels = 10, width = inside.columns - labels
        guard width > 20, inside.rows > 5 else { return }
        let longest = max(a.end - a.lostAt, b.end - b.lostAt, 1_000), step = ElectionsState.zooms.first { $0 * Int64(width) * 5 >= longest * 6 } ?? ElectionsState.zooms.last!, lead = Int64(width / 12)
        func axis(_ election: Election) -> TimeAxis { TimeAxis(column: inside.column + labels, columns: width, start: election.lostAt - lead * step, microsecondsPerColumn: step) }
        let first = axis(a), distance = Self.distances.first { $0 / step >= 14 } ?? 3_600_000_000
        canvas.labels(first, inside.row, stride(from: 0, to: (Int64(width) - lead) * step, by: Int64.Stride(distance)).map { at in (first.column + Int(lead + at / step), [Span(Format.relative(at), .faint)]) })
        var row = inside.row + 1
        let air = inside.rows >= 9 ? 1 : 0
        for election in [a, b] where row + 1 < inside.endRow {
            let axis = axis(election)
            canvas.text("#\(election.number)", inside.column, row, .ink(election.number == a.number ? .accent : .text, .bold))
            canvas.text(writer(of: election).label, inside.column, row + 1, .ink(.text))
            for column in axis.column..<axis.endColumn {
                let (scalar, slot) = Self.phaseGlyph(election, axis.time(of: column), axis.time(of: column) + step)
                canvas.glyph(scalar, column, row, .ink(slot))
            }
            drawClients(&canvas, axis, row + 1)
            if air > 0, row + 2 < inside.endRow { canvas.text("\(name(election.previous)) → \(name(election.leader)): \(cause(of: election))", axis.column, row + 2, width: width, .ink(.dim)) }
            row += 2 + air + (inside.rows >= 11 ? 1 : 0)
        }
        guard row < inside.endRow else { return }
        let legend: [(String, Slot, String)] = [("━", .leader, "a leader"), ("╎", .down, "not noticed"), ("◌", .candidate, "pre-vote"), ("╌", .candidate, "vote"), ("♛", .leader, "elected"), ("✓", .ok, "first commit")]
        canvas.spans(legend.flatMap { [Span($0, $1), Span(" \($2)   ", .faint)] }, inside.column, row, width: inside.columns)
    }

    private static func phaseGlyph(_ election: Election, _ from: Int64, _ to: Int64) -> (Unicode.Scalar, Slot) {
        func holds(_ at: Int64?) -> Bool { at.map { $0 >= from && $0 < to } ?? false }
        if holds(election.electedAt) { return ("♛", .leader) }
        if holds(election.committedAt) { return ("✓", .ok) }
        if let elected = election.electedAt, from >= elected { return ("━", .leader) }
        if let voting = election.votingAt, to > voting { return ("╌", .candidate) }
        if let detected = election.detectedAt, to > detected { return ("◌", .candidate) }
        return to > election.lostAt ? ("╎", .down) : ("━", .leader)
    }

    // MARK: Steps

    private func drawSteps(_ canvas: inout Canvas, _ rect: Rect) {
        let election = shown, steps = election.map { elections.steps(of: $0) } ?? []
        let empty = election == nil ? "Each election appears here, step by step." : election?.isOutline == true ? "Its steps are not known." : "No node has reported yet."
        let times = steps.map { Format.relative($0.at - (election?.lostAt ?? 0)) }
        let columns: [Column<Int>] = [
            Column("", max(8, times.map(\.cellWidth).max() ?? 8), .right, rank: 0) { .text(times[$0], .dim) },
            Column("", 3, rank: 0) { .spans([Span(" "), Span(String(steps[$0].glyph), steps[$0].slot, .bold)]) },
            Column("", 8, rank: 0, isFlexible: true) { .text(steps[$0].text, steps[$0].slot == .dim ? .dim : .text) },
        ]
        drawList(
            &canvas, rect, .steps, title: [Span("Steps", .title, .bold), Self.slowMark(election)],
            keys: steps.isEmpty ? [] : Self.marked(panel == .nodes ? "`p` play" : "`↑↓` follow  `p` play"),
            Table(steps.indices, columns, empty: [[Span(empty, .dim)]]))
    }

    private static func slowMark(_ election: Election?) -> Span {
        Span(election?.isSlowed == true ? " in slow motion" : "", .warn)
    }

    // MARK: Cost

    private struct Cost {
        var title: String
        /// nil: not measured, or not yet.
        var text: String?
        var slot = Slot.title
        /// The same of the other election, or of the median.
        var reference: String?
    }

    private func drawCost(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let other = elections.election(state.compared).flatMap { $0.number == shown?.number ? nil : $0 }
        let count = elections.changes.count { !$0.isSlowed }
        let isWide = rect.columns >= 44, hasReference = isWide && (other != nil || count > 1)
        let reference = other.map { "right: election \($0.number)" } ?? "right: median of \(count) elections"
        let inside = canvas.panel(
            rect, isFocused: panel == .cost, title: [Span("Cost", .title, .bold), Self.slowMark(shown)],
            right: hasReference ? [Span(reference, .dim)] : [])
        guard let election = shown else { return drawPlaceholder(&canvas, inside, "The cost of each election for the clients.") }
        let referenceWidth = hasReference ? 12 : 0
        var row = inside.row
        for cost in costs(of: election, other) where row < inside.endRow {
            guard var text = cost.text else { continue }
            let room = inside.columns - referenceWidth
            if cost.title.cellWidth + 2 + text.cellWidth > room, let sign = text.firstRange(of: " ±") {
                text = "≈" + text[..<sign.lowerBound]
            }
            canvas.text(cost.title, inside.column, row, width: room - text.cellWidth - 1, .ink(.text))
            canvas.textRight(text, endingAt: inside.endColumn - referenceWidth, row, .ink(cost.slot, cost.slot == .dim ? [] : .bold))
            if hasReference, let text = cost.reference { canvas.textRight(text, endingAt: inside.endColumn, row, .ink(.dim)) }
            row += 1
        }
        guard election.clients == nil, !isCanaryOn, mode != .readOnly, row + 1 < inside.endRow else { return }
        canvas.spans([Span("C", .key, .bold), Span(" starts a canary, which times writes", .dim)],
                     inside.column, row + 1, width: inside.columns)
    }

    /// The most important first.
    private func costs(of election: Election, _ other: Election?) -> [Cost] {
        let around = election.toleranceMilliseconds.map { " ± \($0) ms" } ?? "", isOver = election.electedAt != nil
        func reference(_ value: (Election) -> Int64?) -> String? { (other == nil ? elections.median(value) : other.flatMap(value)).map { Format.exact($0) } }
        func count(_ value: Int?) -> String? { value.map { Format.count($0) } }
        var list = programCosts(of: election)
            .map { Cost(title: $0.title, text: $0.text, slot: $0.isBad ? .bad : .title) }
        list += [
            Cost(title: wasMeasured(election) ? writer(of: election).label + " waited" : "no writes",
                 text: election.noWrites.map { Format.exact($0) + around }, reference: reference(\.noWrites)),
            Cost(title: "its failed writes", text: count(election.clients?.failed),
                 slot: election.clients?.failed ?? 0 > 0 ? .bad : .title, reference: count(other?.clients?.failed)),
            Cost(title: "its retried writes", text: count(election.clients?.retried),
                 reference: count(other?.clients?.retried)),
            Cost(
                title: "no leader", text: election.noLeader.map { Format.exact($0) + around } ?? "\(Format.span(milliseconds: (elections.clock - election.lostAt) / 1_000)) so far",
                slot: isOver ? .title : .bad, reference: reference(\.noLeader)),
            Cost(title: "lost writes", text: count(election.check?.lost), slot: election.check?.lost ?? 0 > 0 ? .bad : .ok, reference: count(other?.check?.lost)),
            Cost(title: "acknowledged and checked", text: count(election.check?.checked), slot: .dim),
        ]
        if election.isSlowed {
            let own = Cost(title: "no leader, by the nodes' clocks", text: Format.exact(nodesTime(of: election)))
            list.insert(own, at: 0)
        }
        if election.votes > 0 { list.append(Cost(title: "votes", text: "\(election.votes) of \(election.voters)", slot: .dim)) }
        if election.splitVotes > 0 { list.append(Cost(title: "split votes", text: count(election.splitVotes), slot: .warn)) }
        if SizeClass(bodyRect) == .large, !election.isOutline {
            list += Election.Phase.allCases.map { phase in Cost(title: phase.title, text: election.duration(phase).map { Format.exact($0) }, slot: .dim, reference: reference { $0.duration(phase) }) }
        }
        return list
    }

    // MARK: The list

    private func drawElectionList(_ canvas: inout Canvas, _ rect: Rect) {
        let isLarge = rect.columns >= 162
        func exact(_ value: Int64?, isRough: Bool = false, _ slot: Slot = .text) -> TableCell { .text(value.map { (isRough ? "≈" : "") + Format.exact($0) }, slot) }
        var columns: [Column<Election>] = [
            Column("#", 4, rank: 0) { election in
                let mark = state.bookmark == election.number ? Span(" ★", .accent) : state.compared == election.number ? Span(" ◂", .accent) : Span("")
                return .spans([Span(String(election.number), .text, .bold), mark])
            },
            Column("WHEN", 9, rank: 2) { .text(Format.clock(Moment(microseconds: $0.lostAt), zone: timeZoneOffsetSeconds), .dim) },
            Column("LEADER", max(9, 2 * min(10, elections.lanes.map(\.name.cellWidth).max() ?? 3) + 3), rank: 1) { election in
                .spans([Span("\(name(election.previous)) → ", .text), Span(election.leader.map(name(of:)) ?? "?", election.leader == nil ? .bad : .text)])
            },
            Column("CAUSE", 20, rank: 4, isFlexible: true) { .text(cause(of: $0) + ($0.splitVotes > 0 ? ", split vote ×\($0.splitVotes)" : ""), .dim) },
            Column("NO LEADER", 10, .right, rank: 1) { election in
                if election.isSlowed { return .text("slowed", .warn) }
                if election.electedAt == nil { return .text(Format.span(milliseconds: (elections.clock - election.lostAt) / 1_000), .bad) }
                return election.cause == .firstLeader ? .empty : exact(election.noLeader, isRough: election.toleranceMilliseconds != nil, .dim)
            },
            Column("NO WRITES", 10, .right, rank: 3) { election in
                if election.cause == .firstLeader || election.isSlowed { return .empty }
                return exact(election.noWrites, isRough: election.toleranceMilliseconds != nil)
            },
            Column("FAILED", 6, .right, rank: 6) { election in
                let counts = impacts(of: election).map(\.failedCount) + [election.clients?.failed].compactMap(\.self)
                let sum = counts.reduce(0, +)
                if election.cause == .firstLeader { return .empty }
                return .text(counts.isEmpty ? nil : Format.count(sum), sum > 0 ? .bad : .dim)
            },
            Column("LOST", 4, .right, rank: 7) { $0.cause == .firstLeader ? .empty : .text($0.check.map { String($0.lost) }, $0.check?.lost ?? 0 > 0 ? .bad : .dim) },
        ]
        if isLarge {
            let phases = zip(Election.Phase.allCases, ["DETECT", "PRE-VOTE", "VOTE", "COMMIT"]).map { phase, title in Column<Election>(title, 9, .right, rank: 8) { exact($0.duration(phase), .dim) } }
            columns.insert(contentsOf: phases, at: 4)
            columns.insert(Column("TERM", 9, rank: 9) { .text(($0.fromTerm.map { "\($0) → " } ?? "") + ($0.electedAt == nil ? "?" : "\($0.term)"), .dim) }, at: 2)
            columns.append(Column("RETRIED", 7, .right, rank: 9) { .text($0.clients.map { Format.count($0.retried) }, .dim) })
        }
        let facts = recordingPath.map { [Span("● recording \(Format.fittedTail($0, 30))", .bad)] } ?? []
        drawList(&canvas, rect, .elections, title: [Span("All elections", .title, .bold)], right: facts, Table(elections.listed, columns, empty: [invitation]))
    }
}
