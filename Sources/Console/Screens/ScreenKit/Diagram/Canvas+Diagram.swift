import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckWidgets

/// Every state has a shape or a word besides its colour: the leader's border is heavy, and the borders of nodes that
/// do not count and the lines of cut links are dashed.
extension Canvas {
    private typealias Node = ClusterDiagram.Node

    /// - Parameter button: for the name of a program.
    package mutating func diagram(
        _ diagram: ClusterDiagram, _ layout: DiagramLayout, selected: MemberID?, button: (String) -> Button
    ) {
        for (node, box) in zip(diagram.nodes, layout.boxes) {
            let border = Border(node)
            frame(box, border.lines, .ink(node.id == selected && border.slot == .faint ? .accent : border.slot))
        }
        let cutCount: Int = diagram.links.values.count { $0 == .cut }
        let hasLeader: Bool = diagram.nodes.contains { $0.state == .leader }
        // Followers do not talk to each other, so their links are drawn only while they are faulty or carry votes.
        let links: [(path: DiagramLayout.Path, link: ClusterDiagram.Link)] = layout.paths.compactMap { path in
            let ends: [Node] = [diagram.nodes[path.from], diagram.nodes[path.to]]
            guard let link = diagram.links[[ends[0].id, ends[1].id]] else { return nil }
            let isUsed = ends.contains { $0.state == .leader } || !diagram.messages(between: ends).isEmpty
            // All cut links of a wide partition would hide the working ones.
            let isImplied: Bool = link == .cut && cutCount > 4 && !isUsed && hasLeader
            return link != .open && !isImplied || isUsed ? (path, link) : nil
        }
        // A link that works stays unbroken where it crosses a cut one.
        for (path, link) in links where link == .cut { line(path, link) }
        for (path, link) in links where link != .cut {
            line(path, link)
            joint(path.points[0], diagram.nodes[path.from], layout.boxes[path.from])
            joint(path.points[path.points.count - 1], diagram.nodes[path.to], layout.boxes[path.to])
        }
        for (path, link) in links { heartbeat(on: path, link, in: diagram) }
        for (path, link) in links where link != .cut { dots(on: path, in: diagram) }
        for (path, link) in links where link == .open { label(path, in: diagram) }
        for (path, link) in links { mark(path, link, start: diagram.nodes[path.from].id) }
        for (index, node) in diagram.nodes.enumerated() {
            texts(of: node, layout.boxes[index], isSelected: node.id == selected)
            programs(node.programs, layout.programRows[index], button: button)
        }
    }

    // MARK: Boxes

    private struct Border {
        var lines = FrameLines.light
        /// For a link at the top, right, bottom and left side.
        var joints: [Unicode.Scalar] = ["┴", "├", "┬", "┤"]
        var slot: Slot = .faint

        init(_ node: Node) {
            if !node.isRunning || node.isOutside {
                lines = .dashed
                slot = node.isOutside ? .warn : node.state == .starting ? .faint : RoleLanes.text(node.state).slot
            } else if node.state == .leader {
                lines = .heavy
                joints = ["┷", "┠", "┯", "┨"]
                slot = .leader
            }
        }
    }

    private mutating func joint(_ point: Position, _ node: Node, _ box: Rect) {
        let border = Border(node)
        let side: Int = point.row == box.row ? 0 : point.row == box.endRow - 1 ? 2 : point.column == box.column ? 3 : 1
        glyph(border.joints[side], point.column, point.row, .ink(border.slot))
    }

