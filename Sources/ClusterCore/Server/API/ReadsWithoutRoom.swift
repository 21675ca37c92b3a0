import NIOCore
import Replica

/// Reads that wait for room for their answers, or for their turn. They hold no snapshot. They are asked again in their
/// order, and refused with "too many requests" when that takes too long.
struct ReadsWithoutRoom {
    /// How often the loop looks for room that other loops have made.
    static let interval: TimeAmount = .milliseconds(10)
    /// Asked again at once: each may bring a large answer before the first of them shows in the budget.
    static let batch = 4

    private var tokens: [RequestToken] = []
    private var head = 0
    var isEmpty: Bool { head == tokens.count }
    var isTimed = false

    mutating func append(_ token: RequestToken) { tokens.append(token) }

    mutating func next(_ count: Int) -> [RequestToken] {
        let taken = Array(tokens[head..<min(head + count, tokens.count)])
        head += taken.count
        if head * 2 > tokens.count {
            tokens.removeFirst(head)
            head = 0
        }
        return taken
    }

    /// Those for which it holds, taken out.
    mutating func remove(where condition: (RequestToken) -> Bool) -> [RequestToken] {
        let kept = tokens[head...]
        var removed: [RequestToken] = []
        tokens = kept.filter { token in
            guard condition(token) else { return true }
            removed.append(token)
            return false
        }
        head = 0
        return removed
    }
}
