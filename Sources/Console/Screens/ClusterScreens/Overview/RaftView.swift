import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Raft as a diagram, for large screens.
extension OverviewScreen {
    /// The leader above its followers. Each link has its round trip and the entries in flight, each follower the end of its log and the rest of its election
    /// timer. Only nodes of this program report these.
    func drawRaft(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let inside = canvas.panel(rect, title: [Span("Raft", .title, .bold)])
        guard inside.rows >= 10 else { return }
        if cluster.members.isEmpty { return drawPlaceholder(&canvas, inside, connectionText) }
        let leader = world.leader
        let below = cluster.members.filter { $0.id != leader?.id }
        let middle = inside.column + inside.columns / 2
        // The leader.
        let top = Rect(column: middle - 10, row: inside.row, columns: 21, rows: 4)
        if let leader {
            let box = raftBox(&canvas, top, .leader)
            centered(&canvas, [Span("♛ ", .leader), Span(Format.fitted(leader.name, 8), .leader, .bold), Span(leader.term.map { "  term \($0)" } ?? "", .dim)], box, 0)
            let last = leaderSample?.lastIndex ?? leader.lastIndex ?? leader.commit
            centered(
                &canvas,
                [Span(last.map { Format.count($0) } ?? "—", .text)] + (leaderSample.map { $0.pendingRequests > 0 ? [Span(" · \($0.pendingRequests) wait", .dim)] : [] } ?? []), box,
                1)
        } else {
            let (title, meaning, slot): (String, String, Slot) =
                switch verdict.leadership {
                case .member, .unnamed: ("a leader", "it is not named", .dim)
                case .none: ("no leader", hasClusterData ? "writes wait" : "", .bad)
                case .unknown: ("leader not known", "", .warn)
                }
            let box = raftBox(&canvas, top, slot)
            centered(&canvas, [Span(title, slot, .bold)], box, 0)
            centered(&canvas, [Span(meaning, .dim)], box, 1)
        }
        if below.isEmpty { return }
        let pitch = min(18, inside.columns / below.count)
        let width = pitch - (pitch > 8 ? 1 : 0)
        let left = inside.column + (inside.columns - pitch * below.count + pitch - width) / 2
        let centers = below.indices.map { left + $0 * pitch + width / 2 }
        // The trunk: one bar from which a link hangs for each follower.
        let bar = top.endRow
        let style = Style.ink(leader == nil ? .faint : .border)
        for column in min(middle, centers[0])...max(middle, centers[centers.count - 1]) { canvas.glyph("─", column, bar, style) }
        for (index, center) in centers.enumerated() {
            canvas.glyph(index == 0 && center < middle ? "┌" : index == centers.count - 1 && center > middle ? "┐" : "┬", center, bar, style)
        }
        canvas.glyph(centers.contains(middle) ? "┼" : "┴", middle, bar, style)
        canvas.glyph("┬", middle, top.endRow - 1, .ink(leader == nil ? .bad : .leader))
        for (index, member) in below.enumerated() {
            let peer = leaderSample?.peers.first { $0.id == member.id }
            drawRaftLink(&canvas, leader, member, peer, center: centers[index], row: bar + 1, width: width)
            drawFollower(&canvas, member, peer, Rect(column: left + index * pitch, row: bar + 4, columns: width, rows: 5))
        }
        let foot = bar + 9
        guard foot < inside.endRow else { return }
        let legend = [
            "links: round trip in ms, messages not yet answered", "boxes: last log index, time until an election",
        ]
        for (index, line) in legend.enumerated() where foot + 1 + index < inside.endRow { canvas.text(line, inside.column, foot + 1 + index, width: inside.columns, .ink(.faint)) }
    }

    private func raftBox(_ canvas: inout Canvas, _ rect: Rect, _ slot: Slot) -> Rect {
        let inside = canvas.box(rect)
        // The frame in the role's colour.
        for row in rect.row..<rect.endRow {
            for column in rect.column..<rect.endColumn where row == rect.row || row == rect.endRow - 1 || column == rect.column || column == rect.endColumn - 1 {
                canvas.ink(column, row, slot)
            }
        }
        return inside
    }

    private func centered(_ canvas: inout Canvas, _ spans: [Span], _ inside: Rect, _ line: Int) {
        guard line < inside.rows else { return }
        let width = min(spans.cellWidth, inside.columns)
        canvas.spans(spans, inside.column + (inside.columns - width) / 2, inside.row + line, width: inside.columns)
    }

