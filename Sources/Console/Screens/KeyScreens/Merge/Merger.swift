import QuarterdeckValues

/// Merges two edits of one base. Where both changed the same thing in different ways, `winner` decides.
///
/// `ValueMerge` runs it once for each side. The places where the two results differ are the conflicts.
struct Merger {
    enum Side {
        case mine, theirs
    }

    typealias Line = [UInt8]

    struct Field<Value: Hashable>: Hashable {
        /// Decoded, so that `a&b` and `a\u0026b` are one name.
        var name: [UInt8]
        /// The name as JSON writes it. A field of YAML has it in its lines.
        var spelling: [UInt8] = []
        var value: Value
    }

    let winner: Side

    /// Takes the side that changed the value. If both did, `combine` may merge their parts. Its nil is a conflict.
    func merge<Value: Equatable>(
        _ base: Value, _ mine: Value, _ theirs: Value, combine: () -> Value? = { nil }
    ) -> Value {
        if mine == base || mine == theirs { return theirs }
        if theirs == base { return mine }
        return combine() ?? (winner == .mine ? mine : theirs)
    }

    // MARK: Lists

    /// One side's replacement of a part of the base.
    private struct Hunk<Element> {
        var side: Side
        var range: Range<Int>
        var new: ArraySlice<Element>
    }

    /// Merges lists by position. Changes of neighbouring elements do not conflict.
    func list<Element: Hashable>(_ base: [Element], _ mine: [Element], _ theirs: [Element]) -> [Element] {
        let hunks = (Self.hunks(base, mine, .mine) + Self.hunks(base, theirs, .theirs)).sorted {
            ($0.range.lowerBound, $0.range.upperBound) < ($1.range.lowerBound, $1.range.upperBound)
        }
        var result: [Element] = []
        var done = 0
        for (range, group) in Self.groups(hunks) {
            result += base[done..<range.lowerBound]
            let old = Array(base[range])
            let mine = Self.applied(group.filter { $0.side == .mine }, to: base[range])
            let theirs = Self.applied(group.filter { $0.side == .theirs }, to: base[range])
            result += merge(old, mine, theirs)
            done = range.upperBound
        }
        return result + base[done...]
    }

    private static func hunks<Element: Hashable>(_ base: [Element], _ new: [Element], _ side: Side) -> [Hunk<Element>] {
        SequenceMatch.differences(base, new).flatMap { difference in
            guard difference.old.count == difference.new.count else {
                return [Hunk(side: side, range: difference.old, new: new[difference.new])]
            }
            // Each element was changed in place.
            return zip(difference.old, difference.new).map { Hunk(side: side, range: $0..<$0 + 1, new: new[$1...$1]) }
        }
    }

    /// Groups the sorted hunks that must be decided together.
    private static func groups<Element: Hashable>(_ hunks: [Hunk<Element>]) -> [(Range<Int>, [Hunk<Element>])] {
        var groups: [(range: Range<Int>, hunks: [Hunk<Element>])] = []
        for hunk in hunks {
            guard let range = groups.last?.range, let previous = groups.last?.hunks.last,
                hunk.range.lowerBound < range.upperBound || competes(previous, hunk)
            else {
                groups.append((hunk.range, [hunk]))
                continue
            }
            groups[groups.count - 1].range = range.lowerBound..<max(range.upperBound, hunk.range.upperBound)
            groups[groups.count - 1].hunks.append(hunk)
        }
        return groups
    }

    /// Two insertions at one place have no order. An insertion beside a hunk with the same element would double it.
    private static func competes<Element: Hashable>(_ first: Hunk<Element>, _ second: Hunk<Element>) -> Bool {
        guard first.side != second.side, first.range.upperBound == second.range.lowerBound else { return false }
        if first.range.isEmpty, second.range.isEmpty { return true }
        return (first.range.isEmpty || second.range.isEmpty) && !Set(first.new).isDisjoint(with: second.new)
    }

    private static func applied<Element>(_ hunks: [Hunk<Element>], to base: ArraySlice<Element>) -> [Element] {
        var result: [Element] = []
        var done = base.startIndex
        for hunk in hunks {
            result += base[done..<hunk.range.lowerBound] + hunk.new
            done = hunk.range.upperBound
        }
        return result + base[done...]
    }

    // MARK: Fields

    /// Merges fields by name. Returns nil if a name is repeated.
    /// - Parameter combine: merges a field that both sides changed or added. An added field has no base.
    func fields<Value>(
        _ base: [Field<Value>], _ mine: [Field<Value>], _ theirs: [Field<Value>],
        combine: (Value?, Value, Value) -> Value?
    ) -> [Field<Value>]? {
        guard let old = Self.byName(base), let my = Self.byName(mine), let their = Self.byName(theirs) else {
            return nil
        }
        let isReordered = mine.map(\.name).filter { old[$0] != nil } != base.map(\.name).filter { my[$0] != nil }
        let (first, second) = isReordered ? (mine, theirs) : (theirs, mine)
        let spellings = Dictionary((mine + theirs).map { ($0.name, $0.spelling) }) { _, last in last }
        return Self.union(first.map(\.name), second.map(\.name)).compactMap { name in
            let value: Value? = merge(old[name], my[name], their[name]) {
                guard let mine = my[name], let theirs = their[name] else { return nil }
                return combine(old[name], mine, theirs).map(Optional.some)
            }
            return value.map { Field(name: name, spelling: spellings[name] ?? name, value: $0) }
        }
    }

    private static func byName<Value>(_ fields: [Field<Value>]) -> [[UInt8]: Value]? {
        let values = Dictionary(fields.map { ($0.name, $0.value) }) { first, _ in first }
        return values.count == fields.count ? values : nil
    }

    /// The names of `first` in their order. A name that only `second` has follows its predecessor there.
    private static func union(_ first: [[UInt8]], _ second: [[UInt8]]) -> [[UInt8]] {
        let known = Set(first)
        var followers: [[UInt8]?: [[UInt8]]] = [:]
        var predecessor: [UInt8]?
        for name in second {
            if known.contains(name) { predecessor = name } else { followers[predecessor, default: []].append(name) }
        }
        return followers[nil, default: []] + first.flatMap { [$0] + followers[$0, default: []] }
    }
}
