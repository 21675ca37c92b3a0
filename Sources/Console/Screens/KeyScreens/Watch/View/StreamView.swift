import Base
import QuarterdeckLedger
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckValues
import QuarterdeckWidgets

/// The list of a watch's changes.
extension WatchScreen {
    func streamTitle(of session: WatchSession) -> [Span] {
        let selection = session.selection
        let family: Key? = selection.family.flatMap { session.families[$0]?.name }
        let name: String = selection.part?.name ?? family.map { Format.text($0) } ?? session.target.title
        return [
            Span(selection.filter.selects ? "Matches in " : "Changes to ", .title, .bold),
            Span(Format.fittedTail(name, max(10, size.columns / 3)), .text),
        ]
    }

    func drawStream(_ session: WatchSession, _ canvas: inout Canvas, _ rect: Rect) {
        guard !rect.isEmpty else { return }
        let (list, selection) = (session.list, session.selection)
        var facts: [String] = []
        if session.alarm != .off {
            facts.append(session.alarm == .bell ? "rings at a new row" : "freezes at a new row")
        }
        if !session.unjudged.isEmpty || !session.awaitingWriter.isEmpty { facts.append("filtering…") }
        facts.append(Format.plural(Int64(list.lines.count), "row"))
        // A hint is one span with its key, since a narrow panel leaves facts out whole.
        var buttons: [String: Button] = [:]
        func offer(_ key: KeyPress, _ meaning: String) {
            facts.append("\(key.label) \(meaning)")
            buttons["\(key.label) \(meaning)"] = .key(key)
        }
        if selection.family != nil || selection.part != nil { offer(KeyPress(.escape), "shows all keys") }
        if session.ownTotal > 0, !selection.showsOwn {
            offer("i", "shows \(Format.plural(Int64(session.ownTotal), "own write"))")
        }
        var keys = list.isHeld ? [Span("‖ frozen", .accent, .bold)] : []
        if state.texts.hasSecret, !list.cursor.isFiltering {
            keys += (keys.isEmpty ? [] : [Span("  ")]) + console.secretKeys(if: true)
        }
        let rows = (0..<list.count).lazy.map { list[$0] }
        drawList(
            &canvas, rect, .stream, title: streamTitle(of: session),
            right: facts.enumerated().map { Span(($0 > 0 ? " · " : "") + $1, .dim).with(buttons[$1]) },
            keys: keys,
            streamTable(rows, inSight: list.rowsInSight, of: session, rect.content.columns))
    }

