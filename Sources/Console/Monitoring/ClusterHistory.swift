import Base
import QuarterdeckModel

/// The recent metrics of a cluster, for its `Assessment`. A value without clock or I/O. All lists are bounded by time.
package struct ClusterHistory: Sendable {
    /// The growth of a member's counters between two readings of `/metrics`.
    struct Counts: Sendable {
        var member: MemberID
        var at: Moment
        var interval: TimeSpan
        var failedProposals: Int
        var activity: MemberActivity
    }

    struct LeaderChange: Sendable {
        /// From the last sight of the old leader to the first sight of the new one.
        var during: ClosedRange<Moment>
        var previous: MemberID
        var term: Term
        /// The number of terms that it took.
        var terms: Int
        /// The old leader was restarted on purpose.
        var isPlanned: Bool = false
        /// nil: not known.
        var isHandOver: Bool?

        var at: Moment { during.upperBound }
    }

    private static let latencySpan = TimeSpan.minutes(2)
    private static let sizeSampling = (interval: TimeSpan.minutes(1), kept: TimeSpan.minutes(20))
    /// An election follows its cause within this time, and the members' metrics report it.
    private static let consequenceSpan = TimeSpan.seconds(15)
    /// A reported start is up to a second early, and a poll shows the end of a leader a second late.
    private static let startError = TimeSpan.seconds(2)

    private(set) var cluster: ClusterState
    private(set) var latency = LatencyHistory()
    private(set) var counts: [Counts] = []
    private(set) var sizes: [(at: Moment, bytes: [MemberID: Int64])] = []
    /// The faults of a playground that are on.
    private(set) var faults: [Fault] = []
    /// When a fault ended last. It explains the slow samples before that time.
    private(set) var healedAt: Moment?
    /// The changes of the leader that the user has not caused: as seen here, and as the members count them.
    private(set) var elections: [LeaderChange] = []
    private(set) var reportedElections: [(at: Moment, member: MemberID, count: Int)] = []
    /// The last time at which the cluster was seen without a leader, or with a new one.
    private(set) var leaderlessAt: Moment?
    /// The term of the newest election. Its event comes again when its record changes.
    private var electedTerm = Term.zero
    /// The last action of the user that may have caused an election.
    private var actedAt: Moment?

    package init(_ cluster: ClusterState) { self.cluster = cluster }

    package mutating func receive(_ event: DataEvent, at now: Moment) {
        switch event {
        case .cluster(let state): take(state, at: now)
        case .metrics(let samples): for sample in samples { take(sample, at: now) }
        case .faults(let active):
            // The end of a fault may cause an election too.
            if isUserAtWork(at: now) { actedAt = now }
            let before = exchange(&faults, with: active.map(\.fault))
            if before.contains(where: { $0.kind != .client && !faults.contains($0) }) { healedAt = now }
        case .events(let events):
            if events.contains(where: \.isUserAction) { actedAt = now }
            for record in events.compactMap(\.election) { take(record, at: now) }
        case .members(.deployment(_?)): actedAt = now
        default: break
        }
        latency.handle(event, cluster: cluster, at: now)
    }

    /// Takes the duration of one of the observer's probes.
    package mutating func record(_ probe: LatencyKey.What, of member: MemberID, took: TimeSpan, at now: Moment) {
        let longest = TimeSpan.microseconds(Int64(Bounds.count.upperBound))
        latency.record(took.clamped(to: .zero...longest), LatencyKey(probe, node: member), Second(now))
    }

    /// The changes of the leader that were neither hand-overs nor the effect of a planned restart.
    var unplannedElections: [LeaderChange] {
        elections.filter { !$0.isPlanned && $0.isHandOver != true }
    }

    /// The times of those in which the leader is known to have failed.
    package var failovers: [Moment] { unplannedElections.filter { $0.isHandOver != nil }.map(\.at) }

    /// Each planned restart accounts for the nearest election in which its member lost the leadership.
    package mutating func excuseElections(for log: RestartLog) {
        for restart in log.restarts where restart.isPlanned {
            let place: Int? = elections.lastIndex {
                $0.previous == restart.member && $0.during.lowerBound.since(restart.at) < Self.startError
                    && restart.at.since($0.at) < RestartLog.absence
            }
            if let place { elections[place].isPlanned = true }
        }
    }

    /// Slow motion has stretched all durations, and its elections are the user's.
    package mutating func slowMotionEnded(at now: Moment) {
        latency.forget(before: .distantFuture)
        (counts, elections, reportedElections, actedAt, leaderlessAt) = ([], [], [], now, now)
    }

    /// The member's recent fsyncs. An idle etcd writes rarely, so its time is longer than that of our own nodes.
    package func fsyncs(of member: MemberID, at now: Moment) -> LatencyHistogram? {
        let keys = latency.keys(.walFsync, nodes: [member])
        let span = keys[0].what == .scraped(.walFsync) ? Self.latencySpan : .seconds(10)
        let end = latency.series[keys[0]]?.fine.last?.second ?? Second(now)
        return latency.sum(keys, end.earlier(by: span)..<end.next)?.histogram
    }

    private mutating func take(_ state: ClusterState, at now: Moment) {
        if state.historyNumber != cluster.historyNumber {
            let active = faults
            self = ClusterHistory(state)
            faults = active
        }
        cluster = state
        if state.leader == nil, state.members.contains(where: { $0.hearsLeader == false }) { leaderlessAt = now }
        forgetOld(at: now)
    }

    private mutating func take(_ record: ElectionRecord, at now: Moment) {
        defer { electedTerm = max(electedTerm, record.term) }
        if record.term > electedTerm, let previous = record.previous, let fromTerm = record.fromTerm {
            leaderlessAt = now
            let start = [record.lostAfter, record.electedAfter, record.lostAt].compactMap(\.self).reduce(now, min)
            let terms = Int(min(1_000, record.term.rawValue - fromTerm.rawValue))
            let change = LeaderChange(during: start...now, previous: previous, term: record.term, terms: terms)
            if !isUserAtWork(at: now) { elections.append(change) }
        }
        if let place = elections.lastIndex(where: { $0.term == record.term }) {
            elections[place].isHandOver = record.isHandOver
        }
    }

    private mutating func take(_ sample: MetricsSample, at now: Moment) {
        counts.append(
            Counts(
                member: sample.node, at: now, interval: sample.interval,
                failedProposals: sample.proposalsFailed, activity: sample.activity ?? MemberActivity()))
        guard sample.leaderChanges > 0, !isUserAtWork(at: now) else { return }
        reportedElections.append((now, sample.node, sample.leaderChanges))
    }

    /// Also drops what seems to be in the future, after the clock was set back.
    private mutating func forgetOld(at now: Moment) {
        func isOld(_ at: Moment, _ limit: TimeSpan) -> Bool { !(.zero..<limit).contains(now.since(at)) }
        counts.removeAll { isOld($0.at, .minutes(1)) }
        elections.removeAll { isOld($0.at, Thresholds.leaderChanges.window) }
        reportedElections.removeAll { isOld($0.at, Thresholds.leaderChanges.window) }
        leaderlessAt = leaderlessAt.map { min($0, now) }
        guard sizes.last.map({ isOld($0.at, Self.sizeSampling.interval) }) ?? true else { return }
        sizes.removeAll { isOld($0.at, Self.sizeSampling.kept) }
        sizes.append((now, cluster.members.reduce(into: [:]) { $0[$1.id] = $1.limitedBytes }))
        latency.forget(before: Second(now).earlier(by: Self.latencySpan))
    }

    /// Whether the user has caused the elections of this moment. Those that a slow disk or link causes are a finding.
    private func isUserAtWork(at now: Moment) -> Bool {
        faults.contains(where: \.separatesNodes) || actedAt.map { now.since($0) < Self.consequenceSpan } ?? false
    }
}

extension MetricsSample {
    /// The time since the member's previous page.
    var interval: TimeSpan { .milliseconds(spanMilliseconds) }
    var start: Moment { at.earlier(by: interval) }
    package var span: ClosedRange<Moment> { start...at }
}

extension ClusterEvent {
    fileprivate var isUserAction: Bool {
        switch kind {
        case .memberDown(_, _, byYou: true, _), .paused, .resumed, .isolated, .rejoined, .transferRequested: true
        default: false
        }
    }
}
