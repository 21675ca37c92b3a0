import Base
import QuarterdeckLedger
import QuarterdeckModel

import enum QuarterdeckModel.CallKind

/// The latencies of the last hour: of the programs' calls, of the observer's own, and of the members' work. It takes
/// the same events from a session and from a recording. All lists are bounded.
package struct LatencyHistory: Hashable, Sendable {
    package typealias Slot = LatencySeries.Slot

    /// What `/metrics` counted in one second, for all members together.
    package struct Counts: Hashable, Sendable {
        package var proposals = 0
        package var failedProposals = 0
        package var leaderChanges = 0
    }

    package struct FaultSpan: Hashable, Sendable {
        package var fault: ActiveFault
        package var until: Moment?
    }

    /// The oldest call of a program that has no response yet.
    package struct Wait: Hashable, Sendable {
        package var program: String
        package var since: Second
        /// The members that the program is connected to.
        var members: [MemberID]
    }

    struct LeaderTerm: Hashable {
        var leader: MemberID
        var since: Second
    }

    package static let workloadName = "workload"
    package static let countSpan = TimeSpan.minutes(10)
    /// Further programs count only in the totals, until one of these has been idle for `idleSpan`.
    package static let programLimit = 32
    static let idleSpan = TimeSpan.seconds(60)
    /// Of faults, compactions, leaders and ledgers.
    private static let listLimit = 100
    /// Values of further members are dropped. A cluster has far fewer.
    private static let seriesLimit = 2_000

    package private(set) var series: [LatencyKey: LatencySeries] = [:]
    package private(set) var counts: [Second: Counts] = [:]
    package private(set) var slow = SlowCalls()
    package private(set) var faults: [FaultSpan] = []
    package private(set) var compactions: [Moment] = []
    /// The programs with series of their own, and the second of their last call.
    package private(set) var programs: [String: Second] = [:]
    /// The last second in which a program found no room there.
    package private(set) var crowdedAt: Second?
    /// The best source of calls that was seen. nil: the members time no calls.
    package private(set) var source: CallSource?
    /// Increases whenever a whole second of values has arrived.
    package private(set) var version = 0
    /// The last sequence number of each ledger.
    private var ledgers: [String: Int] = [:]
    /// From the last report of each ledger that still responds.
    private(set) var waits: [String: [Wait]] = [:]
    /// The ledgers that have stopped responding. While there is one, a second without calls is not a known zero.
    private(set) var lostLedgers: Set<String> = []
    private var isWorkloadOn = false
    /// The last second for which a ledger has listed a call of the workload.
    private var workloadInLedgerAt = Second.epoch
    private(set) var terms: [LeaderTerm] = []
    private var compactRevision: Revision?

    package init() {}

    /// - Parameter cluster: the state with this event.
    package mutating func handle(_ event: DataEvent, cluster: ClusterState, at now: Moment) {
        switch event {
        case .cluster: take(cluster, at: now)
        case .samples(let samples): for sample in samples { take(sample) }
        case .timings(let reads): for read in reads { take(read) }
        case .faults(let active): take(active, at: now)
        case .metrics(let samples): for sample in samples { take(sample) }
        case .workload(let sample): take(sample)
        case .clients(.reports(let reports)):
            let mark = slow.mark
            for report in reports { take(report) }
            slow.join(callsAfter: mark)
        case .clients(.lost(let incarnation)):
            if waits.removeValue(forKey: incarnation) != nil { lostLedgers.insert(incarnation) }
        case .logs(let lines): for line in lines { take(line) }
        default: break
        }
    }

    private mutating func take(_ cluster: ClusterState, at now: Moment) {
        if cluster.kind == .playground { source = .ledger }
        if let leader = cluster.leader?.id, leader != terms.last?.leader {
            terms = terms.suffix(Self.listLimit) + [LeaderTerm(leader: leader, since: Second(now))]
        }
        if let new = cluster.compactRevision, let old = exchange(&compactRevision, with: new), new > old {
            compacted(at: now)
        }
        let members = Set(cluster.members.map(\.id) + [0])
        // Members that are gone for good take their series with them.
        if members.count > 1, series.keys.contains(where: { !members.contains($0.node) }) {
            series = series.filter { members.contains($0.key.node) }
        }
    }

    /// The ledger and the metrics may both report one.
    private mutating func compacted(at moment: Moment) {
        if let last = compactions.last, moment.since(last).magnitude < .seconds(6) { return }
        compactions = compactions.suffix(Self.listLimit) + [moment]
    }

    private mutating func take(_ sample: NodeSample) {
        let second = Second(Moment(microseconds: sample.atMicroseconds))
        for peer in sample.peers where peer.isActive {
            guard let trip = peer.roundTripMicroseconds.map({ TimeSpan.microseconds(Int64($0)) }) else { continue }
            record(trip, LatencyKey(.peers, node: sample.node), second)
            record(trip, LatencyKey(.trip, node: peer.id), second)
        }
        for stage in sample.stages { add(stage.histogram, LatencyKey(.stage(stage.stage), node: sample.node), second) }
        add(sample.reading, LatencyKey(.reading, node: sample.node), second)
        slow.add(sample.ways ?? [], of: sample.node)
    }

    private mutating func take(_ read: MemberTiming) {
        record(read.local, LatencyKey(.localCall, node: read.node), Second(read.at))
        guard let took = read.read else { return }
        record(took, LatencyKey(.ownRead, node: read.node), Second(read.at))
        record(max(.zero, took - read.local), LatencyKey(.confirmation, node: read.node), Second(read.at))
    }

    private mutating func take(_ sample: MetricsSample) {
        version += 1
        // Pages are read at the start of a second, and describe the time before.
        let second = Second(sample.at.earlier(by: .milliseconds(500)))
        let span = max(.seconds(1), (sample.interval + .milliseconds(500)).truncated(to: .seconds(1)))
        func add(_ histogram: LatencyHistogram?, _ what: LatencyKey.What) {
            guard let histogram else { return }
            self.add(Slot(second: second, histogram: histogram, span: span), LatencyKey(what, node: sample.node))
        }
        add(sample.walFsync, .scraped(.walFsync))
        add(sample.backendCommit, .scraped(.backendCommit))
        add(sample.peerRoundTrip, .scraped(.peerRoundTrip))
        if source != .ledger, sample.calls != nil { source = .server }
        if source == nil, sample.storeWork != nil { source = .store }
        for kind in CallKind.allCases {
            let work = sample.storeWork?[kind.rawValue]
            add(work, kind == .get ? .reading : .stage(.apply))
            if source == .server { add(sample.calls?[kind.rawValue], .calls(kind, .server)) }
            if source == .store { add(work, .calls(kind, .store)) }
        }
        var sum = counts[second] ?? Counts()
        // Every member commits every proposal, so the highest count is the total.
        let rate = sample.proposalsCommitted * 1_000 / max(1, Int(sample.interval.milliseconds))
        sum.proposals = max(sum.proposals, rate)
        sum.failedProposals += sample.proposalsFailed
        sum.leaderChanges = max(sum.leaderChanges, sample.leaderChanges)
        counts[second] = sum
        guard counts.count > Self.countSpan.count(of: .seconds(1)) * 5 / 4 else { return }
        counts = counts.filter { second.since($0.key) < Self.countSpan }
    }

    private mutating func take(_ sample: WorkloadSample) {
        version += 1
        let second = Second(sample.at.earlier(by: .milliseconds(500)))
        isWorkloadOn = !sample.isFinal
        add(sample.queue, LatencyKey(.workloadQueue), second)
        // The sample does not count its failures by kind.
        let failedGets = min(sample.failedCalls, sample.slow.count { $0.operation == "get" && $0.error != nil })
        let kinds = [
            (CallKind.put, sample.putHistogram, sample.put, sample.failedCalls - failedGets),
            (.get, sample.readHistogram, sample.read, failedGets),
        ]
        for (kind, histogram, summary, failed) in kinds {
            let slot = Slot(
                second: second, histogram: histogram ?? LatencyHistogram(),
                maximum: summary.map { .microseconds(Int64($0.maxMicroseconds)) }, failed: failed)
            add(slot, kind, .workload, program: Self.workloadName, node: 0)
        }
        for request in sample.slow where request.error != nil || second.since(workloadInLedgerAt) > .seconds(5) {
            slow.add(
                SlowCall(
                    at: request.at, took: .microseconds(Int64(request.tookMicroseconds)), program: Self.workloadName,
                    kind: CallKind(rawValue: request.operation) ?? .other, operation: request.operation,
                    key: Key(request.key), failure: request.error))
        }
    }

    private mutating func take(_ report: LedgerReport) {
        version += 1
        if ledgers.count >= Self.listLimit, ledgers[report.life] == nil { (ledgers, waits) = ([:], [:]) }
        // A new ledger is that of a node that has started again.
        lostLedgers = ledgers[report.life] == nil ? [] : lostLedgers.subtracting([report.life])
        waits[report.life] = report.programs.filter { $0.waitingSince > 0 && (isWorkloadOn || !$0.isConsole) }.map {
            Wait(
                program: $0.isConsole ? Self.workloadName : $0.identity.title,
                since: Second(Moment(microseconds: $0.waitingSince).bounded), members: $0.members)
        }
        let known = ledgers[report.life] ?? 0
        ledgers[report.life] = max(known, report.sequence)
        for program in report.programs {
            if program.times != nil { source = .ledger }
            for times in program.times ?? [] where times.sequence > known {
                if !program.isConsole {
                    take(times, of: program.identity.title)
                } else if times.slowest.key.bytes.starts(with: WorkloadSample.keyPrefix.utf8) {
                    // The workload times its calls itself, but only the ledger can join one with its trace.
                    addSlowest(of: times, program: Self.workloadName)
                    workloadInLedgerAt = times.wallSecond
                }
            }
        }
    }

    private mutating func take(_ times: CallTimes, of program: String) {
        var histogram = LatencyHistogram()
        histogram.add(pairs: times.buckets.map(\.wrappedValue))
        histogram.sumMicroseconds = min(times.sumMicroseconds, Bounds.spanMicroseconds.upperBound)
        let slowest = times.slowest
        // The slowest call of a second with failures is one of those.
        let maximum = times.failed == 0 ? times.longest : max(times.longest, histogram.upperBound(1) ?? .zero)
        let slot = Slot(
            second: times.wallSecond, histogram: histogram, maximum: maximum,
            failed: times.failed.clamped(to: Bounds.count), bytes: times.bytes)
        add(slot, CallKind(rawValue: times.kind) ?? .other, .ledger, program: program, node: slowest.member)
        addSlowest(of: times, program: program)
        if slowest.operation == "compact", slowest.failure == nil { compacted(at: Moment(microseconds: slowest.at)) }
    }

    private mutating func addSlowest(of times: CallTimes, program: String) {
        let call = times.slowest
        slow.add(
            SlowCall(
                at: Moment(microseconds: call.at.clamped(to: Bounds.microseconds)), took: times.longest,
                program: program,
                kind: CallKind(rawValue: times.kind) ?? .other, operation: call.operation, key: call.key,
                member: call.member, failure: call.failure, revision: call.revision))
    }

    private mutating func take(_ line: LogLine) {
        guard let trace = line.trace, !trace.isProbe else { return }
        slow.add(
            SlowCall(
                at: max(.epoch, line.at.bounded.earlier(by: trace.duration)), took: trace.duration,
                kind: trace.kind, operation: trace.kind == .other ? "compact" : trace.kind.rawValue,
                key: Key(trace.key), member: line.node, trace: .traced(trace.steps)))
    }

    private mutating func take(_ active: [ActiveFault], at now: Moment) {
        for index in faults.indices where faults[index].until == nil {
            if !active.contains(where: { $0.id == faults[index].fault.id }) { faults[index].until = now }
        }
        for fault in active {
            if let index = faults.lastIndex(where: { $0.fault.id == fault.id }) {
                faults[index].fault = fault
            } else {
                faults.append(FaultSpan(fault: fault))
            }
        }
        faults = faults.suffix(Self.listLimit)
    }

    private mutating func add(_ slot: Slot, _ kind: CallKind, _ source: CallSource, program: String, node: MemberID) {
        guard slot.histogram.total > 0 || slot.failed > 0 else { return }
        add(slot, LatencyKey(.calls(kind, source), node: node))
        if programs[program] == nil, programs.count >= Self.programLimit {
            guard let (name, last) = programs.min(by: { ($0.value, $0.key) < ($1.value, $1.key) }),
                slot.second.since(last) > Self.idleSpan
            else { return crowdedAt = slot.second }
            programs[name] = nil
            series = series.filter { if case .program(name, _) = $0.key.what { false } else { true } }
        }
        programs[program] = max(slot.second, programs[program] ?? .epoch)
        add(slot, LatencyKey(.program(program, kind), node: node))
    }

    /// Drops the series' slots before this second.
    mutating func forget(before second: Second) {
        for key in series.keys { series[key]?.forget(before: second) }
    }

    mutating func record(_ took: TimeSpan, _ key: LatencyKey, _ second: Second) {
        var histogram = LatencyHistogram()
        histogram.record(microseconds: Int(took.microseconds))
        add(Slot(second: second, histogram: histogram, maximum: took), key)
    }

    private mutating func add(_ histogram: LatencyHistogram?, _ key: LatencyKey, _ second: Second) {
        if let histogram { add(Slot(second: second, histogram: histogram), key) }
    }

    private mutating func add(_ slot: Slot, _ key: LatencyKey) {
        guard slot.histogram.total > 0 || slot.failed > 0, series.count < Self.seriesLimit || series[key] != nil
        else { return }
        series[key, default: LatencySeries()].add(slot)
    }
}

extension CallTimes {
    fileprivate var wallSecond: Second { Second(Moment.epoch.later(by: .seconds(Int64(second))).bounded) }
    fileprivate var longest: TimeSpan { .microseconds(Int64(Int(slowest.tookMicroseconds).clamped(to: Bounds.count))) }
}
