import Base
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets

/// The texts of the rows in sight, so that a frame does not compare their values again.
struct RowTexts: Sendable {
    private struct ID: Hashable {
        let revision: Revision
        let key: Key
        let isDropped: Bool
        /// Revisions are used again after a restore.
        let at: Moment

        init(_ change: KeptChange) {
            (revision, key, isDropped) = (change.event.revision, change.event.key, change.droppedBytes != nil)
            at = change.event.at
        }
    }

    private struct Entry {
        let text: ChangeText
        /// Keys draws the value in colours.
        let isStructured: Bool

        init(_ change: KeptChange) {
            text = ChangeText(change)
            let value: [UInt8] = change.event.kv.value
            isStructured =
                value.first == UInt8(ascii: "{")
                || value.count <= ChangeText.smallBytes && [.json, .yaml].contains(ShownValue(value).modes[0])
        }
    }

    /// A transaction's row looks at so many of its keys for a common change.
    static let sampleCount = 64
    /// Large values take turns, at this speed: a megabyte a second.
    private static let bytesPerMillisecond = 1_000

    private var texts: [ID: Entry] = [:]
    /// The next large value is compared from then on.
    private var freeAt = Moment(milliseconds: 0)
    private var isWaiting = false

    var due: Moment? { isWaiting ? freeAt : nil }
    var hasSecret: Bool { texts.values.contains(where: \.text.hasSecret) }

    /// - Returns: nil if its turn has not come.
    func spans(of change: KeptChange, width: Int, usual: [String] = [], now: Moment, showsSecrets: Bool) -> [Span]? {
        guard let entry = texts[ID(change)] else { return nil }
        let spans: [Span] = entry.text.spans(width: width, usual: usual, now: now, showsSecrets: showsSecrets)
        return entry.isStructured ? spans.flatMap(Self.coloured) : spans
    }

    /// Gives a new value the colours of Keys. A row has only a piece of the document, so no parser can read it.
    private static func coloured(_ span: Span) -> [Span] {
        guard span.style == .ink(.text) || span.style == .ink(.title), span.text.first != "…" else { return [span] }
        func isSign(_ scalar: Unicode.Scalar) -> Bool { ["{", "}", "[", "]", ",", "↵"].contains(scalar) }
        var spans: [Span] = []
        var rest: Substring.UnicodeScalarView = span.text[...].unicodeScalars
        while let first = rest.first {
            let start: String.Index = rest.startIndex
            rest.removeFirst()
            var slot: Slot?
            if isSign(first) || first == ":" || first == " " {
                (rest, slot) = (rest.drop { isSign($0) || $0 == " " }, .jsonPunctuation)
            } else if first == "\"" {
                while let next = rest.popFirst(), next != "\"" { if next == "\\" { rest = rest.dropFirst() } }
                slot = rest.first == ":" ? .jsonKey : .jsonString
            } else {
                while let next = rest.first, !isSign(next), !rest.starts(with: [":", " "]) { rest.removeFirst() }
                if rest.first == ":" { slot = .jsonKey }
            }
            let token = String(span.text.unicodeScalars[start..<rest.startIndex])
            spans.append(Span(token, slot ?? ColouredText(yaml: Array(token.utf8)).slots[0]))
        }
        return spans
    }

    mutating func prepare(_ rows: [StreamList.Row], in session: WatchSession, at now: Moment) {
        var fresh: [ID: Entry] = [:]
        // One update compares about 4 ms' worth of small values, the first key of each row before the others.
        var budgetBytes = 64 << 10
        var wanted: [[KeptChange]] = []
        for row in rows {
            guard let line = session.log[row.line] else { continue }
            let indexes = row.change.map { [$0] } ?? session.listedChanges(of: line)
            wanted.append(indexes.prefix(Self.sampleCount).map { line.changes[$0] })
        }
        isWaiting = false
        if freeAt.since(now) > .seconds(10) { freeAt = now }
        // A fast stream has moved on before the other keys are compared.
        let isFast = !session.list.isHeld && !session.selection.folds && session.traffic.rates(at: now).events > 500
        for change in wanted.flatMap({ $0.prefix(1) }) + wanted.flatMap({ $0.dropFirst().prefix(isFast ? 0 : .max) }) {
            let (id, isLarge) = (ID(change), change.valueBytes > 2 * ChangeText.smallBytes)
            if let known = texts[id] ?? fresh[id] {
                fresh[id] = known
            } else if isLarge ? freeAt <= now : budgetBytes > 0 {
                fresh[id] = Entry(change)
                budgetBytes -= change.valueBytes + 200
                if isLarge {
                    freeAt = now.later(by: .milliseconds(Int64(change.valueBytes / Self.bytesPerMillisecond)))
                }
            } else {
                isWaiting = true
            }
        }
        texts = fresh
    }
}

extension ChangeText {
    /// - Parameter compares: false gives only the names of the changed fields, which is fast at any size.
    init(_ change: KeptChange, compares: Bool = true) {
        let event = change.event
        guard change.droppedBytes != nil || !compares else {
            let new = event.isDelete ? nil : event.kv.value
            self.init(event.previousValue, new, of: event.key, kind: change.kind, limitBytes: Self.limitBytes)
            return
        }
        let fields = event.changedFields.map { ValueText.plain($0.utf8) }.joined(separator: ", ")
        let size = Format.bytes(change.droppedBytes ?? event.kv.value.count)
        let state = change.droppedBytes == nil ? size : "\(size), dropped to save memory"
        self.init(remark: fields.isEmpty ? "(\(state))" : "\(fields) (\(state))")
    }
}