    private mutating func texts(of node: Node, _ box: Rect, isSelected: Bool) {
        let (sign, state, slot) = RoleLanes.text(node.named ?? node.state)
        let role: String = node.isInMinority ? "minority" : state
        let inside: Rect = box.inset(columns: 2, rows: 1)
        var (status, lag) = Self.status(of: node, width: inside.rows > 1 ? inside.columns : box.columns - 6)
        // A low box has no row for the vote.
        if inside.rows == 1, let vote = node.choice.map({ "voted \($0) " }),
            (node.name + vote).cellWidth + 8 <= box.columns
        {
            lag = [Span(vote, .dim)]
        }
        let name: String = Format.fittedMiddle(node.name, box.columns - 8 - lag.cellWidth)
        let title: [Span] =
            [Span(isSelected ? "▸" : " ", .accent), Span(sign + " ", slot)]
            + [Span(name, node.isRunning ? .title : .dim, .bold), Span(" ")] + lag
        let place: Rect = centred(title, in: box, row: box.row)
        if isSelected { background(place, .select) }

        let isQuiet: Bool = node.state == .follower || node.state == .learner
        let used: Int = text(role, inside.column, inside.row, .ink(isQuiet ? .text : slot, isQuiet ? [] : .bold))
        let terms: [String] = node.term.map { ["term \($0)", "t\($0)"] } ?? []
        let room: Int = inside.columns - used - 1
        // The timer comes before the term, since it runs out exactly when the terms begin to differ.
        if let votes = node.votes.first(where: { $0.cellWidth <= room }) {
            textRight(votes, endingAt: inside.endColumn, inside.row, .ink(.candidate, .bold))
        } else if let timer = node.timer, room >= 4 {
            let width: Int = min(room, 12)
            let style: Style = .ink(!node.isRunning ? .dim : timer.left < timer.length / 2 ? .warn : .follower)
            gauge(Int(timer.left), of: Int(timer.length), inside.endColumn - width, inside.row, width: width, style)
        } else if let term = terms.first(where: { $0.cellWidth <= room }) {
            textRight(term, endingAt: inside.endColumn, inside.row, .ink(.dim))
        }

        let endpoint: [Span] =
            node.log.map(Self.spans(of:)) ?? [Span(Format.fittedMiddle(node.endpoint, box.columns - 6), .dim)]
        // A lag of a few entries comes and goes with each write, and must not displace the endpoint.
        let isTrouble: Bool = !node.notes.isEmpty || node.lag ?? 0 >= Thresholds.highLagEntries
        guard inside.rows > 1 else {
            // A node that does not run has room for its note beside its role.
            let note = node.isRunning || node.timer != nil ? nil : node.notes.first { $0.text.cellWidth <= room }
            if let note { spans([note], inside.endColumn - note.text.cellWidth, inside.row) }
            return caption(isTrouble && note == nil && node.log == nil ? status : endpoint, in: box)
        }
        caption(endpoint, in: box)
        var first: Int = inside.row + 1
        // The border and the role already show that a node is outside of the quorum.
        if let ballot = node.ballot.first(where: { $0.cellWidth <= inside.columns }),
            !isTrouble || node.isOutside || inside.rows > 2
        {
            text(ballot, inside.column, first, .ink(.text))
            first += 1
        }
        if isTrouble || node.figures.isEmpty, first < inside.endRow {
            centred(status, in: box, row: first)
            first += 1
        }
        for (row, figure) in zip(first..<inside.endRow, node.figures) {
            let width: Int = figure.value.text.cellWidth
            guard figure.title.cellWidth + width < inside.columns else { continue }
            text(figure.title, inside.column, row, .ink(.dim))
            spans([figure.value], inside.endColumn - width, row)
        }
    }

    private static func spans(of log: ClusterDiagram.Log) -> [Span] {
        let cells: [Span] = log.entries.enumerated().map { place, entry in
            let (sign, slot): (String, Slot) =
                entry == .committed ? ("■", .follower) : entry == .open ? ("□", .series1) : ("x", .warn)
            return place == log.marked ? Span(sign, .accent, .reverse) : Span(sign, slot)
        }
        return [Span("log ", .dim)] + cells + [Span("".padded(log.length - cells.count + 1) + log.lastIndex, .dim)]
    }