    func streamTable<Rows>(_ rows: Rows, inSight: [StreamList.Row], of session: WatchSession, _ room: Int) -> Table<
        Rows
    >
    where Rows.Element == StreamList.Row {
        let shown = Dictionary(
            uniqueKeysWithValues: inSight.compactMap { row in ShownRow(row, session).map { (row, $0) } })
        func cell(
            _ make: @escaping (ShownRow) -> TableCell, fold: @escaping (Fold) -> TableCell = { _ in .empty }
        ) -> (StreamList.Row) -> TableCell {
            { shown[$0].map(make) ?? session.fold(in: $0).map(fold) ?? .empty }
        }
        // The change gets the room that the keys do not need. Steps keep the columns from moving with each row.
        let names: [String] = shown.values.map(\.name) + inSight.compactMap(session.fold).map(session.name)
        let longest = names.map(\.cellWidth).max() ?? 0
        let keyWidth = min((longest + 9) / 8 * 8, max(14, room * (room < 100 ? 36 : 40) / 100))
        let (hasFractions, zone) = (room >= 110, timeZone)
        func time(_ moment: Moment) -> String {
            hasFractions ? Format.stamp(moment, zone: zone) : Format.clock(moment, zone: zone)
        }
        func bound(_ moment: Moment) -> String { "by " + Format.clock(moment, zone: zone) }
        let hasBounds = shown.values.contains(where: \.isLate)
        let times = cell { row in
            .text(row.isPart ? "" : row.isLate ? row.line.writtenBy.map(bound) : row.time.map(time), .faint)
        } fold: { fold in
            fold.events.isLate ? .empty : .text(time(fold.events.times.lowerBound), .faint)
        }
        // A new burst is news. Other folds are as quiet as the traffic that they count.
        func slot(_ fold: Fold) -> Slot { fold.newBurst == nil ? .dim : .text }
        let keys = cell { row in
            .fitted { key(row.name, isPart: row.isPart, in: session, room: $0) }
        } fold: { fold in
            .fitted { [Span(Format.fitted(key: session.name(of: fold), $0), slot(fold))] }
        }
        let changes = cell { row in
            .fitted { change(of: row, in: session, room: $0) }
        } fold: { fold in
            let fields: [String] = session.onlyBurst(of: fold)?.fields.map { ValueText.plain($0.utf8) } ?? []
            let names: [Span] = fields.isEmpty ? [] : [Span("  " + fields.joined(separator: ", "), .jsonKey)]
            return .fitted { [Span(Self.longest(of: session.texts(of: fold), in: $0), slot(fold))] + names }
        }
        var columns: [Column<StreamList.Row>] = [
            Column("TIME", hasFractions ? 12 : hasBounds ? 11 : 8, rank: 3, times),
            Column("", 1, rank: 0, cell({ .spans([mark(of: $0)]) }, fold: { _ in .spans([Span("›", .accent)]) })),
            Column("KEY", keyWidth, rank: 1, keys),
            Column("CHANGE", 16, rank: 2, isFlexible: true, changes),
        ]
        // A narrow panel keeps its room for the change.
        if room < 60 { columns.removeFirst() }
        if room >= 150 {
            columns.insert(
                Column("REV", 10, .right, rank: 5, cell { .text(Format.count($0.line.revision), .faint) }), at: 1)
        }
        if clients.hasLedger, room >= 60 {
            columns.append(
                Column("BY", room >= 150 ? 24 : room >= 100 ? 14 : 11, rank: 4, cell { writer(of: $0.line) }))
        }
        var table = Table(rows, columns, empty: emptyLines(session))
        table.remark = { row in
            guard let line = session.log[row.line], let note = line.note else { return nil }
            let text = note.isBad ? Span("▲ " + note.text, .warn) : Span("── \(note.text) ──", .dim)
            return (0, room < 60 ? [text] : [Span(time(line.at) + " ", .faint), text])
        }
        return table
    }

    private func emptyLines(_ session: WatchSession) -> [[Span]] {
        switch session.state {
        case .opening: return [[Span("opening…", .faint)]]
        case .stopped(_, let reason, _), .failed(let reason): return [[Span(reason, .faint)]]
        case .live, .resuming: break
        }
        if !session.list.lines.isEmpty { return [.text("Newer rows wait: space shows them.", .faint, keys: ["space"])] }
        if !session.selection.filter.terms.isEmpty { return [[Span("no event matches the filter", .faint)]] }
        if session.selection.firstLine > 0 { return [.text("Cleared: b restores the events.", .faint, keys: ["b"])] }
        return [[Span("no change yet", .faint)], shopOffer].compactMap(\.self)
    }

    private func mark(of row: ShownRow) -> Span {
        if row.count > 1 { return Span(row.isOpen ? "▾" : "›", .accent) }
        return row.changes[0].kind.mark
    }

    /// The part that all keys of the watch share is quiet.
    private func key(_ name: String, isPart: Bool, in session: WatchSession, room: Int) -> [Span] {
        let indent = isPart ? "  " : ""
        let (text, shared) = (Format.fitted(key: name, room - indent.count), Format.text(session.target.bytes))
        let word = session.selection.filter.match(in: text)
        if !word.isEmpty { return [Span(indent)] + Span.highlighted(text, word) }
        guard text.hasPrefix(shared), text != shared else { return [Span(indent + text, .text)] }
        return [Span(indent + shared, .dim), Span(String(text.dropFirst(shared.count)), .text)]
    }

