import QuarterdeckModel

/// Canary writes in the order in which they were due, and the effects on clients that they show.
package struct WriteRecord: Sendable {
    package private(set) var writes: [CanaryWrite] = []
    package private(set) var failed = 0
    package private(set) var retried = 0

    package mutating func add(_ more: [CanaryWrite]) {
        writes += more
        failed += more.count { $0.outcome == .failed }
        retried += more.count { $0.outcome == .retried }
    }

    package var acknowledged: Int { writes.count - failed }

    /// The time from `moment` until the first acknowledgement of a write that was sent after it, in milliseconds.
    package func resumed(after moment: Int64) -> Int64? {
        var first: Int64?
        for write in writes.reversed() {
            guard write.dueMicroseconds >= moment * 1_000 else { break }
            guard write.outcome != .failed else { continue }
            let end = write.dueMicroseconds + write.tookMicroseconds
            first = min(first ?? end, end)
        }
        return first.map { ($0 - moment * 1_000 + 999) / 1_000 }
    }

    /// The longest time between two successive acknowledgements, including the time since the last one if no other followed.
    package func longestGap(since start: Int64, until now: Int64?) -> Int64 {
        let ends = writes.filter { $0.outcome != .failed }.map { $0.dueMicroseconds + $0.tookMicroseconds }.filter { $0 >= start * 1_000 }.sorted()
        guard let last = ends.last else { return now.map { $0 - start } ?? 0 }
        var longest = ends[0] - start * 1_000
        for (a, b) in zip(ends, ends.dropFirst()) { longest = max(longest, b - a) }
        if let now { longest = max(longest, now * 1_000 - last) }
        return longest / 1_000
    }
}
