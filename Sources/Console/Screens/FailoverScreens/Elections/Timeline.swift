import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Roles, votes, clients and phases on one time axis. It shows the present, or one election over the whole width.
extension ElectionsScreen {
    // MARK: Time and columns

    /// Also while another panel has the window.
    var timelineRect: Rect { layout[.timeline].isEmpty ? bodyRect : layout[.timeline] }

    private var labelWidth: Int {
        // The lane that programs share is called `12 programs`, and the console's own `test writes`.
        min(16, max(11, state.effects.nameWidth, world.elections.lanes.map(\.name.cellWidth).max() ?? 0)) + 1
    }

    /// The times have a row only if the lanes leave one.
    private var hasTimes: Bool { timelineRect.content.rows > world.elections.lanes.count + 1 }

    /// The place of the lanes.
    var timelinePlot: Rect {
        let (inside, head) = (timelineRect.content, hasTimes ? 1 : 0)
        return Rect(
            column: inside.column + labelWidth, row: inside.row + head, columns: timelineWidth, rows: inside.rows - head)
    }

    var timelineWidth: Int { max(1, timelineRect.content.columns - labelWidth - figuresWidth) }

    var timelineAxis: TimeAxis {
        let plot = timelinePlot
        return TimeAxis(column: plot.column, columns: plot.columns, perColumn: state.perColumn, until: state.right ?? elections.clock)
    }

    /// The election that the axis is about. nil: it is about the present.
    private var centre: Election? { state.selection == nil ? nil : shown }

    // MARK: The panel

    func drawTimeline(_ canvas: inout Canvas, _ rect: Rect) {
        let (plot, elections, centre, step) = (timelinePlot, elections, centre, state.perColumn)
        let axis = timelineAxis
        let labelWidth = plot.column - rect.content.column
        let span = axis.length.milliseconds
        var title = "Last \(span < 120_000 ? "\(span / 1_000) s" : Format.age(milliseconds: span))", keys: [Span] = []
        if let centre {
            title = centre.electedAt == nil ? "No leader" : "Election \(centre.number) of \(elections.elections.last?.number ?? centre.number)"
        } else if state.right != nil {
            title = "Timeline, frozen"
        }
        if state.right != nil, rect.columns >= 78 { keys = [Span(replay == nil ? "space" : "Esc", .key, .bold), Span(" back to now", .dim)] }
        let recording = recordingPath.map { [Span("● recording \(Format.fittedTail($0, 30))", .bad)] }
        // The labels of a slowed election have the nodes' time, which does not pass evenly.
        let scale = centre?.isSlowed == true ? "nodes' clocks" : "1 column = \(LogScale.text(of: step.chartValue))"
        // The row of tabs leaves room for one fact, and the lower border has the legend.
        let isTab: Bool = layout.tabs.contains(.timeline)
        let facts: [Span] = recording ?? [Span(isTab && hasTimes ? title : scale, .dim)]
        let hasKeys: Bool =
            recording == nil && !isTab && title.cellWidth + (facts + keys).cellWidth + 10 <= rect.columns
        var inside = canvas.panel(
            rect, isFocused: panel == .timeline,
            title: tabbed([Span(isTab ? "Time" : title, .title, .bold)], of: .timeline), right: facts,
            keys: hasKeys ? keys : [])
        if isTab { drawLastSteps(&canvas, from: &inside, leaving: elections.lanes.count + 2) }
        guard inside.rows > 0, axis.columns > 10 else { return }
        guard !elections.lanes.isEmpty else { return drawPlaceholder(&canvas, inside, connectionText) }
        canvas.columnButtons(plot) { column in
            let time = axis.time(of: column).later(by: state.perColumn / 2)
            return Self.button { $0.selectStep(near: time) }
        }
        let cursor = cursorPlace(axis)
        if hasTimes { drawLabels(&canvas, axis, inside.row, besides: cursor?.label) }
        var row = plot.row
        for lane in elections.lanes where row < inside.endRow {
            let isLeader = lane.state(at: min(axis.end, elections.clock)) == .leader
            canvas.text(lane.name, inside.column, row, width: labelWidth - 1, .ink(.text, isLeader ? .bold : []))
            canvas.lane(lane, axis, row, until: elections.clock)
            row += 1
        }
        var drawn = plot
        let nodeRows: Rect = drawn.takeTop(row - plot.row)
        drawMarks(&canvas, axis, nodeRows)
        func next(_ title: String, _ draw: (inout Canvas, Int) -> Void) {
            guard row < inside.endRow else { return }
            canvas.text(title, inside.column, row, width: labelWidth - 1, .ink(.text))
            draw(&canvas, row)
            row += 1
        }
        let lanes = programLanes(rows: max(1, inside.endRow - row))
        for lane in lanes { next(lane.label) { drawLane(of: lane, &$0, axis, $1) } }
        if lanes.isEmpty || isCanaryOn || hasOwnWrites(axis) {
            next(writer(from: axis.start, to: axis.end).label) { drawClients(&$0, axis, $1) }
        }
        nameSigns(&canvas, nodes: nodeRows, callers: drawn.takeTop(row - nodeRows.endRow), below: rect)
        if inside.endRow - row >= 6 {
            next("heartbeats") { drawHeartbeats(&$0, axis, $1) }
            next("term") { drawTerms(&$0, axis, $1) }
        }
        if let cursor {
            canvas.background(Rect(column: cursor.column, row: inside.row, columns: 1, rows: row - inside.row), .select)
            if hasTimes { canvas.text(cursor.text, cursor.label.lowerBound, inside.row, .ink(.accent, .bold)) }
        }
        if inside.endRow - row >= 4 { row += 1 }
        let rest = Rect(column: inside.column, row: row, columns: inside.columns, rows: inside.endRow - row)
        guard !rest.isEmpty else { return }
        if let election = centre ?? elections.pending, election.cause != .firstLeader {
            if rest.rows > 1, !election.hasWholeSeconds, election.detectedAt != nil || election.isOutline {
                drawPhases(&canvas, axis, election, rest)
            }
        } else if elections.elections.last.map({ $0.cause == .firstLeader }) ?? true {
            canvas.spans(invitation, rest.column, rest.row, width: rest.columns)
        }
    }