    private func change(of row: ShownRow, in session: WatchSession, room: Int) -> [Span] {
        let usual = session.families[row.changes[0].family]?.commonFields(at: now) ?? []
        func spans(_ change: KeptChange, _ width: Int) -> [Span]? {
            state.texts.spans(of: change, width: width, usual: usual, now: now, showsSecrets: console.showsSecrets)
        }
        let endings = leaseEnds(of: row)
        let ending = endings.first ?? leaseChange(of: row)
        guard row.count > 1 else {
            // The old value gives way to the cause of the deletion.
            if let ending = endings.first, room < ending.cellWidth + Self.leastValueColumns {
                return [Span(Self.longest(of: endings, in: room), .warn)]
            }
            let part =
                row.line.eventCount > 1 && !row.isPart
                ? "in a transaction of \(Format.count(row.line.eventCount))" : nil
            let fitting = part.flatMap { $0.cellWidth + Self.leastValueColumns <= room ? $0 : nil }
            let remark = (ending ?? fitting).map { [Span("; " + $0, ending == nil ? .faint : .warn)] } ?? []
            let width = max(room / 3, room - remark.cellWidth)
            let waiting = {
                ChangeText(row.changes[0], compares: false).spans(width: width, now: now, showsSecrets: false)
            }
            return (spans(row.changes[0], width) ?? waiting()) + remark
        }
        let total = row.line.eventCount > row.count ? " of \(Format.count(row.line.eventCount))" : ""
        let keys = "\(Format.count(row.count))\(total) keys"
        // A few keys are named, without the start that the row already shows.
        let start = row.name.prefix { $0 != "*" }
        let names = row.changes.prefix(row.count <= 4 ? 4 : 0).flatMap { change in
            let name = Format.text(change.event.key)
            return [
                change.kind.mark, Span(" \(name.hasPrefix(start) ? name.dropFirst(start.count) : name[...])  ", .text),
            ]
        }
        if let brief = endings.last {
            let heads = [names, [Span(keys + " gone; ", .dim)], [Span(keys + ": ", .dim)]].filter { !$0.isEmpty }
            let lines = heads.flatMap { head in endings.map { head + [Span($0, .warn)] } }
            return lines.first { $0.cellWidth <= room } ?? [Span(brief, .warn)]
        }
        // A common change is named only if every key was compared.
        if row.changes.count == row.count, row.kinds.count == 1, row.kinds[0].kind == .changed {
            let tail = Span(" in \(keys)", .dim)
            let texts = row.changes.map { spans($0, 400) }
            if texts[0] != nil, texts.allSatisfy({ $0 == texts[0] }),
                let common = spans(row.changes[0], room - tail.text.cellWidth)
            {
                return common + [tail]
            }
        }
        let counts = row.kinds.map { (row.kinds.count > 1 ? "\(Format.count($0.count)) " : "") + $0.kind.word }
        let fields = Set(row.changes.flatMap { $0.event.changedFields }).sorted().map { ValueText.plain($0.utf8) }
        let changed = Span(fields.joined(separator: ", "), .jsonKey)
        if !names.isEmpty { return names + [Span(total.isEmpty ? "" : "(\(keys))  ", .faint), changed] }
        return [
            Span(keys + (row.kinds.count > 1 ? ": " : " ") + counts.joined(separator: ", "), .text),
            Span("  "), changed,
        ]
    }

    private func leaseChange(of row: ShownRow) -> String? {
        let event = row.changes[0].event
        guard row.count == 1, !event.isDelete, let old = event.change.previous?.lease,
            (old == 0) != (event.kv.lease == 0)
        else { return nil }
        return old == 0 ? "it has a lease now" : "it has no lease now"
    }

