import Base
import QuarterdeckModel

/// Collects everything that is reported about a cluster into the rows that alert rules read. A value without clock or I/O.
struct AlertWatch: Sendable {
    private struct Latencies {
        var fsync: LatencyHistogram?
        var commit: LatencyHistogram?
        var roundTrip: LatencyHistogram?
    }

    /// The counts since the last row.
    private struct Growth {
        /// Read from `/metrics`.
        var read = Latencies()
        /// Reported by our own nodes: the same figures in different buckets.
        var streamed = Latencies()
        var leaderChanges = 0
        var failedProposals = 0
    }

    private(set) var window: [AlertSample] = []
    private(set) var cluster: ClusterState?
    private var growth: [MemberID: Growth] = [:]
    private var quotas: [MemberID: Int64] = [:]
    /// Faults that this console has enabled.
    private var faults: [Fault] = []
    /// The time since which each problem has existed without a break.
    private var problems: [Problem.Kind: Moment] = [:]
    private var elections = 0
    /// The last act of the user that may have caused an election, and the highest term at the end of the last row.
    private var actedAt: Moment?
    private var lastTerm: Term?

    /// An election follows its cause within this time, and the members' metrics report it.
    private static let consequenceMilliseconds: Int64 = 15_000
    /// Events are numbered. A repeated number is an update of the same event.
    private var lastEvent: UInt64 = 0
    private var rowStart: Moment
    /// Slow motion runs now, and has run since the last row.
    private var slowMotion = (isOn: false, isInRow: false)

    init(now: Moment) { rowStart = now }

    mutating func receive(_ event: DataEvent, at now: Moment) {
        switch event {
        case .cluster(let state):
            cluster = state
            lastTerm = lastTerm ?? state.members.compactMap(\.term).max()
            _ = present(at: now)
        case .faults(let active):
            // The end of a fault may cause an election, too.
            if isUserAtWork(at: now) { actedAt = now }
            faults = active.map(\.fault)
        case .events(let events):
            for event in events where event.id > lastEvent {
                lastEvent = event.id
                switch event.kind {
                case .elected(_, _?, _, _, _, _): elections += isUserAtWork(at: now) ? 0 : 1
                case .memberDown(_, _, byYou: true, _), .paused, .resumed, .isolated, .rejoined, .transferRequested:
                    actedAt = now
                default: break
                }
            }
        case .time(let time):
            if slowMotion.isOn || time.mode != .normal { (slowMotion.isInRow, actedAt, problems) = (true, now, [:]) }
            slowMotion.isOn = time.mode != .normal
        case .members(.deployment(_?)): actedAt = now
        case .metrics(let samples):
            for sample in samples {
                quotas[sample.node] = sample.quotaBytes ?? quotas[sample.node]
                var grown = growth[sample.node] ?? Growth()
                AlertWatch.add(sample.walFsync, to: &grown.read.fsync)
                AlertWatch.add(sample.backendCommit, to: &grown.read.commit)
                AlertWatch.add(sample.peerRoundTrip, to: &grown.read.roundTrip)
                grown.leaderChanges += sample.leaderChanges
                grown.failedProposals += sample.proposalsFailed
                growth[sample.node] = grown
            }
        case .samples(let samples):
            for sample in samples {
                var grown = growth[sample.node] ?? Growth()
                for stage in sample.stages {
                    if stage.stage == .logWrite { AlertWatch.add(stage.histogram, to: &grown.streamed.fsync) }
                    if stage.stage == .backendCommit { AlertWatch.add(stage.histogram, to: &grown.streamed.commit) }
                }
                let trips = sample.peers.compactMap(\.roundTripMicroseconds)
                if !trips.isEmpty {
                    var histogram = LatencyHistogram()
                    for trip in trips { histogram.record(microseconds: trip) }
                    AlertWatch.add(histogram, to: &grown.streamed.roundTrip)
                }
                growth[sample.node] = grown
            }
        default: break
        }
    }

    /// Whether the user has caused the elections of this moment. Those that a slow disk or link causes are a finding.
    private func isUserAtWork(at now: Moment) -> Bool {
        let isSplit = faults.contains { fault in
            switch fault {
            case .cut, .isolate, .partition, .pause, .kill, .stop, .tornTail: true
            case .wire, .disk, .clock, .client, .data: false
            }
        }
        return isSplit || actedAt.map { now - $0 < AlertWatch.consequenceMilliseconds } ?? false
    }

    /// The current problems, each with its start.
    private mutating func present(at now: Moment) -> [Problem] {
        guard let cluster, cluster.isSeen else { return [] }
        let list = cluster.problems(at: now, faults: faults).map { problem in
            var problem = problem
            problem.since = min(problems[problem.kind] ?? now, problem.since ?? now)
            return problem
        }
        problems = Dictionary(list.map { ($0.kind, $0.since ?? now) }) { first, _ in first }
        return list
    }

    private static func add(_ histogram: LatencyHistogram?, to sum: inout LatencyHistogram?) {
        guard let histogram else { return }
        if sum == nil { sum = histogram } else { sum?.add(histogram) }
    }

    /// Closes a row with everything since the last one, and drops rows that are too old for any rule.
    mutating func close(at now: Moment) {
        defer { (growth, elections, rowStart) = ([:], 0, now) }
        // Slow motion stretches every figure and every problem, so the alerts stay as they were before it.
        if exchange(&slowMotion.isInRow, with: slowMotion.isOn) {
            lastTerm = cluster?.members.compactMap(\.term).max() ?? lastTerm
            return
        }
        // The state of a cluster that does not answer is not known.
        guard let cluster, cluster.isSeen else {
            (window, problems) = ([], [:])
            return
        }
        var sample = AlertSample(at: now, spanMilliseconds: max(1, now - rowStart), members: cluster.members.map { member($0) })
        // etcd also counts the first leader after a restart, and one that it has lost and found again.
        let term = cluster.members.compactMap(\.term).max()
        let newest = term?.rawValue ?? 0
        let newTerms = isUserAtWork(at: now) ? 0 : Int(clamping: newest - min(newest, lastTerm?.rawValue ?? 0))
        lastTerm = term ?? lastTerm
        for place in sample.members.indices {
            sample.members[place].leaderChanges = min(sample.members[place].leaderChanges, newTerms)
        }
        sample.problems = present(at: now)
        sample.elections = elections
        sample.backup = cluster.backup
        // After a clock was set back, old rows cannot be compared with new ones.
        if let last = window.last, last.at > now { window = [] }
        window.append(sample)
        window.removeAll { now - $0.at > AlertRules.windowMilliseconds }
    }

    private func member(_ state: MemberState) -> AlertSample.Member {
        var member = AlertSample.Member(name: state.name)
        (member.databaseBytes, member.usedBytes, member.quotaBytes) = (state.limitedBytes, state.dbSizeInUseBytes, state.quotaBytes ?? quotas[state.id])
        if state.isQuotaOnUsedBytes == true { member.fileBytes = state.dbSizeBytes }
        guard let grown = growth[state.id] else { return member }
        member.fsync = grown.read.fsync ?? grown.streamed.fsync
        member.commit = grown.read.commit ?? grown.streamed.commit
        member.roundTrip = grown.read.roundTrip ?? grown.streamed.roundTrip
        (member.leaderChanges, member.failedProposals) = (grown.leaderChanges, grown.failedProposals)
        return member
    }
}
