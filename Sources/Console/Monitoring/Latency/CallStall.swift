import Base
import QuarterdeckModel

import enum QuarterdeckModel.CallKind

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
    static let shortest = TimeSpan.seconds(3)

    /// Until the present second.
    package var seconds: Range<Second>
    package var evidence: Evidence?

    /// nil: calls complete as often as before, or there never were any.
    init?(
        _ history: LatencyHistory, _ scope: LatencyScope, keys: [LatencyKey], cluster: ClusterState, at second: Second
    ) {
        if case .members = scope.subject { return nil }
        let last = history.lastSecond(keys)
        let isCalls = scope.subject != .ownReads
        if isCalls, let wait = history.longestWait(of: scope, at: second) {
            let since = last?.next ?? wait.since
            let members = cluster.members.map(\.id)
            let all = CallKind.allCases.flatMap { history.keys(LatencyScope(.calls($0)), members: members, at: second) }
            // The ledger does not name the kind of an open call. It is hardly one that had stopped long before.
            let isOwn = last != nil && wait.since.since(since) <= LatencyDiagnosis.nowSpan
            if second.since(since) >= Self.shortest, isOwn || history.lastSecond(all) ?? .epoch <= wait.since {
                seconds = since..<second
                evidence = .openCall(wait)
                return
            }
        }
        guard let last, let quiet = history.quietSeconds(keys, at: second) else { return nil }
        seconds = quiet
        guard cluster.connection == .connected else { return }
        func hasStopped(_ keys: [LatencyKey]) -> Bool {
            guard let since = history.quietSeconds(keys, at: second)?.lowerBound else { return false }
            return since.since(quiet.lowerBound).magnitude <= LatencyDiagnosis.nowSpan
        }
        let called = cluster.members.filter { member in
            history.lastSecond(keys.filter { $0.node == member.id }) ?? .epoch >= last.previous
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
    func lastSecond(_ keys: [LatencyKey]) -> Second? { keys.compactMap { series[$0]?.fine.last?.second }.max() }

    /// The seconds since the last values, if that is much longer than the usual pause between them.
    package func quietSeconds(_ keys: [LatencyKey], at second: Second) -> Range<Second>? {
        guard let last = lastSecond(keys), second.since(last) > CallStall.shortest else { return nil }
        let recent = slots(keys, last.earlier(by: .seconds(60))..<last.next)
        let pause = zip(recent, recent.dropFirst()).map { $1.second.since($0.second.next) }.median
        let usual = pause.map { CallStall.shortest + $0 * 2 } ?? .forever
        return second.since(last) > min(usual, LatencyDiagnosis.nowSpan) ? last.next..<second : nil
    }
}