    /// etcd alone shows only that the lease of deleted keys is gone. The ledger shows why.
    /// - Returns: a long text and a short one. Empty for other changes.
    private func leaseEnds(of row: ShownRow) -> [String] {
        guard row.kinds.count == 1, row.kinds[0].kind == .expired else { return [] }
        let id = row.changes[0].event.change.previous?.lease
        let known = clients.programs.flatMap(\.report.leases).filter { $0.id == id }
        let seconds = Int64(known.map(\.ttlSeconds).max() ?? 0)
        let lease =
            (row.count > 1 ? "their lease" : "its lease") + (seconds > 0 ? " of \(Format.span(seconds: seconds))" : "")
        if known.contains(where: { $0.state == .revoked }) { return ["\(lease) was revoked", "lease revoked"] }
        let age = known.map(\.renewedAt).max().map { (row.line.at.microseconds - $0) / 1_000_000 }
        let verb = seconds > 0 && age ?? 0 >= seconds ? "expired" : "ended"
        return ["\(lease) \(verb)", "lease \(verb)"]
    }

    /// A remark is left out if the value beside it would have fewer columns.
    private static let leastValueColumns = 14

    private static func longest(of texts: [String], in room: Int) -> String {
        texts.first { $0.cellWidth <= room } ?? texts[texts.count - 1]
    }

    private func writer(of line: StreamLine) -> TableCell {
        guard case .known(let name, let user, _) = line.writer else { return .empty }
        let whole = [Span(name, .text), Span(user.isEmpty ? "" : " as " + user, .dim)]
        return .fitted { whole.cellWidth <= $0 ? whole : [Span(Format.fittedMiddle(name, $0), .text)] }
    }
}

/// A row of the stream with the facts that its cells share.
private struct ShownRow {
    let line: StreamLine
    /// The first of its changes. Not empty.
    let changes: [KeptChange]
    let count: Int
    let kinds: [(kind: ChangeKind, count: Int)]
    let name: String
    /// It is one key of the opened transaction.
    let isPart: Bool
    let isOpen: Bool

    /// nil for a note.
    init?(_ row: StreamList.Row, _ session: WatchSession) {
        guard let line = session.log[row.line] else { return nil }
        let indexes = row.change.map { [$0] } ?? session.listedChanges(of: line)
        guard !indexes.isEmpty else { return nil }
        var counts = [Int](repeating: 0, count: ChangeKind.allCases.count)
        for index in indexes { counts[line.changes[index].kind.rawValue] += 1 }
        self.line = line
        changes = indexes.prefix(RowTexts.sampleCount).map { line.changes[$0] }
        count = indexes.count
        kinds = zip(ChangeKind.allCases, counts).filter { $1 > 0 }
        name = Format.text(KeyOutline.name(of: indexes.lazy.map { line.changes[$0].event.key }))
        (isPart, isOpen) = (row.change != nil, session.list.opened?.line == row.line)
    }

    /// Only the latest possible time of its write is known.
    var isLate: Bool { line.writtenBy != nil && !line.isPast && line.writer.name == nil }

    /// nil: it is older than the watch, and no ledger has its time.
    var time: Moment? { if case .known(_, _, let at) = line.writer { at } else { line.isPast ? nil : line.at } }
}

extension ChangeKind {
    var mark: Span {
        switch self {
        case .created: Span("+", .add, .bold)
        case .changed, .newLease: Span("~", .change)
        case .unchanged: Span("=", .dim)
        case .deleted: Span("−", .delete, .bold)
        case .expired: Span("◷", .dim)
        }
    }

    var word: String {
        switch self {
        case .created: "created"
        case .changed: "changed"
        case .unchanged: "written unchanged"
        case .newLease: "given another lease"
        case .deleted: "deleted"
        case .expired: "expired"
        }
    }

    var briefWord: String {
        switch self {
        case .created, .changed, .deleted, .expired: word
        case .unchanged: "rewritten"
        case .newLease: "changed"
        }
    }

    /// Follows the name of a key.
    var phrase: String { self == .expired ? "went with its lease" : "was \(word)" }
}