    var invitation: [Span] {
        if case .none = verdict.leadership, cluster.kind == .attached {
            return [Span("No election has had a winner since this console attached.", .dim)]
        }
        if mode == .readOnly { return [Span("Elections are drawn here when they happen.", .dim)] }
        let move = [Span("L", .key, .bold), Span(" transfers leadership", .dim)]
        return cluster.kind == .attached ? move : [Span("K", .key, .bold), Span(" kills the leader  ", .dim)] + move
    }

    // MARK: The axis

    /// A time with as many digits as the window needs: `18:41`, `18:41:25`, `18:41:25.5`, `18:41:25.512`.
    static func axisText(_ moment: Moment, _ window: TimeSpan, zone: ZoneRules) -> String {
        let stamp = Format.stamp(moment, zone: zone)
        if window >= .minutes(30) { return String(Format.clock(moment, zone: zone).prefix(5)) }
        if window >= .seconds(20) { return String(stamp.prefix(8)) }
        return window >= .seconds(2) ? String(stamp.prefix(10)) : stamp
    }

    static let distances: [TimeSpan] =
        [1, 2, 5, 10, 20, 50, 100, 200, 500].map(TimeSpan.milliseconds) + [1, 2, 5, 10, 15, 30].map(TimeSpan.seconds)
        + [1, 2, 5, 10, 30, 60].map(TimeSpan.minutes)

    /// From the loss of the leader on, or the time of day.
    private func drawLabels(_ canvas: inout Canvas, _ axis: TimeAxis, _ row: Int, besides taken: Range<Int>?) {
        let centre = centre, window = axis.length, origin = centre.flatMap { axis.column(of: $0.lostAt) == nil ? nil : $0.lostAt }
        func text(_ at: Moment) -> String {
            guard origin != nil, let centre else { return Self.axisText(at, window, zone: world.timeZone) }
            return Format.relative(elapsed(at, in: centre))
        }
        let width = text(origin.map { $0.later(by: window) } ?? axis.start).cellWidth,
            distance = Self.distances.first { $0.count(of: axis.perColumn) >= width + 6 } ?? Self.distances.last!
        var labels: [(column: Int, text: [Span])] = [], at = origin ?? axis.start.next(multipleOf: distance)
        // After a slowed election the nodes' clocks run at another rate, and even ticks would get uneven times.
        let end = origin != nil && centre?.isSlowed == true ? centre?.electedAt : nil
        while at < axis.end, at <= end ?? at {
            if let column = axis.column(of: at) { labels.append((column, [Span(at == origin ? centre?.beginning ?? "" : text(at), .faint)])) }
            at = at.later(by: distance)
        }
        canvas.labels(axis.cells, row, labels.filter { label in taken.map { !(label.column - 1..<label.column + label.text.cellWidth + 1).overlaps($0) } ?? true })
    }

