import QuarterdeckModel

/// The last seconds, in which no call of a scope was measured. A call counts when it ends, so one that hangs is in no
/// histogram.
package struct CallStall: Hashable, Sendable {
    /// A sign that calls wait, and that their program has not just stopped.
    package enum Evidence: Hashable, Sendable {
        case openCall(LatencyHistory.Wait)
        /// The observer's reads get no response any more.
        case ownReads
        /// The members that got the last calls no longer respond to the observer.
        case members([String])
    }

    /// The values of a second arrive up to two seconds after it.
    static let leastSeconds: Int64 = 3

    /// Until the present second.
    package var seconds: Range<Int64>
    package var evidence: Evidence?

    /// nil: calls complete as often as before, or there never were any.
    init?(_ history: LatencyHistory, _ scope: LatencyScope, keys: [LatencyKey], cluster: ClusterState, at second: Int64)
    {
        if case .members = scope.subject { return nil }
        let last = history.lastSecond(keys)
        let isCalls = scope.subject != .ownReads
        if isCalls, let wait = history.longestWait(of: scope, at: second) {
            let since = last.map { $0 + 1 } ?? wait.since
            let members = cluster.members.map(\.id)
            let all = CallKind.allCases.flatMap { history.keys(LatencyScope(.calls($0)), members: members, at: second) }
            // The ledger does not name the kind of an open call. It is hardly one that had stopped long before.
            let isOwn = last != nil && wait.since - since <= LatencyDiagnosis.nowSeconds
            if second - since >= Self.leastSeconds, isOwn || history.lastSecond(all) ?? 0 <= wait.since {
                (seconds, evidence) = (since..<second, .openCall(wait))
                return
            }
        }
        guard let last, let quiet = history.quietSeconds(keys, at: second) else { return nil }
        seconds = quiet
        guard cluster.connection == .connected else { return }
        func hasStopped(_ keys: [LatencyKey]) -> Bool {
            guard let since = history.quietSeconds(keys, at: second)?.lowerBound else { return false }
            return abs(since - quiet.lowerBound) <= LatencyDiagnosis.nowSeconds
        }
        let called = cluster.members.filter { member in
            history.lastSecond(keys.filter { $0.node == member.id }) ?? 0 >= last - 1
        }
        if isCalls, !called.isEmpty, called.allSatisfy({ hasStopped([LatencyKey(.localCall, node: $0.id)]) }) {
            evidence = .members(called.map(\.name))
        } else if hasStopped(cluster.members.map { LatencyKey(.ownRead, node: $0.id) }) {
            evidence = .ownReads
        }
    }
}

extension LatencyHistory {
    /// The last second with values.
    func lastSecond(_ keys: [LatencyKey]) -> Int64? { keys.compactMap { series[$0]?.fine.last?.second }.max() }

    /// The seconds since the last values, if that is much longer than the usual pause between them.
    package func quietSeconds(_ keys: [LatencyKey], at second: Int64) -> Range<Int64>? {
        guard let last = lastSecond(keys), second - last > CallStall.leastSeconds else { return nil }
        let recent = slots(keys, last - 60..<last + 1)
        let pause = zip(recent, recent.dropFirst()).map { Int($1.second - $0.second) - 1 }.median
        let usual = pause.map { CallStall.leastSeconds + 2 * Int64($0) } ?? .max
        return second - last > min(usual, LatencyDiagnosis.nowSeconds) ? last + 1..<second : nil
    }
}
