import QuarterdeckModel

/// Differences between texts by lines. Lines are compared as they are stored and shown as `ValueText` draws them.
package enum LineDiff {
    package enum Line: Hashable, Sendable {
        case same(String)
        case removed(String)
        case added(String)

        var isSame: Bool { if case .same = self { true } else { false } }
    }

    /// JSON by its members, whatever blanks it has.
    package static func lines(_ bytes: [UInt8]) -> [String] {
        if ValueDocument.isJSON(bytes), let text = try? JSON.formatted(bytes) { return rawLines(Array(text.utf8)) }
        return rawLines(bytes)
    }

    static func rawLines(_ bytes: [UInt8]) -> [String] {
        bytes.split(separator: 0x0a, omittingEmptySubsequences: false).map { String(validating: $0, as: UTF8.self) ?? Format.text($0, limit: .max) }
    }

    /// For each line of `old` the line of `new` it is matched with, ascending.
    package static func matches(_ old: [String], _ new: [String]) -> [(old: Int, new: Int)] { SequenceMatch.matches(old, new, tableLimit: 2_000) }

    static func diff(_ old: [String], _ new: [String]) -> [Line] {
        var result: [Line] = []
        var i = 0, j = 0
        for match in matches(old, new) + [(old: old.count, new: new.count)] {
            while i < match.old { result.append(.removed(old[i])); i += 1 }
            while j < match.new { result.append(.added(new[j])); j += 1 }
            if i < old.count { result.append(.same(old[i])) }
            i += 1
            j += 1
        }
        return result
    }

}

/// Merges two edits of one base by lines. Where both changed the same place, `mine` is kept.
struct ThreeWayMerge: Hashable, Sendable {
    var base: [String]
    var mine: [String]
    var theirs: [String]
    /// With `mine` in conflicts.
    private(set) var merged: [String] = []
    private(set) var conflicts = 0
    /// Places where only theirs changed.
    private(set) var clean = 0
    /// The lines are those of JSON laid out, not those of the values.
    var isLaidOut = false

    init(base: [String], mine: [String], theirs: [String]) {
        self.base = base
        self.mine = mine
        self.theirs = theirs
        let toMine = LineDiff.matches(base, mine), toTheirs = LineDiff.matches(base, theirs)
        var mineOf = [Int?](repeating: nil, count: base.count), theirsOf = mineOf
        for match in toMine { mineOf[match.old] = match.new }
        for match in toTheirs { theirsOf[match.old] = match.new }
        var b = 0, m = 0, t = 0
        // Lines of the base that both kept divide the texts into pieces.
        for anchor in 0...base.count {
            let mineAnchor: Int, theirsAnchor: Int
            if anchor == base.count { (mineAnchor, theirsAnchor) = (mine.count, theirs.count) } else {
                guard let x = mineOf[anchor], let y = theirsOf[anchor] else { continue }
                (mineAnchor, theirsAnchor) = (x, y)
            }
            let basePiece = Array(base[b..<anchor]), minePiece = Array(mine[m..<mineAnchor]), theirsPiece = Array(theirs[t..<theirsAnchor])
            if minePiece == basePiece {
                if theirsPiece != basePiece { clean += 1 }
                merged += theirsPiece
            } else {
                if theirsPiece != basePiece, theirsPiece != minePiece { conflicts += 1 }
                merged += minePiece
            }
            if anchor < base.count { merged.append(base[anchor]) }
            (b, m, t) = (anchor + 1, mineAnchor + 1, theirsAnchor + 1)
        }
    }
}
