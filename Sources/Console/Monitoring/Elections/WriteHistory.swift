import Algorithms
import QuarterdeckModel

/// The canary's writes, and the checks of acknowledged writes. They show what an election cost. All lists are bounded.
package struct WriteHistory: Hashable, Sendable {
    private struct WorkloadMark: Hashable, Sendable {
        var at: Moment
        var confirmed: Int
        var violations: Int
    }

    private struct CanaryMark: Hashable, Sendable {
        var at: Moment
        var check: CanaryCheck
    }

    /// Ten minutes of the canary; those around elections stay longer, as many again.
    static let writeLimit = 30_000
    /// Ten minutes of the checks of workload and canary.
    static let checkLimit = 600
    /// A write that took longer than this waited for the cluster.
    package static let waitLimit = TimeSpan.milliseconds(100)

    /// In order of being due.
    package private(set) var all: [CanaryWrite] = []
    /// Writes at the front that are kept only because they belong to elections.
    private var keptCount = 0
    private var workloadChecks: [WorkloadMark] = []
    private var canaryChecks: [CanaryMark] = []

    /// The writes that were due in this time.
    package subscript(from start: Moment, to end: Moment) -> ArraySlice<CanaryWrite> {
        let first = all.partitioningIndex { $0.dueAt >= start }
        return all[first..<max(first, all.partitioningIndex { $0.dueAt >= end })]
    }

    mutating func add(_ writes: [CanaryWrite], keepingAround elections: [Election]) {
        for write in writes { all.insert(write, at: all.lastIndex { $0.dueAt <= write.dueAt }.map { $0 + 1 } ?? 0) }
        while all.count - keptCount > Self.writeLimit { forget(keepingAround: elections[...]) }
    }

    /// Drops the oldest quarter of the writes, except those around elections. These have a limit of their own.
    private mutating func forget(keepingAround elections: ArraySlice<Election>) {
        let old = keptCount..<keptCount + Self.writeLimit / 4
        var elections = elections
        let kept = all[old].filter { write in
            elections = elections.drop { write.dueAt.since($0.end) > .seconds(2) }
            return elections.first.map { $0.lostAt.since(write.dueAt) < .seconds(2) } ?? false
        }
        all.replaceSubrange(old, with: kept)
        keptCount += kept.count
        guard keptCount > Self.writeLimit else { return }
        all.removeFirst(Self.writeLimit / 4)
        keptCount -= Self.writeLimit / 4
    }

    mutating func add(_ sample: WorkloadSample) {
        let verdict = sample.verdict
        let mark = WorkloadMark(at: sample.at, confirmed: verdict.confirmedWrites, violations: verdict.violations.count)
        if verdict.acknowledgedWrites > 0 { workloadChecks.append(mark, limit: Self.checkLimit) }
    }

    mutating func add(_ check: CanaryCheck, at now: Moment) {
        canaryChecks.append(CanaryMark(at: now, check: check), limit: Self.checkLimit)
    }

    /// Counts the writes that were under way between the loss of the leader and the first success afterwards. Later
    /// failures have other causes.
    func cost(of election: Election) -> Election.ClientCost? {
        guard let electedAt = election.electedAt else { return nil }
        let end = election.committedAt ?? electedAt
        let window = self[from: election.lostAt.earlier(by: .seconds(5)), to: end.later(by: .seconds(3))]
            .filter { $0.endedAt >= election.lostAt }
        // The number of affected writes is known once one is acknowledged again.
        guard window.contains(where: { $0.dueAt <= end }),
            let back = window.filter({ $0.endedAt >= electedAt && $0.outcome != .failed }).map(\.endedAt).min()
        else { return nil }
        let hit = window.filter { $0.dueAt <= max(end, back) }
        return Election.ClientCost(
            firstAcknowledged: back, failed: hit.count { $0.outcome == .failed },
            retried: hit.count { $0.outcome == .retried }, writes: hit.count)
    }

    /// By the workload's checker and by the watch on the canary's key, as far as they ran.
    /// - Parameter next: the loss of the next leader.
    func check(of election: Election, until next: Moment) -> Election.WriteCheck? {
        guard let committedAt = election.committedAt ?? election.electedAt else { return nil }
        let span = committedAt..<max(committedAt, min(next, committedAt.later(by: .seconds(10))))
        var found: Election.WriteCheck?
        if let after = workloadChecks.last(where: { span.contains($0.at) }) {
            let before = workloadChecks.last { $0.at <= election.lostAt }?.violations ?? 0
            // The checker keeps twenty violations, so the number of new ones is not known beyond that.
            if before < 20 { found = .init(lost: max(0, after.violations - before), checked: after.confirmed) }
        }
        if let after = canaryChecks.last(where: { span.contains($0.at) })?.check, after.confirmed + after.lost > 0 {
            // Each start of the canary counts anew.
            let before = canaryChecks.last { $0.at <= election.lostAt }?.check
            let lost = max(0, after.lost - (before.map { $0.acknowledged <= after.acknowledged ? $0.lost : 0 } ?? 0))
            found = .init(lost: (found?.lost ?? 0) + lost, checked: (found?.checked ?? 0) + after.confirmed)
        }
        return found
    }
}
