import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

extension KeysScreen {
    func drawValue(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let pane = state.value
        guard let key = pane.key else { return drawDirectory(&canvas, rect) }
        var facts: [Span] = []
        if let bytes = pane.shownBytes { facts = [Span(pane.mode.rawValue, .dim), Span((pane.document.endsWithCRLF ? " · CRLF" : "") + " · \(Format.bytes(bytes.count))", .dim)] }
        if let comparison = state.comparison, comparison.point != .now { facts.insert(Span("in \(Format.fitted(comparison.fromText, 20)) · ", .text), at: 0) }
        let isFocused = panel == .value, room = max(10, rect.content.columns - facts.cellWidth - 6)
        let keys = isFocused && pane.current != nil ? [Span("m", .key, .bold), Span(" mode", .faint)] : []
        let inside = canvas.panel(rect, isFocused: isFocused, title: [Span(Format.fittedTail(Format.text(key), room), .title, .bold)], right: facts, keys: keys)
        guard inside.rows > 1 else { return }
        switch pane.content {
        case .failed(let reason): return drawLines(failureLines(reason), &canvas, inside)
        case .missing: return drawPlaceholder(&canvas, inside, "This key was deleted.", .warn)
        case .nothing, .loading, .loaded: break
        }
        guard let current = pane.current else {
            if case .loading(_, let since) = pane.content, now - since >= 150 { drawPlaceholder(&canvas, inside, "loading…") }
            return
        }
        let area = listPart(of: .value, inside)
        if let version = pane.version {
            let revision = Format.count(version.revision)
            let texts = [
                "version \(version.version), of revision \(revision): not the value now", "version \(version.version), rev \(revision): not the value now",
                "rev \(revision): not the value now",
            ]
            let back = [Span("  "), Span("Esc", .key, .bold), Span(" back", .dim)], text = texts.first { $0.cellWidth + back.cellWidth <= inside.columns } ?? texts[2]
            canvas.spans([Span(text, .title)] + back, inside.column, inside.row, width: inside.columns)
        } else {
            canvas.spans(metadata(current, width: inside.columns), inside.column, inside.row, width: inside.columns)
        }
        drawDocument(&canvas, pane.document, changed: pane.newLines, area)
        let first = pane.page.first(of: area.rows), end = pane.document.rows.count - first
        if pane.document.isCut, (0..<area.rows).contains(end) {
            let head = pane.mode == .yaml ? Format.plural(Int64(pane.document.rows.last?.line ?? 0), "line") : Format.bytes(ValuePane.previewLimit)
            canvas.text("… first \(head) of \(Format.bytes(pane.shownBytes?.count ?? 0)); v opens all of it", area.column, area.row + end, width: area.columns, .ink(.warn))
        }
        canvas.scrollMark(rect, offset: first, visible: area.rows, total: pane.document.rows.count, focused: isFocused)
    }

    func drawFormer(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty, let former = state.value.former, let document = state.value.formerDocument else { return }
        let inside = canvas.panel(rect, title: [Span("Before", .title, .bold)], right: [Span("\(Format.bytes(former.value.count))", .dim)])
        guard inside.rows > 2 else { return }
        let age = former.at.map { ", \(Format.age(milliseconds: now - $0)) ago" } ?? ""
        canvas.text("version \(former.version), of revision \(Format.count(former.revision))\(age)", inside.column, inside.row, width: inside.columns, .ink(.dim))
        drawDocument(&canvas, document, changed: state.value.oldLines, listPart(of: .value, inside))
    }

    /// - Parameter changed: the numbers of the lines that have a mark in the margin.
    private func drawDocument(_ canvas: inout Canvas, _ document: ValueDocument, changed: Set<Int>, _ area: Rect) {
        let first = state.value.page.first(of: area.rows)
        var number = document.rows.prefix(first).last { $0.line != nil }?.line
        for (line, row) in document.rows.dropFirst(first).prefix(area.rows).enumerated() {
            let y = area.row + line
            if row.line == nil, number != nil { canvas.text("…", area.column - 1, y, .ink(.faint)) }
            number = row.line ?? number
            if let number, changed.contains(number) { canvas.text("▎", area.column - Rect.marginColumns, y, .ink(.warn)) }
            canvas.spans(row.spans, area.column, y, width: area.columns)
        }
    }

    /// The longest text that fits. The lease has a colour if it ends soon.
    private func metadata(_ value: KeyValue, width: Int) -> [Span] {
        let summary = value.summary, revision = Format.count(summary.modRevision)
        let age = state.history.versions.first { $0.revision == summary.modRevision }?.at.map { ", \(Format.age(milliseconds: now - $0)) ago" } ?? ""
        var lease = [Span("; no lease", .dim)], shortLease = lease
        if summary.lease != 0 {
            let id = Format.hex(summary.lease), known = leases.first { $0.id == summary.lease }
            if let known, let left = leaseLeft(known.id) {
                lease = [Span("; lease \(id) ends in ", .dim), Span("\(left)s", left < 10 ? .warn : .text), Span(" of \(known.grantedSeconds)s", .dim)]
                shortLease = [Span("; lease ends in ", .dim), Span("\(left)s", left < 10 ? .warn : .text)]
            } else {
                lease = [Span("; lease \(id)", .dim)] + (known == nil ? [] : [Span(" has ended", .bad)])
                shortLease = known == nil ? [Span("; has a lease", .dim)] : [Span("; its lease has ended", .bad)]
            }
        }
        let created = summary.version == 1 ? "created at revision \(revision)\(age)" : "version \(summary.version), changed at revision \(revision)\(age)"
        let long = summary.version == 1 ? created : "version \(summary.version), created at revision \(Format.count(summary.createRevision)), changed at revision \(revision)\(age)"
        let choices = [
            [Span(long, .dim)] + lease, [Span(created, .dim)] + lease, [Span(created, .dim)] + shortLease,
            [Span("version \(summary.version), rev \(revision)\(age)", .dim)] + shortLease,
        ]
        return choices.first { $0.cellWidth <= width } ?? [Span("version \(summary.version), rev \(revision)", .dim)] + shortLease
    }

