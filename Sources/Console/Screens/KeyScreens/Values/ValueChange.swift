import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckWidgets
import QuarterdeckYAML

/// A difference between two versions of a value: the old and the new text at a path.
struct ValueChange: Hashable, Sendable {
    /// `database.pool.max` in JSON and YAML, `line 3` in another text. Empty if it is the whole value.
    var path: String
    /// nil: it was added.
    var old: String?
    /// nil: it was removed.
    var new: String?

    /// Larger values are not compared: a list has a row for each version.
    static let limitBytes = 16 << 10

    /// In the order of the value. nil: the values are binary or too large. An empty list: only blanks differ.
    static func between(_ old: [UInt8], _ new: [UInt8], limitBytes: Int = limitBytes) -> [ValueChange]? {
        between(old, new, limitBytes) { $0 }
    }

    /// - Parameter shown: changes each text before the comparison.
    fileprivate static func between(
        _ old: [UInt8], _ new: [UInt8], _ limitBytes: Int, shown: ([UInt8]) -> [UInt8]
    ) -> [ValueChange]? {
        if let old = StoredObject.lines(old, limitBytes), let new = StoredObject.lines(new, limitBytes) {
            let lines = [old, new].map { LineDiff.rawLines(shown(Array($0.joined(separator: "\n").utf8))) }
            return between(lines[0], lines[1], isYAML: true)
        }
        guard max(old.count, new.count) <= limitBytes else { return nil }
        let values = [old, new].map { ReadableValue($0, limitBytes: limitBytes) }
        guard values.allSatisfy({ $0.kind != .binary }) else { return nil }
        let (old, new) = (shown(values[0].content), shown(values[1].content))
        if let changes = between(json: Escapes.reduced(old), Escapes.reduced(new)) {
            // If only escapes differ, they are shown.
            return changes.isEmpty ? between(json: old, new) : changes
        }
        let isYAML = YAMLNode.structure(in: old) != nil && YAMLNode.structure(in: new) != nil
        let (hadEnd, hasEnd) = (old.last == 0x0a, new.last == 0x0a)
        let lines = [old, new].map { LineDiff.rawLines($0.last == 0x0a ? Array($0.dropLast()) : $0) }
        let end = ValueChange(path: "last line", old: hadEnd ? "↵" : nil, new: hasEnd ? "↵" : nil)
        return between(lines[0], lines[1], isYAML: isYAML) + (hadEnd == hasEnd ? [] : [end])
    }

    private static func between(json old: [UInt8], _ new: [UInt8]) -> [ValueChange]? {
        guard let old = FieldDocument(json: old), let new = FieldDocument(json: new) else { return nil }
        return FieldDifference.between(old, new).map { field in
            ValueChange(
                ValueText.plain(field.path.text.utf8), field.old.map(old.json)?[...], field.new.map(new.json)?[...])
        }
    }

    /// Long texts begin shortly before their first difference.
    private init(_ path: String, _ old: ArraySlice<UInt8>?, _ new: ArraySlice<UInt8>?) {
        let shared = zip(old ?? [], new ?? []).prefix { $0 == $1 }.count
        func text(_ bytes: ArraySlice<UInt8>) -> String {
            if bytes.isEmpty { return "(empty)" }
            // A blank at the end would be invisible.
            let bytes = bytes.last == 0x20 ? bytes.dropLast() + "\\x20".utf8 : bytes
            guard shared > 1_000 else { return ValueText.plain(bytes) }
            return "…" + ValueText.plain(bytes.dropFirst(shared - 40).drop { $0 & 0xc0 == 0x80 })
        }
        self.init(path: path, old: old.map(text), new: new.map(text))
    }

    init(path: String, old: String? = nil, new: String? = nil) { (self.path, self.old, self.new) = (path, old, new) }

    private static func between(_ old: [String], _ new: [String], isYAML: Bool) -> [ValueChange] {
        let isOneLine = max(old.count, new.count) == 1
        let rows = PairedLines(old, new).rows.filter { !$0.isSame }
        return rows.flatMap { row -> [ValueChange] in
            // Each path costs a pass over the lines before it.
            if isYAML, rows.count * new.count <= 4_000_000 {
                let left = row.left.map { field(at: $0, in: old) }, right = row.right.map { field(at: $0, in: new) }
                if let left, let right, left.path == right.path { return [ValueChange(path: left.path, old: left.text, new: right.text)] }
                return [left.map { ValueChange(path: $0.path, old: $0.text) }, right.map { ValueChange(path: $0.path, new: $0.text) }].compactMap(\.self)
            }
            let path = isOneLine ? "" : "line \((row.right ?? row.left!) + 1)"
            // The indentation is left out, unless nothing else differs.
            let lines = [row.left.map { old[$0][...] }, row.right.map { new[$0][...] }],
                bare = lines.map { $0?.drop { $0 == " " || $0 == "\t" } }
            let texts = (isOneLine || bare[0] == bare[1] ? lines : bare).map { $0.map { ArraySlice($0.utf8) } }
            return [ValueChange(path, texts[0], texts[1])]
        }
    }

