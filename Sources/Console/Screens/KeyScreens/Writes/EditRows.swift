import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// Makes the rows of one key in a review. Long lines are wrapped, never cut.
struct EditRows {
    let columns: Int
    let showsSecrets: Bool
    /// The number of keys in the review.
    let keyCount: Int

    /// The number of unchanged lines around a change.
    private static let contextLines = 2
    /// In a larger review, a deleted key has one row. Its name matters more than its value there.
    private static let wholeDeletionLimit = 10

    /// The change of a larger value is always shown by its lines.
    private static let rowLimitBytes = 1_000

    private var isAlone: Bool { keyCount == 1 }

    static func hasSecret(_ edit: KeyEdit) -> Bool {
        [edit.value, edit.seen?.value].contains { $0.map { Secrets.covered($0, of: edit.key) } != $0 }
    }

    func difference(_ edit: KeyEdit) -> [[Span]] {
        let name = Span(KeyNotation.drawn(edit.key.bytes), .text, .bold)
        if let old = edit.partner {
            let head = wrapped([Span(KeyNotation.drawn(old.bytes), .text), Span(" → ", .change), name], "→ ", .change)
            return head + (edit.seen == nil ? [] : changes(edit.seen?.value, edit.value, of: edit.key))
        }
        let (sign, slot): (String, Slot) =
            edit.value == nil ? ("− ", .delete) : edit.seen == nil ? ("+ ", .add) : ("~ ", .change)
        if edit.value == edit.seen?.value {
            return wrapped([name, Span("  only the lease changes", .dim)], sign, slot)
        }
        if !isAlone, let line = oneLine(edit), name.text.cellWidth + line.cellWidth + 2 <= columns {
            return wrapped([name] + line, sign, slot)
        }
        if let old = edit.seen, edit.value == nil, keyCount > Self.wholeDeletionLimit {
            return wrapped([name, Span("  " + Format.bytes(old.value.count), .dim)], sign, slot)
        }
        let context = isAlone ? Self.contextLines : 1
        return wrapped([name], sign, slot) + changes(edit.seen?.value, edit.value, of: edit.key, context: context)
    }

    func conflict(_ edit: KeyEdit) -> [[Span]] {
        guard case .changed(let base)? = edit.conflict else { return listedConflict(edit) }
        let revision = edit.seen.map { " (rev \(Format.count($0.modRevision)))" } ?? ""
        let news = edit.seen == nil ? "was deleted" : base == nil ? "exists" : "was changed by another client"
        let name = Span(KeyNotation.drawn(edit.key.bytes), .text, .bold)
        var rows = wrapped([name, Span("  " + news + revision, .warn)], "! ", .warn)
        guard let theirs = edit.seen, base != nil || edit.value != nil else { return rows }
        if let base, base.lease != theirs.lease { rows += note("It has another lease now.") }
        var sides = base?.value == theirs.value ? [] : [("theirs:", theirs.value)]
        if let mine = edit.value, mine != theirs.value, edit.partner == nil {
            sides.append(("yours:", mine))
            let collisions = ValueMerge(edit).map { Int64($0.conflicts) }
            let verdict = collisions.map { $0 == 0 ? "merge cleanly" : "collide in \(Format.plural($0, "place"))" }
            rows += note("The changes \(verdict ?? "cannot be merged").")
        }
        return rows + sides.flatMap { note($0) + changes(base?.value, $1, of: edit.key, context: 0) }
    }

    private func listedConflict(_ edit: KeyEdit) -> [[Span]] {
        let isSource = edit.conflict == .changedSinceListed(isSource: true)
        let news = isSource ? "has changed on the other side since the comparison" : "has changed since it was listed"
        let name = Span(KeyNotation.drawn(edit.key.bytes), .text, .bold)
        return wrapped([name, Span("  " + news, .warn)], "! ", .warn)
            + changes(edit.seen?.value, edit.value, of: edit.key, context: 0)
    }

    func problem(_ edit: KeyEdit) -> [[Span]] {
        let name = isAlone ? [] : [Span(KeyNotation.drawn(edit.key.bytes) + ": ", .text)]
        return (name + [Span(edit.problem ?? "", .bad)]).wrapped(columns)
    }

    private func note(_ text: String) -> [[Span]] { wrapped([Span(text, .dim)], "  ", .dim) }