    /// The chosen step, with its time. The time is to the left of it where there is no room to its right.
    private func cursorPlace(_ axis: TimeAxis) -> (column: Int, label: Range<Int>, text: String)? {
        guard let index = state.step, let election = shown else { return nil }
        let steps = self.steps(of: election)
        guard steps.indices.contains(index), let column = axis.column(of: steps[index].at) else { return nil }
        let time = Format.relative(elapsed(steps[index].at, in: election)), width = time.cellWidth + 2
        return column + width <= axis.endColumn ? (column, column..<column + width, "▾ " + time) : (column, column - width + 1..<column + 1, time + " ▾")
    }

    // MARK: Lanes

    /// Votes where they were cast, faults where they began and ended.
    private func drawMarks(_ canvas: inout Canvas, _ axis: TimeAxis, _ plot: Rect) {
        let elections = elections
        func place(_ node: MemberID, _ at: Moment) -> Position? {
            guard let column = axis.column(of: at), let lane = elections.lanes.firstIndex(where: { $0.member == node }) else { return nil }
            return Position(column: column, row: plot.row + lane)
        }
        for mark in elections.marks where !mark.fault.isShownByNodeState {
            for node in mark.fault.nodes {
                if let position = place(node, mark.at), position.row < plot.endRow {
                    canvas.glyph(mark.isOn ? "▲" : "▽", position.column, position.row, .ink(mark.isOn ? .warn : .ok, .bold))
                }
            }
        }
        for vote in elections.votes {
            guard let position = place(vote.voter, vote.at), position.row < plot.endRow else { continue }
            // A crown stays a crown.
            let there = canvas.grid[position.column, position.row].scalar
            if there == 0x265b || there == 0x2715 || vote.isPreVote && there == 0x25c2 { continue }
            canvas.glyph(vote.isPreVote ? "◃" : "◂", position.column, position.row, .ink(vote.isPreVote ? .candidate : .ok, .bold))
        }
    }

    private func drawHeartbeats(_ canvas: inout Canvas, _ axis: TimeAxis, _ row: Int) {
        let elections = elections
        for column in axis.column..<axis.endColumn {
            let from = axis.time(of: column)
            if from > elections.clock { break }
            if elections.hasHeartbeat(from: from, to: min(axis.time(of: column + 1), elections.clock)) { canvas.glyph("·", column, row, .ink(.dim)) }
        }
    }

    /// Each term where it begins.
    private func drawTerms(_ canvas: inout Canvas, _ axis: TimeAxis, _ row: Int) {
        var labels: [(column: Int, text: [Span])] = []
        for (index, change) in elections.terms.enumerated() {
            let next = index + 1 < elections.terms.count ? elections.terms[index + 1].at : elections.clock
            guard let columns = axis.columns(from: change.at, to: next) else { continue }
            labels.append((columns.lowerBound, [Span("\(change.term)", change.at >= axis.start ? .leader : .dim)]))
        }
        canvas.labels(axis.cells, row, labels.reversed())
    }

    // MARK: Clients

    /// The console's own writers, whose figures are not those of a user's program.
    enum Writer {
        case canary, workload, both

        var label: String { self == .workload ? "workload" : "test writes" }
    }

    func writer(from: Moment, to: Moment) -> Writer {
        guard !workload.samples(from: from, to: to).isEmpty else {
            return .canary
        }
        return elections.writes[from: from.earlier(by: WriteHistory.waitLimit), to: to].isEmpty ? .workload : .both
    }

    private func hasOwnWrites(_ axis: TimeAxis) -> Bool {
        writer(from: axis.start, to: axis.end) != .canary || !elections.writes[from: axis.start, to: axis.end].isEmpty
    }

    /// A time in which no client got an answer.
    private func gap(of election: Election) -> (from: Moment, to: Moment)? {
        guard election.cause != .firstLeader else { return nil }
        guard election.electedAt != nil else { return (election.lostAt, elections.clock) }
        if election.isSlowed { return (election.lostAt, election.end) }
        guard let length = election.noWrites else { return nil }
        let end = election.clients?.firstAcknowledged ?? election.committedAt ?? election.lostAt.later(by: length)
        return (end.earlier(by: length), end)
    }

