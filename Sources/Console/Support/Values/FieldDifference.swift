import QuarterdeckPlatform

/// A field that differs between two versions of a document.
package struct FieldDifference: Sendable {
    package let path: DocumentPath
    /// The node in the old document. nil: the field was added.
    package let old: Int?
    /// The node in the new document. nil: the field was removed.
    package let new: Int?

    /// In the order of the value. Blanks and the order of members do not count. Equal parts cost one `memcmp`.
    /// - Parameter limit: the comparison ends after about so many differences.
    package static func between(_ old: FieldDocument, _ new: FieldDocument, limit: Int = .max) -> [FieldDifference] {
        var comparison = Comparison(old: old, new: new, limit: limit)
        comparison.compare(0, 0)
        return comparison.found
    }
}

private struct Comparison {
    let old: FieldDocument
    let new: FieldDocument
    let limit: Int
    var found: [FieldDifference] = []

    mutating func compare(_ a: Int, _ b: Int) {
        guard found.count < limit, !isSame(old.nodes[a].value, new.nodes[b].value) else { return }
        switch (old.nodes[a].kind, new.nodes[b].kind) {
        case (.object, .object): compareObjects(a, b)
        case (.array, .array): compareLists(old.children(of: a), new.children(of: b))
        default: add(a, b)
        }
    }

    private mutating func compareObjects(_ a: Int, _ b: Int) {
        let (before, after) = (old.children(of: a), new.children(of: b))
        if before.elementsEqual(after, by: { isSame(old.nodes[$0].name, new.nodes[$1].name) }) {
            for (a, b) in zip(before, after) { compare(a, b) }
            return
        }
        let former = Dictionary(before.map { (old.bytes[old.nodes[$0].name], $0) }) { first, _ in first }
        let names = Set(after.map { new.bytes[new.nodes[$0].name] })
        // Members with the same name cannot be paired.
        guard former.count == before.count, names.count == after.count else { return add(a, b) }
        for member in before where !names.contains(old.bytes[old.nodes[member].name]) { add(member, nil) }
        for member in after {
            if let twin = former[new.bytes[new.nodes[member].name]] { compare(twin, member) } else { add(nil, member) }
        }
    }

    private mutating func compareLists(_ before: [Int], _ after: [Int]) {
        guard before.count != after.count else {
            for (a, b) in zip(before, after) { compare(a, b) }
            return
        }
        // Items that were added or removed move the others.
        let parts = SequenceMatch.differences(before.map(old.json), after.map(new.json))
        for part in parts { for index in part.old { add(before[index], nil) } }
        for part in parts { for index in part.new { add(nil, after[index]) } }
    }

    private mutating func add(_ a: Int?, _ b: Int?) {
        guard found.count < limit, let path = b.map(new.path) ?? a.map(old.path) else { return }
        found.append(FieldDifference(path: path, old: a, new: b))
    }

    private func isSame(_ a: Range<Int>, _ b: Range<Int>) -> Bool {
        guard a.count == b.count, !a.isEmpty else { return a.count == b.count }
        return old.bytes.withUnsafeBytes { left in
            new.bytes.withUnsafeBytes { right in
                memcmp(left.baseAddress! + a.lowerBound, right.baseAddress! + b.lowerBound, a.count) == 0
            }
        }
    }
}
