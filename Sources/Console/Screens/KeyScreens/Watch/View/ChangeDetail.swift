import Algorithms
import Base
import QuarterdeckModel
import QuarterdeckScreenKit
import QuarterdeckWidgets

/// The difference of the selected change, laid out in rows.
struct ChangeDetail: Sendable {
    private struct Source: Hashable {
        var watch: WatchID
        var line: Int
        var key: Key
        var count: Int
        var family: Int?
        var isComplete: Bool
    }

    /// The keys of a transaction that are compared, and of a family that are named.
    private static let keyLimit = 20
    /// The equal lines around a difference.
    private static let contextCount = 2

    var cursor = ListCursor(isPage: true)
    private(set) var rows: [[Span]] = []
    private(set) var title = "Change"
    private(set) var facts = ""
    private(set) var hasSecret = false
    private var source: Source?
    /// The most that the panel can show.
    private var room = Size(columns: 0, rows: 0)
    private var showsSecrets = false

    /// Whether it shows all of its change, with this setting.
    func isWhole(showsSecrets: Bool) -> Bool { source?.isComplete == true && showsSecrets == self.showsSecrets }

    /// - Parameter isChosen: the person has selected the change. Only then are large values compared.
    mutating func show(
        _ subject: WatchScreen.Subject?, of family: KeyFamily?, watch: WatchID, isChosen: Bool, room: Size,
        showsSecrets: Bool
    ) {
        guard let subject else { return self = ChangeDetail() }
        let changes = subject.changes.prefix(Self.keyLimit)
        let isSmall = changes.reduce(0) { $0 + $1.valueBytes } <= 2 * ChangeText.smallBytes
        let fresh = Source(
            watch: watch, line: subject.line.number, key: changes[0].event.key, count: subject.changes.count,
            family: family?.id, isComplete: isChosen || isSmall)
        guard fresh != source || room != self.room || showsSecrets != self.showsSecrets else { return }
        if fresh != source { cursor.select(0) }
        (source, self.room, self.showsSecrets, hasSecret, rows) = (fresh, room, showsSecrets, false, [])
        describe(subject)
        if let family, !family.isOneKey { addKeys(of: family) }
        var budgetBytes = 2 * ChangeText.limitBytes
        var shown = 0
        for change in changes where budgetBytes > 0 {
            if changes.count > 1 || family?.isOneKey == false {
                add([change.kind.mark, Span(" " + Format.text(change.event.key), .title, .bold)])
            }
            if fresh.isComplete { addDifference(change) } else { add([Span("d compares these large values", .dim)]) }
            budgetBytes -= change.valueBytes
            shown += 1
        }
        if case let rest = subject.changes.count - shown, rest > 0 {
            add([Span("… \(Format.plural(Int64(rest), "more key")): Enter on the row lists all", .faint)])
        }
        cursor.resize(to: rows.count)
    }

    mutating func show(_ fold: Fold, of session: WatchSession) {
        self = ChangeDetail()
        (title, facts) = (session.name(of: fold), session.texts(of: fold)[0])
        if session.selection.folds { rows = [[Span("↵", .key, .bold), Span(" lists these events.", .dim)]] }
        cursor.resize(to: rows.count)
    }

    private mutating func describe(_ subject: WatchScreen.Subject) {
        let (event, revision) = (subject.changes[0].event, Format.count(subject.line.revision))
        guard subject.changes.count == 1 else {
            (title, facts) = (
                "Transaction", "revision \(revision) · \(Format.plural(Int64(subject.line.eventCount), "key"))"
            )
            return
        }
        let before = event.change.previous.flatMap { $0.modRevision > 0 ? Format.count($0.modRevision) + " → " : nil }
        var parts = ["revision \(before ?? "")\(revision)"]
        if !event.isDelete {
            parts += ["version \(Format.count(event.kv.version))"]
            parts += [Format.bytes(subject.changes[0].droppedBytes ?? event.kv.value.count)]
        }
        if case let lease = event.isDelete ? event.change.previous?.lease ?? 0 : event.kv.lease, lease != 0 {
            parts += ["lease \(Format.hex(lease))"]
        }
        (title, facts) = (Format.text(event.key), parts.joined(separator: " · "))
    }

    private mutating func addKeys(of family: KeyFamily) {
        let keys = family.busiestKeys(5).filter { $0.streak.count > 1 }
        for (key, streak) in keys {
            add([Span(Format.count(streak.count).leftPadded(7) + " writes  ", .dim), Span(Format.text(key), .text)])
        }
        if !keys.isEmpty { add([]) }
    }

    private mutating func add(_ line: [Span], mark: Span? = nil) {
        let parts = ValueDocument.wrapped(line, room.columns - (mark == nil ? 0 : 2))
        rows += parts.map { (mark.map { [$0] } ?? []) + $0 }
    }

