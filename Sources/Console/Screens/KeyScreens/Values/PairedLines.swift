import QuarterdeckValues

/// Two texts beside each other: equal lines face each other, and what changed faces what it was.
struct PairedLines: Hashable, Sendable {
    struct Row: Hashable, Sendable {
        /// Numbers of lines, from 0.
        var left: Int?
        var right: Int?
        var isSame: Bool
    }

    let left: [String]
    let right: [String]
    private(set) var rows: [Row] = []

    init(_ left: [String], _ right: [String]) {
        (self.left, self.right) = (left, right)
        rows.reserveCapacity(max(left.count, right.count))
        var old = 0, new = 0
        for match in SequenceMatch.matches(left, right, tableLimit: 2_000) + [(old: left.count, new: right.count)] {
            while old < match.old || new < match.new {
                rows.append(Row(left: old < match.old ? old : nil, right: new < match.new ? new : nil, isSame: false))
                old = min(old + 1, match.old)
                new = min(new + 1, match.new)
            }
            if old < left.count { rows.append(Row(left: old, right: new, isSame: true)) }
            old += 1
            new += 1
        }
    }

    /// Places where the texts differ, each of any length.
    var differences: Int { rows.indices.count { !rows[$0].isSame && ($0 == 0 || rows[$0 - 1].isSame) } }

    /// What two lines have in common at their beginnings and ends, in characters.
    static func common(_ a: String, _ b: String) -> (head: Int, tail: Int) {
        let a = Array(a), b = Array(b), shorter = min(a.count, b.count)
        var head = 0
        while head < shorter, a[head] == b[head] { head += 1 }
        var tail = 0
        while tail < shorter - head, a[a.count - 1 - tail] == b[b.count - 1 - tail] { tail += 1 }
        return (head, tail)
    }
}