    private func drawDirectory(_ canvas: inout Canvas, _ rect: Rect) {
        guard let row = state.selectedRow, case .directory(let isExpanded, let count) = row.kind else {
            canvas.panel(rect, isFocused: panel == .value, title: [Span("Value", .title, .bold)])
            return
        }
        let facts = [Span(count.map { Format.plural($0, "key") } ?? "not counted", .dim)]
        let title = Format.fittedTail(Format.text(row.path), max(10, rect.content.columns - facts.cellWidth - 6))
        let inside = canvas.panel(rect, isFocused: panel == .value, title: [Span(title, .title, .bold)], right: facts)
        let capital: Slot = mode == .readOnly ? .faint : .key
        var lines: [[Span]] = [
            [Span("↵", .key, .bold), Span(isExpanded ? "  closes this directory" : "  opens this directory", .text)],
            [Span("w", .key, .bold), Span("  watches all keys in it", .text)],
            [Span("A", capital, .bold), Span("  adds a key in it", .text)], [Span("D", capital, .bold), Span("  deletes all of it, after a count", .text)],
        ]
        if let at = row.changedAt { lines.insert(contentsOf: [[Span("last change \(Format.age(milliseconds: now - at)) ago", .dim)], []], at: 0) }
        drawLines(lines, &canvas, inside)
    }

    func drawHistory(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let history = state.history, isFocused = panel == .history
        let versions = history.failure == nil && state.value.key != nil ? history.versions : []
        let isWhole = history.isComplete && versions.last.map { $0.version <= 1 } ?? false
        let facts = versions.isEmpty ? [] : [Span((isWhole ? "" : "the newest ") + Format.plural(Int64(versions.count), "version"), .dim)]
        let keys =
            isFocused && !versions.isEmpty ? [Span("↵", .key, .bold), Span(" show  ", .faint), Span("R", mode == .readOnly ? .faint : .key, .bold), Span(" restore", .faint)] : []
        var empty: [Span] = []
        if let failure = history.failure { empty = [Span(failure, .bad)] } else if history.request != nil { empty = [Span("loading…", .faint)] }
        let revisions = versions.map { "rev " + Format.count($0.revision) }
        var columns: [Column<Int>] = [
            Column("", revisions.map(\.cellWidth).max() ?? 1, .right, rank: 0) { .text(revisions[$0], .dim) },
            Column("", 7, .right, rank: 1) { .text(versions[$0].at.map { Format.age(milliseconds: now - $0) }, .dim) },
            Column("", 1, rank: 1) { _ in .empty },
            Column("", 12, rank: 0, isFlexible: true) { index in .fitted { change(history, index, width: $0) } },
        ]
        if rect.columns >= 100 {
            columns.insert(Column("", 6, .right, rank: 3) { .text(versions[$0].version == 0 ? "—" : "v\(versions[$0].version)", .dim) }, at: 1)
            columns.insert(Column("", 7, .right, rank: 2) { .text(versions[$0].version == 0 ? "—" : Format.bytes(versions[$0].value.count), .dim) }, at: 2)
        }
        // The row below the oldest version says where the others are.
        let hasOlder = !history.isComplete || (history.compactRevision != nil && !isWhole)
        var table = Table(0..<versions.count + (!versions.isEmpty && hasOlder ? 1 : 0), columns, empty: [empty])
        let older =
            history.compactRevision.map { $0 > 0 ? "older versions were compacted, up to revision \(Format.count($0))" : "older versions are not read" }
            ?? "older versions are not read: t reads more"
        table.remark = { $0 == versions.count ? (0, [Span(older, .faint)]) : nil }
        drawList(&canvas, rect, .history, title: [Span("History", .title, .bold)], right: facts, keys: keys, table)
    }

    private func change(_ history: HistoryPane, _ index: Int, width: Int) -> [Span] {
        let version = history.versions[index], older = index + 1 < history.versions.count ? history.versions[index + 1] : nil
        if version.version == 0 { return [Span("deleted", .text)] }
        if version.version == 1 { return [Span(older?.version == 0 ? "created again" : "created", .text)] }
        guard let older else { return [Span(ValueText.plain(version.value, limit: 200), .dim)] }
        if older.value == version.value { return [Span("same value written again", .dim)] }
        if let changes = history.changes[index] { return changes.spans(width: width) }
        let difference = version.value.count - older.value.count
        return [Span(difference == 0 ? "other bytes, of the same size" : "\(Format.bytes(abs(difference))) \(difference > 0 ? "longer" : "shorter")", .text)]
    }
}
