import Base

@testable import Store

extension KeyIndex {
    /// Checks the tree's shape; for tests.
    func checkInvariants() {
        _ = root.check(isRoot: true)
    }
}

extension IndexNode {
    /// Returns (height, first key, last key).
    func check(isRoot: Bool) -> (height: Int, bounds: (first: [UInt8], last: [UInt8])?) {
        if isLeaf {
            precondition(keys.count == entries.count && children.isEmpty)
            precondition(isRoot || !entries.isEmpty, "empty leaf")
            precondition(live == entries.filter(\.isLive).count, "leaf counts \(live) live keys")
            for at in 0..<max(0, keys.count - 1) { precondition(compareBytes(keys.key(at), keys.key(at + 1)) < 0) }
            return (0, keys.count == 0 ? nil : (keys.key(0), keys.key(keys.count - 1)))
        }
        precondition(
            keys.count == children.count - 1 && entries.isEmpty, "\(keys.count) separators, \(children.count) children")
        precondition(live == children.reduce(0) { $0 + $1.live }, "inner node counts \(live) live keys")
        let parts = children.map { $0.check(isRoot: false) }
        precondition(Set(parts.map(\.height)).count == 1, "leaves at different depths")
        for at in 0..<keys.count {
            precondition(compareBytes(parts[at].bounds!.last, keys.key(at)) < 0, "separator not above its left child")
            precondition(
                compareBytes(keys.key(at), parts[at + 1].bounds!.first) <= 0, "separator above its right child")
        }
        return (parts[0].height + 1, (parts[0].bounds!.first, parts[parts.count - 1].bounds!.last))
    }
}
