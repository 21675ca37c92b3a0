import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckValues
import QuarterdeckYAML

/// The merge of the user's edit with another client's change, as a text for the editor.
///
/// JSON and YAML merge by field, other text by lines. The text has both versions of each conflict, between markers.
struct ValueMerge: Sendable {
    private typealias Line = Merger.Line

    let text: String
    let conflicts: Int
    /// The text is JSON with a line for each member, whatever blanks the values have.
    let isLaidOut: Bool
    let markers: ConflictMarkers

    /// Returns nil if a value is not text, or if only some of them are Kubernetes objects.
    /// - Parameter base: empty if the key is new.
    init?(base: [UInt8], mine: [UInt8], theirs: [UInt8]) {
        guard var texts = Self.texts([base, mine, theirs]) else { return nil }
        let isCRLF = Self.haveOnlyCRLF(texts)
        if isCRLF { texts = texts.map { $0.replacing([0x0d, 0x0a], with: [0x0a]) } }
        let lines = texts.map(Self.lines)
        let json = StoredObject.editable(mine) == nil ? Self.json(texts) : nil
        let results = json ?? Self.yaml(lines) ?? Self.plain(lines)
        let differences = SequenceMatch.differences(results.mineWins, results.theirsWin)
        isLaidOut = json != nil
        conflicts = differences.count
        markers = ConflictMarkers(avoiding: Set(lines.joined()))

        var marked: [Line] = []
        var done = 0
        for difference in differences {
            marked += results.mineWins[done..<difference.old.lowerBound]
            marked += [Line(markers.start.utf8)] + results.mineWins[difference.old]
            marked += [Line(markers.middle.utf8)] + results.theirsWin[difference.new]
            marked.append(Line(markers.end.utf8))
            done = difference.old.upperBound
        }
        marked += results.mineWins[done...]
        let lineEnd: Line = isCRLF && !isLaidOut ? [0x0d, 0x0a] : [0x0a]
        text = String(decoding: Array(marked.joined(separator: lineEnd)), as: UTF8.self)
    }

    /// The bytes to store, with the blanks of their value. nil: only the editor can finish this merge.
    func value(over theirs: [UInt8]) -> [UInt8]? {
        guard conflicts == 0, StoredObject.editable(theirs) == nil else { return nil }
        return (isLaidOut ? JSONSpacing(of: theirs) : nil)?.restored(Array(text.utf8)) ?? Array(text.utf8)
    }

    private struct Results {
        var mineWins: [Line]
        var theirsWin: [Line]

        init(merge: (Merger) -> [Line]) {
            mineWins = merge(Merger(winner: .mine))
            theirsWin = merge(Merger(winner: .theirs))
        }
    }

    /// The values as the editor shows them.
    private static func texts(_ values: [[UInt8]]) -> [[UInt8]]? {
        let objects = values.map(StoredObject.editable)
        guard objects.allSatisfy({ $0 == nil }) else {
            guard zip(values, objects).allSatisfy({ $0.isEmpty || $1 != nil }), objects[1] != nil, objects[2] != nil
            else { return nil }
            return objects.map { Array(($0?.yaml.text ?? "").utf8) }
        }
        return values.allSatisfy { String(validating: $0, as: UTF8.self) != nil } ? values : nil
    }

    private static func haveOnlyCRLF(_ texts: [[UInt8]]) -> Bool {
        let ended = texts.flatMap { lines($0).dropLast() }
        return !ended.isEmpty && ended.allSatisfy { $0.last == 0x0d }
    }

    private static func lines(_ text: [UInt8]) -> [Line] {
        text.split(separator: 0x0a, omittingEmptySubsequences: false).map(Array.init)
    }

    private static func json(_ texts: [[UInt8]]) -> Results? {
        let base = JSONTree(texts[0])
        guard base != nil || texts[0].isEmpty, let mine = JSONTree(texts[1]), let theirs = JSONTree(texts[2]) else {
            return nil
        }
        func laidOut(_ tree: JSONTree) -> [Line] {
            let bytes = tree.bytes
            return lines((try? Array(JSON.formatted(bytes).utf8)) ?? bytes)
        }
        return Results { laidOut($0.json(base, mine, theirs)) }
    }

    private static func yaml(_ lines: [[Line]]) -> Results? {
        guard lines[0] == [[]] || isYAML(lines[0]), isYAML(lines[1]), isYAML(lines[2]) else { return nil }
        let results = Results { $0.yaml(lines[0], lines[1], lines[2]) }
        if isYAML(results.mineWins), isYAML(results.theirsWin) { return results }
        // The changes do not fit together, as when one side uses an anchor that the other has removed.
        return Results { $0.merge(lines[0], lines[1], lines[2]) }
    }

    private static func plain(_ lines: [[Line]]) -> Results {
        let (base, mine, theirs) = (lines[0], lines[1], lines[2])
        return Results { merger in merger.merge(base, mine, theirs) { merger.text(base, mine, theirs) } }
    }

    /// Almost any text is a YAML scalar, so only mappings and sequences count.
    private static func isYAML(_ lines: [Line]) -> Bool { YAMLBlock.node(lines).map { $0.scalar == nil } ?? false }
}
