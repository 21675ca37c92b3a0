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
        package var since: Int64
        /// The members that the program is connected to.
        var members: [MemberID]
    }

    private struct LeaderTerm: Hashable {
        var leader: MemberID
        var since: Int64
    }

    package static let workloadName = "workload"
    package static let countSeconds: Int64 = 600
    /// Further programs count only in the totals, until one of these has been idle for `idleSeconds`.
    package static let programLimit = 32
    private static let idleSeconds: Int64 = 60
    /// Of faults, compactions, leaders and ledgers.
    private static let listLimit = 100
    /// Values of further members are dropped. A cluster has far fewer.
    private static let seriesLimit = 2_000

    package private(set) var series: [LatencyKey: LatencySeries] = [:]
    package private(set) var counts: [Int64: Counts] = [:]
    package private(set) var slow = SlowCalls()
    package private(set) var faults: [FaultSpan] = []
    package private(set) var compactions: [Moment] = []
    /// The programs with series of their own, and the second of their last call.
    package private(set) var programs: [String: Int64] = [:]
    /// The last second in which a program found no room there.
    package private(set) var crowdedAt: Int64?
    /// The best source of calls that was seen. nil: the members time no calls.
    package private(set) var source: CallSource?
    /// Increases whenever a whole second of values has arrived.
    package private(set) var version = 0
    /// The last sequence number of each ledger.
    private var ledgers: [String: Int] = [:]
    /// From the last report of each ledger that still responds.
    private var waits: [String: [Wait]] = [:]
    /// The ledgers that have stopped responding. While there is one, a second without calls is not a known zero.
    private var lostLedgers: Set<String> = []
    private var isWorkloadOn = false
    /// The last second for which a ledger has listed a call of the workload.
    private var workloadInLedgerAt: Int64 = 0
    private var terms: [LeaderTerm] = []
    private var compactRevision: Revision?

    package init() {}

    // MARK: Taking events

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
            terms = terms.suffix(Self.listLimit) + [LeaderTerm(leader: leader, since: now.second)]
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
        if let last = compactions.last, abs(moment - last) < 6_000 { return }
        compactions = compactions.suffix(Self.listLimit) + [moment]
    }

    private mutating func take(_ sample: NodeSample) {
        let second = sample.atMicroseconds / 1_000_000
        for peer in sample.peers where peer.isActive {
            guard let trip = peer.roundTripMicroseconds else { continue }
            record(trip, LatencyKey(.peers, node: sample.node), second)
            record(trip, LatencyKey(.trip, node: peer.id), second)
        }
        for stage in sample.stages { add(stage.histogram, LatencyKey(.stage(stage.stage), node: sample.node), second) }
        add(sample.reading, LatencyKey(.reading, node: sample.node), second)
        slow.add(sample.ways ?? [], of: sample.node)
    }

    private mutating func take(_ read: MemberTiming) {
        record(read.localMicroseconds, LatencyKey(.localCall, node: read.node), read.at.second)
        guard let took = read.readMicroseconds else { return }
        record(took, LatencyKey(.ownRead, node: read.node), read.at.second)
        record(max(0, took - read.localMicroseconds), LatencyKey(.confirmation, node: read.node), read.at.second)
    }

    private mutating func take(_ sample: MetricsSample) {
        version += 1
        // Pages are read at the start of a second, and describe the time before.
        let second = sample.at.advanced(byMilliseconds: -500).second
        let span = max(1, (sample.spanMilliseconds + 500) / 1_000)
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
        sum.proposals = max(sum.proposals, sample.proposalsCommitted * 1_000 / max(1, Int(sample.spanMilliseconds)))
        sum.failedProposals += sample.proposalsFailed
        sum.leaderChanges = max(sum.leaderChanges, sample.leaderChanges)
        counts[second] = sum
        if counts.count > Self.countSeconds * 5 / 4 { counts = counts.filter { $0.key > second - Self.countSeconds } }
    }

    private mutating func take(_ sample: WorkloadSample) {
        version += 1
        let second = sample.at.advanced(byMilliseconds: -500).second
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
                second: second, histogram: histogram ?? LatencyHistogram(), maximum: summary?.maxMicroseconds,
                failed: failed)
            add(slot, kind, .workload, program: Self.workloadName, node: 0)
        }
        for request in sample.slow where request.error != nil || second - workloadInLedgerAt > 5 {
            slow.add(
                SlowCall(
                    at: request.at.microseconds, microseconds: request.tookMicroseconds, program: Self.workloadName,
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
                since: $0.waitingSince.clamped(to: Bounds.microseconds) / 1_000_000, members: $0.members)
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
                    workloadInLedgerAt = Int64(times.second)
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
        let took = Int(slowest.tookMicroseconds).clamped(to: Bounds.count)
        let maximum = times.failed == 0 ? took : max(took, histogram.quantile(1) ?? 0)
        let slot = Slot(
            second: Int64(times.second).clamped(to: 0...Bounds.microseconds.upperBound / 1_000_000),
            histogram: histogram, maximum: maximum, failed: times.failed.clamped(to: Bounds.count), bytes: times.bytes)
        add(slot, CallKind(rawValue: times.kind) ?? .other, .ledger, program: program, node: slowest.member)
        addSlowest(of: times, program: program)
        if slowest.operation == "compact", slowest.failure == nil { compacted(at: Moment(microseconds: slowest.at)) }
    }

    private mutating func addSlowest(of times: CallTimes, program: String) {
        let call = times.slowest
        let took = Int(call.tookMicroseconds).clamped(to: Bounds.count)
        slow.add(
            SlowCall(
                at: call.at.clamped(to: Bounds.microseconds), microseconds: took, program: program,
                kind: CallKind(rawValue: times.kind) ?? .other, operation: call.operation, key: call.key,
                member: call.member, failure: call.failure, revision: call.revision))
    }

    private mutating func take(_ line: LogLine) {
        guard let trace = line.trace, !trace.isProbe else { return }
        slow.add(
            SlowCall(
                at: max(0, line.at.bounded.microseconds - Int64(trace.microseconds)), microseconds: trace.microseconds,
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
                slot.second - last > Self.idleSeconds
            else { return crowdedAt = slot.second }
            programs[name] = nil
            series = series.filter { if case .program(name, _) = $0.key.what { false } else { true } }
        }
        programs[program] = max(slot.second, programs[program] ?? 0)
        add(slot, LatencyKey(.program(program, kind), node: node))
    }

    /// Drops the series' slots before this second.
    mutating func forget(before second: Int64) {
        for key in series.keys { series[key]?.forget(before: second) }
    }

    mutating func record(_ microseconds: Int, _ key: LatencyKey, _ second: Int64) {
        var histogram = LatencyHistogram()
        histogram.record(microseconds: microseconds)
        add(Slot(second: second, histogram: histogram, maximum: microseconds), key)
    }

    private mutating func add(_ histogram: LatencyHistogram?, _ key: LatencyKey, _ second: Int64) {
        if let histogram { add(Slot(second: second, histogram: histogram), key) }
    }

    private mutating func add(_ slot: Slot, _ key: LatencyKey) {
        guard slot.histogram.total > 0 || slot.failed > 0, series.count < Self.seriesLimit || series[key] != nil
        else { return }
        series[key, default: LatencySeries()].add(slot)
    }

    // MARK: Reading

    /// Before the first known leader, that one.
    package func leader(at second: Int64) -> MemberID? {
        (terms.last { $0.since <= second } ?? terms.first)?.leader
    }

    /// The source of the calls that `keys` returns. The workload's own times are better than a part of the calls.
    package func source(of scope: LatencyScope, at second: Int64) -> CallSource? {
        if scope.program == Self.workloadName { return .workload }
        if source == .ledger || source == .server { return source }
        return programs[Self.workloadName].map { second - $0 < Self.idleSeconds } == true ? .workload : source
    }

    /// The series whose sum a scope is about.
    package func keys(_ scope: LatencyScope, members: [MemberID], at second: Int64) -> [LatencyKey] {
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
            return series[scraped]?.fine.last?.second ?? 0 > last + Self.idleSeconds ? scraped : pushed
        }
    }

    /// One slot for each second that has values, oldest first.
    package func slots(_ keys: [LatencyKey], _ range: Range<Int64>) -> [Slot] {
        let lists = keys.compactMap { series[$0]?.slots(range) }.filter { !$0.isEmpty }
        guard lists.count > 1 else { return lists.first ?? [] }
        var sums: [Int64: Slot] = [:]
        for slot in lists.joined() {
            if sums[slot.second]?.add(slot) == nil { sums[slot.second] = slot }
        }
        return sums.values.sorted { $0.second < $1.second }
    }

    /// nil: there are no values.
    package func sum(_ keys: [LatencyKey], _ range: Range<Int64>) -> Slot? {
        var sum: Slot?
        for slot in keys.flatMap({ series[$0]?.slots(range) ?? [] }) where sum?.add(slot) == nil { sum = slot }
        return sum
    }

    /// The oldest open call of a scope's programs, if it has waited for seconds.
    package func longestWait(of scope: LatencyScope, at second: Int64) -> Wait? {
        let own = waits.values.joined().filter { wait in
            wait.program == scope.program ?? wait.program && scope.node.map(wait.members.contains) != false
        }
        return own.filter { second - $0.since >= CallStall.leastSeconds }
            .min { ($0.since, $0.program) < ($1.since, $1.program) }
    }

    /// The second from which every call of these series is counted, so that a second without a slot had none.
    package func countedSince(_ keys: [LatencyKey]) -> Int64? {
        let isCounted = keys.allSatisfy { key in
            switch key.what {
            case .calls(_, .ledger), .calls(_, .workload), .program: true
            default: false
            }
        }
        return isCounted && lostLedgers.isEmpty ? keys.compactMap { series[$0]?.fine.first?.second }.min() : nil
    }

    /// Records a second, over the time in which they were collected. nil: not known.
    package func rate(_ keys: [LatencyKey], _ range: Range<Int64>, of value: (Slot) -> Int = \.histogram.total) -> Int?
    {
        let lists = keys.compactMap { series[$0]?.slots(range) }
        let counted = countedSince(keys)
        let first = lists.compactMap(\.first).min { ($0.second, $1.span) < ($1.second, $0.span) }
        guard let first, let last = lists.compactMap(\.last).max(by: { $0.second < $1.second }) else {
            return counted.flatMap { $0 < range.upperBound ? 0 : nil }
        }
        var (start, end) = (first.second + 1 - first.span, last.second + 1)
        if let counted {
            start = min(start, max(counted, range.lowerBound))
            // The last seconds may not have been reported yet.
            end = max(end, range.upperBound - CallStall.leastSeconds + 1)
        }
        let seconds = Int(end - start)
        return (lists.reduce(0) { $1.reduce($0) { $0 + value($1) } } + seconds / 2) / seconds
    }
}
