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
    static func between(_ old: [UInt8], _ new: [UInt8]) -> [ValueChange]? {
        between(old, new) { $0 }
    }

    /// - Parameter shown: changes each text before the comparison.
    fileprivate static func between(_ old: [UInt8], _ new: [UInt8], shown: ([UInt8]) -> [UInt8]) -> [ValueChange]? {
        if let old = StoredObject.lines(old), let new = StoredObject.lines(new) {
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
        return between(LineDiff.rawLines(old), LineDiff.rawLines(new), isYAML: isYAML)
    }

    private static func between(json old: [UInt8], _ new: [UInt8]) -> [ValueChange]? {
        guard let old = JSONNode(old), let new = JSONNode(new) else { return nil }
        var changes: [ValueChange] = []
        JSONNode.compare(old, new, path: "", &changes)
        return changes
    }

    private static func between(_ old: [String], _ new: [String], isYAML: Bool) -> [ValueChange] {
        let isOneLine = max(old.count, new.count) == 1
        return PairedLines(old, new).rows.filter { !$0.isSame }.flatMap { row -> [ValueChange] in
            if isYAML {
                let left = row.left.map { field(at: $0, in: old) }, right = row.right.map { field(at: $0, in: new) }
                if let left, let right, left.path == right.path { return [ValueChange(path: left.path, old: left.text, new: right.text)] }
                return [left.map { ValueChange(path: $0.path, old: $0.text) }, right.map { ValueChange(path: $0.path, new: $0.text) }].compactMap(\.self)
            }
            let path = isOneLine ? "" : "line \((row.right ?? row.left!) + 1)"
            // The indentation is left out, unless nothing else differs.
            let lines = [row.left.map { old[$0][...] }, row.right.map { new[$0][...] }],
                bare = lines.map { $0?.drop { $0 == " " || $0 == "\t" } }
            let texts = (isOneLine || bare[0] == bare[1] ? lines : bare).map { $0.map { ValueText.plain($0.utf8) } }
            return [ValueChange(path: path, old: texts[0], new: texts[1])]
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

/// A JSON value with its members in their order.
private indirect enum JSONNode {
    case leaf(String)
    case object([(name: String, value: JSONNode)])
    case array([JSONNode])

    /// nil: the bytes are not an object or an array in JSON.
    init?(_ bytes: [UInt8]) {
        guard ValueDocument.looksLikeJSON(bytes), let tokens = try? JSON.tokens(bytes) else { return nil }
        var next = 0
        self = JSONNode.read(bytes, tokens, &next)
    }

    /// The tokens are those of a valid document.
    private static func read(_ bytes: [UInt8], _ tokens: [JSON.Token], _ next: inout Int) -> JSONNode {
        func byte(_ index: Int) -> UInt8 { bytes[tokens[index].range.lowerBound] }
        func text(_ index: Int) -> String { ValueText.plain(bytes[tokens[index].range]) }
        let first = next
        next += 1
        guard tokens[first].kind == .punctuation else { return .leaf(text(first)) }
        let isObject = byte(first) == UInt8(ascii: "{")
        var members: [(name: String, value: JSONNode)] = []
        while tokens[next].kind != .punctuation || ![UInt8(ascii: "}"), UInt8(ascii: "]")].contains(byte(next)) {
            if tokens[next].kind == .punctuation, byte(next) == UInt8(ascii: ",") {
                next += 1
                continue
            }
            var name = ""
            if isObject {
                name = text(next)
                next += 2
            }
            members.append((name, read(bytes, tokens, &next)))
        }
        next += 1
        return isObject ? .object(members) : .array(members.map(\.value))
    }

    var text: String {
        switch self {
        case .leaf(let text): text
        case .object(let members): "{" + members.map { "\($0.name): \($0.value.text)" }.joined(separator: ", ") + "}"
        case .array(let items): "[" + items.map(\.text).joined(separator: ", ") + "]"
        }
    }

    static func compare(_ old: JSONNode, _ new: JSONNode, path: String, _ changes: inout [ValueChange]) {
        func member(_ name: String) -> String {
            let plain = name.dropFirst().dropLast()
            let isPlain = !plain.isEmpty && plain.allSatisfy { $0.isLetter || $0.isNumber || "_-".contains($0) }
            return isPlain ? path.isEmpty ? String(plain) : "\(path).\(plain)" : "\(path)[\(name)]"
        }
        switch (old, new) {
        case (.object(let old), .object(let new)):
            let former = Dictionary(old.map { ($0.name, $0.value) }) { first, _ in first }, names = Set(new.map(\.name))
            // Members with the same name cannot be paired.
            guard former.count == old.count, names.count == new.count else {
                let texts = [JSONNode.object(old).text, JSONNode.object(new).text]
                if texts[0] != texts[1] { changes.append(ValueChange(path: path, old: texts[0], new: texts[1])) }
                return
            }
            for item in old where !names.contains(item.name) { changes.append(ValueChange(path: member(item.name), old: item.value.text)) }
            for item in new {
                if let value = former[item.name] {
                    compare(value, item.value, path: member(item.name), &changes)
                } else {
                    changes.append(ValueChange(path: member(item.name), new: item.value.text))
                }
            }
        case (.array(let old), .array(let new)):
            // Items that were added or removed move the others.
            let oldTexts = old.map(\.text), newTexts = new.map(\.text)
            guard old.count != new.count else {
                for index in old.indices where oldTexts[index] != newTexts[index] { compare(old[index], new[index], path: "\(path)[\(index)]", &changes) }
                return
            }
            let matches = LineDiff.matches(oldTexts, newTexts), kept = Set(matches.map(\.old)), known = Set(matches.map(\.new))
            for index in old.indices where !kept.contains(index) { changes.append(ValueChange(path: "\(path)[\(index)]", old: oldTexts[index])) }
            for index in new.indices where !known.contains(index) { changes.append(ValueChange(path: "\(path)[\(index)]", new: newTexts[index])) }
        default:
            if old.text != new.text { changes.append(ValueChange(path: path, old: old.text, new: new.text)) }
        }
    }
}

extension [ValueChange] {
    /// These changes between two values, without their secrets. A secret that has changed is still listed.
    func covered(_ old: [UInt8], _ new: [UInt8], of key: Key) -> [ValueChange] {
        let visible = ValueChange.between(old, new) { Secrets.covered($0, of: key) } ?? []
        let paths = Set(visible.map(\.path))
        let cover = Secrets.cover
        return visible
            + filter { !paths.contains($0.path) }.map {
                ValueChange(path: $0.path, old: $0.old == nil ? nil : cover, new: $0.new == nil ? nil : cover)
            }
    }

    /// As many changes as fit, or their number. Old texts are quiet, and new ones are bright.
    package func spans(width: Int) -> [Span] {
        guard let first else { return [Span("only blanks differ", .dim)] }
        let count = Span(Format.plural(Int64(self.count), "change"), .title)
        if self.count > 3 {
            let paths = map(\.path).joined(separator: ", ")
            return paths.isEmpty || count.text.cellWidth + 12 > width ? [count] : [count, Span("  "), Span(Format.fitted(paths, width - count.text.cellWidth - 2), .dim)]
        }
        for shown in stride(from: self.count, to: 0, by: -1) {
            let rest = self.count - shown
            let spans = prefix(shown).map { $0.spans(width: nil) }.joined(by: [Span("   ")]) + (rest > 0 ? [Span("   +\(rest)", .dim)] : [])
            if spans.cellWidth <= width { return spans }
        }
        let more = self.count > 1 ? [Span(" +\(self.count - 1)", .dim)] : []
        return first.spans(width: width - more.cellWidth) + more
    }
}

extension [[Span]] {
    fileprivate func joined(by separator: [Span]) -> [Span] { enumerated().flatMap { $0.offset == 0 ? $0.element : separator + $0.element } }
}

extension ValueChange {
    /// - Parameter width: the texts are cut to fit into it. nil: they are not cut.
    fileprivate func spans(width: Int?) -> [Span] {
        let name = path.isEmpty ? [] : [Span(width.map { Format.fittedTail(path, $0 / 2) } ?? path, .jsonKey), Span("  ")]
        let room = width.map { Swift.max(4, $0 - name.cellWidth) }
        func fitted(_ text: String, _ width: Int?) -> String { width.map { Format.fitted(text, $0) } ?? text }
        switch (old, new) {
        case (let old?, let new?):
            // The old text gets the room that the new one leaves.
            let half = room.map { Swift.max(2, ($0 - 3) / 2) }, left = room.map { Swift.max(half!, $0 - 3 - new.cellWidth) }
            let before = fitted(old, left)
            return name + [Span(before, .dim), Span(" → ", .faint), Span(fitted(new, room.map { $0 - 3 - before.cellWidth }), .title)]
        case (nil, let new?): return name + [Span("added ", .dim), Span(fitted(new, room.map { $0 - 6 }), .title)]
        case (let old?, nil): return name + [Span("removed ", .dim), Span(fitted(old, room.map { $0 - 8 }), .dim)]
        case (nil, nil): return name
        }
    }
}