    private mutating func addDifference(_ change: KeptChange) {
        guard change.droppedBytes == nil else { return add([Span("The values were dropped to save memory.", .dim)]) }
        let event = change.event
        if change.kind != .created, event.change.previous == nil { add([Span("The old value is compacted.", .dim)]) }
        var texts = [event.previousValue, event.isDelete ? nil : event.kv.value].map {
            ComparedText($0, of: event.key, limitBytes: ChangeText.limitBytes, isWide: true)
        }
        var bare = texts
        let hasNotes = bare[0].removeManagedFields() != bare[1].removeManagedFields() && bare[0].lines != bare[1].lines
        if hasNotes { texts = bare }
        defer { if hasNotes { add([Span("  … metadata.managedFields differ too", .faint)]) } }
        if texts.contains(where: { $0.lines != $0.coveredLines }) { hasSecret = true }
        let shown = texts.map { showsSecrets ? $0.lines : $0.coveredLines }
        let coloured: [(Int) -> [Span]] = zip(shown, [event.previousValue, event.kv.value]).map(Self.coloured)
        let pairs = PairedLines(texts[0].lines, texts[1].lines).rows
        let runs = Array(pairs.chunked { $0.isSame == $1.isSame })
        if runs.count == 1, pairs[0].isSame {
            add([Span(change.kind == .changed ? "Only the formatting differs." : "The value is the same.", .dim)])
        }
        let fits: Bool =
            rows.count + pairs.count + pairs.count { !$0.isSame && $0.left != nil && $0.right != nil } <= room.rows
        for (index, run) in runs.enumerated() {
            if run.first?.isSame == true {
                let head = fits || runs.count == 1 ? run.count : index == 0 ? 0 : Self.contextCount
                addSame(run.compactMap(\.right), coloured[1], head, index == runs.count - 1 ? 0 : Self.contextCount)
                continue
            }
            // Red and green show a difference. A value that comes or goes as a whole keeps its own colours.
            let lines: [(old: [Span]?, new: [Span]?)] = run.map { pair in
                shown.contains(where: \.isEmpty)
                    ? (pair.left.map(coloured[0]), pair.right.map(coloured[1]))
                    : Self.marked(pair.left.map { shown[0][$0] }, pair.right.map { shown[1][$0] })
            }
            for line in lines.compactMap(\.old) { add(line, mark: Span("− ", .delete, .bold)) }
            for line in lines.compactMap(\.new) { add(line, mark: Span("+ ", .add, .bold)) }
        }
        if texts.contains(where: \.isCut) {
            add([Span("… only the first \(Format.bytes(ChangeText.limitBytes)) are compared", .warn)])
        }
    }

    /// The lines of a value in the colours of Keys, by their index.
    private static func coloured(_ lines: [String], of value: [UInt8]?) -> (Int) -> [Span] {
        let plain: (Int) -> [Span] = { ValueText.spans(lines[$0].utf8) }
        guard let value, !lines.isEmpty, value.count <= 2 * ChangeText.smallBytes else { return plain }
        let mode: ValueMode = value.first == UInt8(ascii: "{") ? .json : ShownValue(value).modes[0]
        let text: [UInt8] = Array(lines.joined(separator: "\n").utf8)
        let rows: ValueDocument.Rows = ValueDocument(text, mode: mode, columns: 8 * text.count + 8).rows
        return mode != .hex && rows.count == lines.count ? { rows[$0].spans } : plain
    }

    private mutating func addSame(_ lines: [Int], _ spans: (Int) -> [Span], _ head: Int, _ tail: Int) {
        let hidden = lines.count - head - tail
        for (index, line) in lines.enumerated() {
            if hidden < 2 || index < head || index >= head + hidden {
                rows.append([Span("  ")] + spans(line))
            } else if index == head {
                rows.append([Span("  … \(Format.count(hidden)) lines are the same", .faint)])
            }
        }
    }

    /// Long lines lose the parts that they share.
    private static func marked(_ old: String?, _ new: String?) -> (old: [Span]?, new: [Span]?) {
        var common = (head: 0, tail: 0)
        if let old, let new { common = PairedLines.common(old, new) }
        let (head, tail) = (common.head > 200 ? common.head - 40 : 0, common.tail > 200 ? common.tail - 40 : 0)
        func spans(_ line: String, _ slot: Slot) -> [Span] {
            let rest = String(line.dropFirst(head).dropLast(tail))
            return (head > 0 ? [Span("…", .faint)] : [])
                + ComparedText.spans(rest, slot, (common.head - head, common.tail - tail))
                + (tail > 0 ? [Span("…", .faint)] : [])
        }
        return (old.map { spans($0, .delete) }, new.map { spans($0, .add) })
    }
}
