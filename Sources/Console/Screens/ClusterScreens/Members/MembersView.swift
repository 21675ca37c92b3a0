import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension MembersScreen {
    func places(_ body: Rect) -> [(panel: Panel, rect: Rect)] {
        let layout = layout(body)
        return [(.bench, layout.bench), (.memberTable, layout.table), (.events, layout.events)]
    }

    /// The problems are sentences of several rows, and not the rows of a table.
    func listPart(of panel: Panel, _ inside: Rect) -> Rect { panel == .bench ? .empty : inside }

    func draw(_ canvas: inout Canvas, _ body: Rect) {
        let layout = layout(body)
        drawBench(&canvas, layout.bench)
        drawTable(&canvas, layout.table)
        drawDetails(&canvas, layout.detail)
        drawEvents(&canvas, layout.events, .events)
    }

    private var columns: [Column<MemberState>] {
        let members = cluster.members, isSmallScreen = SizeClass(bodyRect) == .small
        let nameWidth = min(16, max(4, members.map { shownName($0).cellWidth }.max() ?? 4))
        let newest = members.compactMap(cluster.programVersion).max { Release($0) < Release($1) }
        var columns: [Column<MemberState>] = [
            Column("NAME", nameWidth, rank: 0) { member in
                .text(shownName(member), member.isUp ? .text : .dim, standing(of: member) == .leader ? .bold : [])
            },
            Column("ROLE", 13, rank: 1, role), database(isSmallScreen ? 27 : 46),
            Column("UNUSED", 8, .right, rank: 5) { .text($0.isUp ? $0.holesBytes.map { Format.bytes(Int($0)) } : nil, .dim) },
            Column("BEHIND", 7, .right, rank: 4) { member in
                guard member.isUp, let lag = lag(of: member) else { return .text(nil) }
                return .text(lag < 100_000 ? Format.count(lag) : Format.short(Int(clamping: lag)), lag < Thresholds.highLagEntries ? .dim : .warn)
            },
            Column("CLOCK", 7, .right, rank: 6) { member in
                let text = member.isUp ? member.clock.map { Self.text(of: $0) } : nil
                return .text(text, text == "ok" ? .dim : .warn)
            },
            Column("VERSION", 7, .right, rank: 7) { [cluster] member in
                let version: String? = cluster.programVersion(of: member)
                return .text(version, version == newest ? .dim : .warn)
            },
        ]
        // Most members have nothing to report.
        if members.contains(where: { reports(of: $0)?.isEmpty == false }) {
            columns.insert(Column("REPORTS", 9, rank: 3) { member in .text(reports(of: member)?.joined(separator: ", ") ?? "", .bad) }, at: 2)
        }
        return columns
    }

    /// The size, as a stroke whose whole length is the quota.
    private func database(_ width: Int) -> Column<MemberState> {
        guard cluster.members.contains(where: { $0.quotaPercent != nil }) else {
            return Column("DATABASE", 9, .right, rank: 2) { .text($0.isUp ? $0.dbSizeBytes.map { Format.bytes(Int($0)) } : nil, .dim) }
        }
        var column = Column<MemberState>("DATABASE", width, rank: 2) { member in
            guard member.isUp, let size = member.limitedBytes else { return .text(nil) }
            return .drawing { canvas, cell in
                canvas.textRight(Format.bytes(Int(size)), endingAt: cell.column + 8, cell.row, .ink(.dim))
                guard let share = member.quotaPercent else { return }
                let slot: Slot = share >= 95 ? .bad : share >= 80 ? .warn : .ok, percent = "\(share) %"
                canvas.gauge(Int(min(100, share)), of: 100, cell.column + 10, cell.row, width: min(40, cell.columns - 17), .ink(slot))
                canvas.textRight(percent, endingAt: cell.column + min(57, cell.columns), cell.row, .ink(slot == .ok ? .dim : slot, slot == .ok ? [] : .bold))
            }
        }
        column.longTitle = "DATABASE, SHARE OF QUOTA"
        return column
    }

    private func drawTable(_ canvas: inout Canvas, _ rect: Rect) {
        let quorum = quorumFacts()
        drawList(
            &canvas, rect, .memberTable, title: [Span("Members", .title, .bold)],
            right: cluster.members.isEmpty ? [] : [Span("\(quorum.needed) of \(quorum.voters) needed", quorum.slot == .ok ? .dim : quorum.slot)],
            Table(cluster.members, columns, empty: [[Span(connectionText, .dim)]]))
    }

    private func role(_ member: MemberState) -> TableCell {
        let role = role(of: member), isLeader = standing(of: member) == .leader
        var spans = [Span(role.glyph, role.slot), Span(" "), Span(role.label, role.slot == .follower ? .text : role.slot, isLeader ? .bold : [])]
        if let found = verdict[member.id], !found.works, let age = found.age(at: now) {
            spans.append(Span(" " + age, role.slot))
        }
        return .spans(spans)
    }

    private func role(of member: MemberState) -> (glyph: String, label: String, slot: Slot) {
        if !member.hasStarted { return ("○", "to start", .warn) }
        let role = RoleLanes.text(condition(of: member))
        return condition(of: member) == .starting && !member.isUp && cluster.kind == .attached ? (role.glyph, "asked", role.slot) : role
    }

    /// The errors that the member reports, and its own alarms. nil: not reported.
    private func reports(of member: MemberState) -> [String]? {
        let alarms = cluster.alarms.filter { $0.id == member.id || $0.id == nil && $0.member == member.name }.map(\.kind)
        // Each member lists the alarms of all members among its errors.
        let errors = !member.isUp ? nil : member.errors?.filter { !$0.contains("alarm:") }.map { $0.hasPrefix("etcdserver: ") ? String($0.dropFirst(12)) : $0 }
        return errors == nil && alarms.isEmpty ? nil : alarms + (errors ?? [])
    }

    private static func text(of clock: ClockOffset) -> String {
        if abs(clock.milliseconds) <= clock.toleranceMilliseconds { return "ok" }
        return (clock.milliseconds > 0 ? "+" : "-") + Format.span(milliseconds: abs(clock.milliseconds))
    }

    private static let detailColumns = 48

    /// The selected member, or as many as have room beside each other.
    private func drawDetails(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty, let selected = selectedMember else { return }
        let members = cluster.members, isLarge = SizeClass(bodyRect) == .large
        let count = isLarge ? max(1, min(members.count, rect.columns / Self.detailColumns)) : 1, index = members.firstIndex { $0.id == selected.id } ?? 0
        let first = max(0, min(index - count / 2, members.count - count))
        var rest = rect
        for (place, member) in members[first..<first + count].enumerated() {
            drawDetail(&canvas, rest.takeLeft(rest.columns / (count - place)), member, isSelected: member.id == selected.id)
        }
    }

    private func drawDetail(_ canvas: inout Canvas, _ rect: Rect, _ member: MemberState, isSelected: Bool) {
        let inside = canvas.panel(rect, title: [Span(shownName(member), isSelected ? .title : .text, isSelected ? .bold : [])], right: [Span(Format.hex(member.id), .dim)])
        guard !inside.isEmpty else { return }
        var row = inside.row
        if isSelected, let snapshot = state.snapshot {
            let share = snapshot.totalBytes > 0 ? snapshot.doneBytes * 100 / snapshot.totalBytes : 0
            drawBar(
                &canvas, inside, row, "snapshot", Int(share),
                "\(Format.bytes(Int(snapshot.doneBytes))) of \(snapshot.totalBytes > 0 ? Format.bytes(Int(snapshot.totalBytes)) : "?") of \(snapshot.member) · b stops",
                key: "b")
            row += 1
        }
        if member.role == .learner, member.hasStarted, let share = cluster.caughtUpPercent(member),
            row < inside.endRow
        {
            let left = state.learners[member.id]?.millisecondsLeft.map { " · \(Format.age(milliseconds: $0)) left" } ?? ""
            let ready = share >= CatchUp.readyPercent ? " · P promotes it" : " · promote at \(CatchUp.readyPercent)%"
            drawBar(&canvas, inside, row, "caught up", share, "\(Format.count(member.applied ?? 0))\(left)\(ready)", key: "P")
            row += 1
        }
        let facts = facts(of: member, width: inside.columns - 11)
        // Long facts continue in the rows that are left over.
        var spare = inside.endRow - row - facts.count
        for (label, spans) in facts where row < inside.endRow {
            canvas.text(label, inside.column, row, width: 10, .ink(.dim))
            var lines = spans.wrapped(inside.columns - 11)
            if lines.count - 1 > spare { lines = [spans] }
            spare -= lines.count - 1
            for line in lines {
                canvas.spans(line, inside.column + 11, row, width: inside.columns - 11)
                row += 1
            }
        }
    }

    /// - Parameter key: the label of the key that the text offers.
    private func drawBar(
        _ canvas: inout Canvas, _ inside: Rect, _ row: Int, _ label: String, _ percent: Int, _ text: String, key: String
    ) {
        canvas.text(label, inside.column, row, width: 10, .ink(.dim))
        let width = min(24, max(6, inside.columns / 5))
        canvas.gauge(percent, of: 100, inside.column + 11, row, width: width, .ink(.accent))
        let spans = [Span("\(percent)%  ", .text, .bold)] + .text(text, .dim, keys: [key])
        canvas.spans(spans, inside.column + width + 12, row, width: inside.columns - width - 12)
    }

    private func facts(of member: MemberState, width: Int) -> [(String, [Span])] {
        guard member.hasStarted else {
            let lines = Format.wrapped(ClusterLines(cluster: cluster).start(newMember(member)), width)
            let place: String = cluster.kind == .playground ? "On its machine" : "Flags it needs"
            let texts = ["has not joined. \(place); ↵ shows more, y copies:", "has not joined. ↵ shows more:"]
            let head: [Span] = .text(texts[0].cellWidth <= width ? texts[0] : texts[1], .warn, keys: ["↵", "y"])
            return [("", head)] + lines.map { ("", [Span($0, .text)]) }
        }
        var rows: [(String, [Span])] = []
        rows += awayFacts(member)
        func fact(_ label: String, _ text: String?, _ slot: Slot = .text) { rows.append((label, [Span(text ?? "not known", text == nil ? .faint : slot)])) }
        func addresses() {
            fact("peers", member.peerURLs?.joined(separator: ", "), .dim)
            fact("clients", member.clientURLs?.joined(separator: ", "), .dim)
        }
        let reports = reports(of: member), isReporting = reports?.isEmpty == false
        if isReporting { fact("reports", reports?.joined(separator: ", "), .bad) }
        let quota = member.quotaBytes.map { " of \(Format.bytes(Int($0)))" } ?? ", quota not known"
        let part: String = member.isQuotaOnUsedBytes == true ? "more" : "of it"
        let unused: String = member.holesBytes.map { "; \(Format.bytes(Int($0))) \(part) unused" } ?? ""
        fact("database", member.limitedBytes.map { "\(Format.bytes(Int($0)))\(quota)\(unused)" })
        guard member.isUp else {
            // These figures are old.
            fact("log", member.applied.map { "\(Format.count($0)) applied when it last answered" })
            addresses()
            return rows
        }
        let behind = lag(of: member).map { $0 == 0 ? ", not behind" : ", \(Format.count($0)) behind" } ?? ""
        fact("log", member.applied.map { "\(Format.count($0)) applied\(behind)\(member.term.map { ", term \($0)" } ?? "")" })
        fact(
            "clock",
            member.clock.map { clock in
                let tolerance = Format.span(milliseconds: clock.toleranceMilliseconds)
                if abs(clock.milliseconds) <= clock.toleranceMilliseconds { return "within \(tolerance) of this machine's" }
                return "\(Format.span(milliseconds: abs(clock.milliseconds))) \(clock.milliseconds > 0 ? "ahead of" : "behind") this machine's, ± \(tolerance)"
            })
        if let disk = diskText(member) { fact("disk", disk) }
        if let started = member.startedAt {
            let version: String = cluster.programVersion(of: member).map { ", version \($0)" } ?? ""
            fact("started", "\(Format.age(now.since(started))) ago\(version)")
        }
        if !isReporting { fact("reports", reports == nil ? nil : "nothing wrong", .dim) }
        addresses()
        return rows
    }

    /// The slowest writes of the last minutes.
    private func diskText(_ member: MemberState) -> String? {
        var parts: [String] = []
        if let fsync = member.fsyncMicroseconds { parts.append("log fsync \(member.isFsyncBound == true ? "≤" : "")\(Format.milliseconds(fsync)) ms") }
        if let commit = latencySum(.backendCommit, of: member.id, seconds: 300), let p99 = commit.quantile(0.99) {
            parts.append("backend commit \(commit.isRough ? "≤" : "")\(Format.milliseconds(p99)) ms")
        }
        return parts.isEmpty ? nil : parts.joined(separator: ", ") + ", p99"
    }
}
