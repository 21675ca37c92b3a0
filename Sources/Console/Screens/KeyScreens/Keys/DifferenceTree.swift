import Algorithms
import Base
import QuarterdeckModel
import QuarterdeckValues

/// Keys that are not the same at two points, as a tree with counts. Costs O(rows shown · log keys) to lay out.
package struct DifferenceTree: Hashable, Sendable {
    package struct Row: Hashable, Sendable {
        package enum Kind: Hashable, Sendable {
            case directory(isExpanded: Bool, DifferenceCounts)
            case key(KeyDifference)
        }

        package var path: Key
        var depth: Int
        package var kind: Kind
    }

    package static let limit = 100_000

    package let separator: UInt8?
    private(set) var keys: [KeyDifference] = []
    /// `sums[n]` counts the first n keys.
    private var sums = [DifferenceCounts()]
    private var opensAll = false
    /// The directories that the user has opened or closed.
    private var toggled: Set<Key> = []
    package private(set) var rows: [Row] = []
    private(set) var filter = Filter()
    private(set) var isReversed = false
    /// The keys that pass the filter.
    private(set) var shown: [KeyDifference] = []

    /// The keys are one list, and their names lack this prefix.
    let flatBelow: Key?

    /// The compared directory is the first row. The directories above it have keys that were not compared.
    private let top: Key

    init(separator: UInt8?, top: Key = Key([]), flatBelow: Key? = nil) {
        (self.separator, self.top, self.flatBelow) = (separator, top, flatBelow)
    }

    package var listed: Int { keys.count }

    /// A filtered list has no directories, because an action on one would reach its hidden keys.
    var isFlat: Bool { flatBelow != nil || isReversed || !filter.terms.isEmpty }

    /// The same tree without its keys, for another comparison.
    var emptied: DifferenceTree {
        var tree = DifferenceTree(separator: separator, top: top, flatBelow: flatBelow)
        (tree.filter, tree.isReversed) = (filter, isReversed)
        return tree
    }

    /// Returns false if it has this filter already.
    mutating func show(_ filter: Filter) -> Bool {
        guard filter.text != self.filter.text else { return false }
        self.filter = filter
        shown = keys.filter(passes)
        layOut()
        return true
    }

    mutating func reverse() {
        isReversed.toggle()
        layOut()
    }

    /// The session applies a filter that needs values.
    private func passes(_ difference: KeyDifference) -> Bool {
        filter.needsValues ? !difference.isFilteredOut : filter.passes(FilterRow(difference, isCopy: flatBelow != nil))
    }

    func parent(of index: Int) -> Int? { rows[..<index].lastIndex { $0.depth < rows[index].depth } }

    package mutating func add(_ found: [KeyDifference]) {
        guard !found.isEmpty else { return }
        for difference in found.prefix(DifferenceTree.limit - keys.count) {
            keys.append(difference)
            if passes(difference) { shown.append(difference) }
            var sum = sums[sums.count - 1]
            sum.count(difference.kind)
            sums.append(sum)
        }
        layOut()
    }

    package mutating func toggle(_ index: Int) {
        guard case .directory = rows[index].kind else { return }
        toggled.formSymmetricDifference([rows[index].path])
        layOut()
    }

    /// Opens all directories, or closes them if all are open.
    mutating func toggleAll() {
        opensAll = rows.contains { if case .directory(isExpanded: false, _) = $0.kind { true } else { false } }
        toggled = []
        layOut()
    }

    private mutating func layOut() {
        rows = []
        guard isFlat else { return lay(0..<keys.count, prefix: max(0, top.bytes.count - 1), depth: 0) }
        rows = shown.map { Row(path: $0.key, depth: 0, kind: .key($0)) }
        if isReversed { rows.reverse() }
    }

    /// - Parameter prefix: bytes that all keys of the range share.
    private mutating func lay(_ range: Range<Int>, prefix: Int, depth: Int) {
        var next = range.lowerBound
        while next < range.upperBound {
            let key = keys[next].key
            guard let separator, let cut = key.bytes.dropFirst(prefix).firstIndex(of: separator) else {
                rows.append(Row(path: key, depth: depth, kind: .key(keys[next])))
                next += 1
                continue
            }
            let path = Key(Array(key.bytes[...cut]))
            let end = path.prefixEnd.map { end in keys[next..<range.upperBound].partitioningIndex { !($0.key < end) } } ?? range.upperBound
            // As in the tree of all keys, a directory that is the only entry opens by itself.
            let isExpanded = toggled.contains(path) != (opensAll || next..<end == range)
            rows.append(Row(path: path, depth: depth, kind: .directory(isExpanded: isExpanded, sums[end] - sums[next])))
            if isExpanded { lay(next..<end, prefix: cut + 1, depth: depth + 1) }
            next = end
        }
    }
}