    /// The note and the lag. If only the note has room, a small lag is left out, and a high one is for the title.
    private static func status(of node: Node, width: Int) -> (line: [Span], title: [Span]) {
        let note: Span? = node.notes.first { $0.text.cellWidth <= width }
        guard let entries = node.lag else { return (note.map { [$0] } ?? [], []) }
        let isHigh: Bool = entries >= Thresholds.highLagEntries
        let count: String = Format.short(Int(clamping: entries))
        let lag: Span = isHigh ? Span("! lag \(count)", .warn, .bold) : Span("lag \(count)", .dim)
        guard let note else { return ([lag], []) }
        let both: [Span] = [note, Span(", ", .dim), lag]
        if both.cellWidth <= width { return (both, []) }
        return ([note], isHigh ? [Span("lag \(count) ", .warn, .bold)] : [])
    }

    /// A text in the lower border.
    private mutating func caption(_ text: [Span], in box: Rect) {
        if !text.isEmpty { centred([Span(" ")] + text + [Span(" ")], in: box, row: box.endRow - 1) }
    }

    @discardableResult
    private mutating func centred(_ text: [Span], in rect: Rect, row: Int) -> Rect {
        let width: Int = text.cellWidth
        let column: Int = rect.column + (rect.columns - width) / 2
        spans(text, column, row)
        return Rect(column: column, row: row, columns: width, rows: 1)
    }

    // MARK: Links

    private mutating func line(_ path: DiagramLayout.Path, _ link: ClusterDiagram.Link) {
        let style: Style = .ink(link == .open ? .faint : link == .cut ? .bad : .warn)
        let points: [Position] = path.points
        for (a, b) in zip(points, points.dropFirst()) {
            let (column, row) = (min(a.column, b.column), min(a.row, b.row))
            if a.row == b.row {
                let cells = Rect(column: column + 1, row: row, columns: abs(a.column - b.column) - 1, rows: 1)
                fill(cells, link == .cut ? "┄" : "─", style)
            } else {
                let cells = Rect(column: column, row: row + 1, columns: 1, rows: abs(a.row - b.row) - 1)
                fill(cells, link == .cut ? "╎" : "│", style)
            }
        }
        for index in points.indices.dropFirst().dropLast() {
            let (before, point, after) = (points[index - 1], points[index], points[index + 1])
            let goesUp: Bool = min(before.row, after.row) < point.row
            let goesLeft: Bool = min(before.column, after.column) < point.column
            glyph(goesUp ? (goesLeft ? "╯" : "╰") : goesLeft ? "╮" : "╭", point.column, point.row, style)
        }
    }

    /// A dot on its way from the leader to a node that reports its heartbeats.
    private mutating func heartbeat(
        on path: DiagramLayout.Path, _ link: ClusterDiagram.Link, in diagram: ClusterDiagram
    ) {
        let isForward: Bool = diagram.nodes[path.from].state == .leader
        let leader: Node = diagram.nodes[isForward ? path.from : path.to]
        let follower: Node = diagram.nodes[isForward ? path.to : path.from]
        guard leader.state == .leader, follower.hearsLeader, link != .cut, link != .oneWay(from: leader.id),
            diagram.messages(between: [leader, follower]).isEmpty
        else { return }
        let cells: [Position] = isForward ? path.cells : path.cells.reversed()
        guard let cell = cells.dropFirst(cells.count * diagram.heartbeatProgress / 1_000).first else { return }
        glyph("•", cell.column, cell.row, .ink(.leader, .bold))
    }

