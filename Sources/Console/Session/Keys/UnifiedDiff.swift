import Algorithms
import Base
import QuarterdeckKubernetes
import QuarterdeckModel
import QuarterdeckTransfer
import QuarterdeckValues

/// Changes of keys in git's diff format. Each key is a file, with the name that it has in a dump of files.
///
/// The change of a binary value or of a hidden secret is written as comments: people can read it, and `patch` skips it.
struct UnifiedDiff: Sendable {
    struct Section: Sendable {
        var text: [UInt8]
        var isComment: Bool
    }

    /// With its line end, which the last line of a value may lack.
    private typealias Line = ArraySlice<UInt8>

    private static let contextLines: Int = 3

    private let keys: [Key]
    private let showsSecrets: Bool
    /// The names lose their first slash if all have one.
    private let baseBytes: Int

    /// - Parameter keys: all keys of the diff, ascending.
    init(of keys: [Key], showsSecrets: Bool) {
        (self.keys, self.showsSecrets) = (keys, showsSecrets)
        baseBytes = keys.allSatisfy { $0.hasPrefix(Key("/")) } ? 1 : 0
    }

    /// A value of nil: the key does not exist on that side.
    /// - Parameter isFolder: keys lie below it, which need not be in the diff.
    func section(of key: Key, from old: [UInt8]?, to new: [UInt8]?, isFolder: Bool = false) -> Section {
        let (before, after) = (lines(old ?? [], of: key), lines(new ?? [], of: key))
        let changes = SequenceMatch.differences(before.real, after.real)
        let hunks: [[UInt8]] = Self.hunks(changes, before.shown, after.shown)
        let isBinary: Bool = !Format.isText(old ?? []) || !Format.isText(new ?? [])
        let title: String = "# \(old == nil ? "new" : new == nil ? "gone" : "changed"): \(KeyNotation.write(key.bytes))"
        guard !isBinary, hunks == Self.hunks(changes, before.real, after.real) else {
            let reason: String = " (\(isBinary ? "binary" : "has a secret"), so patch skips it)\n"
            return Section(text: Array((title + reason).utf8) + hunks.flatMap { "# ".utf8 + $0 }, isComment: true)
        }
        let (a, b) = (name(of: key, in: "a/", isFolder), name(of: key, in: "b/", isFolder))
        var head: [String] = [title, "diff --git \(a) \(b)"]
        if old == nil || new == nil { head.append("\(old == nil ? "new" : "deleted") file mode 100644") }
        // `patch` deletes an empty file only with git's hash of it.
        if new == nil, old == [] { head.append("index e69de29..0000000") }
        if !hunks.isEmpty { head += ["--- \(old == nil ? "/dev/null" : a)", "+++ \(new == nil ? "/dev/null" : b)"] }
        return Section(text: Array((head.joined(separator: "\n") + "\n").utf8) + hunks.joined(), isComment: false)
    }

    private func name(of key: Key, in side: String, _ hasOthersBelow: Bool) -> String {
        let below: Key = Key(key.bytes + "/".utf8)
        let isFolder: Bool = keys.dropFirst(keys.partitioningIndex { $0 >= below }).first?.hasPrefix(below) == true
        let path: String = FileNames.path(key.bytes.dropFirst(baseBytes), folds: false).joined(separator: "/")
        let name: String = side + path + (isFolder || hasOthersBelow ? FileNames.besideFolder : "")
        return name.utf8.contains(0x20) ? "\"\(name)\"" : name
    }

    /// The readable lines of a value, and as many with their secrets covered.
    private func lines(_ value: [UInt8], of key: Key) -> (real: [Line], shown: [Line]) {
        var text: [UInt8] = value
        if !Format.isText(value) {
            text = StoredObject(value).map { Array($0.yaml.text.utf8) } ?? ReadableValue(value).content
        }
        let covered: [UInt8] = showsSecrets ? text : Secrets.covered(text, of: key)
        let (real, shown) = (Self.lines(text), Self.lines(covered))
        return (real, shown.count == real.count ? shown : real.map { _ in Line((Secrets.cover + "\n").utf8) })
    }

    private static func lines(_ bytes: [UInt8]) -> [Line] {
        if Format.isText(bytes) { return bytes.chunked { previous, _ in previous != 0x0a } }
        return bytes.chunks(ofCount: 32).map { Line(($0.map(Format.hexByte).joined(separator: " ") + "\n").utf8) }
    }

    /// The lines of all hunks. Changes whose contexts touch share a hunk.
    private static func hunks(_ changes: [(old: Range<Int>, new: Range<Int>)], _ old: [Line], _ new: [Line])
        -> [[UInt8]]
    {
        var result: [[UInt8]] = []
        func add(_ sign: String, _ lines: ArraySlice<Line>) {
            for line in lines {
                result.append(Array(sign.utf8) + line + (line.last == 0x0a ? [] : [0x0a]))
                if line.last != 0x0a { result.append(Array("\\ No newline at end of file\n".utf8)) }
            }
        }
        for hunk in changes.chunked(by: { $1.old.lowerBound - $0.old.upperBound <= 2 * contextLines }) {
            let (first, last) = (hunk[hunk.startIndex], hunk[hunk.endIndex - 1])
            let above: Int = min(contextLines, first.old.lowerBound)
            let below: Int = min(contextLines, old.count - last.old.upperBound)
            let places: [String] = [(first.old, last.old), (first.new, last.new)].map { first, last in
                let lines: Range<Int> = first.lowerBound - above..<last.upperBound + below
                return "\(lines.lowerBound + (lines.isEmpty ? 0 : 1)),\(lines.count)"
            }
            result.append(Array("@@ -\(places[0]) +\(places[1]) @@\n".utf8))
            var next: Int = first.old.lowerBound - above
            for change in hunk {
                add(" ", old[next..<change.old.lowerBound])
                add("-", old[change.old])
                add("+", new[change.new])
                next = change.old.upperBound
            }
            add(" ", old[next..<next + below])
        }
        return result
    }
}