    private func drawRaftLink(_ canvas: inout Canvas, _ leader: MemberState?, _ member: MemberState, _ peer: NodeSample.Peer?, center: Int, row: Int, width: Int) {
        let there = leader.map { link($0, member) } ?? .down, back = leader.map { link(member, $0) } ?? .down
        var slot = Slot.border, glyph: Unicode.Scalar = "│", label = "", ink = Style.ink(.text)
        switch (there, back) {
        case (.down, _), (_, .down): (slot, glyph) = (.faint, "╎")
        case (.cut, _), (_, .cut): (slot, glyph, label, ink) = (.bad, "╎", there == .cut && back == .cut ? "✕ cut" : there == .cut ? "✕ to it" : "✕ from it", .ink(.bad, .bold))
        default:
            if case .worse = there { slot = .warn }
            if case .worse = back { slot = .warn }
            if let trip = peer?.roundTripMicroseconds {
                label = Format.milliseconds(trip)
                if trip >= Thresholds.highLatencyMicroseconds { slot = .warn }
                ink = trip < 5_000 ? .ink(.text) : Style(foreground: .gradient(.latency, min(100, 30 + trip / 500)))
            }
        }
        for line in 0..<3 { canvas.glyph(glyph, center, row + line, .ink(slot)) }
        func tag(_ text: String, _ line: Int, _ style: Style) {
            guard !text.isEmpty else { return }
            let shown = Format.fitted(text, width)
            canvas.text(shown, center - shown.cellWidth / 2, row + line, style)
        }
        tag(label, 0, ink)
        guard let peer, peer.isActive else { return }
        switch peer.phase {
        case .probe: tag("probe", 1, .ink(.warn))
        case .snapshot: tag("snapshot", 1, .ink(.warn))
        case .replicate: if peer.inFlightMessages > 0 { tag("\(Format.short(peer.inFlightMessages)) sent", 1, .ink(.dim)) }
        }
    }

    private func drawFollower(_ canvas: inout Canvas, _ member: MemberState, _ peer: NodeSample.Peer?, _ rect: Rect) {
        let state = condition(of: member)
        let role = RoleLanes.text(state)
        let quiet = [.down, .hung, .starting, .unknown, .unreachable].contains(state)
        let box = raftBox(&canvas, rect, quiet ? .faint : state == .follower || state == .learner ? .border : role.slot)
        // The mark of its faults where it fits beside the name; else the name's colour says it.
        let count = faults(on: member.id).count
        let hasRoom = count > 0 && member.name.cellWidth + 5 <= box.columns
        centered(
            &canvas,
            [
                Span("\(role.glyph) ", role.slot),
                Span(Format.fitted(member.name, max(2, box.columns - 2 - (hasRoom ? 3 : 0))), quiet ? .dim : count > 0 && !hasRoom ? .warn : .text, .bold),
            ] + (hasRoom ? [Span(" ▲\(count)", .warn)] : []), box, 0)
        func away(_ word: String, _ since: Moment, _ slot: Slot) {
            let age = Format.age(milliseconds: now - since)
            centered(&canvas, [Span("\(word) \(age)".cellWidth <= box.columns ? "\(word) \(age)" : age, slot)], box, 1)
        }
        if state == .starting { return centered(&canvas, [Span(cluster.kind == .attached ? "asked" : "starting", .dim)], box, 1) }
        if !member.isUp || state == .paused, let since = verdict[member.id]?.since { return away(role.label, since, role.slot == .text ? .warn : role.slot) }
        let match = peer?.match ?? member.applied
        let shown = match.map { Format.count($0) } ?? "—"
        let isBehind = peer.map { peer in leaderSample.map { $0.lastIndex > peer.match + 100 } ?? false } ?? false
        centered(&canvas, [Span(shown.cellWidth <= box.columns ? shown : Format.short(Int(clamping: match ?? 0)), isBehind ? .warn : .dim)], box, 1)
        if let sample = samples[member.id], isFresh(sample), state != .learner {
            drawTimer(&canvas, sample, box.column + (box.columns > 6 ? 1 : 0), box.row + 2, width: box.columns - (box.columns > 6 ? 2 : 0))
        }
    }

    /// The rest of the election timer in the last report of the node.
    func drawTimer(_ canvas: inout Canvas, _ sample: NodeSample, _ column: Int, _ row: Int, width: Int) {
        guard let left = sample.timerLeftMicroseconds, let length = sample.timerLengthMicroseconds, length > 0 else { return }
        let share = Int(max(0, min(left, length)) * 100 / length)
        canvas.gauge(share, of: 100, column, row, width: width, .ink(share > 15 ? .series1 : .warn))
    }
}

extension Canvas {
    /// Gives a cell another colour and keeps its text.
    package mutating func ink(_ column: Int, _ row: Int, _ slot: Slot) {
        grid.restyle(Rect(column: column, row: row, columns: 1, rows: 1).intersection(clip)) { $0.foreground = .slot(slot) }
    }
}