    func drawClients(_ canvas: inout Canvas, _ axis: TimeAxis, _ row: Int) {
        let writes = elections.writes[from: axis.start.earlier(by: WriteHistory.waitLimit), to: axis.end]
        let load = workload.samples(from: axis.start, to: axis.end)
        guard !writes.isEmpty || !load.isEmpty else {
            let way =
                mode == .readOnly || isCanaryOn || timeMode != .normal
                ? [] : [Span("  ", .dim), Span("C", .key, .bold), Span(" starts them, to measure outages", .dim)]
            canvas.spans([Span(isCanaryOn ? "no writes in this time" : "off", .faint)] + way, axis.column, row, width: axis.columns)
            return
        }
        // From the first to the last write that is known.
        let first = min(writes.first?.dueAt ?? .distantFuture, load.first?.at ?? .distantFuture)
        let isOn = isCanaryOn || workload.isOn,
            last = isOn ? elections.clock : max(writes.last?.dueAt ?? .epoch, load.last?.at.later(by: .seconds(1)) ?? .epoch)
        if let columns = axis.columns(from: first, to: min(last, elections.clock)) { for column in columns { canvas.glyph("─", column, row, .ink(.ok)) } }
        var labels: [(text: String, column: Int)] = []
        for election in elections.listed {
            guard let gap = gap(of: election), let columns = axis.columns(from: gap.from, to: gap.to) else { continue }
            for column in columns { canvas.glyph("~", column, row, .ink(.warn)) }
            let text = " no writes for \(Format.exact(gap.to.since(gap.from))) "
            let margin = (columns.count - text.cellWidth) / 2
            if margin >= 2, !election.isSlowed { labels.append((text, columns.lowerBound + margin)) }
            if election.electedAt != nil, let end = axis.column(of: gap.to) { canvas.glyph("●", end, row, .ink(.ok)) }
        }
        for write in writes where write.outcome == .failed {
            if let column = axis.column(of: write.dueAt) { canvas.glyph("✕", column, row, .ink(.bad, .bold)) }
        }
        // Last, since a mark over a digit would change the number.
        for label in labels { canvas.text(label.text, label.column, row, .ink(.warn)) }
    }

    // MARK: Phases

    private func drawPhases(_ canvas: inout Canvas, _ axis: TimeAxis, _ election: Election, _ rect: Rect) {
        canvas.text("phases", rect.column, rect.row, .ink(.text))
        guard !election.isOutline else {
            let text = "Only the members' logs show the phases."
            canvas.text(text, axis.column, rect.row, width: axis.columns, .ink(.faint))
            return
        }
        let times: [(Election.Phase, Moment?, Moment?)] = [
            (.detect, election.lostAt, election.detectedAt), (.preVote, election.detectedAt, election.votingAt), (.vote, election.votingAt, election.electedAt),
            (.firstCommit, election.electedAt, election.committedAt),
        ]
        let isShort = rect.rows < 3
        var labels: [(column: Int, name: String, figure: String)] = []
        for (phase, from, to) in times {
            guard election.duration(phase) != nil else { continue }
            guard let from, let to, let columns = axis.columns(from: from, to: to) else { continue }
            // A blank parts long phases.
            for column in columns.prefix(max(1, columns.count - 1)) { canvas.glyph("━", column, rect.row, .ink(Self.slot(of: phase))) }
            labels.append((columns.lowerBound, phase.title, Format.exact(elapsed(to, in: election) - elapsed(from, in: election))))
        }
        // Names of short phases are beside each other, in their order.
        func width(_ index: Int) -> Int {
            isShort ? labels[index].name.cellWidth + labels[index].figure.cellWidth + 1 : max(labels[index].name.cellWidth, labels[index].figure.cellWidth)
        }
        // A narrow window has room for the first phases only.
        while labels.indices.reduce(-2, { $0 + width($1) + 2 }) > axis.columns, labels.count > 1 { labels.removeLast() }
        for index in labels.indices.dropFirst() { labels[index].column = max(labels[index].column, labels[index - 1].column + width(index - 1) + 2) }
        var end = axis.endColumn
        for index in labels.indices.reversed() {
            labels[index].column = max(axis.column, min(labels[index].column, end - width(index)))
            end = labels[index].column - 2
        }
        guard rect.rows > 1 else { return }
        for label in labels {
            let used = canvas.text(label.name, label.column, rect.row + 1, .ink(.dim))
            canvas.text(label.figure, isShort ? label.column + used + 1 : label.column, rect.row + (isShort ? 1 : 2), .ink(.title, .bold))
        }
    }

    static func slot(of phase: Election.Phase) -> Slot {
        switch phase {
        case .detect: .warn
        case .preVote, .vote: .candidate
        case .firstCommit: .series1
        }
    }
}

extension Election {
    /// A word for the moment at which the leader was lost.
    fileprivate var beginning: String {
        switch cause {
        case .fault(let words, _): String(words.prefix { $0 != " " })
        case .stopped: "stop"
        case .transfer: "handover"
        case .died, .majorityLost: "down"
        case .timer: record.isLossMeasured ? "last heartbeat" : "lost"
        case .firstLeader, .connectionLost, .steppedDown, .silent, .stalled, .logged, .unknown: "lost"
        }
    }
}
