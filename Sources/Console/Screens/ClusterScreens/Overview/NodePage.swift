import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Everything that is known about a node.
struct NodePage: Overlay {
    let isPage = true
    var member: MemberID
    /// First row that is shown, where not all of them have room.
    var scroll = 0

    mutating func handle(_ key: KeyPress, in model: inout Model) -> Bool {
        switch key.code {
        case .escape, .enter, .character("q"): return false
        case .down, .character("j"): select(1, &model)
        case .up, .character("k"): select(-1, &model)
        case .pageDown, .character(" "): scroll += 5
        case .pageUp: scroll = max(0, scroll - 5)
        case .character("?"):
            var shown = model
            shown.overlay = self
            model.overlay = model.frame.help(over: shown, behind: self)
            return false
        default:
            // The capitals that work on the node's row work on its page too.
            guard let entry = OverviewScreen.entries.entry(for: key, in: [.overview]), entry.changes || entry.verb == .copyEndpoint else { return true }
            // The list behind the page may have another node selected.
            guard model.choose(member) else { return true }
            model.frame.perform(entry, in: &model)
            return false
        }
        return true
    }

    private mutating func select(_ delta: Int, _ model: inout Model) {
        model.console.members.cursor.move(by: delta)
        member = model.console.members.selected ?? member
    }

    fileprivate static func describe(_ memory: NodeSample.Memory) -> [Span] {
        let use = Span("\(Format.bytes(memory.usedBytes)) of \(Format.bytes(memory.budgetBytes)) in use", .text)
        guard !memory.fullUses.isEmpty else { return [use] }
        let names = memory.fullUses.map { String($0.map { $0 == "_" ? " " : $0 }) }
        return [use, Span(", no room for \(names.joined(separator: ", "))", .warn)]
    }

    func draw(_ canvas: inout Canvas, _ model: Model) { model.drawNodePage(member, scroll, &canvas) }
}

extension Model {
    fileprivate func drawNodePage(_ id: MemberID, _ scroll: Int, _ canvas: inout Canvas) {
        guard let member = cluster.members.first(where: { $0.id == id }) else { return }
        let role = RoleLanes.text(condition(of: member))
        var rows: [(String, [Span])] = []
        func fact(_ label: String, _ text: String?, _ slot: Slot = .text) { rows.append((label, [Span(text ?? "—", text == nil ? .faint : slot)])) }
        rows.append(("role", [Span("\(role.glyph) \(role.label)", role.slot, .bold)]))
        fact("member id", Format.hex(member.id))
        fact("client address", member.endpoint)
        fact("version", member.release ?? member.version)
        fact("term", member.term.map { "\($0)" })
        fact("commit index", member.commit.map { Format.count($0) })
        fact("applied index", member.applied.map { Format.count($0) })
        fact("last log index", member.lastIndex.map { Format.count($0) })
        if let lag = lag(of: member) { fact("lag", "\(Format.count(lag)) entries") }
        fact("database", member.dbSizeBytes.map { "\(Format.bytes(Int($0)))" + (member.dbSizeInUseBytes.map { ", \(Format.bytes(Int($0))) in use" } ?? "") })
        if let sample = samples[id], isFresh(sample), let memory = sample.memory {
            rows.append(("memory budget", NodePage.describe(memory)))
        }
        fact("status round trip", member.latencyMicroseconds.map { Format.milliseconds($0) + " ms" })
        fact("log fsync p99", member.fsyncMicroseconds.map { (member.isFsyncBound == true ? "≤" : "") + Format.milliseconds($0) + " ms" })
        // Figures that only our own nodes report, where the screen has room for them.
        if size.rows >= 30, let sample = samples[id], isFresh(sample) {
            fact("voted for", sample.vote == 0 ? "no candidate in this term" : name(of: sample.vote))
            if let left = sample.timerLeftMicroseconds, let length = sample.timerLengthMicroseconds {
                fact("election timer", "\(Format.milliseconds(Int(left))) of \(Format.milliseconds(Int(length))) ms left")
            }
            fact("durable index", Format.count(sample.durable))
            fact("waiting", "\(Format.plural(Int64(sample.pendingRequests), "request")), \(sample.diskQueue) for the disk, \(sample.unapplied) to apply")
            if let peer = leaderSample?.peers.first(where: { $0.id == id }) {
                fact(
                    "from the leader",
                    "match \(Format.count(peer.match)), \(peer.phase.rawValue), \(peer.inFlightMessages) in flight"
                        + (peer.roundTripMicroseconds.map { ", \(Format.milliseconds($0)) ms" } ?? ""))
            }
        }
        for fault in faults(on: id).suffix(3) { fact("fault #\(fault.id)", faultLine(fault.fault), .warn) }
        fact("up for", member.isUp ? member.startedAt.map { Format.age(now.since($0)) } : nil)
        rows += awayFacts(member)
        if let refusal = member.refusal { rows.append(("no figures", [Span(refusal, .warn)])) }
        if let sampled = member.sampledAt { rows.append(("figures", [Span("\(Format.age(now.since(sampled))) old", .dim)])) }
        let labels = isSmall ? rows.map(\.0.cellWidth).max() ?? 18 : 18, width = overlayColumns(60) - labels - 5
        // Reasons take the rows that they need.
        let lines = rows.flatMap { label, spans -> [(String, [Span])] in spans.wrapped(width).enumerated().map { ($0.offset == 0 ? label : "", $0.element) } }
        let inside = overlayBox(
            &canvas, columns: 60, rows: lines.count + 5, title: "Node \(member.name)",
            right: .hints("↑↓ next · ? words · Esc"))
        let top = inside.row + (isSmall ? 0 : 1), room = max(1, inside.endRow - 1 - top)
        let first = max(0, min(scroll, lines.count - room))
        for (index, line) in lines.dropFirst(first).prefix(room).enumerated() {
            canvas.put([Span(line.0, .dim)], inside.column + 2, top + index, width: labels)
            canvas.put(line.1, inside.column + labels + 3, top + index, width: width)
        }
        if lines.count - first > room {
            let style = Style.ink(.dim).on(.overlay)
            canvas.moreMark("▼ space ", endingAt: inside.endColumn, top + room - 1, style, key: KeyPress(.pageDown))
        }
        var keys: [Span] = []
        var choosing = self
        _ = choosing.choose(id)
        for entry in OverviewScreen.entries where entry.changes && entry.verb != .workload {
            let obstacle = entry.obstacle(in: choosing), isOff = obstacle != nil
            if obstacle?.kind == .lasting { continue }
            let hint: Substring = entry.hint?.prefix { $0 != " " } ?? ""
            keys += [Span(key: entry.keys[0].label, isOff: isOff), Span(" \(hint)  ", isOff ? .faint : .dim)]
        }
        if inside.rows > 3 { canvas.put(keys, inside.column + 2, inside.endRow - 1, width: inside.columns - 4) }
    }
}
