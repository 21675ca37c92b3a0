import Base
import QuarterdeckModel
import QuarterdeckMonitoring
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// Draws the selected key's value, the version before it, and its history.
struct ValueView {
    let screen: KeysScreen
    let cells: KeyCells

    func drawValue(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let pane = screen.state.value
        guard let key = pane.key else {
            canvas.panel(rect, isFocused: screen.panel == .value, title: [Span("Value", .title, .bold)])
            return
        }
        var facts: [Span] = []
        if let bytes = pane.shownBytes { facts = [Span(pane.mode.rawValue, .dim), Span((pane.document.endsWithCRLF ? " · CRLF" : "") + " · \(Format.bytes(bytes.count))", .dim)] }
        if pane.isCompressed, !facts.isEmpty { facts.insert(Span("gzip · ", .dim), at: 0) }
        if let comparison = screen.state.comparison, comparison.point != .now, comparison.tree.flatBelow == nil {
            facts.insert(Span("in \(Format.fitted(comparison.fromText, 20)) · ", .text), at: 0)
        }
        // The name tells the two sides apart, so it gets the room.
        if screen.state.comparison?.from.isDirectory == true, rect.columns < 60 { facts = [] }
        let isFocused = screen.panel == .value, room = max(10, rect.content.columns - facts.cellWidth - 6)
        var keys = screen.console.secretKeys(if: pane.hasSecret)
        if isFocused, pane.current != nil {
            keys = [Span("m", .key, .bold), Span(keys.isEmpty ? " mode" : " mode  ", .faint)] + keys
        }
        let name = screen.state.point.name(of: key)
        var inside = canvas.panel(
            rect, isFocused: isFocused, title: [Span(Format.fittedTail(Format.text(name), room), .title, .bold)],
            right: facts, keys: keys)
        if pane.page.showsFilter { drawValueSearch(&canvas, inside.takeBottom(1)) }
        guard inside.rows > 1 else { return }
        switch pane.content {
        case .failed(let reason): return screen.drawLines(screen.failureLines(reason), &canvas, inside)
        case .missing: return screen.drawPlaceholder(&canvas, inside, "This key was deleted.", .warn)
        case .nothing, .loading, .loaded: break
        }
        guard let current = pane.current else {
            if case .loading(_, let since) = pane.content, screen.now.since(since) >= .milliseconds(150) { screen.drawPlaceholder(&canvas, inside, "loading…") }
            return
        }
        let area = screen.listPart(of: .value, inside)
        if pane.document.isCut, pane.version == nil {
            let head =
                pane.object != nil && pane.mode == .yaml
                ? Format.plural(Int64(pane.document.lineCount), "line") : Format.bytes(ValuePane.previewLimit)
            let line: [Span] = .text("only the first \(head); v opens all of it", .warn, keys: ["v"])
            canvas.spans(line, inside.column, inside.row, width: inside.columns)
        } else if let version = pane.version {
            let revision = Format.count(version.revision)
            let texts = [
                "version \(version.version), of revision \(revision): an old value",
                "version \(version.version), rev \(revision): an old value",
                "rev \(revision): an old value",
            ]
            let back = [Span("  "), Span("Esc", .key, .bold), Span(" back", .dim)], text = texts.first { $0.cellWidth + back.cellWidth <= inside.columns } ?? texts[2]
            canvas.spans([Span(text, .title)] + back, inside.column, inside.row, width: inside.columns)
        } else {
            canvas.spans(metadata(current, width: inside.columns), inside.column, inside.row, width: inside.columns)
        }
        if !pane.page.showsFilter, area.row > inside.row + 1, pane.matchLine != nil {
            // The list's search has found this value.
            let text = "match " + matchText(width: inside.columns - 6)
            canvas.text(text, inside.column, inside.row + 1, width: inside.columns, .ink(.dim))
        }
        screen.addRowButtons(&canvas, area, .value)
        drawDocument(&canvas, pane.document, changed: pane.newLines, area)
        let first = pane.page.first(of: area.rows)
        if isFocused, !area.isEmpty {
            canvas.select(row: area.row + pane.page.selection - first, in: area, focused: true)
        }
        canvas.scrollMark(rect, offset: first, visible: area.rows, total: pane.document.rows.count, focused: isFocused)
    }

