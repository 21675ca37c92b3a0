import QuarterdeckModel

/// The history of leaderships, as seen from outside. It combines frequent polls of the nodes with their own reports, if they send any. Pure: times are
/// milliseconds of one wall clock.
package struct ElectionTally: Sendable {
    package struct Election: Hashable, Sendable {
        package var term: Term
        package var leader: MemberID
        package var at: Int64
        /// 0: the leadership was transferred without a gap, or no gap was seen.
        package var leaderlessMilliseconds: Int64
    }

    /// Elections after the first known leader.
    package private(set) var elections: [Election] = []
    /// Times without a leader that a majority followed, including those that ended without an election.
    package private(set) var leaderless: [Int64] = []
    package private(set) var leader: MemberID?
    private var term: Term = 0
    private var lostAt: Int64?
    /// The times at which nodes reported their own election.
    private var told: [Term: Int64] = [:]

    /// Takes the result of a poll. `leader` nil: no majority follows any node.
    package mutating func saw(leader found: MemberID?, term foundTerm: Term, at now: Int64) {
        guard let found else { return lost(at: now) }
        guard foundTerm >= term else { return }
        if term == 0 {
            (leader, term) = (found, foundTerm)
            return
        }
        if foundTerm > term {
            let began = told.removeValue(forKey: foundTerm).map { min($0, now) } ?? now
            add(Election(term: foundTerm, leader: found, at: max(began, lostAt ?? began), leaderlessMilliseconds: lostAt.map { max(0, began - $0) } ?? 0))
            term = foundTerm
            if let lostAt { leaderless.append(max(0, began - lostAt)) }
        } else if let lostAt {
            leaderless.append(max(0, now - lostAt))
        }
        (leader, lostAt) = (found, nil)
    }

    /// Takes a node's report of its own election. It is more exact than polls, and covers terms that ended before the next poll.
    package mutating func elected(_ node: MemberID, term electedTerm: Term, at time: Int64) {
        guard term > 0, electedTerm > term else { return }
        told[electedTerm] = time
    }

    /// Takes the end or pause of a node.
    package mutating func died(_ node: MemberID, at now: Int64) {
        if node == leader { lost(at: now) }
    }

    private mutating func lost(at now: Int64) {
        guard leader != nil else { return }
        (leader, lostAt) = (nil, now)
    }

    private mutating func add(_ election: Election) {
        elections.append(election)
    }

    /// The longest time without a leader, including one that still lasts.
    package func longestLeaderless(at now: Int64) -> Int64 { max(leaderless.max() ?? 0, lostAt.map { now - $0 } ?? 0) }
}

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