    /// A sign for each message on its way. An arrowhead shows the direction of the one that the link names.
    private mutating func dots(on path: DiagramLayout.Path, in diagram: ClusterDiagram) {
        let start: Node = diagram.nodes[path.from]
        let all: [ClusterDiagram.Message] = diagram.messages(between: [start, diagram.nodes[path.to]])
        let named: ClusterDiagram.Message? = all.named
        for message in all.reversed() where message.percent != nil || message == named {
            // The name would seem to be that of the heartbeat.
            if message.kind == .heartbeat, named?.percent != nil { continue }
            let points: [Position] = message.from == start.id ? path.points : path.points.reversed()
            let cells: [Position] = message.from == start.id ? path.cells : path.cells.reversed()
            guard let last = cells.last, let end = points.last else { continue }
            let (sign, slot, _) = message.kind.look
            let place: Int? = message.percent.map { (cells.count * $0 / 100).clamped(to: 0...cells.count - 1) }
            if message == named, place != cells.count - 1 {
                let isLevel: Bool = end.row == last.row
                let arrow: Unicode.Scalar =
                    isLevel ? (end.column > last.column ? "▸" : "◂") : end.row > last.row ? "▾" : "▴"
                glyph(arrow, last.column, last.row, .ink(slot, .bold))
            }
            if let place { glyph(sign, cells[place].column, cells[place].row, .ink(slot, .bold)) }
        }
    }

    private mutating func label(_ path: DiagramLayout.Path, in diagram: ClusterDiagram) {
        guard let message = diagram.messages(between: [diagram.nodes[path.from], diagram.nodes[path.to]]).named,
            let text = message.kind.look.labels.first(where: { $0.cellWidth < path.label.columns })
        else { return }
        let name = Span(text, message.kind.look.slot, message.percent == nil ? [] : .bold)
        centred([name], in: path.label, row: path.label.row)
    }

    /// - Parameter start: the node at the first point of the path.
    private mutating func mark(_ path: DiagramLayout.Path, _ link: ClusterDiagram.Link, start: MemberID) {
        let place: Rect = path.mark
        switch link {
        case .open: break
        case .cut: centred([Span(path.isVertical ? "✕" : " ✕ ", .bad, .bold)], in: place, row: place.row)
        case .slow(let texts):
            let text: String = texts.first { $0.cellWidth + 2 <= place.columns } ?? "≈"
            centred([Span(text, .warn, .bold)], in: place, row: place.row)
        case .oneWay(let sender):
            // The arrow has the direction of the lost messages.
            guard !path.isVertical else {
                text(sender == start ? "✕▾" : "✕▴", place.column, place.row, .ink(.bad, .bold))
                return
            }
            let goesRight: Bool =
                (sender == start) == (path.points[0].column < path.points[path.points.count - 1].column)
            centred([Span(goesRight ? "▸✕" : "✕◂", .bad, .bold)], in: place, row: place.row)
        }
    }

    // MARK: Programs

    private mutating func programs(
        _ programs: [ClusterDiagram.Program], _ rows: [DiagramLayout.ProgramRow], button: (String) -> Button
    ) {
        var rest: ArraySlice<ClusterDiagram.Program> = programs[...]
        var taken: Int?
        for (index, row) in rows.enumerated() where !rest.isEmpty && index != taken {
            let rowsLeft: Int = rows.count - index
            // The blanks beside the sign give way to a name.
            let first: ClusterDiagram.Program = rest[rest.startIndex]
            let wraps: Bool =
                first.name.cellWidth + (first.leads ? 2 : 1) > row.place.columns && !first.process.isEmpty
                && rowsLeft > rest.count && rows[index + 1].place.row == row.place.row + 1
                && rows[index + 1].side == row.side && row.side != .below
            let length: Int = first.name.cellWidth - (wraps ? first.process.count : 0)
            let blank = Span(length + (first.leads ? 3 : 2) > row.place.columns ? "" : " ")
            let width: Int = row.place.columns - 1 - blank.text.count
            let (names, count) =
                wraps
                ? ([Self.name(of: first, width: width, hasProcess: false).with(button(first.name))], 1)
                : Self.names(of: rest, width: width, rowsLeft: rowsLeft, button: button)
            if wraps {
                // The process ID takes a free row, so that the name stays whole.
                taken = index + 1
                let process = Span(String(first.process.dropFirst()), .dim)
                let inset: Int = 1 + blank.text.count
                let column: Int =
                    row.side == .left ? row.place.endColumn - inset - process.text.count : row.place.column + inset
                spans([process], column, row.place.row + 1)
            }
            let isCut: Bool = rest.prefix(count).allSatisfy { $0.state == .cutOff } && count > 0
            let arrow: String = row.side == .left ? "▸" : row.side == .right ? "◂" : "▴"
            let sign: Span = isCut ? Span("✕", .bad, .bold) : Span(arrow, .series1)
            let line: [Span] = row.side == .left ? names + [blank, sign] : [sign, blank] + names
            switch row.side {
            case .left: spans(line, row.place.endColumn - line.cellWidth, row.place.row)
            case .right: spans(line, row.place.column, row.place.row)
            case .below: centred(line, in: row.place, row: row.place.row)
            }
            rest = rest.dropFirst(count)
        }
    }