    private func drawValueSearch(_ canvas: inout Canvas, _ row: Rect) {
        let pane = screen.state.value, count = pane.document.matches.count
        let text = count == 0 ? "no match" : matchText(width: row.columns - min(10, pane.page.filter.text.cellWidth) - 4)
        var row = row
        let place = row.takeRight(pane.page.isFiltered ? text.cellWidth + 1 : 0)
        screen.drawFilter(&canvas, pane.page, row, count > 1 ? [Span("n", .key, .bold), Span(" next", .dim)] : [])
        if !place.isEmpty {
            canvas.textRight(text, endingAt: place.endColumn, place.row, .ink(count == 0 ? .warn : .dim))
        }
    }

    /// The number of the present match, with its line if that fits.
    private func matchText(width: Int) -> String {
        let pane = screen.state.value
        let number = "\(Format.count(pane.match + 1)) of \(Format.count(pane.document.matches.count))"
        guard let line = pane.matchLine else { return number }
        let text = "\(number), line \(line)"
        return text.cellWidth <= width ? text : number
    }

    func drawFormer(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty, let former = screen.state.value.former, let document = screen.state.value.formerDocument else { return }
        let inside = canvas.panel(rect, title: [Span("Before", .title, .bold)], right: [Span("\(Format.bytes(former.value.count))", .dim)])
        guard inside.rows > 2 else { return }
        let age = former.at.map { ", \(Format.age(screen.now.since($0))) ago" } ?? ""
        canvas.text("version \(former.version), of revision \(Format.count(former.revision))\(age)", inside.column, inside.row, width: inside.columns, .ink(.dim))
        drawDocument(&canvas, document, changed: screen.state.value.oldLines, screen.listPart(of: .value, inside))
    }

    /// - Parameter changed: the numbers of the lines that have a mark in the margin.
    private func drawDocument(_ canvas: inout Canvas, _ document: ValueDocument, changed: Set<Int>, _ area: Rect) {
        let first = screen.state.value.page.first(of: area.rows)
        for (line, row) in document.rows.dropFirst(first).prefix(area.rows).enumerated() {
            let y = area.row + line
            let number = document.line(ofRow: first + line)
            if row.line == nil, number != nil, first + line > 0 { canvas.text("…", area.column - 1, y, .ink(.faint)) }
            if let number, changed.contains(number) { canvas.text("▎", area.column - Rect.marginColumns, y, .ink(.warn)) }
            canvas.spans(row.spans, area.column, y, width: area.columns)
        }
    }

    /// The longest text that fits. The lease has a colour if it ends soon.
    private func metadata(_ value: KeyValue, width: Int) -> [Span] {
        let summary = value.summary, revision = Format.count(summary.modRevision)
        let age = screen.state.history.versions.first { $0.revision == summary.modRevision }?.at.map { ", \(Format.age(screen.now.since($0))) ago" } ?? ""
        var lease = [Span("; no lease", .dim)], shortLease = lease
        if summary.lease != 0 {
            let id = Format.hex(summary.lease), known = screen.leases.first { $0.id == summary.lease }
            if let known, let left = cells.leaseLeft(known.id) {
                lease = [
                    Span("; lease \(id) ends in ", .dim), Span(Format.span(seconds: left), left < 10 ? .warn : .text),
                    Span(" of \(Format.span(seconds: known.grantedSeconds))", .dim),
                ]
                shortLease = [
                    Span("; lease ends in ", .dim), Span(Format.span(seconds: left), left < 10 ? .warn : .text),
                ]
            } else {
                // A sample that has run out does not show an end: the lease may have been renewed since.
                let hasEnded = known.map { $0.leftSeconds < 0 } ?? false
                lease = [Span("; lease \(id)", .dim)] + (hasEnded ? [Span(" has ended", .bad)] : [])
                shortLease = hasEnded ? [Span("; its lease has ended", .bad)] : [Span("; has a lease", .dim)]
            }
        }
        let created = summary.version == 1 ? "created at revision \(revision)\(age)" : "version \(summary.version), changed at revision \(revision)\(age)"
        let long = summary.version == 1 ? created : "version \(summary.version), created at revision \(Format.count(summary.createRevision)), changed at revision \(revision)\(age)"
        let choices = [
            [Span(long, .dim)] + lease, [Span(created, .dim)] + lease, [Span(created, .dim)] + shortLease,
            [Span("version \(summary.version), rev \(revision)\(age)", .dim)] + shortLease,
            [Span("version \(summary.version), rev \(revision)", .dim)] + shortLease,
        ]
        return choices.first { $0.cellWidth <= width } ?? [Span("rev \(revision)", .dim)] + shortLease
    }

