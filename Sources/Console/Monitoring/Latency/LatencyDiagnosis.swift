import Base
import QuarterdeckModel

import enum QuarterdeckModel.CallKind

/// Compares the calls of a scope with those before, and divides the added time among the suspects. A pure function of
/// the history, so that a session and its replay agree.
package struct LatencyDiagnosis: Hashable, Sendable {
    /// The values of "now" are those of this time, unless a cursor names other seconds.
    package static let nowSpan = TimeSpan.seconds(10)
    /// A slowdown that is older counts as the baseline.
    private static let memory = TimeSpan.minutes(20)
    private static let beforeSpan = TimeSpan.seconds(60)

    package let scope: LatencyScope
    package let keys: [LatencyKey]
    package let source: CallSource?
    /// The seconds before the slowdown, or else the minute before.
    package let before: Range<Second>
    package let now: Range<Second>
    /// The median of the seconds' means. nil: there were no calls.
    package let meanBefore: TimeSpan?
    package let meanNow: TimeSpan?
    /// Whether the calls are slower now than before.
    package let isSlower: Bool
    /// The slowdown that `now` is a part of.
    package let slowdown: Slowdown?
    /// The last one that ended before `now` did.
    package let earlier: Slowdown?
    /// No call has been measured lately. `now` is then a part of that time.
    package let stall: CallStall?
    /// The members that got the slower calls. Empty if they are not known.
    package let slowMembers: [String]
    /// In a fixed order.
    package private(set) var suspects: [LatencySuspect] = []

    /// - Parameters:
    ///   - second: the present one, which is not complete.
    ///   - cursor: the seconds to diagnose. nil: the last ones.
    package init(
        _ history: LatencyHistory, _ scope: LatencyScope, cluster: ClusterState, at second: Second,
        cursor: Range<Second>? = nil
    ) {
        self.init(measuring: history, scope, cluster: cluster, at: second, cursor: cursor)
        self = explained(history, cluster)
    }

    /// Leaves out the suspects, which are most of the work.
    private init(
        measuring history: LatencyHistory, _ scope: LatencyScope, cluster: ClusterState, at second: Second,
        cursor: Range<Second>?
    ) {
        self.scope = scope
        var now = cursor ?? second.preceding(Self.nowSpan)
        keys = history.keys(scope, members: cluster.members.map(\.id), at: now.lowerBound)
        source = history.source(of: scope, at: now.lowerBound)
        let all = Slowdown.all(in: history.means(keys, min(second, now.lowerBound.earlier(by: Self.memory))..<second))
        slowdown = all.last { $0.seconds.overlaps(now) && (cursor != nil || !$0.isOver) }
        earlier = all.last { $0.isOver && $0.seconds.upperBound <= now.upperBound }
        stall = cursor == nil ? CallStall(history, scope, keys: keys, cluster: cluster, at: second) : nil
        if let stall {
            now = now.clamped(to: stall.seconds)
        } else if let slowdown {
            now = now.clamped(to: slowdown.seconds)
        } else if cursor == nil, let earlier, now.contains(earlier.seconds.upperBound) {
            now = earlier.seconds.upperBound..<now.upperBound
        }
        self.now = now
        let end = stall?.seconds.lowerBound ?? now.lowerBound
        let recent = end.preceding(Self.beforeSpan)
        let isAfter = earlier.map { recent.overlaps($0.seconds) || $0.seconds.upperBound == now.lowerBound } ?? false
        before = slowdown?.before ?? (isAfter ? earlier?.before : nil) ?? recent
        (meanBefore, meanNow) = (history.level(keys, before), history.level(keys, now))
        var added = TimeSpan.zero
        if let meanBefore, let meanNow, slowdown != nil, Slowdown.isSlow(meanNow, usual: meanBefore) {
            added = meanNow - meanBefore
        }
        isSlower = added > .zero
        let usual = meanBefore ?? .zero
        let isCalled = isSlower && source != .store
        let slowKeys = keys.filter { isCalled && Slowdown.isSlow(history.level([$0], now) ?? .zero, usual: usual) }
        let nodes = Set(slowKeys.map(\.node))
        slowMembers = nodes.contains(0) ? [] : cluster.members.filter { nodes.contains($0.id) }.map(\.name)
    }

    private func explained(_ history: LatencyHistory, _ cluster: ClusterState) -> LatencyDiagnosis {
        var result = self
        var seconds: Range<Second> = now
        // The metrics and probes of one second at a cursor are too few to distinguish the parts.
        if let slowdown, slowdown.isOver, !cluster.isPushed, now.length < Self.nowSpan / 2 {
            let around = now.lowerBound.earlier(by: Self.nowSpan / 2)..<now.upperBound.later(by: Self.nowSpan / 2)
            seconds = around.clamped(to: slowdown.seconds)
        }
        let path = CallPath(history, scope, keys: keys, cluster: cluster, before: before, now: seconds)
        result.suspects = path.suspects(of: (isWhole ? meanBefore : nil, whole), sharing: isSlower ? added : .zero)
        return result
    }

    /// The suspects that have a share in the added time, the largest first.
    package var causes: [LatencySuspect] { suspects.filter { $0.percent > 0 }.sorted { $0.percent > $1.percent } }
    package var unmeasuredPercent: Int { 100 - suspects.reduce(0) { $0 + $1.percent + $1.minorPercent } }

    /// Whether the values are those of whole calls.
    private var isWhole: Bool {
        if case .members = scope.subject { false } else { source != .store || scope.subject == .ownReads }
    }

    /// The time of one call. nil: only its parts are measured.
    package var whole: TimeSpan? { isWhole ? meanNow : nil }
    /// The time of a call that no part accounts for.
    package var unmeasured: TimeSpan? { whole.map { suspects.compactMap(\.time).reduce($0, -) } }

    private var added: TimeSpan { (meanNow ?? .zero) - (meanBefore ?? .zero) }

    /// The diagnosis that matters most: of calls that hang, of those that lose the most time, or else of the first kind
    /// that has calls. The observer's own reads count only if no program's calls are slower, or if they explain them.
    package static func foremost(
        _ history: LatencyHistory, program: String? = nil, node: MemberID? = nil, cluster: ClusterState,
        at second: Second, cursor: Range<Second>? = nil
    ) -> LatencyDiagnosis {
        func diagnose(_ subject: LatencyScope.Subject) -> LatencyDiagnosis {
            let scope = LatencyScope(subject, program: program, node: node)
            return LatencyDiagnosis(
                measuring: history, scope, cluster: cluster, at: second, cursor: cursor)
        }
        let all = history.subjects(program: program, members: cluster.members.map(\.id), at: second).map(diagnose)
        let isAnyAnswered = all.contains { $0.meanNow != nil }
        let hanging = all.filter { one in
            guard let stall = one.stall, let evidence = stall.evidence else { return false }
            if case .openCall = evidence { return true }
            // Beside calls that are answered, weaker evidence counts only for a while.
            return !isAnyAnswered || one.scope.subject != .ownReads && stall.seconds.length < beforeSpan
        }
        let latest = hanging.compactMap { $0.stall?.seconds.lowerBound }.max() ?? .epoch
        let first = hanging.first { latest.since($0.stall?.seconds.lowerBound ?? .epoch) <= CallStall.shortest }
        if let first { return first.explained(history, cluster) }
        // A part of the calls shows less than whole calls, and least without a cause.
        func rank(_ one: LatencyDiagnosis) -> (Int, Int, Double) {
            let isWhole = one.scope.subject != .ownReads && one.scope.subject != .calls(.other) && one.source != .store
            let rate = isWhole ? max(1, history.rate(one.keys, one.now) ?? 0) : 1
            return (
                isWhole ? 1 : 0, isWhole || !one.causes.isEmpty ? 1 : 0, Double(one.added.microseconds) * Double(rate)
            )
        }
        // Whole calls are ranked without their causes. If the worst has one, no other needs to be explained.
        let whole = all.filter { $0.isSlower && rank($0).0 == 1 }.max { rank($0) < rank($1) }
        if let worst = whole?.explained(history, cluster), !worst.causes.isEmpty { return worst }
        let slower = all.filter(\.isSlower).map { $0.explained(history, cluster) }
        if let worst = slower.max(by: { rank($0) < rank($1) }) {
            let alike = slower.filter { !$0.causes.isEmpty && $0.added * 3 >= worst.added * 2 }
                .filter { $0.added <= worst.added * 2 }
            return worst.causes.isEmpty ? alike.max { rank($0) < rank($1) } ?? worst : worst
        }
        let isStorePart = { (one: LatencyDiagnosis) in one.source == .store && one.scope.subject != .ownReads }
        let wholeFirst = all.filter { !isStorePart($0) } + all.filter(isStorePart)
        let current = wholeFirst.first { $0.meanNow != nil || $0.stall?.seconds.length ?? .forever < nowSpan }
        let hasCalls = cluster.kind != .attached || history.source == .ledger
        return (current ?? all.first ?? diagnose(hasCalls ? .calls(.put) : .members(.walFsync)))
            .explained(history, cluster)
    }
}

extension LatencyHistory {
    /// The kinds of calls that have values, and the observer's own reads.
    package func subjects(program: String?, members: [MemberID], at second: Second) -> [LatencyScope.Subject] {
        (CallKind.allCases.map(LatencyScope.Subject.calls) + (program == nil ? [.ownReads] : [])).filter { subject in
            keys(LatencyScope(subject, program: program), members: members, at: second).contains { series[$0] != nil }
        }
    }

    /// The median of the seconds' values, so that one slow second does not change it.
    package func level(_ keys: [LatencyKey], _ range: Range<Second>) -> TimeSpan? {
        means(keys, range).map(\.mean).median ?? level(keys, range, of: \.histogram.mean)
    }

    func level(_ keys: [LatencyKey], _ range: Range<Second>, of value: (Slot) -> TimeSpan?) -> TimeSpan? {
        let own = slots(keys, range)
        // A page of metrics covers the seconds before it, too.
        let next = own.isEmpty ? slots(keys, range.upperBound..<range.upperBound.later(by: .seconds(5))).prefix(1) : []
        return (own + next.filter { $0.firstSecond < range.upperBound }).compactMap(value).median
    }
}