    private static func name(of program: ClusterDiagram.Program, width: Int, hasProcess: Bool = true) -> Span {
        let name = String(program.name.dropLast(program.process.count))
        // A part of a process ID would be that of another process.
        let process: Substring = hasProcess ? program.process : ""
        let star: String = name.cellWidth + process.count + 2 <= width ? "★ " : "★"
        let mark: String =
            program.state == .troubled ? "! " : program.state == .waiting ? "~ " : program.leads ? star : ""
        let text: String = mark + Format.fittedMiddle(name, max(1, width - mark.cellWidth - process.count)) + process
        return Span(text, program.state != .working ? .warn : program.leads ? .leader : .text)
    }

    /// The names for one row, and their number. Programs share a row only if the rows do not suffice, and the last row
    /// counts those that are left.
    private static func names(
        of programs: ArraySlice<ClusterDiagram.Program>, width: Int, rowsLeft: Int, button: (String) -> Button
    ) -> (names: [Span], count: Int) {
        func more(_ count: Int) -> [Span] {
            guard rowsLeft == 1, count < programs.count else { return [] }
            // The row's cross is not for them.
            let differs: Bool =
                programs.first?.state == .cutOff && programs.dropFirst(count).allSatisfy { $0.state == .working }
            let star: [Span] = programs.dropFirst(count).contains(where: \.leads) ? [Span("★", .leader)] : []
            return [Span(" +\(programs.count - count)" + (differs ? " ok" : ""), .dim)] + star
        }
        let first: ClusterDiagram.Program = programs[programs.startIndex]
        var (names, count) = ([name(of: first, width: width - more(1).cellWidth).with(button(first.name))], 1)
        for program in programs.dropFirst() where programs.count - count >= rowsLeft {
            let longer: [Span] = names + [Span(", ", .dim), name(of: program, width: width).with(button(program.name))]
            let hasSameSign: Bool = (program.state == .cutOff) == (first.state == .cutOff)
            guard hasSameSign, (longer + more(count + 1)).cellWidth <= width else { break }
            (names, count) = (longer, count + 1)
        }
        return (names + more(count), count)
    }
}

extension ClusterDiagram {
    fileprivate func messages(between ends: [Node]) -> [Message] {
        messages.filter {
            [$0.from, $0.to] == [ends[0].id, ends[1].id] || [$0.to, $0.from] == [ends[0].id, ends[1].id]
        }
    }
}

extension [ClusterDiagram.Message] {
    /// The message of a link that gets its name: a vote before an entry, and a moving one before an arrived one.
    fileprivate var named: ClusterDiagram.Message? {
        first { $0.kind.concernsElection && $0.percent != nil } ?? first { $0.kind != .heartbeat }
    }
}

extension ClusterDiagram.Program {
    /// The end of a replica's name: a blank and its process ID. It is empty for other programs.
    fileprivate var process: Substring {
        name.lastIndex(of: " ").map { name[$0...] }.flatMap { Int($0.dropFirst()) == nil ? nil : $0 } ?? ""
    }
}
