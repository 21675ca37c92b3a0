import Base
import QuarterdeckModel

extension LatencyHistory {
    /// Before the first known leader, that one.
    package func leader(at second: Second) -> MemberID? {
        (terms.last { $0.since <= second } ?? terms.first)?.leader
    }

    /// The source of the calls that `keys` returns. The workload's own times are better than a part of the calls.
    package func source(of scope: LatencyScope, at second: Second) -> CallSource? {
        if scope.program == Self.workloadName { return .workload }
        if source == .ledger || source == .server { return source }
        return programs[Self.workloadName].map { second.since($0) < Self.idleSpan } == true ? .workload : source
    }

    /// The series whose sum a scope is about.
    package func keys(_ scope: LatencyScope, members: [MemberID], at second: Second) -> [LatencyKey] {
        let nodes = scope.node.map { [$0] } ?? members
        let callers = scope.node.map { [$0] } ?? members + [0]
        switch scope.subject {
        case .members(let metric): return keys(metric, nodes: nodes)
        case .ownReads: return nodes.map { LatencyKey(.ownRead, node: $0) }
        case .calls(let kind):
            if let program = scope.program { return callers.map { LatencyKey(.program(program, kind), node: $0) } }
            guard let source = source(of: scope, at: second) else { return [] }
            // A server counts the workload's calls with the others.
            let sources = source == .ledger ? [source, .workload] : [source]
            return sources.flatMap { source in callers.map { LatencyKey(.calls(kind, source), node: $0) } }
        }
    }

    /// One for each node: pushed metrics where there are any, else scraped ones.
    package func keys(_ metric: LatencySource, nodes: [MemberID]) -> [LatencyKey] {
        let what: LatencyKey.What =
            switch metric {
            case .walFsync: .stage(.logWrite)
            case .backendCommit: .stage(.backendCommit)
            case .peerRoundTrip: .peers
            }
        return nodes.map { node in
            let (pushed, scraped) = (LatencyKey(what, node: node), LatencyKey(.scraped(metric), node: node))
            guard let last = series[pushed]?.fine.last?.second else { return scraped }
            // The member may run etcd now.
            return series[scraped]?.fine.last?.second ?? .epoch > last.later(by: Self.idleSpan) ? scraped : pushed
        }
    }

    /// One slot for each second that has values, oldest first.
    package func slots(_ keys: [LatencyKey], _ range: Range<Second>) -> [Slot] {
        let lists = keys.compactMap { series[$0]?.slots(range) }.filter { !$0.isEmpty }
        guard lists.count > 1 else { return lists.first ?? [] }
        var sums: [Second: Slot] = [:]
        for slot in lists.joined() {
            if sums[slot.second]?.add(slot) == nil { sums[slot.second] = slot }
        }
        return sums.values.sorted { $0.second < $1.second }
    }

    /// nil: there are no values.
    package func sum(_ keys: [LatencyKey], _ range: Range<Second>) -> Slot? {
        var sum: Slot?
        for slot in keys.flatMap({ series[$0]?.slots(range) ?? [] }) where sum?.add(slot) == nil { sum = slot }
        return sum
    }

    /// The oldest open call of a scope's programs, if it has waited for seconds.
    package func longestWait(of scope: LatencyScope, at second: Second) -> Wait? {
        let own = waits.values.joined().filter { wait in
            wait.program == scope.program ?? wait.program && scope.node.map(wait.members.contains) != false
        }
        return own.filter { second.since($0.since) >= CallStall.shortest }
            .min { ($0.since, $0.program) < ($1.since, $1.program) }
    }

    /// The second from which every call of these series is counted, so that a second without a slot had none.
    package func countedSince(_ keys: [LatencyKey]) -> Second? {
        let isCounted = keys.allSatisfy { key in
            switch key.what {
            case .calls(_, .ledger), .calls(_, .workload), .program: true
            default: false
            }
        }
        return isCounted && lostLedgers.isEmpty ? keys.compactMap { series[$0]?.fine.first?.second }.min() : nil
    }

    /// Records a second, over the time in which they were collected. nil: not known.
    package func rate(_ keys: [LatencyKey], _ range: Range<Second>, of value: (Slot) -> Int = \.histogram.total) -> Int?
    {
        let lists = keys.compactMap { series[$0]?.slots(range) }
        let counted = countedSince(keys)
        let first = lists.compactMap(\.first).min { ($0.second, $1.span) < ($1.second, $0.span) }
        guard let first, let last = lists.compactMap(\.last).max(by: { $0.second < $1.second }) else {
            return counted.flatMap { $0 < range.upperBound ? 0 : nil }
        }
        var start = first.firstSecond
        var end = last.second.next
        if let counted {
            start = min(start, max(counted, range.lowerBound))
            // The last seconds may not have been reported yet.
            end = max(end, range.upperBound.next.earlier(by: CallStall.shortest))
        }
        let seconds = start.distance(to: end)
        return (lists.reduce(0) { $1.reduce($0) { $0 + value($1) } } + seconds / 2) / seconds
    }

    private struct Total {
        var second: Second
        var sum: TimeSpan
        var count: Int
    }

    /// The mean of each second that has records, oldest first. It costs a fraction of `slots`, which adds histograms.
    func means(_ keys: [LatencyKey], _ range: Range<Second>) -> [Slowdown.Level] {
        let longest = TimeSpan.microseconds(Bounds.spanMicroseconds.upperBound)
        var totals: [Total] = []
        for key in keys {
            guard let slots = series[key]?.slots(range), !slots.isEmpty else { continue }
            var merged: [Total] = []
            merged.reserveCapacity(max(totals.count, slots.count))
            var next = 0
            for slot in slots {
                while next < totals.count, totals[next].second < slot.second {
                    merged.append(totals[next])
                    next += 1
                }
                var total = Total(second: slot.second, sum: slot.histogram.sum, count: slot.histogram.total)
                if next < totals.count, totals[next].second == slot.second {
                    total.sum = min(total.sum + totals[next].sum, longest)
                    total.count += totals[next].count
                    next += 1
                }
                merged.append(total)
            }
            totals = merged + totals[next...]
        }
        return totals.compactMap { total in
            total.count > 0 ? (total.second, (total.sum / Int64(total.count)).truncated(to: .microseconds(1))) : nil
        }
    }
}
