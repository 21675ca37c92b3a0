import Base
import QuarterdeckModel

/// Remembers stalls and passing problems for `RecurrenceRules`. A value without clock or I/O.
package struct TroubleHistory: Sendable {
    /// In the order of how much each reveals about the cause.
    package enum Sign: Int, CaseIterable, Hashable, Sendable {
        case defragmentation
        /// A probe that needs only the member's process.
        case process
        case fsync, backendCommit, disconnection
        /// The clients' calls, by the member's metrics.
        case writes, reads
        /// The observer's other probes.
        case status, confirmation, commit, connection
        case readIndex, heartbeats, failures
    }

    enum Key: Hashable, Sendable {
        /// The member `.none` is the leader of that moment, which a long stall replaces.
        case stall(Sign, MemberID)
        case problem(Problem.Kind)
    }

    typealias Occurrence = Occurrences.Occurrence

    /// All causes of slowness count as this problem.
    static let slowness: Problem.Kind = .alert(.slowCalls, nil)
    /// The elections and lost connections of planned work are this close to it.
    private static let plannedSpan = TimeSpan.seconds(10)
    /// Just below the shortest timeout of a probe, and an election timeout.
    static let timeout = TimeSpan.milliseconds(900)

    let thresholds: Thresholds
    private(set) var occurrences: [Key: Occurrences] = [:]
    /// The last text of each problem in `occurrences`.
    private(set) var problems: [Problem.Kind: Problem] = [:]
    /// From the first page of each member.
    private(set) var totals: [MemberID: (at: Moment, totals: StallTotals)] = [:]
    /// The usual duration of each probe.
    private var baselines: [Key: TimeSpan] = [:]
    private var members: [MemberState] = []
    private var faults: [Fault] = []
    private var historyNumber: Int?
    private var isPlayground: Bool = false
    private var plannedAt: Moment?
    /// The last time at which the cluster had no leader.
    private var leaderlessAt: Moment?

    package init(_ thresholds: Thresholds) { self.thresholds = thresholds }

    /// The time since the last stall. nil: none is remembered.
    func timeSinceStall(at now: Moment) -> TimeSpan? {
        occurrences.compactMap { key, list -> TimeSpan? in
            guard case .stall = key else { return nil }
            return list.all.last.map { now.since($0.from) }
        }.min()
    }

    // MARK: Planned work

    /// Takes each state of the cluster.
    package mutating func follow(_ history: ClusterHistory, at now: Moment) {
        let cluster: ClusterState = history.cluster
        let old: [MemberState] = exchange(&members, with: cluster.members)
        isPlayground = cluster.kind == .playground
        var isChanged: Bool = historyNumber != cluster.historyNumber || faults != history.faults
        historyNumber = cluster.historyNumber
        faults = history.faults
        if !old.isEmpty, Set(old.map(\.id)) != Set(members.map(\.id)) { isChanged = true }
        for (before, member) in zip(old, members) where before.id == member.id {
            if let was = before.version, let version = member.version, was != version { isChanged = true }
            if let was = before.release, let release = member.release, was != release { isChanged = true }
            guard before.isDown != member.isDown else { continue }
            excuse(since: now, at: now)
            // Members that stop in turn are a rolling restart.
            for other in members where member.isDown && other.id != member.id {
                occurrences[.problem(.down(other.id))] = nil
            }
        }
        if isChanged {
            occurrences = [:]
            baselines = [:]
            totals = totals.filter { entry in members.contains { $0.id == entry.key } }
            plannedAt = now
        }
        plannedAt = plannedAt.map { min($0, now) }
        for key in occurrences.keys { occurrences[key]?.forgetOld(at: now) }
        occurrences = occurrences.filter { !$0.value.all.isEmpty }
        problems = problems.filter { occurrences[.problem($0.key)] != nil }
    }

    /// A restart or an action of the user explains the trouble around this time. A member's absence still counts.
    package mutating func excuse(since start: Moment, at now: Moment) {
        plannedAt = now
        for key in occurrences.keys where !key.isAbsence {
            occurrences[key]?.remove { start.since($0.until) < Self.plannedSpan }
        }
    }

    mutating func add(_ occurrence: Occurrence?, to key: Key) {
        guard let occurrence else {
            occurrences[key]?.close()
            return
        }
        // A playground shares its processors with this console, and its faults are the user's.
        if isPlayground, !key.isAboutDisk { return }
        if let plannedAt, occurrence.from.since(plannedAt) < Self.plannedSpan, !key.isAbsence { return }
        if let leaderlessAt, occurrence.from.since(leaderlessAt) < Self.plannedSpan, key.needsLeader { return }
        occurrences[key, default: Occurrences()].add(occurrence)
    }

    // MARK: Observations

    /// - Parameter isConfirmed: a whole inspection has found them. Otherwise a problem needs two looks.
    package mutating func take(_ found: [Problem], isConfirmed: Bool, at now: Moment) {
        let weight: TimeSpan = Thresholds.Recurrence.long / (isConfirmed ? 1 : 2)
        if found.contains(where: { $0.kind == .noQuorum || $0.kind == .noLeader }) {
            leaderlessAt = now
            for key in occurrences.keys where key.needsLeader {
                occurrences[key]?.remove { now.since($0.until) < Self.plannedSpan }
            }
        }
        var present: Set<Problem.Kind> = []
        for problem in found where problem.severity > .note && !problem.isRecurring && problem.kind.comesAndGoes {
            let kind: Problem.Kind = problem.kind.rule?.isAboutSpeed == true ? Self.slowness : problem.kind
            guard present.insert(kind).inserted else { continue }
            // Slow calls outlast their cause by some seconds. That text would hide the cause until the next time.
            let isTail: Bool = problem.kind == Self.slowness && occurrences[.problem(kind)]?.isOpen == true
            if !isTail { problems[kind] = problem }
            add(Occurrence(from: now, until: now, stalled: weight), to: .problem(kind))
        }
        // One outage may show the same problem at its start and at its end, and others in between.
        let newest: Moment? = present.compactMap { occurrences[.problem($0)]?.all.last?.from }.max()
        for kind in problems.keys where !present.contains(kind) {
            // A lost quorum, or a pause in the evidence, hides an absence. Only the member's return ends it.
            if case .down(let id) = kind, members.contains(where: { $0.id == id && !$0.isUp }) { continue }
            guard let start = occurrences[.problem(kind)]?.all.last?.from else { continue }
            if newest.map({ start.since($0) > Self.plannedSpan }) ?? true { add(nil, to: .problem(kind)) }
        }
    }

    /// Takes the duration of a probe, also of one that has timed out.
    package mutating func take(
        _ sign: Sign, of member: MemberID, took: TimeSpan, _ history: ClusterHistory, at now: Moment
    ) {
        let key: Key = .stall(sign, member)
        let usual: TimeSpan = min(baselines[key] ?? took, took)
        // The baseline follows a longer link slowly.
        baselines[key] = usual + .milliseconds(1)
        let wait: TimeSpan = took - usual
        let start: Moment = now.earlier(by: took)
        // A long link loses packets, and a probe waits only for the rest of a stall.
        let isStall: Bool = wait >= thresholds.stall + max(usual, min(usual * 10, .milliseconds(600)))
        let stalled: TimeSpan = (wait * 3 / 2).truncated(to: .milliseconds(1))
        let stall = Occurrence(from: start, until: now, stalled: stalled, longest: wait)
        add(isStall ? stall : nil, to: key)
        guard history.latency.leader(at: Second(start).previous) == member else { return }
        if !isStall || wait >= Self.timeout { add(isStall ? stall : nil, to: .stall(sign, .none)) }
    }

    /// Takes each page of a member, and keeps the first.
    package mutating func take(_ first: StallTotals, of member: MemberID, at now: Moment) {
        if totals[member] == nil, !isPlayground { totals[member] = (now, first) }
    }
}

extension TroubleHistory.Key {
    fileprivate var isAbsence: Bool {
        switch self {
        case .problem(.down), .problem(.unanswered): true
        default: false
        }
    }

    /// Such calls wait while there is no leader, which is a problem of its own.
    fileprivate var needsLeader: Bool {
        guard case .stall(let sign, _) = self else { return false }
        return [.writes, .reads, .confirmation, .commit, .connection, .readIndex, .failures].contains(sign)
    }

    fileprivate var isAboutDisk: Bool {
        switch self {
        case .stall(.fsync, _), .stall(.backendCommit, _): true
        default: false
        }
    }
}

extension MemberState {
    fileprivate var isDown: Bool { presence.state == .down }
}

extension Problem.Kind {
    /// The others are risks, steps of planned work, or counts of past events.
    fileprivate var comesAndGoes: Bool {
        switch self {
        case .unanswered, .noQuorum, .noLeader, .noSpace, .down, .cutOff, .behind, .clocks: true
        case .check(let topic, _): topic.claim != .restart && topic != .endpoints
        case .alert(let rule, _): rule.isAboutSpeed || rule == .refusedCalls || rule == .failedProposals
        default: false
        }
    }
}