    func drawHistory(_ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let history = screen.state.history, isFocused = screen.panel == .history
        let versions = history.failure == nil && screen.state.value.key != nil ? history.versions : []
        let isWhole = versions.last.map { $0.version == 1 || $0.version == 0 && history.isComplete } ?? false
        let facts = versions.isEmpty ? [] : [Span((isWhole ? "" : "the newest ") + Format.plural(Int64(versions.count), "version"), .dim)]
        var keys =
            isFocused && !versions.isEmpty
            ? [Span("↵", .key, .bold), Span(" show  ", .faint), Span(key: "R", isOff: screen.mode == .readOnly), Span(" restore", .faint)] : []
        if history.hasSecret { keys += (keys.isEmpty ? [] : [Span("  ")]) + screen.console.secretKeys(if: true) }
        var empty: [Span] = []
        if let failure = history.failure { empty = [Span(failure, .bad)] } else if history.request != nil { empty = [Span("loading…", .faint)] }
        if empty.isEmpty, history.compactRevision != nil { empty = [Span("its versions were compacted", .faint)] }
        if history.isDeferred { empty = .text("the link is slow for this value: t reads its versions", .faint, keys: ["t"]) }
        let revisions = versions.map { "rev " + Format.count($0.revision) }
        var columns: [Column<Int>] = [
            Column("", revisions.map(\.cellWidth).max() ?? 1, .right, rank: 0) { .text(revisions[$0], .dim) },
            Column("", 7, .right, rank: 1) { row in
                let time = screen.timeOfWrite(versions[row].revision) ?? versions[row].at
                return .text(time.map { Format.age(screen.now.since($0)) }, .dim)
            },
            Column("", 1, rank: 1) { _ in .empty },
            Column("", 12, rank: 0, isFlexible: true) { index in .fitted { change(history, index, width: $0) } },
        ]
        let authors = versions.compactMap { screen.clients.authors[$0.revision] }
        let widths = authors.map { screen.clients.name(of: $0).cellWidth + ($0.user.isEmpty ? 0 : $0.user.cellWidth + 4) }
        if let longest = widths.max() {
            let width = min(longest + 1, rect.columns / 4)
            columns.insert(Column("", width, rank: 1) { screen.authorCell(versions[$0].revision) }, at: 3)
        }
        if rect.columns >= 100 {
            columns.insert(Column("", 6, .right, rank: 3) { .text(versions[$0].version == 0 ? "—" : "v\(versions[$0].version)", .dim) }, at: 1)
            columns.insert(Column("", 7, .right, rank: 2) { .text(versions[$0].version == 0 ? "—" : Format.bytes(versions[$0].value.count), .dim) }, at: 2)
        }
        // The row below the oldest version says where the others are.
        let hasOlder = history.isComplete ? history.compactRevision != nil && !isWhole : isFocused || !isWhole
        var table = Table(0..<versions.count + (!versions.isEmpty && hasOlder ? 1 : 0), columns, empty: [empty])
        let more = isFocused ? "reading older versions…" : "older versions are not read: t reads more"
        let older =
            history.compactRevision.map { $0 > 0 ? "older versions were compacted at revision \(Format.count($0))" : "older versions are not read" }
            ?? (history.isFull ? "the list is full: b shows an earlier revision" : more)
        table.remark = { $0 == versions.count ? (0, .text(older, .faint, keys: ["b", "t"])) : nil }
        screen.drawList(&canvas, rect, .history, title: [Span("History", .title, .bold)], right: facts, keys: keys, table)
    }

    private func change(_ history: HistoryPane, _ index: Int, width: Int) -> [Span] {
        let version = history.versions[index], older = index + 1 < history.versions.count ? history.versions[index + 1] : nil
        let remark = version.version != 1 ? "" : older?.version == 0 ? "created again  " : "created  "
        return [Span(remark, .dim)]
            + history.changes[index].spans(width: width - remark.cellWidth, now: screen.now, showsSecrets: screen.console.showsSecrets)
    }
}