    /// The path and the text of a line of YAML. Items of a list have the path of the list.
    private static func field(at index: Int, in lines: [String]) -> (path: String, text: String) {
        func parts(_ line: String) -> (indent: Int, isItem: Bool, name: String?, text: String) {
            let indent = line.prefix { $0 == " " }.count
            let isItem = line.dropFirst(indent).hasPrefix("- "), body = String(line.dropFirst(isItem ? indent + 2 : indent))
            if body.last == ":" { return (indent, isItem, String(body.dropLast()), "") }
            guard let colon = body.firstRange(of: ": ") else { return (indent, isItem, nil, String(body)) }
            return (indent, isItem, String(body[..<colon.lowerBound]), String(body[colon.upperBound...]))
        }
        let own = parts(lines[index])
        var names = [own.name].compactMap(\.self), last = own
        for line in lines[..<index].reversed() where last.indent > 0 || last.isItem {
            let parent = parts(line), isList = last.isItem && !parent.isItem && parent.indent == last.indent
            guard parent.indent < last.indent || isList else { continue }
            if !parent.isItem || parent.text.isEmpty, let name = parent.name { names.append(name) }
            last = parent
        }
        return (names.reversed().joined(separator: "."), own.text)
    }
}

extension [ValueChange] {
    /// These changes between two values, without their secrets. A secret that has changed is still listed.
    func covered(
        _ old: [UInt8], _ new: [UInt8], of key: Key, limitBytes: Int = ValueChange.limitBytes
    ) -> [ValueChange] {
        let visible = ValueChange.between(old, new, limitBytes) { Secrets.covered($0, of: key) } ?? []
        let paths = Set(visible.map(\.path))
        let cover = Secrets.cover
        return visible
            + filter { !paths.contains($0.path) }.map {
                ValueChange(path: $0.path, old: $0.old == nil ? nil : cover, new: $0.new == nil ? nil : cover)
            }
    }

    /// As many changes as fit, and the number of the others. A long change is shortened in favour of the next.
    /// `ChangeText` is the only caller.
    func texts(width: Int) -> [Span] {
        guard let first else { return [Span("only whitespace differs", .dim)] }
        for shown in stride(from: Swift.min(count, width / 10), to: 0, by: -1) {
            let rest = count > shown ? [Span("   +\(count - shown)", .dim)] : []
            let share = (width - rest.cellWidth + 3) / shown - 3
            for limit in shown > 1 ? [nil, Swift.max(48, share)] : [nil] {
                let spans = [Span](prefix(shown).map { $0.spans(width: limit) }.joined(separator: [Span("   ")])) + rest
                if spans.cellWidth <= width { return spans }
            }
        }
        let more = count > 1 ? [Span(" +\(count - 1)", .dim)] : []
        return first.spans(width: width - more.cellWidth) + more
    }
}

extension ValueChange {
    /// - Parameter width: the texts are cut to fit into it. nil: they are not cut.
    fileprivate func spans(width: Int?) -> [Span] {
        // The path gives way to the texts, down to a third of the room.
        let needed = (old?.cellWidth ?? 5) + (new?.cellWidth ?? 5) + 5
        let shortPath = width.map { Self.fitted(path: path, Swift.max($0 / 3, $0 - needed)) } ?? path
        let name = path.isEmpty ? [] : [Span(shortPath, .jsonKey), Span("  ")]
        let room = width.map { Swift.max(4, $0 - name.cellWidth) }
        func fitted(_ text: String, _ width: Int?) -> String { width.map { Format.fitted(text, $0) } ?? text }
        switch (old, new) {
        case (var old?, var new?):
            if let room, old.cellWidth + new.cellWidth + 3 > room { Self.dropSharedStart(&old, &new, (room - 3) / 2) }
            // The old text gets the room that the new one leaves.
            let half = room.map { Swift.max(2, ($0 - 3) / 2) }, left = room.map { Swift.max(half!, $0 - 3 - new.cellWidth) }
            let before = fitted(old, left)
            return name + [Span(before, .dim), Span(" → ", .faint), Span(fitted(new, room.map { $0 - 3 - before.cellWidth }), .title)]
        case (nil, let new?): return name + [Span("added ", .dim), Span(fitted(new, room.map { $0 - 6 }), .title)]
        case (let old?, nil): return name + [Span("removed ", .dim), Span(fitted(old, room.map { $0 - 8 }), .dim)]
        case (nil, nil): return name
        }
    }

    /// A cut path begins with a whole name if it can.
    private static func fitted(path: String, _ width: Int) -> String {
        let tail = Format.fittedTail(path, width)
        guard tail != path, let dot = tail.dropLast().firstIndex(of: ".") else { return tail }
        return "…" + tail[tail.index(after: dot)...]
    }

    /// Removes the start that two texts share, if a cut to `width` would hide their first difference.
    private static func dropSharedStart(_ old: inout String, _ new: inout String, _ width: Int) {
        let shared = zip(old, new).prefix { $0 == $1 }.count
        guard shared > width * 2 / 3 else { return }
        // The rest fills the room, and does not begin inside a number.
        var start = Swift.min(shared - width / 4, Swift.max(old.count, new.count) - width + 1)
        let digits = old.prefix(Swift.max(0, start)).reversed().prefix { $0.isNumber || $0 == "." }.count
        if digits < 12 { start -= digits }
        guard start > 1 else { return }
        (old, new) = ("…" + old.dropFirst(start), "…" + new.dropFirst(start))
    }
}
