import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The rows of the busy families.
extension WatchScreen {
    func drawBusy(_ session: WatchSession, _ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let families = session.busy.panel.rows.compactMap { session.families[$0] }
        let room = rect.content.columns
        let longest = families.map { Format.text($0.name).cellWidth }.max() ?? 0
        var columns: [Column<KeyFamily>] = [
            Column("KEY", min(max(12, longest), room * (room < 100 ? 45 : 38) / 100), rank: 0) { family in
                .fitted { [Span(Format.fitted(key: Format.text(family.name), $0), family.isMuted ? .faint : .text)] }
            },
            Column("KEYS", 5, .right, rank: 5) { family in
                let count = Format.short(family.keys.count) + (family.hasMoreKeys ? "+" : "")
                return .text(family.isOneKey ? "1" : count, .dim)
            },
            Column("/S", 6, .right, rank: 1) { .text(Format.rate($0.traffic.rates(at: now).events)) },
            Column("BYTES/S", 8, .right, rank: 4) { .text(Format.bytes(Int($0.traffic.rates(at: now).bytes)), .dim) },
            Column("SAME", 7, .right, rank: 3) { family in
                let percent = family.traffic.unchangedPercent(at: now)
                return percent >= 50 ? .text("! \(percent) %", .warn) : .text("\(percent) %", .dim)
            },
            Column("FIELDS", 15, rank: 2, isFlexible: true) { family in
                .fitted { fields(of: family, in: session, room: $0) }
            },
        ]
        if clients.hasLedger {
            let writers = Column<KeyFamily>("BY", room >= 150 ? 23 : 12, rank: 6) { family in
                .text(session.writers[family.id, default: []].sorted().joined(separator: ", "))
            }
            columns.insert(writers, at: 5)
        }
        if room >= 100 {
            columns.insert(Column("LAST 60 s", room >= 150 ? 30 : 12, rank: 7) { sparkline($0.traffic) }, at: 3)
        }
        let hidden = families.count - (rect.content.rows - 1)
        let order = "by " + session.busy.order.rawValue + (session.busy.isReversed ? ", reversed" : "")
        let facts = [Span(order, .dim)] + (hidden > 0 ? [Span(" · \(hidden) more", .dim)] : [])
        drawList(
            &canvas, rect, .busy, title: [Span("Busiest", .title, .bold)], right: facts,
            keys: panel == .stream ? [Span("Tab", .key, .bold)] : [],
            Table(families, columns, empty: [[Span("no event in the last minute", .faint)]]))
    }

    private func fields(of family: KeyFamily, in session: WatchSession, room: Int) -> [Span] {
        if family.isMuted { return [Span("muted", .faint)] }
        let kinds = family.commonKinds(at: now)
        let others = kinds.filter { $0 != .changed && $0 != .unchanged }.map(\.word)
        let paths = family.commonFields(at: now).filter { !$0.contains("managedFields") }.map {
            ValueText.plain($0.utf8)
        }
        if paths.isEmpty, others.isEmpty, let sample = session.sample(of: family.id),
            let spans = state.texts.spans(of: sample.change, width: room, now: now, showsSecrets: console.showsSecrets)
        {
            return spans
        }
        let whole = (paths + others).joined(separator: ", ")
        let names = whole.cellWidth <= room ? paths : paths.map(ChangeText.lastName)
        let rest = others.joined(separator: ", ")
        return [
            Span(names.joined(separator: ", "), .jsonKey),
            Span((names.isEmpty || rest.isEmpty ? "" : ", ") + rest, .dim),
        ]
    }
}