    /// The rest of the key's row, if that shows the whole change.
    private func oneLine(_ edit: KeyEdit) -> [Span]? {
        let values = [edit.seen?.value, edit.value].compactMap(\.self)
        let isShort = values.allSatisfy { $0.count <= columns && Format.isText($0) && !$0.contains(0x0a) }
        guard values.count == 2 else {
            guard isShort, let value = values.first else { return nil }
            let slot: Slot = edit.value == nil ? .delete : .add
            return [Span("  ")]
                + (value.isEmpty ? [Span("(empty)", .faint)] : Self.spans(shown(value, of: edit.key), slot))
        }
        // The lines below a key show invisible characters in a colour of their own.
        guard values.allSatisfy({ $0.count <= Self.rowLimitBytes && KeyNotation.isVisible($0.filter { $0 != 0x0a }) })
        else { return nil }
        let text = ChangeText(values[0], values[1], of: edit.key)
        guard let fields = text.changes, !fields.isEmpty else { return nil }
        if !isShort || values.contains(where: LooseJSON.begins) {
            // Any further line is a change that the fields do not show, such as another order or a note.
            let lines = changes(values[0], values[1], of: edit.key, context: 0).count { $0.count > 1 }
            guard lines == 2 * fields.count, fields.allSatisfy({ $0.old != nil && $0.new != nil }) else { return nil }
        }
        return [Span("  ")]
            + text.spans(width: 4 * Self.rowLimitBytes, now: Moment(milliseconds: 0), showsSecrets: showsSecrets)
    }

    private func shown(_ value: [UInt8], of key: Key) -> [UInt8] {
        showsSecrets ? value : Secrets.covered(value, of: key)
    }

    /// The lines that differ, with the lines around them.
    private func changes(_ old: [UInt8]?, _ new: [UInt8]?, of key: Key, context: Int = contextLines) -> [[Span]] {
        var readable = [old, new].map { $0.map(Self.readable) }
        if readable[0] == readable[1] { readable = [old, new] }
        let values = readable.map { $0.map { shown($0, of: key) } }
        let lines = Self.difference(values)
        let changed = lines.indices.filter { !lines[$0].isSame }
        var rows: [[Span]] = []
        var end = 0
        for index in changed {
            let range = max(end, index - context)..<min(lines.count, index + context + 1)
            if end > 0, range.lowerBound > end { rows.append([Span("    ⋯", .faint)]) }
            rows += lines[range].flatMap(self.rows)
            end = range.upperBound
        }
        if let old, let new {
            if values != readable, Self.difference(readable).count(where: { !$0.isSame }) > changed.count {
                rows += wrapped([Span("A covered secret changes.", .warn)], "  ", .dim)
            }
            if ReadableValue(old).isCompressed != ReadableValue(new).isCompressed {
                rows += note("Only one of the two values is compressed.")
            }
            if JSON.check(old) == nil, JSON.check(new) == nil, old.contains(0x0a) != new.contains(0x0a) {
                rows += note(new.contains(0x0a) ? "The JSON gets line ends." : "The JSON loses its line ends.")
            }
        }
        return rows
    }

    private func rows(_ line: LineDiff.Line) -> [[Span]] {
        let (sign, text, slot): (String, String, Slot) =
            switch line {
            case .same(let text): ("    ", text, .dim)
            case .removed(let text): ("  − ", text, .delete)
            case .added(let text): ("  + ", text, .add)
            }
        let empty = line.isSame ? [] : [Span("(empty line)", .faint)]
        return wrapped(text.isEmpty ? empty : Self.spans(Array(text.utf8), slot), sign, slot)
    }

    /// A blank at the end would be invisible.
    private static func spans(_ line: [UInt8], _ slot: Slot) -> [Span] {
        guard line.last == 0x20 else { return ValueText.spans(line, slot) }
        return ValueText.spans(line.dropLast(), slot) + [Span("\\x20", .change)]
    }

    private func wrapped(_ spans: [Span], _ sign: String, _ slot: Slot) -> [[Span]] {
        ValueDocument.wrapped(spans, max(8, columns - sign.count)).enumerated().map { index, row in
            [Span(index == 0 ? sign : String(repeating: " ", count: sign.count), slot, .bold)] + row
        }
    }

    /// Text stays as it is stored, with its escapes.
    private static func readable(_ value: [UInt8]) -> [UInt8] {
        if let object = StoredObject.editable(value) { return Array(object.yaml.text.utf8) }
        return Format.isText(value) ? value : ReadableValue(value).content
    }

    /// Compares two values in the most readable form that both have and that shows a difference.
    private static func difference(_ values: [[UInt8]?]) -> [LineDiff.Line] {
        let forms: [([UInt8]) -> [UInt8]?] = [
            { LooseJSON.begins($0) ? try? Array(JSON.formatted($0).utf8) : nil },
            { String(validating: $0, as: UTF8.self) == nil ? nil : $0 },
            { Array(HexText.dump($0).utf8) },
        ]
        for form in forms {
            let texts = values.compactMap { value in value.map { form($0).map(LineDiff.rawLines) } ?? [] }
            guard texts.count == 2 else { continue }
            let lines = LineDiff.diff(texts[0], texts[1])
            if !lines.allSatisfy(\.isSame) { return lines }
        }
        return []
    }
}
